import assert from "node:assert/strict";
import { test } from "node:test";

import { addFault, duration, setKey, timedFaults } from "../src/edits";

const CRASH = { at: "1s", crash: "n1" };
const TABLE = '[[fault]]\nat = "1s"\ncrash = "n1"';

test("durations are exact", () => {
  assert.deepEqual([0, 1, 1_000, 1_001_000, 5_032_101_000].map(duration), ["0s", "1ns", "1us", "1.001ms", "5.032101s"]);
});

test("only the top-level key is set", () => {
  const text = 'title = """\nseed = 9\n[x]""" # é😀\n[node.n1]\nseed = 3\n';
  const added = setKey(text, "seed", "7");
  assert.equal(added, text.replace("[node", "seed = 7\n[node"));
  assert.equal(setKey(added, "seed", undefined), text);
  assert.equal(setKey('"bug" = [\n"a",\n] # why', "bug", '"b"'), '"bug" = "b" # why');
});

test("a fault is added to every form of the list", () => {
  assert.equal(addFault("a = 1 # end", CRASH), `a = 1 # end\n\n${TABLE}`);
  assert.equal(addFault("fault = []\na = 1\n", CRASH), `a = 1\n\n${TABLE}\n`);
  assert.equal(addFault("fault = [{ a = 1 }, # x\n]", CRASH), 'fault = [{ a = 1 }, { at = "1s", crash = "n1" }, # x\n]');
  assert.equal(addFault("[[fault]]\n[fault.on]\na = 1\n[b]", CRASH), `[[fault]]\n[fault.on]\na = 1\n\n${TABLE}\n[b]`);
});

const ended = (text: string): string[] => timedFaults(text).map((fault) => fault.endAt(1.5e9));

test("ending a fault sets its duration, unless it repeats", () => {
  assert.deepEqual(ended('[[fault]]\nat = "1s" # x\n'), ['[[fault]]\nat = "1s" # x\nfor = "500ms"\n']);
  assert.deepEqual(ended('[[fault]]\nfor = "9s"\nat = "1s"'), ['[[fault]]\nfor = "500ms"\nat = "1s"']);
  assert.deepEqual(ended('fault = [{ at = "1s" }]'), ['fault = [{ at = "1s", for = "500ms" }]']);
  assert.deepEqual(ended('[[fault]]\nat = "1s"\nevery = "2s"'), []);
});
