// Checks and compiles a WASI module.
"use strict";

const SECTION = { custom: 0, table: 4, memory: 5, code: 10 };
const FUNCTION_NAMES = 1;
// Go waits for signals in a goroutine that never blocks, so `signal.Notify` stops it from reading
// stdin. No signal is ever delivered, so these functions are replaced with empty ones.
const GO_SIGNAL_LOOPS = ["os_signal.loop", "os_signal.signalWaitUntilIdle"];
// A Go function without locals that pops its return address and returns.
const GO_RETURN = [0, 0x23, 0, 0x41, 8, 0x6a, 0x24, 0, 0x41, 0, 0x0f];
const [NOP, END] = [0x01, 0x0b];

/** Reads the integers and length-prefixed parts of the binary format. */
class Reader {
  /** @param {Buffer} bytes */
  constructor(bytes) {
    this.bytes = bytes;
    this.at = 0;
  }

  number() {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }

  part() {
    const size = this.number();
    return new Reader(this.bytes.subarray(this.at, (this.at += size)));
  }

  /** @returns {[number, Reader][]} */
  sections() {
    /** @type {[number, Reader][]} */
    const all = [];
    while (this.at < this.bytes.length) all.push([this.number(), this.part()]);
    return all;
  }
}

/**
 * Returns the indexes of the functions with these names.
 * @param {[number, Reader][]} sections @param {string[]} wanted
 */
function findFunctions(sections, wanted) {
  const custom = sections.find(([id, body]) => id === SECTION.custom && String(body.part().bytes) === "name");
  const names = custom?.[1].sections().find(([id]) => id === FUNCTION_NAMES)?.[1];
  const found = [];
  for (let left = names?.number() ?? 0; names && left > 0; left--) {
    const index = names.number();
    if (wanted.includes(String(names.part().bytes))) found.push(index);
  }
  return found;
}

/** @param {WebAssembly.Module} compiled @param {[number, Reader][]} sections */
function checkInterface(compiled, sections) {
  for (const { module, name, kind } of WebAssembly.Module.imports(compiled)) {
    if (module === "gojs") throw new Error("it was built with GOOS=js; use GOOS=wasip1");
    if (module !== "wasi_snapshot_preview1" || kind !== "function") {
      throw new Error(`it imports \`${module}.${name}\`, which is not part of WASI preview 1 without threads`);
    }
  }
  const exports = WebAssembly.Module.exports(compiled).map(({ name, kind }) => `${kind} ${name}`);
  if (!exports.includes("function _start") || !exports.includes("memory memory")) {
    throw new Error("it is not a WASI command, which exports `_start` and `memory`");
  }
  // The engine limits the size of each memory and table, but not their number.
  if (sections.some(([id, body]) => (id === SECTION.memory || id === SECTION.table) && body.number() > 1)) {
    throw new Error("it has more than one memory or table");
  }
}

/**
 * Throws an error with a message for the user if the module cannot run as a node.
 * @param {Buffer<ArrayBuffer>} bytes
 */
function compile(bytes) {
  if (bytes[6] === 1) throw new Error("it is a WebAssembly component; build it for WASI preview 1 (wasip1)");
  const compiled = new WebAssembly.Module(bytes);
  const sections = new Reader(bytes.subarray(8)).sections();
  checkInterface(compiled, sections);
  const loops = findFunctions(sections, GO_SIGNAL_LOOPS);
  const code = sections.find(([id]) => id === SECTION.code)?.[1];
  if (!code || loops.length === 0) return compiled;
  const first = WebAssembly.Module.imports(compiled).length;
  const bodies = Array.from({ length: code.number() }, () => code.part().bytes);
  for (const index of loops) {
    const body = bodies[index - first];
    body.fill(NOP).set(GO_RETURN);
    body[body.length - 1] = END;
  }
  return new WebAssembly.Module(bytes);
}

module.exports = { compile };
