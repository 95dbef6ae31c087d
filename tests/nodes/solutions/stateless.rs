//! Echo and unique IDs.

use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Value, json};

use crate::{Node, Service};

#[derive(Default)]
pub(crate) struct Stateless {
    count: u64,
    first_echo: Option<Value>,
}

impl Service for Stateless {
    fn receive(&mut self, node: &Node, kind: &str, message: &Value) -> Option<Value> {
        self.count += 1;
        let echo = &message["body"]["echo"];
        let mut hasher = DefaultHasher::new();
        (&node.id, node.now_ms, self.count).hash(&mut hasher);
        Some(match (kind, node.variant.as_str()) {
            ("echo", "repeats-first") => {
                json!({ "echo": self.first_echo.get_or_insert(echo.clone()) })
            }
            ("echo", "adds-quotes") => json!({ "echo": echo.to_string() }),
            ("echo", _) => json!({ "echo": echo }),
            ("generate", "timestamp") => json!({ "id": node.now_ms }),
            ("generate", "short-random") => json!({ "id": hasher.finish() % (1 << 16) }),
            ("generate", "wraps-around") => json!({ "id": [&node.id, self.count % 256] }),
            ("generate", _) if node.cluster.len() == 1 => json!({ "id": self.count }),
            ("generate", _) => json!({ "id": [&node.id, self.count] }),
            _ => return None,
        })
    }
}
