// The narrated steps of a run.

import type { Trace } from "../trace";
import type { Moment } from "./run";

/** `NarratedStep` in `sim/src/record/narration.rs`. */
export interface NarratedStep {
  say: string;
  at_ns: number;
  missing: string | null;
  highlight: string[];
  messages: string[] | null;
  ask: string | null;
  choices: string[];
  answer: string | null;
}

export interface Step extends NarratedStep {
  moment: Moment;
}

/** The number of moments, besides the steps, at which the cards are measured. */
const SAMPLES = 24;

export function momentAt(trace: Trace, time: number): Moment {
  const now = Math.floor(time / trace.c.unit) * trace.c.unit;
  return { now, row: trace.rowUpTo(now), highlight: new Set() };
}

/** The scenario's steps, and one for each violation that the scenario does not expect. */
export function narratedSteps(trace: Trace): Step[] {
  const all = [...(trace.facts.steps ?? [])];
  for (const [at_ns, property, message, isExpected] of all.length > 0 ? (trace.facts.timed_violations ?? []) : []) {
    if (isExpected) continue;
    const highlight = trace.facts.violations.find((one) => one.property === property)?.nodes.map((node) => trace.name(node)) ?? [];
    const position = all.findLastIndex((step) => step.missing === null && step.at_ns <= at_ns) + 1;
    all.splice(position, 0, { say: `${property} is violated: ${message}`, at_ns, missing: null, highlight, messages: null, ask: null, choices: [], answer: null });
  }
  let previous = 0;
  return all.map((step) => {
    const moment = momentAt(trace, Math.max(previous, step.at_ns));
    if (step.missing === null) {
      moment.highlight = new Set([...trace.facts.nodes.keys()].filter((node) => step.highlight.includes(trace.name(node))));
      if (step.messages) moment.recap = { kinds: step.messages, since: previous };
    }
    previous = moment.now;
    return Object.assign({ moment }, step);
  });
}

/** Moments that show the range of what the cards display. */
export function samples(trace: Trace, steps: Step[]): Moment[] {
  const even = Array.from({ length: SAMPLES + 1 }, (_, index) => (trace.end * index) / SAMPLES);
  const changes = trace.standings.slice(0, SAMPLES).flatMap((all) => all.slice(0, 4).map(({ from }) => from));
  const calls = trace.operations.slice(0, 4).map(({ called }) => trace.c.time[called]);
  return [...steps.map(({ moment }) => moment), ...[...even, ...changes, ...calls].map((time) => momentAt(trace, time))];
}
