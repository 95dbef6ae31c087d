// Records in the logs of brokers, and on the channels of a job.

import assert from "node:assert/strict";
import { test } from "node:test";

import { logs } from "../src/logs";
import { flow } from "../src/stage/flow";
import { Health } from "../src/trace";
import { Kind } from "../src/unpack";
import { Run } from "./run";
import { scene } from "./samples";

/** The cells of n1, which crashes with k1 and k2, once n2 leads with this log. */
function crashedLeader(log: string, epochs: string, records: string): string[] {
  const run = new Run(["n1", "n2"]);
  run.view(0, 0, { log: "1..2, 1 committed", epochs: "of epoch 0", "stage::records": "k1 k2" });
  run.say(Kind.Fault, 1, 0, "crashes");
  run.stand(1, 0, Health.Down, "", 0);
  run.stand(2, 1, Health.Up, "leader", 1);
  run.view(2, 1, { log, epochs, "stage::records": records });
  const trace = run.trace();
  const { drawn } = logs(trace, scene(trace, { row: run.rows - 1, now: trace.end }), [0, 1], 600, new Set());
  return [...drawn.matchAll(/<title>(offset [^<]*)<\/title><rect[^>]*><text[^>]*>([^<]*)/g)].slice(0, 2).map(([, title, label]) => `${label}: ${title}`);
}

test("a crashed leader's record is marked only if the new leader lacks it", () => {
  const [first, missing] = ["k1: offset 0, committed", "k2: offset 1, missing from the leader"];
  assert.deepEqual(crashedLeader("1..1, 1 committed", "of epoch 0", "k1"), [first, missing]);
  assert.deepEqual(crashedLeader("1..2, 2 committed", "of epoch 0, 1 from 2", "k1 k3"), [first, missing]);
  assert.deepEqual(crashedLeader("1..2, 2 committed", "of epoch 0", "k1 k2"), [first, "k2: offset 1, uncommitted"]);
});

test("a barrier keeps its place among the records, and a restart discards those in flight", () => {
  const run = new Run(["n1", "n2"]);
  const send = (text: string): number => run.view(run.rows, 0, { "stage::outputs": text });
  const receive = (text: string): number => run.view(run.rows, 1, { "stage::inputs": text });
  send("a>b 0");
  const sent = send("a>b 3 |1@1");
  const [first, barrier] = [receive("a>b 1+0 |0"), receive("a>b 1+1 |1")];
  const cancelled = send("");
  send("a>b 1");
  const replayed = send("a>b 2");
  assert.deepEqual(flow(run.trace())!.tokens.map((token) => [token.barrier ? "|" : token.last, token.sent, token.arrived, token.left]), [
    [1, sent, first, first],
    ["|", sent, barrier, barrier],
    [2, sent, barrier, cancelled],
    [3, sent, Infinity, cancelled],
    [2, replayed, Infinity, Infinity],
  ]);
  send("many");
  assert.equal(flow(run.trace()), undefined);
});
