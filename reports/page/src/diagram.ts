// The space-time diagram as SVG text.

import { Fate, hasStory, type Lane, type Layout, type Scene } from "./layout";
import { boxes } from "./boxes";
import { wrongClocks } from "./clocks";
import { reserve, type Bounds } from "./overlap";
import { timestamps } from "./stage/declared";
import { MOST_CAUSES, story, why } from "./story";
import { Health, type Fault, type Standing, type Trace } from "./trace";
import { Flag, Kind } from "./unpack";
import { abbreviate, violatedProperty } from "./labels";
import { epochClass, escape, instant, px, roundStep, shorten, shortName, width } from "./words";

/** So many messages can be read: they tell more than their kind. */
const MOST_READ = 64;
/** Messages up to this many characters are labelled with their whole content. */
const LONGEST_LABEL = 56;
/** So many lost messages of a kind are drawn with their whole ways. */
const MOST_LOST = 24;
/** Faults of the network that are named, and turning points that are told beside the lanes. */
const [MOST_WEATHER, MOST_TOLD] = [5, 20];

/** The whole diagram. */
export function diagram(trace: Trace, layout: Layout): string {
  const { scene } = layout;
  const taken: Bounds[] = [];
  const faultLabels = weather(trace, layout, taken);
  const parts = [
    bands(trace, layout),
    grid(trace, layout),
    ...layout.lanes.map((lane) => laneLine(trace, layout, lane)),
    boxes(trace, layout, taken),
    ...layout.lanes.map((lane) => clockTags(trace, layout, lane)),
    traffic(trace, layout),
    stamps(trace, layout, taken),
    labels(trace, layout, taken),
    faultLabels,
    heads(trace, layout),
  ];
  const about = `Messages between ${layout.lanes.length} nodes from ${instant(scene.from)} to ${instant(scene.to)}`;
  return (
    `<svg class="space-time" viewBox="0 0 ${px(scene.width)} ${px(scene.height)}" width="${px(scene.width)}" ` +
    `height="${px(scene.height)}" font-size="${scene.font}" role="img" aria-label="${escape(about)}">${parts.join("")}</svg>`
  );
}

/** The cursor with the story beside it, over a veil on what is still to come. */
export function cursor(trace: Trace, layout: Layout): string {
  const { scene, top, bottom } = layout;
  const y = Math.max(top, Math.min(bottom, layout.yOfTime(scene.now)));
  const isOut = scene.now < scene.from || scene.now >= scene.to;
  const veil =
    !scene.veiled || scene.now >= scene.to
      ? ""
      : `<rect class="veil" x="${px(layout.left)}" y="${px(y)}" width="${px(scene.width - layout.left)}" height="${px(bottom + 9 - y)}"/>`;
  const under = veil + told(trace, layout);
  if (isOut) return under;
  const text = timeOfCursor(scene);
  const wide = width(text, scene.font) + 14;
  return (
    `${under}<line class="cursor" x1="${px(layout.left)}" x2="${px(scene.width)}" y1="${px(y)}" y2="${px(y)}"/>` +
    `<rect class="cursor-tag" x="1" y="${px(y - scene.font * 0.85)}" width="${px(wide)}" height="${px(scene.font * 1.7)}" rx="4"/>` +
    `<text class="cursor-time" x="8" y="${px(y + scene.font * 0.36)}">${text}</text>`
  );
}

function timeOfCursor({ now, from, to }: Scene): string {
  return instant(now, Math.max(1e3, (to - from) / 400));
}

/** What led to a row and what followed from it, over everything else. */
export function cone(trace: Trace, layout: Layout, row: number): string {
  const c = trace.c;
  const own = c.copy[row]!;
  const start = own >= 0 && c.left[own]! >= 0 ? c.left[own]! : row;
  const copiesOf = (rows: number[]) => new Set(rows.map((of) => c.copy[of]!).filter((of) => of >= 0 && of !== own));
  const before = copiesOf(trace.causes(start));
  const after = copiesOf(trace.effects(start, 2_000));
  const paths = { before: "", after: "", now: "" };
  for (const { copy, x1, y1, x2, y2 } of layout.lines) {
    const which = copy === own ? "now" : before.has(copy) ? "before" : after.has(copy) ? "after" : undefined;
    if (which) paths[which] += `M${px(x1)} ${px(y1)}L${px(x2)} ${px(y2)}`;
  }
  const path = (which: keyof typeof paths) => (paths[which] ? `<path class="cone ${which}" d="${paths[which]}"/>` : "");
  return path("after") + path("before") + path("now") + reasons(trace, layout, row);
}

