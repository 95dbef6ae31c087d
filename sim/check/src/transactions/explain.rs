//! Formats the explanations of transaction anomalies.

use rehearsal_core::service::Outcome;

use super::cycle::{Found, Step};
use super::graph::{PROCESS, REAL_TIME, RW, WR, WW};
use super::indexed_history::{IndexedHistory, NONE};
use super::levels::{Anomaly, Cycle};
use super::operations::MicroOp;
use crate::{Bar, Explanation};

/// An anomaly with an example from the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The kind of anomaly.
    pub anomaly: Anomaly,
    /// The transactions involved, labelled T1, T2 and so on, and how they conflict.
    pub explanation: Explanation,
}

/// The maximum number of a cycle's dependencies that the summary lists. The details list all of
/// them.
const MAX_SUMMARY_STEPS: usize = 4;

/// Builds a finding about `txns`, which `sentence` refers to as T1, T2 and so on.
pub(super) fn finding(
    index: &IndexedHistory,
    anomaly: Anomaly,
    txns: &[u32],
    sentence: &str,
) -> Finding {
    let details = txns.iter().enumerate().map(|(i, &txn)| line(index, i + 1, txn)).collect();
    let blamed = txns.iter().copied().max_by_key(|&txn| end(index, txn));
    let mut by_call = txns.to_vec();
    by_call.sort_unstable();
    by_call.dedup();
    let explanation = Explanation {
        sentence: format!("{anomaly}: {sentence}"),
        at_ns: blamed.map_or(0, |txn| end(index, txn)),
        details,
        expected: expected(anomaly).to_owned(),
        bars: by_call.into_iter().map(|txn| bar(index, txn, blamed)).collect(),
    };
    Finding { anomaly, explanation }
}

/// The guarantee that an anomaly violates.
fn expected(anomaly: Anomaly) -> &'static str {
    match anomaly {
        Anomaly::Garbage => "the initial value or a value that a transaction wrote",
        Anomaly::DuplicateElements => "each appended element at most once",
        Anomaly::IncompatibleOrder => "every read of a list is a prefix of one version order",
        Anomaly::CyclicVersions => "an acyclic version order",
        Anomaly::AbortedRead | Anomaly::DirtyUpdate => "aborted writes are never visible",
        Anomaly::IntermediateRead => "only a transaction's final write to a key is visible",
        Anomaly::FutureRead => "a transaction does not observe its own later writes",
        Anomaly::Internal => "reads agree with the transaction's earlier reads and writes",
        Anomaly::LostUpdate => "one transaction observes the other's write, or aborts",
        Anomaly::Cycle(..) => "no such cycle in the dependency graph",
        Anomaly::Axiom(..) => "a commit order in which each read returns the latest visible write",
        Anomaly::NotSerializable => "the results of a serial execution",
        Anomaly::NotSnapshotIsolation => "consistent snapshots, and no concurrent writes to a key",
    }
}

/// The transaction's response time in nanoseconds, or its invocation time if it has no response.
fn end(index: &IndexedHistory, txn: u32) -> u64 {
    let call = index.call(txn);
    call.ended.unwrap_or(call.called).0
}

fn bar(index: &IndexedHistory, txn: u32, blamed: Option<u32>) -> Bar {
    let call = index.call(txn);
    Bar {
        client: call.client,
        text: steps(index, txn),
        called_ns: call.called.0,
        ended_ns: call.ended.filter(|_| call.outcome != Outcome::Unknown).map(|ended| ended.0),
        place: None,
        state_after: None,
        is_blamed: blamed == Some(txn),
    }
}

/// Formats a transaction's micro-operations on one line.
fn steps(index: &IndexedHistory, txn: u32) -> String {
    let is_known = matches!(index.call(txn).outcome, Outcome::Ok(_));
    let steps: Vec<String> = index.micros(txn).iter().map(|micro| step(micro, is_known)).collect();
    steps.join(" ")
}

/// Formats a transaction with its label, client, outcome and times.
fn line(index: &IndexedHistory, name: usize, txn: u32) -> String {
    let call = index.call(txn);
    let outcome = match call.outcome {
        Outcome::Ok(_) => "",
        Outcome::Failed => ", aborted",
        Outcome::Unknown => ", with unknown outcome",
    };
    let end = match call.ended {
        Some(ended) => format!("completed at {ended}"),
        None => "never completed".to_owned(),
    };
    let client = call.client;
    let steps = steps(index, txn);
    let times = if index.has_real_time {
        format!(", invoked at {} and {end}", call.called)
    } else {
        String::new()
    };
    format!("T{name} is {steps} by client{client}{outcome}{times}")
}

/// Formats a micro-operation. A read's result is shown only if the transaction has a reply.
fn step(micro: &MicroOp, is_known: bool) -> String {
    match micro {
        MicroOp::ReadList { key, .. } | MicroOp::Read { key, .. } if !is_known => {
            format!("read(k{key})")
        }
        _ => format!("{micro:?}"),
    }
}

/// The information needed to explain the edges of a dependency graph.
pub(super) struct ExplanationContext<'a> {
    pub(super) index: &'a IndexedHistory<'a>,
    /// For each write, its predecessor in the version order, or [`NONE`].
    pub(super) previous: &'a [u32],
    /// Whether no read observed the given write.
    pub(super) is_unread: &'a dyn Fn(u32) -> bool,
}

