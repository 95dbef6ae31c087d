// The ends of the logs below each other, so that who lacks what is seen.

import { syncedFields } from "./durable";
import type { Scene } from "./layout";
import { epochs, log, type Epochs, type Log } from "./shapes";
import { STAGE } from "./stage/declared";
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

/** Labels the last entries of a log of records, whose offsets start at 0. */
const RECORDS = `${STAGE}records`;

interface Strip extends Log {
  node: number;
  epochs: Epochs;
  /** The labels of the last entries. */
  records: string[];
  isDown: boolean;
  /** Whether the node is down, and this is the log that it had in memory. */
  isVolatile: boolean;
}

/** The columns that all strips share. */
interface Grid {
  begin: number;
  end: number;
  left: number;
  wide: number;
  high: number;
  font: number;
  /** Whether cells show their records instead of their epochs. */
  isLabelled: boolean;
  /** Whether the current leader lacks an entry. */
  isMissing: (strip: Strip, index: number) => boolean;
}

function strips(trace: Trace, scene: Scene, nodes: number[]): Strip[] {
  const found: Strip[] = [];
  for (const node of nodes) {
    const isDown = trace.standing(node, scene)?.health === Health.Down;
    // A broker acknowledges records before it syncs them, so its log at the crash is what matters.
    const isVolatile = isDown && trace.c.fields.includes(RECORDS);
    const fields = isDown && !isVolatile ? syncedFields(trace, node, scene.row) : trace.fields(node, scene.row);
    const values = fields.map((field) => field.value);
    const begins = values.map(epochs).find((of) => of) ?? [];
    const records = fields.find(({ name }) => name === RECORDS)?.value.split(" ") ?? [];
    for (const of of values.map(log)) if (of) found.push({ ...of, node, epochs: begins, records, isDown, isVolatile });
  }
  return found;
}

const epochAt = (strip: Strip, index: number) => strip.epochs.findLast(({ from }) => from <= index)?.epoch ?? 0;
const recordAt = ({ records, last }: Strip, index: number): string | undefined => records[records.length - 1 - (last - index)];

/** Finds the records of older epochs that the latest leader does not have. */
function missingFromLeader(trace: Trace, scene: Scene, found: Strip[]): Grid["isMissing"] {
  const epoch = ({ node }: Strip): number => trace.standing(node, scene)?.epoch ?? 0;
  const leaders = found.filter(({ node, isDown, records }) => !isDown && records.length > 0 && trace.standing(node, scene)?.form === "thick");
  const leader = leaders.toSorted((a, b) => epoch(b) - epoch(a)).at(0);
  return (strip, index) =>
    leader !== undefined && epochAt(strip, index) < epoch(leader) && index > Math.max(strip.committed, leader.first - 1) &&
    (index > leader.last || epochAt(leader, index) > epochAt(strip, index));
}

function cells(trace: Trace, strip: Strip, y: number, { begin, end, left, wide, high, font, isLabelled, isMissing }: Grid): string {
  const last = Math.min(strip.last, end);
  const kindAt = (index: number): string => (isMissing(strip, index) ? "missing from the leader" : index <= strip.committed ? "committed" : "uncommitted");
  const hasRecords = strip.records.length > 0;
  let drawn = "";
  for (let from = Math.max(begin, strip.first), to = from; from <= last; from = ++to) {
    const [epoch, kind] = [epochAt(strip, from), kindAt(from)];
    // Equal neighbours merge if there is no room for all.
    if (end - begin >= 2 * CELLS) while (to < last && kindAt(to + 1) === kind && epochAt(strip, to + 1) === epoch) to++;
    const [x, room] = [left + (from - begin) * wide + 1, Math.max(1, (to - from + 1) * wide - 2)];
    const label = isLabelled ? (recordAt(strip, from) ?? "") : epoch ? String(epoch) : "";
    const text = label && room > font * 0.55 * label.length ? `<text x="${px(x + room / 2)}" y="${px(y + high / 2 + font * 0.31)}" font-size="${px(font * 0.85)}">${escape(label)}</text>` : "";
    const [one, many, shift] = hasRecords ? ["offset", "offsets", 1] : ["entry", "entries", 0];
    const title = `${from === to ? `${one} ${from - shift}` : `${many} ${from - shift} to ${to - shift}`}${epoch ? `, ${trace.epochName} ${epoch}` : ""}, ${kind}`;
    const look = isMissing(strip, from) ? 'committed" style="--epoch: var(--vermilion)' : `${kind} ${epochClass(hasRecords ? 1 : epoch)}`;
    drawn += `<g class="cell ${look}"><title>${title}</title><rect x="${px(x)}" y="${px(y)}" width="${px(room)}" height="${px(high)}" rx="2"/>${text}</g>`;
  }
  return drawn;
}

