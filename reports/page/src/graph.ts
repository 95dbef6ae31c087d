// A graph through which something flows, from left to right: what waits on each edge, what holds it up.

import type { Scene } from "./layout";
import { NOTHING, type Panel } from "./logs";
import { edges, type Edge } from "./shapes";
import { items } from "./stage/declared";
import { Health, type Trace } from "./trace";
import { escape, px, shorten } from "./words";

export interface Vertex {
  name: string;
  /** Who has it, and whether it still runs there. */
  home: number;
  runs: boolean;
  /** The edges that end at it. */
  inputs: Edge[];
  /** Whether it has to wait for whoever it feeds. */
  waits: boolean;
  column: number;
  x: number;
  y: number;
  height: number;
}

/** The vertices, as those who have them show them; those that nobody runs are where they were last. */
export function vertices(trace: Trace, scene: Pick<Scene, "row" | "now">): Map<string, Vertex> {
  const found = new Map<string, Vertex>();
  const add = (home: number, runs: boolean, all: Edge[]) => {
    const known = new Set(found.keys());
    for (const edge of all) {
      if (known.has(edge.to) || (edge.isFull && !edge.queue)) continue;
      const vertex = found.get(edge.to) ?? { name: edge.to, home, runs, inputs: [], waits: false, column: 0, x: 0, y: 0, height: 0 };
      found.set(edge.to, vertex);
      if (edge.from) vertex.inputs.push(edge);
    }
  };
  const stopped: { node: number; row: number; all: Edge[] }[] = [];
  for (let node = 0; node < trace.facts.nodes.length; node++) {
    const isUp = trace.standing(node, scene)?.health !== Health.Down;
    const now = isUp ? trace.fields(node, scene.row).map((field) => edges(field.value)).find((of) => of) : undefined;
    if (now) add(node, true, now);
    else {
      for (const { values } of trace.history(node, scene.row, edges)) {
        if (values[0]) stopped.push({ node, row: values[0].row, all: values[0].value });
      }
    }
  }
  stopped.sort((a, b) => b.row - a.row);
  for (const { node, all } of stopped) add(node, false, all);
  return found;
}

/** Puts each vertex in a column after all that feed it. */
export function inColumns(found: Map<string, Vertex>): Vertex[][] {
  // The number of rounds is bounded in case the graph has a cycle.
  for (let round = 0, moved = true; moved && round < found.size; round++) {
    moved = false;
    for (const vertex of found.values()) {
      const column = Math.max(0, ...vertex.inputs.map(({ from }) => (found.get(from)?.column ?? -1) + 1));
      if (column !== vertex.column) [vertex.column, moved] = [column, true];
    }
  }
  const columns: Vertex[][] = [];
  for (const vertex of found.values()) (columns[vertex.column] ??= []).push(vertex);
  for (const column of columns) column?.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  return columns;
}

/** What a worker declares about a task: the text after `NAME: ` in its list of tasks. */
export function taskState(trace: Trace, { name, home }: Vertex, row: number): string {
  return items(trace.fields(home, row), "tasks").find((task) => task.startsWith(`${name}: `))?.slice(name.length + 2) ?? "";
}

function place(found: Map<string, Vertex>, size: number, font: number): { wide: number; width: number; height: number } {
  const columns = inColumns(found);
  // Names of eight letters have room.
  const step = Math.max(font * 8.6, size / columns.length);
  const slot = font * 1.35;
  const high = (vertex: Vertex) => Math.max(font * 3.5, vertex.inputs.length * slot + 4);
  const heights = columns.map((column) => column.reduce((sum, vertex) => sum + high(vertex) + font * 1.1, 0));
  const height = Math.max(...heights);
  columns.forEach((column, at) => {
    let y = (height - heights[at]!) / 2 + font * 0.5;
    for (const vertex of column) {
      vertex.x = at * step;
      vertex.y = y;
      vertex.height = high(vertex);
      y += vertex.height + font * 1.1;
    }
  });
  return { wide: Math.min(font * 8.2, step * 0.84), width: step * (columns.length - 0.14), height };
}

