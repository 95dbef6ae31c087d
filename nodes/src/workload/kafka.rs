//! The kafka workload's consumer and check.

use rehearsal_sim::check::Verdict;
use rehearsal_sim::check::log::{LogOp, LogRules, LogStep, log};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;

use super::check::{Calls, blame, convert};
use super::{Reply, Request};

/// A client's position in each log.
#[derive(Default)]
pub(crate) struct Consumer {
    next: SortedMap<u64, u64>,
    last_polled: SortedMap<u64, u64>,
}

impl Consumer {
    /// Fills in the offset of a poll or commit. A commit becomes a poll if there is nothing to commit.
    pub(crate) fn prepare(&self, request: &mut Request) {
        *request = match *request {
            Request::Commit { key, .. } if self.last_polled.contains_key(&key) => {
                Request::Commit { key, offset: self.last_polled[&key] }
            }
            Request::Commit { key, .. } | Request::Poll { key, .. } => {
                Request::Poll { key, offset: self.next.get(&key).copied().unwrap_or(0) }
            }
            _ => return,
        };
    }

    pub(crate) fn update(&mut self, request: &Request, reply: &Reply) {
        if let (Request::ListCommitted { key }, Reply::Offset(offset)) = (request, reply) {
            self.next.insert(*key, *offset);
        } else if let Reply::Records(batch) = reply
            && let Some(&(Some(offset), _)) = batch.records.last()
        {
            self.next.insert(batch.key, offset.saturating_add(1));
            self.last_polled.insert(batch.key, offset);
        }
    }
}

pub(super) fn check(calls: &Calls) -> Verdict {
    let operation = |request: &Request, reply: Option<&Reply>| {
        let step = match (request, reply) {
            (&Request::Send { key, value }, Some(&Reply::Offset(at))) => {
                LogStep::Send { key, value, offset: Some(at) }
            }
            (&Request::Send { key, value }, _) => LogStep::Send { key, value, offset: None },
            (_, Some(Reply::Records(batch))) => LogStep::Poll(vec![batch.clone()]),
            _ => LogStep::Poll(Vec::new()),
        };
        Some(LogOp::Steps(vec![step]))
    };
    let mut history = convert(calls, &|request| operation(request, None), &|request, reply| {
        operation(request, Some(reply))
    });
    // A send that timed out may take effect after its client's later sends.
    let unknown = history.calls.iter_mut().filter(|call| call.outcome == Outcome::Unknown);
    unknown.zip(1_000_000..).for_each(|(call, client)| call.client = client);
    // Consumers seek, so `check_offsets` replaces the check of consecutive polls.
    let mut problems =
        log(&history, LogRules { may_rebalance: true, orders_writes: false, has_real_time: true });
    // The workload has no recency requirement.
    problems.list.retain(|problem| problem.name != "unseen");
    match problems.verdict() {
        Verdict::Pass => check_offsets(calls),
        verdict => verdict,
    }
}

/// Checks that neither a poll nor a committed offset makes a consumer skip a record.
fn check_offsets(calls: &Calls) -> Verdict {
    let (mut sent, mut uncommitted) = (Vec::new(), SortedMap::new());
    for call in calls {
        match (&call.operation, &call.outcome) {
            (Request::Send { key, .. }, Outcome::Ok(Reply::Offset(at))) => sent.push((*key, *at)),
            (Request::Commit { key, offset }, _) => {
                let first = uncommitted.entry(*key).or_insert(0);
                *first = offset.saturating_add(1).max(*first);
            }
            _ => {}
        }
    }
    sent.sort_unstable();
    for call in calls {
        let (what, key, from, to) = match (&call.operation, &call.outcome) {
            (&Request::Poll { key, offset }, Outcome::Ok(Reply::Records(batch))) => {
                let Some(&(Some(first), _)) = batch.records.first() else { continue };
                if first < offset {
                    return blame(
                        call,
                        format!("a poll of k{key} from offset {offset} started at {first}"),
                    );
                }
                ("a poll", key, offset, first)
            }
            (&Request::ListCommitted { key }, &Outcome::Ok(Reply::Offset(offset))) => {
                ("the committed offset", key, uncommitted.get(&key).copied().unwrap_or(0), offset)
            }
            _ => continue,
        };
        let next = sent.get(sent.partition_point(|record| *record < (key, from)));
        if let Some((_, skipped)) = next.filter(|record| **record < (key, to)) {
            return blame(
                call,
                format!("{what} of k{key} skips the record at {skipped} and continues at {to}"),
            );
        }
    }
    Verdict::Pass
}