/** The steps that explain a row, with the numbers that they have in its sentence: 1 led to it, 2 led to 1. */
function reasons(trace: Trace, layout: Layout, row: number): string {
  const { font } = layout.scene;
  const r = font * 0.72;
  const taken: [number, number][] = [];
  const steps = why(trace, trace.stepOf(row), MOST_CAUSES).map(({ row: of, text }, place) => {
    const lane = layout.laneOf.get(trace.c.node[of]!);
    const y = Math.min(layout.yOfRow(of), layout.bottom - r);
    if (!lane || y < layout.top) return "";
    // Steps of one moment stand side by side.
    let x = lane.x;
    while (taken.some(([left, high]) => Math.abs(left - x) < 2 * r && Math.abs(high - y) < 1.7 * r)) x += 2.1 * r;
    taken.push([x, y]);
    return (
      `<g class="reason" data-row="${of}"><title>${escape(text)}</title><circle cx="${px(x)}" cy="${px(y)}" r="${px(r)}"/>` +
      `<text x="${px(x)}" y="${px(y + font * 0.32)}" font-size="${px(font * 0.92)}">${place + 1}</text></g>`
    );
  });
  return steps.reverse().join("");
}

/** Faults of the network as bands over the lanes that they concern; the sides of a partition in two colours. */
function bands(trace: Trace, layout: Layout): string {
  const { scene, top, bottom } = layout;
  // One path for each colour, so that faults on top of each other grow no darker.
  const paths = ["", "", ""];
  for (const fault of weatherIn(trace, scene)) {
    const y1 = Math.max(top, layout.yOfTime(fault.from));
    const y2 = Math.min(bottom, layout.yOfTime(Math.min(fault.to ?? scene.to, scene.to)));
    const { sides } = fault;
    for (const lane of layout.lanes) {
      const side = sides.length > 1 ? sides.findIndex((nodes) => nodes.includes(lane.node)) : fault.nodes.length === 0 || fault.nodes.includes(lane.node) ? 0 : -1;
      if (side < 0) continue;
      // What concerns the machine alone stands close to its lane; the sides of a partition touch.
      const narrow = sides.length < 2 && fault.nodes.length > 0;
      const x = lane.x - (narrow ? Math.min(scene.font, lane.room * 0.3) : (lane.room * 0.32) / 0.68);
      const wide = narrow ? 2 * (lane.x - x) : lane.room / 0.68;
      paths[side % 3] += `M${px(x)} ${px(y1)}h${px(wide)}v${px(Math.max(1.5, y2 - y1))}H${px(x)}z`;
    }
  }
  return paths.map((path, side) => (path ? `<path class="band-${side}" d="${path}"/>` : "")).join("");
}

/** What the bands mean, over everything that is drawn in them. */
function weather(trace: Trace, layout: Layout, taken: Bounds[]): string {
  const { scene, top, bottom } = layout;
  const said = new Set<string>();
  const texts: string[] = [];
  let last = -Infinity;
  for (const fault of weatherIn(trace, scene)) {
    const text = shorten(`${fault.kind} ${fault.label}`, (scene.width - layout.left) / (scene.font * 0.55));
    const y = Math.max(last + scene.font * 1.4, Math.max(top, layout.yOfTime(fault.from)) + scene.font * 1.2);
    if (said.has(text) || y > bottom - 4 || texts.length === MOST_WEATHER) continue;
    said.add(text);
    taken.push([scene.width - 8 - width(text, scene.font), y - scene.font, scene.width, y + scene.font * 0.3]);
    last = y;
    texts.push(`<text x="${px(scene.width - 8)}" y="${px(y)}">${escape(text)}</text>`);
  }
  return `<g class="weather">${texts.join("")}</g>`;
}

/** The faults that are drawn as bands; if there are many, without those of single hosts. */
function weatherIn(trace: Trace, { from, to }: Scene): Fault[] {
  const all = trace.facts.faults.filter((fault) => fault.layer !== "process" && fault.from < to && (fault.to ?? Infinity) > from);
  return all.length < MOST_WEATHER ? all : all.filter((fault) => fault.layer === "cluster");
}

