// The names of the nodes in the picture of the cluster: none is written over another, or over a node.

import type { Scene } from "./layout";
import { Health, type Trace } from "./trace";
import { px, shortName } from "./words";

/** A node as a circle. */
export interface Spot {
  node: number;
  x: number;
  y: number;
  r: number;
  /** How wide its name may be. */
  room: number;
}

export interface Name {
  text: string;
  /** Where it stands, as attributes of its element. */
  at: string;
  left: number;
  right: number;
  top: number;
  bottom: number;
}

/** No picture has room for more. */
const MOST = 100;

/** Letters like `l` take half of the room of others. */
function width(text: string, font: number): number {
  return [...text].reduce((sum, letter) => sum + (/[ .·fijlrt]/.test(letter) ? 0.33 : 0.6), 0) * font;
}

/** Below its circle, to the outside, and where else a name can stand. */
function places({ x, y, r }: Spot, text: string, font: number, size: number): Name[] {
  const wide = width(text, font);
  const place = (left: number, baseline: number): Name => ({
    text, left, right: left + wide, top: baseline - font * 0.75, bottom: baseline + font * 0.2,
    at: `x="${px(left + wide / 2)}" y="${px(baseline)}"`,
  });
  const [left, right] = [x - r - 5 - wide, x + r + 5];
  const [outside, inside] = x < size / 2 ? [left, right] : [right, left];
  return [
    place(x - wide / 2, y + r + font * 0.8 + 6), place(outside, y + font * 0.35), place(x - wide / 2, y - r - 7),
    ...[font * 0.35, -r, r + font * 0.7].map((down) => place(inside, y + down)),
  ];
}

/** The names that have room, and what the nodes are. Who leads, is down or is selected comes first. */
export function names(trace: Trace, scene: Scene, spots: Spot[], selected: number, size: number): Map<number, Name> {
  const { font } = scene;
  const covers = (name: Name, { node, x, y, r }: Spot) =>
    Math.hypot(Math.max(name.left - x, 0, x - name.right), Math.max(name.top - y, 0, y - name.bottom)) < r + (node === selected ? 9 : 2);
  const meet = (a: Name, b: Name) => a.left < b.right + 3 && b.left < a.right + 3 && a.top < b.bottom && b.top < a.bottom;
  let said = new Map<number, Name>();
  const hasRoom = (spot: Spot, name: Name) =>
    name.left >= 0 && name.right <= size && name.top >= 0 && !spots.some((other) => other !== spot && covers(name, other)) &&
    ![...said].some(([node, other]) => node !== spot.node && meet(name, other));
  /** Whether all of these have room in one of their first places. */
  const say = (which: Spot[], most: number, textOf: (spot: Spot) => string) => {
    let all = true;
    for (const spot of which) {
      const found = places(spot, textOf(spot), font, size).slice(0, most).find((name) => hasRoom(spot, name));
      if (found) said.set(spot.node, found);
      else all = false;
    }
    return all;
  };
  const rankOf = ({ node }: Spot) => {
    const standing = trace.standing(node, scene);
    return ["", "down", "paused"][standing?.health ?? 0] || standing?.rank || "";
  };
  const matters = ({ node }: Spot) => {
    const standing = trace.standing(node, scene);
    return node === selected || standing?.form === "thick" || (standing?.health ?? Health.Up) !== Health.Up;
  };
  const short = ({ node, room }: Spot) => shortName(trace.name(node), Math.max(3, room / (font * 0.55)), trace.prefixes);
  const long = (spot: Spot) => `${trace.name(spot.node)} · ${rankOf(spot)}`;
  const first = spots.filter(matters).slice(0, MOST);
  // The last ones stand apart from the circle, where there is room.
  const others = spots.filter((spot) => !matters(spot)).slice(-MOST);
  say(first, 6, short);
  say(others, 4, short);
  say(first.filter(rankOf), 6, long);
  // Of the others, all of a role say what they are, or none does.
  const roleOf = ({ node }: Spot) => trace.facts.nodes[node]!.role;
  for (const role of new Set(others.map(roleOf))) {
    const before = new Map(said);
    if (!say(others.filter((spot) => roleOf(spot) === role && rankOf(spot) && spot.r > font * 1.1), 1, long)) said = before;
  }
  return said;
}
