// The cluster at one instant as SVG text: what every node is, what is under way between them, and how
// far their logs go. It knows the shapes that nodes show of themselves, and no protocol.

import type { Scene } from "./layout";
import { isHidden } from "./layout";
import { countdown as nextTimer } from "./countdowns";
import { cutLinks } from "./cuts";
import { graphPanel } from "./graph";
import { logs } from "./logs";
import { names, type Name, type Spot } from "./names";
import { overlayPanel } from "./overlay";
import { ownQueues, queuePanels } from "./queues";
import { ringPanel } from "./ring";
import { told1 } from "./diagram";
import { Health, type Trace } from "./trace";
import { Kind } from "./unpack";
import { epochClass, escape, instant, px, width } from "./words";

export function cluster(trace: Trace, scene: Scene, size: number, selected: number): string {
  const font = scene.font;
  const nodes = trace.facts.nodes.map((_, node) => node).filter((node) => !scene.hiddenNodes.has(node));
  const first = trace.facts.nodes[nodes[0] ?? 0]?.role;
  const inside = nodes.filter((node) => trace.facts.nodes[node]!.role === first);
  const outside = nodes.filter((node) => trace.facts.nodes[node]!.role !== first);
  const circle = ringPanel(trace, scene, nodes, size);
  // What the nodes do together stands above them, what each of them has below.
  const graph = graphPanel(trace, scene, size);
  const above = [graph, circle];
  const below = [queuePanels(trace, scene, nodes, size), logs(trace, scene, inside, size)];
  const spots = spread(inside, outside, size, font, circle.height > 0);
  const at = new Map(spots.map((spot) => [spot.node, spot]));
  const said = names(trace, scene, spots, selected, size);
  const drawn =
    cutLinks(trace, scene.now, at) + underWay(trace, scene, at) + spots.map((spot) => disc(trace, scene, spot, said.get(spot.node), spot.node === selected, circle.colours?.get(trace.name(spot.node)) ?? "")).join("");
  const nodesHigh = Math.max(...spots.map((spot) => spot.y + spot.r + font * 1.7), 0);
  let height = 0;
  const overlay = overlayPanel(trace, scene, size, selected);
  const all = [...above, overlay.height ? overlay : { drawn, height: nodesHigh }, ...below].map((panel) => {
    const y = height;
    height += panel.height;
    return panel.height ? `<g transform="translate(0 ${px(y)})">${panel.drawn}</g>` : "";
  });
  const wide = Math.max(size, graph.width ?? 0);
  return (
    `<svg class="cluster" viewBox="0 0 ${px(wide)} ${px(height)}" width="${px(wide)}" height="${px(height)}" font-size="${font}" role="img" aria-label="The cluster at the cursor">` +
    `${all.join("")}</svg>`
  );
}

/** The nodes of the first role around an ellipse, or flat in a row; the others in a row below. */
function spread(inside: number[], outside: number[], size: number, font: number, flat: boolean): Spot[] {
  const high = Math.min(size, font * 29);
  const inRow = flat || inside.length <= 3;
  const ring = high * (inRow ? 0.13 : 0.235);
  const apart = Math.min(2.6, size / inside.length / ring);
  const r = Math.max(9, Math.min(high * 0.078, inRow ? apart * ring * 0.36 : (Math.PI * ring) / inside.length - 5));
  const center = ring + r + 11;
  const places = inRow ? inside.map((_, place): [number, number] => [(place - (inside.length - 1) / 2) * apart, -1]) : around(inside.length);
  const spots = places.map(([x, y], place) => ({ node: inside[place]!, x: size / 2 + x * ring, y: center + y * ring, r, room: inRow ? apart * ring : size * 0.4 }));
  const row = Math.max(...spots.map((spot) => spot.y), 0) + r + font * 2 + high * 0.05;
  const room = size / Math.max(1, outside.length);
  const small = Math.max(6, Math.min(r * 0.62, room * 0.35));
  outside.forEach((node, place) => spots.push({ node, x: room * (place + 0.5), y: row, r: small, room }));
  return spots;
}

/** So many places around an ellipse that is wider than high, as far from each other along it. */
function around(count: number): [number, number][] {
  const STEPS = 720;
  const at = (step: number): [number, number] => {
    const turn = (step / STEPS) * 2 * Math.PI - Math.PI / 2;
    return [Math.cos(turn) * 1.6, Math.sin(turn)];
  };
  const lengths = [0];
  for (let step = 1; step <= STEPS; step++) {
    const [[x1, y1], [x2, y2]] = [at(step - 1), at(step)];
    lengths.push(lengths[step - 1]! + Math.hypot(x2 - x1, y2 - y1));
  }
  return Array.from({ length: count }, (_, place) => at(lengths.findIndex((length) => length >= (lengths[STEPS]! * place) / count)));
}

