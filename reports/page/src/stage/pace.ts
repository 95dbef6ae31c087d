// Maps playback time to simulated time: slow while messages are in flight, and fast while nothing happens.

import type { StagedRun } from "./run";

/** The playback time of one median latency, and the limit for one idle period, in milliseconds. */
const [FLIGHT_MS, IDLE_MS] = [650, 900];
/** An interval with more messages plays at an even rate. */
const MAX_MESSAGES = 2000;

export interface Pace {
  /** The playback time in milliseconds. */
  length: number;
  /** The simulated time after a playback time. */
  at(elapsed: number): number;
}

/** The pace from one time to a later one, compressed to at most `limit` milliseconds. */
export function pace(run: StagedRun, from: number, to: number, limit: number): Pace {
  const copies = run.sentBetween(from - run.latency, to);
  const pieces: { from: number; to: number; ms: number }[] = [];
  const add = (end: number, isIdle: boolean): void => {
    const start = pieces.at(-1)?.to ?? from;
    const ms = ((Math.min(end, to) - start) / run.latency) * FLIGHT_MS;
    if (ms > 0) pieces.push({ from: start, to: Math.min(end, to), ms: Math.min(ms, isIdle ? IDLE_MS : Infinity) });
  };
  for (const copy of copies.length > MAX_MESSAGES ? [] : copies) {
    add(run.sent(copy), true);
    add(run.sent(copy) + run.latency, false);
  }
  add(to, copies.length <= MAX_MESSAGES);
  const natural = pieces.reduce((sum, { ms }) => sum + ms, 0);
  const length = Math.min(natural, limit);
  const at = (elapsed: number): number => {
    let rest = (elapsed * natural) / length;
    for (const piece of pieces) {
      if (rest < piece.ms) return piece.from + ((piece.to - piece.from) * rest) / piece.ms;
      rest -= piece.ms;
    }
    return to;
  };
  return { length, at };
}
