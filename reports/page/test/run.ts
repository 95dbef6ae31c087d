// Writes small runs by hand, in the form in which `reports/src/replay/columns.rs` writes real ones.

import type { Facts, Form } from "../src/trace";
import { Trace } from "../src/trace";
import { type ClockChange, FLAGGED, Kind } from "../src/unpack";

class Writer {
  readonly bytes: number[] = [];

  unsigned(number: number): void {
    for (; number >= 0x80; number = Math.floor(number / 0x80)) this.bytes.push((number % 0x80) | 0x80);
    this.bytes.push(number);
  }

  signed(number: number): void {
    this.unsigned(number >= 0 ? number * 2 : -number * 2 - 1);
  }

  part(bytes: ArrayLike<number>): void {
    this.unsigned(bytes.length);
    for (let i = 0; i < bytes.length; i++) this.bytes.push(bytes[i]!);
  }

  text(text: string): void {
    this.part(new TextEncoder().encode(text));
  }
}

class Words {
  private readonly patterns: { text: string; numbers: Writer[]; last: Map<number, number[]> }[] = [];
  private readonly says = new Writer();

  constructor(private readonly name: string) {}

  say(node: number, text: string): number {
    const numbers = (text.match(/\d+/g) ?? []).map(Number);
    const pattern = text.replace(/\d+/g, "\u0001");
    let place = this.patterns.findIndex((known) => known.text === pattern);
    if (place < 0) place = this.patterns.push({ text: pattern, numbers: numbers.map(() => new Writer()), last: new Map() }) - 1;
    this.says.unsigned(place);
    const known = this.patterns[place]!;
    const last = known.last.get(node) ?? numbers.map(() => 0);
    numbers.forEach((number, i) => known.numbers[i]!.signed(number - last[i]!));
    known.last.set(node, numbers);
    return numbers.length;
  }

  write(to: Writer): void {
    to.text(this.name);
    to.unsigned(this.patterns.length);
    for (const { text } of this.patterns) to.text(text);
    for (const { numbers } of this.patterns) to.part(numbers.flatMap(({ bytes }) => bytes));
    to.part(this.says.bytes);
  }
}

interface Sent {
  row: number;
  from: number;
  to: number;
}

/** A run that is told row by row. Times are microseconds. */
export class Run {
  rows = 0;
  private changes = 0;
  private numbers = 0;
  private last = { time: 0, node: -1 };
  private readonly heads: number[] = [];
  private readonly parts = Array.from({ length: 9 }, () => new Writer());
  private readonly rowsSay = Array.from({ length: 15 }, () => new Words(""));
  private readonly messages: [string, Words][] = [];
  private readonly fields: [string, Words][] = [];
  private readonly underWay: Sent[] = [];
  private readonly counted = new Map<string, number>();
  private readonly flags: number[] = [];
  private readonly calls = new Writer();
  private lastCall = 0;
  readonly clocks: ClockChange[] = [];
  readonly facts: Facts;

  constructor(names: string[], title = "A run") {
    const nodes = names.map((name) => ({ name, role: name.replace(/\d+$/, "") }));
    this.facts = {
      title, scenario: "a/run", seed: 1, digest: "0123456789abcdef", end_ns: 0, nodes,
      faults: [], ranks: [], standings: [], violations: [], expected_violations: [], window: "", opens: null,
    };
  }

  private head(kind: Kind, time: number, node: number, cause: number): number {
    const [times, nodes, causes] = this.parts as [Writer, Writer, Writer];
    const later = time - this.last.time;
    const same = node === this.last.node;
    this.heads.push((kind << 4) | (later === 0 ? 8 : 0) | (same ? 4 : 0) | (cause < 0 ? 0 : 3));
    if (later) times.unsigned(later);
    if (!same) nodes.unsigned(node + 1);
    if (cause >= 0) causes.unsigned(this.rows - cause);
    if (FLAGGED.has(kind)) this.flags.push(0);
    this.last = { time, node };
    this.facts.end_ns = time * 1_000;
    return this.rows++;
  }

  private static words(all: [string, Words][], name: string): number {
    const place = all.findIndex(([known]) => known === name);
    return place >= 0 ? place : all.push([name, new Words(name)]) - 1;
  }

