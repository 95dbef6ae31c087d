// The buttons of the replay, as HTML text. Each does what its key does.

import { landmarks } from "./landmarks";
import { SCALES, type Scale } from "./layout";
import type { Facts, Trace } from "./trace";
import { escape, grouped } from "./words";

interface Control {
  does: string;
  key: string;
  text: string;
  about: string;
}

const STEPS: Control[] = [
  { does: "back", key: "←", text: "◀ Back", about: "Previous step" },
  { does: "play", key: "Space", text: "▶ Play", about: "Play or pause" },
  { does: "step", key: "→", text: "Step ▶", about: "Next step" },
];

const VIEWS: Control[] = [
  { does: "out", key: "−", text: "−", about: "Zoom out" },
  { does: "in", key: "+", text: "+", about: "Zoom in" },
  { does: "filters", key: "M", text: "Messages", about: "Filter messages and nodes" },
  { does: "full", key: "P", text: "Present", about: "Show the stage, which is designed for a projector" },
  { does: "window", key: "Esc", text: "Exit", about: "Stop filling the window" },
];

const SPACING: Record<Scale, [string, string]> = {
  stretched: ["Stretched", "Time scale expanded around rare events"],
  true: ["Linear time", "The slope of a message shows its latency"],
  order: ["Event order", "Equal spacing between steps"],
};

const button = ({ does, key, text, about }: Control) =>
  `<button type="button" data-does="${escape(does)}" title="${escape(about)}${key && ` (${escape(key)})`}">${escape(text)}</button>`;

/** All buttons; those that would lead nowhere are left out. */
export function controls(trace: Trace): string {
  const jumps = landmarks(trace).map(({ name, action, key }) =>
    button({ does: action, key, text: name[0]!.toUpperCase() + name.slice(1), about: `Jump to the next ${name}` }),
  );
  const violation: Control = { does: "violation", key: "V", text: trace.violations.length > 1 ? "Next violation" : "First violation", about: "Jump to a violation and its causes" };
  const broken = trace.violations.length > 0 || trace.facts.violations.some((of) => of.in_a_step);
  return (
    `<div class="group">${STEPS.map((of) => button(of)).join("")}</div>` +
    (jumps.length ? `<div class="group"><span>Next</span>${jumps.join("")}</div>` : "") +
    (broken ? `<div class="group broken">${button(violation)}</div>` : "") +
    `<div class="group views scales">${SCALES.map((scale) => button({ does: scale, key: "T", text: SPACING[scale][0], about: SPACING[scale][1] })).join("")}</div>` +
    `<div class="group">${VIEWS.map((of) => button(of)).join("")}</div>`
  );
}

/** What can be hidden: messages by kind, nodes, and what changed nothing. */
export function filters(trace: Trace, idle: boolean, kinds: ReadonlySet<number>, nodes: ReadonlySet<number>): string {
  const box = (what: string, of: number, on: boolean, text: string, more = "") =>
    `<label><input type="checkbox" data-${what}="${of}"${on ? " checked" : ""}>${escape(text)}${more && ` <small>${more}</small>`}</label>`;
  const ofKind = trace.c.messages.map((name, kind) => box("kind", kind, !kinds.has(kind), name, grouped(trace.ofKind[kind]!)));
  const ofNode = (trace.facts as Facts).nodes.map(({ name }, node) => box("node", node, !nodes.has(node), name));
  return (
    `<fieldset><legend>Messages</legend>${box("idle", 0, idle, "messages that changed no state")}${ofKind.join("")}</fieldset>` +
    `<fieldset><legend>Nodes</legend>${ofNode.join("")}</fieldset>`
  );
}
