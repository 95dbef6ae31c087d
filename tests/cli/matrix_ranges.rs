//! Errors in the ranges of `--matrix`.

use crate::cli::support::TestDir;

#[test]
fn a_wrong_range_gets_one_error() {
    let dir = TestDir::new();
    for (axis, needs_step) in [
        ("raft.heartbeat=10ms..50ms", true),
        ("network.loss=0%..10%", true),
        ("workload.rate=10..50:10", false),
        ("network.latency=5ms..1ms", false),
    ] {
        let error = dir.run(&["run", "raft.toml", "--matrix", axis]).exits(2).err;
        assert_eq!(error.matches("error:").count(), 1, "{error}");
        assert_eq!(error.contains("needs a step"), needs_step, "{error}");
    }
    let axis = "kafka.producer.linger.ms=1ms..3ms";
    let error = dir.run(&["run", "kafka/consumer-crash", "--matrix", axis]).exits(2).err;
    assert!(error.contains("needs a step"), "{error}");
}
