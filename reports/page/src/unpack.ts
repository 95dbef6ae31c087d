// Reads the trace that `reports/src/replay/columns.rs` writes.

import { decodeCountdowns, type Countdown } from "./countdowns";

/** Bytes that are read from the front. */
class Reader {
  at = 0;
  constructor(readonly bytes: Uint8Array) {}

  /** Seven bits a byte, the lowest first. */
  unsigned(): number {
    let byte = this.bytes[this.at++]!;
    if (byte < 0x80) return byte;
    let number = byte & 0x7f;
    for (let scale = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = this.bytes[this.at++]!;
      number += (byte & 0x7f) * scale;
    }
    return number;
  }

  /** 0, -1, 1, -2, ... as 0, 1, 2, 3, ... */
  signed(): number {
    const number = this.unsigned();
    return number % 2 === 0 ? number / 2 : -(number + 1) / 2;
  }

  part(): Reader {
    const length = this.unsigned();
    this.at += length;
    return new Reader(this.bytes.subarray(this.at - length, this.at));
  }

  /** Splits the numbers into equally long columns. */
  columns(count: number): Reader[] {
    const length = this.bytes.reduce((sum, byte) => sum + (byte < 0x80 ? 1 : 0), 0) / count;
    return Array.from({ length: count }, () => {
      const start = this.at;
      for (let i = 0; i < length; i++) this.unsigned();
      return new Reader(this.bytes.subarray(start, this.at));
    });
  }

  text(): string {
    return new TextDecoder().decode(this.part().bytes);
  }
}

/** Stands for a number in a pattern. As an expression, which no build turns into the letter itself: a terminal drops it. */
const NUMBER = /\u0001/;

/** The texts of one kind, as patterns and their numbers. */
class Words {
  readonly name: string;
  private readonly first: number;
  private readonly counts: number[] = [];
  /** For each pattern, a reader for each position of a number. */
  private readonly numbers: Reader[][] = [];
  /** For each pattern the last numbers of each node, the first of which is nobody. */
  private readonly last: Float64Array[][] = [];
  private readonly says: Reader;

  constructor(from: Reader, patterns: string[]) {
    this.name = from.text();
    this.first = patterns.length;
    const count = from.unsigned();
    for (let i = 0; i < count; i++) {
      const pattern = from.text();
      patterns.push(pattern);
      this.counts.push(pattern.split(NUMBER).length - 1);
      this.last.push([]);
    }
    for (let i = 0; i < count; i++) this.numbers.push(from.part().columns(this.counts[i]!));
    this.says = from.part();
  }

  /** The next text, said by a node; its numbers go to `into`. Gives back its pattern. */
  next(node: number, into: Float64Array, at: number): number {
    const which = this.says.unsigned();
    const count = this.counts[which]!;
    if (count > 0) {
      const lasts = this.last[which]!;
      const last = (lasts[node + 1] ??= new Float64Array(count));
      const numbers = this.numbers[which]!;
      for (let i = 0; i < count; i++) into[at + i] = last[i]! += numbers[i]!.signed();
    }
    return this.first + which;
  }

  width(pattern: number): number {
    return this.counts[pattern - this.first]!;
  }
}

/** The trace of a run. Rows are counted from 0; -1 stands for none everywhere. Times are nanoseconds. */
export interface Columns {
  /** How exact times are, in nanoseconds. */
  unit: number;
  rows: number;
  kind: Uint8Array;
  time: Float64Array;
  node: Int32Array;
  cause: Int32Array;
  /** The copy of a message that a row is about. */
  copy: Int32Array;
  /** Of texts, the pattern and the place of the first number; of views, the first change. */
  pattern: Int32Array;
  from: Int32Array;
  /** The `Flag` bits of each row. */
  flags: Uint16Array;
  /** The call ID of each call and reply, by row. */
  calls: Map<number, number>;
  clocks: ClockChange[];
  /** The timers of each node. Empty if they were not recorded. */
  countdowns: Countdown[][];

  copies: number;
  sender: Int32Array;
  receiver: Int32Array;
  /** The kind of a copy, a place in `messages`. */
  message: Int32Array;
  nth: Int32Array;
  /** The rows in which a copy left and ended. */
  left: Int32Array;
  ended: Int32Array;

