//! Numbers the states of one object for the lookahead search, merging those that no reply depends
//! on.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::service::Accepts;

use super::timeline::{Op, Timeline};
use crate::group_equal::group_equal;
use crate::linearizable::erased::{Model, State};

/// The ID shared by all states that no reply in the history depends on.
pub(in crate::linearizable) const UNOBSERVED: usize = 0;

/// The maximum number of calls to `Sequential::origins` for one object.
const MAX_ORIGIN_QUERIES: usize = 4_000_000;

/// A transition between different states, as `(from, operation, to)`.
pub(in crate::linearizable) type Edge = (usize, usize, usize);

/// The numbered states, with a cache of the transitions between them.
pub(in crate::linearizable) struct States {
    model: Model,
    known: Vec<Option<State>>,
    numbers: BTreeMap<State, usize>,
    /// Whether all states that replies depend on have been enumerated, so that the others can be
    /// merged.
    pub(in crate::linearizable) complete: bool,
    /// The transitions between observed states, excluding blind writes. Empty unless `complete` is
    /// set.
    pub(in crate::linearizable) edges: Vec<Edge>,
    steps: Table,
    /// For each operation that is a blind write, the state that it produces.
    pub(in crate::linearizable) written_states: Vec<Option<usize>>,
}

impl States {
    /// Enumerates the observed states if the model's hints allow it. Otherwise, states are numbered
    /// on demand.
    pub(in crate::linearizable) fn new(timeline: &Timeline) -> States {
        let mut states = States {
            model: timeline.model,
            known: vec![None],
            numbers: BTreeMap::new(),
            complete: false,
            edges: Vec::new(),
            steps: Table::default(),
            written_states: Vec::new(),
        };
        if states.enumerate_observed(timeline).is_some() {
            states.complete = true;
        } else {
            (states.known, states.numbers) = (vec![None], BTreeMap::new());
            states.edges.clear();
        }
        let goal = |op: &Op| {
            op.is_blind
                .then(|| timeline.model.apply(&timeline.model.initial(), op.call.operation).0)
        };
        let written_states: Vec<_> = timeline.ops.iter().map(goal).collect();
        states.written_states =
            written_states.into_iter().map(|goal| goal.map(|g| states.number(g))).collect();
        states
    }

    /// Numbers the states that replies depend on, and all states that can reach one of them without
    /// a blind write. Returns `None` if the model lacks a hint or the query limit is reached.
    fn enumerate_observed(&mut self, timeline: &Timeline) -> Option<()> {
        let mut updates = Vec::new();
        for (index, op) in timeline.ops.iter().enumerate() {
            match &op.accepts {
                Accepts::Unknown => return None,
                Accepts::In(state) | Accepts::NotIn(state) => {
                    self.add(state.clone());
                }
                Accepts::Nowhere | Accepts::Everywhere => {}
            }
            if op.is_legal && !op.is_read && !op.is_blind {
                updates.push(index);
            }
        }
        let operation = |place: usize| timeline.ops[place].call.operation;
        let updates = group_equal(updates, &|a, b| operation(a).cmp(operation(b)));
        let mut edges = BTreeSet::new();
        let (mut next, mut queries) = (1, 0);
        while next < self.known.len() {
            let after = self.known[next].clone()?;
            queries += updates.len();
            if queries > MAX_ORIGIN_QUERIES {
                return None;
            }
            for indices in &updates {
                let operation = operation(indices[0]);
                for origin in self.model.origins(operation, &after)? {
                    if *origin == *after || *self.model.apply(&origin, operation).0 != *after {
                        continue;
                    }
                    let from = self.add(origin);
                    edges.extend(indices.iter().map(|&op| (from, op, next)));
                }
            }
            next += 1;
        }
        for (index, op) in timeline.ops.iter().enumerate() {
            let Accepts::In(state) = &op.accepts else { continue };
            let (after, reply) = self.model.apply(state, op.call.operation);
            let ends = (self.numbers.get(state), self.numbers.get(&after));
            if let (Some(&from), Some(&to), true) = (ends.0, ends.1, op.reply == Some(&*reply)) {
                edges.extend((from != to).then_some((from, index, to)));
            }
        }
        self.edges = edges.into_iter().collect();
        Some(())
    }

    fn add(&mut self, state: State) -> usize {
        let States { known, numbers, .. } = self;
        *numbers.entry(state).or_insert_with_key(|state| {
            known.push(Some(state.clone()));
            known.len() - 1
        })
    }

    fn number(&mut self, state: State) -> usize {
        if self.complete {
            self.numbers.get(&state).copied().unwrap_or(UNOBSERVED)
        } else {
            self.add(state)
        }
    }

    /// The ID of the initial state.
    pub(in crate::linearizable) fn initial(&mut self) -> usize {
        self.number(self.model.initial())
    }

    /// The ID of `state`, if it has one of its own.
    pub(in crate::linearizable) fn find(&self, state: &State) -> Option<usize> {
        self.numbers.get(state).copied()
    }

    /// The number of state IDs in use.
    pub(in crate::linearizable) fn len(&self) -> usize {
        self.known.len()
    }

    /// The state after applying operation `index` in `state`, or `None` if its reply would not
    /// match.
    pub(in crate::linearizable) fn step(
        &mut self,
        state: usize,
        index: usize,
        op: &Op,
    ) -> Option<usize> {
        if op.is_legal && self.written_states[index].is_some() {
            return self.written_states[index];
        }
        if self.complete && state == UNOBSERVED {
            return match op.accepts {
                Accepts::Everywhere | Accepts::NotIn(_) => {
                    Some(self.written_states[index].unwrap_or(UNOBSERVED))
                }
                _ => None,
            };
        }
        let key = (state as u64) << 32 | index as u64;
        if let Some(found) = self.steps.get(key) {
            return found.checked_sub(1);
        }
        let before = self.known[state].as_ref().expect("only the unobserved state has no value");
        let result =
            self.model.step(before, op.call.operation, op.reply).map(|after| self.number(after));
        self.steps.insert(key, result.map_or(0, |next| next + 1));
        result
    }
}

/// A transition cache with linear probing. It is never iterated, so results do not depend on its
/// layout.
#[derive(Default)]
struct Table {
    /// Pairs of the key plus one and the value. A zero key marks an empty cell.
    cells: Vec<(u64, usize)>,
    pending_used: usize,
}

impl Table {
    fn cell(&self, key: u64) -> usize {
        let mask = self.cells.len() as u64 - 1;
        let mut at = key.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32) & mask;
        loop {
            let index = usize::try_from(at).expect("a table fits into memory");
            if self.cells[index].0 == 0 || self.cells[index].0 == key + 1 {
                return index;
            }
            at = (at + 1) & mask;
        }
    }

    fn get(&self, key: u64) -> Option<usize> {
        let (found, value) =
            *self.cells.get(self.cells.len().checked_sub(1).map(|_| self.cell(key))?)?;
        (found != 0).then_some(value)
    }

    fn insert(&mut self, key: u64, value: usize) {
        if self.pending_used * 2 >= self.cells.len() {
            let size = (self.cells.len() * 2).max(64);
            let old = std::mem::replace(&mut self.cells, vec![(0, 0); size]);
            for (key, value) in old.into_iter().filter(|cell| cell.0 != 0) {
                let at = self.cell(key - 1);
                self.cells[at] = (key, value);
            }
        }
        let at = self.cell(key);
        self.pending_used += usize::from(self.cells[at].0 == 0);
        self.cells[at] = (key + 1, value);
    }
}
