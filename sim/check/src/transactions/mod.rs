//! Checks transaction histories against isolation levels, using Adya's anomalies as in Elle.
//!
//! - [`list_append`] checks transactions that append to lists. Reads reveal the version order, so
//!   the dependencies are known and anomalies are dependency cycles. Time and memory are linear in
//!   the size of the history, including the lists read.
//! - [`rw_register`] checks transactions that overwrite registers. The version order is only partly
//!   known, so snapshot isolation and serializability are NP-complete and need a bounded search.

mod axioms;
mod cycle;
mod explain;
mod graph;
mod greedy_order;
mod indexed_history;
mod levels;
mod list_append;
mod log_cycles;
mod operations;
mod order;
mod register;
mod register_check;
mod saturate;
mod schedule;
mod search;

pub(super) use log_cycles::log_cycles;

pub use explain::Finding;
pub use levels::{Anomaly, Axiom, Cycle, Level, RequiredEdges};
pub use operations::{MicroOp, Transaction, Transactions};

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{
    IsolationReport as Judgement, IsolationRequirement as Demand, MicroOp as Micro,
    RequiredEdges as Needs,
};

use rehearsal_core::service::Outcome;
use rehearsal_core::sort::CompactSort;

use self::graph::GraphBuilder;
use self::indexed_history::IndexedHistory;
use self::list_append::Lists;
use super::Verdict;

/// The isolation level to check, and whether the history's timestamps can be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsolationRequirement {
    /// The isolation level that the history must satisfy.
    pub level: Level,
    /// Whether invocation and response times reflect real time. If not, they are ignored, and each
    /// client's transactions are assumed to run sequentially in call order.
    pub has_real_time: bool,
}

/// The result of checking a transaction history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsolationReport {
    /// One example of each anomaly found, most severe first, including those that the level allows.
    pub findings: Vec<Finding>,
    /// Whether the history satisfies the required level.
    pub verdict: Verdict,
    /// Whether a [`Verdict::Pass`] proves the level. If not, it means only that no anomaly was
    /// found.
    pub is_proof: bool,
}

impl IsolationReport {
    fn new(
        mut findings: Vec<Finding>,
        gave_up: Option<String>,
        is_proof: bool,
        requirement: IsolationRequirement,
    ) -> IsolationReport {
        findings.compact_sort_by_key(|finding| finding.anomaly);
        let verdict = match findings.iter().find(|f| requirement.level.forbids(f.anomaly)) {
            Some(worst) => Verdict::Fail(worst.explanation.clone()),
            None => gave_up.map_or(Verdict::Pass, Verdict::Inconclusive),
        };
        IsolationReport { findings, verdict, is_proof }
    }

    fn inconclusive(why: String) -> IsolationReport {
        IsolationReport {
            findings: Vec::new(),
            verdict: Verdict::Inconclusive(why),
            is_proof: false,
        }
    }
}

/// Checks a history of [`MicroOp::Append`] and [`MicroOp::ReadList`].
///
/// Every reported anomaly is real, and a history without anomalies has a valid transaction order.
/// Violations of snapshot isolation can go undetected, for example if several transactions append
/// to a list and no read observes them. See [`IsolationReport::is_proof`].
pub fn list_append(history: &Transactions, requirement: IsolationRequirement) -> IsolationReport {
    let belongs =
        |micro: &MicroOp| matches!(micro, MicroOp::Append { .. } | MicroOp::ReadList { .. });
    let index = match IndexedHistory::new(history, requirement.has_real_time, belongs) {
        Ok(index) => index,
        Err(why) => return IsolationReport::inconclusive(why),
    };
    let mut analysis = Lists::new(index);
    // Extract the axioms' input first, because building the graph consumes the reads. Stronger
    // levels need no axioms, since the version order is known.
    let input = axioms_of(requirement)
        .filter(|_| matches!(requirement.level, Level::ReadAtomic | Level::Causal))
        .map(|(axiom, needs)| {
            let sessions = axioms::sessions(&analysis.index, needs, requirement.has_real_time);
            ((axiom, needs), analysis.axiom_input(sessions))
        });
    let graph = list_append::graph(&mut analysis, add_order_edges);
    let is_unread = |write: u32| analysis.positions[write as usize] == indexed_history::NONE;
    let context = explain::ExplanationContext {
        index: &analysis.index,
        previous: &analysis.previous,
        is_unread: &is_unread,
    };
    let mut findings: Vec<Finding> =
        cycle::search(&graph).iter().map(|found| explain::cycle(&context, found)).collect();
    let mut gave_up = None;
    if let Some(((axiom, needs), input)) = input {
        match axioms::check(&context, &input, axiom, needs) {
            Ok(found) => findings.extend(found),
            Err(why) => gave_up = Some(why),
        }
    }
    let is_proof = analysis.is_decided(requirement.level);
    findings.append(&mut analysis.findings);
    IsolationReport::new(findings, gave_up, is_proof, requirement)
}

