//! Converts requests to JSON bodies, and JSON bodies to replies.

use rehearsal_sim::check::log::Batch;
use rehearsal_sim::check::model::{RegisterOp, RegisterReply};
use rehearsal_sim::check::transactions::MicroOp;
use rehearsal_sim::service::Outcome;
use serde_json::{Value, json};

use super::{Reply, Request};
use crate::config::Workload;
use crate::message::{DEFINITE_ERRORS, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};

impl Request {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Request::Echo(_) => "echo",
            Request::Generate => "generate",
            Request::Broadcast(_) => "broadcast",
            Request::Insert(_) | Request::Add(_) => "add",
            Request::Read | Request::Key(_, RegisterOp::Read) => "read",
            Request::Key(_, RegisterOp::Write(_)) => "write",
            Request::Key(_, RegisterOp::Cas { .. }) => "cas",
            Request::Send { .. } => "send",
            Request::Poll(_) => "poll",
            Request::Commit(_) => "commit_offsets",
            Request::ListCommitted(_) => "list_committed_offsets",
            Request::Txn(_) => "txn",
        }
    }

    pub(crate) fn reply_type(&self) -> String {
        format!("{}_ok", self.name())
    }

    pub(crate) fn encode(&self) -> Value {
        let mut body = match self {
            Request::Echo(text) => json!({ "echo": text }),
            Request::Generate | Request::Read => json!({}),
            Request::Broadcast(message) => json!({ "message": message }),
            Request::Insert(element) => json!({ "element": element }),
            Request::Add(delta) => json!({ "delta": delta }),
            Request::Key(key, RegisterOp::Read) => json!({ "key": key }),
            Request::Key(key, RegisterOp::Write(value)) => json!({ "key": key, "value": value }),
            Request::Key(key, RegisterOp::Cas { from, to }) => {
                json!({ "key": key, "from": from, "to": to })
            }
            Request::Send { key, value } => json!({ "key": key.to_string(), "msg": value }),
            Request::Poll(offsets) | Request::Commit(offsets) => {
                let offsets = offsets.iter().map(|(key, offset)| (key.to_string(), *offset));
                json!({ "offsets": Value::from_iter(offsets) })
            }
            Request::ListCommitted(keys) => {
                json!({ "keys": Value::from_iter(keys.iter().map(u64::to_string)) })
            }
            Request::Txn(micros) => {
                json!({ "txn": Value::from_iter(micros.iter().map(encode_micro)) })
            }
        };
        body["type"] = self.name().into();
        body
    }

    /// Parses the body of a reply to this request. If the body is malformed, the error names the
    /// missing part.
    pub(crate) fn decode(
        &self,
        body: &Value,
        workload: Workload,
    ) -> Result<Outcome<Reply>, String> {
        if body["type"] == "error" {
            return Ok(self.decode_error(body["code"].as_u64().ok_or("an integer `code`")?));
        }
        if body["type"] != self.reply_type() {
            return Err(format!("the type `{}` or `error`", self.reply_type()));
        }
        let field = |name: &str, what: &str, parse: &dyn Fn(&Value) -> Option<Reply>| {
            body.get(name)
                .and_then(parse)
                .map(Outcome::Ok)
                .ok_or_else(|| format!("{what} in `{name}`"))
        };
        let any = |value: &Value| Some(Reply::Json(value.to_string()));
        let set =
            |name| field(name, "a list of integers", &|value| integers(value).map(Reply::Elements));
        match self {
            Request::Echo(_) => field("echo", "a value", &any),
            Request::Generate => field("id", "a value", &any),
            Request::Read if workload == Workload::Broadcast => set("messages"),
            Request::Read if workload == Workload::GSet => set("value"),
            Request::Read => {
                field("value", "an integer", &|value| value.as_i64().map(Reply::Total))
            }
            Request::Key(_, RegisterOp::Read) => field("value", "an integer", &|value| {
                Some(Reply::Register(RegisterReply::Value(nullable(value)?)))
            }),
            Request::Send { .. } => {
                field("offset", "an integer", &|value| value.as_u64().map(Reply::Offset))
            }
            Request::Poll(offsets) => field("msgs", "[offset, message] pairs by key", &|value| {
                let batches = offsets.iter().map(|(key, _)| decode_batch(value, *key));
                batches.collect::<Option<_>>().map(Reply::Records)
            }),
            Request::ListCommitted(keys) => field("offsets", "integers by key", &|value| {
                let committed = |key: &u64| {
                    let offset = entry(value, *key)?;
                    // Some programs return -1 for a key without a commit.
                    (offset.is_null() || offset.is_i64()).then(|| (*key, offset.as_u64()))
                };
                keys.iter().map(committed).collect::<Option<_>>().map(Reply::Committed)
            }),
            Request::Txn(micros) => field("txn", "the requested operations", &|value| {
                let results = list(value).filter(|results| results.len() == micros.len())?;
                micros.iter().zip(results).map(decode_micro).collect::<Option<_>>().map(Reply::Txn)
            }),
            _ => Ok(Outcome::Ok(Reply::Done)),
        }
    }

    fn decode_error(&self, code: u64) -> Outcome<Reply> {
        match (self.register(), code) {
            (Some(RegisterOp::Read), KEY_DOES_NOT_EXIST) => {
                Reply::Register(RegisterReply::Value(None)).into()
            }
            (Some(RegisterOp::Cas { .. }), KEY_DOES_NOT_EXIST | PRECONDITION_FAILED) => {
                Reply::Register(RegisterReply::Mismatch).into()
            }
            _ if DEFINITE_ERRORS.contains(&code) => Outcome::Failed,
            _ => Outcome::Unknown,
        }
    }
}

fn decode_batch(msgs: &Value, key: u64) -> Option<Batch> {
    let record = |pair: &Value| Some((Some(pair[0].as_u64()?), pair[1].as_u64()?));
    let records = list(entry(msgs, key)?)?.iter().map(record).collect::<Option<_>>()?;
    Some(Batch { key, records })
}

fn encode_micro(micro: &MicroOp) -> Value {
    let name = match micro {
        MicroOp::Append { .. } => "append",
        MicroOp::Write { .. } => "w",
        MicroOp::Read { .. } | MicroOp::ReadList { .. } => "r",
    };
    json!([name, micro.key(), micro.written()])
}

fn decode_micro((micro, result): (&MicroOp, &Value)) -> Option<MicroOp> {
    let request = encode_micro(micro);
    match *micro {
        _ if result[0] != request[0] || result[1] != request[1] => None,
        MicroOp::Read { key, .. } => Some(MicroOp::Read { key, value: nullable(&result[2])? }),
        MicroOp::ReadList { key, .. } => {
            Some(MicroOp::ReadList { key, values: Some(integers(&result[2])?) })
        }
        _ => (*result == request).then(|| micro.clone()),
    }
}

/// Reads a JSON array. Null counts as empty, because Go encodes a nil slice that way.
fn list(value: &Value) -> Option<&[Value]> {
    if value.is_null() { Some(&[]) } else { Some(value.as_array()?) }
}

fn integers(value: &Value) -> Option<Vec<u64>> {
    list(value)?.iter().map(Value::as_u64).collect()
}

fn nullable(value: &Value) -> Option<Option<u64>> {
    (value.is_null() || value.is_u64()).then(|| value.as_u64())
}

fn entry(map: &Value, key: u64) -> Option<&Value> {
    (map.is_null() || map.is_object()).then(|| &map[key.to_string()])
}