  changes: number;
  /** The row, the field and the value of each change; the value is a pattern, or -1 where it is gone. */
  changeRow: Int32Array;
  changeField: Int32Array;
  changePattern: Int32Array;
  changeFrom: Int32Array;

  messages: string[];
  fields: string[];
  patterns: string[];
  numbers: Float64Array;
}

/** What rows are called, by their numbers in the trace. */
export const enum Kind {
  Boot,
  Send,
  Deliver,
  Drop,
  Duplicate,
  Refused,
  Timer,
  Call,
  Reply,
  Sync,
  Note,
  Fault,
  Violation,
  SelfMessage,
  View,
}

/** Facts about a row, from `reports/src/replay/details.rs`. Code tests these and never the row's text. */
export const enum Flag {
  Failed = 1,
  Unknown = 2,
  Recovered = 4,
  Outage = 8,
  Ends = 16,
  LosesWrites = 32,
  DamagesDisk = 64,
  ReceiverDown = 128,
  CutOff = 256,
}

/** The kinds of rows that have flags. */
export const FLAGGED: ReadonlySet<Kind> = new Set([Kind.Boot, Kind.Drop, Kind.Reply, Kind.Sync, Kind.Fault]);

/** Clocks get an error, or lose one. */
export interface ClockChange {
  row: number;
  /** Node names; empty for the node of the row. */
  nodes: string[];
  /** `null` for an error that the clock has from the start. */
  fault: string | null;
  /** The error with its unit; `null` where the fault ends. */
  error: string | null;
}

/** A text of the trace. */
export function textOf(columns: Columns, pattern: number, from: number): string {
  if (pattern < 0) return "";
  const parts = columns.patterns[pattern]!.split(NUMBER);
  let text = parts[0]!;
  for (let i = 1; i < parts.length; i++) text += columns.numbers[from + i - 1]! + parts[i]!;
  return text;
}

