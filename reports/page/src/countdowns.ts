// The next timer of each node. `reports/src/replay/countdowns.rs` is the encoder.

import type { Trace } from "./trace";

export interface Countdown {
  from: number;
  due: number;
  /** The timer's kind; empty while no timer is armed. */
  name: string;
}

interface Column {
  at: number;
  bytes: Uint8Array;
  unsigned(): number;
}

/** Returns the countdowns of each node, in order. */
export function decodeCountdowns(names: string[], [starts, nodes, kinds, durations]: Column[], unit: number): Countdown[][] {
  const all: Countdown[][] = [];
  for (let from = 0; starts.at < starts.bytes.length; ) {
    from += starts.unsigned() * unit;
    const kind = kinds.unsigned();
    (all[nodes.unsigned()] ??= []).push({ from, due: from + (kind ? durations.unsigned() * unit : 0), name: names[kind - 1] ?? "" });
  }
  return all;
}

/** A node's next timer, with the fraction of its time that is left. */
export function countdown(trace: Trace, node: number, row: number, now: number): { name: string; due: number; left: number } | undefined {
  if (trace.c.countdowns.length === 0) {
    // Large runs and older records have no countdowns, and show only the timers that fire.
    const next = trace.nextTimer(node, row, now);
    return next && { name: trace.text(next.row).split(/\W/)[1] ?? "", due: trace.c.time[next.row], left: next.left };
  }
  const current = trace.c.countdowns[node]?.findLast(({ from }) => from <= now);
  if (!current?.name) return undefined;
  return { name: current.name, due: current.due, left: Math.max(0, (current.due - now) / Math.max(1, current.due - current.from)) };
}
