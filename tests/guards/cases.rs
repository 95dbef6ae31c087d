//! Scenarios that could pass for the wrong reason. Each is paired with a variant that passes for
//! the right one.

use rehearsal::sim::record::RunVerdict::{self, Fail, Inconclusive, Pass};

use crate::guards::support::{load, load_text, load_warnings, run};

macro_rules! case {
    ($name:literal) => {
        include_str!(concat!("cases/", $name, ".toml"))
    };
}

const RAFT: &str = "protocol = \"raft\"\nduration = \"6s\"\nworkload.rate = \"50/s\"\n\
                    expect = [{ linearizable = true }]\n";

/// Asserts the verdict, and returns the warnings, the headline and the measured values.
#[track_caller]
fn output(text: &str, set: &[&str], verdict: RunVerdict) -> String {
    let set: Vec<String> = set.iter().map(|one| (*one).to_owned()).collect();
    // Load the scenario from a file: a fault without effect then makes the run inconclusive,
    // whereas in-memory text only gets a warning.
    let file = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
    std::fs::write(&file, text).unwrap();
    let loaded =
        load(file.path().to_str().unwrap(), &set).unwrap_or_else(|report| panic!("{report}"));
    let head = run(&loaded).head;
    let mut lines = load_warnings(&loaded);
    lines.push(head.headline());
    lines.extend(head.expectations.iter().map(|one| format!("{}: {}", one.expect, one.measured)));
    let output = lines.join("\n");
    assert_eq!(head.verdict, verdict, "{set:?}: {output}");
    output
}

#[track_caller]
fn shows(text: &str, set: &[&str], verdict: RunVerdict, part: &str) {
    let output = output(text, set, verdict);
    assert!(output.contains(part), "{set:?}: {output}");
}

#[track_caller]
fn passes_cleanly(text: &str, set: &[&str]) {
    let output = output(text, set, Pass);
    assert!(!output.contains("no effect"), "{set:?}: {output}");
}

#[test]
#[ignore = "full tier"]
fn leader_selects_the_active_namenode() {
    let active = "fault=[{at=\"5s\",crash=\"active\",restart_after=\"5s\"}]";
    let text = case!("hadoop-leader-target");
    assert_eq!(output(text, &[], Fail), output(text, &[active], Fail));
}

#[test]
#[ignore = "full tier"]
fn the_leader_target_selects_each_protocols_primary_node() {
    for (protocol, node) in [
        ("akka", "n1"),
        ("counter", "n1"),
        ("dataflow", "coordinator1"),
        ("disaster-recovery", "n1"),
        ("load-balancing", "balancer1"),
        ("transactions", "coordinator1"),
    ] {
        let set = ["duration=9s", "fault=[{at=\"8s\",crash=\"leader\"}]"].map(str::to_owned);
        let record = run(&load(protocol, &set).unwrap());
        assert_eq!(record.faults[0].nodes, [node], "{protocol}");
    }
    let crash = "fault=[{at=\"2s\",crash=\"leader\"}]";
    shows(RAFT, &["protocol=shared-set", crash], Inconclusive, "`shared-set` has no leader");
}

#[test]
fn leadership_is_measured_or_inconclusive() {
    let text = case!("hadoop-leaderless-metric");
    output(text, &[], Fail);
    passes_cleanly(text, &["expect=[{metric.leaderless_ns={min=20_000_000_000}}]"]);
    for bound in ["metric.leaderless_ns={max=1}", "metric.leaders_max={min=1}", "leaders_at_most=0"]
    {
        let set = ["protocol=cassandra", &format!("expect=[{{{bound}}}]")];
        shows(RAFT, &set, Inconclusive, "reports no leader");
    }
}

#[test]
fn metrics_of_unused_parts_are_inconclusive() {
    for (metric, used) in [
        ("connections_reset", "network.connections=true"),
        ("processor_overflows", "processor.step=10us"),
        ("writes_torn", "protocol=raft"),
    ] {
        let bound = format!("expect=[{{metric.{metric}={{max=0}}}}]");
        output(RAFT, &["protocol=ping", &bound], Inconclusive);
        passes_cleanly(RAFT, &["protocol=ping", &bound, used]);
    }
}

