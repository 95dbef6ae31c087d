// Draws the links that partitions cut in the cluster picture.

import type { Spot } from "./names";
import type { Trace } from "./trace";
import { escape, px } from "./words";

/** The links of a partition among more nodes would hide the picture. */
const MAX_NODES = 12;

export function cutLinks(trace: Trace, now: number, spots: Map<number, Spot>): string {
  const active = trace.facts.faults.filter(({ sides, from, to, nodes }) => sides.length > 1 && from <= now && now < (to ?? Infinity) && nodes.length <= MAX_NODES);
  return active.flatMap(({ kind, label, nodes, sides }) => {
    const groupOf = ({ node }: Spot): number => sides.findIndex((side) => side.includes(node));
    const shown = nodes.flatMap((node) => spots.get(node) ?? []);
    return shown.flatMap((a) => shown.filter((b) => groupOf(a) < groupOf(b)).map(
      (b) => `<path class="cut-link" d="M${px(a.x)} ${px(a.y)}L${px(b.x)} ${px(b.y)}"><title>${escape(`${kind} ${label}`)}</title></path>`,
    ));
  }).join("");
}
