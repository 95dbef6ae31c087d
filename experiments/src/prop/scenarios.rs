//! The scenario generator that targets every role.

use std::fmt;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use proptest::collection::vec;
use proptest::prelude::*;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::protocol::Protocol;
use rehearsal_sim::time::Span;

use super::coverage::Coverage;
use super::faults::{self, FaultKind, Targets};
use super::{Day, Days, Latency, Network, Workload, search};
use crate::case::no_verdict;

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
/// By default, it runs 128 scenarios of 10 s with the protocol's default node counts, a random network,
/// disk and workload, and up to eight faults of any [`FaultKind`]. It checks the protocol's invariants
/// and, if there are client operations, linearizability and progress.
#[derive(Clone)]
#[must_use = "no scenario runs until `check` or `try_check` is called"]
pub struct Scenarios {
    entry: Entry,
    /// Generates everything except the faults.
    base: Days,
    kinds: Vec<FaultKind>,
    spared: Vec<String>,
    max_faults: usize,
}

impl Scenarios {
    /// Creates a test for a protocol.
    pub fn of<P: Protocol>() -> Self {
        Self::new(Entry::of::<P>())
    }

    /// Creates a test for a catalog entry, without compiling the engine for its protocol again.
    pub fn new(entry: Entry) -> Self {
        let mut base = Days::of(entry.name).most_faults(0).lasting(Span::secs(10));
        // The scenario shrinker continues where proptest stops.
        base.search.shrink_runs = 64;
        base.frame.users = entry.starts_closed.then_some(4);
        if entry.operations.is_empty() || !(entry.roles)().iter().any(|role| role.takes_calls) {
            base.frame.has_workload = false;
            base.frame.expectations.clear();
        }
        Scenarios { entry, base, kinds: FaultKind::ALL.to_vec(), spared: Vec::new(), max_faults: 8 }
    }

    /// Sets the range of node counts for a role, by its key in `[cluster]`. Shrinking stays within it.
    pub fn role(self, plural: &str, count: RangeInclusive<u32>) -> Self {
        Self { base: self.base.role(plural, count), ..self }
    }

    /// Exempts a role from crashes, pauses and disk stalls. Panics if there is no such role.
    #[track_caller]
    pub fn spare(mut self, plural: &str) -> Self {
        let roles: Vec<_> = (self.entry.roles)().iter().map(|role| role.plural).collect();
        assert!(roles.contains(&plural), "unknown role `{plural}`: expected one of {roles:?}");
        self.spared.push(plural.to_owned());
        self
    }

    /// Disables a kind of fault. Background loss and latency come from [`Scenarios::network`].
    pub fn without(mut self, kind: FaultKind) -> Self {
        self.kinds.retain(|other| *other != kind);
        self
    }

    /// Sets the maximum number of faults per scenario.
    pub fn max_faults(self, max_faults: usize) -> Self {
        Self { max_faults, ..self }
    }

    /// Sets the strategy for network conditions.
    pub fn network(self, network: impl Strategy<Value = Network> + 'static) -> Self {
        Self { base: self.base.network(network), ..self }
    }

    /// Sets the strategy for disk sync latency.
    pub fn sync_latency(self, latency: impl Strategy<Value = Latency> + 'static) -> Self {
        Self { base: self.base.sync_latency(latency), ..self }
    }

    /// Sets the strategy for workloads. A service with `STARTS_CLOSED` gets four closed-loop users,
    /// whose think time approximates the rate.
    pub fn workload(self, workload: impl Strategy<Value = Workload> + 'static) -> Self {
        Self { base: self.base.workload(workload), ..self }
    }

    /// Sets the duration. Faults start in its first fifth and end by its second. A violation of
    /// `progress` needs 5 s without faults.
    pub fn duration(self, span: Span) -> Self {
        Self { base: self.base.lasting(span), ..self }
    }

    /// Adds an `[[expect]]` line. The first call replaces the default, `linearizable = true`.
    pub fn expect(self, line: &str) -> Self {
        Self { base: self.base.expect(line), ..self }
    }

    /// Sets TOML tables to add to every scenario, such as the protocol's settings or further faults.
    pub fn tables(self, toml: &str) -> Self {
        Self { base: self.base.tables(toml), ..self }
    }

    /// Enables a planted bug, which does not influence generation. Also disables regression files,
    /// because a saved planted bug would fail the protocol's other tests.
    pub fn bug(self, slug: &str) -> Self {
        Self { base: self.base.bug(slug).unkept(), ..self }
    }

    /// Sets the number of scenarios. The environment variable `PROPTEST_CASES` overrides it.
    pub fn cases(self, cases: u32) -> Self {
        Self { base: self.base.cases(cases), ..self }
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

    /// Returns the scenario strategy, for use in `proptest!`.
    pub fn strategy(&self) -> impl Strategy<Value = Scenario> + use<> {
        let faults = if self.kinds.is_empty() {
            Just(Vec::new()).boxed()
        } else {
            vec(faults::strategy(self.kinds.clone(), self.window_ms()), 0..=self.max_faults).boxed()
        };
        let this = self.clone();
        (faults, any::<bool>(), self.base.strategy()).prop_map(
            move |(faults, tears_writes, base)| {
                let base = Day { tears_writes, ..base };
                Scenario {
                    toml: base.toml() + &this.targets(&base).tables(faults),
                    seed: base.seed,
                }
            },
        )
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
        let scenarios = self.strategy().prop_map(|scenario| scenario.toml).boxed();
        let coverage = self.base.search.run(&self.base.frame, &scenarios, &[self.entry])?;
        let Coverage { evidence, cases, .. } = &coverage;
        if evidence
            .properties
            .values()
            .chain(evidence.expectations.values())
            .all(|all| all.runs == 0)
        {
            let reason =
                format!("inconclusive: nothing was checked in {cases} generated scenarios");
            return Err(no_verdict(reason, self.base.frame.has_bug()));
        }
        Ok(coverage)
    }

    fn window_ms(&self) -> u64 {
        (2 * self.base.frame.half_ms / 5).max(1)
    }

    fn targets(&self, base: &Day) -> Targets {
        let (mut roles, mut spared) = (Vec::new(), Vec::new());
        for (index, role) in (self.entry.roles)().iter().enumerate() {
            let generated = base.roles.iter().find(|(plural, _)| plural == role.plural);
            let count = generated.map_or(role.default_count, |(_, count)| *count);
            let prefix = if index == 0 { "n" } else { role.singular };
            let names: Vec<_> = (1..=count).map(|number| format!("{prefix}{number}")).collect();
            if self.spared.iter().any(|plural| plural == role.plural) {
                spared.extend_from_slice(&names);
            }
            roles.extend((count > 0).then_some(names));
        }
        Targets { roles, spared, messages: self.entry.messages, window_ms: self.window_ms() }
    }
}