function disc(trace: Trace, scene: Scene, spot: Spot, name: Name | undefined, selected: boolean, colour: string): string {
  const { node, x, y, r } = spot;
  const standing = trace.standing(node, scene);
  const health = ["up", "down", "paused"][standing?.health ?? 0]!;
  const form = standing?.health === Health.Up ? standing.form : health;
  const [cx, cy] = [px(x), px(y)];
  const epoch = standing?.epoch && health !== "down" ? String(standing.epoch) : "";
  // Who has no epoch may have queues of its own.
  const queues = epoch ? [] : ownQueues(trace, scene, node);
  const inside = health === "down" ? "✕" : queues.length ? String(queues.reduce((sum, { queue }) => sum + queue.length, 0)) : epoch;
  const size = Math.min(r * 1.05, scene.font * 1.7, (r * 1.7) / width(inside, 1));
  const isBig = r > scene.font * 1.1 && size > scene.font * 0.6;
  return (
    `<g class="spot ${form} ${health} ${colour || epochClass(standing?.epoch ?? 0)}" data-node="${node}"><title>${escape(standing ? told1(trace, node, standing) : trace.name(node))}</title>` +
    (selected ? `<circle class="selected" cx="${cx}" cy="${cy}" r="${px(r + 9)}"/>` : "") +
    countdown(trace, scene, spot, health === "up") +
    `<circle class="disc" cx="${cx}" cy="${cy}" r="${px(r)}"/>` +
    (isBig ? `<text class="inside" x="${cx}" y="${px(y + size * 0.36)}" font-size="${px(size)}">${inside}</text>` : "") +
    (name ? `<text class="below" ${name.at}>${escape(name.text)}</text>` : "") +
    "</g>"
  );
}

/** The timer that rings next, as an arc that grows shorter. */
function countdown(trace: Trace, scene: Scene, { node, x, y, r }: Spot, isUp: boolean): string {
  const timer = isUp && r > scene.font ? nextTimer(trace, node, scene.row, scene.now) : undefined;
  if (!timer || timer.left <= 0) return "";
  const rings = `timer ${timer.name} is due at ${instant(timer.due)}`;
  return (
    `<circle class="countdown" cx="${px(x)}" cy="${px(y)}" r="${px(r + 5)}" pathLength="100" stroke-dasharray="${px(timer.left * 100)} 100" ` +
    `transform="rotate(-90 ${px(x)} ${px(y)})"><title>${escape(rings)}</title></circle>`
  );
}

/** Messages on their way, where they are if they go at an even pace. */
function underWay(trace: Trace, scene: Scene, at: Map<number, Spot>): string {
  const c = trace.c;
  let [low, high] = [0, c.copies];
  const begins = (copy: number) => c.time[c.left[copy]! >= 0 ? c.left[copy]! : c.ended[copy]!]!;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (begins(middle) < scene.now - trace.longest) low = middle + 1;
    else high = middle;
  }
  let [ways, dots] = ["", ""];
  for (let copy = low, most = 200; copy < c.copies && begins(copy) <= scene.now && most > 0; copy++) {
    const [left, ended] = [c.left[copy]!, c.ended[copy]!];
    const [from, to] = [at.get(c.sender[copy]!), at.get(c.receiver[copy]!)];
    if (left < 0 || !from || !to || from === to || left > scene.row || isHidden(trace, scene, copy)) continue;
    const ends = ended < 0 ? trace.end : c.time[ended]!;
    if (ended >= 0 && (ended <= scene.row || ends < scene.now)) continue;
    most--;
    const lost = ended >= 0 && c.kind[ended] === Kind.Drop;
    const share = Math.max(0, Math.min(1, (scene.now - c.time[left]!) / Math.max(1, ends - c.time[left]!)));
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
    const way = from.r + 3 + share * (length - from.r - to.r - 6);
    ways += `M${px(from.x + dx * from.r)} ${px(from.y + dy * from.r)}L${px(to.x - dx * to.r)} ${px(to.y - dy * to.r)}`;
    const [x, y] = [from.x + dx * way, from.y + dy * way];
    dots += `<circle class="dot-message${lost ? " lost" : ""}" cx="${px(x)}" cy="${px(y)}" r="4" data-message="${left}"><title>${escape(`${trace.address(copy)}\n${trace.text(left)}`)}</title></circle>`;
  }
  return (ways ? `<path class="ways" d="${ways}"/>` : "") + dots;
}
