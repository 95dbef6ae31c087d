import assert from "node:assert/strict";
import { test } from "node:test";

import { cluster } from "../src/cluster";
import { controls, filters } from "../src/controls";
import { happened, state } from "../src/detail";
import { cone, cursor, diagram } from "../src/diagram";
import { layOut, pick, SCALES, type Scene } from "../src/layout";
import { brush, overview } from "../src/overview";
import { Kind } from "../src/unpack";
import { Run } from "./run";
import { CLIENT, DROPPED, leaderCrash, N2, scene } from "./samples";

const crosses = (svg: string) => Number(/data-count="(\d+)"/.exec(svg)?.[1] ?? 0);

test("summed over windows, every lost message has one cross", () => {
  const trace = leaderCrash().trace();
  for (const scale of SCALES) {
    for (const windows of [1, 2, 7, 100]) {
      let sum = 0;
      for (let window = 0; window < windows; window++) {
        const [from, to] = [window, window + 1].map((edge) => ((trace.end + 1) * edge) / windows) as [number, number];
        const svg = diagram(trace, layOut(trace, scene(trace, { from, to, scale, idle: true })));
        const drawn = (/crosses"[^>]* d="([^"]*)"/.exec(svg)?.[1] ?? "").split("z").length - 1;
        assert.equal(drawn, crosses(svg));
        sum += drawn;
      }
      assert.equal(sum, DROPPED);
    }
  }
});

test("messages that changed nothing are hidden until one asks for them", () => {
  const trace = leaderCrash().trace();
  const all = (more: Partial<Scene>) => layOut(trace, scene(trace, { from: 0, to: trace.end + 1, ...more })).lines.length;
  assert.equal(trace.c.copies, 129);
  // The heartbeat that was lost, and the one still under way, stay.
  assert.equal(all({ idle: true }) - all({ idle: false }), 120);
  const kind = trace.c.messages.indexOf("Request");
  assert.equal(all({ idle: true }) - all({ idle: true, hiddenKinds: new Set([kind]) }), 2);
  assert.equal(all({ idle: true }) - all({ idle: true, hiddenNodes: new Set([CLIENT]) }), 4);
});

test("the first picture tells of the crash and of the new leader", () => {
  const trace = leaderCrash().trace();
  const layout = layOut(trace, scene(trace));
  const svg = diagram(trace, layout) + cursor(trace, layout);
  for (const told of ["n1 crashes", "n2 is candidate 2", "n2 is leader 2", "RequestVote", "receiver down"]) {
    assert.ok(svg.includes(told), told);
  }
  assert.match(svg, /class="crash"/);
});

test("colours are those of epochs, or else of kinds of messages", () => {
  const colours = (run: ReturnType<typeof leaderCrash>) => {
    const trace = run.trace();
    const drawn = diagram(trace, layOut(trace, scene(trace, { from: 8e6, to: trace.end + 1 })));
    return new Set([...drawn.matchAll(/message loud ?(epoch-\d)?"/g)].map(([, colour]) => colour ?? "none"));
  };
  assert.deepEqual([...colours(leaderCrash())], ["none"]);
  const plain = leaderCrash();
  plain.facts.standings = [];
  assert.ok(colours(plain).size > 2 && !colours(plain).has("none"));
});

test("later steps never stand above earlier ones", () => {
  const trace = leaderCrash().trace();
  for (const scale of SCALES) {
    const layout = layOut(trace, scene(trace, { from: 0, to: trace.end + 1, scale, idle: true }));
    let last = -Infinity;
    for (let row = 0; row < trace.c.rows; row++) {
      if (trace.stepOf(row) !== row) continue;
      assert.ok(layout.yOfRow(row) >= last - 1e-6, `${scale} ${row}`);
      last = layout.yOfRow(row);
    }
    for (const line of layout.lines) assert.ok(line.y2 >= line.y1 - 1e-6);
    const y = layout.yOfTime(1.2e7);
    assert.ok(Math.abs(layout.yOfTime(layout.timeAt(y)) - y) < (scale === "order" ? 50 : 1), scale);
  }
});

test("the mouse finds messages, and their causes are marked", () => {
  const trace = leaderCrash().trace();
  const layout = layOut(trace, scene(trace));
  const line = layout.lines.find((line) => trace.c.messages[trace.c.message[line.copy]!] === "VoteReply")!;
  const copy = pick(layout, (line.x1 + line.x2) / 2, (line.y1 + line.y2) / 2);
  assert.equal(copy, line.copy);
  assert.equal(pick(layout, -100, -100), -1);
  const marked = cone(trace, layout, trace.c.ended[copy]!);
  const lines = (which: string) => (new RegExp(`cone ${which}" d="([^"]*)"`).exec(marked)?.[1] ?? "").split("M").length - 1;
  assert.deepEqual([lines("before"), lines("now"), lines("after")], [1, 1, 0]);
});

test("nothing from a scenario becomes markup", () => {
  const evil = '<script>alert("1")</script>';
  const run = leaderCrash(evil);
  run.facts.nodes.forEach((node) => (node.name = evil));
  run.facts.faults.push({ kind: evil, label: `${evil} | ${evil}`, layer: "cluster", sides: [[0], [1]], from: 0, to: null, nodes: [0, 1] });
  run.facts.ranks.forEach((rank) => (rank.name = evil));
  run.say(10, 20_000, N2, `${evil} committed`);
  run.send(20_000, N2, CLIENT, evil, evil);
  run.view(20_001, N2, { [evil]: evil });
  const trace = run.trace();
  const all = scene(trace, { from: 0, to: trace.end + 1, row: trace.c.rows - 1, now: trace.end, idle: true });
  const layout = layOut(trace, all);
  const texts = [
    diagram(trace, layout), cursor(trace, layout), cluster(trace, all, 400, N2), overview(trace, 900, 80, 12),
    controls(trace), filters(trace, false, new Set(), new Set()), happened(trace, trace.c.rows - 1),
    happened(trace, trace.c.rows - 2), state(trace, N2, trace.c.rows - 1, trace.end), brush(trace, 0, 1, 0, 9, 9),
  ];
  for (const text of texts) assert.doesNotMatch(text, /<script|alert\("/);
  assert.ok(texts[0]!.includes("&lt;script&gt;"));
});

test("no name is written over another, however many nodes there are", () => {
  for (const many of [3, 5, 7, 9, 12, 20, 60]) {
    const run = new Run([...Array.from({ length: many }, (_, node) => `n${node + 1}`), "client1", "client2"]);
    for (let node = 0; node < many; node++) run.stand(0, node, node === 1 ? 1 : 0, node === 2 ? "leader" : "follower", 2);
    run.say(Kind.Note, 5, 0, "a row");
    const trace = run.trace();
    const all = scene(trace, { from: 0, to: trace.end + 1, row: 0, now: 5_000 });
    const texts = (svg: string, kind: string) =>
      [...svg.matchAll(new RegExp(`class="${kind}" x="([^"]*)" y="([^"]*)"(?: font-size="([^"]*)")?>([^<]*)`, "g"))].map(([, x, y, size, text]) => {
        const half = (text!.length * Number(size ?? all.font) * 0.45) / 2;
        return { text: text!, left: Number(x) - half, right: Number(x) + half, y: Number(y) };
      });
    for (const found of [texts(cluster(trace, all, 330, 0), "below"), texts(diagram(trace, layOut(trace, all)), "node")]) {
      assert.ok(found.some(({ text }) => text.startsWith("n3")), `${many}: who leads has a name`);
      for (const a of found) {
        const under = found.find((b) => b !== a && a.left < b.right && b.left < a.right && Math.abs(a.y - b.y) < all.font * 0.8);
        assert.equal(under, undefined, `${many}: ${a.text} and ${under?.text}`);
      }
    }
  }
});

test("messages can be chosen by kind, with how many there are of each", () => {
  const trace = leaderCrash().trace();
  const small = filters(trace, false, new Set(), new Set()).matchAll(/>([^<>]+) <small>([^<]*)</g);
  assert.deepEqual(Object.fromEntries([...small].map(([, kind, many]) => [kind, many])), {
    AppendEntries: "122", Request: "2", RequestVote: "2", VoteReply: "1", Response: "2",
  });
});

test("the time of the cursor covers no word beside it", () => {
  const run = leaderCrash();
  run.say(Kind.Violation, 29_999_999, CLIENT, "progress is violated");
  const trace = run.trace();
  const now = trace.end;
  const row = trace.c.rows - 1;
  for (const long of [2e3, 1e6, 1e9]) {
    const svg = cursor(trace, layOut(trace, scene(trace, { from: now - long, to: now + long / 9, row, now })));
    const tag = Number(/cursor-tag" x="1" y="[^"]*" width="([^"]*)"/.exec(svg)![1]);
    const told = Number(/class="event violation".*?<text x="([^"]*)"/.exec(svg)![1]);
    assert.ok(told > tag + 1, `${told} ${tag}`);
  }
});
