//! Keys that users of other tools try, whatever the protocol.

/// Keys for the type of a fault, as in `type = "crash"`.
pub(super) const FAULT_TYPE: [&str; 3] = ["type", "kind", "action"];
/// Keys for the target of a fault.
pub(super) const FAULT_TARGET: [&str; 5] = ["node", "nodes", "target", "targets", "groups"];
/// Keys for the duration of a fault.
pub(super) const FAULT_DURATION: [&str; 6] =
    ["duration", "lasts", "downtime", "down_for", "heal_after", "recover_after"];
/// Keys for the node count of the first role.
pub(super) const NODE_COUNT: [&str; 7] =
    ["nodes", "size", "count", "n", "replicas", "servers", "num_nodes"];
/// Keys for the share of an operation in the workload.
pub(super) const MIX: [&str; 6] =
    ["read_ratio", "write_ratio", "reads", "writes", "read_fraction", "read_percent"];
/// Names for `interval`, in any table that has one.
pub(super) const INTERVAL: [&str; 3] = ["every", "period", "frequency"];
/// Keys whose value is a property, as in `property = "linearizable"`.
pub(super) const PROPERTY: [&str; 5] = ["property", "invariant", "name", "type", "check"];
/// Operations, each with the name that key-value stores use.
pub(super) const OPERATIONS: [(&str, &str); 4] =
    [("read", "get"), ("reads", "get"), ("write", "put"), ("writes", "put")];
/// Names for the protocol's table.
pub(super) const SETTINGS: [&str; 4] = ["config", "settings", "params", "parameters"];

/// In the format of [`Vocabulary::hints`](rehearsal_sim::vocabulary::Vocabulary::hints). The
/// section of a top-level key is empty.
pub(super) const HINTS: &[(&str, &str)] = &[
    (".name .description", "title"),
    (".time .length .run_for", "duration"),
    (".load .traffic", "workload"),
    (".failure .failures .event .events .nemesis", "fault"),
    (".assert .assertions .check .expectations .invariants", "expect"),
    ("network.delay", "network.latency"),
    ("network.drop network.drop_rate", "network.loss"),
    ("network.jitter", "write the latency as a range, such as `latency = \"1ms..10ms\"`"),
    ("rps qps requests_per_second ops_per_second workload.throughput", "workload.rate"),
    ("workload.concurrency", "workload.users"),
    ("workload.duration", "workload.stop"),
    ("fault.clock_skew fault.skew", "fault.clock_offset"),
    ("fault.time fault.when fault.start", "fault.at"),
    ("fault.interval fault.period", "fault.every"),
    ("fault.delay", "fault.latency"),
    ("fault.drop", "fault.loss"),
    ("fault.fail fault.down", "fault.crash"),
    ("fault.recover", "fault.restart"),
    (
        "fault.heal",
        "a fault heals by itself: remove this, and give the fault a duration, such as `for = \"3s\"`",
    ),
    ("fault.end fault.heal_at", "write the fault's duration, such as `for = \"3s\"`"),
    ("fault.restart_at fault.recover_at", "write the delay, such as `restart_after = \"2s\"`"),
    (
        "fault.factor fault.slowdown fault.multiplier",
        "remove it; `slow` takes the time for each input: \
         `slow = { nodes = \"n1\", processing_time = \"50ms\" }`",
    ),
    (
        "expect.recovery expect.recovery_time recovery_time_at_most max_recovery_time failover_within \
         leader_elected_within",
        "expect.recovered_within",
    ),
    (
        "expect.downtime max_downtime downtime_at_most max_unavailability",
        "expect.unavailable_at_most",
    ),
    ("expect.latency expect.max_latency latency_at_most", "expect.p99_at_most"),
    ("expect.liveness", "expect.progress"),
    ("expect.linearizability expect.consistency", "expect.linearizable"),
    (
        "expect.availability availability_at_least expect.success_rate success_rate_at_least",
        "bound the failures instead, such as `error_rate_at_most = \"1%\"`",
    ),
];

pub(super) fn is_part_of_typed_fault(key: &str) -> bool {
    FAULT_TYPE.contains(&key) || FAULT_TARGET.contains(&key)
}
