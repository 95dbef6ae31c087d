//! Assigns IDs to the states of one object. This part is generic over the model, so states need no
//! boxing.

use std::rc::Rc;

use rehearsal_core::service::{Accepts, Sequential};

use super::encoded::{Rule, UNOBSERVED};
use super::erased::{State, Value, typed};
use rehearsal_core::hash::Interner;

/// The ID of the initial state.
pub(crate) const INITIAL: u32 = 1;

/// The classification of an operation and its reply, derived from the model's hints.
pub(crate) enum Class {
    /// The operation is valid in every state and changes nothing.
    Irrelevant,
    /// The rule describes all of the operation's transitions.
    Rule(Rule),
    /// The reply is valid in every state, but the model has to compute the next state.
    AlwaysLegal,
    /// The hints give no information about the operation.
    Opaque,
}

/// A model together with the states seen so far, numbered from [`INITIAL`].
pub(crate) trait StateTable {
    /// Classifies an operation, numbering the states involved. An unknown reply is `None`.
    fn classify(&mut self, operation: &dyn Value, reply: Option<&dyn Value>) -> Class;
    /// The next state, or `None` if the operation would not return `reply`. A new state gets a
    /// number if `grow` is set, and is [`UNOBSERVED`] otherwise.
    fn step(
        &mut self,
        state: u32,
        operation: &dyn Value,
        reply: Option<&dyn Value>,
        grow: bool,
    ) -> Option<u32>;
    /// The other states from which the operation leads to `after`, if the model knows them.
    fn origins(&mut self, operation: &dyn Value, after: u32) -> Option<Vec<u32>>;
    fn sequence(&self, state: u32) -> Option<&[u64]>;
    fn get(&self, state: u32) -> State;
}

pub(super) fn new<M: Sequential>(capacity: usize) -> Box<dyn StateTable> {
    let mut table = Table::<M>(Interner::with_capacity(capacity));
    table.number(M::initial());
    Box::new(table)
}

struct Table<M: Sequential>(Interner<M::State>);

impl<M: Sequential> Table<M> {
    fn number(&mut self, state: M::State) -> u32 {
        self.0.intern(state) + INITIAL
    }

    fn state(&self, number: u32) -> &M::State {
        self.0.get(number - INITIAL)
    }

    fn classify_completed(&mut self, operation: &M::Operation, reply: &M::Reply) -> Class {
        if M::is_always_legal(operation) {
            let (after, given) = M::apply(&M::initial(), operation);
            return match given == *reply {
                false => Class::Rule(Rule::Impossible),
                true if M::is_blind_write(operation) => {
                    Class::Rule(Rule::BlindWrite(self.number(after)))
                }
                true => Class::AlwaysLegal,
            };
        }
        let is_read = M::is_read(operation);
        match M::accepts(operation, reply) {
            Accepts::Unknown => Class::Opaque,
            Accepts::Nowhere => Class::Rule(Rule::Impossible),
            Accepts::In(state) if is_read => Class::Rule(Rule::Read(self.number(state))),
            Accepts::In(state) => {
                let (after, given) = M::apply(&state, operation);
                if given != *reply {
                    return Class::Rule(Rule::Impossible);
                }
                let (from, to) = (self.number(state), self.number(after));
                Class::Rule(if from == to { Rule::Read(from) } else { Rule::Swap(from, to) })
            }
            Accepts::Everywhere if is_read => Class::Irrelevant,
            Accepts::Everywhere => Class::AlwaysLegal,
            Accepts::NotIn(state) => Class::Rule(Rule::ReadNot(self.number(state))),
        }
    }

    fn classify_pending(&mut self, operation: &M::Operation) -> Class {
        if M::is_read(operation) {
            return Class::Irrelevant;
        }
        if M::is_blind_write(operation) {
            return Class::Rule(Rule::BlindWrite(
                self.number(M::apply(&M::initial(), operation).0),
            ));
        }
        match M::swaps(operation) {
            None => Class::AlwaysLegal,
            Some((from, to)) if from == to => Class::Irrelevant,
            Some((from, to)) => Class::Rule(Rule::PendingSwap(self.number(from), self.number(to))),
        }
    }
}

impl<M: Sequential> StateTable for Table<M> {
    fn classify(&mut self, operation: &dyn Value, reply: Option<&dyn Value>) -> Class {
        match reply {
            Some(reply) => self.classify_completed(typed(operation), typed(reply)),
            None => self.classify_pending(typed(operation)),
        }
    }

    fn step(
        &mut self,
        state: u32,
        operation: &dyn Value,
        reply: Option<&dyn Value>,
        grow: bool,
    ) -> Option<u32> {
        let (after, given) = M::apply(self.state(state), typed(operation));
        if reply.is_some_and(|reply| !given.equals(reply)) {
            return None;
        }
        Some(if grow {
            self.number(after)
        } else {
            self.0.find(&after).map_or(UNOBSERVED, |number| number + INITIAL)
        })
    }

    fn origins(&mut self, operation: &dyn Value, after: u32) -> Option<Vec<u32>> {
        let operation = typed(operation);
        let mut numbers = Vec::new();
        for origin in M::origins(operation, self.state(after))? {
            let after = self.state(after);
            if origin != *after && M::apply(&origin, operation).0 == *after {
                numbers.push(self.number(origin));
            }
        }
        Some(numbers)
    }

    fn sequence(&self, state: u32) -> Option<&[u64]> {
        M::sequence(self.state(state))
    }

    fn get(&self, state: u32) -> State {
        Rc::new(self.state(state).clone())
    }
}
