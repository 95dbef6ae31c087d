// A hash ring: arcs in the colours of their owners, and which of them the last change moved.

import type { Scene } from "./layout";
import { NOTHING, type Panel } from "./logs";
import { ring, type Ring } from "./shapes";
import { Health, type Trace } from "./trace";
import { escape, instant, px, shorten } from "./words";

/** Colours that can be told apart; the owners behind them have the same ones again, with a stripe. */
const COLOURS = 8;

interface Found {
  node: number;
  name: string;
  now: Ring;
  /** Before the last change, and when that was. */
  before: Ring | undefined;
  since: number;
}

function find(trace: Trace, scene: Scene, nodes: number[]): Found | undefined {
  for (const node of nodes) {
    if (trace.standing(node, scene)?.health === Health.Down) continue;
    for (const { name, values } of trace.history(node, scene.row, ring)) {
      const [latest, before] = values;
      if (latest) return { node, name, now: latest.value, before: before?.value, since: trace.c.time[latest.row]! };
    }
  }
  return undefined;
}

/** Places next to each other with the same owner. */
function arcs(places: readonly number[], is: (place: number) => boolean): { owner: number; from: number; to: number }[] {
  const found: { owner: number; from: number; to: number }[] = [];
  places.forEach((owner, place) => {
    if (!is(place)) return;
    const last = found.at(-1);
    if (last && last.owner === owner && last.to === place) last.to++;
    else found.push({ owner, from: place, to: place + 1 });
  });
  return found;
}

/** The colours of its arcs are those of their owners everywhere. */
export interface RingPanel extends Panel {
  colours?: Map<string, string>;
}

export function ringPanel(trace: Trace, scene: Scene, nodes: number[], size: number): RingPanel {
  const found = find(trace, scene, nodes);
  if (!found) return NOTHING;
  const { now, before } = found;
  const font = scene.font;
  const columns = now.owners.length > 16 ? 2 : 1;
  const keys = font * 8.2 * columns;
  const wide = font * 2;
  const r = Math.max(font * 4, Math.min((size - keys - wide) / 2 - font * 1.4, font * 11));
  const [cx, cy] = [r + wide / 2 + font * 0.8, font * 2.6 + r + wide / 2 + font * 0.7];
  const count = now.places.length;
  const arc = (kind: string, radius: number, from: number, to: number, title = "") => {
    const at = (place: number) => {
      const turn = (place / count) * 2 * Math.PI - Math.PI / 2;
      return `${px(cx + Math.cos(turn) * radius)} ${px(cy + Math.sin(turn) * radius)}`;
    };
    // A whole circle ends where it begins, and would be nothing.
    const end = to - from >= count ? to - 0.01 : to;
    return `<path class="${kind}" d="M${at(from)}A${px(radius)} ${px(radius)} 0 ${end - from > count / 2 ? 1 : 0} 1 ${at(end)}">${title && `<title>${escape(title)}</title>`}</path>`;
  };
  const name = (owner: number) => (owner < 0 ? "unassigned" : now.owners[owner]!);
  const moved = now.places.map((owner, place) => before !== undefined && before.places[place]! >= 0 && before.places[place] !== owner);
  const many = moved.filter((is) => is).length;
  // What moved sticks out, in the colour of whoever has it now.
  const owned = (kind: string, is: (place: number) => boolean, radius: number) => {
    const drawn = arcs(now.places, is).map(({ owner, from, to }) => {
      const had = kind === "moved" ? `, previously ${[...new Set(before!.places.slice(from, to))].map(name).join(" ")}` : "";
      const title = `${name(owner)}: ${to - from} of ${count}${had}`;
      return arc(`arc ${colour(owner)}`, radius, from, to, title) + (owner >= COLOURS ? arc("stripe", r, from, to) : "");
    });
    return `<g class="${kind}">${drawn.join("")}</g>`;
  };
  const circle = owned(many ? "stays" : "all", (place) => !moved[place], r) + owned("moved", (place) => moved[place]!, r + font / 2);
  const text = (kind: string, x: number, y: number, said: string, big = 1) =>
    `<text class="${kind}" x="${px(x)}" y="${px(y)}" font-size="${px(font * big)}">${escape(said)}</text>`;
  const middle = many
    ? text("many", cx, cy + font * 0.1, `${many} of ${count}`, 1.45) + text("inside", cx, cy + font * 1.5, "keys moved") + text("inside", cx, cy + font * 2.8, `at ${instant(found.since, 1e7)}`)
    : text("many", cx, cy + font * 0.1, String(count), 1.7) + text("inside", cx, cy + font * 1.5, "sampled keys");
  const rows = Math.ceil(now.owners.length / columns);
  const high = Math.min(font * 1.7, (2 * r + wide) / rows);
  const left = size - keys + font * 0.4;
  const legend = now.owners.map((owner, place) => {
    const [x, y] = [left + Math.floor(place / rows) * font * 8.2, cy - (rows * high) / 2 + (place % rows) * high];
    const [has, had] = [now, before].map((of) => of?.places.filter((one) => one === place).length ?? 0) as [number, number];
    const swatch = `<rect class="swatch ${colour(place)}" x="${px(x)}" y="${px(y)}" width="${px(font * 1.1)}" height="${px(font)}" rx="2"/>`;
    const stripe = place >= COLOURS ? `<path class="stripe" d="M${px(x)} ${px(y + font / 2)}h${px(font * 1.1)}"/>` : "";
    const node = trace.facts.nodes.findIndex((of) => of.name === owner);
    const change = many && has !== had ? ` ${has > had ? "+" : "−"}${Math.abs(has - had)}` : "";
    return (
      `<g class="${has ? "" : "gone"}" data-node="${node}">${has ? swatch + stripe : ""}${text("owner", x + font * 1.5, y + font * 0.86, shorten(owner, 5))}` +
      `${text("has", x + font * 5.2, y + font * 0.86, String(has))}${text("change", x + font * 5.4, y + font * 0.86, change)}</g>`
    );
  });
  const title = text("about", 0, font * 1.5, `${trace.name(found.node)}: placement of ${found.name}`);
  const colours = new Map(now.owners.map((owner, place) => [owner, colour(place)]));
  return { colours, drawn: `<g class="hash-ring">${title}${circle}${middle}${legend.join("")}</g>`, height: cy + r + wide / 2 + font * 1.6 };
}

const colour = (owner: number) => (owner < 0 ? "owner-none" : `owner-${(owner % COLOURS) + 1}`);
