// Measures SVG text, and places labels so that they do not overlap.

import { escape, px } from "../words";

/** A shorter label is as bad as one that covers this many points of arrows. */
const SHORTENING_COST = 7;
const FONT = 'system-ui, -apple-system, "Segoe UI", sans-serif';

export interface Point {
  x: number;
  y: number;
}

/** A rectangle, by its centre and size. */
export interface Box extends Point {
  w: number;
  h: number;
}

const canvas = typeof document === "undefined" ? null : document.createElement("canvas").getContext("2d");
const widths = new Map<string, number>();

export function measure(text: string, size: number, isBold = false): number {
  const key = `${isBold} ${text}`;
  let width = widths.get(key);
  if (width === undefined) {
    if (canvas) canvas.font = `${isBold ? 700 : 400} 100px ${FONT}`;
    width = (canvas?.measureText(text).width ?? text.length * 60) / 100;
    if (widths.size > 5000) widths.clear();
    widths.set(key, width);
  }
  // Small text is hinted, which can make it wider.
  return width * size * 1.02;
}

/** Shortens a text to a width, at a space if there is one near the end. */
export function fit(text: string, room: number, size: number, isBold = false): string {
  const letters = [...text].slice(0, 120);
  if (measure(letters.join(""), size, isBold) <= room + 0.5) return letters.join("");
  while (letters.length > 0 && measure(`${letters.join("")}…`, size, isBold) > room) letters.pop();
  const space = letters.lastIndexOf(" ");
  return `${letters.slice(0, space > letters.length * 0.7 ? space : undefined).join("")}…`;
}

/** Breaks a text into at most two lines of a width, and shortens the second. */
export function wrap(text: string, room: number, size: number): string[] {
  const words = text.split(" ").slice(0, 30);
  const count = Math.max(1, words.findLastIndex((_, index) => measure(words.slice(0, index + 1).join(" "), size) <= room) + 1);
  return [words.slice(0, count), words.slice(count)].map((some) => fit(some.join(" "), room, size)).filter(Boolean);
}

/** A line of text whose middle is at `y`. */
export function line(kind: string, { x, y }: Point, text: string, size: number, anchor = "middle"): string {
  return `<text class="${kind}" x="${px(x)}" y="${px(y + size * 0.35)}" font-size="${px(size)}" text-anchor="${anchor}">${escape(text)}</text>`;
}

export function rect(kind: string, { x, y, w, h }: Box, radius = 0): string {
  return `<rect class="${kind}" x="${px(x - w / 2)}" y="${px(y - h / 2)}" width="${px(Math.max(0, w))}" height="${px(Math.max(0, h))}" rx="${px(radius)}"/>`;
}

export function overlaps(a: Box, b: Box, margin = 0): boolean {
  return Math.abs(a.x - b.x) < (a.w + b.w) / 2 + margin && Math.abs(a.y - b.y) < (a.h + b.h) / 2 + margin;
}

/** The free space of one view. */
export class Space {
  constructor(
    private readonly width: number,
    private readonly height: number,
    private readonly taken: Box[] = [],
  ) {}

  reserve(box: Box): void {
    this.taken.push(box);
  }

  /**
   * Draws the first of `texts` that has a free place, preferring places that cover none of `avoid`. Its first line is bold.
   * `places` returns the possible centres for a size. Returns an empty string if none is free.
   */
  label(kind: string, texts: string[][], size: number, places: (w: number, h: number) => Point[], avoid: Point[] = []): string {
    const options = texts.flatMap((lines, rank) => {
      const w = Math.max(...lines.map((text, index) => measure(text, size, index === 0))) + size * 0.6;
      const h = size * (lines.length * 1.25 + 0.15);
      const inside = places(w, h).map(({ x, y }) => ({ x: Math.min(Math.max(x, w / 2), this.width - w / 2), y, w, h }));
      const free = inside.filter((box) => w <= this.width && box.y >= h / 2 && box.y <= this.height - h / 2 && !this.taken.some((other) => overlaps(box, other, 2)));
      return free.map((box) => ({ lines, box, cost: rank * SHORTENING_COST + avoid.filter((point) => overlaps(box, { ...point, w: 8, h: 8 })).length }));
    });
    if (options.length === 0) return "";
    const { lines, box } = options.reduce((best, option) => (option.cost < best.cost ? option : best));
    this.reserve(box);
    const drawn = lines.map((text, index) => line(index === 0 ? "bold" : "", { x: box.x, y: box.y + (index - (lines.length - 1) / 2) * size * 1.25 }, text, size));
    return `<g class="label ${kind}">${rect("", box, 5)}${drawn.join("")}</g>`;
  }
}
