//! Varies the settings of a protocol whose schema asks for it.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::time::Span;

/// Whether the protocol's settings are a flat table that property tests should vary.
pub(super) fn are_varied(entry: &Entry) -> bool {
    (entry.config_schema)()["x-varied-by-tests"] == true
}

/// Adds random values to the protocol's table in `text`, for the keys that it does not set.
pub(super) fn vary(entry: &Entry, plan: &Plan, text: &str) -> String {
    let rng = &mut Stream::new(Seed(plan.seed), Purpose::Swarm, 0);
    let round_trip = Span(plan.network.latency.median().0.saturating_mul(2));
    let count = plan.nodes.iter().map(|node| u32::from(node.role == 0)).sum();
    let varied = (entry.vary)(&plan.config, rng, round_trip, count);
    let bare = |name: &str| name.trim().trim_matches(['"', '\'']).to_owned();
    let table = |line: &str| Some(bare(line.trim().strip_prefix('[')?.split_once(']')?.0));
    let mut lines: Vec<_> = text.lines().map(str::to_owned).collect();
    let header = lines.iter().position(|line| table(line).is_some_and(|name| name == entry.name));
    let header = header.unwrap_or_else(|| {
        lines.push(format!("\n[{}]", entry.name));
        lines.len() - 1
    });
    let own = lines[header + 1..].iter().take_while(|line| table(line).is_none());
    let fixed: Vec<_> = own.filter_map(|line| Some(bare(line.split_once('=')?.0))).collect();
    let defaults = (entry.config_default)();
    let added = varied.as_object().into_iter().flatten();
    let added = added.filter(|(key, value)| !fixed.contains(key) && defaults[key] != **value);
    lines.splice(header + 1..header + 1, added.map(|(key, value)| format!("{key:?} = {value}")));
    lines.join("\n") + "\n"
}
