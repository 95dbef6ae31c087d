import assert from "node:assert/strict";
import { test } from "node:test";

import { wrongClocks } from "../src/clocks";
import { cluster } from "../src/cluster";
import { diagram } from "../src/diagram";
import { layOut } from "../src/layout";
import { edges, epochs, inWords, log, queues, ring } from "../src/shapes";
import type { Trace } from "../src/trace";
import { Kind } from "../src/unpack";
import { Run } from "./run";
import { scene } from "./samples";

const drawn = (trace: Trace, row = trace.c.rows - 1) => cluster(trace, scene(trace, { row, now: trace.c.time[row]! }), 500, 0);
const count = (svg: string, what: RegExp) => [...svg.matchAll(what)].length;

test("shapes are read as `sim/src/view.rs` writes them", () => {
  assert.deepEqual(log("1..9, 4 committed"), { first: 1, last: 9, committed: 4 });
  assert.deepEqual(epochs("of epoch 2, 3 from 8"), [{ epoch: 2, from: 0 }, { epoch: 3, from: 8 }]);
  assert.deepEqual(queues("n1 [3/8], n2 [0/∞]"), [{ of: "n1", length: 3, room: 8 }, { of: "n2", length: 0, room: Infinity }]);
  const plain = { queue: undefined, barrier: undefined, watermark: undefined, isFull: false };
  assert.deepEqual(edges("a.1>b full, a.1>b [1/8] |5 @-20, >b"), [
    { ...plain, from: "a.1", to: "b", isFull: true },
    { ...plain, from: "a.1", to: "b", queue: { of: "", length: 1, room: 8 }, barrier: 5, watermark: -20 },
    { ...plain, from: "", to: "b" },
  ]);
  assert.deepEqual(ring(`n1 n2: ${"AB-".repeat(8)}`)?.places.slice(0, 3), [0, 1, -1]);
  for (const other of ["", "leader", "5", "[1, 2]", "a > b", "n1 n2", "put(k1, 1)", "Some([3])"]) {
    assert.deepEqual([log, epochs, queues, edges, ring].map((read) => read(other)), Array(5).fill(undefined), other);
    assert.equal(inWords(other), other);
  }
  assert.equal(inWords("n1 [3/8], n2 [0/∞]"), "n1 3 of 8, n2 0");
});

test("entries of a log have the colour of their epoch, and those that may be lost are dashed", () => {
  const run = new Run(["n1", "n2"]);
  run.view(0, 0, { log: "1..6, 4 committed", entries: "of epoch 1, 2 from 4" });
  run.view(1, 1, { log: "1..3, 3 committed", entries: "of epoch 1" });
  const svg = drawn(run.trace());
  assert.equal(count(svg, /cell committed epoch-1/g), 6);
  assert.equal(count(svg, /cell committed epoch-2/g), 1);
  assert.equal(count(svg, /cell uncommitted epoch-2/g), 2);
});

test("a balancer's queues have a cell for each request, and tell what became of it", () => {
  const run = new Run(["n1", "n2", "balancer1"]);
  run.view(0, 0, { "in service": "[1/1]", waiting: "[2/∞]" });
  run.view(1, 1, { "in service": "[0/1]", waiting: "[0/∞]" });
  run.view(2, 2, { "in flight": "n1 [4/∞], n2 [1/∞]" });
  const svg = drawn(run.trace());
  const cells = (kind: string) => count(svg, new RegExp(`<rect class="${kind}"`, "g"));
  // Each kind has a cell in the key below as well.
  assert.deepEqual(["works", "waits", "comes"].map(cells), [1 + 1, 2 + 1, 2 + 1]);
});

test("a ring shows which keys moved when its owners changed", () => {
  const run = new Run(["n1", "n2", "client1"]);
  const before = "AAABBB".repeat(6);
  run.view(0, 2, { keys: `n1 n2: ${before}` });
  const first = run.view(1, 2, { other: "1" });
  run.view(5_000, 2, { keys: null });
  run.view(6_000, 2, { keys: `n1 n2: ${before.replaceAll("B", "A")}` });
  const trace = run.trace();
  assert.ok(drawn(trace, first).includes("sampled keys"));
  const svg = drawn(trace);
  assert.ok(svg.includes("18 of 36") && svg.includes("at 0.01 s"), svg);
  assert.equal(count(svg, /previously n2/g), 6);
});

test("a graph goes from left to right and tells what holds it up", () => {
  const run = new Run(["n1", "n2"]);
  run.view(0, 0, { edges: ">in, in>sum.1 [8/8], in>sum.1 full" });
  run.view(1, 1, { edges: "in>sum.2 [1/8] |7, sum.1>out [0/8], sum.2>out [0/8]" });
  const trace = run.trace();
  const svg = drawn(trace);
  const x = (name: string) => Number(new RegExp(`class="name" x="([\\d.]+)"[^>]*>${name}<`).exec(svg)?.[1]);
  assert.ok(x("in") < x("sum.1") && x("sum.1") === x("sum.2") && x("sum.2") < x("out"), svg);
  assert.equal(count(svg, /class="edge full"/g), 1);
  assert.equal(count(svg, /class="edge"/g), 3);
  assert.ok(svg.includes(">backpressure<") && svg.includes("barrier 7"));
  // In a narrow page it is wider than the picture, so that names stay whole.
  assert.ok(cluster(trace, scene(trace), 300, 0).includes(">sum.1<"));
  // What crashed stays where it was.
  run.stand(10, 1, 1, "", 0);
  run.view(11, 0, { other: "1" });
  assert.equal(count(drawn(run.trace()), /class="vertex stopped"/g), 2);
});

test("lanes tell how clocks are wrong, and until when", () => {
  const run = new Run(["n1", "n2"]);
  run.clocks.push({ row: run.say(Kind.Boot, 0, 0, ""), nodes: [], fault: null, error: "200ppm" });
  run.clocks.push({ row: run.say(Kind.Fault, 1_000, -1, ""), nodes: ["n1", "n2"], fault: "clock_offset", error: "-80ms" });
  run.clocks.push({ row: run.say(Kind.Fault, 2_000, -1, ""), nodes: ["n1", "n2"], fault: "clock_offset", error: null });
  run.clocks.push({ row: run.say(Kind.Fault, 3_000, -1, ""), nodes: ["n2"], fault: "clock_freeze", error: "frozen" });
  const trace = run.trace();
  const told = wrongClocks(trace).map((all) => all.map(({ how }) => how));
  assert.deepEqual(told, [["+200 ppm", "+200 ppm, −80 ms", "+200 ppm"], ["−80 ms", "", "frozen"]]);
  const svg = diagram(trace, layOut(trace, scene(trace, { from: 0, to: trace.end + 1 })));
  assert.equal(count(svg, /class="clock"/g), 6);
  const fast = new Run(["n1"]);
  fast.clocks.push({ row: fast.say(Kind.Boot, 0, 0, ""), nodes: [], fault: null, error: "-100000ppm" });
  assert.equal(wrongClocks(fast.trace())[0]![0]!.how, "−10 %");
});

test("terms 1 and 5 have different colours", () => {
  const run: Run = new Run(["n1"]);
  run.view(0, 0, { log: "1..3, 3 committed", entries: "of epoch 1, 5 from 3" });
  assert.equal(count(drawn(run.trace()), /cell committed epoch-5/g), 1);
});
