//! The scenario generator that targets every role.

use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use proptest::prelude::*;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::protocol::Protocol;
use rehearsal_sim::time::Span;

use super::campaign::{self, Faults};
use super::coverage::Coverage;
use super::failure::TestFailure;
use super::faults::FaultKind;
use super::search::{self, Generated as _};
use super::{FirstRoleScenarios, Latency, Network, Workload};

/// A generated scenario.
#[derive(Clone)]
#[non_exhaustive]
pub struct Scenario {
    /// The text of the scenario file, which `Debug` also prints.
    pub toml: String,
    /// The seed in that file.
    pub seed: u64,
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.toml)
    }
}

/// A property test that injects faults into every role: `Scenarios::of::<MyProtocol>().check()`.
///
/// It generates 128 scenarios with the protocol's default node counts and a random network, disk and
/// workload. Each gets 2 to 24 short runs: random fault schedules, and variations of the earlier
/// runs that reached rare states. It checks the protocol's invariants and, if there are client
/// operations, linearizability and progress.
#[derive(Clone)]
#[must_use = "no scenario runs until `check` or `try_check` is called"]
pub struct Scenarios {
    entry: Entry,
    /// The generator for everything except the faults.
    base: FirstRoleScenarios,
    faults: Faults,
}

impl Scenarios {
    /// Creates a test for a protocol.
    pub fn of<P: Protocol>() -> Self {
        Self::new(Entry::of::<P>())
    }

    /// Creates a test for a catalog entry, without compiling the engine for its protocol again.
    pub fn new(entry: Entry) -> Self {
        let mut base = FirstRoleScenarios::of(entry.name).max_faults(0).duration(Span::secs(10));
        // Allow proptest only a few shrink steps, because the scenario shrinker minimizes the
        // result afterwards.
        base.search.shrink_runs = 64;
        base.config.users = entry.starts_closed.then_some(4);
        if entry.operations.is_empty() || !(entry.roles)().iter().any(|role| role.takes_calls) {
            base.config.has_workload = false;
            base.config.expectations.clear();
        }
        Scenarios { entry, base, faults: Faults::default() }
    }

    /// Sets the range of node counts for a role, by its key in `[cluster]`. Shrinking stays within it.
    pub fn role(self, plural: &str, count: RangeInclusive<u32>) -> Self {
        Self { base: self.base.role(plural, count), ..self }
    }

    /// Exempts a role from crashes, pauses and disk stalls. Panics if there is no such role.
    #[track_caller]
    pub fn spare(mut self, plural: &str) -> Self {
        let roles: Vec<_> = (self.entry.roles)().iter().map(|role| role.plural).collect();
        let Some(role) = roles.iter().position(|role| *role == plural) else {
            panic!("unknown role `{plural}`: expected one of {roles:?}");
        };
        self.faults.spared.push(role);
        self
    }

    /// Disables a kind of fault. Background latency comes from [`Scenarios::network`].
    pub fn without(mut self, kind: FaultKind) -> Self {
        self.faults.kinds.retain(|other| *other != kind);
        self
    }

    /// Enables a kind of fault that is off by default.
    pub fn with(mut self, kind: FaultKind) -> Self {
        self.faults.kinds.push(kind);
        self
    }

    /// Sets the maximum number of faults per scenario.
    pub fn max_faults(mut self, max_faults: usize) -> Self {
        self.faults.max_faults = Some(max_faults);
        self
    }

    /// Keeps the generated faults of every run within a budget: at most this many nodes of a role
    /// are down, paused, recovering or cut off at once. By default, most runs stay within a minority
    /// of the first role, and the others have no budget.
    ///
    /// # Panics
    /// If `nodes` is 0. Use `max_faults(0)` for a test without faults.
    #[track_caller]
    pub fn fault_budget(mut self, nodes: u32) -> Self {
        assert!(nodes > 0, "a fault budget is at least 1; use `max_faults(0)` to disable faults");
        self.faults.budget = Some(nodes);
        self
    }

    /// Sets the strategy for network conditions.
    pub fn network(mut self, network: impl Strategy<Value = Network> + 'static) -> Self {
        self.faults.has_default_network = false;
        Self { base: self.base.network(network), ..self }
    }

    /// Sets the strategy for disk sync latency.
    pub fn sync_latency(self, latency: impl Strategy<Value = Latency> + 'static) -> Self {
        Self { base: self.base.sync_latency(latency), ..self }
    }

