// One node's virtual clock, random numbers and standard streams.
"use strict";

const CALL_NS = 1000;
// The shortest wait, as in Go's runtime on Linux. A step also ends once it has lasted this long.
const TICK_NS = 1e6;
// After this many polls that found no input, each further one waits for a tick.
const FREE_POLLS = 100;
const MAX_SPIN_NS = 5e9;
const MAX_YIELDS = 100_000;

/** @typedef {{now: number, wall: bigint, seed?: bigint, input?: string}} Step */
/** @typedef {{output: import("./output.js").Output, endStep(wake: number): Step}} Link */

/** Thrown through the module's stack to end the node. */
class Stop {
  /** @param {"exit" | "spin"} kind @param {string} text */
  constructor(kind, text) {
    this.kind = kind;
    this.text = text;
  }
}

class Machine {
  /** @param {Link} link @param {Step} step */
  constructor(link, step) {
    this.link = link;
    this.state = step.seed ?? 0n;
    // Nodes that seed a generator from the clock must not all get the same seed.
    this.now = step.now + Number(this.random() % 500_000n);
    this.stepStart = step.now;
    this.wallOffset = 0n;
    /** @type {string[]} Bytes, as Latin-1. */
    this.input = [];
    // Each stream's unfinished line, and the length at which it is cut.
    this.stdout = { partial: "", limit: 16 << 20 };
    this.stderr = { partial: "", limit: 1 << 16 };
    this.emptyPolls = 0;
    this.yields = 0;
    /** When the module last waited or looked for input. */
    this.attentiveAt = this.now;
    this.receive(step);
  }

  /** @param {Step} step */
  receive({ now, wall, input }) {
    this.stepStart = now;
    this.now = Math.max(this.now, now);
    this.wallOffset = wall - BigInt(now);
    if (input) this.input.push(input);
  }

  /** SplitMix64. */
  random() {
    let z = (this.state = BigInt.asUintN(64, this.state + 0x9e3779b97f4a7c15n));
    z = BigInt.asUintN(64, (z ^ (z >> 30n)) * 0xbf58476d1ce4e5b9n);
    z = BigInt.asUintN(64, (z ^ (z >> 27n)) * 0x94d049bb133111ebn);
    return z ^ (z >> 31n);
  }

  /** @param {Buffer} target */
  fillRandom(target) {
    const word = Buffer.alloc(8);
    for (let at = 0; at < target.length; at += 8) {
      word.writeBigUInt64LE(this.random());
      word.copy(target, at);
    }
    return target.length;
  }

  /** Go aborts if the monotonic clock reads 0. @param {boolean} isWall */
  clock(isWall) {
    return isWall ? BigInt(this.now) + this.wallOffset : BigInt(this.now + 1);
  }

  /** Charges time for a call that a busy loop may repeat, so that the loop ends. */
  spend() {
    this.now += CALL_NS;
    if (this.now < this.stepStart + TICK_NS) return;
    if (this.input.length > 0 && this.now > this.attentiveAt + MAX_SPIN_NS) {
      throw new Stop("spin", "polled the clock for 5s without reading its input");
    }
    const end = this.now;
    while (this.stepStart < end) this.receive(this.link.endStep(end));
  }

  yield() {
    if (++this.yields > MAX_YIELDS) {
      const hint = "a Go module that calls signal.Notify must keep its symbols, so build it without -ldflags=-s";
      throw new Stop("spin", `called sched_yield in a loop without reading its input; ${hint}`);
    }
    this.spend();
  }

  /** Waits until the deadline, which may be infinite. @param {number} deadline @param {boolean} forInput */
  wait(deadline, forInput) {
    const isPoll = deadline <= this.now;
    if (isPoll) this.spend();
    if (isPoll && !forInput) return;
    this.emptyPolls = isPoll && this.input.length === 0 ? this.emptyPolls + 1 : 0;
    const end = this.emptyPolls > FREE_POLLS ? this.now + TICK_NS : deadline;
    while (this.now < end && !(forInput && this.input.length > 0)) {
      this.receive(this.link.endStep(Math.max(end, this.stepStart + TICK_NS)));
    }
    this.attentiveAt = this.now;
    this.yields = 0;
  }

  /** Returns 0 if there is no input. @param {Buffer} target */
  read(target) {
    if (this.input.length === 0) return 0;
    const count = target.write(this.input[0], "latin1");
    if (count < this.input[0].length) this.input[0] = this.input[0].slice(count);
    else this.input.shift();
    return count;
  }

  /** @param {"stdout" | "stderr"} stream @param {string} text Bytes, as Latin-1. */
  write(stream, text) {
    const state = stream === "stdout" ? this.stdout : this.stderr;
    if (state.partial.length > state.limit) text = `\n${text}`;
    let start = 0;
    for (let end; (end = text.indexOf("\n", start)) >= 0; start = end + 1) {
      this.link.output.print(`${stream} ${state.partial}${text.slice(start, end)}`);
      state.partial = "";
    }
    state.partial += text.slice(start);
  }
}

module.exports = { Machine, Stop };
