// Draws the links that partitions cut in the cluster picture.

import type { Spot } from "./names";
import type { Trace } from "./trace";
import { escape, px } from "./words";

/** The links of a partition among more nodes would hide the picture. */
const MAX_NODES = 12;

export function cutLinks(trace: Trace, now: number, spots: Map<number, Spot>): string {
  const active = trace.facts.faults.filter(({ kind, from, to, nodes }) => kind === "partition" && from <= now && now < (to ?? Infinity) && nodes.length <= MAX_NODES);
  return active.flatMap(({ label, nodes }) => {
    const groups = label.split(" | ").map((group) => group.split(" "));
    const groupOf = ({ node }: Spot): number => groups.findIndex((names) => names.includes(trace.name(node)));
    const shown = nodes.flatMap((node) => spots.get(node) ?? []);
    return shown.flatMap((a) => shown.filter((b) => groupOf(a) < groupOf(b)).map(
      (b) => `<path class="cut-link" d="M${px(a.x)} ${px(a.y)}L${px(b.x)} ${px(b.y)}"><title>${escape(`partition ${label}`)}</title></path>`,
    ));
  }).join("");
}
