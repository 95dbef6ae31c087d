// The ends of the logs below each other, so that who lacks what is seen.

import { syncedFields } from "./durable";
import type { Scene } from "./layout";
import { epochs, log, type Epochs, type Log } from "./shapes";
import { line, measure } from "./stage/text";
import { Health, type Trace } from "./trace";
import { epochClass, escape, px, shortName } from "./words";

/** A part of the picture below the nodes. */
export interface Panel {
  drawn: string;
  height: number;
  /** Where it needs more room than there is. */
  width?: number;
}
export const NOTHING: Panel = { drawn: "", height: 0 };

/** Cells of a log that are drawn, from its end, and the fewest that the stage draws. */
const [CELLS, FEWEST_CELLS] = [14, 4];

interface Strip extends Log {
  node: number;
  epochs: Epochs;
  isDown: boolean;
  /** Whether the node is down, and this is the log that it had in memory. */
  isVolatile: boolean;
}

function strips(trace: Trace, scene: Scene, nodes: number[]): Strip[] {
  const found: Strip[] = [];
  for (const node of nodes) {
    const isDown = trace.standing(node, scene)?.health === Health.Down;
    const synced = isDown ? syncedFields(trace, node, scene.row) : [];
    const values = (synced.length > 0 ? synced : trace.fields(node, scene.row)).map((field) => field.value);
    const begins = values.map(epochs).find((of) => of) ?? [];
    for (const of of values.map(log)) if (of) found.push({ ...of, node, epochs: begins, isDown, isVolatile: isDown && synced.length === 0 });
  }
  return found;
}

const epochAt = (strip: Strip, index: number) => strip.epochs.findLast(({ from }) => from <= index)?.epoch ?? 0;

/** The stage passes `highlight`, and gets wider cells, their indices and a legend. */
export function logs(trace: Trace, scene: Scene, nodes: number[], size: number, highlight?: ReadonlySet<number>): Panel {
  const found = trace.has(log) ? strips(trace, scene, nodes) : [];
  if (found.every(({ last }) => last === 0 && !highlight)) return NOTHING;
  const room = highlight ? Math.min(CELLS - 6, Math.max(FEWEST_CELLS, ...found.map(({ last }) => last))) : CELLS;
  // From what all have committed, as far as there is room; more entries than cells flow together.
  const end = Math.max(room, ...found.map((log) => log.last));
  // A crashed server that is far behind does not widen the range.
  const current = found.filter(({ isDown, last }) => !isDown || last > end - room);
  const begin = Math.max(1, Math.min(end - room + 1, ...current.map((log) => Math.min(log.committed, log.last) - 2)));
  const count = end - begin + 1;
  const font = scene.font;
  const left = font * 3.4;
  const note = highlight ? font * 0.75 : font;
  const right = size - (highlight || found.some(({ isDown }) => isDown) ? note * 5 : 0);
  const wide = (right - left) / count;
  const high = font * (highlight ? 1.8 : 1.4);
  const [top, gap] = highlight ? [font * 2.9, font * 0.45] : [font * 2.2, 4];
  const shown = found.slice(0, 9);
  const rows = shown.map((strip, place) => {
    const y = top + place * (high + gap);
    const baseline = px(y + high / 2 + font * 0.31);
    const halo = highlight?.has(strip.node) ? `<rect class="log-halo" x="0" y="${px(y - gap / 2)}" width="${px(size)}" height="${px(high + gap)}" rx="5"/>` : "";
    let cells = `${halo}<text class="log-name" x="${px(left - 8)}" y="${baseline}">${escape(shortName(trace.name(strip.node), 4, trace.prefixes))}</text>`;
    const cell = (from: number, to: number) => {
      const epoch = epochAt(strip, from);
      const x = left + (from - begin) * wide + 1;
      const room = Math.max(1, (to - from + 1) * wide - 2);
      const kind = from <= strip.committed ? "committed" : "uncommitted";
      const text = epoch && room > font * 0.62 * String(epoch).length ? `<text x="${px(x + room / 2)}" y="${baseline}" font-size="${px(font * 0.85)}">${epoch}</text>` : "";
      cells +=
        `<g class="cell ${kind} ${epochClass(epoch)}"><title>${from === to ? `entry ${from}` : `entries ${from} to ${to}`}${epoch ? `, ${trace.epochName} ${epoch}` : ""}, ${kind}</title>` +
        `<rect x="${px(x)}" y="${px(y)}" width="${px(room)}" height="${px(high)}" rx="2"/>${text}</g>`;
    };
    const last = Math.min(strip.last, end);
    for (let index = Math.max(begin, strip.first); index <= last; ) {
      let to = index;
      const ends = (next: number) => next > last || next === strip.committed + 1 || epochAt(strip, next) !== epochAt(strip, index);
      if (count > 2 * CELLS) while (!ends(to + 1)) to++;
      cell(index, to);
      index = to + 1;
    }
    const mark = Math.min(strip.committed, last) - begin + 1;
    if (highlight && mark > 0) cells += `<path class="commit-mark" d="M${px(left + mark * wide)} ${px(y - 2)}v${px(high + 4)}"/>`;
    if (!strip.isDown) return cells;
    const ends = strip.last ? `ends at index ${strip.last}` : "empty";
    if (strip.last < Math.max(begin, strip.first)) cells += `<text class="log-index" x="${px(left)}" y="${baseline}" font-size="${px(note)}">${ends}</text>`;
    const [label, about] = strip.isVolatile ? ["at crash", "This is its log when it stopped."] : ["on disk", "Only synced entries are shown."];
    return `<g class="durable">${cells}<text class="on-disk" x="${px(size - note * 0.4)}" y="${baseline}" font-size="${px(note)}"><title>This node is down. ${about}</title>${label}</text></g>`;
  });
  const bottom = top + shown.length * (high + gap);
  if (highlight) {
    const small = (x: number, y: number, text: string) => line("log-index", { x, y }, text, note);
    const every = Math.ceil((measure(String(end), note) + 6) / wide);
    const indices = Array.from({ length: Math.ceil(count / every) }, (_, at) => small(left + (at * every + 0.5) * wide, top - note, String(begin + at * every)));
    const title = line("bold", { x: size / 2, y: font * 0.7 }, "Logs, by index", font * 0.9);
    const legend = [`solid: committed · dashed: not yet`, ...(trace.epochName ? [`number: the entry's ${trace.epochName}`] : [])].map((text, at) => small(size / 2, bottom + note * (0.9 + at * 1.3), text));
    return { drawn: title + indices.join("") + rows.join("") + legend.join(""), height: bottom + note * 3 };
  }
  const name = (index: number, anchor: string, x: number) =>
    `<text class="log-index" x="${px(x)}" y="${px(font * 1.6)}" text-anchor="${anchor}">${index}</text>`;
  const about = `<text class="log-index" x="${px(left + (right - left) / 2)}" y="${px(font * 1.6)}" text-anchor="middle">log entries${trace.epochName ? ` by ${trace.epochName}` : ""}</text>`;
  return { drawn: name(begin, "start", left) + about + name(end, "end", right) + rows.join(""), height: font * 2.6 + shown.length * (high + 4) };
}
