// The records and barriers on the channels of a small job, from the fields that `dataflow/view.rs` writes.

import type { Trace } from "../trace";
import { textOf } from "../unpack";
import { STAGE } from "./declared";

/** Records that were sent together, or a barrier. `sent`, `arrived` and `left` are rows. */
export interface Token {
  /** `from>to` */
  edge: string;
  /** The numbers of its first and last record on the channel. A barrier follows the record `last`. */
  first: number;
  last: number;
  barrier: number | undefined;
  sent: number;
  arrived: number;
  left: number;
}

export interface Snapshot {
  row: number;
  task: string;
  checkpoint: number;
  state: string;
}

export interface Flow {
  tokens: Token[];
  snapshots: Snapshot[];
}

interface Channel {
  sender: number;
  written: number;
  barrier: number;
  open: Token[];
}

/** `a>b 5 |1@3`: five records are written, and barrier 1 follows the third. */
const OUTPUT = /(\S+>\S+) (\d+)(?: \|(\d+)@(\d+))?(?:, |$)/g;
/** `a>b 3+2 |1`: three records are processed, two wait, and barrier 1 has been read. */
const INPUT = /(\S+>\S+) (\d+)\+(\d+) \|(\d+)(?:, |$)/g;
/** `b |1 sum 3`: the state that task b saved for checkpoint 1. */
const SNAPSHOT = /(\S+) \|(\d+) ([^,]+)/g;

function onOutputs({ tokens }: Flow, channels: Map<string, Channel>, text: string, sender: number, row: number): void {
  const outputs = new Map([...text.matchAll(OUTPUT)].map(([, edge, ...numbers]) => [edge, numbers.map((number = "0") => Number(number))]));
  for (const [edge, channel] of channels) {
    const written = outputs.get(edge)?.[0];
    const isCancelled = channel.sender === sender ? written === undefined || written < channel.written : written !== undefined;
    if (!isCancelled) continue;
    for (const token of channel.open) token.left = row;
    channels.delete(edge);
  }
  for (const [edge, [written, barrier, position]] of outputs) {
    const channel = channels.get(edge) ?? { sender, written, barrier, open: [] };
    channels.set(edge, channel);
    const add = (first: number, last: number, checkpoint?: number): void => {
      const token = { edge, first, last, barrier: checkpoint, sent: row, arrived: Infinity, left: Infinity };
      tokens.push(token);
      channel.open.push(token);
    };
    const addRecords = (last: number): void => {
      // A few records are drawn singly.
      if (last - channel.written > 4) add(channel.written + 1, last);
      else for (let number = channel.written + 1; number <= last; number++) add(number, number);
      channel.written = Math.max(channel.written, last);
    };
    if (barrier > channel.barrier) {
      addRecords(position);
      add(position, position, (channel.barrier = barrier));
    }
    addRecords(written);
  }
}

function onInputs(channels: Map<string, Channel>, text: string, row: number): void {
  for (const [, edge, ...numbers] of text.matchAll(INPUT)) {
    const [[processed, waiting, passed], channel] = [numbers.map(Number), channels.get(edge)];
    if (!channel) continue;
    for (const token of channel.open) {
      const hasLeft = token.barrier === undefined ? token.last <= processed : token.barrier <= passed;
      if (hasLeft || token.last + (token.barrier === undefined ? 0 : 1) <= processed + waiting) token.arrived = Math.min(token.arrived, row);
      if (hasLeft) token.left = row;
    }
    channel.open = channel.open.filter(({ left }) => left === Infinity);
  }
}

function read({ c }: Trace): Flow | undefined {
  const [outputs, inputs, snapshots] = ["outputs", "inputs", "snapshots"].map((name) => c.fields.indexOf(STAGE + name));
  if (outputs < 0) return undefined;
  const [found, channels]: [Flow, Map<string, Channel>] = [{ tokens: [], snapshots: [] }, new Map()];
  for (let change = 0; change < c.changes; change++) {
    const [field, row] = [c.changeField[change], c.changeRow[change]];
    if (field !== outputs && field !== inputs && field !== snapshots) continue;
    const text = c.changePattern[change] < 0 ? "" : textOf(c, c.changePattern[change], c.changeFrom[change]);
    if (text === "many") return undefined;
    if (field === outputs) onOutputs(found, channels, text, c.node[row], row);
    else if (field === inputs) onInputs(channels, text, row);
    else for (const [, task, checkpoint, state] of text.matchAll(SNAPSHOT)) found.snapshots.push({ row, task, checkpoint: Number(checkpoint), state });
  }
  return found;
}

const cache = new WeakMap<Trace, Flow | undefined>();

/** Returns nothing if the job is too large to draw single records. */
export function flow(trace: Trace): Flow | undefined {
  if (!cache.has(trace)) cache.set(trace, read(trace));
  return cache.get(trace);
}

/** The latest barrier that a node's task has read from an edge. */
export function barrierPassed(trace: Trace, node: number, row: number, edge: string): number {
  const text = trace.fields(node, row).find(({ name }) => name === `${STAGE}inputs`)?.value ?? "";
  return Number([...text.matchAll(INPUT)].find((found) => found[1] === edge)?.[4] ?? 0);
}
