// The part of a run that the stage shows, and the moment that it draws.

import type { Trace } from "../trace";
import { Kind } from "../unpack";

/** The largest number of nodes that fit. */
const MAX_NODES = 24;

/** `StageOptions` in `sim/src/record/narration.rs`. */
export interface StageOptions {
  views: string[] | null;
  nodes: string[] | null;
  messages: string[] | null;
  timers: string[] | null;
  fields: string[];
}

export interface Moment {
  now: number;
  row: number;
  highlight: ReadonlySet<number>;
  /** If set, the stage draws the messages of these kinds that were sent since that time, and no others. */
  recap?: { kinds: readonly string[]; since: number };
}

export class StagedRun {
  readonly options: StageOptions;
  readonly nodes: number[];
  /** The messages between those nodes, in the order of sending. */
  readonly copies: number[] = [];
  /** The median time in flight. */
  readonly latency: number;
  /** The pairs of sender and receiver that occur. */
  readonly links: [number, number][];
  /** The runs that are shown side by side, each with its time. Their charts share scales. */
  beside: readonly { run: StagedRun; now: number }[] = [];

  constructor(readonly trace: Trace) {
    const { c, facts } = trace;
    const { nodes, messages } = (this.options = facts.stage ?? { views: null, nodes: null, messages: null, timers: null, fields: [] });
    const named = [...facts.nodes.keys()].filter((node) => nodes?.includes(trace.name(node)));
    this.nodes = (named.length > 0 ? named : fairSample(trace)).slice(0, MAX_NODES);
    const shown = new Set(this.nodes);
    const links = new Map<number, [number, number]>();
    const latencies: number[] = [];
    for (let copy = 0; copy < c.copies; copy++) {
      const [from, to, left, ended] = [c.sender[copy], c.receiver[copy], c.left[copy], c.ended[copy]];
      if (left < 0 || !shown.has(from) || !shown.has(to) || messages?.includes(this.kind(copy)) === false) continue;
      this.copies.push(copy);
      links.set(from * facts.nodes.length + to, [from, to]);
      if (c.kind[ended] === Kind.Deliver && latencies.length < 2000) latencies.push(c.time[ended] - c.time[left]);
    }
    this.links = [...links.values()];
    this.latency = latencies.toSorted((a, b) => a - b)[latencies.length >> 1] || Math.max(1, trace.end / 200);
  }

  kind(copy: number): string {
    return this.trace.c.messages[this.trace.c.message[copy]];
  }

  sent(copy: number): number {
    return this.trace.c.time[this.trace.c.left[copy]];
  }

  isLost(copy: number): boolean {
    return this.trace.c.kind[this.trace.c.ended[copy]] === Kind.Drop;
  }

  /** When a message arrives or is dropped. One that is still in flight at the end gets the median latency. */
  ends(copy: number): number {
    const { ended, time } = this.trace.c;
    return ended[copy] < 0 ? Math.max(this.trace.end + 1, this.sent(copy) + this.latency) : time[ended[copy]];
  }

  /** The messages that were sent in an interval, including both of its ends. */
  sentBetween(from: number, to: number): number[] {
    const count = (isEarlier: (time: number) => boolean): number => {
      let [low, high] = [0, this.copies.length];
      while (low < high) {
        const middle = (low + high) >> 1;
        if (isEarlier(this.sent(this.copies[middle]))) low = middle + 1;
        else high = middle;
      }
      return low;
    };
    return this.copies.slice(count((time) => time < from), count((time) => time <= to));
  }

  /** A message's text without its kind, and without the details after ` | `. */
  content(copy: number): string {
    const { trace } = this;
    const left = trace.c.left[copy];
    if (trace.c.kind[left] === Kind.Duplicate) return "duplicate";
    const [text, kind] = [trace.text(left).split(" | ")[0], this.kind(copy)];
    return (text.startsWith(kind) && !/\w/.test(text.charAt(kind.length)) ? text.slice(kind.length) : text).trim().replace(/^\((.*)\)$/, "$1");
  }
}

/** All nodes if they fit, and otherwise the first ones of each role. */
function fairSample({ facts }: Trace): number[] {
  const counts = new Map<string, number>();
  const ranks = facts.nodes.map(({ role }) => counts.set(role, (counts.get(role) ?? 0) + 1).get(role)!);
  return [...ranks.keys()].toSorted((a, b) => ranks[a] - ranks[b]).slice(0, MAX_NODES).toSorted((a, b) => a - b);
}
