//! Writes a pool as a scenario.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::escape_controls;
use toml_writer::ToTomlValue;

use super::pool::Pool;
use super::{Import, PROTOCOL};

/// The protocol's limit.
const MAX_WEIGHT: u32 = 256;
/// Requests per second at the heaviest backend: half its capacity at the placeholder service time.
const RATE_PER_BACKEND: u32 = 50;
const MAX_RATE: u32 = 500;

pub(super) fn write(mut pool: Pool) -> Result<Import, Failure> {
    let Some(first_active) = pool.servers.iter().position(|server| server.weight > 0) else {
        let what = "every server is a backup, is disabled or has weight 0";
        return Err(Failure::new(what, "enable at least one server"));
    };
    merge_server_settings(&mut pool);
    if pool.settings.get("max_fails").is_some_and(|count| count != "0") {
        pool.set("coarse_fail_timeout", true);
    }
    let heaviest = scale_weights(&mut pool);
    let total: u32 = pool.servers.iter().map(|server| server.weight).sum();
    let rate = (RATE_PER_BACKEND * total / heaviest).min(MAX_RATE);
    let warnings = pool.notes.lines();
    let mut header = String::new();
    if !warnings.is_empty() {
        header =
            format!("# Differences from the configuration:\n# - {}\n\n", warnings.join("\n# - "));
    }
    let Pool { name, profile, policy, servers, settings, .. } = pool;
    let mut body = "weights = [\n".to_owned();
    for (number, server) in (1..).zip(&servers) {
        body +=
            &format!("    {},  # n{number}: {}\n", server.weight, escape_controls(&server.name));
    }
    body += "]\n";
    body.extend(settings.iter().map(|(key, value)| format!("{key} = {value}\n")));
    let scenario = format!(
        r#"{header}title = {title}
protocol = "{PROTOCOL}"
duration = "30s"
cluster.backends = {count}
network.refuse = true     # a host refuses connections while its process is down

[{PROTOCOL}]
profile = "{profile}"
policy = "{policy}"
{body}
# The rest is not in the configuration. Replace these placeholders with your own figures.
service_time = {{ exponential = {{ mean = "10ms" }} }}
station.servers = 1       # requests that a backend serves at once
non_idempotent = 0.0      # fraction of requests that must not be repeated, such as POST
client.timeout = "60s"

[workload]
rate = "{rate}/s"
keys = 10_000             # distinct URIs or clients, for hashing

[[fault]]
at = "5s"
kill = "n{victim}"
restart_after = "10s"
"#,
        title = escape_controls(&name).to_toml_value(),
        count = servers.len(),
        victim = first_active + 1,
    );
    Ok(Import { scenario, servers: servers.len() as u64, warnings })
}

/// Gives the pool the most common value of each per-server setting. The earliest wins a tie.
fn merge_server_settings(pool: &mut Pool) {
    let active = Vec::from_iter(pool.servers.iter().filter(|server| server.weight > 0));
    for key in BTreeSet::from_iter(active.iter().flat_map(|server| server.settings.keys())) {
        let values = active.iter().map(|server| server.settings.get(key));
        let mut counts = BTreeMap::new();
        values.clone().for_each(|value| *counts.entry(value).or_insert(0) += 1);
        let common = values.rev().max_by_key(|value| counts[value]).flatten();
        pool.settings.extend(common.map(|value| (*key, value.clone())));
        for server in active.iter().filter(|server| server.settings.get(key) != common) {
            let note = format!("the servers differ in `{key}`; all get the most common setting");
            pool.notes.add(&server.site, &note);
        }
    }
}

/// Scales the weights into the protocol's range, and returns the largest.
fn scale_weights(pool: &mut Pool) -> u32 {
    let heaviest = pool.servers.iter().map(|server| server.weight).max().unwrap_or(1);
    if heaviest > MAX_WEIGHT {
        for server in &mut pool.servers {
            let scaled = u64::from(server.weight) * u64::from(MAX_WEIGHT);
            server.weight = scaled.div_ceil(heaviest.into()) as u32;
            pool.notes.add(&server.site, &format!("weights are scaled to at most {MAX_WEIGHT}"));
        }
    }
    heaviest.min(MAX_WEIGHT)
}