#[test]
fn a_partition_must_cut_a_message() {
    let text = case!("services-isolate-cuts-nothing");
    shows(text, &[], Inconclusive, "no message was sent across it");
    output(text, &["fault=[{at=\"5s\",for=\"5s\",partition=[[\"api1\"],[\"clients\"]]}]"], Fail);
    shows(text, &["expect=[]"], Pass, "fault 1 had no effect");
}

#[test]
fn a_missed_fault_is_only_a_warning_for_in_memory_text() {
    let head = run(&load_text(case!("services-isolate-cuts-nothing"), &[]).unwrap()).head;
    assert_eq!((head.verdict, head.headline().as_str()), (Pass, "fault 1 had no effect"));
    let head = run(&load_text(case!("akka-disk-settings-ignored"), &[]).unwrap()).head;
    assert_eq!(head.verdict, Inconclusive);
}

#[test]
#[ignore = "full tier"]
fn a_scripted_fault_must_take_effect() {
    let restart = "{at=\"4s\",crash=\"n1\",restart_after=\"1s\"}";
    for (ineffective, reason, effective) in [
        ("{at=\"1ms\",crash=\"leader\"}", "hit no node", "{at=\"2s\",crash=\"leader\"}"),
        ("{at=\"7s\",crash=\"n1\"}", "never came", "{at=\"5s\",crash=\"n1\"}"),
        (
            "{at=\"2s\",loss=1,between=[\"client1\",\"client2\"]}",
            "no message",
            "{at=\"2s\",loss=1,between=[\"n1\",\"servers\"]}",
        ),
        (
            "{at=\"2s\",disk_stall=\"clients\"}",
            "would matter on `servers`",
            "{at=\"2s\",disk_stall=\"n1\"}",
        ),
        (
            "{at=\"2s\",clock_freeze=\"n1\"}",
            "wall clock",
            "{at=\"2s\",clock_drift={nodes=\"n1\",by=\"9ppm\"}}",
        ),
        (
            "{at=\"2s\",bit_rot={nodes=\"n1\"}}",
            "only when they start",
            &format!("{{at=\"2s\",bit_rot={{nodes=\"n1\"}}}},{restart}"),
        ),
        (
            &format!("{{at=\"2s\",for=\"1s\",read_error=\"n1\"}},{restart}"),
            "only when they start",
            &format!("{{at=\"2s\",read_error=\"n1\"}},{restart}"),
        ),
        (
            "{at=\"1ms\",for=\"1ms\",write_error=\"n1\"}",
            "no write",
            "{at=\"2s\",write_error=\"n1\"}",
        ),
        (
            "{at=\"2s\",wipe=\"n1\"},{at=\"2s\",wipe=\"n2\"},{at=\"3s\",wipe=\"n3\"}",
            "budget",
            "{at=\"2s\",wipe=\"n1\"}",
        ),
    ] {
        shows(RAFT, &[&format!("fault=[{ineffective}]")], Inconclusive, reason);
        passes_cleanly(RAFT, &[&format!("fault=[{effective}]")]);
    }
}

#[test]
fn a_fault_needs_a_magnitude_and_a_running_target() {
    let crash_loop = |up| {
        format!("{{at=\"1s\",for=\"1s\",crash_loop={{nodes=\"n1\",up=\"{up}\",down=\"1s\"}}}}")
    };
    let slow = |restart| {
        format!(
            "{{at=\"1s\",crash=\"n1\",restart_after=\"{restart}\"}},{{at=\"2s\",for=\"2s\",slow={{nodes=\"n1\",step=\"1ms\"}}}}"
        )
    };
    let loss = |share| format!("{{at=\"1s\",loss={share}}}");
    let drift = |by| format!("{{at=\"1s\",clock_drift={{nodes=\"n1\",by=\"{by}ppm\"}}}}");
    for (ineffective, effective) in [
        (crash_loop("5s"), crash_loop("500ms")),
        (slow("4s"), slow("2s")),
        (loss(0.0), loss(0.01)),
        (drift(0), drift(1)),
    ] {
        output(RAFT, &[&format!("fault=[{ineffective}]")], Inconclusive);
        passes_cleanly(RAFT, &[&format!("fault=[{effective}]")]);
    }
}

#[test]
fn an_optional_fault_may_miss_but_must_be_possible() {
    output(RAFT, &["fault=[{at=\"1ms\",crash=\"leader\",optional=true}]"], Pass);
    output(RAFT, &["fault=[{at=\"1s\",clock_freeze=\"n1\",optional=true}]"], Inconclusive);
}

