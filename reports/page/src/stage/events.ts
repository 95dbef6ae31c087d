// The events view: a timeline per node with its latest messages, and the timestamp of each event.

import { wrongClocks } from "../clocks";
import { Health } from "../trace";
import { instant, px, roundStep } from "../words";
import { timestamps } from "./declared";
import { arrow, beside } from "./routes";
import type { Moment, StagedRun } from "./run";
import { line, measure, rect, Space, wrap, type Point } from "./text";

const MAX_LANES = 7;
/** The least distance between two instants, in units of the font size. */
const SPACING = 3.2;

const cache = new WeakMap<StagedRun, number[]>();

/** The instants at which something is drawn. They are spaced evenly, whatever the time between them. */
function instants(run: StagedRun): number[] {
  const { trace } = run;
  if (!cache.has(run)) {
    const stamped = timestamps(trace).filter(({ node }) => run.nodes.includes(node)).map(({ row }) => trace.c.time[row]);
    const messages = run.copies.flatMap((copy) => [run.sent(copy), run.ends(copy)]);
    const changes = run.nodes.flatMap((node) => trace.standings[node].filter((one, index, all) => index > 0 && one.health !== all[index - 1].health));
    cache.set(run, [...new Set([...stamped, ...messages, ...changes.map(({ from }) => from)])].toSorted((a, b) => a - b));
  }
  return cache.get(run)!;
}

/** The instants that fit, up to the cursor, and the horizontal position of any time. */
function axis(run: StagedRun, now: number, left: number, right: number, font: number): { shown: number[]; x(time: number): number } {
  const all = instants(run);
  const count = Math.max(3, Math.floor((right - left) / (font * SPACING)));
  const end = Math.min(all.length, Math.max(count, all.findLastIndex((time) => time <= now) + 2));
  const shown = all.slice(Math.max(0, end - count), end);
  const step = (right - left) / Math.max(1, shown.length);
  const x = (time: number): number => {
    const index = shown.findLastIndex((other) => other <= time);
    if (index < 0) return left;
    const part = index + 1 < shown.length ? (time - shown[index]) / (shown[index + 1] - shown[index]) : time > shown[index] ? 0.4 : 0;
    return left + (index + 0.5 + part) * step;
  };
  return { shown, x };
}

export function events(run: StagedRun, moment: Moment, width: number, height: number): string {
  const { trace } = run;
  const { now, row, highlight } = moment;
  const nodes = run.nodes.slice(0, MAX_LANES);
  const font = Math.max(11, Math.min(24, width / 32, height / (nodes.length * 4.2 + 2)));
  const skew = (node: number): string => wrongClocks(trace)[node].findLast(({ from }) => from <= now)?.how ?? "";
  const notes = nodes.flatMap((node) => wrongClocks(trace)[node].map(({ how }) => measure(`clock ${how}`, font * 0.75)));
  const left = Math.max(...nodes.map((node) => measure(trace.name(node), font, true)), ...notes) + font * 1.2;
  const { shown, x } = axis(run, now, left, width - font, font);
  const y = (node: number): number => ((nodes.indexOf(node) + 0.55) * (height - font * 1.6)) / nodes.length;
  const space = new Space(width, height, [{ x: left / 2, y: height / 2, w: left - 4, h: height }]);
  const lanes = nodes.map((node) => {
    const outages = trace.standings[node].filter(({ health, from, to }) => health !== Health.Up && from <= now && to > (shown[0] ?? 0));
    const halo = highlight.has(node) ? rect("halo", { x: left / 2 - font * 0.2, y: y(node), w: left - font * 0.5, h: font * 1.5 }, 8) : "";
    return (
      `<g class="timeline${halo && " highlighted"}" data-node="${node}">${halo}<path class="wire" d="M${px(left)} ${px(y(node))}H${px(width)}"/>` +
      outages.map(({ from, to }) => `<path class="outage" d="M${px(x(from))} ${px(y(node))}H${px(Math.max(x(from) + font, x(Math.min(to, now))))}"/>`).join("") +
      line("bold", { x: left / 2 - font * 0.2, y: y(node) }, trace.name(node), font) +
      `${skew(node) && line("warning", { x: left / 2 - font * 0.2, y: y(node) + font * 1.35 }, `clock ${skew(node)}`, font * 0.75)}</g>`
    );
  });
  const stamps = timestamps(trace).filter((stamp) => stamp.row <= row && nodes.includes(stamp.node) && trace.c.time[stamp.row] >= (shown[0] ?? 0));
  const flights = run.sentBetween(shown[0] ?? 0, now).filter((copy) => trace.c.left[copy] <= row).slice(-60).flatMap((copy) => {
    const [from, to, ended] = [trace.c.sender[copy], trace.c.receiver[copy], trace.c.ended[copy]];
    if (!nodes.includes(from) || !nodes.includes(to)) return [];
    const [start, hasEnded] = [{ x: x(run.sent(copy)), y: y(from) }, ended >= 0 && ended <= row];
    const end = { x: Math.max(x(run.ends(copy)), start.x + (run.isLost(copy) ? font * 2.5 : 0)), y: y(to) };
    const points = Array.from({ length: 25 }, (_, step) => ({ x: start.x + ((end.x - start.x) * step) / 24, y: start.y + ((end.y - start.y) * step) / 24 }));
    const share = hasEnded ? 1 : 0.3 + (0.6 * (now - run.sent(copy))) / Math.max(1, run.ends(copy) - run.sent(copy));
    return [{ copy, points, fraction: share * (run.isLost(copy) ? 0.6 : 0.96), isLost: hasEnded && run.isLost(copy) }];
  });
  const shafts = flights.flatMap(({ points, fraction }) => points.slice(0, fraction * points.length));
  const spots = stamps.map(({ node, row: at }): Point => ({ x: x(trace.c.time[at]), y: y(node) }));
  for (const spot of spots) space.reserve({ ...spot, w: font * 0.7, h: font * 0.7 });
  const around = ({ x: middle, y: lane }: Point) => (w: number, h: number): Point[] => [0, 1, -1].flatMap((shift) => [-1, 1].map((side) => ({ x: middle + shift * w * 0.45, y: lane + side * (h / 2 + font * 0.55) })));
  const stampLabels = stamps.map(({ text }, index) => space.label("stamp", [text.split(" | ")], font * 0.85, around(spots[index]), shafts));
  const labels = flights.toReversed().filter(({ isLost }) => isLost || stamps.length === 0).map(({ copy, points, isLost }) => {
    const title = isLost ? `${run.kind(copy)} lost` : run.kind(copy);
    const texts = stamps.length === 0 ? [[title, ...wrap(run.content(copy), font * 9, font * 0.75)], [title]] : [["lost"]];
    return space.label(isLost ? "lost" : "", texts, font * 0.75, (w, h) => beside(points, [0.45, 0.3, 0.6], w, h), shafts);
  });
  const unit = roundStep(Math.min(run.latency, 1e9), 5);
  const ticks = shown.filter((time) => time <= now).toReversed().map((time) => space.label("tick", [[instant(time, unit)]], font * 0.65, (_, h) => [{ x: x(time), y: height - h / 2 - 1 }]));
  return (
    lanes.join("") +
    flights.map(({ points, fraction, isLost }) => `<g class="flight${isLost ? " lost" : ""}">${arrow(points, fraction, isLost, font * 0.7)}</g>`).join("") +
    spots.map((spot) => rect("moment", { ...spot, w: font * 0.7, h: font * 0.7 }, font)).join("") +
    [...stampLabels, ...labels, ...ticks].join("")
  );
}