/// Explains a dependency cycle.
pub(super) fn cycle(context: &ExplanationContext, found: &Found) -> Finding {
    let mut steps = found.steps.clone();
    // Label the earliest invoked transaction T1.
    let first = (0..steps.len()).min_by_key(|&at| steps[at].from).unwrap_or(0);
    steps.rotate_left(first);
    let txns: Vec<u32> = steps.iter().map(|step| step.from).collect();
    let reasons: Vec<String> = (0..steps.len())
        .map(|at| reason(context, &steps[at], (at + 1, (at + 1) % steps.len() + 1)))
        .collect();
    let summary = reasons[..reasons.len().min(MAX_SUMMARY_STEPS)].join("; ");
    let more = match reasons.len().saturating_sub(MAX_SUMMARY_STEPS) {
        0 => String::new(),
        more => format!("; {more} more back to T1"),
    };
    let sentence =
        format!("{}. {summary}{more}. These dependencies form a cycle", meaning(found.cycle));
    let anomaly = Anomaly::Cycle(found.cycle, found.needs);
    let mut finding = finding(context.index, anomaly, &txns, &sentence);
    finding.explanation.details.extend(reasons);
    finding
}

fn meaning(cycle: Cycle) -> &'static str {
    match cycle {
        Cycle::G0 => "write cycle",
        Cycle::G1c => "circular information flow",
        Cycle::GSingle => "cycle with one anti-dependency (read skew)",
        Cycle::LongFork => "two transactions observed independent writes in opposite orders",
        Cycle::GNonadjacent => "cycle with non-adjacent anti-dependencies",
        Cycle::G2Item => "cycle with adjacent anti-dependencies (write skew)",
    }
}

/// Explains one dependency. `a` and `b` are the labels of its transactions, as in T1 and T2.
pub(super) fn reason(context: &ExplanationContext, step: &Step, (a, b): (usize, usize)) -> String {
    let index = context.index;
    let kind = match step.kind {
        WW => "ww",
        WR => "wr",
        RW => "rw",
        PROCESS => "process",
        _ => "realtime",
    };
    let before = format!("T{a} precedes T{b} ({kind}) because");
    let Some(write) = index.writes.get(step.why as usize).filter(|_| step.why != NONE) else {
        let (from, to) = (index.call(step.from), index.call(step.to));
        let ended = from.ended.unwrap_or(from.called);
        return match step.kind {
            PROCESS => format!("{before} client{} ran them in that order", from.client),
            REAL_TIME => {
                format!("{before} T{a} completed at {ended} and T{b} began at {}", to.called)
            }
            _ => format!("T{a} precedes T{b}"),
        };
    };
    let key = index.keys[write.key as usize];
    let verb = match index.micros(write.txn).get(write.at as usize) {
        Some(MicroOp::Append { .. }) => "appended",
        _ => "wrote",
    };
    let value = write.value;
    match step.kind {
        PROCESS => {
            format!("{before} client{} ran them in that order", index.call(step.from).client)
        }
        WR => {
            format!(
                "{before} {}, which T{a} {verb}",
                describe_read(index, (b, step.to), write.key, ReadSelector::This(value))
            )
        }
        RW => {
            let what = describe_read(index, (a, step.from), write.key, ReadSelector::Not(value));
            match verb {
                "appended" => format!("{before} {what}, without the {value} that T{b} appended"),
                _ => format!("{before} {what}, which T{b} overwrote with {value}"),
            }
        }
        WW => {
            let earlier = index.writes.get(context.previous[step.why as usize] as usize);
            let earlier = earlier.map_or(String::new(), |earlier| format!(" {}", earlier.value));
            let unread = if (context.is_unread)(step.why) {
                " (no read contains the later element)"
            } else {
                ""
            };
            format!("{before} T{b} {verb} {value} to k{key} after T{a} {verb}{earlier}{unread}")
        }
        _ => format!("T{a} precedes T{b}"),
    }
}

/// Selects which of a transaction's reads of a key to quote.
#[derive(Clone, Copy)]
pub(super) enum ReadSelector {
    /// A read that returned this value, or a list that ends with it.
    This(u64),
    /// A read whose result does not contain this value.
    Not(u64),
}

/// Formats the first read of `key` that matches `selector`, as in `T1 read k1 = [1 2]`. Falls back
/// to the first read of the key.
pub(super) fn describe_read(
    index: &IndexedHistory,
    (name, txn): (usize, u32),
    key: u32,
    selector: ReadSelector,
) -> String {
    let is_match = |micro: &MicroOp| match (micro, selector) {
        (MicroOp::ReadList { values, .. }, ReadSelector::This(value)) => {
            values.as_ref().is_some_and(|values| values.last() == Some(&value))
        }
        (MicroOp::ReadList { values, .. }, ReadSelector::Not(value)) => {
            values.as_ref().is_none_or(|values| !values.contains(&value))
        }
        (MicroOp::Read { value: found, .. }, ReadSelector::This(value)) => *found == Some(value),
        (MicroOp::Read { value: found, .. }, ReadSelector::Not(value)) => *found != Some(value),
        _ => false,
    };
    let keys = index.keys_of(txn).iter();
    let of_key = index.micros(txn).iter().zip(keys).filter(|(_, number)| **number == key);
    let reads: Vec<&MicroOp> =
        of_key.map(|pair| pair.0).filter(|micro| micro.written().is_none()).collect();
    match reads.iter().find(|micro| is_match(micro)).or(reads.first()) {
        Some(micro) => {
            let text = format!("{micro:?}");
            format!("T{name} {}", text.replacen("read(k", "read k", 1).replacen(')', "", 1))
        }
        None => format!("T{name} read k{}", index.keys[key as usize]),
    }
}
