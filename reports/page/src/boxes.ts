// Operations of applications as boxes beside the lanes of their clients.

import type { Layout } from "./layout";
import { reserve, type Bounds } from "./overlap";
import type { Operation, Trace } from "./trace";
import { abbreviate, withoutLabel } from "./labels";
import { escape, px } from "./words";

/** For each operation the column beside its lane: the first that is free. */
const columnsOf = new WeakMap<Trace, Int32Array>();

function columns(trace: Trace): Int32Array {
  const known = columnsOf.get(trace);
  if (known) return known;
  const { time } = trace.c;
  const found = new Int32Array(trace.operations.length);
  const free: number[][] = trace.facts.nodes.map(() => []);
  trace.operations.forEach((operation, place) => {
    const ends = free[operation.node]!;
    const called = time[operation.called]!;
    let column = ends.findIndex((end) => end <= called);
    if (column < 0) column = ends.length;
    ends[column] = operation.ended < 0 ? Infinity : time[operation.ended]!;
    found[place] = column;
  });
  columnsOf.set(trace, found);
  return found;
}

/** The operations that were open at some time in the window. */
function open(trace: Trace, from: number, to: number): number[] {
  const { time } = trace.c;
  const found: number[] = [];
  trace.operations.forEach((operation, place) => {
    if (time[operation.called]! < to && (operation.ended < 0 || time[operation.ended]! >= from)) found.push(place);
  });
  return found;
}

export function boxes(trace: Trace, layout: Layout, taken: Bounds[]): string {
  const { scene, top, bottom } = layout;
  const { time } = trace.c;
  const places = open(trace, scene.from, scene.to).filter((place) => layout.laneOf.has(trace.operations[place]!.node));
  if (places.length === 0) return "";
  const column = columns(trace);
  const most = 1 + places.reduce((most, place) => Math.max(most, column[place]!), 0);
  const room = layout.lanes[0]!.room - 14;
  const wide = Math.max(1.2, Math.min(scene.font * (most === 1 ? 6 : 1), room / most));
  const end = (operation: Operation) => (operation.ended < 0 ? scene.to : time[operation.ended]!);
  return places
    .map((place) => {
      const operation = trace.operations[place]!;
      const lane = layout.laneOf.get(operation.node)!;
      const y1 = Math.max(top, time[operation.called]! < scene.from ? top : layout.yOfRow(operation.called));
      const y2 = Math.min(bottom, end(operation) >= scene.to ? bottom : layout.yOfRow(operation.ended));
      const x = lane.x + 9 + Math.min(column[place]! * wide, room - wide);
      const box =
        `<rect class="operation ${operation.outcome}" x="${px(x)}" y="${px(y1)}" width="${px(Math.max(1, wide - (wide > 3 ? 1.5 : 0.3)))}" ` +
        `height="${px(Math.max(1.5, y2 - y1))}" rx="${wide > 5 ? 2 : 0}"/>`;
      if (most > 1 || y2 - y1 < scene.font * 1.3) return box;
      const text = abbreviate(withoutLabel(trace.text(operation.called)), (wide - 6) / (scene.font * 0.47));
      if (text.endsWith("…") || !reserve(taken, [x, y1, x + wide, y1 + scene.font * 1.3])) return box;
      return `${box}<text class="call" x="${px(x + 5)}" y="${px(y1 + scene.font)}" font-size="${px(scene.font * 0.8)}">${escape(text)}</text>`;
    })
    .join("");
}
