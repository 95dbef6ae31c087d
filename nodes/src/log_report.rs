//! Reads a program's reports about its replicated log.

use std::fmt;
use std::num::NonZeroU64;

use rehearsal_sim::log_facts::{Fact, LogEntry};
use rehearsal_sim::protocol::NodeStatus;
use serde::Deserialize;
use serde_json::Value;

use crate::failure::excerpt;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase", deny_unknown_fields)]
enum Report {
    Applied {
        index: NonZeroU64,
        term: Option<u64>,
        /// With an explicit function, serde requires the field although it may be `null`.
        #[serde(deserialize_with = "Option::deserialize")]
        command: Option<Value>,
    },
    Committed {
        index: u64,
    },
    Restored {
        index: u64,
    },
    Log {
        index: u64,
        terms: Vec<Option<u64>>,
    },
}

/// Converts the report of a server with this status, or returns why it is invalid.
pub(crate) fn read(body: &Value, status: NodeStatus) -> Result<Fact, String> {
    let mut body = body.clone();
    body.as_object_mut().map(|fields| fields.remove("msg_id"));
    Ok(match Report::deserialize(body).map_err(|error| error.to_string())? {
        Report::Applied { index, term, command } => {
            let command = command.map(|command| Json(command.to_string()));
            Fact::Applied(index.get(), LogEntry::new(term, command))
        }
        Report::Committed { index } => Fact::Committed(index),
        Report::Restored { index } => Fact::Restored(index),
        Report::Log { index, terms } if status.rank == "leader" => {
            Fact::LeaderLog { term: status.epoch, first: index, terms }
        }
        Report::Log { .. } => {
            return Err("only a leader reports its log; send `status` first".into());
        }
    })
}

/// A program's command, with its keys in a fixed order.
#[derive(Hash)]
struct Json(String);

impl fmt::Debug for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(&self.0))
    }
}