/** Round times with lines across the lanes; by order, the times of some steps. */
function grid(trace: Trace, layout: Layout): string {
  const { scene, top, bottom } = layout;
  const least = scene.font * (scene.scale === "true" ? 1.4 : 2);
  const step = gridStep(layout);
  const times: number[] = [];
  if (scene.scale === "order") {
    for (let y = top + scene.font; y < bottom; y += scene.font * 3) times.push(layout.timeAt(y));
  } else for (let time = Math.ceil(scene.from / step) * step; time <= Math.min(scene.to, trace.end); time += step) times.push(time);
  const now = layout.yOfTime(scene.now);
  let [drawn, last] = ["", top + scene.font * 0.4 - least];
  for (const time of times) {
    const y = layout.yOfTime(time);
    if (y - last < least) continue;
    last = y;
    drawn +=
      `<line class="grid" x1="${px(layout.left - 6)}" x2="${px(scene.width)}" y1="${px(y)}" y2="${px(y)}"/>` +
      // The cursor tells its own time.
      (Math.abs(y - now) < scene.font * 1.5
        ? ""
        : `<text class="tick" x="8" y="${px(y + scene.font * 0.33)}">${instant(time, scene.scale === "order" ? step / 20 : step)}</text>`);
  }
  return drawn;
}

function gridStep({ scene, top, bottom }: Layout): number {
  return roundStep(scene.to - scene.from, (bottom - top) / (scene.font * 3.4));
}

/** What a node was, as the form and colour of its lane. */
function laneLine(trace: Trace, layout: Layout, lane: Lane): string {
  const { scene, top, bottom } = layout;
  const x = px(lane.x);
  let drawn = "";
  for (const standing of trace.standings[lane.node]!) {
    if (standing.to <= scene.from || standing.from >= scene.to) continue;
    const y1 = Math.max(top, layout.yOfTime(standing.from));
    const y2 = Math.min(bottom, layout.yOfTime(Math.min(standing.to, scene.to)));
    if (y2 <= y1) continue;
    const title = `<title>${escape(told1(trace, lane.node, standing))}</title>`;
    drawn += `<g class="${epochClass(standing.epoch)}">${title}${piece(standing, lane.x, y1, y2)}</g>`;
    const begins = standing.from >= scene.from && standing.from > 0;
    if (standing.health === Health.Down && begins) drawn += cross("crash", lane.x, y1, scene.font * 0.62);
    if (standing.health === Health.Down && standing.to < Math.min(scene.to, trace.end)) {
      drawn += `<circle class="restart" cx="${x}" cy="${px(y2)}" r="${px(scene.font * 0.42)}"/>`;
    }
  }
  return drawn;
}

/** How the clock of a node is wrong, where that begins, or at the top. */
function clockTags(trace: Trace, layout: Layout, lane: Lane): string {
  const { scene, top } = layout;
  const all = wrongClocks(trace)[lane.node]!;
  return all
    .map(({ from, how }, place) => {
      const until = all[place + 1]?.from ?? Infinity;
      if (from >= scene.to || until <= scene.from) return "";
      const y = Math.max(top + 3, layout.yOfTime(from)) + scene.font;
      const said = how || "in sync";
      const text = width(`◷ ${said}`, scene.font * 0.9) < lane.room / 0.68 - 14 ? `◷ ${said}` : "◷";
      return `<text class="clock" x="${px(lane.x + 12)}" y="${px(y)}" font-size="${px(scene.font * 0.9)}"><title>${escape(`The clock of ${trace.name(lane.node)}: ${said}`)}</title>${escape(text)}</text>`;
    })
    .join("");
}

/** What a node was for a while, as a sentence. */
export function told1(trace: Trace, node: number, standing: Standing): string {
  const health = ["", " is down", " is paused"][standing.health];
  const rank = standing.rank ? ` is ${standing.rank}` : "";
  const epoch = standing.epoch ? `${trace.epochName ? `, ${trace.epochName}` : ""} ${standing.epoch}` : "";
  return `${trace.name(node)}${health || rank}${health ? "" : epoch}, from ${instant(standing.from)} to ${instant(standing.to)}`;
}

