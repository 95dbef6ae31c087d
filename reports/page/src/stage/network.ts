// The cluster view: cards, the links between them, and the messages on those links.

import type { Fault } from "../trace";
import { Flag } from "../unpack";
import { escape, px } from "../words";
import { card } from "./cards";
import type { Places } from "./places";
import { along, arrow, beside, path, route, type Route } from "./routes";
import type { Moment, StagedRun } from "./run";
import { Space, wrap, type Box } from "./text";

/** Beyond these numbers, links, labels and messages would hide the cards. */
const [MAX_LINKS, MAX_LABELS, MAX_MESSAGES] = [30, 6, 150];
/** How long a message stays after it has arrived or was lost, in median latencies. */
const [ARRIVED_STAYS, LOST_STAYS] = [0.3, 2.2];
/** The part of its route that a message covers at once, so that a new one is visible. */
const HEAD_START = 0.35;

/** Where a link is drawn as broken. Links often cross in the middle. */
const CUT_AT = 0.7;

type Router = (from: number, to: number, aside: number) => Route;

function visible(run: StagedRun, { now, row, recap }: Moment): number[] {
  const { left, ended } = run.trace.c;
  // A message that was lost at the previous step belongs to that step.
  const recent = recap
    ? run.sentBetween(recap.since - run.trace.longest, now).filter((copy) => recap.kinds.includes(run.kind(copy)) && (run.ends(copy) > recap.since || run.sent(copy) >= recap.since))
    : run.sentBetween(now - run.trace.longest - run.latency * LOST_STAYS, now).filter((copy) => {
        const stays = run.isLost(copy) && run.ends(copy) === run.sent(copy) ? LOST_STAYS : ARRIVED_STAYS;
        return ended[copy] > row || now <= run.ends(copy) + run.latency * stays;
      });
  return recent.filter((copy) => left[copy] <= row).slice(-MAX_MESSAGES);
}

/** How far a message has come, and whether it is lost by now. */
function progress(run: StagedRun, copy: number, { now, row }: Moment): { fraction: number; isLost: boolean } {
  const [sent, ends, ended] = [run.sent(copy), run.ends(copy), run.trace.c.ended[copy]];
  const hasEnded = ended >= 0 && ended <= row;
  const reach = !run.isLost(copy) ? 1 : run.trace.is(ended, Flag.ReceiverDown) ? 0.88 : 0.55;
  const share = hasEnded ? 1 : Math.min(0.95, (now - sent) / Math.max(1, ends - sent));
  return { fraction: reach * (HEAD_START + (1 - HEAD_START) * share), isLost: hasEnded && run.isLost(copy) };
}

const blockedLinks = new WeakMap<Fault, Set<string>>();

/** Whether a partition blocks a link in either direction. */
function cuts(run: StagedRun, fault: Fault, a: number, b: number): boolean {
  const [first, second] = [a, b].map((node) => fault.sides.findIndex((side) => side.includes(node)));
  if (fault.sides.length > 1 && first >= 0 && second >= 0) return first !== second;
  // The shape of any other partition follows from the messages that it dropped.
  const { sender, receiver, ended } = run.trace.c;
  if (!blockedLinks.has(fault)) {
    const dropped = run.sentBetween(fault.from, (fault.to ?? Infinity) - 1).filter((copy) => run.trace.is(ended[copy], Flag.CutOff));
    blockedLinks.set(fault, new Set(dropped.flatMap((copy) => [`${sender[copy]} ${receiver[copy]}`, `${receiver[copy]} ${sender[copy]}`])));
  }
  return blockedLinks.get(fault)!.has(`${a} ${b}`);
}