/** The stage passes `highlight`, and gets wider cells, their indices and a legend. */
export function logs(trace: Trace, scene: Scene, nodes: number[], size: number, highlight?: ReadonlySet<number>): Panel {
  const found = trace.has(log) ? strips(trace, scene, nodes) : [];
  if (found.every(({ last }) => last === 0 && !highlight)) return NOTHING;
  const hasRecords = trace.c.fields.includes(RECORDS);
  const isMissing = missingFromLeader(trace, scene, found);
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
  const isLabelled = hasRecords && found.every(({ records, last }) => last - records.length < begin && records.every((record) => wide - 2 > font * 0.55 * record.length));
  const shown = found.slice(0, 9);
  const missing = (strip: Strip): number => {
    let index = strip.last;
    while (index >= strip.first && isMissing(strip, index)) index--;
    return strip.last - index;
  };
  const rows = shown.map((strip, place) => {
    const y = top + place * (high + gap);
    const baseline = px(y + high / 2 + font * 0.31);
    const halo = highlight?.has(strip.node) ? `<rect class="log-halo" x="0" y="${px(y - gap / 2)}" width="${px(size)}" height="${px(high + gap)}" rx="5"/>` : "";
    let drawn = `${halo}<text class="log-name" x="${px(left - 8)}" y="${baseline}">${escape(shortName(trace.name(strip.node), 4, trace.prefixes))}</text>`;
    drawn += cells(trace, strip, y, { begin, end, left, wide, high, font, isLabelled, isMissing });
    const mark = Math.min(strip.committed, strip.last, end) - begin + 1;
    if (highlight && mark > 0) drawn += `<path class="commit-mark" d="M${px(left + mark * wide)} ${px(y - 2)}v${px(high + 4)}"/>`;
    if (!strip.isDown) return drawn;
    const ends = missing(strip) > 0 ? `${missing(strip)} not copied to the leader` : strip.last ? `ends at ${hasRecords ? `offset ${strip.last - 1}` : `index ${strip.last}`}` : "empty";
    if (strip.last < Math.max(begin, strip.first)) drawn += `<text class="log-index" x="${px(left)}" y="${baseline}" font-size="${px(note)}">${ends}</text>`;
    const [label, about] = strip.isVolatile ? ["at crash", "This is its log when it stopped."] : ["on disk", "Only synced entries are shown."];
    return `<g class="durable">${drawn}<text class="on-disk" x="${px(size - note * 0.4)}" y="${baseline}" font-size="${px(note)}"><title>This node is down. ${about}</title>${label}</text></g>`;
  });
  const bottom = top + shown.length * (high + gap);
  const [shift, lost] = [hasRecords ? 1 : 0, Math.max(0, ...shown.map(missing))];
  if (highlight) {
    const small = (x: number, y: number, text: string) => line("log-index", { x, y }, text, note);
    const every = Math.ceil((measure(String(end), note) + 6) / wide);
    const indices = Array.from({ length: Math.ceil(count / every) }, (_, at) => small(left + (at * every + 0.5) * wide, top - note, String(begin - shift + at * every)));
    const title = line("bold", { x: size / 2, y: font * 0.7 }, `Logs, by ${hasRecords ? "offset" : "index"}`, font * 0.9);
    const second = lost > 0 ? "red: not copied to the new leader" : isLabelled ? "each box is one record" : trace.epochName && `number: the entry's ${trace.epochName}`;
    const legend = ["solid: the node knows it is committed", ...(second ? [second] : [])].map((text, at) => small(size / 2, bottom + note * (0.9 + at * 1.3), text));
    return { drawn: title + indices.join("") + rows.join("") + legend.join(""), height: bottom + note * 3 };
  }
  const name = (index: number, anchor: string, x: number) =>
    `<text class="log-index" x="${px(x)}" y="${px(font * 1.6)}" text-anchor="${anchor}">${index - shift}</text>`;
  const heading = lost > 0 ? `red: ${lost} not copied to the leader` : `log entries${trace.epochName && !isLabelled ? ` by ${trace.epochName}` : ""}`;
  const about = `<text class="log-index" x="${px(left + (right - left) / 2)}" y="${px(font * 1.6)}" text-anchor="middle">${heading}</text>`;
  return { drawn: name(begin, "start", left) + about + name(end, "end", right) + rows.join(""), height: font * 2.6 + shown.length * (high + 4) };
}
