//! The state machine of the key-value service.

pub use rehearsal_sim::authoring::kv::{KeyValueModel, KeyValueService, Operation, Reply, Value};
use rehearsal_sim::service::Sequential;
use rehearsal_sim::sorted::SortedMap;

use crate::digest;
use crate::state_machine::Machine;

/// The state machine: one [`Value`] per key, updated according to [`KeyValueModel`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyValue {
    values: SortedMap<u64, Value>,
}

impl KeyValue {
    /// The keys that operations have accessed, in ascending order, with their values.
    #[doc(hidden)]
    pub fn values(&self) -> impl DoubleEndedIterator<Item = (u64, &Value)> {
        self.values.iter().map(|(key, value)| (*key, value))
    }
}

impl Machine for KeyValue {
    type Service = KeyValueService;
    const RAFT: &'static str = "raft";
    const MULTI_PAXOS: &'static str = "multi-paxos";

    fn apply(&mut self, operation: &Operation) -> Reply {
        let key = rehearsal_sim::service::Operation::object(operation);
        let value = self.values.entry(key).or_default();
        let (next, reply) = KeyValueModel::apply(value, operation);
        *value = next;
        reply
    }

    /// Counts 16 bytes per key, plus 8 for each token (a number that a client wrote) in its value.
    fn snapshot_size(&self) -> u64 {
        self.values.values().map(|value| 16 + 8 * value.tokens().len() as u64).sum()
    }

    fn stored_values(&self) -> u64 {
        self.values.values().map(|value| value.tokens().len() as u64).sum()
    }

    fn values_in_reply(reply: &Reply) -> u64 {
        if let Reply::Value(value) = reply { value.tokens().len() as u64 } else { 0 }
    }

    fn read(&self, operation: &Operation) -> Option<Reply> {
        let Operation::Get { key } = operation else { return None };
        Some(Reply::Value(self.values.get(key).cloned().unwrap_or_default()))
    }

    fn digest(operation: &Operation) -> u64 {
        match *operation {
            Operation::Get { key } => digest::of(&[0, key]),
            Operation::Put { key, token } => digest::of(&[1, key, token]),
            Operation::Cas { key, expected: None, token } => digest::of(&[2, key, token]),
            Operation::Cas { key, expected: Some(expected), token } => {
                digest::of(&[3, key, expected, token])
            }
            Operation::Append { key, token } => digest::of(&[4, key, token]),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rehearsal_sim::service::{Operation as _, OperationParams, Service};

    use super::*;

    /// Uses few keys and tokens, so that compare-and-swap often succeeds.
    fn operations() -> impl Strategy<Value = Operation> {
        (0..4_u8, 0..3_u64, 0..4_u64, proptest::option::of(0..4_u64)).prop_map(
            |(kind, key, token, expected)| match kind {
                0 => Operation::Get { key },
                1 => Operation::Put { key, token },
                2 => Operation::Cas { key, expected, token },
                _ => Operation::Append { key, token },
            },
        )
    }

    fn values() -> impl Strategy<Value = Value> {
        proptest::collection::vec(0..4_u64, 0..4).prop_map(|tokens| Value::of(&tokens))
    }

    proptest! {
        /// The model's optimization hints for the linearizability checker agree with its `apply`.
        #[test]
        fn the_model_hints_are_correct(
            states in proptest::collection::vec(values(), 1..6),
            ops in proptest::collection::vec(operations(), 1..6),
        ) {
            rehearsal_sim::check::check_model_hints::<KeyValueModel>(&states, &ops);
        }

        /// The state machine behaves like one instance of the sequential model per key.
        #[test]
        fn the_machine_is_one_model_per_key(
            ops in proptest::collection::vec(operations(), 0..40)
        ) {
            let mut machine = KeyValue::default();
            let mut states = SortedMap::new();
            for op in ops {
                let state = states.entry(op.object()).or_insert_with(KeyValueModel::initial);
                let (next, reply) = KeyValueModel::apply(state, &op);
                *state = next;
                let read = machine.read(&op);
                prop_assert_eq!(read.is_some(), KeyValueModel::is_read(&op));
                prop_assert!(read.is_none_or(|read| read == reply));
                prop_assert_eq!(machine.apply(&op), reply);
            }
        }

        /// Invariant monitors compare operations by digest, so digests must not collide.
        #[test]
        fn different_operations_have_different_digests(a in operations(), b in operations()) {
            prop_assert_eq!(a == b, KeyValue::digest(&a) == KeyValue::digest(&b));
        }
    }

    #[test]
    fn operations_and_replies_have_short_debug_output() {
        let cas = |expected| Operation::Cas { key: 3, expected, token: 21 };
        let printed = [
            format!("{:?}", Operation::Get { key: 3 }),
            format!("{:?}", Operation::Put { key: 3, token: 17 }),
            format!("{:?} {:?}", cas(Some(17)), cas(None)),
            format!("{:?}", Operation::Append { key: 3, token: 18 }),
            format!("{:?} {:?}", Reply::Value(Value::of(&[3, 17])), Value::default()),
            format!("{:?} {:?}", Reply::Done, Reply::Mismatch),
        ];
        let expected = [
            "get(k3)",
            "put(k3, 17)",
            "cas(k3, 17 -> 21) cas(k3, empty -> 21)",
            "append(k3, 18)",
            "[3 17] []",
            "ok mismatch",
        ];
        assert_eq!(printed, expected);
    }

    #[test]
    fn generated_operations_have_the_requested_kind_and_write_their_serial() {
        for kind in 0..Operation::KINDS.len() {
            for draw in 0..8 {
                let params = OperationParams {
                    kind,
                    key: 5,
                    serial: 9,
                    last_written: Some(4),
                    draw,
                    size: None,
                };
                let operation = KeyValueService::compose(&params);
                assert_eq!((operation.kind(), operation.object()), (kind, 5));
                match operation {
                    Operation::Get { .. } => {}
                    Operation::Put { token, .. } | Operation::Append { token, .. } => {
                        assert_eq!(token, 9);
                    }
                    Operation::Cas { expected, token, .. } => {
                        assert_eq!(token, 9);
                        assert_ne!(
                            expected,
                            Some(9),
                            "a token cannot be expected before its write"
                        );
                        assert!(draw % 2 == 1 || expected == Some(4));
                    }
                }
            }
        }
    }
}
