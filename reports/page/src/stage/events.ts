// The events view: a timeline per node with its messages, and the timestamp or new value at each event.

import { wrongClocks } from "../clocks";
import { fieldLabel } from "../labels";
import { Health } from "../trace";
import { instant, px, roundStep } from "../words";
import { changes, items, observers, timestamps } from "./declared";
import { arrow, beside } from "./routes";
import type { Moment, StagedRun } from "./run";
import { line, measure, rect, Space, wrap, type Point } from "./text";

const MAX_LANES = 7;
/** A run without timestamps and with at most this many messages is drawn whole, and to scale. */
const MAX_TO_SCALE = 16;
/** The least distance between two instants, in units of the font size. */
const SPACING = 3.2;

/** A dot on a timeline, with the lines of its label. */
interface Mark {
  row: number;
  node: number;
  lines: string[];
}

interface Axis {
  from: number;
  ticks: number[];
  /** The precision of the ticks' labels. */
  unit: number;
  x(time: number): number;
}

interface Frame extends Axis {
  font: number;
  left: number;
  y(node: number): number;
}

interface Flight {
  copy: number;
  points: Point[];
  fraction: number;
  isLost: boolean;
}

/** The parts of the view that do not depend on the cursor. */
interface Content {
  nodes: number[];
  isStamped: boolean;
  marks: Mark[];
  copies: Set<number>;
  instants: number[];
}

const cache = new WeakMap<StagedRun, Content>();

/** The events with timestamps. `[stage] fields` replaces each timestamp with those fields. */
function stampMarks({ trace, options }: StagedRun): Mark[] {
  return timestamps(trace).map(({ row, node, text }) => {
    const chosen = options.fields.flatMap((wanted) => trace.fields(node, row).filter(({ name }) => name === wanted));
    return { row, node, lines: chosen.length > 0 ? chosen.flatMap(({ name, value }) => [value, fieldLabel(name)]) : text.split(" | ") };
  });
}

/** The changes of the nodes' values after the start of the run. */
function valueMarks({ trace }: StagedRun): Mark[] {
  const before = new Map<number, string[]>();
  return changes(trace, "values").flatMap(({ row, node }) => {
    const values = items(trace.fields(node, row), "values");
    const lines = values.filter((value) => !before.get(node)?.includes(value)).slice(0, 1);
    before.set(node, values);
    return lines.length > 0 && trace.c.time[row] > 0 ? [{ row, node, lines }] : [];
  });
}

function content(run: StagedRun): Content {
  const known = cache.get(run);
  if (known) return known;
  const { c, standings } = run.trace;
  const stamps = stampMarks(run);
  const omitted = run.options.nodes ? [] : observers(run.trace);
  const callers = new Set(stamps.length > 0 ? [] : run.trace.operations.map(({ node }) => node));
  const nodes = run.nodes.filter((node) => !omitted.includes(node)).slice(0, MAX_LANES).toSorted((a, b) => Number(callers.has(b)) - Number(callers.has(a)));
  const marks = (stamps.length > 0 ? stamps : valueMarks(run)).filter(({ node }) => nodes.includes(node));
  const copies = run.copies.filter((copy) => nodes.includes(c.sender[copy]) && nodes.includes(c.receiver[copy]));
  const outages = nodes.flatMap((node) => standings[node].filter((one, index, all) => index > 0 && one.health !== all[index - 1].health));
  const times = [...marks.map(({ row }) => c.time[row]), ...copies.flatMap((copy) => [run.sent(copy), run.ends(copy)]), ...outages.map(({ from }) => from)];
  // An event and the message that it sends after a disk write share one instant.
  const instants: number[] = [];
  for (const time of times.toSorted((a, b) => a - b)) if (time - (instants.at(-1) ?? -Infinity) > run.latency / 10) instants.push(time);
  const found = { nodes, isStamped: stamps.length > 0, marks, copies: new Set(copies), instants };
  cache.set(run, found);
  return found;
}

