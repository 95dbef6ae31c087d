// Reads the fields that `sim/src/view/stage.rs` writes.

import type { Field, Trace } from "../trace";
import { textOf } from "../unpack";

export const STAGE = "stage::";

export interface Tally {
  name: string;
  count: number;
  needed: number;
  total: number;
}

export interface Timestamp {
  row: number;
  node: number;
  text: string;
}

export function items(fields: Field[], name: "values" | "tasks"): string[] {
  return fields.find((field) => field.name === STAGE + name)?.value.split(" | ") ?? [];
}

export function tally(fields: Field[]): Tally | undefined {
  const found = /^(.*) (\d+)\/(\d+)\/(\d+)$/.exec(fields.find(({ name }) => name === `${STAGE}tally`)?.value ?? "");
  return found ? { name: found[1], count: Number(found[2]), needed: Number(found[3]), total: Number(found[4]) } : undefined;
}

const cache = new WeakMap<Trace, Timestamp[]>();

/** Every event that has a timestamp, in order. */
export function timestamps(trace: Trace): Timestamp[] {
  if (!cache.has(trace)) cache.set(trace, changes(trace, "timestamp"));
  return cache.get(trace)!;
}

/** In a run with timestamps, the nodes of the roles that have none, such as a collector of events. */
export function observers(trace: Trace): number[] {
  const { nodes } = trace.facts;
  const roles = new Set(timestamps(trace).map(({ node }) => nodes[node].role));
  return [...nodes.keys()].filter((node) => roles.size > 0 && !roles.has(nodes[node].role));
}

/** Every new value of a declared view, in order. */
export function changes({ c }: Trace, name: "timestamp" | "values"): Timestamp[] {
  const found: Timestamp[] = [];
  const field = c.fields.indexOf(STAGE + name);
  for (let change = 0; change < c.changes; change++) {
    if (c.changeField[change] !== field || c.changePattern[change] < 0) continue;
    const row = c.changeRow[change];
    found.push({ row, node: c.node[row], text: textOf(c, c.changePattern[change], c.changeFrom[change]) });
  }
  return found;
}
