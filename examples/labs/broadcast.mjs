#!/usr/bin/env node
// Reliable broadcast: one asynchronous loop per peer retransmits what it has not acknowledged.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const RETRY_MS = 500;

let id = "";
const messages = new Set();
/** @type {Map<string, Set<number>>} */
const unacknowledged = new Map();

/** @param {string} dest @param {object} body */
const send = (dest, body) => console.log(JSON.stringify({ src: id, dest, body }));

/** @param {string} peer */
async function gossip(peer) {
  const pending = new Set();
  unacknowledged.set(peer, pending);
  for (;;) {
    await sleep(RETRY_MS * (1 + Math.random()));
    if (pending.size > 0) send(peer, { type: "gossip", messages: [...pending] });
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const { src, body } = JSON.parse(line);
  const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id };
  if (body.type === "init") {
    id = body.node_id;
    for (const node of body.node_ids) if (node !== id) void gossip(node);
    send(src, reply);
  } else if (body.type === "broadcast") {
    messages.add(body.message);
    for (const pending of unacknowledged.values()) pending.add(body.message);
    send(src, reply);
  } else if (body.type === "gossip") {
    for (const message of body.messages) messages.add(message);
    send(src, { ...reply, messages: body.messages });
  } else if (body.type === "gossip_ok") {
    for (const message of body.messages) unacknowledged.get(src)?.delete(message);
  } else {
    send(src, body.type === "read" ? { ...reply, messages: [...messages] } : reply);
  }
}
