//! Hadoop behaviour that no bundled scenario asserts.

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::run_text;
use rehearsal_sim::record::{Head, Judgement};

fn run(settings: &str) -> Head {
    let text = format!("protocol = 'hadoop'\nduration = '35m'\n{settings}");
    run_text(ALL, &text).unwrap()
}

#[test]
fn slow_disks_cause_no_timeouts() {
    let head = run("[hadoop]\ninput_blocks = 3\ndisk_mb_per_s = 1\njob.shuffle_percent = 100\n\
                    dfs.client.socket-timeout = 10000\nmapreduce.reduce.shuffle.read.timeout = 10000");
    assert_eq!(head.metrics["jobs_succeeded"], 1);
    for metric in ["read_retries", "pipeline_recoveries", "maps_reexecuted"] {
        assert_eq!(head.metrics.get(metric).copied().unwrap_or(0), 0, "{metric}");
    }
}

#[test]
fn only_a_finished_repair_has_a_duration() {
    for (faults, verdict) in [
        ("{ at = '5s', crash = 'n1' }", Judgement::Pass),
        ("{ at = '34m', crash = 'n1' }", Judgement::Inconclusive),
        ("{ at = '5s', crash = 'datanodes' }", Judgement::Inconclusive),
        (
            "{ at = '5s', crash = 'n1' }, { at = '17m', crash = ['n2', 'n3', 'n4'] }",
            Judgement::Inconclusive,
        ),
    ] {
        let head = run(&format!(
            "cluster.masters = 0\nfault = [{faults}]\n\
             [[expect]]\nmetric.re_replication_ms_max = {{ max = '1m' }}"
        ));
        assert_eq!(head.verdict, verdict, "{faults}");
    }
}
