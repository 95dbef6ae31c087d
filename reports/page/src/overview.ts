// The whole run as a strip: who was what, when faults held, where messages were lost.

import { Health, type Trace } from "./trace";
import { Kind } from "./unpack";
import { epochClass, px, roundStep } from "./words";

const HEIGHT = { thick: 7, hatched: 6, thin: 2, plain: 4, dotted: 4, hollow: 4 };

export function overview(trace: Trace, wide: number, high: number, font: number): string {
  const end = Math.max(1, trace.end);
  const x = (time: number) => (time / end) * wide;
  const foot = font * 1.5;
  const ranked = trace.standings.filter((all) => all.some((of) => of.form !== "thin" || of.health !== Health.Up || of.epoch > 0));
  const room = (high - foot - 4) / (ranked.length + 1);
  let drawn = "";
  let harm = "";
  for (const { from, to } of trace.facts.faults) harm += `M${px(x(from))} 0h${px(Math.max(2, x(to ?? end) - x(from)))}V${px(high - foot)}H${px(x(from))}z`;
  if (harm) drawn += `<path class="harm" d="${harm}"/>`;
  ranked.forEach((all, place) => {
    const y = 3 + room * (place + 0.5);
    for (const { from, to, health, form, epoch } of all) {
      if (health === Health.Down || x(to) - x(from) < 0.15) continue;
      const thick = Math.min(room * 0.9, HEIGHT[form] * (room / 9));
      drawn += `<rect class="${epochClass(epoch)} was" x="${px(x(from))}" y="${px(y - thick / 2)}" width="${px(Math.max(0.6, x(to) - x(from)))}" height="${px(thick)}"/>`;
    }
  });
  if (trace.failures.length > 0 && trace.faults.length === 0) {
    const at = x(trace.failures[0]!.time);
    drawn += `<path class="losses" d="M${px(at)} 0V${px(high - foot)}"/><text x="${px(at + (at < wide / 2 ? 5 : -5))}" y="${px(font * 1.2)}" text-anchor="${at < wide / 2 ? "start" : "end"}">first unsuccessful call</text>`;
  }
  drawn += losses(trace, x, 3 + room * ranked.length, room);
  const step = roundStep(end, wide / (font * 7));
  for (let time = 0; time <= end; time += step) {
    const at = x(time);
    const anchor = at < font * 2 ? "start" : at > wide - font * 2 ? "end" : "middle";
    drawn += `<line class="grid" x1="${px(at)}" x2="${px(at)}" y1="0" y2="${px(high - foot)}"/>`;
    drawn += `<text x="${px(at)}" y="${px(high - font * 0.35)}" text-anchor="${anchor}">${Number((time / 1e9).toPrecision(6))} s</text>`;
  }
  return drawn;
}

/** A tick for each stretch in which messages were lost. */
function losses(trace: Trace, x: (time: number) => number, top: number, room: number): string {
  const c = trace.c;
  const ticks = new Set<number>();
  for (let copy = 0; copy < c.copies; copy++) {
    const ended = c.ended[copy]!;
    if (ended >= 0 && c.kind[ended] === Kind.Drop) ticks.add(Math.round(x(c.time[ended]!)));
  }
  const path = [...ticks].map((at) => `M${at} ${px(top + 1)}v${px(room - 2)}`).join("");
  return path && `<path class="losses" d="${path}"/>`;
}

/** The window and the cursor in the strip. */
export function brush(trace: Trace, from: number, to: number, now: number, wide: number, high: number): string {
  const x = (time: number) => (Math.max(0, Math.min(trace.end, time)) / Math.max(1, trace.end)) * wide;
  const width = Math.max(5, x(to) - x(from));
  const middle = (x(from) + x(to)) / 2;
  return (
    `<rect class="brush" x="${px(middle - width / 2)}" y="1" width="${px(width)}" height="${px(high - 2)}" rx="3"/>` +
    `<line class="cursor" x1="${px(x(now))}" x2="${px(x(now))}" y1="0" y2="${px(high)}"/>`
  );
}
