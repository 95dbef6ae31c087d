//! For each abstract state, a schedule that reaches it.

use std::collections::BTreeMap;
use std::sync::Arc;

use rehearsal_sim::observe::Step;

use super::coverage::{Visit, WEIGHTS};
use super::random::Rng;
use super::schedule::Schedule;

/// The maximum number of states per abstraction. Later ones are ignored, which bounds memory.
const MAX_STATES: usize = 50_000;

#[derive(Default)]
pub(super) struct Corpus {
    states: [Vec<State>; WEIGHTS.len()],
    /// Each state's index in the list of its abstraction.
    indexes: BTreeMap<(usize, u64), usize>,
}

struct State {
    schedule: Arc<Schedule>,
    step: Step,
    /// The number of runs that reached the state or were derived from it.
    uses: u64,
}

/// An early visit leaves more time for further faults, and a simple schedule interferes less with them.
fn cost(schedule: &Schedule, step: &Step) -> u64 {
    let background = schedule.setup.document["fault"].as_array().map_or(0, Vec::len);
    step.at.0.saturating_mul((8 + 4 * background + schedule.faults.len()) as u64)
}

impl Corpus {
    pub(super) fn len(&self) -> usize {
        self.indexes.len()
    }

    pub(super) fn add(&mut self, schedule: &Arc<Schedule>, visits: &[Visit], rng: &mut Rng) {
        for &Visit { abstraction, state, step } in visits {
            let states = &mut self.states[abstraction as usize];
            let key = (abstraction as usize, state);
            if let Some(index) = self.indexes.get(&key) {
                let known = &mut states[*index];
                known.uses += 1;
                // Random replacement keeps the settings diverse.
                if cost(schedule, &step) < cost(&known.schedule, &known.step) || rng.percent(10) {
                    (known.schedule, known.step) = (Arc::clone(schedule), step);
                }
            } else if states.len() < MAX_STATES {
                self.indexes.insert(key, states.len());
                states.push(State { schedule: Arc::clone(schedule), step, uses: 1 });
            }
        }
    }

    /// Selects a rarely used state by tournament. Returns its schedule and the step that reached it.
    pub(super) fn select(&mut self, heal: u64, rng: &mut Rng) -> Option<(Schedule, Step)> {
        let reached =
            WEIGHTS.into_iter().enumerate().filter(|(list, _)| !self.states[*list].is_empty());
        let states = &mut self.states[rng.weighted(reached)?];
        let candidates = (0..rng.log_uniform(1, 15)).filter_map(|_| rng.index(states.len()));
        // A late state leaves little time for further faults.
        let score = |state: &State| {
            (state.uses + 4) * (heal / ((heal - state.step.at.0) / 16 + 1)).min(256)
        };
        let index = candidates.min_by_key(|index| score(&states[*index]))?;
        let state = &mut states[index];
        state.uses += 1;
        Some((Schedule::clone(&state.schedule), state.step))
    }
}
