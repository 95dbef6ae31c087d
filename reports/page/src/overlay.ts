// An overlay network: nodes at their positions on a ring, their successor pointers, and the latest lookup.

import type { Scene } from "./layout";
import { NOTHING, type Panel } from "./logs";
import { Health, type Trace } from "./trace";
import { escape, px } from "./words";

/** Above this many nodes, only those on the lookup's path are labelled. */
const MAX_LABELS = 40;

interface Position {
  percent: number;
  next: string | undefined;
}

interface Lookup {
  percent: number;
  path: string[];
}

interface Member extends Position {
  node: number;
  name: string;
  isDown: boolean;
}

/** Parses a view field such as `12.50% of ring, next n4`. */
export function position(text: string): Position | undefined {
  const found = /^(\d+\.\d+)% of ring(?:, next (\S+))?$/.exec(text);
  return found ? { percent: Number(found[1]), next: found[2] } : undefined;
}

/** Parses a view field such as `80.00% of ring via [n1, n7]`. */
function lookup(text: string): Lookup | undefined {
  const found = /^(\d+\.\d+)% of ring via \[(.*)\]$/.exec(text);
  return found ? { percent: Number(found[1]), path: found[2].split(", ").filter(Boolean) } : undefined;
}

function members(trace: Trace, scene: Scene): Map<string, Member> {
  const found = new Map<string, Member>();
  for (const node of trace.facts.nodes.keys()) {
    const shown = trace.history(node, scene.row, position).at(0)?.values[0].value;
    const name = trace.name(node);
    if (shown) found.set(name, { ...shown, node, name, isDown: trace.standing(node, scene)?.health === Health.Down });
  }
  return found;
}

function latestLookup(trace: Trace, scene: Scene): Lookup | undefined {
  const all = trace.facts.nodes.flatMap((_, node) => trace.history(node, scene.row, lookup).map(({ values }) => values[0]));
  all.sort((a, b) => b.row - a.row);
  return all.find(({ value }) => value.path.length > 0)?.value;
}

/** Moves ascending positions apart until neighbours on the circle are about `gap` percent apart. */
function separate(percents: number[], gap: number): number[] {
  const moved = [...percents];
  for (let step = 0; step < 100 * moved.length; step++) {
    const [a, b] = [step % moved.length, (step + 1) % moved.length];
    const overlap = Math.max(0, gap - (moved[b] + (b ? 0 : 100) - moved[a]));
    moved[a] -= overlap / 2;
    moved[b] += overlap / 2;
  }
  return moved;
}

function svgText(kind: string, point: string, content: string): string {
  return `<text class="${kind}" transform="translate(${point})" dy=".35em">${escape(content)}</text>`;
}

export function overlayPanel(trace: Trace, scene: Scene, size: number, selected: number): Panel {
  if (!trace.has(position)) return NOTHING;
  const { font } = scene;
  const byName = members(trace, scene);
  const latest = latestLookup(trace, scene);
  const path = latest?.path.flatMap((name) => byName.get(name) ?? []) ?? [];
  const radius = Math.max(font * 3, Math.min(size / 2 - font * 4, font * 12));
  const middle = radius + font * 5;
  const at = (percent: number, distance: number = radius): string => {
    const angle = (percent / 50) * Math.PI;
    return `${px(size / 2 + Math.sin(angle) * distance)} ${px(middle - Math.cos(angle) * distance)}`;
  };
  const all = [...byName.values()];
  all.sort((a, b) => a.percent - b.percent);
  const live = all.filter(({ isDown }) => !isDown);
  let drawn = `<circle class="track" transform="translate(${at(0, 0)})" r="${px(radius)}"/>`;
  live.forEach((from, index) => {
    const to = byName.get(from.next ?? "");
    if (!to) return;
    const isLong = (to.percent - from.percent + 100) % 100 > 50;
    const [kind, line] = to === live[(index + 1) % live.length] ? ["next", `A${px(radius)} ${px(radius)} 0 ${Number(isLong)} 1 `] : ["next stale", "L"];
    drawn += `<path class="${kind}" d="M${at(from.percent)}${line}${at(to.percent)}"><title>${escape(`successor of ${from.name}: ${to.name}`)}</title></path>`;
  });
  path.slice(1).forEach((to, index) => {
    const from = path[index].percent;
    const turn = ((to.percent - from + 150) % 100) - 50;
    drawn += `<path class="hop" d="M${at(from)}Q${at(from + turn / 2, radius * (0.75 - Math.abs(turn) / 70))} ${at(to.percent)}"/>`;
  });
  const isCrowded = all.length > MAX_LABELS;
  const labelled = all.filter((member) => !isCrowded || path.includes(member) || member.node === selected);
  const places = separate(labelled.map(({ percent }) => percent), Math.min(100 / labelled.length, (font * 36) / (radius + font * 2.3)));
  for (const member of all) {
    const kind = (member.isDown ? "crashed" : path.includes(member) ? "visited" : "idle") + (member.node === selected ? " current" : "");
    const place: number | undefined = places[labelled.indexOf(member)];
    const label = place === undefined ? "" : `<path class="track" d="M${at(member.percent)}L${at(place, radius + font * 1.3)}"/>${svgText("label", at(place, radius + font * 2.3), member.name)}`;
    drawn += `<g class="${kind}" data-node="${member.node}"><title>${escape(`${member.name} at ${member.percent}%`)}</title>${label}<circle transform="translate(${at(member.percent)})" r="${label ? 5 : 2}"/></g>`;
  }
  if (latest) {
    drawn += `<path class="target" d="M${at(latest.percent)}L${at(latest.percent, radius - font * 2)}"/>${svgText("label", at(latest.percent, radius - font * 3), "key")}`;
    drawn += svgText("route", `${px(size / 2)} ${px(font)}`, `Lookup: ${latest.path.join(" → ")}`);
  }
  const bottom = middle + radius + font * 4;
  drawn += svgText("label", `${px(size / 2)} ${px(bottom)}`, `Hollow: down.${all.some(({ next }) => next) ? " Dashed: wrong successor." : ""}`);
  return { drawn: `<g class="overlay-ring">${drawn}</g>`, height: bottom + font };
}
