// A run, as the views see it: its trace and the facts of its record, with the questions one asks.

import { Columns, Flag, Kind, textOf, unpack } from "./unpack";
import { epochName } from "./labels";
import type { StageOptions } from "./stage/run";
import type { NarratedStep } from "./stage/steps";
import { applyLabels, type Labels } from "./vocabulary";
import { namePrefix } from "./words";

/** What the record tells beside the trace; `reports/src/replay/mod.rs` writes it. */
export interface Facts {
  title: string;
  scenario: string;
  seed: number;
  digest: string;
  end_ns: number;
  nodes: { name: string; role: string }[];
  faults: Fault[];
  ranks: { name: string; form: Form }[];
  /** Time, node, health (0 up, 1 down, 2 paused), place in `ranks`, epoch. */
  standings: [number, number, number, number, number][];
  violations: Violation[];
  expected_violations: string[];
  window: string;
  /** The row to begin with, where it is not left to the page. */
  opens: number | null;
  /** Time, property, message, and whether the scenario expects it. */
  timed_violations?: [number, string, string, boolean][];
  steps?: NarratedStep[];
  stage?: StageOptions;
  labels?: Labels;
  /** The stage's legend: a substring that marks a notation, and its explanation. */
  notation?: [string, string][];
}

/** How a rank is drawn, by what it means. */
export type Form = "thick" | "hatched" | "thin" | "plain" | "dotted" | "hollow";

/** `reports/src/replay/faults.rs` writes it. The kind and the label are only displayed. */
export interface Fault {
  kind: string;
  label: string;
  /** Lanes show the faults of processes. The others are bands. */
  layer: "process" | "host" | "cluster";
  /** The groups of a partition; empty for other faults. */
  sides: number[][];
  from: number;
  to: number | null;
  nodes: number[];
}

export interface Violation {
  property: string;
  message: string;
  at: number;
  in_a_step: boolean;
  nodes: number[];
}

export const enum Health {
  Up,
  Down,
  Paused,
}

/** What a node was for a while. */
export interface Standing {
  from: number;
  /** The row that made it so: of one instant there may be many. */
  row: number;
  to: number;
  health: Health;
  rank: string;
  form: Form;
  epoch: number;
}

/** An operation of an application, from its call to its end. */
export interface Operation {
  id: number;
  node: number;
  called: number;
  /** The row of its end; -1 where it is open. */
  ended: number;
  outcome: "ok" | "failed" | "unknown" | "open";
}

/** A field of a node at some row. */
export interface Field {
  name: string;
  value: string;
  /** What it was before the step that ended at this row; `null` where it did not change in it. */
  before: string | null;
}

/** What a node showed from a row on. */
export interface Shown<T> {
  value: T;
  row: number;
}

/** An instant one may want to jump to. */
export interface Mark {
  row: number;
  time: number;
  text: string;
}

const none: readonly number[] = [];

export class Trace {
  readonly c: Columns;
  /** For each node what it was, in order. */
  readonly standings: Standing[][];
  readonly operations: Operation[] = [];
  /** For each copy whether its arrival changed anything that can be seen. */
  readonly mattered: Uint8Array;
  /** Whether any node ever is in an epoch. */
  readonly hasEpochs: boolean;
  readonly epochName: string | undefined;
  /** The distinct node names without their numbers. */
  readonly prefixes: string[];
  /** How many copies there are of each kind of message. */
  readonly ofKind: number[];
  /** The longest time that a copy was under way. */
  readonly longest: number;
  /** Copies in the order in which they left, or arrived where they did not. */
  readonly elections: Mark[] = [];
  readonly faults: Mark[] = [];
  readonly violations: Mark[] = [];
  /** The operations that did not succeed. */
  readonly failures: Mark[] = [];
  /** Changes of each field of each node, by their places among all changes. */
  private readonly changes: number[][] = [];
  private readonly shaped = new Map<unknown, Map<number, boolean>>();
  private readonly boots: number[][];
  /** The rows in which timers ring, of each node. */
  private readonly timers: number[][];
  private children: { first: Int32Array; next: Int32Array } | undefined;

