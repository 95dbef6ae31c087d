//! The scenario generator that targets a protocol's first role.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use rehearsal_scenarios::sizes::Sizes;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::time::Span;

use super::coverage::Coverage;
use super::generated_scenario::{FirstRoleScenario, GeneratorConfig};
use super::search::Search;
use super::{Fault, Latency, Network, Workload, fault, latency, network, workload};

/// The maximum number of node counts per role, smallest first, that a scenario lists as candidates
/// for the shrinker.
const SHRINK_SIZES: usize = 100;

/// A builder for a property test over generated scenarios.
///
/// By default, a scenario has the protocol's default node counts, up to six faults that start in
/// the first 3 seconds, and 3 more seconds to recover. It checks linearizability and all of the
/// protocol's invariants.
///
/// Crashes, pauses and partitions target **only the protocol's first role**.
/// [`Scenarios`](crate::authoring::Scenarios) targets every role.
#[derive(Clone, Debug)]
#[must_use = "no scenario runs until `check` or `try_check` is called"]
pub struct FirstRoleScenarios {
    pub(super) config: GeneratorConfig,
    roles: Vec<(String, RangeInclusive<u32>)>,
    network: BoxedStrategy<Network>,
    sync_latency: BoxedStrategy<Latency>,
    workload: BoxedStrategy<Workload>,
    fault: Option<BoxedStrategy<Fault>>,
    max_faults: usize,
    pub(super) search: Search,
    has_own_expectations: bool,
}

impl FirstRoleScenarios {
    /// Creates a test for the named protocol.
    pub fn of(protocol: &str) -> FirstRoleScenarios {
        FirstRoleScenarios {
            config: GeneratorConfig {
                protocol: protocol.to_owned(),
                default_nodes: 1,
                first_role: None,
                half_ms: 3_000,
                has_workload: true,
                users: None,
                bug: None,
                tables: String::new(),
                expectations: vec!["linearizable = true".to_owned()],
                sizes: Sizes::default(),
            },
            roles: Vec::new(),
            network: network().boxed(),
            sync_latency: latency(5_000).boxed(),
            workload: workload().boxed(),
            fault: None,
            max_faults: 6,
            search: Search::default(),
            has_own_expectations: false,
        }
    }

    /// Sets the range of node counts for a role, by its key in `[cluster]`. Shrinking stays within it.
    pub fn role(mut self, plural: &str, count: RangeInclusive<u32>) -> FirstRoleScenarios {
        assert!(!count.is_empty(), "the range of node counts for `{plural}` is empty: {count:?}");
        self.roles.retain(|(known, _)| known != plural);
        self.config.sizes = self.config.sizes.with(plural, count.clone().take(SHRINK_SIZES));
        self.roles.push((plural.to_owned(), count));
        self
    }

    /// Sets the strategy for network conditions.
    pub fn network(
        mut self,
        network: impl Strategy<Value = Network> + 'static,
    ) -> FirstRoleScenarios {
        self.network = network.boxed();
        self
    }

    /// Sets the strategy for disk sync latency.
    pub fn sync_latency(
        mut self,
        latency: impl Strategy<Value = Latency> + 'static,
    ) -> FirstRoleScenarios {
        self.sync_latency = latency.boxed();
        self
    }

    /// Sets the strategy for workloads.
    pub fn workload(
        mut self,
        workload: impl Strategy<Value = Workload> + 'static,
    ) -> FirstRoleScenarios {
        self.workload = workload.boxed();
        self
    }

    /// Sets the strategy for faults.
    pub fn faults(mut self, fault: impl Strategy<Value = Fault> + 'static) -> FirstRoleScenarios {
        self.fault = Some(fault.boxed());
        self
    }

    /// Sets the maximum number of faults per scenario. Zero disables faults.
    pub fn max_faults(mut self, count: usize) -> FirstRoleScenarios {
        self.max_faults = count;
        self
    }

    #[doc(hidden)]
    pub fn most_faults(self, count: usize) -> FirstRoleScenarios {
        self.max_faults(count)
    }

    /// Sets the scenario duration, at least 2 ms. Faults start in the first half.
    pub fn duration(mut self, span: Span) -> FirstRoleScenarios {
        self.config.half_ms = (span.0 / 2_000_000).max(1);
        self
    }

    #[doc(hidden)]
    pub fn lasting(self, span: Span) -> FirstRoleScenarios {
        self.duration(span)
    }

    /// Adds an `[[expect]]` line, such as `linearizable = true`. The first call replaces the
    /// default expectation.
    pub fn expect(mut self, line: &str) -> FirstRoleScenarios {
        if !self.has_own_expectations {
            self.config.expectations.clear();
            self.has_own_expectations = true;
        }
        self.config.expectations.push(line.to_owned());
        self
    }