function piece(standing: Standing, x: number, y1: number, y2: number): string {
  const line = (kind: string) => `<line class="lane ${kind}" x1="${px(x)}" x2="${px(x)}" y1="${px(y1)}" y2="${px(y2)}"/>`;
  if (standing.health === Health.Down) return line("down");
  if (standing.health === Health.Paused) {
    let path = `M${px(x)} ${px(y1)}`;
    for (let y = y1 + 5, side = 5; y < y2; y += 5, side = -side) path += `L${px(x + side)} ${px(y)}`;
    return `<path class="lane paused" d="${path}L${px(x)} ${px(y2)}"/>`;
  }
  return line(standing.rank || standing.epoch ? standing.form : "bare");
}

function cross(kind: string, x: number, y: number, arm: number): string {
  const [a, b, c, d] = [px(x - arm), px(x + arm), px(y - arm), px(y + arm)];
  return `<path class="${kind}" d="M${a} ${c}L${b} ${d}M${a} ${d}L${b} ${c}"/>`;
}

/** All messages, as a few paths. The crosses of lost ones have one `z` each. */
function traffic(trace: Trace, layout: Layout): string {
  const { scene } = layout;
  const c = trace.c;
  const paths = { quiet: "", lost: "", crosses: "", stubs: "" };
  const loud = new Map<string, string>();
  const add = (kind: string, line: string, heads: string) => {
    loud.set(`loud ${kind}`, (loud.get(`loud ${kind}`) ?? "") + line);
    loud.set(`heads ${kind}`, (loud.get(`heads ${kind}`) ?? "") + heads);
  };
  let crosses = 0;
  const ofKind = new Map<number, number>();
  for (const { copy, fate } of layout.lines) {
    if (fate === Fate.Lost) ofKind.set(c.message[copy]!, (ofKind.get(c.message[copy]!) ?? 0) + 1);
  }
  const many = layout.lines.filter((line) => line.fate === Fate.Lost).length > 50;
  for (const { copy, fate, loud: isLoud, x1, y1, x2, y2 } of layout.lines) {
    const path = `M${px(x1)} ${px(y1)}L${px(x2)} ${px(y2)}`;
    if (fate === Fate.UnderWay) paths.stubs += path;
    else if (fate === Fate.Lost) {
      // Of many only the end of the way is drawn: where they came from is told by few.
      const length = Math.hypot(x2 - x1, y2 - y1);
      const part = ofKind.get(c.message[copy]!)! > MOST_LOST ? Math.min(1, 34 / Math.max(1, length)) : 1;
      paths.lost += `M${px(x2 - (x2 - x1) * part)} ${px(y2 - (y2 - y1) * part)}L${px(x2)} ${px(y2)}`;
      const died = c.time[c.ended[copy]!]!;
      if (died < scene.from || died >= scene.to) continue;
      crosses++;
      const [left, right, up, down] = [px(x2 - 4), px(x2 + 4), px(y2 - 4), px(y2 + 4)];
      paths.crosses += `M${left} ${up}L${right} ${down}M${left} ${down}L${right} ${up}z`;
    } else if (isLoud) {
      add(hue(trace, copy), path, head(x1, y1, x2, y2, 5) + (isExtra(trace, copy) ? head(x1, y1, x2, y2, 13) : ""));
    } else paths.quiet += path;
  }
  const path = (kind: keyof typeof paths, more = "") => (paths[kind] ? `<path class="message ${kind}"${more} d="${paths[kind]}"/>` : "");
  return path("quiet") + path("lost", many ? ' opacity=".3"' : "") + path("stubs") + [...loud].map(([kind, d]) => `<path class="message ${kind.trim()}" d="${d}"/>`).join("") + path("crosses", ` data-count="${crosses}"${many ? ' opacity=".6"' : ""}`);
}

/** Colours are those of epochs; in a run without epochs they tell kinds of messages apart. */
function hue(trace: Trace, copy: number): string {
  return trace.hasEpochs ? "" : epochClass((trace.c.message[copy]! % 4) + 1);
}

/** Whether the network made this copy. */
export function isExtra(trace: Trace, copy: number): boolean {
  const left = trace.c.left[copy]!;
  return left >= 0 && trace.c.kind[left] === Kind.Duplicate;
}

/** An arrowhead at the end of a line, or a bit before. */
function head(x1: number, y1: number, x2: number, y2: number, back: number): string {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
  const [x, y] = [x2 - dx * back, y2 - dy * back];
  const corner = (along: number, aside: number) => `${px(x - dx * along - dy * aside)} ${px(y - dy * along + dx * aside)}`;
  return `M${px(x)} ${px(y)}L${corner(8, 3.6)}L${corner(8, -3.6)}z`;
}