  constructor(
    readonly facts: Facts,
    bytes: Uint8Array,
  ) {
    const c = (this.c = unpack(bytes));
    applyLabels(facts, c);
    this.standings = standings(facts, c.unit);
    this.hasEpochs = facts.standings.some(([, , , , epoch]) => epoch > 0);
    this.epochName = epochName(c.patterns);
    this.prefixes = [...new Set(facts.nodes.map(({ name }) => namePrefix(name)))];
    this.mattered = new Uint8Array(c.copies);
    this.ofKind = c.messages.map(() => 0);
    this.boots = facts.nodes.map(() => []);
    this.timers = facts.nodes.map(() => []);
    const open = new Map<number, Operation>();
    for (let row = 0; row < c.rows; row++) {
      const cause = c.cause[row]!;
      switch (c.kind[row]) {
        case Kind.View:
          this.addChanges(row);
          this.matters(cause);
          break;
        case Kind.Note:
          this.matters(cause);
          break;
        case Kind.Reply:
          this.close(open, row);
          this.matters(cause);
          break;
        case Kind.Call: {
          const id = c.calls.get(row)!;
          const operation: Operation = { id, node: c.node[row]!, called: row, ended: -1, outcome: "open" };
          this.operations.push(operation);
          open.set(id, operation);
          break;
        }
        case Kind.Boot:
          this.boots[c.node[row]!]?.push(row);
          break;
        case Kind.Timer:
          this.timers[c.node[row]!]?.push(row);
          break;
        case Kind.Fault:
          this.faults.push(this.mark(row));
          break;
        case Kind.Violation:
          this.violations.push(this.mark(row));
          break;
      }
    }
    this.addViolationsWithoutRows();
    let longest = 0;
    for (let copy = 0; copy < c.copies; copy++) {
      this.ofKind[c.message[copy]!]!++;
      const [left, ended] = [c.left[copy]!, c.ended[copy]!];
      if (left >= 0 && ended >= 0) longest = Math.max(longest, c.time[ended]! - c.time[left]!);
    }
    this.longest = longest;
    // A question matters if its answer does: a refusal leaves nothing behind where it is made.
    for (const copy of [...this.mattered.keys()].filter((copy) => this.mattered[copy])) {
      const asked = c.left[copy]! < 0 ? -1 : c.cause[c.left[copy]!]!;
      if (asked >= 0 && c.kind[asked] === Kind.Deliver) this.mattered[c.copy[asked]!] = 1;
    }
    for (const [node, all] of this.standings.entries()) {
      for (const [place, standing] of all.entries()) {
        standing.row = this.rowOf(standing, all[place - 1], node);
        if (standing.form !== "thick" || standing.health !== Health.Up || standing.from === 0) continue;
        const text = `${facts.nodes[node]!.name} is ${standing.rank} of epoch ${standing.epoch}`;
        this.elections.push({ row: standing.row, time: standing.from, text });
      }
    }
    this.elections.sort((a, b) => a.time - b.time);
  }

  /** A history checker runs after the simulation, so its violations are marked at the reply that it rejects. */
  private addViolationsWithoutRows(): void {
    const { unit, kind, time, rows } = this.c;
    for (const [at, property, message] of rows > 0 ? (this.facts.timed_violations ?? []) : []) {
      const instant = Math.floor(at / unit) * unit;
      if (this.violations.some((mark) => mark.time === instant)) continue;
      const last = this.rowUpTo(instant);
      let row = last;
      while (time[row] === instant && kind[row] !== Kind.Reply) row--;
      this.violations.push({ row: time[row] === instant ? row : last, time: instant, text: `${property} is violated: ${message}` });
    }
    this.violations.sort((a, b) => a.time - b.time);
  }

  private mark(row: number): Mark {
    return { row, time: this.c.time[row]!, text: this.text(row) };
  }

  private matters(cause: number): void {
    if (cause >= 0 && this.c.kind[cause] === Kind.Deliver) this.mattered[this.c.copy[cause]!] = 1;
  }

  private close(open: Map<number, Operation>, row: number): void {
    const operation = open.get(this.c.calls.get(row)!);
    if (!operation) return;
    open.delete(operation.id);
    operation.ended = row;
    operation.outcome = this.is(row, Flag.Failed) ? "failed" : this.is(row, Flag.Unknown) ? "unknown" : "ok";
    if (operation.outcome !== "ok") this.failures.push(this.mark(row));
  }

  private addChanges(row: number): void {
    const c = this.c;
    const node = c.node[row]!;
    for (let change = c.from[row]!; change < c.changes && c.changeRow[change] === row; change++) {
      const place = node * c.fields.length + c.changeField[change]!;
      (this.changes[place] ??= []).push(change);
    }
  }

