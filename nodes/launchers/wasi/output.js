// Buffers the lines for the simulator. Writing each log line at once would wake the simulator several
// times per step. The buffer is shared, so the main thread can deliver the log of a step that hangs.
"use strict";

const { writeSync } = require("fs");

const HEADER_BYTES = 8;
const CAPACITY = 1 << 16;
const [LOCK, SIZE] = [0, 1];

/** @param {Buffer} bytes @param {number} size */
function writeAll(bytes, size = bytes.length) {
  for (let at = 0; at < size; ) at += writeSync(1, bytes, at, size - at);
}

class Output {
  /** @param {SharedArrayBuffer} memory That of another thread's `Output`. */
  constructor(memory = new SharedArrayBuffer(HEADER_BYTES + CAPACITY)) {
    this.memory = memory;
    this.header = new Int32Array(memory, 0, 2);
    this.bytes = Buffer.from(memory, HEADER_BYTES);
  }

  /** @param {string} line Bytes, as Latin-1. */
  print(line) {
    const text = `${line}\n`;
    this.lock();
    if (this.header[SIZE] + text.length > CAPACITY) this.drain();
    if (text.length > CAPACITY) writeAll(Buffer.from(text, "latin1"));
    else this.header[SIZE] += this.bytes.write(text, this.header[SIZE], "latin1");
    Atomics.store(this.header, LOCK, 0);
  }

  flush() {
    this.lock();
    this.drain();
    Atomics.store(this.header, LOCK, 0);
  }

  /** Contention is rare, so a waiter sleeps briefly and needs no notification. @private */
  lock() {
    while (Atomics.exchange(this.header, LOCK, 1)) Atomics.wait(this.header, LOCK, 1, 0.1);
  }

  /** @private */
  drain() {
    writeAll(this.bytes, this.header[SIZE]);
    this.header[SIZE] = 0;
  }
}

module.exports = { Output };
