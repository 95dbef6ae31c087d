//! The list of bundled protocols.

use rehearsal_protocols_balancing::entries as balancing;
use rehearsal_protocols_basics::entries as basics;
use rehearsal_protocols_consensus::entries as consensus;
use rehearsal_protocols_coordination::entries as coordination;
use rehearsal_protocols_messaging::entries as messaging;
use rehearsal_protocols_pipeline::entries as pipeline;
use rehearsal_protocols_storage::entries as storage;
use rehearsal_protocols_streaming::entries as streaming;
use rehearsal_sim::catalog::Entry;

/// Every bundled protocol, in the order of `rehearsal list protocols`.
pub const CATALOG: &[Entry] = &ENTRIES;

static ENTRIES: [Entry; 36] = [
    consensus::RAFT,
    consensus::RAFT_LOG,
    consensus::MULTI_PAXOS,
    consensus::MULTI_PAXOS_LOG,
    consensus::PAXOS,
    consensus::NAIVE_BROADCAST,
    storage::PRIMARY_BACKUP,
    storage::DISASTER_RECOVERY,
    basics::PING,
    basics::CLOCK_SYNC,
    basics::TRANSFER,
    messaging::WORK_QUEUE,
    messaging::KAFKA,
    messaging::MESSAGE_QUEUE,
    storage::SHARED_SET,
    storage::DHT,
    coordination::GOSSIP,
    coordination::LOCK,
    coordination::BANK,
    coordination::TRANSACTIONS,
    storage::COUNTER,
    storage::HADOOP,
    storage::CASSANDRA,
    coordination::CONTROLLER,
    coordination::ZOOKEEPER,
    coordination::CONSUL,
    coordination::AKKA,
    balancing::KEY_PLACEMENT,
    balancing::LOAD_BALANCING,
    balancing::SERVICES,
    streaming::DATAFLOW,
    streaming::CHANDY_LAMPORT,
    pipeline::PIPELINE,
    basics::RPC,
    basics::CLOCKS,
    basics::HEARTBEAT,
];