/** The latest instants that fit, spaced evenly whatever the time between them. */
function evenAxis(run: StagedRun, now: number, left: number, right: number, font: number): Axis {
  const all = content(run).instants;
  const count = Math.max(3, Math.floor((right - left) / (font * SPACING)));
  const end = Math.min(all.length, Math.max(count, all.findLastIndex((time) => time <= now) + 2));
  const shown = all.slice(Math.max(0, end - count), end);
  const step = (right - left) / Math.max(1, shown.length);
  const x = (time: number): number => {
    const index = shown.findLastIndex((other) => other <= time);
    if (index < 0) return left;
    const part = (time - shown[index]) / (index + 1 < shown.length ? shown[index + 1] - shown[index] : Math.max(run.latency, 2.5 * (time - shown[index])));
    return left + (index + 0.5 + part) * step;
  };
  return { from: shown[0] ?? 0, ticks: shown.filter((time) => time <= now).toReversed(), unit: roundStep(Math.min(run.latency, 1e9), 5), x };
}

function scaledAxis(run: StagedRun, left: number, right: number, font: number): Axis {
  const end = Math.max(1, run.trace.end, ...[...content(run).copies].map((copy) => run.ends(copy)));
  const unit = roundStep(end, (right - left) / (font * SPACING));
  const ticks = Array.from({ length: Math.floor(end / unit) + 1 }, (_, index) => index * unit);
  return { from: 0, ticks, unit, x: (time) => left + ((right - left) * Math.min(time, end)) / end };
}

function lane({ trace }: StagedRun, node: number, { now, highlight }: Moment, frame: Frame, width: number, space: Space): string {
  const { font, left, x } = frame;
  const name = { x: left / 2 - font * 0.2, y: frame.y(node) };
  const halo = highlight.has(node) ? rect("halo", { ...name, w: left - font * 0.5, h: font * 1.5 }, 8) : "";
  const skew = wrongClocks(trace)[node].findLast(({ from }) => from <= now)?.how;
  const outages = trace.standings[node].filter(({ health, from, to }) => health !== Health.Up && from <= now && to > frame.from).map(({ health, from, to }) => {
    const [start, end] = [x(from), Math.min(width, Math.max(x(from) + font, x(Math.min(to, now))))];
    const places = (_: number, h: number): Point[] => [-1, 1].map((side) => ({ x: (start + end) / 2, y: name.y + side * (h / 2 + font * 0.4) }));
    const label = space.label("lost", [[health === Health.Down ? "down" : "paused"]], font * 0.8, places);
    return `<path class="outage" d="M${px(start)} ${px(name.y)}H${px(end)}"/>${label}`;
  });
  return (
    `<g class="timeline${halo && " highlighted"}" data-node="${node}">${halo}<path class="wire" d="M${px(left)} ${px(name.y)}H${px(width)}"/>` +
    `${line("bold", name, trace.name(node), font)}${skew ? line("warning", { ...name, y: name.y + font * 1.35 }, `clock ${skew}`, font * 0.75) : ""}</g>${outages.join("")}`
  );
}

function flights(run: StagedRun, { now, row }: Moment, { from, font, x, y }: Frame): Flight[] {
  const { c } = run.trace;
  return run.sentBetween(from, now).filter((copy) => c.left[copy] <= row && content(run).copies.has(copy)).slice(-60).map((copy) => {
    const [start, hasEnded] = [{ x: x(run.sent(copy)), y: y(c.sender[copy]) }, c.ended[copy] >= 0 && c.ended[copy] <= row];
    const end = { x: Math.max(x(run.ends(copy)), start.x + (run.isLost(copy) ? font * 2.5 : 0)), y: y(c.receiver[copy]) };
    const points = Array.from({ length: 25 }, (_, step) => ({ x: start.x + ((end.x - start.x) * step) / 24, y: start.y + ((end.y - start.y) * step) / 24 }));
    const share = hasEnded ? 1 : 0.3 + (0.6 * (now - run.sent(copy))) / Math.max(1, run.ends(copy) - run.sent(copy));
    return { copy, points, fraction: share * (run.isLost(copy) ? 0.6 : 0.96), isLost: hasEnded && run.isLost(copy) };
  });
}