#[test]
fn a_cut_link_must_be_on_a_route() {
    let topology = "topology={places={a=\"servers\",b=\"clients\",c=[]},link=[\
                    {between=[\"a\",\"b\"],latency=\"1ms\"},{between=[\"a\",\"c\"],latency=\"1ms\"}]}";
    output(RAFT, &[topology, "fault=[{at=\"2s\",for=\"1s\",cut=[\"a\",\"c\"]}]"], Inconclusive);
    passes_cleanly(RAFT, &[topology, "fault=[{at=\"2s\",for=\"1s\",cut=[\"a\",\"b\"]}]"]);
}

#[test]
fn a_swarm_checks_only_whether_its_own_faults_can_act() {
    let swarm = "swarm={families=\"crash\",sizes=[3]}";
    passes_cleanly(RAFT, &[swarm, "fault=[{at=\"1ms\",crash=\"leader\"}]"]);
    output(RAFT, &[swarm, "fault=[{at=\"1s\",clock_freeze=\"n1\"}]"], Inconclusive);
}

#[test]
fn disk_settings_and_faults_need_a_disk() {
    let text = case!("akka-disk-settings-ignored");
    shows(text, &[], Inconclusive, "`disk_stall` has no effect: `akka` writes nothing to disk");
    shows(text, &["fault=[]"], Pass, "`disk.sync_latency` has no effect");
}

#[test]
fn a_stalled_disk_must_delay_its_node() {
    let text = case!("kafka-stalled-disks");
    let small = ["duration=60s", "kafka.record_size=100", "workload.rate=5/s"];
    shows(text, &small, Inconclusive, "could not delay it");
    output(text, &[&small[..], &["kafka.broker.log.flush.interval.messages=1"]].concat(), Fail);
}

#[test]
fn an_unused_request_size_names_the_setting_that_matters() {
    shows(case!("kafka-workload-size-ignored"), &[], Pass, "set `kafka.record_size`");
}

#[test]
#[ignore = "full tier"]
fn a_collapse_does_not_count_as_a_recovery() {
    let text = case!("services-recovered-while-collapsed");
    shows(
        text,
        &[],
        Fail,
        "collapse without an active fault; operations that failed or timed out: 4513",
    );
    // The bound is undecided, but the keys of the empty caches are never served again.
    let patient = output(text, &["expect=[{recovered_within=\"1h\"}]"], Fail);
    assert!(patient.starts_with("progress violated; collapse"), "{patient}");
    assert!(patient.contains("failures lasted until the end"), "{patient}");
    let output = output(text, &["workload.rate=100/s"], Pass);
    assert!(!output.contains("collapse"), "{output}");
}

#[test]
#[ignore = "full tier"]
fn a_recovery_must_be_observed() {
    let text = case!("kafka-partition-stays-down");
    shows(text, &[], Inconclusive, "the backlog lasted until the end");
    output(text, &["duration=30s"], Fail);
    let failover = ["kafka.broker.default.replication.factor=3", "duration=40s"];
    passes_cleanly(text, &[failover[0], failover[1], "expect=[{recovered_within=\"20s\"}]"]);
    let restart = "fault=[{at=\"10s\",crash=\"leader\",restart_after=\"1s\"}]";
    let output = output(text, &["kafka.broker.num.partitions=1", restart, "expect=[]"], Pass);
    assert!(!output.contains("collapse"), "{output}");
}

#[test]
fn a_window_must_be_able_to_exceed_the_bound_on_unavailability() {
    let bound = "expect=[{unavailable_at_most=\"1s\",during=\"5s..6s\"}]";
    shows(RAFT, &[bound, "fault=[{at=\"2s\",crash=\"servers\"}]"], Inconclusive, "too short");
    passes_cleanly(RAFT, &[bound]);
}

