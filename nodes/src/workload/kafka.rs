//! The kafka workload's check.

use rehearsal_sim::check::Verdict;
use rehearsal_sim::check::log::{LogOp, LogRules, LogStep, log};
use rehearsal_sim::history::Call;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

use super::check::{Calls, blame, convert};
use crate::request::{Reply, Request, last_offset};

/// The time that a server has to store a commit that it acknowledged.
const COMMIT_DELAY: Span = Span::secs(1);
pub(super) fn check(calls: &Calls) -> Verdict {
    let operation = |request: &Request, reply: Option<&Reply>| {
        let step = match (request, reply) {
            (&Request::Send { key, value }, Some(&Reply::Offset(at))) => {
                LogStep::Send { key, value, offset: Some(at) }
            }
            (&Request::Send { key, value }, _) => LogStep::Send { key, value, offset: None },
            (_, Some(Reply::Records(batches))) => LogStep::Poll(batches.clone()),
            _ => LogStep::Poll(Vec::new()),
        };
        Some(LogOp::Steps(vec![step]))
    };
    let mut history = convert(calls, &|request| operation(request, None), &|request, reply| {
        operation(request, Some(reply))
    });
    // Give each call with an unknown outcome its own client ID, because a send that timed out may
    // take effect after its client's later sends.
    let unknown = history.calls.iter_mut().filter(|call| call.outcome == Outcome::Unknown);
    unknown.zip(1_000_000..).for_each(|(call, client)| call.client = client);
    // `may_rebalance` disables the check that consecutive polls are contiguous, because these
    // consumers seek. `skipped_record` checks for gaps instead.
    let mut problems =
        log(&history, LogRules { may_rebalance: true, orders_writes: false, has_real_time: true });
    // Ignore records that no poll returned. `reaches_the_end` checks those for each server, and
    // allows for polls that did not finish.
    problems.list.retain(|problem| problem.name != "unseen");
    match problems.verdict() {
        Verdict::Pass => {
            skipped_record(calls).or_else(|| lost_commit(calls)).unwrap_or(Verdict::Pass)
        }
        verdict => verdict,
    }
}

/// The key, offset and time of each acknowledged record.
fn acknowledged(calls: &Calls) -> impl Iterator<Item = (u64, u64, SimTime)> {
    calls.iter().filter_map(|call| match (&call.operation, &call.outcome) {
        (Request::Send { key, .. }, Outcome::Ok(Reply::Offset(at))) => {
            Some((*key, *at, call.ended?))
        }
        _ => None,
    })
}

/// The lowest and the highest offset that clients tried to commit, by key.
fn commit_bounds(calls: &Calls) -> SortedMap<u64, (u64, u64)> {
    let mut bounds = SortedMap::new();
    for call in calls {
        let Request::Commit(offsets) = &call.operation else { continue };
        for &(key, offset) in offsets {
            let (lowest, highest) = bounds.entry(key).or_insert((offset, offset));
            (*lowest, *highest) = (offset.min(*lowest), offset.max(*highest));
        }
    }
    bounds
}

/// Finds a poll or a committed offset that makes a consumer skip a record.
fn skipped_record(calls: &Calls) -> Option<Verdict> {
    let mut sent = Vec::from_iter(acknowledged(calls).map(|(key, offset, _)| (key, offset)));
    sent.sort_unstable();
    let commits = commit_bounds(calls);
    let skip = |what: &str, key: u64, from: u64, to: u64| {
        let next = sent.get(sent.partition_point(|record| *record < (key, from)));
        let (_, skipped) = next.filter(|record| **record < (key, to))?;
        Some(format!("{what} of k{key} skips the record at {skipped} and continues at {to}"))
    };
    calls.iter().find_map(|call| {
        let sentence = match (&call.operation, &call.outcome) {
            (Request::Poll(offsets), Outcome::Ok(Reply::Records(batches))) => {
                offsets.iter().zip(batches).find_map(|(&(key, offset), batch)| {
                    let first = batch.records.first()?.0?;
                    let early =
                        || format!("a poll of k{key} from offset {offset} started at {first}");
                    (first < offset).then(early).or_else(|| skip("a poll", key, offset, first))
                })
            }
            (_, Outcome::Ok(Reply::Committed(offsets))) => {
                offsets.iter().find_map(|&(key, offset)| {
                    let uncommitted = commits.get(&key).map_or(0, |(_, at)| at.saturating_add(1));
                    skip("the committed offset", key, uncommitted, offset?)
                })
            }
            _ => None,
        };
        Some(blame(call, sentence?))
    })
}

/// Finds a committed offset that a server has forgotten. Any client may overwrite a commit, even
/// with a lower offset, so an offset is wrong only if it is missing or below every attempted
/// commit.
fn lost_commit(calls: &Calls) -> Option<Verdict> {
    let bounds = commit_bounds(calls);
    let mut first_commits = SortedMap::new();
    for call in calls {
        match (&call.operation, &call.outcome) {
            (Request::Commit(offsets), Outcome::Ok(_)) => {
                for &(key, offset) in offsets {
                    first_commits.entry((call.client, key)).or_insert((offset, call.ended?));
                }
            }
            (_, Outcome::Ok(Reply::Committed(offsets))) => {
                for &(key, listed) in offsets {
                    if let Some(&(offset, at)) = first_commits.get(&(call.client, key))
                        && call.called >= at.after(COMMIT_DELAY)
                        && listed < Some(bounds[&key].0)
                    {
                        let listed = listed.map_or("missing".to_owned(), |at| at.to_string());
                        let sentence = format!(
                            "the committed offset of k{key} is {listed}, although the same client \
                             committed {offset} at {at}"
                        );
                        return Some(blame(call, sentence));
                    }
                }
            }
            _ => {}
        }
    }
    None
}

/// Whether one server's polls reached, for each key, the last record acknowledged before
/// `deadline`. Returns a violation if a poll after `deadline` came back empty although that record
/// was unread.
pub(super) fn reaches_the_end(
    calls: &Calls,
    of_server: &[&Call<Request, Reply>],
    deadline: SimTime,
) -> Result<bool, Verdict> {
    let mut unseen = SortedMap::<u64, u64>::new();
    for (key, offset, _) in acknowledged(calls).filter(|(.., at)| *at < deadline) {
        let last = unseen.entry(key).or_default();
        *last = offset.max(*last);
    }
    let polls = of_server.iter().filter_map(|call| match (&call.operation, &call.outcome) {
        (Request::Poll(offsets), Outcome::Ok(Reply::Records(batches))) => {
            Some((call, offsets, batches))
        }
        _ => None,
    });
    for batch in polls.clone().flat_map(|(.., batches)| batches) {
        if last_offset(batch) >= unseen.get(&batch.key).copied() {
            unseen.remove(&batch.key);
        }
    }
    for (call, offsets, batches) in polls.filter(|(call, ..)| call.called >= deadline) {
        if batches.iter().all(|batch| batch.records.is_empty())
            && let Some((key, from)) = offsets.iter().find(|(key, _)| unseen.contains_key(key))
        {
            let sentence = format!(
                "unseen: k{key} has an acknowledged record at offset {}, but a final poll from \
                 offset {from} returned nothing",
                unseen[key]
            );
            return Err(blame(call, sentence));
        }
    }
    Ok(unseen.is_empty())
}
