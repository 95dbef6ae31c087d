// The job view of a small job: a card per task, and the records and barriers between them.

import { inColumns, taskState, vertices, type Vertex } from "../graph";
import { Health, type Trace } from "../trace";
import { px } from "../words";
import { items } from "./declared";
import { barrierPassed, flow, type Flow, type Token } from "./flow";
import { along, arrow, beside, route, type Route } from "./routes";
import type { Moment, StagedRun } from "./run";
import { fit, line, measure, rect, Space, type Box } from "./text";

const [MAX_COLUMNS, MAX_ROWS] = [4, 4];
/** Sizes in units of the font size. */
const [CARD_WIDTH, CARD_HEIGHT, MIN_EDGE, TOKEN] = [9.2, 5.6, 6, 1.35];
/** The part of an edge that a token covers at once, so that a new one is visible. */
const HEAD_START = 0.25;

function card(trace: Trace, { snapshots }: Flow, vertex: Vertex, moment: Moment, box: Box, font: number): string {
  const saved = snapshots.findLast(({ task, row }) => task === vertex.name && row <= moment.row);
  const isDown = trace.standing(vertex.home, moment)?.health === Health.Down;
  const lines = [
    { kind: "bold", size: 1.05, text: vertex.name },
    { kind: "status", size: 0.75, text: `on ${trace.name(vertex.home)}${vertex.runs ? "" : isDown ? ": ✕ down" : ": stopped"}` },
    { kind: "bold", size: 1.2, text: vertex.runs ? taskState(trace, vertex, moment.row) : "" },
    { kind: "saved", size: 0.75, text: saved ? `checkpoint ${saved.checkpoint}: ${saved.state}` : "" },
  ];
  const content = lines.map(({ kind, size, text }, index) => {
    const y = box.y + (index - 1.5) * font * 1.25;
    const chip = kind === "saved" && text ? rect("chip", { ...box, y, w: box.w - font * 0.4, h: font * 1.15 }, 4) : "";
    return chip + (text && line(kind, { x: box.x, y }, fit(text, box.w - font * 0.5, font * size, kind === "bold"), font * size));
  });
  const isHighlighted = moment.highlight.has(vertex.home);
  const halo = isHighlighted ? rect("halo", { ...box, w: box.w + 16, h: box.h + 16 }, 16) : "";
  const classes = `card epoch-none${vertex.runs ? "" : " down"}${isHighlighted ? " highlighted" : ""}`;
  return `<g class="${classes}" data-node="${vertex.home}">${halo}${rect("frame", box, 9)}${content.join("")}</g>`;
}

function drawBarrier(points: Route, fraction: number, texts: string[], space: Space, font: number): () => string {
  const { x, y, dx, dy } = along(points, fraction);
  const [sx, sy] = [-dy * font * 0.9, dx * font * 0.9];
  space.reserve({ x, y, w: 2 * Math.abs(sx), h: 2 * Math.abs(sy) });
  const places = (w: number, h: number): ReturnType<typeof beside> => beside(points, [0, -0.1, -0.2, 0.1, -0.3].map((shift) => fraction + shift), w + font * 1.6, h + font * 1.6);
  const bar = `<path d="M${px(x - sx)} ${px(y - sy)}L${px(x + sx)} ${px(y + sy)}" stroke="var(--vermilion)" stroke-width="${px(font * 0.4)}"/>`;
  // Labels are placed after all tokens have reserved their space.
  return () => bar + space.label("lost", [texts, texts.slice(0, 1)], font * 0.75, places);
}

/** Draws tokens from the receiver backwards, as far as they fit. */
function channel(trace: Trace, tokens: Token[], isBlocked: boolean, { now, row }: Moment, points: Route, space: Space, font: number): (() => string)[] {
  const { time } = trace.c;
  const length = Math.hypot(points[0].x - points.at(-1)!.x, points[0].y - points.at(-1)!.y);
  const { dx, dy } = along(points, 0.5);
  let front = length - font * 0.7;
  return tokens.flatMap((token) => {
    const text = token.first === token.last ? String(token.last) : `${token.first}–${token.last}`;
    const [w, h] = [Math.max(TOKEN * font, measure(text, font * 0.85, true) + font * 0.5), TOKEN * font];
    const extent = token.barrier === undefined ? Math.min(w / Math.abs(dx), h / Math.abs(dy)) + 3 : font * 0.8;
    const arrives = time[Math.min(token.arrived, token.left)] ?? trace.end;
    const share = token.arrived <= row ? 1 : Math.min(0.9, (now - time[token.sent]) / Math.max(1, arrives - time[token.sent]));
    const middle = Math.min(front - extent / 2, length * (HEAD_START + (1 - HEAD_START) * share));
    front = middle - extent / 2;
    if (front < 0) return [];
    if (token.barrier !== undefined) return drawBarrier(points, middle / length, [`barrier ${token.barrier}`, ...(isBlocked && token.left <= row ? ["input blocked"] : [])], space, font);
    const box = { ...along(points, middle / length), w, h };
    space.reserve(box);
    return () => `<g class="cell committed epoch-1">${rect("", box, 4)}${line("", box, text, font * 0.85)}</g>`;
  });
}

