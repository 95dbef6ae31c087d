// Where the cursor can go, and how the address bar tells of it. Nothing here touches a page.

import { isHidden, SCALES, type Scale, type Scene } from "./layout";
import { ring } from "./shapes";
import type { Mark, Trace } from "./trace";
import { Kind } from "./unpack";

/** The last row of the step that a row belongs to, or of the rows of one instant that nobody's step is. */
export function endOfStep(trace: Trace, row: number): number {
  const step = trace.stepOf(row);
  let last = row;
  while (last + 1 < trace.c.rows && trace.stepOf(last + 1) === step) last++;
  return last;
}

/** Whether one stops at a step: not where what is hidden arrives, and not at a disk that only lets messages go. */
function isStop(trace: Trace, scene: Scene, step: number): boolean {
  const c = trace.c;
  if (scene.hiddenNodes.has(c.node[step]!)) return false;
  switch (c.kind[step]) {
    case Kind.Sync:
      // A disk that was waited for may let an operation end, or something be decided.
      return tells(trace, step);
    case Kind.Send:
    case Kind.Note:
    case Kind.View:
      return false;
    case Kind.Deliver:
    case Kind.Drop:
      return !isHidden(trace, scene, c.copy[step]!);
    case Kind.Timer:
      // A timer that only sends heartbeats is told by them.
      return scene.idle || endOfStep(trace, step) === step || followsVisibly(trace, scene, step);
    default:
      return true;
  }
}

function tells(trace: Trace, step: number): boolean {
  const c = trace.c;
  for (let row = step + 1; row < c.rows && trace.stepOf(row) === step; row++) if (c.kind[row] !== Kind.Send) return true;
  return false;
}

function followsVisibly(trace: Trace, scene: Scene, step: number): boolean {
  const c = trace.c;
  for (let row = step + 1; row < c.rows && trace.stepOf(row) === step; row++) {
    if (c.kind[row] !== Kind.Send || !isHidden(trace, scene, c.copy[row]!)) return true;
  }
  return false;
}

/** The next step, or the one before; the same row where there is none. */
export function step(trace: Trace, scene: Scene, by: 1 | -1): number {
  const here = trace.stepOf(scene.row);
  for (let row = by > 0 ? scene.row + 1 : here - 1; row >= 0 && row < trace.c.rows; row += by) {
    if (trace.stepOf(row) === row && row !== here && isStop(trace, scene, row)) return endOfStep(trace, row);
  }
  return scene.row;
}

/** The next mark after the cursor, or the last one before it; around the ends to the other side. */
export function jump(marks: readonly Mark[], time: number, row: number, by: 1 | -1): Mark | undefined {
  const isAfter = (mark: Mark) => mark.time > time || (mark.time === time && mark.row > row);
  const isBefore = (mark: Mark) => mark.time < time || (mark.time === time && mark.row < row);
  return by > 0 ? (marks.find(isAfter) ?? marks[0]) : (marks.findLast(isBefore) ?? marks.at(-1));
}

/** The window and the row with which a page opens: where something went wrong, and what came of it. */
export function opening(trace: Trace): { from: number; to: number; row: number } {
  const { time, rows } = trace.c;
  const end = Math.max(1, trace.end);
  const opens = trace.facts.opens;
  if (opens !== null && rows > 0) {
    const row = Math.min(opens, rows - 1);
    const around = Math.max(timeOfMessages(trace, row, -50), timeOfMessages(trace, row, 25), 1_000);
    return { from: Math.max(0, time[row]! - around * 0.4), to: time[row]! + around, row: endOfStep(trace, row) };
  }
  const violation = trace.violations[0];
  const fault = trace.faults.find((mark) => mark.time > 0);
  // What waits for ever has no step that broke it: a fault tells more than the end of the run.
  const isAtEvent = ({ row, time: at }: Mark) => time[row] === at && [Kind.Violation, Kind.Reply].includes(trace.c.kind[row]!) && trace.c.cause[row]! >= 0;
  if (violation && (isAtEvent(violation) || !fault)) return broken(trace, violation);
  const failure = trace.failures[0];
  if (!fault && failure) {
    const around = Math.max(1_000, timeOfMessages(trace, failure.row, 40));
    return { from: Math.max(0, failure.time - around), to: failure.time + around, row: endOfStep(trace, failure.row) };
  }
  if (!fault && trace.elections.length === 0 && trace.operations.length > 0) return slowest(trace);
  const begins = fault?.time ?? 0;
  const limit = begins + Math.min(end / 4, 5e9);
  const leads = trace.elections.find((mark) => mark.time > begins && mark.time <= limit);
  const last = leads ?? moved(trace, begins, limit) ?? trace.faults.filter((mark) => mark.time <= begins + end / 50).at(-1);
  const long = Math.max((last?.time ?? 0) - begins, timeOfMessages(trace, Math.min(rows - 1, trace.rowFrom(begins) + 1), -40), 1_000);
  const from = Math.max(0, begins - long * 0.3);
  return { from, to: Math.min(Math.max(end * 1.01, from + 1_000), begins + long * 1.3), row: endOfStep(trace, last?.row ?? trace.rowUpTo(begins + long)) };
}

