// A run by hand: three servers and a client. The leader n1 crashes at 10 ms with an operation under way,
// n2 is elected at 16 ms and answers it.

import type { Scene } from "../src/layout";
import { opening } from "../src/moves";
import type { Trace } from "../src/trace";
import { Flag, Kind } from "../src/unpack";
import { Run } from "./run";

export const [N1, N2, N3, CLIENT] = [0, 1, 2, 3] as const;

export function leaderCrash(title = "The leader crashes"): Run {
  const run = new Run(["n1", "n2", "n3", "client1"], title);
  for (const node of [N1, N2, N3]) run.stand(0, node, 0, node === N1 ? "leader" : "follower", 1);
  run.view(0, N1, { rank: "leader", log: "1..3, 3 committed" }, run.say(Kind.Boot, 0, N1, "boots"));
  // Enough heartbeats that they count as such; none changes anything.
  for (let beat = 0; beat < 60; beat++) {
    const time = 100 + beat * 100;
    const timer = run.say(Kind.Timer, time, N1, "timer Heartbeat fires");
    const sent = [N2, N3].map((to) => run.send(time, N1, to, "AppendEntries", "entries=[]", timer));
    for (const row of sent) run.deliver(time + 50, row);
  }
  const call = run.say(Kind.Call, 9_000, CLIENT, "call 7: put(k1, 1)");
  const first = run.send(9_000, CLIENT, N1, "Request", "put(k1, 1)", call);
  const lost = run.send(9_500, N1, N3, "AppendEntries", "entries=[]");
  run.drop(9_500, lost, "lost");
  run.say(Kind.Fault, 10_000, N1, "crashes");
  run.flag(Flag.Outage);
  run.stand(10_000, N1, 1, "", 0);
  run.facts.faults.push({ kind: "crash", label: "n1", layer: "process", sides: [], from: 1e7, to: null, nodes: [N1] });
  run.drop(10_200, first, "the receiver is down");
  run.flag(Flag.ReceiverDown);
  const timer = run.say(Kind.Timer, 15_000, N2, "timer Election fires");
  run.stand(15_000, N2, 0, "candidate", 2);
  run.view(15_000, N2, { rank: "candidate", current_term: "2" }, timer);
  const votes = [N1, N3].map((to) => run.send(15_000, N2, to, "RequestVote", "term=2", timer));
  run.drop(15_400, votes[0]!, "the receiver is down");
  run.flag(Flag.ReceiverDown);
  const asked = run.deliver(15_500, votes[1]!);
  const reply = run.send(15_500, N3, N2, "VoteReply", "granted", asked);
  const elected = run.deliver(16_000, reply);
  run.stand(16_000, N2, 0, "leader", 2);
  run.view(16_000, N2, { rank: "leader" }, elected);
  const again = run.send(17_000, CLIENT, N2, "Request", "put(k1, 1)", call);
  const got = run.deliver(17_500, again);
  run.say(Kind.Note, 17_500, N2, "Committed up to 4", got);
  const answer = run.send(17_500, N2, CLIENT, "Response", "ok", got);
  const copy = run.duplicate(17_500, answer, "Response");
  run.say(Kind.Reply, 18_000, CLIENT, "call 7 returns ok", run.deliver(18_000, answer));
  run.deliver(18_100, copy);
  run.send(19_000, N2, N3, "AppendEntries", "entries=[]");
  return run;
}

/** How many copies died in it. */
export const DROPPED = 3;

/** The scene with which a page opens. */
export function scene(trace: Trace, more: Partial<Scene> = {}): Scene {
  const { from, to, row } = opening(trace);
  return {
    width: 1000, height: 700, font: 13, from, to, row, now: trace.c.time[row]!, veiled: false, scale: "stretched",
    idle: false, hiddenKinds: new Set(), hiddenNodes: new Set(), ...more,
  };
}