#[test]
#[ignore = "full tier"]
fn bounds_on_deliveries_need_deliveries_and_accurate_clocks() {
    let text = case!("kafka-partition-stays-down");
    let latency = "expect=[{metric.latency_p99_ns={max=10_000_000_000}}]";
    let jump = "fault=[{at=\"1ms\",clock_jump={nodes=\"consumers\",by=\"-2s\"}}]";
    passes_cleanly(text, &[latency, "fault=[]"]);
    shows(text, &[latency, jump], Inconclusive, "wall clocks");
    shows(
        text,
        &[latency, "fault=[]", "node.consumer1.clock.offset=-2s"],
        Inconclusive,
        "wall clocks",
    );
    let duplicates = "expect=[{metric.records_duplicated={max=0}}]";
    passes_cleanly(text, &[duplicates, "fault=[]"]);
    shows(
        text,
        &[duplicates, "fault=[{at=\"0s\",crash=\"consumers\"}]"],
        Inconclusive,
        "delivered",
    );
}

#[test]
fn an_inner_timeout_does_not_count_as_a_rejection() {
    shows(case!("services-inner-timeout"), &[], Inconclusive, "slow operations that failed");
}

#[test]
#[ignore = "full tier"]
fn timeouts_count_against_latency() {
    let text = case!("services-p99-ignores-timeouts");
    shows(text, &[], Fail, "that failed or timed out");
    shows(text, &[], Fail, "most operations failed or timed out");
    // The calls time out before the 2 s bound, so the run cannot show whether they would meet it.
    let generous = "{p99_at_most=\"2s\"}";
    shows(text, &[&format!("expect=[{generous}]")], Inconclusive, "add `error_rate_at_most`");
    passes_cleanly(text, &[&format!("expect=[{generous},{{error_rate_at_most=0.7}}]")]);
    // Refused connections fail fast, so they cannot hide a slow call.
    shows(text, &["network.refuse=true"], Pass, "most operations failed or timed out");
}

#[test]
fn calls_that_end_after_the_window_count_against_latency() {
    let bound = "expect=[{p90_at_most=\"50ms\",during=\"1s..4s\"}]";
    passes_cleanly(RAFT, &[bound, "fault=[{at=\"4s\",for=\"1s\",pause=\"servers\"}]"]);
    output(RAFT, &[bound, "fault=[{at=\"2s\",for=\"2100ms\",pause=\"servers\"}]"], Fail);
}

#[test]
fn the_headline_names_restart_loops_and_limits() {
    let failing = "fault=[{at=\"1s\",write_error=\"n1\"}]";
    shows(
        RAFT,
        &[failing, "supervisor.restart_after=100ms"],
        Pass,
        "processes in a restart loop: 1",
    );
    assert!(!output(RAFT, &[failing], Pass).contains("restart loop"));
    shows(RAFT, &["limits.in_flight=2"], Fail, "`limits.in_flight` ended the simulation");
}

#[test]
fn cassandra_counters_need_their_operations() {
    for (metric, operation) in [("cas_unknown_results", "cas"), ("resurrected_reads", "delete")] {
        let text = format!(
            "protocol = 'cassandra'\nduration = '5s'\nworkload.rate = '10/s'\n\
             expect = [{{ metric.{metric} = {{ max = 0 }} }}]\n"
        );
        output(&text, &["workload.mix={get=1,put=1}"], Inconclusive);
        output(&text, &[&format!("workload.mix={{get=1,{operation}=1}}")], Pass);
    }
}

#[test]
fn a_setting_under_two_names_gets_a_warning() {
    let text = "protocol = 'hadoop'\nduration = '1s'\n[hadoop]\ndfs.blocksize = '64m'\n";
    let warning = "`dfs.block.size` has no effect";
    let warnings = |text: &str| load_warnings(&load_text(text, &[]).unwrap()).join("\n");
    assert!(!warnings(text).contains(warning));
    assert!(warnings(&format!("{text}dfs.block.size = '32m'\n")).contains(warning));
    let overridden = load_text(text, &["hadoop.dfs.block.size=33554432".to_owned()]).unwrap();
    assert!(load_warnings(&overridden).join("\n").contains(warning));
}

#[test]
fn a_budget_that_skips_a_fault_or_cannot_matter_is_named() {
    let fault = |keys: &str| format!("fault=[{{at='1s',budget=1,{keys}}}]");
    shows(RAFT, &[&fault("crash=['n1','n2']")], Inconclusive, "exceeded its `budget`");
    shows(RAFT, &[&fault("latency='5ms'")], Pass, "`budget` has no effect on `latency`");
    passes_cleanly(RAFT, &[&fault("crash='n1'")]);
}
