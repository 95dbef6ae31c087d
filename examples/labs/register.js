#!/usr/bin/env node
// Replicated registers with the ABD algorithm. Each operation awaits two majorities.
"use strict";

const { randomUUID } = require("node:crypto");
const readline = require("node:readline");

/** @typedef {Record<string, any>} Payload */
/** @typedef {{ counter: number, writer: string, value: number | null }} Version */
const RETRY_MS = 100;
const INITIAL = { counter: 0, writer: "", value: null };

let id = "";
/** @type {string[]} */
let nodes = [];
/** @type {Map<number, Version>} */
let versions = new Map();
/** @type {Map<string, (src: string, version: Version) => void>} */
const calls = new Map();

/** @param {string} dest @param {Payload} body */
const send = (dest, body) => process.stdout.write(`${JSON.stringify({ src: id, dest, body })}\n`);
/** @param {string} dest @param {Payload} request @param {Payload} [fields] */
const reply = (dest, request, fields) => send(dest, { type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields });
/** @param {Version} a @param {Version} b */
const newer = (a, b) => (b.counter > a.counter || (b.counter === a.counter && b.writer > a.writer) ? b : a);

/** Offers a version to all nodes, and returns the newest that a majority has. @param {number} key @param {Version} version @returns {Promise<Version>} */
function exchange(key, version) {
  const call = randomUUID();
  const replies = new Map();
  const transmit = () => nodes.filter((node) => !replies.has(node)).forEach((node) => send(node, { type: "offer", call, key, version }));
  const timer = setInterval(transmit, RETRY_MS);
  transmit();
  return new Promise((resolve) => {
    calls.set(call, (src, theirs) => {
      if (replies.set(src, theirs).size <= nodes.length / 2) return;
      clearInterval(timer);
      calls.delete(call);
      resolve([...replies.values()].reduce(newer));
    });
  });
}

/** @type {Record<string, (src: string, body: Payload) => unknown>} */
const handlers = {
  init(src, body) {
    ({ node_id: id, node_ids: nodes } = body);
    reply(src, body);
    send("rehearsal", { type: "load" });
  },
  load_ok: (_src, body) => (versions = new Map(body.values)),
  async read(src, body) {
    const newest = await exchange(body.key, INITIAL);
    await exchange(body.key, newest); // No later read may return an older version.
    reply(src, body, { value: newest.value });
  },
  async write(src, body) {
    const { counter } = await exchange(body.key, INITIAL);
    await exchange(body.key, { counter: counter + 1, writer: randomUUID(), value: body.value });
    reply(src, body);
  },
  cas: (src, body) => reply(src, body, { type: "error", code: 10, text: "compare-and-set needs consensus" }),
  offer(src, { call, key, version }) {
    const current = versions.get(key) ?? INITIAL;
    if (newer(current, version) !== current) {
      versions.set(key, version);
      send("rehearsal", { type: "append", value: [key, version] });
    }
    send(src, { type: "ack", call, version: newer(current, version) });
  },
  ack: (src, { call, version }) => calls.get(call)?.(src, version),
};

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  handlers[body.type](src, body);
});
