// The faults and requests that can be added or ended at the replay's cursor.

import type { Cursor } from "../../reports/page/src/host";
import { Health, type Trace } from "../../reports/page/src/trace";
import { Kind } from "../../reports/page/src/unpack";
import { addFault, duration, timedFaults, type Fault, type TimedFault } from "./edits";

export interface Edit {
  /** Where the cursor goes in the new run. */
  time: number;
  text(): string;
}

/** Each method returns `undefined` if its action does not apply at the cursor. */
export class Actions {
  private readonly timed: TimedFault[];

  constructor(
    private readonly text: string,
    private readonly trace: Trace,
    /** From this time on, the only valid fault is `restart`. */
    private readonly heal: number,
  ) {
    this.timed = timedFaults(text);
  }

  /** Why no fault can be injected at the cursor. */
  obstacle(cursor: Cursor): string | undefined {
    const time = this.timeAfter(cursor);
    if (time >= this.heal) return `Faults end at heal = "${duration(this.heal)}". Go back before that time, or edit the setting.`;
    if (time >= this.trace.end) return "The run has ended. Go back to inject a fault.";
    return undefined;
  }

  health({ node, row, view }: Cursor): Health {
    return this.trace.standing(node, { row, now: view.now })?.health ?? Health.Up;
  }

  crashOrRestart(cursor: Cursor): Edit | undefined {
    return this.inject(cursor, { [this.health(cursor) === Health.Down ? "restart" : "crash"]: this.trace.name(cursor.node) });
  }

  pauseOrResume(cursor: Cursor): Edit | undefined {
    const name = this.trace.name(cursor.node);
    if (this.health(cursor) === Health.Paused) return this.end(cursor, (fault) => fault["pause"] === name);
    return this.health(cursor) === Health.Up ? this.inject(cursor, { pause: name }) : undefined;
  }

  /** Separates a server from the other servers, and any other node from all nodes. */
  isolate(cursor: Cursor): Edit | undefined {
    const { nodes } = this.trace.facts;
    const { name, role } = nodes[cursor.node];
    const others = nodes.filter((node) => node.name !== name);
    if (role === nodes[0].role && others.some((node) => node.role === role)) return this.inject(cursor, { isolate: name });
    return this.cut(cursor, others.map((node) => node.name));
  }

  cut(cursor: Cursor, peers: string[]): Edit | undefined {
    return peers.length > 0 ? this.inject(cursor, { partition: [[this.trace.name(cursor.node)], peers] }) : undefined;
  }

  reconnect(cursor: Cursor): Edit | undefined {
    return this.end(cursor, (fault) => {
      const targets = fault["partition"] ?? fault["isolate"] ?? fault["one_way"];
      // A fault's text seeds its random targets, so editing such a fault would change the past.
      return targets !== undefined && !/"(any|minority|majority)"/.test(JSON.stringify(targets));
    });
  }

  fire(cursor: Cursor, timer: string): Edit | undefined {
    return this.health(cursor) === Health.Up ? this.inject(cursor, { fire: { nodes: this.trace.name(cursor.node), timer } }) : undefined;
  }

  /** Calls an operation on a client, with the key 0. */
  request(cursor: Cursor, client: string, operation: string): Edit | undefined {
    const time = this.timeAfter(cursor);
    return time < this.trace.end ? { time, text: () => addFault(this.text, { at: duration(time), client, operation }, "request") } : undefined;
  }

  /** The message that was clicked, or else the one delivered at the cursor, unless it is already lost. */
  message({ focus, row }: Cursor): number | undefined {
    const { kind, copy, left, ended } = this.trace.c;
    const at = focus >= 0 ? focus : this.trace.stepOf(row);
    if (kind[at] !== Kind.Send && kind[at] !== Kind.Deliver) return undefined;
    return left[copy[at]] >= 0 && kind[ended[copy[at]]] !== Kind.Drop ? copy[at] : undefined;
  }

  /** Loss is decided when a message is sent, so the fault covers that instant. */
  drop(cursor: Cursor): Edit | undefined {
    const copy = this.message(cursor);
    if (copy === undefined) return undefined;
    const { c } = this.trace;
    const time = c.time[c.left[copy]];
    const [from, to] = [c.sender[copy], c.receiver[copy]].map((node) => this.trace.name(node));
    const fault = { at: duration(time), for: duration(c.unit), loss: 1, from, to, messages: c.messages[c.message[copy]] };
    return time < this.heal ? { time, text: () => addFault(this.text, fault) } : undefined;
  }

  /** Trace times are rounded down, so the next unit is the first instant after the step at the cursor. */
  private timeAfter({ view }: Cursor): number {
    const { unit } = this.trace.c;
    return (Math.floor(view.now / unit) + 1) * unit;
  }

  private inject(cursor: Cursor, fault: Fault): Edit | undefined {
    const time = this.timeAfter(cursor);
    if (time >= this.trace.end || (time >= this.heal && !("restart" in fault))) return undefined;
    return { time, text: () => addFault(this.text, { at: duration(time), ...fault }) };
  }

  private end(cursor: Cursor, matches: (fault: Fault) => boolean): Edit | undefined {
    const time = this.timeAfter(cursor);
    const active = this.timed.flatMap(({ fault, from, to }, index) => (from < time && time < to && matches(fault) ? [index] : []));
    if (active.length === 0 || time >= this.heal) return undefined;
    return { time, text: () => active.reduce((text, index) => timedFaults(text)[index].endAt(time), this.text) };
  }
}
