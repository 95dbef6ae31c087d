//! Exhaustive search over the linearizations of a small counterexample.
//!
//! This is Wing and Gong's backtracking search with Lowe's memoization. It finds an order to
//! display, and the replies that the offending operation could have returned.

use rehearsal_core::sort::CompactSort;

use super::{end, is_completed, reply};
use crate::linearizable::erased::{Call, Model, Reply};
use crate::linearizable::table::{INITIAL, StateTable};
use rehearsal_core::hash::{Interner, Map};

/// The maximum number of operations, so that a set of them fits in a `u64`.
const MAX_OPS: usize = 64;
/// The maximum number of search steps per query.
const MAX_STEPS: usize = 20_000;

/// A search over the orders of a small sub-history in which the operation at index `at` cannot be
/// linearized.
pub(super) struct Orders<'p> {
    model: Model,
    part: &'p [Call<'p>],
    at: usize,
    /// Bit set of the operations that must be linearized: all completed ones except `at`.
    required: u64,
    /// For each operation, the bit set of its real-time predecessors.
    before: Vec<u64>,
    /// All operations except `at`, in the order to try them: completed ones by response time, then
    /// pending ones.
    ranked: Vec<usize>,
    states: Box<dyn StateTable>,
    /// Caches the next state by state and operation. Zero means that the reply does not match.
    transitions: Map<(u32, u32), u32>,
    steps: usize,
}

/// A set of search nodes, each a bit set of linearized operations and the resulting state.
type Visited = Interner<(u64, u32)>;

impl<'p> Orders<'p> {
    pub(super) fn new(model: Model, part: &'p [Call<'p>], at: usize) -> Option<Orders<'p>> {
        if part.len() > MAX_OPS {
            return None;
        }
        let set = |is: &dyn Fn(usize) -> bool| {
            (0..part.len()).filter(|&i| is(i)).fold(0, |set, i| set | 1_u64 << i)
        };
        let before =
            |call: &Call| set(&|i| is_completed(&part[i]) && end(&part[i]) < call.called.0);
        let mut ranked: Vec<usize> = (0..part.len()).filter(|&i| i != at).collect();
        ranked.compact_sort_by_key(|&i| (!is_completed(&part[i]), end(&part[i])));
        Some(Orders {
            model,
            part,
            at,
            required: set(&|i| i != at && is_completed(&part[i])),
            before: part.iter().map(before).collect(),
            ranked,
            states: model.table(0),
            transitions: Map::default(),
            steps: 0,
        })
    }

    /// Finds a linearization of all but the offending operation. Returns each operation's index and
    /// the state after it.
    pub(super) fn find(&mut self) -> Option<Vec<(usize, String)>> {
        self.steps = MAX_STEPS;
        let mut path = Vec::new();
        let is_found = self.complete(0, INITIAL, &mut path, &mut Visited::default());
        let shown =
            |&(index, state): &(usize, u32)| (index, format!("{:?}", self.states.get(state)));
        is_found.then(|| path.iter().map(shown).collect())
    }

    /// Whether the operation is not yet linearized but all its real-time predecessors are.
    fn is_ready(&self, placed: u64, index: usize) -> bool {
        placed >> index & 1 == 0 && self.before[index] & !placed & self.required == 0
    }

    /// The state after operation `index`, or `None` if its recorded reply is invalid in `state`.
    fn step(&mut self, state: u32, index: usize) -> Option<u32> {
        let key = u32::try_from(index).expect("at most 64 operations");
        if let Some(known) = self.transitions.get(&(state, key)).copied() {
            return (known != 0).then_some(known);
        }
        let call = &self.part[index];
        let after = self.states.step(state, call.operation, reply(call), true);
        self.transitions.insert((state, key), after.unwrap_or(0));
        after
    }

    /// Finds the first operation in `ranked[rank..]` that can be linearized next, and returns it
    /// with the state after it. Advances `rank`.
    fn next(&mut self, placed: u64, state: u32, rank: &mut usize) -> Option<(usize, u32)> {
        loop {
            *rank += self.ranked[*rank..].iter().position(|&i| self.is_ready(placed, i))? + 1;
            let index = self.ranked[*rank - 1];
            if let Some(after) = self.step(state, index) {
                return Some((index, after));
            }
        }
    }

    fn complete(
        &mut self,
        placed: u64,
        state: u32,
        path: &mut Vec<(usize, u32)>,
        failed: &mut Visited,
    ) -> bool {
        if self.required & !placed == 0 {
            return true;
        }
        if self.steps == 0 || failed.find(&(placed, state)).is_some() {
            return false;
        }
        self.steps -= 1;
        let mut rank = 0;
        while let Some((index, after)) = self.next(placed, state, &mut rank) {
            path.push((index, after));
            if self.complete(placed | 1 << index, after, path, failed) {
                return true;
            }
            path.pop();
        }
        failed.intern((placed, state));
        false
    }

    /// The replies of the offending operation that would make the sub-history linearizable. Stops
    /// after finding more than `limit`.
    pub(super) fn replies(&mut self, limit: usize) -> Vec<Reply> {
        self.steps = MAX_STEPS;
        let mut found: Vec<Reply> = Vec::new();
        let mut seen = Visited::default();
        let mut failed = Visited::default();
        let mut stack = vec![(0, INITIAL)];
        while let Some((placed, state)) = stack.pop() {
            let known = seen.len();
            if self.steps == 0 || (seen.intern((placed, state)) as usize) < known {
                continue;
            }
            self.steps -= 1;
            if self.is_ready(placed, self.at) {
                let operation = self.part[self.at].operation;
                let (_, reply) = self.model.apply(&self.states.get(state), operation);
                if let Err(place) = found.binary_search(&reply)
                    && let Some(after) = self.states.step(state, operation, None, true)
                    && self.complete(placed, after, &mut Vec::new(), &mut failed)
                {
                    found.insert(place, reply);
                    if found.len() > limit {
                        break;
                    }
                }
            }
            let mut rank = 0;
            while let Some((index, after)) = self.next(placed, state, &mut rank) {
                stack.push((placed | 1 << index, after));
            }
        }
        found
    }
}
