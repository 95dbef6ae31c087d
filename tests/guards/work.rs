//! Every system is judged by the work that it exists to do, and its starter shows that work.

use rayon::prelude::*;
use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::starter;
use rehearsal::sim::catalog::Entry;
use rehearsal::sim::record::{RunSummary, RunVerdict};
use rehearsal::sim::time::Span;

use super::support::{load_text, run};

/// The roles that do a protocol's work, beside its first.
const WORKERS: [(&str, &str); 8] = [
    ("controller", "brokers"),
    ("dataflow", "outlets"),
    ("kafka", "consumers"),
    ("load-balancing", "balancers"),
    ("message-queue", "consumers"),
    ("pipeline", "consumers"),
    ("pipeline", "workers"),
    ("transfer", "receivers"),
];

fn run_starter(protocol: &str, set: &[&str]) -> RunSummary {
    let text = starter(Entry::find(CATALOG, protocol).unwrap());
    let loaded = load_text(&text, &Vec::from_iter(set.iter().map(ToString::to_string)));
    run(&loaded.unwrap_or_else(|report| panic!("{protocol}: {report}"))).head
}

fn results(head: &RunSummary) -> Vec<Option<bool>> {
    head.expectations.iter().map(|one| one.holds).collect()
}

#[test]
#[ignore = "full tier"]
fn removing_the_workers_for_good_fails_the_limits() {
    let first = CATALOG.iter().map(|entry| (entry.name, (entry.roles)()[0].plural));
    let mut wrong = Vec::new();
    for (protocol, role) in first.chain(WORKERS) {
        let fault = format!("fault=[{{ at = '5s', crash = '{role}' }}]");
        let mut set =
            vec![&*fault, "expect=[{ recovered_within = '8s' }, { unavailable_at_most = '8s' }]"];
        // With one server, the broadcast does not end the run by a violation.
        set.extend((protocol == "naive-broadcast").then_some("cluster.servers=1"));
        let head = run_starter(protocol, &set);
        if results(&head) != [Some(false); 2] {
            wrong.push(format!("{protocol} without {role}: {:?}", head.expectations));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
#[ignore = "full tier"]
fn starters_pass_at_ten_times_their_duration() {
    let failure = |entry: &Entry| {
        let head = run_starter(entry.name, &["duration=200s"]);
        ((head.verdict == RunVerdict::Pass) == (entry.name == "naive-broadcast"))
            .then(|| format!("{}: {}: {:?}", entry.name, head.headline(), head.expectations))
    };
    let wrong: Vec<String> = CATALOG.par_iter().filter_map(failure).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

const LIGHT: &str = "dataflow.operators.lines.source.every=20ms";
const LIMITS: &str = "expect=[{ recovered_within = '5s' }, { unavailable_at_most = '5s' }, \
    { p99_at_most = '6s' }, { throughput_at_least = '150/s' }]";

#[test]
fn limits_judge_a_jobs_output_with_or_without_a_workload() {
    for workload in ["seed=1", "workload.rate=5/s"] {
        let recovered = run_starter("dataflow", &[LIGHT, LIMITS, workload]);
        assert_eq!(results(&recovered), [Some(true); 4]);
        let rate = recovered.work().unwrap().throughput_per_s;
        assert!((195.0..=200.0).contains(&rate), "replayed records are no throughput: {rate}");
        for cause in
            ["fault=[{ at = '8s', crash = 'workers' }]", "dataflow.checkpointing.interval=0s"]
        {
            let dead = run_starter("dataflow", &[LIGHT, LIMITS, workload, cause]);
            assert_eq!(results(&dead), [Some(false); 4], "{cause}");
            assert_eq!(dead.work().unwrap().recovery.unwrap().total_ns(), None);
        }
    }
}

#[test]
fn a_job_that_never_catches_up_has_not_recovered() {
    let slow = run_starter(
        "dataflow",
        &[LIGHT, LIMITS, "dataflow.buffer=20", "dataflow.operators.counts.cost=9ms"],
    );
    assert_eq!(results(&slow)[..2], [Some(false), Some(true)], "{:?}", slow.expectations);
}

#[test]
fn a_window_is_no_outage_and_hides_none() {
    let windows = "dataflow.operators.counts={ from = ['words'], window.windows.tumbling = '2s' }";
    let outage = |set| run_starter("dataflow", &[LIGHT, windows, set]).work().unwrap().outage_ns;
    assert!(outage("fault=[]").unwrap() < 500_000_000);
    // The window that ends at 6 s waits for the restart at 8.5 s.
    assert!((2_000_000_000..2_700_000_000).contains(&outage("seed=1").unwrap()));
}

#[test]
fn throughput_excludes_the_time_without_a_workload() {
    let workload = "workload={ rate = '50/s', arrivals = 'constant', start = '10s', stop = '14s' }";
    let limits = "expect=[{ throughput_at_least = '49/s' }, { throughput_at_least = '51/s' }]";
    let head = run_starter("ping", &[workload, limits, "fault=[]"]);
    assert_eq!(results(&head), [Some(true), Some(false)]);
    assert!((head.work().unwrap().throughput_per_s - 50.0).abs() < 0.6);
    assert!((head.throughput_per_s - 10.0).abs() < 0.1, "the released field covers the whole run");
}

#[test]
fn the_longest_checkpoint_is_the_longest_bar() {
    let loaded = super::support::load("streams/word-count-crash", &[LIGHT.to_owned()]).unwrap();
    let record = (loaded.entry.run)(&loaded.plan, 1, &rehearsal::sim::plan::RunOptions::TRACED);
    let aborted = record.stages.iter().find(|change| change.stage == "aborted").unwrap();
    let start = record.stages.iter().find(|change| change.of == aborted.of).unwrap();
    let longest = record.head.metrics["checkpoint_ms_max"].unsigned_abs();
    assert_eq!(longest, (aborted.at_ns - start.at_ns) / 1_000_000);
}

#[test]
fn a_paused_clock_neither_hides_an_outage_nor_makes_it_last() {
    let sink = run_starter(
        "dataflow",
        &[LIGHT, LIMITS, "fault=[{ at = '4s', for = '8s', pause = 'outlet1' }]"],
    );
    assert_eq!(results(&sink), [true, false, false, true].map(Some));
    let source = run_starter(
        "dataflow",
        &[LIGHT, LIMITS, "fault=[{ at = '4s', for = '1800ms', pause = 'n1' }]"],
    );
    assert_eq!(results(&source), [Some(true); 4]);
}

#[test]
fn a_job_that_lost_a_transaction_has_not_recovered() {
    let sink = "dataflow.operators.out.sink=transactional";
    let fault = "fault=[{ at = '4s', for = '4s', freeze = 'outlet1' }]";
    for (timeout, holds) in [("3s", false), ("60s", true)] {
        let timeout = format!("dataflow.transaction_timeout={timeout}");
        assert_eq!(
            results(&run_starter("dataflow", &[LIGHT, LIMITS, sink, fault, &timeout]))[0],
            Some(holds)
        );
    }
}

#[test]
fn the_throughput_of_windows_counts_from_their_first_input() {
    let windows = "dataflow.operators.counts={ from = ['words'], window.windows.tumbling = '19s' }";
    let work = run_starter("dataflow", &[LIGHT, windows, "fault=[]"]).work().unwrap();
    assert!(work.completed > 0 && (work.from_ns, work.to_ns) == (0, 20_000_000_000));
}

#[test]
#[ignore = "full tier"]
fn progress_and_recovery_need_output() {
    let limits = "expect=[{ progress = true }, { recovered_within = '8s' }]";
    for (protocol, role) in [("dataflow", "workers"), ("kafka", "consumers")] {
        assert_eq!(results(&run_starter(protocol, &[limits])), [Some(true); 2]);
        let fault = format!("fault=[{{ at = '8s', crash = '{role}' }}]");
        assert_eq!(results(&run_starter(protocol, &[limits, &fault])), [Some(false); 2]);
    }
    let slow = "fault=[{ at = '8s', slow = { nodes = 'consumers', step = '500ms' } }]";
    assert_eq!(results(&run_starter("kafka", &[limits, slow]))[1], Some(false));
}

#[test]
fn idle_time_and_the_end_of_the_run_are_no_late_recovery() {
    let limit = "expect=[{ recovered_within = '500ms' }]";
    let sparse = "workload={ rate = '0.1/s', arrivals = 'constant', start = '1s' }";
    assert_eq!(results(&run_starter("ping", &[limit, sparse])), [None]);
    for (at, holds) in [("19700ms", None), ("19s", Some(false))] {
        let fault = format!("fault=[{{ at = '{at}', crash = 'n1' }}]");
        assert_eq!(results(&run_starter("ping", &[limit, "workload.rate=30/s", &fault])), [holds]);
    }
}

#[test]
fn a_recovery_says_if_latency_stays_high() {
    let measured = |lasts| {
        let fault =
            format!("fault=[{{ at = '5s', {lasts} slow = {{ nodes = 'n1', step = '30ms' }} }}]");
        let set = ["expect=[{ recovered_within = '1s' }]", "workload.rate=10/s", &fault];
        run_starter("ping", &set).expectations.remove(0).measured
    };
    assert!(measured("").contains("but p90 is still") && !measured("for = '1s',").contains("but"));
}

#[test]
fn progress_fails_if_the_workload_stops_soon_after_its_servers() {
    let (workload, fault) = (
        "workload={ rate = '30/s', stop = '5800ms' }",
        "fault=[{ at = '5s', crash = 'backends' }]",
    );
    let head = run_starter("load-balancing", &[workload, fault, "expect=[{ progress = true }]"]);
    assert_eq!(results(&head), [Some(false)]);
}

#[test]
fn the_p95_of_a_jobs_output_lies_between_its_neighbours() {
    let limits = "expect=[{ p90_at_most = '9s' }, { p95_at_most = '9s' }, { p99_at_most = '9s' }]";
    let all = run_starter("dataflow", &[LIGHT, limits]).expectations;
    let [p90, p95, p99] = [0, 1, 2].map(|index| Span::parse(&all[index].measured).unwrap());
    assert!(p90 < p95 && p95 < p99, "{all:?}");
}

#[test]
fn waiting_in_an_open_window_is_no_outage() {
    for (fault, holds) in [
        ("", true),
        ("{ at = '6s', crash = 'workers' }", false),
        ("{ at = '10s', crash = 'consumers' }", false),
    ] {
        let set = [
            "pipeline.input={ start = '4s', every = '100ms' }",
            "pipeline.job={ split = 1, window = '6s', max_delay = '1s' }",
            "pipeline.flink.sink.delivery-guarantee=at-least-once",
            "expect=[{ unavailable_at_most = '2s' }]",
            &format!("fault=[{fault}]"),
        ];
        let head = run_starter("pipeline", &set);
        assert_eq!(results(&head), [Some(holds)], "{fault}: {:?}", head.expectations);
        assert!(head.metrics["output_stall_ns"] > 5_000_000_000);
    }
}

/// Blocks are missing for a while. Later, a writer crashes and leaves its file leased.
#[test]
fn a_block_that_returned_explains_no_later_outage() {
    let text = "protocol = 'hadoop'
        duration = '120s'
        cluster = { masters = 0, clients = 1, datanodes = 3, namenodes = 1 }
        workload = { users = 1, think = '200ms', keys = 2, size = '1kB' }
        fault = [{ at = '2s', crash = 'datanodes', restart_after = '45s' },
          { on = { event = 'PacketAcknowledged', nth = 80 }, crash = 'it', restart_after = '1s' }]
        [hadoop]
        input_blocks = 2
        dfs.blocksize = 1_048_576
        dfs.heartbeat.interval = 1
        dfs.namenode.heartbeat.recheck-interval = 1";
    let head = run(&load_text(text, &[]).unwrap()).head;
    assert!(head.metrics["missing_blocks_max"] > 0);
    let reason = head.legally_stuck.unwrap();
    assert!(reason.ends_with("keep a lease"), "{reason}");
}
