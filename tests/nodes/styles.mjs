// An ID generator in each style of Node.js I/O. NODE_STYLE selects one.
// Every ID contains clock readings and random numbers, and every reply is delayed by 20 ms.
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { readSync } from "node:fs";
import { createInterface } from "node:readline";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";

const DELAY = 20;

function answer(line) {
  const { src, dest, body } = JSON.parse(line);
  const clocks = [Date.now(), new Date(), performance.now(), process.hrtime.bigint()];
  const id = [clocks, Math.random(), randomUUID(), randomInt(9), randomBytes(4)[0], process.pid].join();
  console.log(JSON.stringify({ src: dest, dest: src, body: { type: `${body.type}_ok`, in_reply_to: body.msg_id, id } }));
}

const styles = {
  readline() {
    createInterface({ input: process.stdin }).on("line", (line) => setTimeout(answer, DELAY, line));
  },
  data() {
    process.stdin.on("data", (line) => {
      const timer = setInterval(() => (clearInterval(timer), answer(line)), DELAY);
    });
  },
  async iterator() {
    for await (const line of createInterface({ input: process.stdin })) {
      await sleep(DELAY);
      await nextTurn();
      await nextTurn();
      answer(line);
    }
  },
  sync() {
    for (const buffer = Buffer.alloc(4096); ; ) answer(buffer.subarray(0, readSync(0, buffer)));
  },
  threads() {
    new Worker("", { eval: true });
    this.readline();
  },
};
await styles[process.env.NODE_STYLE]();