  get end(): number {
    return this.facts.end_ns;
  }

  name(node: number): string {
    return this.facts.nodes[node]?.name ?? "the network";
  }

  /** Whether a row has a flag. */
  is(row: number, flag: Flag): boolean {
    return ((this.c.flags[row] ?? 0) & flag) !== 0;
  }

  text(row: number): string {
    return row < 0 ? "" : textOf(this.c, this.c.pattern[row]!, this.c.from[row]!);
  }

  /** The address of a copy: `n1->n2 AppendEntries#3`. */
  address(copy: number): string {
    const c = this.c;
    const kind = c.messages[c.message[copy]!]!;
    return `${this.name(c.sender[copy]!)}→${this.name(c.receiver[copy]!)} ${kind}#${c.nth[copy]!}`;
  }

  /** The first row at a time or later. */
  rowFrom(time: number): number {
    let [low, high] = [0, this.c.rows];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.c.time[middle]! < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The last row up to a time; 0 where all are later. */
  rowUpTo(time: number): number {
    let [low, high] = [0, this.c.rows];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.c.time[middle]! <= time) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }

  /** The row that made a node what it is: its crash or boot, or where it shows its new rank or epoch. */
  private rowOf({ from, health, rank, epoch }: Standing, before: Standing | undefined, node: number): number {
    const c = this.c;
    const first = this.rowFrom(from);
    if (!before) return first;
    const isHit = health !== before.health;
    const shown = rank === before.rank ? String(epoch) : rank;
    // A node that shows neither is what it is when the instant ends.
    let last = -1;
    for (let row = first; row < c.rows && c.time[row] === from; row++) {
      if (c.node[row] !== node) continue;
      if (isHit && (c.kind[row] === Kind.Fault || c.kind[row] === Kind.Boot)) return row;
      if (c.kind[row] !== Kind.View) continue;
      last = row;
      for (let change = c.from[row]!; c.changeRow[change] === row; change++) if (this.valueOf(change) === shown) return row;
    }
    return last < 0 ? Math.min(first, c.rows - 1) : last;
  }

  /** What a node was at a place in the run. */
  standing(node: number, { row, now }: { row: number; now: number }): Standing | undefined {
    const all = this.standings[node]!;
    return all.findLast((standing) => standing.row <= row && standing.from <= now) ?? all[0];
  }

  /**
   * The timer of a node that rings next, if it is set by now, and how much of its time is left: from 1 down
   * to 0. Timers that are set anew before they ring leave nothing in a trace.
   */
  nextTimer(node: number, row: number, now: number): { row: number; left: number } | undefined {
    const { time, cause } = this.c;
    const all = this.timers[node] ?? none;
    for (let at = lastUpTo(all, row, (of) => of) + 1, most = 8; at < all.length && most > 0; at++, most--) {
      const [rings, set] = [all[at]!, cause[all[at]!]!];
      if (set < 0 || set > row) continue;
      return { row: rings, left: Math.min(1, (time[rings]! - now) / Math.max(1, time[rings]! - time[set]!)) };
    }
    return undefined;
  }

  /** What a node shows after a row, with what its step changed. */
  fields(node: number, row: number): Field[] {
    const c = this.c;
    const boots = this.boots[node] ?? none;
    const boot = boots[lastUpTo(boots, row, (of) => of)] ?? -1;
    const step = this.stepOf(row);
    const found: Field[] = [];
    for (let field = 0; field < c.fields.length; field++) {
      const all = this.changes[node * c.fields.length + field];
      if (!all) continue;
      const at = lastUpTo(all, row, (change) => c.changeRow[change]!);
      const now = all[at];
      if (now === undefined || c.changeRow[now]! < boot || c.changePattern[now]! < 0) continue;
      const value = textOf(c, c.changePattern[now]!, c.changeFrom[now]!);
      const isNew = this.stepOf(c.changeRow[now]!) === step && c.node[step] === node;
      const old = isNew ? all[at - 1] : undefined;
      const had = old !== undefined && c.changeRow[old]! > boot && c.changePattern[old]! >= 0;
      const before = isNew ? (had ? textOf(c, c.changePattern[old]!, c.changeFrom[old]!) : "–") : null;
      found.push({ name: c.fields[field]!, value, before });
    }
    return found;
  }

