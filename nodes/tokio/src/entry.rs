//! The catalog entry of an [`App`], which isolates each run and repeats some.

use rehearsal_experiments::scenarios::{Request, load_text};
use rehearsal_sim::authoring::ClientServer;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::divergence::Divergence;
use rehearsal_sim::observe::{ObservedRun, Step, Window};
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::protocol::{Role as _, RoleInfo};
use rehearsal_sim::record::{Record, Violation};
use rehearsal_sim::script::ScriptDriver;

use crate::app::App;
use crate::process::Process;
use crate::session::{Verbosity, isolate};
use crate::{logs, repeat};

/// Returns a program's catalog entry, for `Scenarios::new`, `check_file` and the other experiments.
pub const fn entry<A: App>() -> Entry {
    Entry {
        roles: roles::<A>,
        run: checked::<A>,
        twins: twins::<A>,
        stage: stage::<A>,
        ..engine::<A>()
    }
}

/// Runs a scenario, given as text, once and without a trace. Returns the record, whether or not the
/// run passed.
///
/// # Panics
/// If the scenario is invalid.
#[track_caller]
pub fn run<A: App>(scenario: &str, seed: u64) -> Record {
    let loaded = load_text(scenario.as_bytes(), &Request::of("the scenario"), &[entry::<A>()]);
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

fn once<A: App>(plan: &Plan, seed: u64, options: &RunOptions, verbosity: Verbosity) -> Record {
    isolate(seed, verbosity, || (const { engine::<A>().run })(plan, seed, options))
}

fn checked<A: App>(plan: &Plan, seed: u64, options: &RunOptions) -> Record {
    let is_traced = ![0, RunOptions::CHECKSUM_ROWS].contains(&options.trace_rows);
    if is_traced {
        let record = once::<A>(plan, seed, options, Verbosity::Logs);
        logs::print(&record);
        return record;
    }
    let run = |options: &RunOptions, verbosity| once::<A>(plan, seed, options, verbosity);
    let mut record = run(options, Verbosity::Quiet);
    // An experiment asks for a checksum when it is about to compare two runs itself.
    if repeat::is_due(seed) || options.trace_rows == RunOptions::CHECKSUM_ROWS {
        repeat::compare(&mut record, &run(options, Verbosity::Quiet), &run);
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
    let run = (const { engine::<A>().stage })(plan).observed_run();
    let run = run.expect("the engine records steps");
    let observe = || isolate(seed, Verbosity::Quiet, || run(plan, seed, options, window));
    let (mut record, steps) = observe();
    if repeat::is_due(seed) {
        let run = |options: &RunOptions, verbosity| once::<A>(plan, seed, options, verbosity);
        repeat::compare(&mut record, &observe().0, &run);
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
