// Places the cards: tiers follow the flow of requests, and peers that message each other form a ring.

import { namePrefix } from "../words";
import { cardSize } from "./cards";
import type { Moment, StagedRun } from "./run";
import { overlaps, type Box } from "./text";

export interface Places {
  font: number;
  /** Whether the cards have room only for a name and status. */
  isCompact: boolean;
  boxes: Map<number, Box>;
}

interface Tier {
  nodes: number[];
  isRing: boolean;
}

type Size = Pick<Box, "w" | "h">;

const [MAX_FONT, MIN_FONT, MAX_RING] = [24, 11, 10];
/** Room for a highlighted card's halo, in pixels. */
const MARGIN = 8;

/** Groups the nodes by their distance from the clients. */
function tiers(run: StagedRun): Tier[] {
  const { trace, links } = run;
  const group = (node: number): string => namePrefix(trace.name(node));
  const names = [...new Set(run.nodes.map(group))];
  const members = (name: string): number[] => run.nodes.filter((node) => group(node) === name);
  const called = new Set(trace.operations.map(({ node }) => group(node)));
  const sources = names.filter((name) => called.has(name));
  const depths = new Map((sources.length > 0 ? sources : [group(links[0]?.[0] ?? run.nodes[0])]).map((name) => [name, 0]));
  for (const [name, depth] of depths) {
    for (const ends of links.map((link) => link.map(group)).filter((pair) => pair.includes(name))) {
      for (const other of ends) if (!depths.has(other)) depths.set(other, depth + 1);
    }
  }
  const peers = names.filter((name) => members(name).length >= 3 && links.some((link) => link.every((node) => group(node) === name)));
  const ring = peers.toSorted((a, b) => members(b).length - members(a).length).find((name) => members(name).length <= MAX_RING);
  const byDepth = new Map<number, number[]>();
  for (const name of names) {
    const depth = (depths.get(name) ?? 0) + (name === ring ? 0.5 : 0);
    byDepth.set(depth, [...(byDepth.get(depth) ?? []), ...members(name)]);
  }
  return [...byDepth].toSorted(([a], [b]) => a - b).map(([depth, nodes]) => ({ nodes, isRing: depth % 1 !== 0 }));
}

/** Scales values to the range from -1 to 1. */
const stretch = (values: number[]): number[] => values.map((value) => (2 * (value - Math.min(...values))) / (Math.max(...values) - Math.min(...values)) - 1);

/** Positions between -1 and 1 on both axes, clockwise from the top. */
function circle(count: number): [number, number][] {
  const turns = Array.from({ length: count }, (_, index) => (2 * Math.PI * index) / count);
  const [xs, ys] = [stretch(turns.map(Math.sin)), stretch(turns.map((turn) => -Math.cos(turn)))];
  return xs.map((x, index) => [x, ys[index]]);
}

/** Lays out tiers from left to right. Returns nothing if they do not fit with this gap between cards. */
function arrange(all: Tier[], size: (node: number) => Size, area: Size, gap: number, font: number): Map<number, Box> | undefined {
  const largest = (nodes: number[]): Size => ({ w: Math.max(...nodes.map((node) => size(node).w)), h: Math.max(...nodes.map((node) => size(node).h)) });
  const columns = all.flatMap((tier) => {
    const rows = Math.max(1, Math.floor((area.h + font * 0.7) / (largest(tier.nodes).h + font * 0.7)));
    const count = tier.isRing ? 1 : Math.ceil(tier.nodes.length / rows);
    const length = Math.ceil(tier.nodes.length / count);
    return Array.from({ length: count }, (_, index) => ({ ...tier, nodes: tier.nodes.slice(index * length, (index + 1) * length) }));
  }).filter(({ nodes }) => nodes.length > 0);
  const least = columns.map(({ nodes, isRing }) => largest(nodes).w * (isRing ? 2 : 1));
  const shares = columns.length - 1 + (columns.some(({ isRing }) => isRing) ? 3 : 0);
  const cards = least.reduce((sum, width) => sum + width, 0);
  const share = shares === 0 ? 0 : Math.min(font * (shares < 3 ? 19 : 11), (area.w - cards) / shares);
  if (cards > area.w || (shares > 0 && share < gap)) return undefined;
  const boxes = new Map<number, Box>();
  let left = (area.w - cards - share * shares) / 2;
  for (const [index, { nodes, isRing }] of columns.entries()) {
    const [card, width] = [largest(nodes), least[index] + (isRing ? 3 * share : 0)];
    const spread = Math.min(area.h - card.h, isRing ? font * 22 : (nodes.length - 1) * (card.h + font * 6)) / 2;
    if (spread < 0) return undefined;
    const spots = isRing ? circle(nodes.length) : nodes.map((_, row) => [0, nodes.length === 1 ? 0 : (2 * row) / (nodes.length - 1) - 1]);
    for (const [place, node] of nodes.entries()) {
      const box = { x: left + width / 2 + (spots[place][0] * (width - card.w)) / 2, y: area.h / 2 + spots[place][1] * spread, ...size(node) };
      if (isRing && [...boxes.values()].some((other) => overlaps(box, other, gap * 0.7))) return undefined;
      boxes.set(node, box);
    }
    left += width + share;
  }
  return boxes;
}

const flip = ({ x, y, w, h }: Box): Box => ({ x: y, y: x, w: h, h: w });

/** Chooses the largest type in which the cards fit. `moments` are samples of what the cards must show. */
export function places(run: StagedRun, moments: Moment[], width: number, height: number): Places {
  const all = tiers(run);
  const area = { x: 0, y: 0, w: width - 2 * MARGIN, h: height - 2 * MARGIN };
  for (const isCompact of [false, true]) {
    const own = new Map(run.nodes.map((node) => [node, cardSize(run, node, moments, isCompact)]));
    const peers = (node: number): number[] => run.nodes.filter((other) => namePrefix(run.trace.name(other)) === namePrefix(run.trace.name(node)));
    const widths = new Map(run.nodes.map((node) => [node, Math.max(...peers(node).map((peer) => own.get(peer)!.w))]));
    for (let font = MAX_FONT; font >= (isCompact ? 4 : MIN_FONT); font--) {
      // On a narrow screen, the tiers run from top to bottom.
      for (const turn of height > width * 0.8 ? [flip, (box: Box): Box => box] : [(box: Box): Box => box]) {
        const size = (node: number): Size => turn({ x: 0, y: 0, w: widths.get(node)! * font, h: own.get(node)!.h * font });
        const boxes = arrange(all, (node) => ({ w: size(node).w, h: size(node).h }), turn(area), font * (font > 15 ? 3.6 : font > 12 ? 2.6 : 1.4), font);
        if (!boxes) continue;
        const moved = [...boxes].map(([node, box]): [number, Box] => [node, turn({ ...box, x: box.x + MARGIN, y: box.y + MARGIN })]);
        return { font, isCompact, boxes: new Map(moved) };
      }
    }
  }
  return { font: MIN_FONT, isCompact: true, boxes: new Map() };
}
