//! Executes each transaction on the receiving node's local replica. Registers are replicated by
//! gossip, and the last write wins.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{Node, Service, number};

/// A key's version: a Lamport timestamp with the writer's node ID, and all values written so far.
type Version = ((u64, String), Vec<u64>);

#[derive(Default)]
pub(crate) struct Store {
    keys: BTreeMap<u64, Version>,
}

impl Store {
    fn transact(&mut self, node: &Node, mut txn: Value) -> Value {
        let on_lists = node.workload == "txn-list-append";
        let clock = self.keys.values().map(|((clock, _), _)| clock + 1).max().unwrap_or(1);
        let micros = txn.as_array_mut().unwrap();
        let is_stale = node.variant == "stale-reads" && micros.iter().all(|micro| micro[0] == "r");
        for micro in micros {
            let (stamp, values) = self.keys.entry(number(&micro[1])).or_default();
            if micro[0] == "r" {
                let values = &values[..values.len().saturating_sub(usize::from(is_stale))];
                micro[2] = if on_lists { json!(values) } else { json!(values.last()) };
            } else {
                *stamp = (clock, node.id.clone());
                values.push(number(&micro[2]));
            }
        }
        if node.variant == "forgets" {
            self.keys.clear();
        }
        txn
    }
}

impl Service for Store {
    fn receive(&mut self, node: &Node, kind: &str, message: &Value) -> Option<Value> {
        let body = &message["body"];
        if kind == "gossip" {
            let keys: BTreeMap<u64, Version> =
                serde_json::from_value(body["keys"].clone()).unwrap();
            for (key, version) in keys {
                let own = self.keys.entry(key).or_default();
                *own = version.max(own.clone());
            }
        }
        let refuses = |micro: &Value| {
            if micro[0] == "r" {
                node.variant == "ignores-reads"
            } else {
                node.variant == "ignores-writes"
            }
        };
        let is_served = kind == "txn" && !body["txn"].as_array().unwrap().iter().any(refuses);
        is_served.then(|| json!({ "txn": self.transact(node, body["txn"].clone()) }))
    }

    fn tick(&mut self, node: &Node) {
        if node.workload == "txn-rw-register" {
            let gossip = json!({ "type": "gossip", "keys": self.keys });
            node.peers().for_each(|peer| node.send(peer, &gossip));
        }
    }
}
