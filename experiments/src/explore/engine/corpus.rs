//! The corpus of guided search: for each abstract state, one run that reaches it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rehearsal_scenarios::schedule::Rng;
use rehearsal_sim::observe::Step;

use super::coverage::{Abstraction, Delivery, Summary, Visit, WEIGHTS};
use super::{Candidate, Setup};

/// The maximum number of states per abstraction. Later ones are ignored, which bounds memory.
const MAX_STATES: usize = 20_000;

#[derive(Default)]
pub(super) struct Corpus {
    states: [Vec<State>; WEIGHTS.len()],
    /// Each state's index in the list of its abstraction.
    indexes: BTreeMap<u64, usize>,
    /// The states that write to disk or complete a quorum, and after which no crash has been tried
    /// yet. Each is an abstraction, an index into its list, and whether to crash before the step instead.
    crash_points: VecDeque<(Abstraction, usize, bool)>,
}

/// A run that mutations start from.
pub(super) struct Parent {
    pub(super) candidate: Candidate,
    /// The cost of the run. Cheap runs are preferred, because more of them fit into a search.
    events: u64,
    pub(super) deliveries: Vec<Delivery>,
}

struct State {
    parent: Arc<Parent>,
    step: Step,
    /// The number of runs that reached the state, plus the number of times that it was selected.
    uses: u64,
}

impl Corpus {
    pub(super) fn len(&self) -> usize {
        self.indexes.len()
    }

    pub(super) fn add(
        &mut self,
        candidate: &Candidate,
        events: u64,
        summary: &Summary,
        rng: &mut Rng,
    ) {
        let mut parent = None;
        let mut parent = || {
            let new = || Parent {
                candidate: candidate.clone(),
                events,
                deliveries: summary.deliveries.clone(),
            };
            Arc::clone(parent.get_or_insert_with(|| Arc::new(new())))
        };
        let cost = |events: u64, step: &Step| {
            u128::from(events)
                * (u128::from(step.at.0) + u128::from(candidate.setup.space.heal / 4))
        };
        for &Visit { abstraction, state, step } in &summary.visits {
            let states = &mut self.states[abstraction as usize];
            if let Some(known) = self.indexes.get(&state).and_then(|index| states.get_mut(*index)) {
                known.uses += 1;
                // Prefer a run that has few events and reaches the state early. Sometimes accept a
                // worse one too, so that the corpus keeps a variety of settings.
                let is_better = cost(events, &step) < cost(known.parent.events, &known.step);
                if rng.percent(if is_better { 55 } else { 10 }) {
                    (known.parent, known.step) = (parent(), step);
                }
            } else if states.len() < MAX_STATES {
                let is_write = abstraction == Abstraction::Transition && step.writes != 0;
                if is_write || abstraction == Abstraction::Quorum {
                    self.crash_points.push_back((abstraction, states.len(), false));
                }
                if is_write && step.sent_at < step.at {
                    self.crash_points.push_back((abstraction, states.len(), true));
                }
                self.indexes.insert(state, states.len());
                states.push(State { parent: parent(), step, uses: 1 });
            }
        }
    }

    /// Takes the oldest state after which no crash has been tried. Returns its run and the step
    /// that reached it, and whether to crash before that step.
    pub(super) fn crash_point(&mut self) -> Option<((Arc<Parent>, Step), bool)> {
        let (abstraction, index, is_before) = self.crash_points.pop_front()?;
        let state = &self.states[abstraction as usize][index];
        Some(((Arc::clone(&state.parent), state.step), is_before))
    }

    /// Selects the settings of a run that reached a rare state, such as a snapshot transfer.
    pub(super) fn select_setup(&mut self, rng: &mut Rng) -> Option<Arc<Setup>> {
        let has_quorums = !self.states[Abstraction::Quorum as usize].is_empty();
        let abstraction = if has_quorums && rng.percent(50) {
            Abstraction::Quorum
        } else {
            Abstraction::Transition
        };
        let state = tournament(&mut self.states[abstraction as usize], |_| 1, rng)?;
        Some(Arc::clone(&state.parent.candidate.setup))
    }

    /// Selects a rare state. Returns its run and the step that reached it.
    pub(super) fn select(&mut self, rng: &mut Rng) -> Option<(Arc<Parent>, Step)> {
        let reached = WEIGHTS.into_iter().enumerate();
        let list = rng.weighted(reached.filter(|(list, _)| !self.states[*list].is_empty()))?;
        // Penalize a state that is reached shortly before `heal`, because little time remains for
        // further faults.
        let lateness = |state: &State| {
            let heal = state.parent.candidate.setup.space.heal;
            (heal / ((heal - state.step.at.0) / 16 + 1)).min(256)
        };
        let state = tournament(&mut self.states[list], lateness, rng)?;
        Some((Arc::clone(&state.parent), state.step))
    }
}

/// Tournament selection: samples a few states, and returns the one with the lowest product of use
/// count, event count and `penalty`. Increments its use count.
fn tournament<'a>(
    states: &'a mut [State],
    penalty: fn(&State) -> u64,
    rng: &mut Rng,
) -> Option<&'a State> {
    let candidates = (0..rng.log_uniform(1, 12)).filter_map(|_| rng.index(states.len()));
    let score =
        |state: &State| ((state.uses + 4) * penalty(state)).saturating_mul(state.parent.events);
    let index = candidates.min_by_key(|index| score(&states[*index]))?;
    states[index].uses += 1;
    Some(&states[index])
}
