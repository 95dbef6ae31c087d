#!/usr/bin/env node
// Lab: replicated registers, one per key.
//
// Reads and writes must be linearizable, and must succeed on any node that can reach a majority. This
// node replies before it replicates, and reads only its own copy. Implement the ABD algorithm:
//
// 1. Ask a majority for their versions of the key, and take the newest.
// 2. Store that version (for a read) or a newer one (for a write) on a majority, then reply.
// 3. Retransmit in `tick`, and survive crashes with `store` and `on_load_ok`.
//
// Log with console.error: stdout carries the messages.
"use strict";

const readline = require("node:readline");

/** @typedef {Record<string, any>} Payload */
const TICK_MS = 100;
const NOT_SUPPORTED = 10;

/** Message handling and timers. A message of type T calls the method on_T. */
class Node {
  id = "";
  /** @type {string[]} */
  nodes = [];
  /** @type {string[]} */
  peers = [];

  /** @param {string} dest @param {string} type @param {Payload} [fields] */
  send(dest, type, fields) {
    console.log(JSON.stringify({ src: this.id, dest, body: { type, ...fields } }));
  }

  /** @param {string} dest @param {Payload} request @param {Payload} [fields] may replace `type` */
  reply(dest, request, fields) {
    this.send(dest, `${request.type}_ok`, { in_reply_to: request.msg_id, ...fields });
  }

  /** Appends a record to the disk. Later messages are sent only once it is durable. @param {unknown} record */
  store(record) {
    this.send("rehearsal", "append", { value: record });
  }

  /** @param {string} src @param {Payload} body */
  on_init(src, body) {
    this.id = body.node_id;
    this.nodes = body.node_ids;
    this.peers = this.nodes.filter((node) => node !== this.id);
    this.reply(src, body);
    this.send("rehearsal", "load"); // The reply calls on_load_ok, before any other message.
    setInterval(() => this.tick(), TICK_MS);
  }

  /** Runs every TICK_MS milliseconds. */
  tick() {}

  run() {
    readline.createInterface({ input: process.stdin }).on("line", (line) => {
      const { src, body } = JSON.parse(line);
      const handler = /** @type {Function | undefined} */ (Reflect.get(this, `on_${body.type}`));
      if (!handler) throw new Error(`the node has no method on_${body.type}`);
      handler.call(this, src, body);
    });
  }
}

class Register extends Node {
  /** @type {Map<number, number>} */
  values = new Map();

  /** @param {string} _src @param {Payload} _body has the stored records in `values`, oldest first */
  on_load_ok(_src, _body) {
    // Your task: restore the registers after a crash.
  }

  /** @param {string} src @param {Payload} body */
  on_read(src, body) {
    this.reply(src, body, { value: this.values.get(body.key) ?? null });
  }

  /** @param {string} src @param {Payload} body */
  on_write(src, body) {
    for (const node of this.nodes) this.send(node, "update", { key: body.key, value: body.value });
    this.reply(src, body);
  }

  /** @param {string} _src @param {Payload} body */
  on_update(_src, body) {
    this.values.set(body.key, body.value);
  }

  /** @param {string} src @param {Payload} body */
  on_cas(src, body) {
    this.reply(src, body, { type: "error", code: NOT_SUPPORTED, text: "compare-and-set needs consensus" });
  }
}

new Register().run();