function links(run: StagedRun, { now }: Moment, between: Router, font: number): string {
  const partitions = run.trace.facts.faults.filter(({ kind, from, to }) => kind === "partition" && from <= now && now < (to ?? Infinity));
  const pairs = [...new Map(run.links.map(([a, b]) => [`${Math.min(a, b)} ${Math.max(a, b)}`, [a, b]])).values()];
  const cut = pairs.filter(([a, b]) => partitions.some((fault) => cuts(run, fault, a, b)));
  const whole = pairs.length > MAX_LINKS ? [] : pairs.filter((pair) => !cut.includes(pair));
  const broken = cut.slice(0, MAX_LINKS).map(([a, b]) => {
    const points = between(a, b, 0);
    const gap = Math.min(0.2, (font * 0.4) / Math.hypot(points[0].x - points.at(-1)!.x, points[0].y - points.at(-1)!.y));
    const slashes = [CUT_AT - gap, CUT_AT + gap].map((fraction) => {
      const { x, y, dx, dy } = along(points, fraction);
      const [sx, sy] = [(dx * 0.2 - dy * 0.55) * font, (dy * 0.2 + dx * 0.55) * font];
      return `M${px(x - sx)} ${px(y - sy)}L${px(x + sx)} ${px(y + sy)}`;
    });
    return `<g class="cut"><path class="wire" d="${path(points, 0, CUT_AT - gap)}${path(points, CUT_AT + gap, 1)}"/><path d="${slashes.join("")}"/></g>`;
  });
  return whole.map(([a, b]) => `<path class="wire" d="${path(between(a, b, 0), 0, 1)}"/>`).join("") + broken.join("");
}

function messages(run: StagedRun, moment: Moment, between: Router, space: Space, font: number): { arrows: string; labels: string } {
  const { sender, receiver, left } = run.trace.c;
  const all = visible(run, moment).map((copy) => ({ copy, points: between(sender[copy], receiver[copy], font * 0.3), ...progress(run, copy, moment) }));
  // Each link has one arrow per direction, for its latest message. The others are dots.
  const latest = [...new Map(all.map((one) => [`${sender[one.copy]} ${receiver[one.copy]}`, one])).values()];
  const dots = all.filter((one) => !latest.includes(one) && one.fraction < 1 && !one.isLost).map(({ points, fraction }) => {
    const { x, y } = along(points, fraction);
    return `<circle class="packet" cx="${px(x)}" cy="${px(y)}" r="${px(font * 0.22)}"/>`;
  });
  const arrows = latest.map(({ copy, points, fraction, isLost }) => {
    const about = escape(`${run.trace.address(copy)}\n${run.content(copy)}`);
    return `<g class="flight${isLost ? " lost" : ""}" data-message="${left[copy]}"><title>${about}</title>${arrow(points, fraction, isLost, font * 0.75)}</g>`;
  });
  const size = Math.max(11, font * 0.8);
  const relevance = ({ copy }: { copy: number }): number => [sender, receiver].filter((end) => moment.highlight.has(end[copy])).length;
  const groups = new Map<string, typeof latest>();
  for (const one of latest.toSorted((a, b) => relevance(b) - relevance(a))) {
    const key = `${run.kind(one.copy)} ${one.isLost ? "" : run.content(one.copy)}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  const shafts = latest.flatMap(({ points, fraction }) => points.filter((_, index) => index <= fraction * points.length + 1));
  const labels = [...groups.values()].slice(0, MAX_LABELS).map((group) => {
    const { copy, isLost } = group[0];
    const title = isLost ? `${run.kind(copy)} lost` : run.kind(copy);
    const places = (w: number, h: number): ReturnType<typeof beside> => group.flatMap(({ points }) => beside(points, [0.4, 0.5, 0.28, 0.62, 0.16, 0.75], w, h));
    const texts = [[title, ...wrap(run.content(copy), size * 13, size)], [title, ...wrap(run.content(copy), size * 9, size)], [title]];
    return space.label(isLost ? "lost" : "", texts, size, places, shafts);
  });
  return { arrows: dots.join("") + arrows.join(""), labels: labels.join("") };
}

export function network(run: StagedRun, moment: Moment, { font, isCompact, boxes }: Places, width: number, height: number): string {
  if (boxes.size === 0) return "";
  const cards = new Map([...boxes].map(([node, place]) => [node, card(run, node, moment, place, font, isCompact)]));
  const filled = [...cards.values()].map(({ box }) => box);
  const area: Box = { x: width / 2, y: height / 2, w: width, h: height };
  const between: Router = (from, to, aside) => route(cards.get(from)!.box, cards.get(to)!.box, filled, area, aside);
  const space = new Space(width, height, filled.map((box) => ({ ...box, w: box.w + 10, h: box.h + 10 })));
  const { arrows, labels } = messages(run, moment, between, space, font);
  return links(run, moment, between, font) + arrows + [...cards.values()].map(({ drawn }) => drawn).join("") + labels;
}
