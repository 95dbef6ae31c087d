//! Groups the operations that read or write the same value, so that the shrinker removes them
//! together.

use super::super::super::adt_semantics::AdtOperation;
use super::super::encoded::{EncodedHistory, Rule};
use super::reply;
use crate::linearizable::erased::{Call, Model};
use rehearsal_core::hash::Interner;

/// A union-find structure with path halving.
struct UnionFind(Vec<usize>);

impl UnionFind {
    fn root(&mut self, mut one: usize) -> usize {
        while self.0[one] != one {
            self.0[one] = self.0[self.0[one]];
            one = self.0[one];
        }
        one
    }
    fn join(&mut self, one: usize, other: usize) {
        let (one, other) = (self.root(one), self.root(other));
        self.0[one] = other;
    }
    fn add(&mut self) -> usize {
        self.0.push(self.0.len());
        self.0.len() - 1
    }
}

/// Returns a group ID for each call. Calls that access a common value share a group.
///
/// A call forms its own group if the model's hints do not identify its values.
pub(super) fn groups(model: Model, calls: &[Call]) -> Vec<usize> {
    let encoded = EncodedHistory::new(model, calls);
    let mut sets = UnionFind((0..calls.len()).collect());
    let mut states: Vec<Option<usize>> = vec![None; encoded.states()];
    let mut numbers: Interner<u64> = Interner::default();
    let mut nodes: Vec<usize> = Vec::new();
    let mut node = |sets: &mut UnionFind, number: u64| {
        let known = numbers.intern(number) as usize;
        if known == nodes.len() {
            nodes.push(sets.add());
        }
        nodes[known]
    };
    for op in &encoded.ops {
        let call = op.source as usize;
        let (one, other) = match op.rule {
            Rule::Impossible => continue,
            Rule::Read(state) | Rule::ReadNot(state) | Rule::BlindWrite(state) => (state, state),
            Rule::Swap(from, to) | Rule::PendingSwap(from, to) => (from, to),
            Rule::Apply(_) => {
                let appended = model.appends(calls[call].operation).unwrap_or_default();
                for number in appended.iter().copied().chain(accessed_value(model, &calls[call])) {
                    let node = node(&mut sets, number);
                    sets.join(call, node);
                }
                continue;
            }
        };
        for state in [one, other] {
            let numbers = encoded.sequence(state);
            for &number in numbers {
                let node = node(&mut sets, number);
                sets.join(call, node);
            }
            if numbers.is_empty() {
                let fresh = || sets.add();
                let node = *states[state as usize].get_or_insert_with(fresh);
                sets.join(call, node);
            }
        }
    }
    (0..calls.len()).map(|call| sets.root(call)).collect()
}

/// The value or element that a container or set operation accesses.
fn accessed_value(model: Model, call: &Call) -> Option<u64> {
    match model.act(call.operation, reply(call))? {
        AdtOperation::Put { value, .. } => Some(value),
        AdtOperation::Take { taken, .. } => taken.flatten(),
        AdtOperation::Add { element, .. }
        | AdtOperation::Ensure { element }
        | AdtOperation::Remove { element, .. }
        | AdtOperation::Contains { element, .. } => Some(element),
        _ => None,
    }
}
