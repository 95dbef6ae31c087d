//! Checks that every key figure (a metric that a protocol highlights in its reports) rises or falls
//! between a healthy and a degraded run, as its witness file states.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::sim::catalog::Entry;

use crate::guards::support;
use crate::guards::witness::{Case, EXCEPTION, WitnessFile};

const FILE: &str = "figures";
const RISES: &str = "rises";
const FALLS: &str = "falls";

/// The metrics that a protocol highlights in its reports, each as `PROTOCOL.METRIC`.
fn figures(entry: &Entry) -> Vec<String> {
    let mut head = support::run(&support::load(entry.name, &[]).unwrap()).head;
    // `key_figures` omits metrics that the run did not measure, so set every counter to 1 first.
    let counters: Vec<_> = head.counters().map(|(name, _)| (name.to_owned().into(), 1)).collect();
    head.metrics.extend(counters);
    let unevaluated = head.counters().filter(|(name, _)| head.evaluated_metric(name).is_none());
    let unevaluated = unevaluated.filter(|(name, _)| entry.metrics.contains(name));
    let shown = head.key_figures().into_iter().map(|figure| figure.metric);
    let all = shown.chain(unevaluated.map(|(name, _)| name.to_owned()));
    all.map(|metric| format!("{}.{metric}", entry.name)).collect()
}

/// Runs a case and returns the figure's value, or `None` if the report omits it.
fn shown(figure: &str, case: &Case) -> Result<Option<i64>, String> {
    let loaded = case.load().map_err(|report| report.render(false))?;
    let metric = figure.strip_prefix(&format!("{}.", loaded.entry.name));
    let metric = metric.ok_or_else(|| format!("{case} runs another protocol"))?;
    let figures = support::run(&loaded).head.key_figures();
    Ok(figures.iter().find(|one| one.metric == metric).map(|one| one.value))
}

fn check(figure: &str, direction: &str, witness: &str) -> Result<(), String> {
    let (healthy, troubled) = witness.split_once(" => ").ok_or("expected HEALTHY => TROUBLED")?;
    let healthy = shown(figure, &Case::parse(healthy))?.unwrap_or(0);
    match (direction, shown(figure, &Case::parse(troubled))?) {
        (RISES, Some(troubled)) if troubled > healthy => Ok(()),
        (FALLS, Some(troubled)) if troubled < healthy => Ok(()),
        (_, Some(troubled)) => Err(format!("the figure goes from {healthy} to {troubled}")),
        (_, None) => Err("the troubled run does not show the figure".into()),
    }
}

#[test]
#[ignore = "full tier"]
fn every_key_figure_has_a_witness() {
    let figures: Vec<_> = CATALOG.iter().flat_map(figures).collect();
    let hint = "add a healthy and a troubled run to tests/guards/witnesses/figures/PROTOCOL.txt";
    WitnessFile::read(FILE).assert_covers(&figures, &[RISES, FALLS, EXCEPTION], hint);
}

#[test]
#[ignore = "full tier"]
fn every_key_figure_changes_in_its_degraded_run() {
    WitnessFile::read(FILE).replay(check);
}

#[test]
#[ignore = "full tier"]
fn false_witnesses_are_rejected() {
    let lossy = "ping | network.loss=0 => ping | network.loss=0.2";
    assert_eq!(check("ping.retries", RISES, lossy), Ok(()));
    assert!(check("ping.retries", FALLS, lossy).unwrap_err().contains("goes from"));
    assert!(check("ping.retries", RISES, "ping => ping").unwrap_err().contains("goes from"));
    assert!(check("rpc.retries", RISES, lossy).unwrap_err().contains("another protocol"));
    let unmeasured = check("raft.failover_ns", FALLS, "raft => raft | fault=[]");
    assert!(unmeasured.unwrap_err().contains("does not show"));
}

/// A recovery time has no value until the recovery finishes. If a run ends during the outage, its
/// headline must therefore report the outage.
#[test]
#[ignore = "full tier"]
fn the_headline_explains_a_missing_duration() {
    let election =
        r#"zookeeper | cluster.contenders=2 | cluster.stores=1 | zookeeper.recipe="election""#;
    let short_timers = "hadoop | hadoop.dfs.heartbeat.interval=1 | hadoop.dfs.replication=6 \
        | hadoop.dfs.namenode.heartbeat.recheck-interval=500";
    for (case, targets, warning) in [
        (election, r#""contenders""#, "no lock holder was writing at the end"),
        ("disaster-recovery", r#""sites""#, "no site was serving at the end"),
        (short_timers, r#""n1""#, "re-replication did not finish"),
    ] {
        let warns = |faults: &str| {
            let record = support::run(&Case::parse(case).with(faults).load().unwrap());
            support::run_warnings(&record).iter().any(|one| one == warning)
        };
        assert!(warns(&format!(r#"fault=[{{at="2s",crash={targets}}}]"#)), "{case}");
        assert!(!warns("fault=[]"), "{case}");
    }
}