/// Like [`list_append`], for lists that start as `initial`. Dependency cycles are explained without
/// that prefix.
pub fn list_append_from(
    history: &Transactions,
    requirement: IsolationRequirement,
    initial: &[u64],
) -> IsolationReport {
    let mut stripped = history.clone();
    let mut mismatch = None;
    for (txn, call) in (0..).zip(&mut stripped.calls) {
        let Outcome::Ok(micros) = &mut call.outcome else { continue };
        for micro in micros {
            let MicroOp::ReadList { key, values } = micro else { continue };
            let values = values.get_or_insert_default();
            let common = values.iter().zip(initial).take_while(|(a, b)| a == b).count();
            if common < initial.len() && mismatch.is_none() {
                let (read, initial) = (operations::list(values), operations::list(initial));
                mismatch = Some((
                    txn,
                    format!("T1 read k{key} = {read}, but the list starts as {initial}"),
                ));
            }
            values.drain(..common);
        }
    }
    let mut report = list_append(&stripped, requirement);
    if let Some((txn, sentence)) = mismatch
        && let Ok(index) = IndexedHistory::new(history, requirement.has_real_time, |_| true)
    {
        report.findings.retain(|found| found.anomaly != Anomaly::Garbage);
        report.findings.push(explain::finding(&index, Anomaly::Garbage, &[txn], &sentence));
        return IsolationReport::new(report.findings, None, report.is_proof, requirement);
    }
    report
}

/// Checks a history of [`MicroOp::Write`] and [`MicroOp::Read`].
///
/// Every reported anomaly is real. With unique values, levels up to causal consistency take
/// polynomial time. Stronger levels and repeated values need a search, which takes near-linear time
/// if few transactions overlap. If it reaches its step limit, the verdict is
/// [`Verdict::Inconclusive`].
pub fn rw_register(history: &Transactions, requirement: IsolationRequirement) -> IsolationReport {
    register_check::check(history, requirement, None)
}

/// Like [`rw_register`], for registers that start with the value `initial`.
pub fn rw_register_from(
    history: &Transactions,
    requirement: IsolationRequirement,
    initial: u64,
) -> IsolationReport {
    register_check::check(history, requirement, Some(initial))
}

/// The strongest axiom that the level implies, and the ordering edges to check it with.
fn axioms_of(requirement: IsolationRequirement) -> Option<(Axiom, RequiredEdges)> {
    match requirement.level {
        Level::ReadUncommitted => None,
        Level::ReadCommitted => Some((Axiom::ReadCommitted, RequiredEdges::Process)),
        Level::ReadAtomic => Some((Axiom::ReadAtomic, RequiredEdges::Process)),
        Level::StrongSnapshotIsolation | Level::StrictSerializable if requirement.has_real_time => {
            Some((Axiom::Causal, RequiredEdges::RealTime))
        }
        Level::Causal
        | Level::StrongSessionSnapshotIsolation
        | Level::StrongSnapshotIsolation
        | Level::StrongSessionSerializable
        | Level::StrictSerializable => Some((Axiom::Causal, RequiredEdges::Process)),
        Level::SnapshotIsolation | Level::RepeatableRead | Level::Serializable => {
            Some((Axiom::Causal, RequiredEdges::Data))
        }
    }
}

fn add_order_edges(index: &IndexedHistory, builder: &mut GraphBuilder) {
    order::add(index, &index.known_committed().collect::<Vec<_>>(), builder);
}