export function graphPanel(trace: Trace, scene: Scene, size: number): Panel {
  const found = vertices(trace, scene);
  if (found.size < 2) return NOTHING;
  const font = scene.font;
  const { wide, width, height } = place(found, size, font);
  for (const vertex of found.values()) {
    vertex.inputs.sort((a, b) => a.from.localeCompare(b.from, "en", { numeric: true }));
  }
  const full = fullEdges(trace, scene);
  for (const key of full) {
    const from = found.get(key.split(">")[0]!);
    if (from) from.waits = true;
  }
  let [lines, boxes] = ["", ""];
  for (const vertex of found.values()) {
    const slot = Math.min(font * 1.35, vertex.height / Math.max(1, vertex.inputs.length));
    const top = vertex.y + (vertex.height - vertex.inputs.length * slot) / 2;
    vertex.inputs.forEach((edge, place) => {
      const from = found.get(edge.from);
      const y = top + (place + 0.5) * slot;
      const isFull = full.has(`${edge.from}>${edge.to}`) || (edge.queue !== undefined && edge.queue.length >= edge.queue.room);
      if (from) {
        const [x1, y1, x2] = [from.x + wide, from.y + from.height / 2, vertex.x];
        const bend = (x2 - x1) * 0.5;
        lines += `<path class="edge${isFull ? " full" : ""}" d="M${px(x1)} ${px(y1)}C${px(x1 + bend)} ${px(y1)} ${px(x2 - bend)} ${px(y)} ${px(x2)} ${px(y)}"/>`;
      }
      boxes += waiting(edge, vertex.x, y - slot / 2 + 1, font * 2.1, slot - 2, font, isFull, vertex.runs);
    });
    boxes += box(trace, vertex, wide, font, taskState(trace, vertex, scene.row));
  }
  const title = `<text class="about" x="0" y="${px(font * 1.5)}">Tasks, input buffers and watermarks (wm)</text>`;
  return { drawn: `<g class="graph">${title}<g transform="translate(0 ${px(font * 2)})">${lines}${boxes}</g></g>`, height: height + font * 2.6, width };
}

/** Edges whose near end says that it can hand nothing on. */
function fullEdges(trace: Trace, scene: Scene): Set<string> {
  const found = new Set<string>();
  for (let node = 0; node < trace.facts.nodes.length; node++) {
    if (trace.standing(node, scene)?.health === Health.Down) continue;
    for (const { value } of trace.fields(node, scene.row)) {
      for (const edge of edges(value) ?? []) if (edge.isFull) found.add(`${edge.from}>${edge.to}`);
    }
  }
  return found;
}

/** What waits at the end of an edge, as a vessel that fills, with its number. */
function waiting(edge: Edge, x: number, y: number, wide: number, high: number, font: number, isFull: boolean, runs: boolean): string {
  const length = runs ? (edge.queue?.length ?? 0) : 0;
  const room = edge.queue?.room ?? Infinity;
  const share = Math.min(1, length / (room < Infinity ? room : Math.max(10, length)));
  const said = `${edge.from} to ${edge.to}: ${length}${room < Infinity ? ` of ${room}` : ""} buffers queued${edge.barrier === undefined ? "" : `, aligning on barrier ${edge.barrier}`}${isFull ? ", full" : ""}`;
  return (
    `<g class="vessel${isFull ? " full" : ""}"><title>${escape(said)}</title><rect class="room" x="${px(x)}" y="${px(y)}" width="${px(wide)}" height="${px(high)}" rx="2"/>` +
    (share ? `<rect class="fill" x="${px(x)}" y="${px(y)}" width="${px(wide * share)}" height="${px(high)}" rx="2"/>` : "") +
    (length ? `<text x="${px(x + wide / 2)}" y="${px(y + high * 0.5 + font * 0.3)}" font-size="${px(font * 0.85)}">${length}</text>` : "") +
    (edge.barrier === undefined || !runs ? "" : `<path class="barrier" d="M${px(x + wide)} ${px(y - 1)}v${px(high + 2)}"/>`) +
    "</g>"
  );
}

function box(trace: Trace, vertex: Vertex, wide: number, font: number, declared: string): string {
  const { y, height, inputs } = vertex;
  const x = vertex.x + (inputs.length ? font * 2.1 + 3 : 0);
  const room = vertex.x + wide - x;
  const middle = x + room / 2;
  const barrier = Math.max(...inputs.map((edge) => edge.barrier ?? -1));
  const watermarks = inputs.flatMap((edge) => edge.watermark ?? []);
  const state = !vertex.runs ? "stopped" : vertex.waits ? "backpressure" : barrier >= 0 ? `barrier ${barrier}` : watermarks.length ? `wm ${(Math.min(...watermarks) / 1_000).toFixed(1)} s` : declared;
  const text = (kind: string, line: number, said: string) =>
    `<text class="${kind}" x="${px(middle)}" y="${px(y + height / 2 + line * font)}" font-size="${px(Math.max(font * 0.68, Math.min(font * (kind === "name" ? 0.95 : 0.82), room / (said.length * 0.6))))}">${escape(shorten(said, room / (font * 0.39)))}</text>`;
  const home = trace.name(vertex.home);
  return (
    `<g class="vertex ${vertex.runs ? "runs" : "stopped"}${vertex.waits ? " waits" : ""}" data-node="${vertex.home}"><title>${escape(`${vertex.name} on ${home}${state && `: ${state}`}`)}</title>` +
    `<rect x="${px(x)}" y="${px(y)}" width="${px(room)}" height="${px(height)}" rx="5"/>` +
    text("name", state ? -0.6 : -0.1, vertex.name) + text("home", state ? 0.36 : 0.9, home) + (state ? text("condition", 1.28, state) : "") + "</g>"
  );
}
