// What the replay shows of a particular system: landmarks, summary tables, durable logs and terms.

import assert from "node:assert/strict";
import { test } from "node:test";

import { cluster } from "../src/cluster";
import { controls } from "../src/controls";
import { state } from "../src/detail";
import { diagram } from "../src/diagram";
import { syncedFields } from "../src/durable";
import { violatedProperty } from "../src/labels";
import { help, landmarks } from "../src/landmarks";
import { layOut, type Scene } from "../src/layout";
import { story } from "../src/story";
import { summary } from "../src/summary";
import { Health, type Fault, type Trace } from "../src/trace";
import { Flag, Kind } from "../src/unpack";
import { Run } from "./run";
import { leaderCrash, scene } from "./samples";

function atEnd(run: Run): [Trace, Scene] {
  const trace = run.trace();
  return [trace, scene(trace, { from: 0, to: trace.end + 1, row: run.rows - 1, now: trace.end })];
}

function crash(run: Run, time: number, node: number, flags = 0): Run {
  run.say(Kind.Fault, time, node, "crashes");
  run.flag(Flag.Outage | flags);
  run.stand(time, node, Health.Down, "", 0);
  return run;
}

function commits(run: Run): number[] {
  return landmarks(run.trace()).find(({ name }) => name === "commit")?.marks.map(({ row }) => row) ?? [];
}

function bands(layer: Fault["layer"], sides: number[][]): string[] {
  const run = leaderCrash();
  run.facts.faults.push({ kind: "restart", label: "a | b | c", layer, sides, from: 0, to: null, nodes: [0, 1] });
  const [trace, end] = atEnd(run);
  return diagram(trace, layOut(trace, end)).match(/band-\d/g) ?? [];
}

function tableRows(run: Run): string[] {
  return summary(...atEnd(run)).split("</tr>").slice(0, -1).map((row) => row.split(/<[^>]*>/).filter(Boolean).join("|"));
}

test("only landmarks that occur have a button and a key", () => {
  const committed = leaderCrash();
  committed.view(20_000, 0, { log: "1..4, 4 committed" });
  assert.deepEqual(landmarks(committed.trace()).map(({ key, name }) => `${key} ${name}`), ["F fault", "E election", "C commit"]);
  const run = new Run(["n1"]);
  run.view(0, 0, { "landmark::checkpoint": "0" });
  run.stand(1, 0, Health.Up, "leader", 0);
  assert.doesNotMatch(controls(run.trace()) + help(run.trace()), /fault|election|commit|checkpoint/i);
});

test("a declared landmark marks changes, but not values restored by a restart or a failover", () => {
  const run = new Run(["n1", "n2"]);
  const show = (node: number, value: string | null, cause = -1): number => run.view(run.rows, node, { "landmark::checkpoint": value }, cause);
  show(0, "0");
  const first = show(0, "1");
  show(0, "1", run.say(Kind.Boot, run.rows, 0, "restarts"));
  show(0, null);
  show(1, "1");
  const second = show(1, "2");
  show(0, "2");
  const [{ key, marks }] = landmarks(run.trace());
  assert.deepEqual([key, ...marks.map(({ row }) => row)], ["C", first, second]);
});

test("declared names stay text and cannot take over another control", () => {
  const run = new Run(["n1"]);
  for (const value of ["<b>", "<b>2"]) run.view(0, 0, { "landmark::play": value, 'landmark::"><b>': value, "job::<b>": value });
  assert.equal(landmarks(run.trace())[0].key, "");
  const html = controls(run.trace()) + summary(...atEnd(run));
  assert.equal(html.split('data-does="play"').length, 2);
  assert.doesNotMatch(html, /<b>/);
});

test("summary tables show running nodes' values, and no stale ones", () => {
  const run = new Run(["n1", "n2", "coordinator1", "sink1"]);
  run.view(0, 0, { "worker::records": "5", "bytes/s": "9" });
  run.view(0, 1, { "worker::records": "7" });
  run.view(0, 2, { "job::status": "running" });
  run.view(0, 3, { "job::results": "3" });
  assert.deepEqual(tableRows(run), ["job|status|results", "running|3", "worker|records", "n1|5", "n2|7"]);
  assert.deepEqual(state(run.trace(), 0, 3, 0).match(/records|bytes\/s/g), ["bytes/s"]);
  crash(crash(run, 1, 1), 2, 2);
  assert.deepEqual(tableRows(run), ["job|status|results", "–|3", "worker|records", "n1|5", "n2|down"]);
  assert.equal(summary(...atEnd(leaderCrash())), "");
});

