//! Translates the options of `maelstrom test` to overrides of the base scenario.

use super::arguments::Test;
use crate::cli::{Failure, console};

/// The values of `--set`. Warns about options without effect.
pub(super) fn of(test: &Test) -> Result<Vec<String>, Failure> {
    let (servers, is_zero_based) = nodes(test)?;
    warn_about_unused(test, servers);
    let (clients, is_per_node) = test.concurrency;
    let clients = u64::from(clients) * if is_per_node { servers } else { 1 };
    let mut set = vec![
        format!("maelstrom.workload={}", test.workload),
        format!("cluster.servers={servers}"),
        format!("cluster.clients={clients}"),
        format!("duration={}s", test.time_limit),
        // A scenario's rate must be positive, so a test without requests starts them too late.
        if test.rate > 0.0 {
            format!("workload.rate={}/s", test.rate)
        } else {
            format!("workload.start={}s", test.time_limit)
        },
    ];
    set.extend((!is_zero_based).then(|| "maelstrom.zero_based_ids=false".to_owned()));
    set.extend(latency(test).map(|latency| format!("network.latency={latency}")));
    if test.nemesis.is_some() && servers > 1 {
        let length = (test.nemesis_interval.unwrap_or(10.0) * 1000.0).round() / 1000.0;
        let every = 2.0 * length;
        set.push(format!(
            r#"fault=[{{at="0s",every="{every}s",for="{length}s",isolate="minority"}}]"#
        ));
    }
    set.extend(workload(test));
    let check = if test.workload == "lin-kv" { "linearizable" } else { "valid_history" };
    match test.availability.map(|fraction| ((1.0 - fraction) * 1e9).round() / 1e9) {
        Some(rate) => set.push(format!("expect=[{{{check}=true}},{{error_rate_at_most={rate}}}]")),
        None if test.workload == "lin-kv" => set.push(format!("expect=[{{{check}=true}}]")),
        None => {}
    }
    set.extend(test.log_stderr.then(|| "maelstrom.log_stderr=true".to_owned()));
    Ok(set)
}

/// The number of nodes, and whether their names start at `n0`.
fn nodes(test: &Test) -> Result<(u64, bool), Failure> {
    if let Some(count) = test.node_count {
        return Ok((count.into(), true));
    }
    let Some(first) = test.nodes.first() else { return Ok((5, false)) };
    let is_zero_based = first.trim() == "n0";
    let mut numbered = test.nodes.iter().zip(u32::from(!is_zero_based)..);
    match numbered.find(|(name, number)| name.trim() != format!("n{number}")) {
        None => Ok((test.nodes.len() as u64, is_zero_based)),
        Some((name, _)) => Err(Failure::new(
            format!("the node name `{}` is not supported", console::escape_controls(name)),
            "number the nodes in order from n0 or n1, or use --node-count N",
        )),
    }
}

fn latency(test: &Test) -> Option<String> {
    let mean = Some(test.latency).filter(|mean| *mean > 0)?;
    Some(match test.latency_dist.as_str() {
        "uniform" => format!("0ms..{}ms", 2 * mean),
        "exponential" => format!(r#"{{exponential={{mean="{mean}ms"}}}}"#),
        _ => format!("{mean}ms"),
    })
}

/// The settings that only some workloads have.
fn workload(test: &Test) -> Vec<String> {
    let keys = |default| format!("workload.keys={}", test.key_count.unwrap_or(default));
    let writes = format!("maelstrom.max_writes_per_key={}", test.max_writes_per_key.unwrap_or(16));
    match test.workload.as_str() {
        "broadcast" => Vec::from_iter(test.topology.as_deref().map(|shape| {
            format!("maelstrom.topology={}", if shape == "tree" { "tree2" } else { shape })
        })),
        "lin-kv" => vec![
            keys(4),
            "workload.mix={read=3,write=1,cas=2}".to_owned(),
            format!("maelstrom.timeout={}ms", (10 * test.latency).max(1000)),
        ],
        "kafka" => vec![keys(10), writes],
        "txn-list-append" | "txn-rw-register" => {
            let level = test.consistency_models.map_or("strict-serializable", |level| level.name());
            let mut set = vec![keys(10), writes, format!("maelstrom.consistency={level}")];
            set.extend(test.max_txn_length.map(|most| format!("maelstrom.max_txn_length={most}")));
            set
        }
        _ => Vec::new(),
    }
}

fn warn_about_unused(test: &Test, servers: u64) {
    let is_txn = test.workload.starts_with("txn-");
    let rotates = is_txn || test.workload == "kafka";
    let has_keys = rotates || test.workload == "lin-kv";
    let here = &*format!("on the {} workload", test.workload);
    for (option, is_unused, when) in [
        ("--topology", test.topology.is_some() && test.workload != "broadcast", here),
        ("--consistency-models", test.consistency_models.is_some() && !is_txn, here),
        ("--max-txn-length", test.max_txn_length.is_some() && !is_txn, here),
        ("--max-writes-per-key", test.max_writes_per_key.is_some() && !rotates, here),
        ("--key-count", test.key_count.is_some() && !has_keys, here),
        ("--nodes", !test.nodes.is_empty() && test.node_count.is_some(), "with --node-count"),
        ("--nemesis", test.nemesis.is_some() && servers == 1, "on one node"),
        (
            "--nemesis-interval",
            test.nemesis_interval.is_some() && test.nemesis.is_none(),
            "without --nemesis",
        ),
        (
            "--latency-dist",
            test.latency_dist != "constant" && test.latency == 0,
            "without --latency",
        ),
    ] {
        if is_unused {
            console::warn(&format!("{option} has no effect {when}"));
        }
    }
}