/** The kind of a message and its first two words, which often are a term or a ballot, where they have room. */
function contents(trace: Trace, copy: number, kind: string, room: number): string {
  const left = trace.c.left[copy]!;
  const all = trace.text(left < 0 ? trace.c.ended[copy]! : left);
  const words = (all.startsWith(kind) ? all.slice(kind.length) : all).trim().split(" ").slice(0, 2);
  const text = [kind, ...words].join(" ").trim();
  return text.length > Math.min(room, 26) || /[{}[\]]/.test(text) ? kind : text;
}

/** The timestamp of each event, such as its vector clock, beside its lane. */
function stamps(trace: Trace, layout: Layout, taken: Bounds[]): string {
  const { from, to, font } = layout.scene;
  const shown = timestamps(trace).filter(({ row }) => trace.c.time[row]! >= from && trace.c.time[row]! < to);
  return shown.slice(0, 200).map(({ row, node, text }) => {
    const [lane, y] = [layout.laneOf.get(node), layout.yOfRow(row)];
    const label = text.replaceAll(" | ", ", ");
    if (!lane || !reserve(taken, [lane.x + 8, y - font * 1.3, lane.x + 12 + width(label, font), y - font * 0.1])) return "";
    return `<circle class="stamp" cx="${px(lane.x)}" cy="${px(y)}" r="4.5"/><text class="clock stamp" x="${px(lane.x + 9)}" y="${px(y - font * 0.4)}">${escape(label)}</text>`;
  }).join("");
}

/** Names on the messages that are drawn for themselves, where there is room. */
function labels(trace: Trace, layout: Layout, taken: Bounds[]): string {
  const c = trace.c;
  const size = layout.scene.font * 0.85;
  // Nothing is written over the places where messages died.
  const died = layout.lines.filter((line) => line.fate === Fate.Lost).slice(0, 200);
  taken.push(...died.map(({ x2, y2 }): [number, number, number, number] => [x2 - 6, y2 - 6, x2 + 6, y2 + 6]));
  const known = new Map<string, number>();
  let drawn = "";
  const why = (copy: number) => {
    const row = c.ended[copy]!;
    return trace.is(row, Flag.ReceiverDown) ? "receiver down" : trace.is(row, Flag.CutOff) ? "cut off" : shorten(trace.text(row), 18);
  };
  const few = layout.lines.length <= MOST_READ;
  for (const line of layout.lines) {
    if (!line.loud) continue;
    const lost = line.fate === Fate.Lost;
    const kind = c.messages[c.message[line.copy]!]!;
    const text = lost ? `${kind}: ${why(line.copy)}` : few ? contents(trace, line.copy, kind, Math.abs(line.x2 - line.x1) / (size * 0.6)) : kind;
    const group = lost ? text : `${c.sender[line.copy]} ${text}`;
    const last = known.get(group);
    if (last !== undefined && Math.abs(line.y1 - last) < size * (lost ? 14 : 4)) continue;
    const long = Math.abs(line.x2 - line.x1);
    const whole = trace.text(c.left[line.copy]!);
    const texts = !lost && whole.startsWith(kind) && whole.length <= LONGEST_LABEL && !whole.includes("{") ? [whole, text] : [text];
    for (const [label, along] of texts.flatMap((one) => [0.5, 0.3, 0.7, 0.15, 0.85].map((at) => [one, at] as const))) {
      const wide = width(label, size);
      if (long < wide * 0.6) continue;
      const x = line.x1 + (line.x2 - line.x1) * along;
      const y = line.y1 + (line.y2 - line.y1) * along - size * 0.35;
      const box: [number, number, number, number] = [x - wide / 2 - 2, y - size, x + wide / 2 + 2, y + size * 0.4];
      if (box[1] < layout.top || box[3] > layout.bottom || box[0] < layout.left) continue;
      if (box[2] > layout.scene.width || !reserve(taken, box)) continue;
      known.set(group, line.y1);
      drawn += `<text class="name ${lost ? "lost-name" : hue(trace, line.copy)}" x="${px(x)}" y="${px(y)}" font-size="${px(size)}">${escape(label)}</text>`;
      break;
    }
  }
  return drawn;
}

