//! Models and calls with their types erased, so that the search is compiled once for all models.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::rc::Rc;

use rehearsal_core::history;
use rehearsal_core::service::{Accepts, Data, Outcome, Sequential};

use super::table::{self, StateTable};
use crate::AdtOperation;

/// An operation, reply or state. Only values of the same type may be compared.
///
/// `dyn Value` does not implement `Hash` on purpose: a pointer to it would then be a `Value`
/// itself, and a missing dereference would compile.
pub(crate) trait Value: Any + Debug {
    fn compare(&self, other: &dyn Value) -> Ordering;
    fn equals(&self, other: &dyn Value) -> bool;
    fn fingerprint(&self) -> u64;
}

impl<T: Data> Value for T {
    fn compare(&self, other: &dyn Value) -> Ordering {
        self.cmp(typed(other))
    }
    fn equals(&self, other: &dyn Value) -> bool {
        self == typed(other)
    }
    fn fingerprint(&self) -> u64 {
        rehearsal_core::hash::hash_of(self)
    }
}

impl PartialEq for dyn Value {
    fn eq(&self, other: &dyn Value) -> bool {
        self.equals(other)
    }
}

impl Eq for dyn Value {}

impl PartialOrd for dyn Value {
    fn partial_cmp(&self, other: &dyn Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for dyn Value {
    fn cmp(&self, other: &dyn Value) -> Ordering {
        self.compare(other)
    }
}

/// Restores a value's type.
#[inline(always)]
pub(super) fn typed<T: Data>(value: &dyn Value) -> &T {
    (value as &dyn Any).downcast_ref().expect("the value belongs to this model")
}

pub(crate) type State = Rc<dyn Value>;
pub(crate) type Reply = Rc<dyn Value>;

/// A call that borrows its operation and reply from a history.
pub(crate) type Call<'h> = history::Call<&'h dyn Value, &'h dyn Value>;

#[inline(always)]
pub(crate) fn erase<O: Data, R: Data>(call: &history::Call<O, R>) -> Call<'_> {
    let history::Call { id, client, called, ended, .. } = *call;
    let outcome = match &call.outcome {
        Outcome::Ok(reply) => Outcome::Ok(reply as &dyn Value),
        Outcome::Failed => Outcome::Failed,
        Outcome::Unknown => Outcome::Unknown,
    };
    Call { id, client, operation: &call.operation, called, ended, outcome }
}

pub(crate) fn erase_all<'h, O: Data, R: Data>(calls: &[&'h history::Call<O, R>]) -> Vec<Call<'h>> {
    calls.iter().map(|call| erase(call)).collect()
}

pub(crate) type Model = &'static dyn DynSequential;

pub(crate) fn model<M: Sequential>() -> Model {
    &Adapter::<M>(PhantomData)
}

/// A dyn-compatible version of [`Sequential`]. Methods with the same name have the same meaning.
pub(crate) trait DynSequential {
    /// Creates a state table that contains only the initial state.
    fn table(&self, capacity: usize) -> Box<dyn StateTable>;
    /// The next state, or `None` if the operation would not return the required reply.
    fn step(
        &self,
        state: &State,
        operation: &dyn Value,
        required: Option<&dyn Value>,
    ) -> Option<State>;
    fn initial(&self) -> State;
    fn apply(&self, state: &State, operation: &dyn Value) -> (State, Reply);
    fn is_read(&self, operation: &dyn Value) -> bool;
    fn is_blind_write(&self, operation: &dyn Value) -> bool;
    fn is_always_legal(&self, operation: &dyn Value) -> bool;
    fn accepts(&self, operation: &dyn Value, reply: &dyn Value) -> Accepts<State>;
    fn origins(&self, operation: &dyn Value, after: &State) -> Option<Vec<State>>;
    fn act(&self, operation: &dyn Value, reply: Option<&dyn Value>) -> Option<AdtOperation>;
    fn swaps(&self, operation: &dyn Value) -> Option<(State, State)>;
    fn appends<'v>(&self, operation: &'v dyn Value) -> Option<&'v [u64]>;
    fn sequence<'v>(&self, state: &'v State) -> Option<&'v [u64]>;
}

struct Adapter<M>(PhantomData<M>);

impl<M: Sequential> DynSequential for Adapter<M> {
    fn table(&self, capacity: usize) -> Box<dyn StateTable> {
        table::new::<M>(capacity)
    }
    fn step(
        &self,
        state: &State,
        operation: &dyn Value,
        required: Option<&dyn Value>,
    ) -> Option<State> {
        let (after, reply) = M::apply(typed(&**state), typed(operation));
        required.is_none_or(|required| reply.equals(required)).then(|| Rc::new(after) as State)
    }
    fn initial(&self) -> State {
        Rc::new(M::initial())
    }
    fn apply(&self, state: &State, operation: &dyn Value) -> (State, Reply) {
        let (after, reply) = M::apply(typed(&**state), typed(operation));
        (Rc::new(after), Rc::new(reply))
    }
    fn is_read(&self, operation: &dyn Value) -> bool {
        M::is_read(typed(operation))
    }
    fn is_blind_write(&self, operation: &dyn Value) -> bool {
        M::is_blind_write(typed(operation))
    }
    fn is_always_legal(&self, operation: &dyn Value) -> bool {
        M::is_always_legal(typed(operation))
    }
    fn accepts(&self, operation: &dyn Value, reply: &dyn Value) -> Accepts<State> {
        match M::accepts(typed(operation), typed(reply)) {
            Accepts::Unknown => Accepts::Unknown,
            Accepts::Nowhere => Accepts::Nowhere,
            Accepts::Everywhere => Accepts::Everywhere,
            Accepts::In(state) => Accepts::In(Rc::new(state)),
            Accepts::NotIn(state) => Accepts::NotIn(Rc::new(state)),
        }
    }
    fn origins(&self, operation: &dyn Value, after: &State) -> Option<Vec<State>> {
        let mut origins: Vec<State> = Vec::new();
        for origin in M::origins(typed(operation), typed(&**after))? {
            origins.push(Rc::new(origin));
        }
        Some(origins)
    }
    fn act(&self, operation: &dyn Value, reply: Option<&dyn Value>) -> Option<AdtOperation> {
        M::act(typed(operation), reply.map(typed))
    }
    fn swaps(&self, operation: &dyn Value) -> Option<(State, State)> {
        let (from, to) = M::swaps(typed(operation))?;
        Some((Rc::new(from), Rc::new(to)))
    }
    fn appends<'v>(&self, operation: &'v dyn Value) -> Option<&'v [u64]> {
        M::appends(typed(operation))
    }
    fn sequence<'v>(&self, state: &'v State) -> Option<&'v [u64]> {
        M::sequence(typed(&**state))
    }
}
