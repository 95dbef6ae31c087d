//! The search behind guided exploration and property tests. It chooses schedules, and keeps those
//! that reach rare abstract states. The caller supplies the settings and runs the schedules.

mod corpus;
mod coverage;
mod mutate;
mod records;
mod run;

use std::collections::VecDeque;
use std::sync::Arc;

use rehearsal_scenarios::schedule::{Rng, Schedule, Space};
use rehearsal_sim::plan::Plan;

use self::corpus::Corpus;
pub(crate) use self::mutate::random_schedule;
pub(crate) use self::run::{Observed, Trial};
use crate::evidence::{is_useful, is_wasted};

/// One run in this many runs for the scenario's full duration. The others may end once the protocol
/// has recovered from the faults.
const FULL_LENGTH_EVERY: u64 = 24;
/// The percentage of runs that are generated from scratch, instead of from a run in the corpus.
const RANDOM_PERCENT: u64 = 40;
/// Among the runs that derive from an earlier run, the percentage that reuse only its settings and
/// get a new random schedule.
const SAME_SETUP_PERCENT: u64 = 45;
/// The number of setups whose compiled distributions are cached, at up to 300 KB each.
const CACHED_PLANS: usize = 128;
/// Run seeds are below this, so that they are short and fit a TOML integer.
pub(crate) const SEEDS: u64 = 1_000_000_000;

/// A scenario before the search adds faults.
pub(crate) struct Setup {
    pub(crate) text: String,
    pub(crate) plan: Plan,
    pub(crate) space: Space,
    /// The fault budget: how many nodes of a role may be unavailable at once. Some runs ignore it.
    pub(crate) budget: u32,
}

/// The input of one run.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub(crate) setup: Arc<Setup>,
    pub(crate) seed: u64,
    pub(crate) schedule: Schedule,
}

impl Candidate {
    /// The scenario file that repeats the run.
    pub(crate) fn text(&self) -> String {
        let Setup { text, plan, space, .. } = &*self.setup;
        let [old, new] = [plan.seed, self.seed].map(|seed| format!("\nseed = {seed}\n"));
        text.replacen(&old, &new, 1) + &self.schedule.tables(space)
    }
}

/// Counts of the search's runs, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) runs: u64,
    /// Runs that ended stalled without a quorum, or in which no operation succeeded.
    wasted: u64,
    pub(crate) useful: u64,
    /// Runs that failed when they were ended early, but not when they were repeated at full length.
    false_alarms: u64,
}

pub(crate) struct Search {
    pub(crate) rng: Rng,
    pub(crate) counts: Counts,
    corpus: Corpus,
    prepared: u64,
    plans: VecDeque<(Arc<Setup>, Plan)>,
}

impl Search {
    pub(crate) fn new(seed: u64) -> Search {
        let (counts, corpus, plans) = Default::default();
        Search { rng: Rng::new(seed), counts, corpus, prepared: 0, plans }
    }

    /// The number of abstract states reached.
    pub(crate) fn states(&self) -> usize {
        self.corpus.len()
    }

    /// The percentage of new schedules that ignore the fault budget. It drops once more than a
    /// tenth of the runs are wasted, which suggests that the protocol does not recover from such
    /// schedules.
    fn beyond_budget_percent(&self) -> u64 {
        if self.counts.wasted * 10 > self.counts.runs { 8 } else { 45 }
    }

    /// A new random schedule for a setup.
    pub(crate) fn random(&mut self, setup: Arc<Setup>) -> Candidate {
        let is_beyond = self.rng.percent(self.beyond_budget_percent());
        let schedule = random_schedule(&setup, is_beyond, &mut self.rng);
        Candidate { setup, seed: self.rng.below(SEEDS), schedule }
    }

    /// A variation of an earlier run. `None` if the next run should be a random one.
    pub(crate) fn mutation(&mut self) -> Option<Candidate> {
        if self.rng.percent(RANDOM_PERCENT) {
            return None;
        }
        if self.rng.percent(SAME_SETUP_PERCENT) {
            let setup = self.corpus.select_setup(&mut self.rng)?;
            return Some(self.random(setup));
        }
        let beyond = self.beyond_budget_percent();
        mutate::next(&mut self.corpus, beyond, &mut self.rng)
    }

    /// Builds the plan of a candidate, and decides whether its run may end early.
    pub(crate) fn prepare(&mut self, candidate: Candidate) -> Trial {
        let Setup { plan, space, .. } = &*candidate.setup;
        let cached = self.plans.iter().find(|(setup, _)| Arc::ptr_eq(setup, &candidate.setup));
        let mut plan = cached.map(|(_, plan)| plan.clone()).unwrap_or_else(|| {
            // Give the copy its own cache of compiled distributions. A cache shared with the setup
            // would stay in memory for as long as the corpus holds that setup.
            let mut copy = Plan { laws: Default::default(), ..plan.clone() };
            copy.settings_mut().clone_from(plan.settings());
            self.plans.truncate(CACHED_PLANS - 1);
            self.plans.push_front((Arc::clone(&candidate.setup), copy.clone()));
            copy
        });
        plan.seed = candidate.seed;
        candidate.schedule.add_to(&mut plan, space);
        let is_full_length = self.prepared.is_multiple_of(FULL_LENGTH_EVERY)
            || self.counts.false_alarms * 4 > self.counts.runs + 16;
        self.prepared += 1;
        Trial { candidate, plan, is_full_length }
    }

    /// Counts a finished run. Adds its states to the corpus, unless it violated a property or
    /// stalled without a quorum.
    pub(crate) fn add(&mut self, trial: &Trial, observed: &Observed) {
        let head = &observed.record.head;
        self.counts.runs += 1;
        self.counts.wasted += u64::from(is_wasted(head));
        self.counts.useful += u64::from(is_useful(head));
        self.counts.false_alarms += u64::from(observed.was_false_alarm);
        if head.violations.is_empty() && head.legally_stuck.is_none() {
            self.corpus.add(&trial.candidate, head.events, &observed.summary, &mut self.rng);
        }
    }
}
