// The events that the jump buttons visit.

import { log } from "./shapes";
import type { Mark, Trace } from "./trace";
import { Kind, textOf } from "./unpack";

/** A protocol declares a landmark with a view field such as `landmark::checkpoint`. */
export const LANDMARK = "landmark::";

/** Keyboard shortcuts of the other controls. */
const RESERVED_KEYS = "DMPTV";

export interface Landmark {
  name: string;
  /** The button's action, which cannot collide with another control's. */
  action: string;
  /** The keyboard shortcut; empty if the name's first letter is taken. */
  key: string;
  marks: Mark[];
}

/** Every change of a landmark field, by name. A field's first value after a boot is not a change. */
function declaredMarks({ c }: Trace): Map<string, Mark[]> {
  const found = new Map<string, Mark[]>();
  const names = c.fields.map((field) => (field.startsWith(LANDMARK) ? field.slice(LANDMARK.length) : ""));
  const present = new Set<string>();
  for (let change = 0; change < c.changes; change++) {
    const name = names[c.changeField[change]];
    if (!name) continue;
    const row = c.changeRow[change];
    const field = `${c.node[row]} ${name}`;
    if (c.changePattern[change] < 0) present.delete(field);
    else if (!present.has(field)) present.add(field);
    else if (c.kind[c.cause[row]] !== Kind.Boot) {
      const marks = found.get(name) ?? [];
      marks.push({ row, time: c.time[row], text: `${name} ${textOf(c, c.changePattern[change], c.changeFrom[change])}` });
      found.set(name, marks);
    }
  }
  return found;
}

/** Every advance of the commit index of a log that a node shows. */
function logCommits({ c }: Trace): Mark[] {
  const marks: Mark[] = [];
  const latest = new Map<number, number>();
  const otherPatterns = new Set([-1]);
  for (let change = 0; change < c.changes; change++) {
    const [row, pattern] = [c.changeRow[change], c.changePattern[change]];
    const committed = otherPatterns.has(pattern) ? undefined : log(textOf(c, pattern, c.changeFrom[change]))?.committed;
    if (committed === undefined) {
      otherPatterns.add(pattern);
      continue;
    }
    const field = c.node[row] * c.fields.length + c.changeField[change];
    if (committed > (latest.get(field) ?? Infinity) && c.kind[c.cause[row]] !== Kind.Boot) {
      marks.push({ row, time: c.time[row], text: `commit ${committed}` });
    }
    latest.set(field, committed);
  }
  return marks;
}

/** The fallback for a protocol that shows no log: its events with a type such as `Committed`. */
function commitEvents(trace: Trace): Mark[] {
  const { c } = trace;
  const isCommit = c.patterns.map((pattern) => /^\w*(commit|chosen|decided)/i.test(pattern));
  const marks: Mark[] = [];
  for (let row = 0; row < c.rows; row++) {
    if (c.kind[row] === Kind.Note && isCommit[c.pattern[row]]) marks.push({ row, time: c.time[row], text: trace.text(row) });
  }
  return marks;
}

const cache = new WeakMap<Trace, Landmark[]>();

/** The landmarks that occur in a run. */
export function landmarks(trace: Trace): Landmark[] {
  const cached = cache.get(trace);
  if (cached) return cached;
  // Without epochs, a leader is fixed by the configuration.
  const elections = trace.hasEpochs ? trace.elections : [];
  const commits = trace.has(log) ? logCommits(trace) : commitEvents(trace);
  const all = new Map([["fault", trace.faults], ["election", elections], ["commit", commits], ...declaredMarks(trace), ["unsuccessful call", trace.failures]]);
  const taken = new Set(RESERVED_KEYS);
  const found: Landmark[] = [];
  for (const [name, marks] of all) {
    if (marks.length === 0) continue;
    const letter = name[0].toUpperCase();
    found.push({ name, action: `next-${name}`, key: taken.has(letter) ? "" : letter, marks });
    taken.add(letter);
  }
  cache.set(trace, found);
  return found;
}

/** The help text below the replay. */
export function help(trace: Trace): string {
  const jumps = landmarks(trace).filter(({ key }) => key).map(({ key, name }) => `${key} next ${name}`);
  return (
    "Click to move the cursor, drag to pan, and Ctrl+scroll to zoom. Hover over a message to highlight its causes and effects. " +
    `Keys, after a click in the replay: ←\u00a0→ step, Space play, P present${jumps.length > 0 ? `, ${jumps.join(", ")} (Shift for the previous one)` : ""}.`
  );
}
