// Runs the nodes of a simulation as instances of one WASI module, which is compiled once.
//
// A module blocks inside system calls, so each node has a thread, identified by its slot. Only one
// thread runs at a time: after its step, it reads the next one and wakes the thread that it is for.
//
//   out  ready | invalid TEXT            once, after compiling
//   in   SLOT NOW WALL SEED INPUT        a step; a SEED other than `-` replaces the slot's node
//   out  stdout LINE | stderr LINE       any number of these, then one of:
//   out  idle WAKE | exit TEXT | spin TEXT
"use strict";

const { readSync } = require("fs");
const { Worker } = require("worker_threads");
const { run } = require("./calls.js");
const { Machine, Stop } = require("./machine.js");
const { compile } = require("./module.js");
const { Output } = require("./output.js");

const SLOTS = 256;
const SLOT = { unused: 0, waiting: 1, running: 2 };
const MAX_STEP_BYTES = 32 << 20;
const [NEWLINE, SPACE, ZERO] = Buffer.from("\n 0");
const NODES_PER_COLLECTION = 4;
const FLUSH_INTERVAL_MS = 50;
const STEP_HEAD = /^\d+ (\d+) (\d+) (\S+) /;
const REPLACED = Symbol("the slot has a new node");

/**
 * @typedef {object} Shared
 * @property {WebAssembly.Module} compiled
 * @property {Int32Array} slots The state of each slot's thread.
 * @property {Uint8Array} line The current step.
 * @property {SharedArrayBuffer} output
 * @property {Record<string, string>} sources
 */

/** @param {Uint8Array} buffer @param {number} at @param {number} size */
function readSome(buffer, at, size) {
  const count = readSync(0, buffer, at, size, null);
  // The simulator has ended. In a worker, `process.exit` would end only the thread.
  if (count === 0) process.kill(process.pid, "SIGKILL");
  return count;
}

/** @param {Shared} shared @param {number} slot */
function spawn(shared, slot) {
  shared.slots[slot] = SLOT.running;
  // Without its own streams, a worker opens `process.stdout`, which makes the pipe non-blocking.
  const options = { eval: true, stdout: true, stderr: true, workerData: { shared, slot }, resourceLimits: { stackSizeMb: 64 } };
  return new Worker(shared.sources["./boot.js"], options);
}

/** A thread's connection to the simulator. */
class Link {
  /** @param {Shared} shared @param {number} slot */
  constructor(shared, slot) {
    this.shared = shared;
    this.slot = slot;
    this.line = Buffer.from(shared.line.buffer);
    this.output = new Output(shared.output);
  }

  /** Returns when the shared line holds the next step of this slot. */
  awaitTurn() {
    const { line, shared } = this;
    for (let size = 0; size === 0 || line[size - 1] !== NEWLINE; ) size += readSome(line, size, line.length - size);
    let slot = 0;
    for (let at = 0; line[at] !== SPACE; at++) slot = 10 * slot + line[at] - ZERO;
    if (slot === this.slot) return;
    Atomics.store(shared.slots, this.slot, SLOT.waiting);
    if (Atomics.exchange(shared.slots, slot, SLOT.running) === SLOT.unused) spawn(shared, slot);
    else Atomics.notify(shared.slots, slot);
    while (Atomics.wait(shared.slots, this.slot, SLOT.waiting) !== "not-equal");
  }

  /** @returns {import("./machine.js").Step} */
  step() {
    const line = this.line.toString("latin1", 0, this.line.indexOf(NEWLINE) + 1);
    const head = STEP_HEAD.exec(line) ?? [""];
    const input = line.slice(head[0].length);
    return {
      now: Number(head[1]),
      wall: BigInt(head[2]),
      seed: head[3] === "-" ? undefined : BigInt(head[3]),
      input: input.length > 1 ? input : undefined,
    };
  }

  /** @param {number} wake */
  endStep(wake) {
    this.output.print(`idle ${wake < 2 ** 63 ? BigInt(wake) : "-"}`);
    this.output.flush();
    this.awaitTurn();
    const step = this.step();
    if (step.seed !== undefined) throw REPLACED;
    return step;
  }
}

/** Reports why a node ended. @param {unknown} error @param {Machine} machine */
function report(error, machine) {
  if (!(error instanceof Stop)) {
    const frames = error instanceof Error ? (error.stack ?? "").split("\n").slice(1) : [];
    const own = frames.filter((frame) => frame.includes("wasm://"));
    machine.write("stderr", own.map((frame) => `\n${frame.replace(/ \(wasm:.*/, "")}`).join(""));
  }
  machine.write("stderr", "\n");
  const cause = error instanceof Error ? error.message.replace(/\s+/g, " ") : "an uncaught exception";
  machine.link.output.print(error instanceof Stop ? `${error.kind} ${error.text}` : `exit trapped: ${cause}`);
  machine.link.output.flush();
}

/** Runs one node after another. @param {Shared} shared @param {number} slot */
function serve(shared, slot) {
  const link = new Link(shared, slot);
  if (shared.line[0] === 0) link.awaitTurn();
  for (let nodes = 1; ; nodes++) {
    // Left to itself, the collector keeps the memories of dozens of earlier nodes in each thread.
    if (nodes % NODES_PER_COLLECTION === 0) globalThis.gc?.();
    const machine = new Machine(link, link.step());
    try {
      run(shared.compiled, machine);
    } catch (error) {
      if (error === REPLACED) continue;
      report(error, machine);
      link.awaitTurn();
    }
  }
}

/** @param {Record<string, string>} sources @param {Buffer<ArrayBuffer>} bytes */
function start(sources, bytes) {
  const output = new Output();
  let compiled;
  try {
    compiled = compile(bytes);
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error);
    output.print(`invalid ${text.replace("WebAssembly.Module():", "it is not valid WebAssembly:")}`);
    return output.flush();
  }
  output.print("ready");
  output.flush();
  setInterval(() => output.flush(), FLUSH_INTERVAL_MS).unref();
  const slots = new Int32Array(new SharedArrayBuffer(4 * SLOTS));
  const line = new Uint8Array(new SharedArrayBuffer(MAX_STEP_BYTES));
  spawn({ compiled, slots, line, output: output.memory, sources }, 0);
}

module.exports = { serve, start };
