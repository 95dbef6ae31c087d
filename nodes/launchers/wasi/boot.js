// The script on the command line of `node`. The launcher's other files are too long for a command
// line on Windows, so they arrive on stdin as a JSON object, followed by the module. Each of the two
// is preceded by its size, in 12 digits.
"use strict";

const { readSync } = require("fs");
const { isMainThread, workerData } = require("worker_threads");

/** @param {number} size */
function read(size) {
  const bytes = Buffer.alloc(size);
  for (let at = 0; at < size; ) at += readSync(0, bytes, at, size - at, null) || process.exit(1);
  return bytes;
}

const readPart = () => read(Number(String(read(12))));
/** @type {Record<string, string>} */
const sources = isMainThread ? JSON.parse(String(readPart())) : workerData.shared.sources;
/** @type {Record<string, {exports?: unknown}>} */
const loaded = {};

/** @param {string} name @returns {any} */
function load(name) {
  if (!(name in sources)) return require(name);
  if (!(name in loaded)) new Function("require", "module", sources[name])(load, (loaded[name] = {}));
  return loaded[name].exports;
}

if (isMainThread) load("./main.js").start(sources, readPart());
else load("./main.js").serve(workerData.shared, workerData.slot);
