//! Kafka-style logs in one node's memory.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::{Node, Service, list, number, text};

#[derive(Default)]
pub(crate) struct Logs {
    records: BTreeMap<String, Vec<Value>>,
    committed: Map<String, Value>,
}

impl Logs {
    fn poll(&self, variant: &str, offsets: &Map<String, Value>) -> Map<String, Value> {
        let (mut msgs, mut batch) = (Map::new(), Vec::new());
        for (key, from) in offsets {
            let log = self.records.get(key).map_or(&[][..], Vec::as_slice);
            let visible = match variant {
                "drops-records" => 0..1,
                "hides-newest" => 0..log.len().saturating_sub(1),
                "keeps-last-30" => log.len().saturating_sub(30)..log.len(),
                "polls-one-key" if !msgs.is_empty() => break,
                _ => 0..log.len(),
            };
            if variant != "mixes-keys" {
                batch.clear();
            }
            let records = log.iter().enumerate();
            let wanted =
                records.filter(|(at, _)| visible.contains(at) && *at as u64 >= number(from));
            batch.extend(wanted.take(if variant == "short-polls" { 1 } else { usize::MAX }));
            msgs.insert(key.clone(), json!(batch));
        }
        msgs
    }
}

impl Service for Logs {
    fn receive(&mut self, node: &Node, kind: &str, message: &Value) -> Option<Value> {
        let body = &message["body"];
        Some(match kind {
            "send" => {
                let log = self.records.entry(text(&body["key"]).to_owned()).or_default();
                log.push(body["msg"].clone());
                json!({ "offset": log.len() - 1 })
            }
            "poll" => json!({ "msgs": self.poll(&node.variant, body["offsets"].as_object()?) }),
            "commit_offsets" => {
                if node.variant != "forgets-commits" {
                    self.committed.extend(body["offsets"].as_object()?.clone());
                }
                json!({})
            }
            "list_committed_offsets" => {
                let mut offsets = self.committed.clone();
                offsets.retain(|key, _| list(&body["keys"]).contains(&json!(key)));
                json!({ "offsets": offsets })
            }
            _ => return None,
        })
    }
}
