// The paths of messages between cards.

import { px } from "../words";
import { overlaps, type Box, type Point } from "./text";

/** Points at equal steps from the edge of one card to the edge of another. */
export type Route = Point[];

const STEPS = 48;
/** The curvatures to try, as fractions of the distance. */
const BENDS = [0, 0.2, -0.2, 0.4, -0.4, 0.65, -0.65];

const covers = (box: Box, point: Point, margin: number): boolean => overlaps(box, { ...point, w: 0, h: 0 }, margin);

/** A straight route, or the flattest curve that avoids the other cards. `aside` shifts it to its right. */
export function route(from: Box, to: Box, cards: Box[], area: Box, aside: number): Route {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) || 1;
  // Both directions of a link try the bends in the same order, so that they stay side by side.
  const direction = dx > 0 || (dx === 0 && dy > 0) ? 1 : -1;
  const curve = (bend: number, shift: number): Route =>
    Array.from({ length: STEPS + 1 }, (_, step) => {
      const part = step / STEPS;
      const right = direction * bend * 2 * part * (1 - part) + shift / length;
      return { x: from.x + dx * part - dy * right, y: from.y + dy * part + dx * right };
    }).filter((point) => !covers(from, point, 5) && !covers(to, point, 5));
  const isFree = (point: Point): boolean => covers(area, point, 0) && cards.every((box) => box === from || box === to || !covers(box, point, 7));
  const points = curve(BENDS.find((bend) => curve(bend, 0).every(isFree)) ?? 0, aside);
  return points.length > 1 ? points : [from, to];
}

/** The point at a fraction of a route, and the direction there. */
export function along(points: Route, fraction: number): Point & { dx: number; dy: number } {
  const position = Math.max(0, Math.min(1, fraction)) * (points.length - 1);
  const index = Math.min(points.length - 2, Math.floor(position));
  const [a, b] = [points[index], points[index + 1]];
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  return { x: a.x + (b.x - a.x) * (position - index), y: a.y + (b.y - a.y) * (position - index), dx: (b.x - a.x) / length, dy: (b.y - a.y) / length };
}

/** The path data of a part of a route. */
export function path(points: Route, from: number, to: number): string {
  const inner = points.filter((_, index) => index / (points.length - 1) > from && index / (points.length - 1) < to);
  return [along(points, from), ...inner, along(points, to)].map(({ x, y }, index) => `${index ? "L" : "M"}${px(x)} ${px(y)}`).join("");
}

/** An arrow along the first part of a route. A lost message ends in a cross. */
export function arrow(points: Route, fraction: number, isLost: boolean, size: number): string {
  const { x, y, dx, dy } = along(points, fraction);
  const corner = (back: number, side: number): string => `${px(x - size * (dx * back + dy * side))} ${px(y - size * (dy * back - dx * side))}`;
  const tip = isLost ? `M${corner(0.5, 0.5)}L${corner(-0.5, -0.5)}M${corner(0.5, -0.5)}L${corner(-0.5, 0.5)}` : `M${corner(-0.15, 0)}L${corner(0.85, 0.42)}L${corner(0.85, -0.42)}z`;
  return `<path class="shaft" d="${path(points, 0, fraction)}"/><path class="tip" d="${tip}"/>`;
}

/** Places for a label beside a route, nearest to `fractions` first, and then on it. */
export function beside(points: Route, fractions: number[], w: number, h: number): Point[] {
  return [1, -1, 0].flatMap((side) =>
    fractions.map((fraction) => {
      const { x, y, dx, dy } = along(points, fraction);
      const distance = side * ((Math.abs(dy) * w + Math.abs(dx) * h) / 2 + 7);
      return { x: x - dy * distance, y: y + dx * distance };
    }),
  );
}
