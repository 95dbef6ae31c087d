//! Bounded model checking: every order of deliveries, timers, disk syncs, crashes and client calls.
//!
//! Register the protocol with [`Entry::explorable`], and set the bounds in the scenario's
//! `[exhaustive]` table. `docs/guides/model-checking.md` describes the model.

mod report;
mod script;
mod search;

use std::fmt;

use rehearsal_scenarios::exhaustive::{Settings, Unwrapped};
use rehearsal_scenarios::{Loaded, Request, load_text};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{Expect, Plan, RunOptions};
use rehearsal_sim::record::RunVerdict;
#[doc(inline)]
pub use rehearsal_sim::simulation::model_check::Bounds;
use rehearsal_sim::simulation::model_check::Coverage;

#[doc(hidden)]
pub use self::report::{CounterexampleScript as Counterexample, ModelCheckReport as Report};
pub use self::report::{CounterexampleScript, ModelCheckReport, Statistics};
use self::search::{End, Search};
use crate::planted::UNRELATED;

/// The thread count and resource limits of a search. Reaching a limit makes the search
/// inconclusive.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The number of threads, which does not affect the report. Defaults to the number of cores.
    pub jobs: usize,
    /// The limit on the estimated memory, in bytes. Defaults to 2 GiB; at most 256 GiB are used.
    pub max_memory: u64,
    /// The limit on the steps of an execution. There is none by default.
    pub max_depth: Option<u32>,
    /// The limit on distinct states. There is none by default. States are counted between batches, so
    /// a search stops a little above it.
    pub max_states: Option<u64>,
    /// The number of configurations that the linearizability checker may explore for one history.
    pub check_budget: u64,
    /// Called after each depth is completed.
    pub progress: fn(&Statistics),
}

impl Default for Options {
    fn default() -> Options {
        Options {
            jobs: std::thread::available_parallelism().map_or(1, usize::from),
            max_memory: 2 << 30,
            max_depth: None,
            max_states: None,
            check_budget: RunOptions::QUIET.check_budget,
            progress: |_| {},
        }
    }
}

/// Why a scenario could not be explored.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// This protocol was not registered with [`Entry::explorable`].
    NotExplorable(&'static str),
    /// The scenario uses connections, which are not modelled.
    Connections,
    /// The engine did not reproduce a violation. The text shows how far the replay got.
    NotReproduced(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NotExplorable(protocol) => write!(
                f,
                "`{protocol}` does not support exhaustive search: it is not registered with \
                 `Entry::explorable`"
            ),
            Error::Connections => f.write_str("exhaustive search does not model connections; it needs `network.connections = false`"),
            Error::NotReproduced(replay) => {
                write!(f, "the engine did not reproduce a counterexample:\n{replay}")
            }
        }
    }
}

impl std::error::Error for Error {}

/// Explores a scenario, given as text, with the default options.
///
/// # Panics
/// Unless the search passes. The message contains the counterexample, if there is one.
#[track_caller]
pub fn check(scenario: &str, catalog: &[Entry]) -> ModelCheckReport {
    let loaded = load_text(scenario.as_bytes(), &Request::of("the scenario"), catalog);
    match loaded.map(|loaded| explore(&loaded, &Options::default())) {
        Ok(Ok(report)) if report.verdict == RunVerdict::Pass => report,
        Ok(Ok(report)) => panic!("exhaustive search did not pass:\n{report}"),
        Ok(Err(error)) => panic!("{error}"),
        Err(diagnostics) => panic!("invalid scenario:\n{diagnostics}"),
    }
}

/// Visits the states within a scenario's bounds in breadth-first order, until a property is violated.
/// With a planted bug, the search is inconclusive if that execution also fails without the bug.
///
/// # Errors
/// See [`Error`]. A violation is not an error.
pub fn explore(loaded: &Loaded, options: &Options) -> Result<ModelCheckReport, Error> {
    let Some(Unwrapped { loaded, switch, ignored }) = Unwrapped::of(loaded) else {
        return explore_model(loaded, options, Vec::new());
    };
    let mut report = explore_model(&loaded, options, ignored)?;
    report.abstractions.push(format!("connections: not modelled, so `{switch}` is off"));
    Ok(report)
}

