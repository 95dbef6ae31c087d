// Reconstructs what a crashed node has on disk from its syncs.

import { endOfStep } from "./moves";
import type { Field, Trace } from "./trace";
import { Flag, Kind } from "./unpack";

/**
 * A crashed node's fields at the last point up to which all its writes were synced.
 * Empty if the node does not use its disk, or if the disk was damaged.
 */
export function syncedFields(trace: Trace, node: number, cursor: number): Field[] {
  const { c } = trace;
  let boot = -1;
  let lostWrites = false;
  /** The last two syncs before any failed one, newest first. */
  let syncs: number[] = [];
  for (let row = cursor; row >= 0 && boot < 0; row--) {
    if (c.node[row] !== node) continue;
    if (c.kind[row] === Kind.Boot) boot = row;
    else if (c.kind[row] === Kind.Fault) {
      if (trace.is(row, Flag.DamagesDisk)) return [];
      lostWrites ||= trace.is(row, Flag.LosesWrites);
    } else if (c.kind[row] === Kind.Sync) {
      if (trace.is(row, Flag.Failed)) [lostWrites, syncs] = [true, []];
      else if (syncs.length < 2) syncs.push(row);
    }
  }
  if (syncs.length === 0) return trace.is(boot, Flag.Recovered) ? trace.fields(node, endOfStep(trace, boot)) : [];
  if (!lostWrites) return trace.fields(node, cursor);
  // A sync covers the writes issued before it began: at its first write, or when the previous sync ended.
  const [last, previous = -1] = syncs;
  const began = Math.max(c.cause[last], previous);
  return began < 0 ? [] : trace.fields(node, endOfStep(trace, began));
}
