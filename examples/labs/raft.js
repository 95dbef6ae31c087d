#!/usr/bin/env node
// A key-value store replicated with Raft: elections, log replication and persistence.
"use strict";

const readline = require("node:readline");

/** @typedef {Record<string, any>} Payload */
const HEARTBEAT_MS = 100;
const ELECTION_TIMEOUT_MS = 400;

let [id, role, leader, votedFor] = ["", "follower", "", ""];
let [term, commitIndex] = [0, 0];
/** @type {string[]} */
let peers = [];
/** @type {Payload[]} */
const log = [{ term: 0 }];
const [values, votes, nextIndex, matchIndex] = [new Map(), new Set(), new Map(), new Map()];
/** @type {NodeJS.Timeout | undefined} */
let electionTimer;

/** @param {string} dest @param {Payload} body */
const send = (dest, body) => console.log(JSON.stringify({ src: id, dest, body }));
/** @param {string} dest @param {Payload} request @param {Payload} [fields] */
const reply = (dest, request, fields) => send(dest, { type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields });
const lastTerm = () => log[log.length - 1].term;

/** Applies a stored record: an entry with its index, or a term with its vote. @param {Payload} record */
function restore(record) {
  if (record.entry) log.splice(record.index, Infinity, record.entry);
  else ({ term, votedFor } = record);
}

/** @param {Payload} record */
function persist(record) {
  restore(record);
  send("rehearsal", { type: "append", value: record });
}

/** @param {string} newRole @param {string} newLeader */
function become(newRole, newLeader) {
  if (role !== newRole) send("rehearsal", { type: "status", role: newRole, term });
  [role, leader] = [newRole, newLeader];
}

function resetElectionTimer() {
  clearTimeout(electionTimer);
  electionTimer = setTimeout(() => {
    resetElectionTimer();
    if (role === "leader") return;
    persist({ term: term + 1, votedFor: id });
    votes.clear();
    become("candidate", "");
    for (const peer of peers) send(peer, { type: "request_vote", term, lastTerm: lastTerm(), length: log.length });
  }, ELECTION_TIMEOUT_MS * (1 + Math.random()));
}

/** @param {string} peer */
function replicate(peer) {
  const previous = nextIndex.get(peer) - 1;
  send(peer, { type: "append_entries", term, previous, previousTerm: log[previous].term, entries: log.slice(previous + 1), commit: commitIndex });
  nextIndex.set(peer, log.length);
}

/** @param {Payload} command */
function propose(command) {
  persist({ index: log.length, entry: { term, ...command } });
  peers.forEach(replicate);
}

/** @param {Payload} request */
function apply({ type, key, value, from, to }) {
  if (type === "read") return values.has(key) ? { value: values.get(key) } : { type: "error", code: 20 };
  if (type === "cas" && values.get(key) !== from) return { type: "error", code: values.has(key) ? 22 : 20 };
  values.set(key, value ?? to);
  return {};
}

/** @param {number} index */
function commit(index) {
  while (commitIndex < index) {
    const { client, request } = log[++commitIndex];
    const result = request && apply(request);
    if (result && role === "leader") reply(client, request, result);
  }
}

/** @type {Record<string, (src: string, body: Payload) => void>} */
const handlers = {
  init(src, body) {
    id = body.node_id;
    peers = body.node_ids.filter((/** @type {string} */ node) => node !== id);
    reply(src, body);
    send("rehearsal", { type: "load" });
  },
  load_ok(_src, body) {
    body.values.forEach(restore);
    resetElectionTimer();
    setInterval(() => role === "leader" && peers.forEach(replicate), HEARTBEAT_MS);
  },
  request_vote(src, body) {
    const isUpToDate = (body.lastTerm - lastTerm() || body.length - log.length) >= 0;
    if (body.term < term || !isUpToDate || !["", src].includes(votedFor)) return;
    persist({ term, votedFor: src });
    resetElectionTimer();
    send(src, { type: "vote", term });
  },
  vote(src, body) {
    if (body.term < term || role !== "candidate" || votes.add(src).size < peers.length / 2) return;
    become("leader", id);
    for (const peer of peers) {
      nextIndex.set(peer, log.length);
      matchIndex.set(peer, 0);
    }
    propose({}); // An empty entry commits those of earlier terms.
  },
  append_entries(src, body) {
    let index = body.previous;
    if (body.term === term) {
      become("follower", src);
      resetElectionTimer();
    }
    if (body.term < term || log[index]?.term !== body.previousTerm) return send(src, { type: "rejected", term, index: commitIndex });
    for (const entry of body.entries) if (log[++index]?.term !== entry.term) persist({ index, entry });
    commit(Math.min(body.commit, index));
    send(src, { type: "appended", term, index });
  },
  appended(src, body) {
    if (body.term < term || role !== "leader") return;
    matchIndex.set(src, Math.max(matchIndex.get(src), body.index));
    const index = [...matchIndex.values()].sort((a, b) => b - a)[Math.ceil(peers.length / 2) - 1];
    if (log[index].term === term) commit(index);
  },
  rejected(src, body) {
    if (body.term === term && role === "leader") nextIndex.set(src, Math.max(matchIndex.get(src), body.index) + 1);
  },
  forward(_src, { client, request }) {
    if (role === "leader") propose({ client, request });
  },
};

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  if (body.term > term) {
    persist({ term: body.term, votedFor: "" });
    become("follower", "");
  }
  if (body.type in handlers) handlers[body.type](src, body);
  else if (leader) send(leader, { type: "forward", client: src, request: body });
  else reply(src, body, { type: "error", code: 11, text: "no leader" });
});
