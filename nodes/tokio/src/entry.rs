//! The catalog entry of an [`App`], which isolates each run and repeats some.

use std::borrow::Cow;

use rehearsal_experiments::scenarios::{Request, load_text};
use rehearsal_sim::authoring::ClientServer;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::divergence::Divergence;
use rehearsal_sim::observe::{ObservedRun, Step, Window};
use rehearsal_sim::plan::{Expect, Expectation, Plan, RunOptions};
use rehearsal_sim::protocol::{Role as _, RoleInfo};
use rehearsal_sim::record::{Measured, Record, RunVerdict, Violation};
use rehearsal_sim::script::ScriptDriver;

use crate::app::App;
use crate::process::Process;
use crate::programs::has_workload;
use crate::session::{Session, Verbosity, isolate};
use crate::{logs, repeat};

/// Returns a program's catalog entry, for `Scenarios::new`, `check_file` and the other experiments.
pub const fn entry<A: App>() -> Entry {
    Entry {
        roles: roles::<A>,
        events: if A::REPLICATES_LOG { engine::<A>().events } else { &[] },
        run: checked::<A>,
        twins: twins::<A>,
        stage: stage::<A>,
        ..engine::<A>()
    }
}

/// Runs a scenario, given as text, once and without a trace. Returns the record, whether or not the
/// run passed. The scenario may omit `protocol`.
///
/// # Panics
/// If the scenario is invalid.
#[track_caller]
pub fn run<A: App>(scenario: &str, seed: u64) -> Record {
    let has_protocol = scenario.lines().any(|line| line.trim_start().starts_with("protocol"));
    let set = Vec::from_iter((!has_protocol).then(|| format!("protocol={:?}", A::NAME)));
    let request = Request { set: &set, ..Request::of("the scenario") };
    let loaded = load_text(scenario.as_bytes(), &request, &[entry::<A>()]);
    let record = loaded.and_then(|loaded| {
        Ok(once::<A>(&*loaded.plan_for(seed)?, seed, &RunOptions::QUIET, Verbosity::Quiet))
    });
    match record {
        Ok(record) => record,
        Err(report) => panic!("invalid scenario:\n{report}"),
    }
}

const fn engine<A: App>() -> Entry {
    Entry::shared::<Process<A>>()
}

fn roles<A: App>() -> Vec<RoleInfo> {
    vec![
        RoleInfo { default_count: A::SERVERS, ..*ClientServer::Server.info() },
        RoleInfo { default_count: A::CLIENTS, ..*ClientServer::Client.info() },
    ]
}

/// A scenario with a workload and no expectation checks linearizability. It would otherwise pass
/// whatever the replies are.
fn with_default_check(plan: &Plan) -> Cow<'_, Plan> {
    let mut plan = Cow::Borrowed(plan);
    if plan.workload.is_some() && plan.expectations.is_empty() {
        let (text, expect) = ("linearizable = true".to_owned(), Expect::Linearizable);
        plan.to_mut().expectations.push(Expectation { text, expect, during: None });
    }
    plan
}

/// Adds what the engine cannot know to a run's record.
fn finish<A: App>(plan: &Plan, record: &mut Record) {
    let session = Session::current();
    session.annotate(record);
    session.check_setup(record);
    let head = &mut record.head;
    if has_workload::<A>() && plan.expectations.is_empty() && head.verdict == RunVerdict::Pass {
        let (expect, measured) = ("something is checked", "add a `[workload]` or an `[[expect]]`");
        head.expectations.push(Measured {
            expect: expect.into(),
            measured: measured.into(),
            holds: None,
        });
        head.verdict = RunVerdict::Inconclusive;
    }
}

fn once<A: App>(plan: &Plan, seed: u64, options: &RunOptions, verbosity: Verbosity) -> Record {
    let plan = &*with_default_check(plan);
    isolate(plan, seed, verbosity, || {
        let mut record = (const { engine::<A>().run })(plan, seed, options);
        finish::<A>(plan, &mut record);
        record
    })
}

fn checked<A: App>(plan: &Plan, seed: u64, options: &RunOptions) -> Record {
    let run = |options: &RunOptions, verbosity| once::<A>(plan, seed, options, verbosity);
    // An experiment asks for a checksum when it is about to compare two runs itself.
    let is_compared = options.trace_rows == RunOptions::CHECKSUM_ROWS;
    // Only a replay or a report has plots. It runs exactly once.
    if options.is_drawn && !is_compared {
        let record = run(options, Verbosity::Logs);
        logs::print(&record);
        return record;
    }
    let is_first = repeat::is_first::<A>();
    let mut record = run(options, Verbosity::Quiet);
    if repeat::is_due(&record) || is_compared {
        repeat::compare(&mut record, &run(options, Verbosity::Quiet), &run);
    } else if is_first {
        repeat::warn_if_different(&record, &run(options, Verbosity::Quiet));
    }
    record
}

/// Two runs in lockstep would share thread-locals, so these run one after the other.
fn twins<A: App>(plan: &Plan, seed: u64, options: &RunOptions) -> Result<Record, Box<Divergence>> {
    let [first, second] = [(); 2].map(|()| checked::<A>(plan, seed, options));
    Divergence::between(&first, &second).map_or(Ok(first), |divergence| Err(Box::new(divergence)))
}

fn observed<A: App>(
    plan: &Plan,
    seed: u64,
    options: &RunOptions,
    window: Window,
) -> (Record, Vec<Step>) {
    let plan = &*with_default_check(plan);
    let run = (const { engine::<A>().stage })(plan).observed_run();
    let run = run.expect("the engine records steps");
    let observe = || {
        isolate(plan, seed, Verbosity::Quiet, || {
            let (mut record, steps) = run(plan, seed, options, window);
            finish::<A>(plan, &mut record);
            (record, steps)
        })
    };
    let is_first = repeat::is_first::<A>();
    let (mut record, steps) = observe();
    if repeat::is_due(&record) {
        let run = |options: &RunOptions, verbosity| once::<A>(plan, seed, options, verbosity);
        repeat::compare(&mut record, &observe().0, &run);
    } else if is_first {
        repeat::warn_if_different(&record, &observe().0);
    }
    (record, steps)
}

fn stage<A: App>(_: &Plan) -> Box<dyn ScriptDriver + '_> {
    Box::new(SearchOnly(observed::<A>))
}

/// Supports guided search, but not scripts.
struct SearchOnly(ObservedRun);

impl ScriptDriver for SearchOnly {
    fn command(&mut self, _: &[&str]) -> Result<Vec<String>, String> {
        Err("scripts cannot run tokio programs; use a scenario file".to_owned())
    }

    fn violations(&self) -> &[Violation] {
        &[]
    }

    fn observed_run(&self) -> Option<ObservedRun> {
        Some(self.0)
    }
}
