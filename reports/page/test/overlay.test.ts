// The ring of an overlay network.

import assert from "node:assert/strict";
import { test } from "node:test";

import { cluster } from "../src/cluster";
import { Health } from "../src/trace";
import { Kind } from "../src/unpack";
import { Run } from "./run";
import { scene } from "./samples";

function draw(run: Run): string {
  const trace = run.trace();
  return cluster(trace, scene(trace, { from: 0, to: trace.end + 1, row: run.rows - 1, now: trace.end }), 500, 0);
}

function ring(): Run {
  const run = new Run(["n1", "n2", "<b>"]);
  ["n2", "<b>", "n1"].forEach((next, node) => run.view(0, node, { position: `${node * 30}.00% of ring, next ${next}` }));
  return run;
}

test("the ring shows the path of the latest lookup", () => {
  const run = ring();
  run.view(1, 1, { lookup: "70.00% of ring via [n2, <b>]" });
  run.view(2, 0, { lookup: "80.00% of ring via [n1, n2, <b>]" });
  assert.equal(draw(run).match(/class="hop"/g)?.length, 2);
  assert.match(draw(run), /Lookup: n1 → n2 → /);
  assert.doesNotMatch(draw(run), /<b>|NaN|stale/);
});

test("a pointer to a crashed node is marked as wrong", () => {
  const run = ring();
  run.say(Kind.Fault, 1, 1, "crashes");
  run.stand(1, 1, Health.Down, "", 0);
  assert.match(draw(run), /class="next stale"[^>]*><title>successor of n1: n2/);
});
