#!/usr/bin/env node
// Lab: a key-value store replicated with Raft.
//
// Reads, writes and compare-and-sets must be linearizable, and must succeed while a majority is
// connected. This node applies requests only to its own copy. Implement figure 2 of the Raft paper:
//
// 1. Elect a leader.
// 2. Replicate requests in a log, and reply once they are committed. Followers forward requests to the
//    leader, which may reply to the client directly, or return ERRORS.unavailable if there is none.
// 3. Keep the term, the vote and the log across crashes with `store` and `on_load_ok`.
//
// Log with console.error: stdout carries the messages.
"use strict";

const readline = require("node:readline");

/** @typedef {Record<string, any>} Payload */
const TICK_MS = 100;
const ELECTION_TIMEOUT_MS = 400;
const ERRORS = { unavailable: 11, keyDoesNotExist: 20, preconditionFailed: 22 };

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

class Raft extends Node {
  term = 0;
  role = "follower";
  deadline = 0;
  /** @type {Map<number, number>} */
  values = new Map();

  /** @param {string} _src @param {Payload} _body has the stored records in `values`, oldest first */
  on_load_ok(_src, _body) {
    // Your task: restore the term, the vote and the log after a crash.
    this.become("follower");
    this.resetDeadline();
  }

  /** Also reports the role, so that the replay shows it and faults can target the leader. @param {string} role */
  become(role) {
    this.role = role;
    this.send("rehearsal", "status", { role, term: this.term });
  }

  resetDeadline() {
    this.deadline = performance.now() + ELECTION_TIMEOUT_MS * (1 + Math.random());
  }

  /** Runs a request on the state machine and returns the fields of its reply. @param {Payload} request */
  apply({ type, key, value, from, to }) {
    if (type !== "write" && !this.values.has(key)) return { type: "error", code: ERRORS.keyDoesNotExist };
    if (type === "read") return { value: this.values.get(key) };
    if (type === "cas" && this.values.get(key) !== from) return { type: "error", code: ERRORS.preconditionFailed };
    this.values.set(key, type === "cas" ? to : value);
    return {};
  }

  /** @param {string} src @param {Payload} body */
  on_read(src, body) {
    // Your task: commit the request before applying it.
    this.reply(src, body, this.apply(body));
  }

  on_write = this.on_read;
  on_cas = this.on_read;

  tick() {
    // Your task: send heartbeats as the leader, or start an election after the deadline.
  }
}

new Raft().run();
