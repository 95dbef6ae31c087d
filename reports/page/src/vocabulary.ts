// Replaces the names in a trace with the labels that the protocol declares.

import type { Facts } from "./trace";
import { Kind, type Columns } from "./unpack";

/** Pairs of a name and its label. */
type Pairs = [string, string][];

export interface Labels {
  messages: Pairs;
  timers: Pairs;
  properties: Pairs;
}

const labeller = (pairs: Pairs) => (name: string): string => pairs.find(([known]) => known === name)?.[1] ?? name;

/** Changes both arguments in place. */
export function applyLabels(facts: Facts, c: Columns): void {
  if (!facts.labels) return;
  const [message, timer, property] = [facts.labels.messages, facts.labels.timers, facts.labels.properties].map(labeller);
  const seen = new Uint8Array(c.patterns.length);
  for (let row = 0; row < c.rows; row++) {
    const [kind, pattern] = [c.kind[row], c.pattern[row]];
    if (pattern < 0 || seen[pattern]) continue;
    seen[pattern] = 1;
    const text = c.patterns[pattern];
    if (kind === Kind.Send || kind === Kind.Deliver || kind === Kind.SelfMessage) c.patterns[pattern] = text.replace(/^\w+/, message);
    else if (kind === Kind.Timer) c.patterns[pattern] = text.replace(/\w+/g, timer);
    else if (kind === Kind.Violation) c.patterns[pattern] = text.replace(/\w+/g, property);
  }
  c.messages = c.messages.map(message);
  for (const countdown of c.countdowns.flat()) countdown.name = timer(countdown.name);
  for (const step of facts.steps ?? []) step.messages &&= step.messages.map(message);
  if (facts.stage) {
    facts.stage.messages &&= facts.stage.messages.map(message);
    facts.stage.timers &&= facts.stage.timers.map(timer);
  }
  for (const violation of facts.violations) violation.property = property(violation.property);
  for (const violation of facts.timed_violations ?? []) violation[1] = property(violation[1]);
  facts.expected_violations = facts.expected_violations.map(property);
}
