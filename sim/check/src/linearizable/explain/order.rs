//! Every order of a few operations.

use std::collections::BTreeSet;

use super::{end, is_known, reply};
use crate::linearizable::erased::{Call, Model, Reply, State};

/// At most so many operations.
const MOST: usize = 64;
/// At most so many steps for one question.
const STEPS: usize = 20_000;

/// The orders of a few operations, of which one can not be placed.
pub(super) struct Orders<'p> {
    model: Model,
    part: &'p [Call<'p>],
    at: usize,
    /// Those that must be placed, the culprit aside.
    due: u64,
    /// Those that must come before each.
    before: Vec<u64>,
    steps: usize,
}

impl<'p> Orders<'p> {
    pub(super) fn new(model: Model, part: &'p [Call<'p>], at: usize) -> Option<Orders<'p>> {
        if part.len() > MOST {
            return None;
        }
        let set = |is: &dyn Fn(usize) -> bool| {
            (0..part.len()).filter(|&i| is(i)).fold(0, |set, i| set | 1_u64 << i)
        };
        let before = |call: &Call| set(&|i| is_known(&part[i]) && end(&part[i]) < call.called.0);
        Some(Orders {
            model,
            part,
            at,
            due: set(&|i| i != at && is_known(&part[i])),
            before: part.iter().map(before).collect(),
            steps: 0,
        })
    }

    /// An order of all but the culprit: the operations with the states they lead to.
    pub(super) fn find(&mut self) -> Option<Vec<(usize, String)>> {
        self.steps = STEPS;
        let mut path = Vec::new();
        let mut failed = BTreeSet::new();
        self.complete(0, &self.model.initial(), &mut path, &mut failed).then_some(path)
    }

    /// The operations that may come next, those that must be placed first.
    fn next(&self, placed: u64) -> Vec<usize> {
        let is_next = |&i: &usize| placed >> i & 1 == 0 && self.before[i] & !placed & self.due == 0;
        let rank = |i: usize| (!is_known(&self.part[i]), end(&self.part[i]), i);
        let all = (0..self.part.len()).filter(|&i| i != self.at).filter(is_next);
        let mut next: Vec<(bool, u64, usize)> = all.map(rank).collect();
        next.sort();
        next.into_iter().map(|(_, _, i)| i).collect()
    }

    /// Where an operation leads; `None` if it would reply something else.
    fn step(&self, state: &State, index: usize) -> Option<State> {
        let call = &self.part[index];
        self.model.step(state, call.operation, reply(call))
    }

    fn complete(
        &mut self,
        placed: u64,
        state: &State,
        path: &mut Vec<(usize, String)>,
        failed: &mut BTreeSet<(u64, State)>,
    ) -> bool {
        if self.due & !placed == 0 {
            return true;
        }
        if self.steps == 0 || failed.contains(&(placed, state.clone())) {
            return false;
        }
        self.steps -= 1;
        for index in self.next(placed) {
            let Some(after) = self.step(state, index) else { continue };
            path.push((index, format!("{after:?}")));
            if self.complete(placed | 1 << index, &after, path, failed) {
                return true;
            }
            path.pop();
        }
        failed.insert((placed, state.clone()));
        false
    }

    /// What the culprit could have replied, where all else stays as it is: up to so many replies.
    pub(super) fn replies(&mut self, most: usize) -> Vec<Reply> {
        self.steps = STEPS;
        let mut found: Vec<Reply> = Vec::new();
        let mut seen = BTreeSet::new();
        let mut failed = BTreeSet::new();
        let mut stack = vec![(0, self.model.initial())];
        while let Some((placed, state)) = stack.pop() {
            if self.steps == 0 || !seen.insert((placed, state.clone())) {
                continue;
            }
            self.steps -= 1;
            if self.before[self.at] & !placed & self.due == 0 {
                let (after, reply) = self.model.apply(&state, self.part[self.at].operation);
                if let Err(place) = found.binary_search(&reply)
                    && self.complete(placed, &after, &mut Vec::new(), &mut failed)
                {
                    found.insert(place, reply);
                    if found.len() > most {
                        break;
                    }
                }
            }
            for index in self.next(placed) {
                if let Some(after) = self.step(&state, index) {
                    stack.push((placed | 1 << index, after));
                }
            }
        }
        found
    }
}
