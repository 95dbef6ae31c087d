//! A client: performs the workload's operations on whichever server is the leader.

use std::collections::VecDeque;
use std::time::Duration;

use rehearsal_tokio::kv::{Operation, Reply, Value};
use rehearsal_tokio::prelude::Outcome;

use crate::machine::Command;
use crate::network::{Peer, Request, Response};

const BACKOFF: Duration = Duration::from_millis(50);

/// Tries each server at most once, starting with the first. A write that may have taken effect is
/// never retried, because the servers do not deduplicate.
pub(crate) async fn perform(servers: &mut VecDeque<Peer>, operation: Operation) -> Outcome<Reply> {
    let request = match operation {
        Operation::Get { key } => Request::Read(key),
        Operation::Put { key, token } => Request::Write(Command::Put { key, token }),
        Operation::Append { key, token } => Request::Write(Command::Append { key, token }),
        Operation::Cas { key, expected, token } => {
            Request::Write(Command::Cas { key, expected, token })
        }
    };
    for _ in 0..servers.len() {
        let response = servers[0].call(request.clone()).await;
        match response {
            Response::Value(tokens) => return Outcome::Ok(Reply::Value(Value::of(&tokens))),
            Response::Written(true) => return Outcome::Ok(Reply::Done),
            Response::Written(false) => return Outcome::Ok(Reply::Mismatch),
            _ => servers.rotate_left(1),
        }
        if matches!(request, Request::Write(_)) && !matches!(response, Response::Rejected) {
            return Outcome::Unknown;
        }
    }
    tokio::time::sleep(BACKOFF).await;
    Outcome::Failed
}
