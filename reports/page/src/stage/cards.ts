// A node as a card: its name, status, values, tally, tasks, queues, latest operation and timer.

import { countdown } from "../countdowns";
import { fieldLabel } from "../labels";
import { inWords, queues } from "../shapes";
import { Health, type Field, type Operation, type Trace } from "../trace";
import { epochClass, escape, namePrefix } from "../words";
import { items, STAGE, tally, type Tally } from "./declared";
import type { Moment, StagedRun } from "./run";
import { fit, line, measure, rect, type Box } from "./text";

interface Line {
  kind: "name" | "status" | "value" | "task" | "queue" | "tally" | "timer" | "operation" | "operation failed";
  text: string;
  /** For a timer or queue, the filled fraction of its bar. */
  fill?: number;
  tally?: Tally;
}

/** Sizes in units of the font size. */
const [LINE_HEIGHT, PADDING, MIN_WIDTH, MAX_WIDTH] = [1.28, 0.4, 4.5, 14];
const SCALE: Partial<Record<Line["kind"], number>> = { name: 1.05, timer: 0.72, value: 0.95 };
const [MAX_DOTS, MAX_LINES] = [9, 8];
/** In a run with more operations, a client shows only how many are open. */
const MAX_OPERATIONS = 100;

const scale = ({ kind }: Line): number => SCALE[kind] ?? 0.85;
const isBold = ({ kind }: Line): boolean => kind === "name" || kind === "value";
const dots = (of: Line): number => (of.tally && of.tally.total <= MAX_DOTS ? of.tally.total : 0);
const lineHeight = (of: Line): number => scale(of) * LINE_HEIGHT + (dots(of) ? 0.8 : of.fill !== undefined || of.kind === "task" ? 0.15 : 0);

function status(trace: Trace, node: number, moment: Moment): string {
  const standing = trace.standing(node, moment);
  if (standing && standing.health !== Health.Up) return standing.health === Health.Down ? "✕ down" : "paused";
  const epoch = standing?.epoch && trace.epochName ? `${trace.epochName} ${standing.epoch}` : "";
  const { name, role } = trace.facts.nodes[node];
  const hasOwnName = namePrefix(name) !== "n" || role === "node";
  return [standing?.rank, epoch].filter(Boolean).join(", ") || (hasOwnName ? "" : role);
}

/** The latest operation of a client, unless it has several open at once. */
function operation({ trace }: StagedRun, node: number, { row }: Moment): Line[] {
  const own = trace.operations.filter((one) => one.node === node && one.called <= row);
  const isOpen = ({ ended }: Operation): boolean => ended < 0 || ended > row;
  const [latest, open] = [own.at(-1), own.filter(isOpen).length];
  if (!latest) return [];
  if (open > 1 || trace.operations.length > MAX_OPERATIONS) return [{ kind: "operation", text: `${open} open ${open === 1 ? "call" : "calls"}` }];
  const shown = own.find(isOpen) ?? latest;
  const call: Line = { kind: "operation", text: trace.text(shown.called).replace(/^call \d+: /, "") };
  if (isOpen(shown)) return [call, { kind: "operation", text: "waiting…" }];
  if (shown.outcome !== "ok") return [call, { kind: "operation failed", text: shown.outcome === "failed" ? "→ failed" : "→ outcome unknown" }];
  return [call, { kind: "operation", text: `→ ${trace.text(shown.ended).replace(/^call \d+ returns /, "").replace(/^\(\)$/, "ok")}` }];
}

function ownQueues(fields: Field[]): Line[] {
  return fields.flatMap(({ name, value }): Line[] => {
    const [queue, other] = queues(value) ?? [];
    if (!queue || other || queue.of) return [];
    // An unbounded queue is half full at 50 and never full, so that its bar has the same scale in every run.
    const fill = queue.length / (queue.room < Infinity ? Math.max(1, queue.room) : queue.length + 50);
    return [{ kind: "queue", text: `${fieldLabel(name)} ${inWords(value)}`, fill: Math.min(1, fill) }];
  });
}