    /// Sets the strategy for workloads. A service that sets `STARTS_CLOSED` gets a closed-loop
    /// workload of four users, with a think time that approximates the generated rate.
    pub fn workload(self, workload: impl Strategy<Value = Workload> + 'static) -> Self {
        Self { base: self.base.workload(workload), ..self }
    }

    /// Sets the duration of each scenario. Faults end within its first two fifths. The `progress`
    /// check can report a violation only if at least 5 s without faults remain.
    pub fn duration(self, span: Span) -> Self {
        Self { base: self.base.duration(span), ..self }
    }

    /// Adds an `[[expect]]` line. The first call replaces the default, `linearizable = true`.
    pub fn expect(self, line: &str) -> Self {
        Self { base: self.base.expect(line), ..self }
    }

    /// Sets TOML tables to add to every scenario, such as the protocol's settings or further faults.
    /// A `[disk]` table replaces the generated one.
    pub fn tables(self, toml: &str) -> Self {
        Self { base: self.base.tables(toml), ..self }
    }

    /// Enables a planted bug, which does not influence generation. Also disables regression files,
    /// because a saved planted bug would fail the protocol's other tests.
    pub fn bug(self, slug: &str) -> Self {
        Self { base: self.base.bug(slug).without_regressions(), ..self }
    }

    /// Sets the number of scenarios, which scales the whole search. The environment variable
    /// `PROPTEST_CASES` overrides it.
    pub fn cases(self, cases: u32) -> Self {
        Self { base: self.base.cases(cases), ..self }
    }

    /// Generates scenarios until this much real time has passed, and reports its progress on standard
    /// error. [`Scenarios::cases`] can still end the test sooner. Shrinking may take longer.
    pub fn time_budget(mut self, budget: Duration) -> Self {
        self.base.search.time_budget = Some(budget);
        self
    }

    /// Continues after a failure, and reports each distinct one once: a violated property, or a panic
    /// with its message. Each is minimized, saved and announced as soon as it is found.
    pub fn keep_going(mut self) -> Self {
        self.base.search.keeps_going = true;
        self
    }

    /// Accepts a known failure, so that the test can find others. `name` is a property, such as
    /// `message_storm`, or a property and a part of its message, such as `panicked: out of range`.
    /// A pass lists the runs that each accepted failure ended.
    pub fn accept(mut self, name: &str) -> Self {
        self.base.search.accepted.push(name.to_owned());
        self
    }

    /// Sets the generator's seed (default 0). `REHEARSAL_CASES_SEED` overrides it.
    pub fn seed(mut self, seed: u64) -> Self {
        self.base.search.seed = seed;
        self
    }

    /// Sets the directory in which failing scenarios are saved for replay, by default
    /// `tests/regressions`. `None` disables saving and replaying.
    pub fn regressions(mut self, folder: Option<PathBuf>) -> Self {
        self.base.search.regressions = folder;
        self
    }

    /// Returns the scenario strategy, for use in `proptest!`. Its fault schedules are random, without
    /// the variations that [`Scenarios::check`] adds.
    pub fn strategy(&self) -> impl Strategy<Value = Scenario> + use<> {
        let cases = campaign::strategy(self.entry, &self.base, &self.faults);
        cases.prop_map(|case| Scenario { toml: case.text(), seed: case.seed })
    }

    /// Replays saved regressions, then checks generated scenarios. Prints any gaps in their
    /// [`Coverage`] to standard error.
    ///
    /// # Panics
    /// On the first failure, with the minimized scenario. Also if an expectation, or the whole test,
    /// examined nothing.
    #[track_caller]
    pub fn check(self) {
        search::conclude(self.try_check());
    }

    /// Like [`Scenarios::check`], but returns the coverage or the failure.
    ///
    /// # Errors
    /// The message that [`Scenarios::check`] panics with.
    ///
    /// # Panics
    /// With a planted bug, an error always means that the bug was found: a scenario fails with it and
    /// not without it. Any other failure panics, such as an unknown bug, a bug that no scenario reached
    /// or an inconclusive result.
    #[track_caller]
    pub fn try_check(self) -> Result<Coverage, String> {
        let has_bug = self.base.config.has_bug();
        match self.run() {
            Ok(coverage) => Ok(coverage),
            Err(failure) => Err(failure.into_message(has_bug)),
        }
    }

    /// Like [`Scenarios::try_check`], but returns every failure as a typed value, even with a planted bug.
    ///
    /// # Errors
    /// A violation, an inconclusive result or an invalid scenario.
    pub fn run(self) -> Result<Coverage, TestFailure> {
        campaign::run(self.entry, &self.base, &self.faults)
    }
}