export function unpack(bytes: Uint8Array): Columns {
  const from = new Reader(bytes);
  const [unit, rows, changes, numbers] = [
    from.unsigned(),
    from.unsigned(),
    from.unsigned(),
    from.unsigned(),
  ];
  // The numbers of rows in the run are not needed here.
  for (let jumps = from.unsigned(); jumps > 0; jumps--) {
    from.unsigned();
    from.unsigned();
  }
  const part = () => from.part();
  const heads = part().bytes;
  const [times, nodes, causes, fates, peers] = [part(), part(), part(), part(), part()];
  const [kinds, counts, changed, changedFields] = [part(), part(), part(), part()];
  const patterns: string[] = [];
  const words = () => {
    const all: Words[] = [];
    for (let count = from.unsigned(); count > 0; count--) all.push(new Words(from, patterns));
    return all;
  };
  const [rowsSay, messagesSay, fieldsSay] = [words(), words(), words()];
  const [flags, calls] = [part(), part()];

  const empty = () => new Int32Array(rows).fill(-1);
  const c: Columns = {
    unit,
    rows,
    kind: new Uint8Array(rows),
    time: new Float64Array(rows),
    node: empty(),
    cause: empty(),
    copy: empty(),
    pattern: empty(),
    from: empty(),
    flags: new Uint16Array(rows),
    calls: new Map(),
    clocks: JSON.parse(from.text()) as ClockChange[],
    countdowns: from.at < bytes.length ? decodeCountdowns(from.text().split("\n"), [part(), part(), part(), part()], unit) : [],
    copies: 0,
    sender: empty(),
    receiver: empty(),
    message: empty(),
    nth: empty(),
    left: empty(),
    ended: empty(),
    changes: 0,
    changeRow: new Int32Array(changes),
    changeField: new Int32Array(changes),
    changePattern: new Int32Array(changes),
    changeFrom: new Int32Array(changes),
    messages: messagesSay.map((words) => words.name),
    fields: fieldsSay.map((words) => words.name),
    patterns,
    numbers: new Float64Array(numbers),
  };

  let said = 0;
  const say = (row: number, by: Words, node: number) => {
    const pattern = by.next(node, c.numbers, said);
    c.pattern[row] = pattern;
    c.from[row] = said;
    said += by.width(pattern);
  };
  // Kept dense by hand: most copies leave it near its beginning.
  const underWay: number[] = [];
  let flying = 0;
  const take = (place: number): number => {
    const copy = underWay[place]!;
    flying--;
    for (let i = place; i < flying; i++) underWay[i] = underWay[i + 1]!;
    return copy;
  };
  const counted: number[][] = [];
  /** A copy that the trace did not tell of before. */
  const addCopy = (row: number, node: number): number => {
    const copy = c.copies++;
    const peer = peers.unsigned() - 1;
    const kind = kinds.unsigned();
    const ofNode = (counted[node + 1] ??= []);
    const link = (peer + 1) * messagesSay.length + kind;
    const nth = (ofNode[link] ?? 0) + counts.signed() + 1;
    ofNode[link] = nth;
    const arrives = c.kind[row] === Kind.Deliver;
    c.sender[copy] = arrives ? peer : node;
    c.receiver[copy] = arrives ? node : peer;
    c.message[copy] = kind;
    c.nth[copy] = nth;
    c.copy[row] = copy;
    return copy;
  };

  let [time, node, cause, call] = [0, -1, -1, 0];
  for (let row = 0; row < rows; row++) {
    const head = heads[row]!;
    const kind = (c.kind[row] = head >> 4);
    if (!(head & 8)) time += times.unsigned();
    if (!(head & 4)) node = nodes.unsigned() - 1;
    const told = head & 3;
    cause = told === 0 ? -1 : told === 1 ? cause : told === 2 ? row - 1 : row - causes.unsigned();
    c.time[row] = time * unit;
    c.node[row] = node;
    c.cause[row] = cause;
    if (FLAGGED.has(kind)) c.flags[row] = flags.unsigned();
    if (kind === Kind.Call || kind === Kind.Reply) c.calls.set(row, (call += calls.signed()));
    switch (kind) {
      case Kind.Deliver:
      case Kind.Drop: {
        const place = fates.unsigned() - 1;
        let copy: number;
        if (place >= 0) {
          copy = c.copy[row] = take(place);
          const left = c.left[copy]!;
          c.cause[row] = left;
          if (kind === Kind.Deliver) {
            const says = c.kind[left] === Kind.Duplicate ? c.cause[left]! : left;
            c.pattern[row] = says < 0 ? -1 : c.pattern[says]!;
            c.from[row] = says < 0 ? 0 : c.from[says]!;
          }
        } else {
          copy = addCopy(row, node);
          if (kind === Kind.Deliver) say(row, messagesSay[c.message[copy]!]!, node);
        }
        c.ended[copy] = row;
        if (kind === Kind.Drop) say(row, rowsSay[kind]!, node);
        break;
      }
      case Kind.Send: {
        const copy = addCopy(row, node);
        say(row, messagesSay[c.message[copy]!]!, node);
        c.left[copy] = row;
        underWay[flying++] = copy;
        break;
      }
      case Kind.Duplicate:
      case Kind.Refused: {
        const copy = addCopy(row, node);
        say(row, rowsSay[kind]!, node);
        if (kind === Kind.Duplicate) {
          c.left[copy] = row;
          underWay[flying++] = copy;
        } else {
          // It tells of a copy that has ended already.
          c.copies--;
          c.copy[row] = c.cause[row]! < 0 ? -1 : c.copy[c.cause[row]!]!;
        }
        break;
      }
      case Kind.View: {
        c.from[row] = c.changes;
        for (let count = changed.unsigned(); count > 0; count--) {
          const field = changedFields.unsigned();
          const which = field >> 1;
          const change = c.changes++;
          c.changeRow[change] = row;
          c.changeField[change] = which;
          c.changePattern[change] = -1;
          if (field & 1) continue;
          const by = fieldsSay[which]!;
          const pattern = by.next(node, c.numbers, said);
          c.changePattern[change] = pattern;
          c.changeFrom[change] = said;
          said += by.width(pattern);
        }
        break;
      }
      default:
        say(row, rowsSay[kind]!, node);
    }
  }
  return c;
}