/// `ignored` lists the keys that were removed from the scenario.
fn explore_model(
    loaded: &Loaded,
    options: &Options,
    ignored: Vec<String>,
) -> Result<ModelCheckReport, Error> {
    let (plan, protocol) = (&loaded.plan, loaded.entry.name);
    let explorer = loaded.entry.explorer().ok_or(Error::NotExplorable(protocol))?;
    let options = Options { max_memory: options.max_memory.min(256 << 30), ..options.clone() };
    let mut settings = Settings::of(loaded);
    settings.unsupported.extend(ignored);
    let mut model = explorer(plan, settings.bounds, options.check_budget);
    if model.uses_connections() {
        return Err(Error::Connections);
    }
    let mut search = Search::new(&mut model, &options);
    let end = search.run();
    let (statistics, mut coverage) = (search.statistics(), model.coverage());

    let mut inconclusive = outside_the_model(plan, &settings);
    let mut counterexample = None;
    match &end {
        End::Exhausted => inconclusive.extend(missing_evidence(plan, &coverage)),
        End::DepthLimit => inconclusive.push("the depth limit was reached".to_owned()),
        End::StateLimit => inconclusive.push("the state limit was reached".to_owned()),
        End::MemoryLimit => inconclusive.push("the memory limit was reached".to_owned()),
        End::Violation(property, steps) => {
            settings.overrides.extend(coverage.is_random.then(|| format!("seed={}", plan.seed)));
            counterexample = script::replay(loaded, &settings.overrides, property, steps)?;
            if counterexample.is_none() {
                inconclusive.push(format!(
                    "the shortest counterexample {UNRELATED}, so search without the bug first"
                ));
            }
            coverage.properties.iter_mut().for_each(|(name, tested)| *tested |= name == property);
        }
    }
    let properties = |exercised| {
        coverage.properties.iter().filter(|one| one.1 == exercised).map(|one| one.0).collect()
    };
    Ok(ModelCheckReport {
        verdict: match counterexample {
            Some(_) => RunVerdict::Fail,
            None if inconclusive.is_empty() => RunVerdict::Pass,
            None => RunVerdict::Inconclusive,
        },
        exhausted: matches!(end, End::Exhausted),
        bounds: settings.bounds,
        statistics,
        checked: properties(true),
        unexercised: properties(false),
        abstractions: abstractions(plan, &settings, &coverage),
        inconclusive,
        counterexample,
    })
}

/// The safety property that an expectation requires, if it requires one.
fn required_property(expect: &Expect) -> Option<&str> {
    match expect {
        Expect::Linearizable => Some("linearizable"),
        Expect::Holds(property) => Some(property),
        _ => None,
    }
}

fn outside_the_model(plan: &Plan, settings: &Settings) -> Vec<String> {
    let keys =
        settings.unsupported.iter().map(|key| format!("the setting `{key}` is not modelled"));
    let unchecked = plan.expectations.iter().filter(|one| required_property(&one.expect).is_none());
    keys.chain(unchecked.map(|one| format!("the expectation `{}` is not checked", one.text)))
        .collect()
}

fn missing_evidence(plan: &Plan, coverage: &Coverage) -> Vec<String> {
    let required = plan.expectations.iter().filter_map(|one| required_property(&one.expect));
    let mut reasons: Vec<String> = required
        .filter(|name| !coverage.properties.contains(&(name, true)))
        .map(|name| format!("`{name}` is expected, but no execution exercised it"))
        .collect();
    if !coverage.properties.iter().any(|(_, is_exercised)| *is_exercised) {
        reasons.push("nothing was checked".to_owned());
    }
    if coverage.misses_bug {
        reasons.push("no execution reached the planted bug".to_owned());
    }
    reasons.extend(
        coverage.undecided.iter().map(|why| format!("linearizability is undecided: {why}")),
    );
    reasons
}

fn abstractions(plan: &Plan, settings: &Settings, coverage: &Coverage) -> Vec<String> {
    let random = if coverage.is_random {
        format!("random choices: fixed by seed {}, not enumerated", plan.seed)
    } else {
        "random choices: no node made any".to_owned()
    };
    vec![
        "time: clocks do not advance, and an armed timer can fire at any step".to_owned(),
        "network: any delay; any order and any loss, except on FIFO links".to_owned(),
        random,
        "liveness and end-of-run checks: not evaluated".to_owned(),
        format!("replaced by the bounds: {}", settings.abstracted.join(", ")),
    ]
}