/** The tokens on an edge. A barrier stays at the receiver until it has arrived on the other inputs too. */
function tokensOn(trace: Trace, { tokens }: Flow, from: string, to: Vertex, row: number): Token[] {
  const passed = (sender: string): number => barrierPassed(trace, to.home, row, `${sender}>${to.name}`);
  const awaited = passed(from) > Math.min(...to.inputs.map((input) => passed(input.from))) ? passed(from) : -1;
  const sent = tokens.filter((token) => token.edge === `${from}>${to.name}` && token.sent <= row);
  const parked = sent.findLast(({ barrier }) => barrier === awaited);
  return sent.filter((token) => token.left > row || token === parked);
}

/** Places the cards in columns, or in rows on a narrow screen. */
function arrange(columns: Vertex[][], width: number, height: number): { font: number; boxes: Map<string, Box> } {
  const isUpright = height > width * 0.8;
  const [long, across] = isUpright ? [height, width] : [width, height];
  const [cardLong, cardAcross] = isUpright ? [CARD_HEIGHT, CARD_WIDTH] : [CARD_WIDTH, CARD_HEIGHT];
  const rows = Math.max(...columns.map((column) => column.length));
  const font = Math.min(25, (long - 20) / (columns.length * cardLong + (columns.length - 1) * MIN_EDGE), (across - 20) / (rows * (cardAcross + 1)));
  // An edge gets more room where several meet, because records wait there.
  const weights = columns.map((column, index) => (index === 0 ? 0 : Math.min(2, Math.max(...column.map(({ inputs }) => inputs.length)))));
  const unit = (long - 20 - columns.length * cardLong * font) / Math.max(1, weights.reduce((sum, weight) => sum + weight));
  const boxes = new Map<string, Box>();
  let start = 10;
  for (const [index, column] of columns.entries()) {
    start += weights[index] * unit;
    for (const [place, { name }] of column.entries()) {
      const [a, b] = [start + (cardLong * font) / 2, (across * (place + 0.5)) / column.length];
      boxes.set(name, { x: isUpright ? b : a, y: isUpright ? a : b, w: CARD_WIDTH * font, h: CARD_HEIGHT * font });
    }
    start += cardLong * font;
  }
  return { font, boxes };
}

/** Returns nothing if the job is not running yet, or is too large for this view. */
export function smallJob({ trace }: StagedRun, moment: Moment, width: number, height: number): string | undefined {
  const [all, tasks] = [flow(trace), vertices(trace, moment)];
  const columns = inColumns(tasks).filter(Boolean);
  if (!all || tasks.size < 2 || columns.length > MAX_COLUMNS || columns.some((column) => column.length > MAX_ROWS)) return undefined;
  const { font, boxes } = arrange(columns, width, height);
  const [cards, area] = [[...boxes.values()], { x: width / 2, y: height / 2, w: width, h: height }];
  const space = new Space(width, height, cards.map((box) => ({ ...box, w: box.w + 10, h: box.h + 10 })));
  let edges = "";
  const tokens = [...tasks.values()].flatMap((to) =>
    to.inputs.filter(({ from }) => tasks.has(from)).flatMap(({ from, barrier }) => {
      const points = route(boxes.get(from)!, boxes.get(to.name)!, cards, area, 0);
      edges += `<g class="flight" opacity=".4">${arrow(points, 1, false, font * 0.6)}</g>`;
      return to.runs && tasks.get(from)!.runs ? channel(trace, tokensOn(trace, all, from, to, moment.row), barrier !== undefined, moment, points, space, font) : [];
    }),
  );
  const drawn = tokens.map((draw) => draw()).join("");
  const notes = [...trace.facts.nodes.keys()].flatMap((node) => items(trace.fields(node, moment.row), "values"));
  const note = notes.length > 0 ? space.label("stamp", [notes.slice(0, 2)], font * 0.75, (w, h) => [h / 2, height - h / 2].map((y) => ({ x: width - w / 2, y }))) : "";
  return edges + [...tasks.values()].map((vertex) => card(trace, all, vertex, moment, boxes.get(vertex.name)!, font)).join("") + drawn + note;
}
