//! The state machine of the log service.

pub use rehearsal_sim::authoring::append_log::{
    AppendLogModel, AppendLogService, Operation, Reply,
};

use rehearsal_sim::sorted::SortedMap;

use crate::digest;
use crate::state_machine::Machine;

/// The state machine: an append-only log for each key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AppendLog {
    logs: SortedMap<u64, Vec<u64>>,
}

impl Machine for AppendLog {
    type Service = AppendLogService;
    const RAFT: &'static str = "raft-log";
    const MULTI_PAXOS: &'static str = "multi-paxos-log";

    fn apply(&mut self, operation: &Operation) -> Reply {
        match *operation {
            Operation::Append { key, token } => {
                let log = self.logs.entry(key).or_default();
                log.push(token);
                Reply::Index(log.len() as u64)
            }
            Operation::Read { .. } => self.read(operation).unwrap_or(Reply::Last(None)),
        }
    }

    fn stored_values(&self) -> u64 {
        self.logs.values().map(|log| log.len() as u64).sum()
    }

    fn values_in_reply(reply: &Reply) -> u64 {
        u64::from(matches!(reply, Reply::Last(Some(_))))
    }

    fn read(&self, operation: &Operation) -> Option<Reply> {
        let Operation::Read { key } = operation else { return None };
        let log = self.logs.get(key);
        Some(Reply::Last(log.and_then(|log| Some((log.len() as u64, *log.last()?)))))
    }

    fn digest(operation: &Operation) -> u64 {
        match *operation {
            Operation::Append { key, token } => digest::of(&[0, key, token]),
            Operation::Read { key } => digest::of(&[1, key]),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rehearsal_sim::service::{Operation as _, Sequential};

    use super::*;

    fn operations() -> impl Strategy<Value = Operation> {
        (any::<bool>(), 0..3_u64, 0..4_u64).prop_map(|(reads, key, token)| {
            if reads { Operation::Read { key } } else { Operation::Append { key, token } }
        })
    }

    proptest! {
        /// The model's optimization hints for the linearizability checker agree with its `apply`.
        #[test]
        fn the_model_hints_are_correct(
            states in proptest::collection::vec(proptest::option::of((1..4_u64, 0..4_u64)), 1..6),
            ops in proptest::collection::vec(operations(), 1..6),
        ) {
            rehearsal_sim::check::check_model_hints::<AppendLogModel>(&states, &ops);
        }

        /// The state machine behaves like one instance of the sequential model per log.
        #[test]
        fn the_machine_is_one_model_per_log(
            ops in proptest::collection::vec(operations(), 0..40)
        ) {
            let mut machine = AppendLog::default();
            let mut states = SortedMap::new();
            for op in ops {
                let state = states.entry(op.object()).or_insert_with(AppendLogModel::initial);
                let (next, reply) = AppendLogModel::apply(state, &op);
                *state = next;
                let read = machine.read(&op);
                prop_assert_eq!(read.is_some(), AppendLogModel::is_read(&op));
                prop_assert!(read.is_none_or(|read| read == reply));
                prop_assert_eq!(machine.apply(&op), reply);
            }
        }

        /// Invariant monitors compare operations by digest, so digests must not collide.
        #[test]
        fn different_operations_have_different_digests(a in operations(), b in operations()) {
            prop_assert_eq!(a == b, AppendLog::digest(&a) == AppendLog::digest(&b));
        }
    }

    #[test]
    fn operations_and_replies_have_short_debug_output() {
        let printed = [
            format!("{:?}", Operation::Append { key: 3, token: 17 }),
            format!("{:?}", Operation::Read { key: 3 }),
            format!("{:?} {:?}", Reply::Index(2), Reply::Last(Some((2, 41)))),
            format!("{:?}", Reply::Last(None)),
        ];
        assert_eq!(printed, ["append(k3, 17)", "read(k3)", "2 41 at 2", "empty"]);
    }
}
