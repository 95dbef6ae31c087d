//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_protocols_common::append_log::AppendLog;
use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_sim::catalog::Entry;

/// The `raft` protocol.
pub static RAFT: Entry = Entry::explorable::<crate::raft::Raft<KeyValue>>();
/// The `raft-log` protocol.
pub static RAFT_LOG: Entry = Entry::shared::<crate::raft::Raft<AppendLog>>();
/// The `multi-paxos` protocol.
pub static MULTI_PAXOS: Entry = Entry::explorable::<crate::multi_paxos::MultiPaxos<KeyValue>>();
/// The `multi-paxos-log` protocol.
pub static MULTI_PAXOS_LOG: Entry = Entry::shared::<crate::multi_paxos::MultiPaxos<AppendLog>>();
/// The `paxos` protocol.
pub static PAXOS: Entry =
    Entry::shared::<crate::paxos::Paxos>().with_explorer::<crate::paxos::Paxos>();
/// The `naive-broadcast` protocol.
pub static NAIVE_BROADCAST: Entry = Entry::shared::<crate::naive_broadcast::NaiveBroadcast>()
    .with_explorer::<crate::naive_broadcast::NaiveBroadcast>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[RAFT, RAFT_LOG, MULTI_PAXOS, MULTI_PAXOS_LOG, PAXOS, NAIVE_BROADCAST];
