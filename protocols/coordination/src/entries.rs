//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `lock` protocol.
pub static LOCK: Entry = Entry::of::<crate::lock::Lock>();
/// The `bank` protocol.
pub static BANK: Entry = Entry::of::<crate::bank::Bank>();
/// The `controller` protocol.
pub static CONTROLLER: Entry = Entry::of::<crate::controller::Controller>();
/// The `transactions` protocol.
pub static TRANSACTIONS: Entry = Entry::of::<crate::transactions::Transactions>();
/// The `zookeeper` protocol.
pub static ZOOKEEPER: Entry = Entry::of::<crate::zookeeper::ZooKeeper>();
/// The `consul` protocol.
pub static CONSUL: Entry = Entry::of::<crate::consul::Consul>();
/// The `akka` protocol.
pub static AKKA: Entry = Entry::of::<crate::akka::Akka>();
/// The `gossip` protocol.
pub static GOSSIP: Entry = Entry::of::<crate::gossip::Gossip>();
