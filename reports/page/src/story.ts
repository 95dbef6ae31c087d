// A run in sentences: its turning points, and why something happened.

import { Health, type Trace } from "./trace";
import { Flag, Kind } from "./unpack";
import { fieldLabel, payload } from "./labels";
import { instant } from "./words";

/** A turning point. */
export interface Event {
  time: number;
  row: number;
  /** Of faults, `harm` is what ends nodes or cuts them off, and `strain` all else. */
  kind: "violation" | "harm" | "strain" | "leads" | "wants" | "heals";
  text: string;
}

const WEIGHT = { violation: 4, harm: 3, leads: 3, heals: 2, strain: 1, wants: 1 };

const events = new WeakMap<Trace, Event[]>();

function all(trace: Trace): Event[] {
  const known = events.get(trace);
  if (known) return known;
  const found: Event[] = [];
  const add = (kind: Event["kind"], time: number, row: number, text: string) => found.push({ time, row, kind, text });
  for (const { row, time } of trace.faults) {
    const kind = trace.is(row, Flag.Ends) ? "heals" : trace.is(row, Flag.Outage) ? "harm" : "strain";
    add(kind, time, row, sentence(trace, row));
  }
  for (const { row, time, text } of trace.violations) add("violation", time, row, text);
  trace.standings.forEach((standings, node) => {
    standings.forEach((standing, place) => {
      const before = standings[place - 1];
      if (standing.from === 0 || !before) return;
      const { row } = standing;
      const epoch = standing.epoch ? `${trace.epochName ? `, ${trace.epochName}` : ""} ${standing.epoch}` : "";
      if (standing.health === Health.Up && before.health === Health.Down) {
        add("heals", standing.from, row, `${trace.name(node)} restarts`);
      } else if (standing.health === Health.Up && standing.form === "thick" && before.form !== "thick") {
        add("leads", standing.from, row, `${trace.name(node)} ${trace.epochName ? "" : "is "}${standing.rank}${epoch}`);
      } else if (standing.health === Health.Up && standing.form === "hatched") {
        add("wants", standing.from, row, `${trace.name(node)} ${trace.epochName ? "" : "is "}${standing.rank}${epoch}`);
      }
    });
  });
  found.sort((a, b) => a.time - b.time || a.row - b.row);
  events.set(trace, found);
  return found;
}

/** The turning points in a window; of too many the weightiest. */
export function story(trace: Trace, from: number, to: number, most: number): Event[] {
  let inside = all(trace).filter((event) => event.time >= from && event.time < to);
  if (inside.length > most) inside = inside.filter((event) => event.kind !== "strain");
  if (inside.length <= most) return inside;
  const weighty = [...inside].sort((a, b) => WEIGHT[b.kind] - WEIGHT[a.kind] || a.time - b.time).slice(0, most);
  return weighty.sort((a, b) => a.time - b.time || a.row - b.row);
}

/** What happened in a row, as a sentence without its full stop. */
export function sentence(trace: Trace, row: number): string {
  const c = trace.c;
  const node = trace.name(c.node[row]!);
  const text = trace.text(row);
  const copy = c.copy[row]!;
  const message = copy < 0 ? "" : c.messages[c.message[copy]!]!;
  const peer = copy < 0 ? "" : trace.name(c.node[row] === c.sender[copy] ? c.receiver[copy]! : c.sender[copy]!);
  switch (c.kind[row]) {
    case Kind.Boot:
      return `${node} ${text || "boots"}`;
    case Kind.Send:
      return `${node} sends ${message} to ${peer}${payload(text, message)}`;
    case Kind.Deliver:
      return `${node} receives ${message} from ${peer}${payload(text, message)}`;
    case Kind.Drop:
      return `${message} from ${node} to ${peer} is dropped: ${text}`;
    case Kind.Duplicate:
      return `the network duplicates ${message} from ${node} to ${peer}`;
    case Kind.Refused:
      return `${peer} refused ${message} from ${node}`;
    case Kind.Sync:
    case Kind.Call:
    case Kind.Reply:
      return `${node}: ${text}`;
    case Kind.SelfMessage:
      return `${node} handles its own ${text}`;
    case Kind.Timer:
      return `${node}'s ${text}`;
    case Kind.View: {
      const changes = trace.fields(c.node[row]!, row).filter((field) => field.before !== null);
      return `${node} sets ${changes.map((field) => `${fieldLabel(field.name)} to ${field.value}`).join(", ")}`;
    }
    case Kind.Violation:
      return text;
    default:
      return c.node[row]! < 0 ? text : `${node} ${text}`;
  }
}

/** Steps of the chain that are told. */
export const MOST_CAUSES = 5;

/** What led to a row, the latest first: steps only, as what is sent in one is told by its arrival. */
export function why(trace: Trace, row: number, most: number): { row: number; text: string }[] {
  const chain = trace.causes(row).slice(1).filter((of) => trace.stepOf(of) === of && trace.c.kind[of] !== Kind.Send);
  return chain.slice(0, most).map((of) => ({ row: of, text: `${instant(trace.c.time[of]!)}  ${sentence(trace, of)}` }));
}
