import assert from "node:assert/strict";
import { test } from "node:test";

import { address, broken, endOfStep, jump, opening, readAddress, step } from "../src/moves";
import { sentence, why } from "../src/story";
import { Kind } from "../src/unpack";
import { instant, roundStep, shortName, span } from "../src/words";
import { Run } from "./run";
import { CLIENT, leaderCrash, N1, N2, scene } from "./samples";

test("a trace comes back as it was written", () => {
  const trace = leaderCrash().trace();
  const c = trace.c;
  const last = c.copies - 1;
  assert.equal(trace.address(last), "n2→n3 AppendEntries#1");
  assert.equal(c.ended[last], -1);
  const response = [...c.message].findIndex((kind, copy) => copy < c.copies && c.messages[kind] === "Response");
  assert.equal(trace.text(c.ended[response]!), "ok");
  assert.equal(trace.text(c.ended[response + 1]!), "ok", "a copy says what was sent");
  assert.deepEqual(trace.operations, [{ id: 7, node: CLIENT, called: trace.operations[0]!.called, ended: trace.operations[0]!.ended, outcome: "ok" }]);
  assert.equal(c.time[trace.operations[0]!.ended], 1.8e7);
});

test("the timer that rings next is known from when it is set", () => {
  const run = leaderCrash();
  const set = run.say(Kind.Note, 20_000, N2, "sets a timer");
  const rings = run.say(Kind.Timer, 30_000, N2, "timer Heartbeat fires", set);
  const trace = run.trace();
  assert.deepEqual(trace.nextTimer(N2, set, 2.5e7), { row: rings, left: 0.5 });
  assert.equal(trace.nextTimer(N2, set - 1, 1.9e7), undefined);
  assert.equal(trace.nextTimer(N2, rings, 3e7), undefined);
});

test("a node's fields are those after a row, with what its step changed", () => {
  const trace = leaderCrash().trace();
  const elected = trace.elections[0]!.row;
  assert.deepEqual(trace.fields(N2, elected), [
    { name: "rank", value: "leader", before: "candidate" },
    { name: "current_term", value: "2", before: null },
  ]);
  assert.equal(trace.fields(N2, elected - 3)[0]!.value, "candidate");
  assert.deepEqual(trace.fields(N2, 5), []);
  assert.equal(trace.fields(N1, trace.c.rows - 1).length, 2);
});

test("why something happened is told step by step", () => {
  const trace = leaderCrash().trace();
  const told = why(trace, trace.stepOf(trace.elections[0]!.row), 9).map(({ text }) => text.replace(/^\S+ s +/, ""));
  assert.deepEqual(told, ["n3 receives RequestVote from n2: term=2", "n2's timer Election fires"]);
  assert.equal(sentence(trace, trace.faults[0]!.row), "n1 crashes");
});

test("one steps on and back over the same places, and past heartbeats", () => {
  const trace = leaderCrash().trace();
  const here = scene(trace, { row: 0, now: 0 });
  const places: number[] = [];
  for (let row = step(trace, here, 1); row !== here.row; row = step(trace, here, 1)) places.push((here.row = row));
  assert.ok(places.length > 8 && places.length < 20, String(places.length));
  const back: number[] = [here.row];
  for (let row = step(trace, here, -1); row !== here.row; row = step(trace, here, -1)) back.push((here.row = row));
  assert.deepEqual(back.slice(0, places.length), places.reverse());
  const idle = scene(trace, { row: 0, now: 0, idle: true });
  assert.equal(trace.c.kind[trace.stepOf(step(trace, idle, 1))], Kind.Timer);
  assert.equal(endOfStep(trace, 0), 1);
});

test("jumps go round", () => {
  const marks = [10, 20].map((time) => ({ time, row: time, text: "" }));
  assert.equal(jump(marks, 10, 10, 1)?.time, 20);
  assert.equal(jump(marks, 20, 20, 1)?.time, 10);
  assert.equal(jump(marks, 10, 10, -1)?.time, 20);
  assert.equal(jump([], 0, 0, 1), undefined);
});

test("the address bar holds a position", () => {
  const position = { run: "0123456789abcdef", row: 12, from: 5, to: 90, scale: "order" as const, full: true };
  assert.deepEqual(readAddress(address(position)), position);
  assert.deepEqual(readAddress("#t=5.2"), { time: 5.2e9 });
  assert.deepEqual(readAddress("#violation"), {});
  assert.deepEqual(readAddress("#row=x&from=9&to=3&scale=none"), {});
});

test("times are as exact as they need to be", () => {
  assert.deepEqual([instant(5.0321e9), instant(5.0321e9, 1e7), instant(0, 1e9)], ["5.032100 s", "5.03 s", "0 s"]);
  assert.deepEqual([span(0), span(1.5e6), span(2.5e8), span(900)], ["0 s", "1.5 ms", "250 ms", "900 ns"]);
  assert.deepEqual([shortName("client12", 8), shortName("client12", 7), shortName("observer", 4)], ["client12", "c12", "obs…"]);
  assert.deepEqual([roundStep(100, 10), roundStep(90, 4), roundStep(1, 5)], [10, 50, 1]);
});

test("a page opens where something went wrong", () => {
  const run = leaderCrash();
  const waits = run.say(Kind.Violation, 60_000, CLIENT, "progress is violated: call 8 waits");
  const trace = run.trace();
  // Nothing led to what waits for ever: the crash and its new leader tell more than the end of the run.
  assert.equal(opening(trace).row, trace.elections[0]!.row);
  // The last row of a run has messages before it as any other.
  const { from, to, row } = broken(trace, trace.violations[0]!);
  assert.ok(row === waits && from < 1.9e7 && to > 6e7, JSON.stringify({ from, to }));
  const caused = leaderCrash();
  const step = caused.say(Kind.Violation, 60_000, N2, "two leaders", caused.say(Kind.Timer, 59_000, N2, "timer Election fires"));
  assert.equal(opening(caused.trace()).row, step);
});

test("of several rows of one instant, a node leads from the one in which it was elected", () => {
  const run = new Run(["n1", "n2"]);
  run.stand(0, 0, 0, "follower", 1);
  run.view(0, 0, { rank: "follower", votes: "0" }, run.say(Kind.Boot, 0, 0, "boots"));
  run.stand(5, 0, 0, "candidate", 2);
  run.view(5, 0, { rank: "candidate", votes: "1" }, run.say(Kind.Timer, 5, 0, "timer Election fires"));
  const vote = run.view(9, 0, { votes: "2" }, run.say(Kind.Timer, 9, 0, "a vote"));
  const elected = run.view(9, 0, { rank: "leader" }, run.say(Kind.Timer, 9, 0, "a vote"));
  run.stand(9, 0, 0, "leader", 2);
  run.view(9, 0, { votes: "4" }, run.say(Kind.Timer, 9, 0, "a vote"));
  const trace = run.trace();
  assert.deepEqual(trace.elections.map(({ row }) => row), [elected]);
  for (const row of [vote, elected, trace.c.rows - 1]) {
    const shown = trace.fields(0, row).find(({ name }) => name === "rank")!.value;
    assert.equal(trace.standing(0, { row, now: 9_000 })?.rank, shown);
  }
});