  /** A row that is about no message. */
  say(kind: Kind, time: number, node: number, text: string, cause = -1): number {
    const row = this.head(kind, time, node, cause);
    this.numbers += this.rowsSay[kind]!.say(node, text);
    if (kind === Kind.Call || kind === Kind.Reply) {
      // The first number of the text serves as the call's ID.
      const id = Number(/\d+/.exec(text)?.[0] ?? 0);
      this.calls.signed(id - this.lastCall);
      this.lastCall = id;
    }
    return row;
  }

  /** Sets the flags of the latest row that can have some. */
  flag(flags: number): void {
    this.flags[this.flags.length - 1] = flags;
  }

  private copy(node: number, peer: number, kind: string): number {
    const place = Run.words(this.messages, kind);
    const link = `${node} ${peer} ${place}`;
    this.parts[4]!.unsigned(peer + 1);
    this.parts[5]!.unsigned(place);
    this.parts[6]!.signed(0);
    this.counted.set(link, (this.counted.get(link) ?? 0) + 1);
    return place;
  }

  send(time: number, from: number, to: number, kind: string, text = "", cause = -1): number {
    const row = this.head(Kind.Send, time, from, cause);
    this.numbers += this.messages[this.copy(from, to, kind)]![1].say(from, text);
    this.underWay.push({ row, from, to });
    return row;
  }

  /** The network copies a message that was sent in a row. */
  duplicate(time: number, sent: number, kind: string): number {
    const { from, to } = this.underWay.find((of) => of.row === sent)!;
    const row = this.head(Kind.Duplicate, time, from, sent);
    this.copy(from, to, kind);
    this.numbers += this.rowsSay[Kind.Duplicate]!.say(from, "copied");
    this.underWay.push({ row, from, to });
    return row;
  }

  private end(kind: Kind, time: number, sent: number): number {
    const place = this.underWay.findIndex((of) => of.row === sent);
    const [{ from, to }] = this.underWay.splice(place, 1) as [Sent];
    const row = this.head(kind, time, kind === Kind.Drop ? from : to, -1);
    this.parts[3]!.unsigned(place + 1);
    return row;
  }

  deliver(time: number, sent: number): number {
    return this.end(Kind.Deliver, time, sent);
  }

  drop(time: number, sent: number, why: string): number {
    const row = this.end(Kind.Drop, time, sent);
    this.numbers += this.rowsSay[Kind.Drop]!.say(this.last.node, why);
    return row;
  }

  view(time: number, node: number, fields: Record<string, string | null>, cause = -1): number {
    const row = this.head(Kind.View, time, node, cause);
    const all = Object.entries(fields);
    this.parts[7]!.unsigned(all.length);
    for (const [name, value] of all) {
      const place = Run.words(this.fields, name);
      this.parts[8]!.unsigned(place * 2 + (value === null ? 1 : 0));
      if (value !== null) this.numbers += this.fields[place]![1].say(node, value);
      this.changes++;
    }
    return row;
  }

  stand(time: number, node: number, health: number, rank: string, epoch: number): void {
    const forms: Record<string, Form> = { leader: "thick", candidate: "hatched" };
    let place = this.facts.ranks.findIndex(({ name }) => name === rank);
    if (place < 0) place = this.facts.ranks.push({ name: rank, form: forms[rank] ?? "thin" }) - 1;
    this.facts.standings.push([time * 1_000, node, health, place, epoch]);
  }

  bytes(): Uint8Array {
    const out = new Writer();
    for (const number of [1_000, this.rows, this.changes, this.numbers, 1, 0, 0]) out.unsigned(number);
    out.part(this.heads);
    for (const part of this.parts) out.part(part.bytes);
    for (const words of [this.rowsSay, this.messages.map(([, of]) => of), this.fields.map(([, of]) => of)]) {
      out.unsigned(words.length);
      for (const of of words) of.write(out);
    }
    const flags = new Writer();
    for (const bits of this.flags) flags.unsigned(bits);
    out.part(flags.bytes);
    out.part(this.calls.bytes);
    out.text(JSON.stringify(this.clocks));
    return Uint8Array.from(out.bytes);
  }

  trace(): Trace {
    return new Trace(this.facts, this.bytes());
  }
}