/** Labels lost messages and, unless the events have timestamps, the latest message with each text. */
function flightLabels(run: StagedRun, all: Flight[], font: number, space: Space, shafts: Point[]): string[] {
  const { isStamped } = content(run);
  const distinct = new Map(all.map((one) => [one.isLost ? one.copy : `${run.kind(one.copy)} ${run.content(one.copy)}`, one]));
  return [...distinct.values()].toReversed().filter(({ isLost }) => isLost || !isStamped).map(({ copy, points, fraction, isLost }) => {
    const title = isLost ? `${run.kind(copy)} lost` : run.kind(copy);
    const texts = isStamped ? [["lost"]] : [[title, ...wrap(run.content(copy), font * 9, font * 0.8)], [title]];
    return space.label(isLost ? "lost" : "", texts, font * 0.8, (w, h) => beside(points, [0.5, 0.3, 0.7, 1].map((part) => part * fraction), w, h), shafts);
  });
}

export function events(run: StagedRun, moment: Moment, width: number, height: number): string {
  const { trace } = run;
  const { nodes, isStamped, marks, copies } = content(run);
  const font = Math.max(12, Math.min(26, width / 32, height / (nodes.length * 4.2 + 1.5)));
  const notes = nodes.flatMap((node) => wrongClocks(trace)[node].map(({ how }) => measure(`clock ${how}`, font * 0.75)));
  const left = Math.max(0, ...nodes.map((node) => measure(trace.name(node), font, true)), ...notes) + font * 1.2;
  const isToScale = !isStamped && copies.size <= MAX_TO_SCALE;
  const axis = isToScale ? scaledAxis(run, left + font * 1.2, width - font * 1.5, font) : evenAxis(run, moment.now, left, width - font, font);
  const y = (node: number): number => ((nodes.indexOf(node) + 0.52) * (height - font * 1.2)) / nodes.length;
  const frame = { ...axis, font, left, y };
  const space = new Space(width, height, [{ x: left / 2, y: height / 2, w: left - 4, h: height }]);
  const ticks = axis.ticks.map((time) => space.label("tick", [[instant(time, axis.unit)]], Math.max(10, font * 0.65), (_, h) => [{ x: axis.x(time), y: height - h / 2 - 1 }]));
  const shown = marks.filter(({ row }) => row <= moment.row && trace.c.time[row] >= axis.from).slice(-60);
  const spots = shown.map(({ node, row }) => ({ x: axis.x(trace.c.time[row]), y: y(node), w: font * 0.7, h: font * 0.7 }));
  for (const spot of spots) space.reserve(spot);
  const lanes = nodes.map((node) => lane(run, node, moment, frame, width, space));
  const arrows = flights(run, moment, frame);
  const shafts = arrows.flatMap(({ points, fraction }) => points.slice(0, fraction * points.length));
  // The latest events get their labels first, preferably on the side that faces away from the other lanes.
  const markLabels = [...shown.keys()].toReversed().map((index) => {
    const { x: middle, y: level } = spots[index];
    const sides = shown[index].node === nodes.at(-1) ? [1, -1] : [-1, 1];
    const around = (w: number, h: number): Point[] => [0, 1, -1].flatMap((shift) => sides.map((side) => ({ x: middle + shift * w * 0.45, y: level + side * (h / 2 + font * 0.35 + 4) })));
    return space.label("stamp", [shown[index].lines, shown[index].lines.slice(0, 1)], font * 0.85, around, shafts);
  });
  const latest = [...moment.highlight].map((node) => spots[shown.findLastIndex((mark) => mark.node === node)]).filter((spot) => isStamped && spot);
  return [
    ...latest.map((spot) => rect("halo", { ...spot, w: font * 1.5, h: font * 1.5 }, font)),
    ...lanes,
    ...arrows.map(({ points, fraction, isLost }) => `<g class="flight${isLost ? " lost" : ""}">${arrow(points, fraction, isLost, font * 0.7)}</g>`),
    ...spots.map((spot) => rect("moment", spot, font)),
    ...markLabels,
    ...flightLabels(run, arrows, font, space, shafts),
    ...ticks,
  ].join("");
}
