//! The catalog entry: wraps each run of the engine in a session.

use std::collections::BTreeSet;
use std::rc::Rc;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::check::Explanation;
use rehearsal_sim::divergence::Divergence;
use rehearsal_sim::log_facts;
use rehearsal_sim::observe::{ObservedRun, Step, Window};
use rehearsal_sim::plan::{Expect, Fault, Plan, RunOptions, Target};
use rehearsal_sim::record::{Record, Violation, ViolationKind};
use rehearsal_sim::script::ScriptDriver;
use rehearsal_sim::time::{SimTime, Span};

use crate::config::{Config, Workload};
use crate::failure::Failure;
use crate::nemesis::Nemesis;
use crate::program::Program;
use crate::protocol::Node;
use crate::session::{FINAL_READS, Session};
use crate::workload::{AVAILABLE, VALID_HISTORY};
use crate::{lag, logs};

/// The protocol `maelstrom`. Its servers run the [current](Program::current) program.
pub static ENTRY: Entry = Entry { run, twins, stage, ..ENGINE };

const ENGINE: Entry = Entry { twins, ..Entry::shared::<Node>() };

/// Adds the partitions, the recovery period and the final reads to a plan, and creates its session.
fn prepare(plan: &Plan, seed: u64, is_real_time: bool) -> (Plan, Rc<Session>) {
    let config: &Config = plan.config.0.downcast_ref().expect("the plan's protocol is maelstrom");
    let mut plan = plan.clone();
    plan.settings_mut().blocking_clients = config.blocking_clients;
    let nemesis = match config.workload {
        Some(workload) if config.nemesis => Nemesis::new(&plan, workload, seed),
        Some(workload) if config.random_partitions => Nemesis::random(&plan, workload, seed),
        _ => None,
    };
    if let Some(nemesis) = &nemesis {
        nemesis.apply(&mut plan);
    }
    allow_unmet_faults(&mut plan);
    if config.workload.is_some_and(Workload::has_final_reads) {
        let end = SimTime(plan.duration.0);
        let by_end = |at: Option<SimTime>| Some(at.unwrap_or(end).min(end));
        plan.heal = nemesis.as_ref().map(|nemesis| nemesis.end).or(by_end(plan.heal));
        plan.workload.iter_mut().for_each(|workload| workload.stop = by_end(workload.stop));
        for expectation in &mut plan.expectations {
            if matches!(expectation.expect, Expect::ThroughputAtLeast { .. }) {
                expectation.during.get_or_insert((SimTime::ZERO, end));
            }
        }
        let quiet_from = plan.heal.map_or(end, |heal| heal.max(end));
        plan.duration = Span(quiet_from.0) + config.recovery + FINAL_READS;
    }
    let session = Session::new(&plan, config, nemesis, is_real_time);
    (plan, session)
}

/// Marks partitions as optional for the check that faults took effect, unless they target the
/// leader. A correct program may send no message across a partition, for example if it generates
/// IDs locally.
fn allow_unmet_faults(plan: &mut Plan) {
    let is_partition = |fault: &Fault| {
        matches!(fault, Fault::Partition(_) | Fault::Bridge(_) | Fault::Ring)
            && !fault.targets().contains(&&Target::Leader)
    };
    let partitions = plan.faults.iter().enumerate().filter(|(_, one)| is_partition(&one.fault));
    let partitions: Vec<usize> = partitions.map(|(index, _)| index).collect();
    plan.fault_check_mut().optional.extend(partitions);
}

fn attempt(
    plan: &Plan,
    seed: u64,
    watch: &RunOptions,
    is_real_time: bool,
) -> (Record, Rc<Session>) {
    let (plan, session) = prepare(plan, seed, is_real_time);
    logs::clear();
    session.progress.set(watch.progress.map(|report| (report, SimTime::ZERO)));
    let watch = RunOptions { progress: None, ..*watch };
    let mut record = session.enter(|| (ENGINE.run)(&plan, seed, &watch));
    adjust(&mut record, &session);
    (record, session)
}

/// Corrects a run's record. Fault occurrences refer to the scenario's faults again, violations of
/// `available` become liveness violations, and a run that lagged badly loses the violations that
/// the lag may have caused.
fn adjust(record: &mut Record, session: &Session) {
    if let Some(nemesis) = &session.nemesis {
        record.strikes.iter_mut().for_each(|strike| nemesis.restore(strike));
    }
    if session.workload != Workload::LinKv {
        // Other workloads rarely have a replicated log, so its checks are not missing.
        for it in log_facts::INVARIANTS {
            record.head.omit_if_unexercised(it.name);
        }
    }
    let has_lagged = session.pacer.lagged_badly(Span(record.head.virtual_ns));
    let failure = session.failure.get().map(|(failure, _)| failure);
    let timing = failure.filter(|failure| has_lagged && failure.depends_on_timing());
    for violation in &mut record.head.violations {
        if violation.property == timing.map_or(AVAILABLE, Failure::property) {
            violation.kind = ViolationKind::Liveness;
        }
    }
    if has_lagged {
        lag::withhold_verdict(&mut record.head, session.pacer.lag());
    }
}

