#!/usr/bin/env node
// Lab: reliable broadcast.
//
// Every acknowledged message must eventually reach every node. This node forwards each message once,
// so a message that the network drops never arrives. Make it tolerate loss and partitions.
//
// Log with console.error: stdout carries the messages.
"use strict";

const readline = require("node:readline");

/** @typedef {Record<string, any>} Payload */
const TICK_MS = 250;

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

  /** @param {string} src @param {Payload} body */
  on_init(src, body) {
    this.id = body.node_id;
    this.nodes = body.node_ids;
    this.peers = this.nodes.filter((node) => node !== this.id);
    this.reply(src, body);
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

class Broadcast extends Node {
  /** @type {Set<number>} */
  messages = new Set();

  /** @param {string} src @param {Payload} body */
  on_topology(src, body) {
    this.reply(src, body);
  }

  /** @param {string} src @param {Payload} body */
  on_read(src, body) {
    this.reply(src, body, { messages: [...this.messages] });
  }

  /** @param {string} src @param {Payload} body */
  on_broadcast(src, body) {
    this.messages.add(body.message);
    for (const peer of this.peers) this.send(peer, "gossip", { messages: [body.message] });
    this.reply(src, body);
  }

  /** @param {string} _src @param {Payload} body */
  on_gossip(_src, body) {
    for (const message of body.messages) this.messages.add(message);
  }

  tick() {
    // Your task: send again what a peer may have missed.
  }
}

new Broadcast().run();
