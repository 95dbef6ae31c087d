// The load view: request rates and latency up to the cursor, with the figures of the last second.

import { grouped, px, roundStep, span } from "../words";
import type { Moment, StagedRun } from "./run";
import { line, measure, rect } from "./text";

/** The figures cover the same interval as `state.workload` in a narrated step. */
const WINDOW = 1e9;
const POINTS = 60;

interface Figures {
  calls: number;
  /** The messages that clients sent, including retries. */
  sent: number;
  ok: number;
  p50: number;
  p99: number;
}

interface Series {
  key: keyof Figures;
  name: string;
}

const CHARTS: { series: Series[]; format(value: number): string }[] = [
  { series: [{ key: "calls", name: "new" }, { key: "sent", name: "with retries" }, { key: "ok", name: "succeeded" }], format: (value) => `${grouped(Math.round(value))}/s` },
  { series: [{ key: "p99", name: "p99 latency" }, { key: "p50", name: "median" }], format: span },
];

/** The rates are NaN during the first second, and the percentiles if no operation succeeded. */
function figures(run: StagedRun, now: number): Figures {
  const { trace } = run;
  const { time, sender } = trace.c;
  const isRecent = (row: number): boolean => row >= 0 && time[row] <= now && time[row] > now - WINDOW;
  const succeeded = trace.operations.filter(({ ended, outcome }) => outcome === "ok" && isRecent(ended));
  const latencies = Float64Array.from(succeeded, ({ called, ended }) => time[ended] - time[called]).toSorted();
  const percentile = (percent: number): number => latencies[Math.ceil((latencies.length * percent) / 100) - 1] ?? NaN;
  const clients = new Set(trace.operations.map(({ node }) => node));
  const rate = ({ length }: { length: number }): number => (now < WINDOW ? NaN : length);
  const calls = rate(trace.operations.filter(({ called }) => isRecent(called)));
  const sent = rate(run.sentBetween(now - WINDOW + 1, now).filter((copy) => clients.has(sender[copy])));
  return { calls, sent, ok: rate(latencies), p50: percentile(50), p99: percentile(99) };
}

const cache = new WeakMap<StagedRun, (Figures & { time: number })[]>();

function samples(run: StagedRun): (Figures & { time: number })[] {
  if (!cache.has(run)) {
    const times = Array.from({ length: POINTS + 1 }, (_, index) => (run.trace.end * index) / POINTS);
    cache.set(run, times.map((time) => ({ time, ...figures(run, time) })));
  }
  return cache.get(run)!;
}

export function load(run: StagedRun, { now }: Moment, width: number, height: number): string {
  const { trace } = run;
  const [all, current] = [samples(run), { time: now, ...figures(run, now) }];
  const compared = [...all, current, ...run.beside.flatMap((other) => [...samples(other.run), figures(other.run, other.now)])];
  const end = Math.max(1, trace.end, ...run.beside.map((other) => other.run.trace.end));
  const hasRetries = compared.some(({ calls, sent }) => sent > calls * 1.05);
  const font = Math.max(8, Math.min(19, width / (hasRetries ? 32 : 25), height / 15));
  const past = [...all.filter(({ time }) => time < now), current];
  const [left, right, each] = [measure("1 000 ms", font * 0.9) + 8, width - font * 1.4, (height - font * 1.3) / CHARTS.length];
  const x = (time: number): number => left + ((right - left) * time) / end;
  const charts = CHARTS.map(({ series: possible, format }, index) => {
    const series = possible.filter(({ key }) => key !== "sent" || hasRetries);
    const [top, bottom] = [index * each + font * 2.2, (index + 1) * each - font * 0.6];
    const highest = Math.max(1, ...compared.flatMap((sample) => series.map(({ key }) => sample[key] || 0)));
    const limit = Math.ceil(highest / roundStep(highest, 4)) * roundStep(highest, 4);
    const y = (value: number): number => bottom - ((bottom - top) * value) / limit;
    const faults = trace.facts.faults.filter(({ from }) => from <= now).slice(0, 20).map(({ from, to }) => {
      const [start, stop] = [x(from), x(Math.min(now, to ?? now))];
      return rect("fault", { x: (start + stop) / 2, y: (top + bottom) / 2, w: Math.max(2, stop - start), h: bottom - top });
    });
    const curves = series.map(({ key, name }, place) => {
      const steps = past.map((sample, at) => (Number.isNaN(sample[key]) ? "" : `${at && !Number.isNaN(past[at - 1][key]) ? "L" : "M"}${px(x(sample.time))} ${px(y(sample[key]))}`));
      const text = `${name} ${Number.isNaN(current[key]) ? "–" : format(current[key])}`;
      const position = place / (series.length - 1);
      const label = line("bold", { x: position * width, y: index * each + font * 0.8 }, text, font, ["start", "middle", "end"][2 * position]);
      return `<g class="series ${key}"><path d="${steps.join("")}"/>${label}</g>`;
    });
    const scale = [0, limit].map((value) => `<path class="wire" d="M${px(left)} ${px(y(value))}H${px(right)}"/>${line("soft", { x: left - 6, y: y(value) }, value ? format(value) : "0", font * 0.9, "end")}`);
    return faults.join("") + scale.join("") + curves.join("");
  });
  const step = roundStep(end, 4);
  const ticks = Array.from({ length: Math.floor(end / step) + 1 }, (_, index) => line("soft", { x: x(index * step), y: height - font * 0.7 }, span(index * step), font * 0.9));
  return charts.join("") + ticks.join("");
}