/** A server that appends an entry (`a`), completes a sync (`s`) or fails one (`f`), in this order. */
function server(steps: string): Run {
  const run = new Run(["n1"]);
  const appends: number[] = [];
  let [synced, syncing] = [0, 0];
  for (const step of steps) {
    if (step === "a") {
      appends.push(run.say(Kind.Timer, run.rows, 0, "timer Append fires"));
      run.view(run.rows, 0, { rank: "leader", log: `1..${appends.length}, 0 committed`, entries: "of term 2" }, appends.at(-1));
    } else {
      run.say(Kind.Sync, run.rows, 0, "", appends[synced]);
      if (step === "f") run.flag(Flag.Failed);
      synced = syncing;
    }
    if (synced === syncing) syncing = appends.length;
  }
  return run;
}

const entries = (run: Run): number => cluster(...atEnd(run), 400, 0).split('class="cell ').length - 1;

test("a crashed server shows its synced entries only", () => {
  const lossy = Flag.LosesWrites;
  assert.equal(entries(crash(server("asas"), 99, 0)), 2);
  assert.equal(entries(crash(server("asa"), 99, 0, lossy)), 1);
  assert.equal(entries(crash(server("aas"), 99, 0, lossy)), 1, "entry 2 was written during the sync");
  assert.equal(entries(crash(server("aaasas"), 99, 0, lossy)), 3, "the second sync covers entries 2 and 3");
  assert.equal(entries(crash(server("asaf"), 99, 0)), 1, "the sync of entry 2 failed");
  assert.equal(entries(crash(server("aa"), 99, 0)), 0, "the log is in memory only");
});

test("a crashed server that is far behind shows where its log ends", () => {
  const run = crash(server("as"), 99, 0);
  run.facts.nodes.push({ name: "n2", role: "n" });
  run.view(100, 1, { log: "1..500, 500 committed", entries: "of term 3" });
  assert.match(cluster(...atEnd(run), 400, 0), />ends at index 1</);
  assert.equal(entries(run), 14);
});

test("a wiped disk shows no log", () => {
  const run = crash(server("as"), 99, 0);
  const wipe = run.say(Kind.Fault, 100, 0, "has its disk wiped, with 1 record");
  run.flag(Flag.Outage | Flag.DamagesDisk);
  assert.notDeepEqual(syncedFields(run.trace(), 0, wipe - 1), []);
  assert.equal(entries(run), 0);
});

test("the protocol's own word replaces epoch", () => {
  const run = server("as");
  run.stand(0, 0, Health.Up, "leader", 2);
  const [trace, end] = atEnd(run);
  const text = (cluster(trace, end, 400, 0) + state(trace, 0, end.row, end.now)).replaceAll(/<[^>]*>/g, " ");
  assert.match(text, /n1 is leader, term 2/);
  assert.doesNotMatch(text, /epoch|rank/);
});

test("a message's label shows what it carries", () => {
  const run = new Run(["n1", "proposer2"]);
  const promise = "Promise k0 1.proposer2 accepted=1@1.proposer1";
  run.deliver(20, run.send(10, 0, 1, "Promise", promise));
  const [trace, end] = atEnd(run);
  assert.ok(diagram(trace, layOut(trace, end)).includes(`>${promise}<`));
});

test("the class of a fault depends on its flags, and not on its text", () => {
  const run = new Run(["n1"]);
  for (const flags of [Flag.Outage, Flag.Ends, 0]) {
    run.say(Kind.Fault, run.rows, 0, "crashes");
    run.flag(flags);
  }
  assert.deepEqual(story(run.trace(), 0, 1e9, 9).map(({ kind }) => kind), ["harm", "heals", "strain"]);
});

test("commits are the advances of a log's commit index, or else events of such a type", () => {
  const run = new Run(["n1"]);
  run.say(Kind.Note, 0, 0, "Polled committed=3");
  const decided = run.say(Kind.Note, 1, 0, "Decided(7, Abort)");
  assert.deepEqual(commits(run), [decided]);
  const rows = ["1..3, 2 committed", "1..4, 2 committed", "1..4, 4 committed"].map((log) => run.view(run.rows, 0, { log }));
  assert.deepEqual(commits(run), [rows[2]]);
});

test("a band depends on the layer and the sides of its fault, and not on its text", () => {
  assert.deepEqual(bands("process", []), []);
  assert.deepEqual(bands("cluster", []), ["band-0"]);
  assert.deepEqual(bands("cluster", [[0], [1]]), ["band-0", "band-1"]);
});

test("a violation is labelled with its property in any wording", () => {
  const run = new Run(["n1"]);
  run.facts.expected_violations.push("one_leader");
  assert.equal(violatedProperty(run.trace(), "violation of one_leader: two lead"), "one_leader");
});
