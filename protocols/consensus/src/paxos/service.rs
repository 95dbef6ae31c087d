//! The service that Paxos provides to clients: a write-once register for each key.

use std::fmt;

use rehearsal_sim::service::{
    self, Accepts, HistoryOp, HistoryValue, OperationParams, Sequential, Service,
};
use rehearsal_sim::simulation::Digest;

/// A client operation on a write-once register.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    /// Proposes a value. Returns [`Reply::Chosen`] with the chosen value, which may be a different
    /// one.
    Propose {
        /// The key of the register.
        key: u64,
        /// The proposed value.
        value: u64,
    },
    /// Reads the chosen value. Returns [`Reply::Chosen`] or [`Reply::Nothing`].
    Read {
        /// The key of the register.
        key: u64,
    },
}

impl Operation {
    /// Returns the key of the register that the operation accesses.
    pub(crate) fn key(self) -> u64 {
        let (Operation::Propose { key, .. } | Operation::Read { key }) = self;
        key
    }
}

impl service::Operation for Operation {
    const KINDS: &'static [&'static str] = &["propose", "read"];
    fn kind(&self) -> usize {
        usize::from(matches!(self, Operation::Read { .. }))
    }
    fn object(&self) -> u64 {
        self.key()
    }
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Operation::Propose { key, value } => write!(f, "propose(k{key}, {value})"),
            Operation::Read { key } => write!(f, "read(k{key})"),
        }
    }
}

/// The result of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Reply {
    /// The chosen value.
    Chosen(u64),
    /// No value had been chosen when the read started.
    Nothing,
}

impl fmt::Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Chosen(value) => write!(f, "{value}"),
            Reply::Nothing => f.write_str("nothing"),
        }
    }
}

/// The write-once register service.
#[derive(Clone, Copy, Debug)]
pub enum Register {}

impl Service for Register {
    type Operation = Operation;
    type Reply = Reply;
    type Model = RegisterModel;

    fn compose(ask: &OperationParams) -> Operation {
        match ask.kind {
            0 => Operation::Propose { key: ask.key, value: ask.serial },
            _ => Operation::Read { key: ask.key },
        }
    }

    fn tell(operation: &Operation, reply: Option<&Reply>) -> HistoryOp {
        let value = match (reply, operation) {
            (Some(Reply::Chosen(value)), _) | (None, Operation::Propose { value, .. }) => {
                (*value).into()
            }
            (Some(Reply::Nothing), _) | (None, Operation::Read { .. }) => HistoryValue::Nothing,
        };
        let f = <Operation as service::Operation>::KINDS[service::Operation::kind(operation)];
        HistoryOp { f, key: Some(operation.key()), value, refused: None }
    }

    fn digest(reply: &Reply, digest: &mut Digest) {
        digest.word(match reply {
            Reply::Chosen(value) => *value,
            Reply::Nothing => u64::MAX,
        });
    }
}

/// The sequential specification of a write-once register: the first proposed value is chosen and
/// never changes.
#[derive(Clone, Copy, Debug)]
pub enum RegisterModel {}

impl Sequential for RegisterModel {
    type Operation = Operation;
    type Reply = Reply;
    type State = Option<u64>;

    fn initial() -> Option<u64> {
        None
    }

    fn apply(state: &Option<u64>, operation: &Operation) -> (Option<u64>, Reply) {
        match (*state, operation) {
            (Some(chosen), _) => (Some(chosen), Reply::Chosen(chosen)),
            (None, Operation::Propose { value, .. }) => (Some(*value), Reply::Chosen(*value)),
            (None, Operation::Read { .. }) => (None, Reply::Nothing),
        }
    }

    fn is_read(operation: &Operation) -> bool {
        matches!(operation, Operation::Read { .. })
    }

    fn accepts(operation: &Operation, reply: &Reply) -> Accepts<Option<u64>> {
        match (operation, reply) {
            // Two prior states allow this reply: the register was empty, or already held this
            // value.
            (Operation::Propose { value, .. }, Reply::Chosen(chosen)) if value == chosen => {
                Accepts::Unknown
            }
            (_, Reply::Chosen(chosen)) => Accepts::In(Some(*chosen)),
            (Operation::Read { .. }, Reply::Nothing) => Accepts::In(None),
            (Operation::Propose { .. }, Reply::Nothing) => Accepts::Nowhere,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Checks that the model's `is_read` and `accepts` hints agree with its `apply`.
        #[test]
        fn model_hints_agree_with_apply(
            states in proptest::collection::vec(proptest::option::of(0..4_u64), 1..6),
            ops in proptest::collection::vec((any::<bool>(), 0..4_u64), 1..6),
        ) {
            let of = |(reads, value)| if reads { Operation::Read { key: 1 } } else { Operation::Propose { key: 1, value } };
            let ops: Vec<Operation> = ops.into_iter().map(of).collect();
            rehearsal_sim::check::check_model_hints::<RegisterModel>(&states, &ops);
        }
    }

    #[test]
    fn the_first_proposed_value_is_final() {
        let propose = |value| Operation::Propose { key: 1, value };
        let (state, reply) = RegisterModel::apply(&None, &propose(7));
        assert_eq!((state, reply), (Some(7), Reply::Chosen(7)));
        assert_eq!(RegisterModel::apply(&state, &propose(8)), (Some(7), Reply::Chosen(7)));
        assert_eq!(
            RegisterModel::apply(&None, &Operation::Read { key: 1 }),
            (None, Reply::Nothing)
        );
    }
}
