import assert from "node:assert/strict";
import { test } from "node:test";

import { faultNote, legend } from "../src/stage/picture";
import type { Facts } from "../src/trace";
import { Kind, type Columns } from "../src/unpack";
import { applyLabels } from "../src/vocabulary";

test("a label replaces its own kind of name only", () => {
  const labels = { messages: [["Beat", "Heartbeat"]], timers: [["Beat", "Tick"]], properties: [] };
  const facts = { labels, violations: [], expected_violations: [], stage: { messages: ["Beat"], timers: null } };
  const patterns = ["Beat after=Beat", "timer Beat fires", "Beat"];
  const c = { rows: 3, kind: [Kind.Send, Kind.Timer, Kind.Note], pattern: [0, 1, 2], patterns, messages: ["Beat", "Beats"], countdowns: [] };
  applyLabels(facts as unknown as Facts, c as unknown as Columns);
  assert.deepEqual(c.patterns, ["Heartbeat after=Beat", "timer Tick fires", "Beat"]);
  assert.deepEqual(c.messages, ["Heartbeat", "Beats"]);
  assert.deepEqual(facts.stage, { messages: ["Heartbeat"], timers: null });
});

test("the legend explains only visible notation that fits", () => {
  const notation: [string, string][] = [["@", "index@term"], ["#", "request"]];
  const drawing = "<title>Vote#1</title><text>n1&#39;s prev=1@1</text>";
  assert.equal(legend(notation, drawing, 500), "index@term");
  assert.equal(legend(notation, drawing, 10), "");
});

test("a fault gives its direction in words", () => {
  assert.equal(faultNote({ kind: "loss", label: "100 %, n5 -> n1 n2" }), "loss 100 % on messages from n5 to n1 n2");
});
