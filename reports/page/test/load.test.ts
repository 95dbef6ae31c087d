import assert from "node:assert/strict";
import { test } from "node:test";

import { load } from "../src/stage/load";
import { StagedRun } from "../src/stage/run";
import { Kind } from "../src/unpack";
import { Run } from "./run";

function withLatency(now: number): { run: StagedRun; now: number } {
  const run = new Run(["n1", "client1"]);
  run.say(Kind.Reply, now, 1, "call 1 returns ok", run.say(Kind.Call, 0, 1, "call 1: get(k1)"));
  return { run: new StagedRun(run.trace()), now };
}

test("load charts that stand side by side share their scales", () => {
  const both = [withLatency(3e8), withLatency(3e9)];
  const ticks = () => both.map(({ run, now }) => load(run, { now, row: 1, highlight: new Set() }, 600, 400).match(/class="[^"]*soft[^<]*/g));
  assert.notDeepEqual(ticks()[0], ticks()[1]);
  for (const { run } of both) run.beside = both;
  assert.deepEqual(ticks()[0], ticks()[1]);
});