fn real_time_reason(session: &Session) -> Option<String> {
    match session.failure.get()? {
        (Failure::NeedsRealTime(reason), _) => Some(format!("the program {reason}")),
        _ => None,
    }
}

/// The simulated duration of a plan of any protocol, including Maelstrom's final reads.
pub fn run_length(plan: &Plan) -> Span {
    if plan.config.0.is::<Config>() {
        prepare(plan, plan.seed, false).0.duration
    } else {
        plan.duration
    }
}

impl Program {
    /// Runs a `maelstrom` plan in virtual time, and returns why it needs the real clock, if it does.
    pub fn needs_real_time(&self, plan: &Plan, seed: u64) -> Option<String> {
        let config = plan.config.0.downcast_ref::<Config>();
        if self.shared.wasi.is_some() && config.is_some_and(|config| !config.real_time) {
            return None;
        }
        self.bind(|| real_time_reason(&attempt(plan, seed, &RunOptions::QUIET, false).1))
    }
}

fn run(plan: &Plan, seed: u64, watch: &RunOptions) -> Record {
    let (mut record, mut session) = attempt(plan, seed, watch, false);
    if session.program.as_ref().is_some_and(|program| program.allows_real_time)
        && real_time_reason(&session).is_some()
    {
        (record, session) = attempt(plan, seed, watch, true);
    }
    record.head.violations.iter_mut().for_each(|violation| explain(violation, &session));
    if record.standings.iter().all(|change| change.rank.is_empty()) {
        // Reporting roles is optional.
        record.head.metrics.insert("leaderless_ns".into(), 0);
    }
    if record.head.virtual_ns > plan.duration.0 {
        record.head.throughput_per_s *= record.head.virtual_ns as f64 / plan.duration.0 as f64;
    }
    if let Some(history) = record.told.as_mut().filter(|_| session.workload == Workload::LinKv) {
        history.model = Some("kv");
    }
    record
}

/// Attaches an explanation to a violation: the failed node's stderr, or the checker's
/// counterexample. Monitors can return only a message.
fn explain(violation: &mut Violation, session: &Session) {
    if let Some((failure, stderr)) = session.failure.get()
        && failure.property() == violation.property
    {
        violation.explanation = (!stderr.is_empty()).then(|| Explanation {
            sentence: violation.message.clone(),
            at_ns: violation.at_ns,
            details: stderr.iter().map(|line| format!("stderr: {line}")).collect(),
            ..Explanation::default()
        });
    } else if let Some(counterexample) = session.counterexample.get()
        && violation.property == VALID_HISTORY
    {
        violation.at_ns = counterexample.at_ns;
        violation.explanation = Some(counterexample.clone());
    }
}

fn twins(plan: &Plan, seed: u64, watch: &RunOptions) -> Result<Record, Box<Divergence>> {
    let (first, second) = (run(plan, seed, watch), run(plan, seed, watch));
    Divergence::between(&first, &second).map_or(Ok(first), |divergence| Err(Box::new(divergence)))
}

fn observed_run(plan: &Plan, seed: u64, watch: &RunOptions, window: Window) -> (Record, Vec<Step>) {
    let (plan, session) = prepare(plan, seed, false);
    let early_end = window.early_end.filter(|_| !session.workload.has_final_reads());
    let (mut record, steps) = session.enter(|| {
        let run = (ENGINE.stage)(&plan).observed_run().expect("the engine records steps");
        run(&plan, seed, watch, Window { early_end, ..window })
    });
    adjust(&mut record, &session);
    (record, steps)
}

fn stage(_: &Plan) -> Box<dyn ScriptDriver + '_> {
    Box::new(SearchOnly)
}

/// Supports guided search, but not scripts.
struct SearchOnly;

impl ScriptDriver for SearchOnly {
    fn command(&mut self, _: &[&str]) -> Result<Vec<String>, String> {
        Err("scripts cannot run external programs".to_owned())
    }

    fn violations(&self) -> &[Violation] {
        &[]
    }

    fn observed_run(&self) -> Option<ObservedRun> {
        Some(observed_run)
    }

    fn subtypes_in(&self, plan: &Plan) -> Vec<String> {
        let (plan, session) = prepare(plan, plan.seed, false);
        session.types.replace(Some(BTreeSet::new()));
        session.enter(|| (ENGINE.run)(&plan, plan.seed, &RunOptions::QUIET));
        session.types.take().into_iter().flatten().collect()
    }
}