    /// Adds TOML tables to every scenario, such as `"[raft]\nheartbeat = \"50ms\""`.
    pub fn tables(mut self, toml: &str) -> FirstRoleScenarios {
        self.config.tables = toml.to_owned();
        self
    }

    /// Enables a planted bug.
    pub fn bug(mut self, slug: &str) -> FirstRoleScenarios {
        self.config.bug = Some(slug.to_owned());
        self
    }

    /// Sets the number of scenarios (default 128). The environment variable `PROPTEST_CASES`
    /// overrides it, and `REHEARSAL_CASES_SEED=7` generates different scenarios.
    pub fn cases(mut self, cases: u32) -> FirstRoleScenarios {
        self.search.cases = Some(cases);
        self
    }

    /// Sets the directory in which failing scenarios are saved for replay. Defaults to
    /// `tests/regressions` in the crate under test.
    pub fn regressions(mut self, folder: impl Into<PathBuf>) -> FirstRoleScenarios {
        self.search.regressions = Some(folder.into());
        self
    }

    /// Disables saving and replaying failing scenarios.
    pub fn without_regressions(mut self) -> FirstRoleScenarios {
        self.search.regressions = None;
        self
    }

    #[doc(hidden)]
    pub fn unkept(self) -> FirstRoleScenarios {
        self.without_regressions()
    }

    /// Returns the scenario strategy, for use in `proptest!`. It has no catalog in which to look up
    /// the roles, so it crashes and pauses only `n1` and generates no partitions.
    pub fn strategy(&self) -> impl Strategy<Value = FirstRoleScenario> + use<> {
        let counts: Vec<_> = self.roles.iter().map(|(_, count)| count.clone()).collect();
        let half_ms = self.config.half_ms;
        let fault = self.fault.clone().unwrap_or_else(|| fault(half_ms).boxed());
        let names: Vec<String> = self.roles.iter().map(|(name, _)| name.clone()).collect();
        let config = Arc::new(self.config.clone());
        let environment = (self.network.clone(), self.sync_latency.clone(), self.workload.clone());
        let faults = vec(fault, 0..=self.max_faults);
        (counts, environment, faults, 0..1_000_000u64).prop_map(
            move |(counts, environment, faults, seed)| {
                let (network, sync_latency, workload) = environment;
                let roles = names.iter().cloned().zip(counts).collect();
                let config = Arc::clone(&config);
                FirstRoleScenario {
                    config,
                    tears_writes: false,
                    roles,
                    network,
                    sync_latency,
                    workload,
                    faults,
                    seed,
                }
            },
        )
    }

    /// Replays saved regressions, then checks newly generated scenarios. Prints what they never
    /// exercised to standard error.
    ///
    /// # Panics
    /// On the first failure. The message contains the violation, its causal chain, the minimized
    /// scenario and the path where it was saved.
    #[track_caller]
    pub fn check(self, catalog: &[Entry]) {
        super::search::conclude(self.coverage(catalog));
    }

    /// Like [`FirstRoleScenarios::check`], but returns the failure. If one is expected, also use
    /// [`FirstRoleScenarios::without_regressions`].
    ///
    /// # Errors
    /// The message that [`FirstRoleScenarios::check`] panics with.
    ///
    /// # Panics
    /// With a planted bug, on any failure that is not a detection of that bug, as
    /// [`Scenarios::try_check`](crate::authoring::Scenarios::try_check) does.
    #[track_caller]
    pub fn try_check(self, catalog: &[Entry]) -> Result<(), String> {
        self.coverage(catalog).map(drop)
    }

    /// Like [`FirstRoleScenarios::try_check`], but also returns what the scenarios never exercised.
    ///
    /// # Errors
    /// The message that [`FirstRoleScenarios::check`] panics with.
    ///
    /// # Panics
    /// As [`FirstRoleScenarios::try_check`] does.
    #[track_caller]
    pub fn coverage(mut self, catalog: &[Entry]) -> Result<Coverage, String> {
        self.find_first_role(catalog);
        let scenarios = self.strategy().prop_map(|scenario| scenario.toml()).boxed();
        let result = self.search.run(&self.config, &scenarios, catalog, &mut |state, text| {
            state.check_text(text.clone());
        });
        match result {
            Ok(coverage) => Ok(coverage),
            Err(failure) => Err(failure.into_message(self.config.has_bug())),
        }
    }

    /// Looks up the protocol's first role, whose nodes are the targets of node faults.
    fn find_first_role(&mut self, catalog: &[Entry]) {
        let Some(entry) = catalog.iter().find(|entry| entry.name == self.config.protocol) else {
            return;
        };
        if let Some(first) = (entry.roles)().first() {
            self.config.default_nodes = first.default_count;
            self.config.first_role = self.roles.iter().position(|(name, _)| name == first.plural);
        }
    }
}