  /**
   * What a node showed up to a row in the fields of a shape: of each the latest two that differ, the newest
   * first. Unlike [`fields`] it remembers what crashes took.
   */
  history<T>(node: number, row: number, read: (text: string) => T | undefined): { name: string; values: Shown<T>[] }[] {
    const c = this.c;
    const found: { name: string; values: Shown<T>[] }[] = [];
    for (let field = 0; field < c.fields.length; field++) {
      const all = this.changes[node * c.fields.length + field];
      if (!all || !this.isOf(read, node * c.fields.length + field)) continue;
      const values: Shown<T>[] = [];
      let last = "";
      for (let at = lastUpTo(all, row, (change) => c.changeRow[change]!), most = 8; at >= 0 && values.length < 2 && most > 0; at--, most--) {
        const text = this.valueOf(all[at]!);
        const value = text === last ? undefined : read(text);
        if (value !== undefined) values.push({ value, row: c.changeRow[all[at]!]! });
        else if (text && text === last) values.at(-1)!.row = c.changeRow[all[at]!]!;
        if (text) last = text;
      }
      if (values.length > 0) found.push({ name: c.fields[field]!, values });
    }
    return found;
  }

  /** Whether a node ever shows a shape. */
  has(read: (text: string) => unknown): boolean {
    return this.changes.some((_, place) => this.isOf(read, place));
  }

  /** The text of a change; empty where the field is gone. */
  private valueOf(change: number): string {
    const pattern = this.c.changePattern[change]!;
    return pattern < 0 ? "" : textOf(this.c, pattern, this.c.changeFrom[change]!);
  }

  /** Whether the first text of a field of a node is of a shape. */
  private isOf(read: (text: string) => unknown, place: number): boolean {
    const known = this.shaped.get(read) ?? new Map<number, boolean>();
    this.shaped.set(read, known);
    let is = known.get(place);
    if (is === undefined) {
      const first = this.changes[place]?.find((change) => this.valueOf(change));
      is = first !== undefined && read(this.valueOf(first)) !== undefined;
      known.set(place, is);
    }
    return is;
  }

  /** The first row of the step that a row belongs to: what arrived, rang, was called or booted. */
  stepOf(row: number): number {
    const cause = this.c.cause[row]!;
    switch (this.c.kind[row]) {
      case Kind.Send:
      case Kind.Reply:
      case Kind.Note:
      case Kind.View:
        return cause >= 0 && this.c.node[cause] === this.c.node[row] ? cause : row;
      default:
        return row;
    }
  }

  /** What led to a row, the latest first; the row itself is the first. */
  causes(row: number): number[] {
    const found: number[] = [];
    for (let at = row; at >= 0 && found.length < 10_000; at = this.c.cause[at]!) found.push(at);
    return found;
  }

  /** What followed from a row, up to a number of rows. */
  effects(row: number, most: number): number[] {
    const { first, next } = (this.children ??= this.allChildren());
    const found = [row];
    for (let at = 0; at < found.length && found.length < most; at++) {
      for (let child = first[found[at]!]!; child >= 0; child = next[child]!) found.push(child);
    }
    return found;
  }

  private allChildren(): { first: Int32Array; next: Int32Array } {
    const { rows, cause } = this.c;
    const [first, next] = [new Int32Array(rows).fill(-1), new Int32Array(rows).fill(-1)];
    for (let row = rows - 1; row >= 0; row--) {
      const of = cause[row]!;
      if (of < 0) continue;
      next[row] = first[of]!;
      first[of] = row;
    }
    return { first, next };
  }
}

/** The last place whose key is at most this; -1 where there is none. */
function lastUpTo(all: readonly number[], most: number, key: (of: number) => number): number {
  let [low, high] = [0, all.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (key(all[middle]!) <= most) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function standings(facts: Facts, unit: number): Standing[][] {
  const all: Standing[][] = facts.nodes.map(() => []);
  for (const [at, node, health, rank, epoch] of facts.standings) {
    // As exact as the rows, so that a node is what its step made it.
    const from = Math.floor(at / unit) * unit;
    const of = all[node];
    if (!of) continue;
    const { name, form } = facts.ranks[rank]!;
    const last = of.at(-1);
    if (last) last.to = from;
    of.push({ from, row: 0, to: facts.end_ns, health, rank: name, form, epoch });
  }
  for (const of of all) {
    const first = { from: 0, row: 0, to: of[0]?.from ?? facts.end_ns, health: Health.Up, rank: "", epoch: 0 };
    if (first.to > 0) of.unshift({ ...first, form: "thin" });
  }
  return all;
}