/** The window that explains a violation: with what led there, or at least with the last messages. */
export function broken(trace: Trace, { row, time }: Mark): { from: number; to: number; row: number } {
  const chain = trace.causes(row);
  const first = trace.c.time[chain[Math.min(chain.length - 1, 12)]!]!;
  const before = Math.max(time - first, timeOfMessages(trace, row, 40), 1_000);
  return { from: Math.max(0, time - before * 1.1), to: Math.min(Math.max(1, trace.end) * 1.01, time + before * 0.15), row };
}

/** Where the owners of a ring changed. */
function moved(trace: Trace, after: number, until: number): { row: number; time: number } | undefined {
  const row = trace.rowUpTo(until);
  const latest = trace.facts.nodes.flatMap((_, node) => trace.history(node, row, ring).map(({ values }) => values[0]!.row));
  const found = Math.min(...latest.filter((row) => trace.c.time[row]! > after));
  return found < Infinity ? { row: found, time: trace.c.time[found]! } : undefined;
}

/** On a day without turning points, the operation that waited longest, soon after its call. */
function slowest(trace: Trace): { from: number; to: number; row: number } {
  const { time } = trace.c;
  const took = ({ called, ended }: { called: number; ended: number }) => (ended < 0 ? 0 : time[ended]! - time[called]!);
  const { called, ended } = trace.operations.reduce((best, one) => (took(one) > took(best) ? one : best));
  const around = Math.max(1_000, Math.min(took({ called, ended }), timeOfMessages(trace, called, -24)));
  const begins = time[called]!;
  return { from: Math.max(0, begins - around * 0.6), to: begins + around, row: endOfStep(trace, trace.rowUpTo(begins + around * 0.5)) };
}

/** How long it takes until so many messages have left before a row, or after it where the number is negative. */
function timeOfMessages(trace: Trace, row: number, many: number): number {
  const { kind, time, rows } = trace.c;
  const last = many > 0 ? 0 : rows - 1;
  let at = row;
  for (let left = Math.abs(many); at !== last && left > 0; at -= Math.sign(many)) {
    if (kind[at] === Kind.Send) left--;
  }
  return Math.abs(time[row]! - time[at]!);
}

/** A position in a run, as the address bar holds it. */
export interface Position {
  run: string;
  row: number;
  from: number;
  to: number;
  scale: Scale;
  full: boolean;
  /** Whether the stage is shown instead of the diagram. */
  staged?: boolean;
}

export function address(position: Position): string {
  const { run, row, from, to, scale, full, staged } = position;
  return `#run=${run}&row=${row}&from=${Math.round(from)}&to=${Math.round(to)}${scale === SCALES[0] ? "" : `&scale=${scale}`}${full ? "&full" : ""}${staged ? "&stage" : ""}`;
}

/** Reads an address; nothing where it does not tell of a position. `t` is a time in seconds. */
export function readAddress(hash: string): Partial<Position> & { time?: number } {
  const said = new URLSearchParams(hash.replace(/^#/, ""));
  const number = (key: string) => {
    const value = said.get(key);
    const read = value === null || value === "" ? NaN : Number(value);
    return Number.isFinite(read) && read >= 0 ? read : undefined;
  };
  const found: Partial<Position> & { time?: number } = {};
  const run = said.get("run");
  if (run) found.run = run;
  const [row, from, to, time] = [number("row"), number("from"), number("to"), number("t")];
  if (row !== undefined) found.row = Math.floor(row);
  if (from !== undefined && to !== undefined && from < to) [found.from, found.to] = [from, to];
  if (time !== undefined) found.time = time * 1e9;
  const scale = SCALES.find((of) => of === said.get("scale"));
  if (scale) found.scale = scale;
  if (said.has("full")) found.full = true;
  if (said.has("stage")) found.staged = true;
  return found;
}