/** The names of the nodes, and what they are at the cursor. Of many, who leads or is down is named first. */
function heads(trace: Trace, layout: Layout): string {
  const { scene, lanes } = layout;
  const { font } = scene;
  const room = lanes[0] ? lanes[0].room / 0.68 : 0;
  const letters = (size: number) => (room * 0.98) / (size * 0.56);
  const matters = ({ node }: Lane) => {
    const standing = trace.standing(node, scene);
    return standing !== undefined && (standing.health !== Health.Up || standing.form === "thick");
  };
  const line = (y: number, size: number) => {
    const taken: [number, number][] = [];
    return (kind: string, x: number, text: string, own = size) => {
      const wide = width(text, own);
      // What fits above its lane leaves room for its neighbours.
      const half = (wide < room ? wide : wide + 10) / 2;
      const [left, right] = [x - half, x + half];
      if (/^…?$/.test(text) || right > scene.width || taken.some(([from, to]) => left < to && from < right)) return "";
      taken.push([left, right]);
      return `<text class="${kind}" x="${px(x)}" y="${px(y)}" font-size="${px(own)}">${escape(text)}</text>`;
    };
  };
  const [first, second] = [line(font * 1.3, font), line(font * 2.5, font * 0.9)];
  const head = (lane: Lane) => {
    const standing = trace.standing(lane.node, scene);
    const down = standing?.health === Health.Down;
    const rank = down ? "down" : standing?.health === Health.Paused ? "paused" : (standing?.rank ?? "");
    const epoch = standing?.epoch && !down ? ` ${standing.epoch}` : "";
    const name = trace.name(lane.node);
    // Long names are smaller before they are cut.
    const size = Math.max(font * 0.78, Math.min(font * 1.15, (room * 0.88) / (name.length * 0.56)));
    const most = letters(font * 0.9);
    const told = [rank + epoch, rank].find((text) => text.length <= most) ?? (matters(lane) ? rank : shorten(epoch.trim() || rank, most));
    const kind = `now-is ${down ? "is-down" : (standing?.form ?? "")} ${epochClass(standing?.epoch ?? 0)}`;
    return first("node", lane.x, shortName(name, letters(size), trace.prefixes), size) + (second(kind, lane.x, told) || second(kind, lane.x, epoch.trim()));
  };
  const names = [...lanes.filter(matters), ...lanes.filter((lane) => !matters(lane))].map(head);
  return `<rect class="heads" x="0" y="0" width="${px(scene.width)}" height="${px(layout.top - 3)}"/>${names.join("")}`;
}

/** What matters most in the window, in words beside the time at which it happened. */
function told(trace: Trace, layout: Layout): string {
  const { scene, top, bottom } = layout;
  const size = scene.font * 0.95;
  const most = Math.max(1, Math.min(MOST_TOLD, Math.floor((bottom - top) / (size * 1.55))));
  if (!hasStory(scene)) return "";
  // To the right of the times, which are longer the less time is shown.
  const times = [timeOfCursor(scene), instant(scene.to, gridStep(layout))];
  const x = Math.max(scene.font * 6.6, ...times.map((time) => width(time, scene.font) + 21));
  const events = story(trace, scene.from, scene.to, most);
  // Each text as near to its time as those before leave room, and then up again from the bottom.
  const places = events.map((event) => Math.max(top + size * 0.6, layout.yOfTime(event.time)));
  for (let i = 1; i < places.length; i++) places[i] = Math.max(places[i]!, places[i - 1]! + size * 1.5);
  for (let i = places.length - 1, last = bottom - size * 0.3; i >= 0; i--) last = (places[i] = Math.min(places[i]!, last)) - size * 1.5;
  return events
    .map((event, i) => {
      const [y, at] = [places[i]!, layout.yOfTime(event.time)];
      const text = abbreviate(event.kind === "violation" ? violatedProperty(trace, event.text) : event.text, (layout.left - x - 12) / (size * 0.53));
      return (
        `<g class="event ${event.kind}" data-row="${event.row}"><title>${escape(event.text)}</title>` +
        `<path class="lead" d="M${px(layout.left - 12)} ${px(y)}L${px(layout.left)} ${px(at)}"/>` +
        `<text x="${px(x)}" y="${px(y + size * 0.34)}" font-size="${px(size)}">${escape(text)}</text></g>`
      );
    })
    .join("");
}
