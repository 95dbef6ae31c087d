// Right and wrong programs for the labs' tests.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import type { Language } from "../src/lab/messages";
import { root } from "./site";

export interface Program {
  name: string;
  lab: string;
  language: Language;
  text: string;
}

/** Reads a file of the repository, whose name gives the lab, and applies replacements that must match. */
export function program(name: string, file: string, ...replacements: [string, string][]): Program {
  let text = readFileSync(join(root, file), "utf8");
  for (const [old, replacement] of replacements) {
    assert.ok(text.includes(old), `${file} lacks ${old}`);
    text = text.replace(old, () => replacement);
  }
  const language = file.endsWith(".py") ? "python" : "javascript";
  return { name: `${language}: ${name}`, lab: `${/register|raft/.exec(file)?.[0] ?? "broadcast"}-lab`, language, text };
}

const [PYTHON, JAVASCRIPT] = ["scenarios/exercises/broadcast_starter.py", "scenarios/exercises/broadcast_starter.js"];
const ON_GOSSIP = { python: 'self.messages.update(body["messages"])', javascript: "for (const message of body.messages) this.messages.add(message);" };

/** The broadcast starters, with a statement that runs when a node gets its first gossip. */
export const python = (statement: string): Program => program(statement, PYTHON, [ON_GOSSIP.python, `${statement}\n        ${ON_GOSSIP.python}`]);
export const javascript = (statement: string): Program => program(statement, JAVASCRIPT, [ON_GOSSIP.javascript, `${statement}\n${ON_GOSSIP.javascript}`]);

export const RIGHT = ["broadcast.mjs", "broadcast.py", "register.js", "register.py", "raft.js", "raft.py"].map((file) => program(file, `examples/labs/${file}`));

export const STARTERS = ["broadcast", "register", "raft"].flatMap((lab) => ["js", "py"].map((end) => program(`the ${lab} starter`, `scenarios/exercises/${lab}_starter.${end}`)));

export const WRONG = [
  program("broadcast gives up", "examples/labs/broadcast.mjs", ["for (;;)", "for (let tries = 0; tries < 16; tries++)"]),
  program("a read stores nothing", "examples/labs/register.js", ["await exchange(body.key, newest);", ""]),
  program("registers are not durable", "examples/labs/register.py", ["self.store([key, version])", "pass"]),
  program("the log is not durable", "examples/labs/raft.js", ["body.values.forEach(restore);", ""]),
  program("a node votes twice", "examples/labs/raft.py", [" and self.voted_for in (None, src)", ""]),
];

/** Programs that fail as processes, and the start of the reason. */
export const BROKEN: [Program, RegExp][] = [
  [javascript("self.id;"), /exited with code 1[^]*stderr: ReferenceError: self is not defined\nstderr: +at node.js:\d\d/],
  [javascript('void Promise.reject(new Error("late"));'), /exited with code 1[^]*stderr: Error: late/],
  [javascript("let = = 1;"), /exited with code 1[^]*stderr: SyntaxError: .* in line \d\d/],
  [javascript("process.exit(7);"), /exited with code 7/],
  [javascript("console.log({ debug: [1] });"), /not a JSON object .*: \{ debug: \[ 1 \] \}/],
  [javascript('for (;;) this.send("n1", "spam");'), /printed over 50000 lines/],
  [javascript('new (require("worker_threads").Worker)("", { eval: true });'), /is not repeatable: it uses threads/],
  [python("1 / 0"), /exited with code 1[^]*node.py", line \d\d[^]*stderr: ZeroDivisionError/],
  [python("def"), /exited with code 1[^]*stderr: SyntaxError/],
  [python("sys.exit(7)"), /exited with code 7/],
  [python("self.on_gossip(src, body)"), /exited with code 1[^]*stderr: RecursionError/],
  [python('print("debug")'), /not a JSON object .*: debug/],
  [python("import threading; threading.Timer(1, print).start()"), /is not repeatable: it uses threads/],
  [python("import multiprocessing; multiprocessing.Process(target=print).start()"), /is not repeatable: it uses other processes/],
  [python("import signal; signal.alarm(1)"), /is not repeatable: it uses signal timers/],
];

/** Programs that may work natively but need more than a browser has. */
export const REFUSED: [Program, string][] = [
  [javascript('require("lodash");'), "uses the module lodash"],
  [javascript('try { require("fs").writeFileSync("state", ""); } catch {}'), "uses fs.writeFileSync"],
  [javascript('require("fs").readSync(0, Buffer.alloc(9));'), "uses fs.readSync"],
  [python("import numpy"), "imports numpy"],
  [python('open("state", "w")'), "writes the file state"],
  [python("import socket; socket.socket()"), "uses sockets"],
  [program("lockstep", PYTHON, ['self.reply(init["src"], init["body"])', 'self.reply(init["src"], init["body"], lockstep=True)']), "uses the lockstep extension"],
];

/** Every style of input and timers that the launchers support. Replies contain clocks, random numbers and the order of a set. */
export const STYLES = [
  ...["readline", "data", "iterator"].map((style) => program(style, "tests/nodes/styles.mjs", ["process.env.NODE_STYLE", `"${style}"`], [", id }", ", id, messages: [] }"])),
  ...["loop", "bytes", "fileinput", "poll", "selector", "executor", "pipes", "callback"].map((style) =>
    program(style, "tests/nodes/styles.py", ['os.environ["NODE_STYLE"]', `"${style}"`], ['"id": unique', '"id": unique, "messages": []'], ["datetime.datetime.now()", "str(datetime.datetime.now())"]),
  ),
];