function lines(run: StagedRun, node: number, moment: Moment, isCompact: boolean): Line[] {
  const { trace, options } = run;
  const health = trace.standing(node, moment)?.health ?? Health.Up;
  const all: Line[] = [{ kind: "name", text: trace.name(node) }, { kind: "status", text: status(trace, node, moment) }];
  if (health !== Health.Down && !isCompact) {
    const fields = trace.fields(node, moment.row);
    const chosen = options.fields.flatMap((wanted) => fields.filter(({ name }) => name === wanted));
    const values = [...items(fields, "values"), ...chosen.map(({ name, value }) => `${fieldLabel(name.split("::").at(-1)!)}: ${inWords(value)}`)];
    const votes = tally(fields);
    all.push(
      ...values.map((text): Line => ({ kind: "value", text })),
      ...items(fields, "tasks").map((text): Line => ({ kind: "task", text })),
      // A protocol that declares values has chosen what matters.
      ...(trace.c.fields.includes(`${STAGE}values`) ? [] : ownQueues(fields).slice(0, 2)),
      ...(votes ? [{ kind: "tally" as const, text: `${votes.name}: ${votes.count}, needs ${votes.needed}`, tally: votes }] : []),
      ...operation(run, node, moment),
    );
    const timer = health === Health.Up ? countdown(trace, node, moment.row, moment.now) : undefined;
    if (timer && options.timers?.includes(timer.name) !== false) all.splice(MAX_LINES, Infinity, { kind: "timer", text: `${timer.name} timer`, fill: timer.left });
  }
  return all.filter(({ text }) => text !== "");
}

/** The size that a node's card needs at any of these moments, in units of the font size. */
export function cardSize(run: StagedRun, node: number, moments: Moment[], isCompact: boolean): { w: number; h: number } {
  const all = moments.map((moment) => lines(run, node, moment, isCompact));
  const widths = all.flat().map((of) => Math.max(measure(of.text, scale(of), isBold(of)) + (of.fill === undefined ? 0 : 0.4), dots(of) * 0.85));
  const heights = all.map((some) => some.reduce((sum, of) => sum + lineHeight(of), 0));
  return { w: Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, ...widths)) + 2.6 * PADDING, h: Math.max(...heights) + 2 * PADDING };
}

function drawLine(of: Line, { x, y, w, h }: Box, font: number): string {
  const size = scale(of) * font;
  const text = (middle: number): string => line(`${of.kind}${isBold(of) ? " bold" : ""}`, { x, y: middle }, fit(of.text, w, size, isBold(of)), size);
  const bar = { x, y, w, h: h - font * 0.12 };
  if (of.fill !== undefined) return rect("bar", bar, 4) + rect(`fill ${of.kind}`, { ...bar, x: x - (w * (1 - of.fill)) / 2, w: w * of.fill }, 4) + text(y);
  if (of.kind === "task") return rect("chip", bar, 4) + text(y);
  const count = dots(of);
  const marks = Array.from({ length: count }, (_, index) => {
    const box = { x: x + (index - (count - 1) / 2) * font * 0.85, y: y + h / 2 - font * 0.4, w: font * 0.6, h: font * 0.6 };
    return rect(index < of.tally!.count ? "vote cast" : "vote", box, font);
  });
  return text(count ? y - font * 0.4 : y) + marks.join("");
}

/** Draws a card in the middle of its place. Returns the part of the place that it fills. */
export function card(run: StagedRun, node: number, moment: Moment, place: Box, font: number, isCompact: boolean): { drawn: string; box: Box } {
  const shown = lines(run, node, moment, isCompact);
  const height = (): number => (shown.reduce((sum, of) => sum + lineHeight(of), 0) + 2 * PADDING) * font;
  while (shown.length > 1 && height() > place.h + 1) shown.pop();
  const box = { ...place, h: height() };
  let top = box.y - box.h / 2 + PADDING * font;
  const content = shown.map((of) => {
    const h = lineHeight(of) * font;
    top += h;
    return drawLine(of, { x: box.x, y: top - h / 2, w: box.w - 2.6 * PADDING * font, h }, font);
  });
  const standing = run.trace.standing(node, moment);
  const form = standing && standing.health !== Health.Up ? ["", "down", "paused"][standing.health] : (standing?.form ?? "");
  const isHighlighted = moment.highlight.has(node);
  const halo = isHighlighted ? rect("halo", { ...box, w: box.w + 16, h: box.h + 16 }, 16) : "";
  const about = escape(shown.map(({ text }) => text).join(", "));
  const classes = `card ${form} ${epochClass(standing?.epoch ?? 0)}${isHighlighted ? " highlighted" : ""}`;
  return { box, drawn: `<g class="${classes}" data-node="${node}" aria-label="${about}"><title>${about}</title>${halo}${rect("frame", box, 9)}${content.join("")}</g>` };
}
