// The load view: request rates and latency up to the cursor, with the figures of the last second.

import type { Trace } from "../trace";
import { grouped, px, roundStep, span } from "../words";
import type { Moment, StagedRun } from "./run";
import { line, measure, rect } from "./text";

/** The figures cover the same interval as `state.workload` in a narrated step. */
const WINDOW = 1e9;
const POINTS = 60;

interface Figures {
  calls: number;
  ok: number;
  p50: number;
  p99: number;
}

interface Series {
  key: keyof Figures;
  name: string;
}

const CHARTS: { series: Series[]; format(value: number): string }[] = [
  { series: [{ key: "calls", name: "requests" }, { key: "ok", name: "successes" }], format: (value) => `${grouped(Math.round(value))}/s` },
  { series: [{ key: "p99", name: "p99 latency" }, { key: "p50", name: "median" }], format: span },
];

/** The percentiles are NaN if no operation succeeded. */
function figures(trace: Trace, now: number): Figures {
  const { time } = trace.c;
  const isRecent = (row: number): boolean => row >= 0 && time[row] <= now && time[row] > now - WINDOW;
  const succeeded = trace.operations.filter(({ ended, outcome }) => outcome === "ok" && isRecent(ended));
  const latencies = Float64Array.from(succeeded, ({ called, ended }) => time[ended] - time[called]).toSorted();
  const percentile = (percent: number): number => latencies[Math.ceil((latencies.length * percent) / 100) - 1] ?? NaN;
  return { calls: trace.operations.filter(({ called }) => isRecent(called)).length, ok: latencies.length, p50: percentile(50), p99: percentile(99) };
}

const cache = new WeakMap<Trace, (Figures & { time: number })[]>();

function samples(trace: Trace): (Figures & { time: number })[] {
  if (!cache.has(trace)) {
    const times = Array.from({ length: POINTS + 1 }, (_, index) => (trace.end * index) / POINTS);
    cache.set(trace, times.map((time) => ({ time, ...figures(trace, time) })));
  }
  return cache.get(trace)!;
}

export function load({ trace }: StagedRun, { now }: Moment, width: number, height: number): string {
  const font = Math.max(10, Math.min(19, width / 27, height / 17));
  const [all, current] = [samples(trace), { time: now, ...figures(trace, now) }];
  const past = [...all.filter(({ time }) => time < now), current];
  const [left, right, each] = [measure("1 000 ms", font * 0.8) + 8, width - font * 1.4, (height - font * 1.3) / CHARTS.length];
  const x = (time: number): number => left + ((right - left) * time) / Math.max(1, trace.end);
  const charts = CHARTS.map(({ series, format }, index) => {
    const [top, bottom] = [index * each + font * 2.2, (index + 1) * each - font * 0.6];
    const highest = Math.max(1, ...[...all, current].flatMap((sample) => series.map(({ key }) => sample[key] || 0)));
    const limit = Math.ceil(highest / roundStep(highest, 4)) * roundStep(highest, 4);
    const y = (value: number): number => bottom - ((bottom - top) * value) / limit;
    const faults = trace.facts.faults.filter(({ from }) => from <= now).slice(0, 20).map(({ from, to }) => {
      const [start, end] = [x(from), x(Math.min(now, to ?? now))];
      return rect("fault", { x: (start + end) / 2, y: (top + bottom) / 2, w: Math.max(2, end - start), h: bottom - top });
    });
    const curves = series.map(({ key, name }, place) => {
      const steps = past.map((sample, at) => (Number.isNaN(sample[key]) ? "" : `${at && !Number.isNaN(past[at - 1][key]) ? "L" : "M"}${px(x(sample.time))} ${px(y(sample[key]))}`));
      const text = `${name} ${Number.isNaN(current[key]) ? "–" : format(current[key])}`;
      return `<g class="series ${key}"><path d="${steps.join("")}"/>${line("bold", { x: place ? width : 0, y: index * each + font * 0.8 }, text, font, place ? "end" : "start")}</g>`;
    });
    const scale = [0, limit].map((value) => `<path class="wire" d="M${px(left)} ${px(y(value))}H${px(right)}"/>${line("soft", { x: left - 6, y: y(value) }, value ? format(value) : "0", font * 0.8, "end")}`);
    return faults.join("") + scale.join("") + curves.join("");
  });
  const step = roundStep(trace.end, 4);
  const ticks = Array.from({ length: Math.floor(trace.end / step) + 1 }, (_, index) => line("soft", { x: x(index * step), y: height - font * 0.7 }, span(index * step), font * 0.8));
  return charts.join("") + ticks.join("");
}
