// Divides the stage among the views of a run, and draws them at one moment.

import { graphPanel } from "../graph";
import type { Scene } from "../layout";
import { logs, type Panel } from "../logs";
import { queuePanels } from "../queues";
import { ringPanel } from "../ring";
import { edges, log, queues, ring } from "../shapes";
import type { Fault } from "../trace";
import { escape, px } from "../words";
import { STAGE, timestamps } from "./declared";
import { events } from "./events";
import { smallJob } from "./job";
import { load } from "./load";
import { network } from "./network";
import { places, type Places } from "./places";
import type { Moment, StagedRun } from "./run";
import { fit, line, measure } from "./text";

/** A view and its rectangle, by the top left corner. */
interface Area {
  view: string;
  x: number;
  y: number;
  width: number;
  height: number;
}

/** Below this width, the views are stacked. */
const NARROW = 520;
const GAP = 18;
/** The height of the line that names the active faults. */
const FAULTS_HEIGHT = 24;
/** The share of the width that a view takes beside the first one. */
const SHARES: Record<string, number> = { logs: 0.33, ring: 0.4, queues: 0.36, load: 0.48, job: 0.55, cluster: 0.5 };
/** A run with this many operations has enough for rates and percentiles. */
const BUSY = 200;

const LEGEND_SIZE = 15;

const keptForOthers = (text: string): boolean | undefined => Boolean(queues(text)?.[0]?.of) || undefined;

function defaultViews({ trace }: StagedRun): string[] {
  if (timestamps(trace).length > 0) return ["events"];
  if (trace.has(edges)) return ["job"];
  const hasValues = trace.c.fields.includes(`${STAGE}values`);
  const side = trace.has(log) ? "logs" : hasValues ? "" : trace.has(ring) ? "ring" : trace.has(keptForOthers) ? "queues" : trace.operations.length > BUSY ? "load" : "";
  return side ? ["cluster", side] : ["cluster"];
}

function areas(views: string[], width: number, height: number): Area[] {
  const [first, ...others] = views;
  const stack = (some: string[], x: number, room: number, weight: (view: string) => number): Area[] => {
    const unit = (height - GAP * (some.length - 1)) / some.reduce((sum, view) => sum + weight(view), 0);
    return some.map((view, index) => ({ view, x, y: some.slice(0, index).reduce((sum, above) => sum + weight(above) * unit + GAP, 0), width: room, height: weight(view) * unit }));
  };
  // Timelines need the whole width.
  if (others.includes("events")) return stack(views, 0, width, () => 1);
  if (others.length === 0 || width < NARROW) return stack(views, 0, width, (view) => (view === "cluster" ? 1.6 : 1));
  const side = Math.max(NARROW * 0.48, ...others.map((view) => width * SHARES[view]));
  return [{ view: first, x: 0, y: 0, width: width - side - GAP, height }, ...stack(others, width - side, side, () => 1)];
}

/** Describes a fault, with the direction of its messages in words. */
export function faultNote({ kind, label }: Pick<Fault, "kind" | "label">): string {
  const text = label.startsWith(kind) ? label : `${kind} ${label}`;
  return text.replace(/, ([^,]+) -> /, " on messages from $1 to ");
}

/** Explains the notations that occur in the texts of a drawing, as far as there is room. */
export function legend(notation: [string, string][], drawing: string, room: number): string {
  const shown = [...drawing.matchAll(/<text[^>]*>([^<]*)/g)].map(([, text]) => text.replace(/&#?\w+;/g, "")).join("\n");
  const used = notation.filter(([mark]) => shown.includes(mark)).map(([, meaning]) => meaning);
  while (used.length > 0 && measure(used.join(" · "), LEGEND_SIZE) > room) used.pop();
  return used.join(" · ");
}

export class Picture {
  readonly views: string[];
  private placed: { key: string; places: Places } | undefined;

  /** `samples` are the moments at which everything on the cards must fit. */
  constructor(
    private readonly run: StagedRun,
    private readonly samples: Moment[],
  ) {
    this.views = run.options.views ?? defaultViews(run);
  }

  draw(moment: Moment, width: number, height: number): string {
    const { trace, nodes } = this.run;
    const faults = trace.facts.faults.filter(({ layer }) => layer !== "process");
    const omitted = this.run.options.nodes ? 0 : trace.facts.nodes.length - nodes.length;
    const notation = width < NARROW ? [] : (trace.facts.notation ?? []);
    const hasNotes = faults.length > 0 || omitted > 0 || notation.length > 0;
    const views = areas(this.views, width, height - (hasNotes ? FAULTS_HEIGHT : 0)).map(
      (area) => `<g class="view-${escape(area.view)}" transform="translate(${px(area.x)} ${px(area.y)})">${this.view(area, moment)}</g>`,
    );
    const active = faults.filter(({ from, to }) => from <= moment.now && moment.now < (to ?? Infinity));
    const notes = [...new Set(active.map(faultNote)), ...(omitted > 0 ? [`${omitted} more nodes are not shown`] : [])];
    const size = width < NARROW ? 13 : 17;
    const y = height - FAULTS_HEIGHT / 2;
    const warning = fit(`${active.length > 0 ? "Fault: " : ""}${notes.join("; ")}`, width - 4, size);
    const key = legend(notation, views.join(""), width - measure(warning, size) - 2 * GAP);
    const note = (warning && line("warning", { x: 2, y }, warning, size, "start")) + (key && line("notation", { x: width - 2, y }, key, LEGEND_SIZE, "end"));
    return `<svg viewBox="0 0 ${px(width)} ${px(height)}" width="${px(width)}" height="${px(height)}" role="group" aria-label="The system at this step">${views.join("")}${note}</svg>`;
  }

  private view({ view, width, height }: Area, moment: Moment): string {
    const { run } = this;
    const { trace, nodes } = run;
    switch (view) {
      case "events":
        return events(run, moment, width, height);
      case "load":
        return load(run, moment, width, height);
      case "logs":
        return fitted((scene) => logs(trace, scene, nodes, width, moment.highlight), moment, Math.min(24, width / 17), width, height);
      case "queues":
        return fitted((scene) => queuePanels(trace, scene, nodes, width), moment, Math.min(22, width / 23), width, height);
      case "ring":
        return fitted((scene) => ringPanel(trace, scene, [...trace.facts.nodes.keys()], width), moment, Math.min(20, width / 26), width, height);
      case "job":
        return smallJob(run, moment, width, height) ?? fitted((scene) => graphPanel(trace, scene, width), moment, Math.min(26, width / 26), width, height);
      default: {
        const key = `${width} ${height}`;
        if (this.placed?.key !== key) this.placed = { key, places: places(run, this.samples, width, height) };
        return network(run, moment, this.placed.places, width, height);
      }
    }
  }
}

/** Draws one of the replay's panels in the largest type, up to `font`, in which it fits. */
function fitted(panel: (scene: Scene) => Panel, { now, row }: Moment, font: number, width: number, height: number): string {
  const scene: Scene = { width, height, font, from: 0, to: now, row, now, veiled: false, scale: "true", idle: true, hiddenKinds: new Set(), hiddenNodes: new Set() };
  let drawn = panel(scene);
  while (scene.font > 5 && (drawn.height > height || (drawn.width ?? 0) > width)) drawn = panel({ ...scene, font: --scene.font });
  return `<g class="cluster" font-size="${px(scene.font)}" transform="translate(0 ${px(Math.max(0, height - drawn.height) / 2)})">${drawn.drawn}</g>`;
}
