//! Hadoop behaviour that no bundled scenario asserts.

use rehearsal_protocols_storage::entries::ALL;
use rehearsal_protocols_testing::scenarios::{load, run_text};
use rehearsal_sim::record::{RunSummary, RunVerdict};

fn run(settings: &str) -> RunSummary {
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
#[ignore = "full tier"]
fn only_a_finished_repair_has_a_duration() {
    for (faults, verdict) in [
        ("{ at = '5s', crash = 'n1' }", RunVerdict::Pass),
        ("{ at = '34m', crash = 'n1' }", RunVerdict::Inconclusive),
        ("{ at = '5s', crash = 'datanodes' }", RunVerdict::Inconclusive),
        (
            "{ at = '5s', crash = 'n1' }, { at = '17m', crash = ['n2', 'n3', 'n4'] }",
            RunVerdict::Inconclusive,
        ),
    ] {
        let head = run(&format!(
            "cluster.masters = 0\nfault = [{faults}]\n\
             [[expect]]\nmetric.re_replication_ms_max = {{ max = '1m' }}"
        ));
        assert_eq!(head.verdict, verdict, "{faults}");
    }
}

#[test]
fn a_counter_is_not_exercised_without_the_work_that_it_concerns() {
    let hdfs = |rest: &str| format!("cluster.masters = 0\nhadoop.dfs.blocksize = '1m'\n{rest}");
    let calls =
        |kind: &str| hdfs(&format!("workload = {{ think = '1s', keys = 9, mix.{kind} = 1 }}"));
    let (idle, reads, appends) = (&hdfs(""), &calls("read"), &calls("append"));
    let job = "hadoop.dfs.blocksize = '1m'";
    let restart = &hdfs("fault = [{ at = '1s', kill = 'n1', restart_after = '1s' }]");
    for (counter, without, with) in [
        ("jobs_failed", idle, job),
        ("jobs_failed", &"hadoop.job.task_mb_per_s = 1".to_owned(), job),
        ("failed_attempts", idle, job),
        ("maps_reexecuted", idle, job),
        ("read_retries", appends, reads),
        ("stale_reads", appends, reads),
        ("pipeline_recoveries", reads, appends),
        ("lease_conflicts", reads, appends),
        ("lease_recoveries", reads, appends),
        ("volume_failures", idle, restart),
    ] {
        let expect = format!("[[expect]]\nmetric.{counter} = {{ max = 0 }}");
        let verdicts = [without, with].map(|tables| run_briefly(tables, &expect).verdict);
        assert_eq!(verdicts, [RunVerdict::Inconclusive, RunVerdict::Pass], "{counter}");
    }
}

fn run_briefly(settings: &str, expect: &str) -> RunSummary {
    run_text(ALL, &format!("protocol = 'hadoop'\nduration = '40s'\n{settings}\n{expect}")).unwrap()
}

#[test]
fn reads_of_empty_files_do_not_show_progress() {
    for (keys, is_misleading) in [(1000, true), (24, false)] {
        let settings = format!(
            "cluster.masters = 0\nhadoop.dfs.blocksize = '1m'\n\
             workload = {{ rate = '5/s', keys = {keys}, mix.read = 1 }}"
        );
        let head = run_briefly(&settings, "[[expect]]\nprogress = true");
        let verdict = if is_misleading { RunVerdict::Inconclusive } else { RunVerdict::Pass };
        assert_eq!(
            (head.verdict, head.headline().contains("empty files")),
            (verdict, is_misleading)
        );
    }
}

/// The warnings about these settings, or the errors.
fn review(settings: &[&str]) -> Result<String, String> {
    let set = Vec::from_iter(settings.iter().map(|setting| format!("hadoop.{setting}")));
    let set = Vec::from_iter(set.iter().map(String::as_str));
    Ok(load(ALL, "hadoop/word-count", &set, &[])?.remarks.to_string())
}

#[test]
fn a_setting_that_cannot_work_as_intended_causes_a_warning() {
    let [best_effort, never, always, disabled] =
        &["best-effort=true", "policy='NEVER'", "policy='ALWAYS'", "enable=false"]
            .map(|rest| format!("dfs.client.block.write.replace-datanode-on-failure.{rest}"));
    let ssh_timeout = "dfs.ha.fencing.ssh.connect-timeout=1000";
    let small_blocks = "dfs.blocksize='512k'";
    let cases: [(&[&str], &str); 14] = [
        (&["dfs.client.retry.policy.enabled=true"], "only delays failover"),
        (&[ssh_timeout], "without `sshfence`"),
        (&[ssh_timeout, "dfs.ha.fencing.methods='sshfence'"], ""),
        (&[best_effort, never], "no DataNode is ever replaced"),
        (&[best_effort, "dfs.replication=2"], "no DataNode is ever replaced"),
        (&[best_effort, always, "dfs.replication=2"], ""),
        (&[always, disabled], "replacement is disabled"),
        (&[small_blocks], "below the minimum of 1048576 bytes"),
        (&[small_blocks, "dfs.namenode.fs-limits.min-block-size='512k'"], ""),
        (&["dfs.blocksize=2_000_000"], "multiple of 512"),
        (&["dfs.datanode.socket.write.timeout=9000"], ""),
        (&["dfs.datanode.socket.write.timeout=0"], "fails every flush"),
        (&["dfs.client.hedged.read.threadpool.size=4"], "results can differ"),
        (&["dfs.namenode.handler.count=100"], "not modelled and have no effect"),
    ];
    for (settings, expected) in cases {
        let warnings = review(settings).unwrap();
        assert!(warnings.contains(expected), "{settings:?}: {warnings}");
        assert_eq!(warnings.is_empty(), expected.is_empty(), "{settings:?}: {warnings}");
    }
}

#[test]
fn sizes_take_hadoops_binary_prefixes() {
    for (size, bytes) in [("'3m'", 3 << 20), ("'2048K'", 2 << 20), ("'1048576'", 1 << 20)] {
        let settings = format!("hadoop.job.shuffle_percent = 100\nhadoop.dfs.blocksize = {size}");
        assert_eq!(run_briefly(&settings, "").metrics["shuffle_bytes"], 24 * bytes, "{size}");
    }
    assert_eq!(review(&["dfs.datanode.data.transfer.bandwidthPerSec='1g'"]).unwrap(), "");
    for (setting, cause) in [
        ("dfs.blocksize='128MB'", "may end in k, m, g"),
        ("dfs.blocksize='1.5g'", "whole number"),
        ("dfs.blocksize='3g'", "at most 2147483648B"),
        ("dfs.blocksize='99e'", "too large"),
        ("dfs.client.socket-timeot=5", "did you mean `dfs.client.socket-timeout`"),
    ] {
        let error = review(&[setting]).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}
