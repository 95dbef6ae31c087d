//! The check of the transaction workloads.

use rehearsal_sim::check::Verdict;
use rehearsal_sim::check::transactions::{
    Anomaly, IsolationRequirement, Level, MicroOp, list_append, rw_register,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::check::{Calls, blame, convert};
use crate::config::{Config, Workload};
use crate::request::{Reply, Request};
use crate::session::Session;

/// `unshared_writes` reports a violation only after this many reads, spread over `MIN_SPAN`. With
/// less evidence, a program that replicates lazily may look like one that does not replicate.
const MIN_READS: usize = 100;
const MIN_SPAN: Span = Span::secs(10);

/// Checks the isolation level, and that writes are replicated. `servers` holds the server of each
/// call.
pub(super) fn check(calls: &Calls, servers: &[NodeId], session: &Session) -> Verdict {
    // A correct program may replicate only after a key was replaced, or after a random partition
    // that lasts almost the whole run.
    let Config { max_writes_per_key, random_partitions, .. } = session.config;
    let is_cut = random_partitions && session.nemesis.is_some();
    let must_replicate = max_writes_per_key.is_none() && !is_cut;
    match isolation(calls, session) {
        Verdict::Pass if !session.has_other_faults => {
            unshared_writes(calls, servers, must_replicate).unwrap_or(Verdict::Pass)
        }
        verdict => verdict,
    }
}

fn isolation(calls: &Calls, session: &Session) -> Verdict {
    let history = convert(
        calls,
        &|request| if let Request::Txn(micros) = request { Some(micros.clone()) } else { None },
        &|_, reply| if let Reply::Txn(micros) = reply { Some(micros.clone()) } else { None },
    );
    let level = session.config.level().expect("the loader requires a level");
    let check = if session.workload == Workload::TxnListAppend { list_append } else { rw_register };
    let result = check(&history, IsolationRequirement { level, has_real_time: true });
    if level != Level::ReadCommitted || !matches!(result.verdict, Verdict::Fail(_)) {
        return result.verdict;
    }
    // Maelstrom uses Adya's read committed, which does not require monotonic reads.
    let is_forbidden = |anomaly| level.forbids(anomaly) && !matches!(anomaly, Anomaly::Axiom(..));
    let worst = result.findings.into_iter().find(|found| is_forbidden(found.anomaly));
    worst.map_or(Verdict::Pass, |found| Verdict::Fail(found.explanation))
}

/// Detects a program that never shares its writes, which weak isolation levels would allow. At
/// least one read must return a write that went to another server or, if clients use only one
/// server or replication is not required, a write of another transaction.
fn unshared_writes(calls: &Calls, servers: &[NodeId], must_replicate: bool) -> Option<Verdict> {
    let is_distributed = must_replicate && servers.iter().any(|server| *server != servers[0]);
    let origin = |index: usize| if is_distributed { servers[index].index() } else { index };
    let (mut writers, mut last_writers) = (SortedMap::new(), SortedMap::new());
    for (index, call) in calls.iter().enumerate() {
        let Request::Txn(micros) = &call.operation else { continue };
        writers.extend(micros.iter().filter_map(|micro| Some((micro.written()?, origin(index)))));
    }
    let mut missed = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let Outcome::Ok(Reply::Txn(micros)) = &call.outcome else { continue };
        let is_foreign = |writer: Option<&usize>| writer.is_some_and(|at| *at != origin(index));
        for micro in micros {
            let values = match micro {
                MicroOp::Read { value, .. } => value.as_slice(),
                MicroOp::ReadList { values, .. } => values.as_deref().unwrap_or_default(),
                _ => {
                    last_writers.insert(micro.key(), origin(index));
                    continue;
                }
            };
            if values.iter().any(|value| is_foreign(writers.get(value))) {
                return None;
            }
            missed.extend(is_foreign(last_writers.get(&micro.key())).then_some(call));
        }
    }
    let (first, last) = (missed.first()?, missed.last()?);
    let other =
        if is_distributed { "that went to another server" } else { "of another transaction" };
    let sentence = format!(
        "no transaction ever read a write {other}, although {} reads came after one",
        missed.len()
    );
    (missed.len() >= MIN_READS && last.called.since(first.called) >= MIN_SPAN)
        .then(|| blame(last, sentence))
}
