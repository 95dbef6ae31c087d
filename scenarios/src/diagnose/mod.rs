//! Constructors for the diagnostics of this crate, one function each.
//!
//! A diagnostic states the problem in one sentence, followed by hints for fixing it. Names and code
//! are quoted in backticks.

mod disks;
mod faults;
mod files;
mod limits;
mod matrix;
mod names;
mod network;
mod serde_errors;
mod validation;
mod workload;

pub(crate) use disks::*;
pub(crate) use faults::*;
pub(crate) use files::*;
pub(crate) use limits::*;
pub(crate) use matrix::*;
pub(crate) use names::*;
pub(crate) use network::*;
pub(crate) use serde_errors::{deserialize_error, table_label, unknown_key, wrong_value};
pub(crate) use validation::*;
pub(crate) use workload::*;

use rehearsal_sim::bug::BugInfo;
use rehearsal_sim::catalog::{Entry, RoleInfo};
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::time::Span;

use crate::path::Path;
use crate::report::{Finding, Subject};
use crate::source::Site;
use crate::suggest;
use crate::tree::{Data, Tree};

// Diagnostics for top-level keys.

pub(crate) fn without_effect(site: Site, key: &Path, reason: &str, help: &str) -> Finding {
    Finding::warning(site, format!("`{key}` has no effect: {reason}")).help(help)
}

pub(crate) fn table_expected(tree: &Tree, path: &Path) -> Finding {
    let label = serde_errors::table_label(path);
    let finding = Finding::error(
        tree.site.clone(),
        format!("expected a table for {label}, found {}", serde_errors::describe(tree)),
    );
    match &tree.data {
        Data::List(_) => finding.help(format!("write {label} in single brackets")),
        _ => finding.help(format!("write {label} on its own line, followed by its keys")),
    }
}

pub(crate) fn list_of_tables_expected(tree: &Tree, path: &Path) -> Finding {
    let found = serde_errors::describe(tree);
    Finding::error(
        tree.site.clone(),
        format!("expected a list of tables for `{path}`, found {found}"),
    )
    .about(Subject::Value(path.clone()))
    .help(format!("write [[{path}]], in double brackets, once for each entry"))
}

pub(crate) fn unknown_protocol(site: Site, name: &str, catalog: &[Entry]) -> Finding {
    let near = suggest::protocol(name, catalog);
    Finding::error(site, format!("unknown protocol \"{name}\""))
        .help_if(near.map(|near| format!("did you mean \"{}\"?", near.name)))
        .help(available_protocols(catalog))
}

fn available_protocols(catalog: &[Entry]) -> String {
    let names = catalog.iter().map(|entry| entry.name);
    format!("available protocols: {}", suggest::list_up_to(names, catalog.len()))
}

pub(crate) fn missing_protocol(site: Site, catalog: &[Entry]) -> Finding {
    Finding::error(site, "missing required key `protocol`")
        .help("add protocol = \"...\" at the top")
        .help(available_protocols(catalog))
}

pub(crate) fn missing_duration(site: Site) -> Finding {
    Finding::error(site, "missing required key `duration`")
        .about(Subject::Other)
        .help("add duration = \"20s\" at the top")
}

pub(crate) fn zero_duration(site: Site) -> Finding {
    Finding::error(site, "`duration` must be greater than zero")
        .help("use a positive duration, like \"20s\"")
}

pub(crate) fn duration_too_long(site: Site) -> Finding {
    Finding::error(site, "`duration` exceeds the limit of 10 years")
        .help("most behaviors appear within minutes: try \"20s\" with more seeds")
}

pub(crate) fn unknown_bug(site: Site, name: &str, protocol: &str, known: &[BugInfo]) -> Finding {
    let names: Vec<&str> =
        known.iter().flat_map(|bug| [Some(bug.slug), bug.id]).flatten().collect();
    let similar = suggest::similar(name, names.iter().copied());
    let finding = Finding::error(site, format!("{protocol} has no planted bug \"{name}\""))
        .help_if(suggest::did_you_mean(&similar, '"'));
    if known.is_empty() {
        return finding.help(format!("{protocol} defines no planted bugs"));
    }
    if known.len() > suggest::MAX_LISTED {
        let count = known.len();
        return finding.help(format!("`rehearsal list bugs {protocol}` lists all {count}"));
    }
    finding.help(format!("available bugs: {}", suggest::list(known.iter().map(|bug| bug.slug))))
}

pub(crate) fn config_diagnostic(site: Site, diagnostic: &ConfigDiagnostic) -> Finding {
    let new = if diagnostic.is_error { Finding::error } else { Finding::warning };
    let finding = new(site, diagnostic.message.clone());
    if diagnostic.help.is_empty() { finding } else { finding.help(diagnostic.help.clone()) }
}

pub(crate) fn unused_table(site: Site, table: &str, protocol: &str) -> Finding {
    Finding::note(site, format!("[{table}] is checked but not used: the protocol is {protocol}"))
}

// Diagnostics for `[cluster]` and node names.

pub(crate) fn too_many_nodes(site: Site, total: u64, max: u64) -> Finding {
    Finding::error(site, format!("the cluster has {total} nodes; the limit is {max}"))
        .help("reduce this count")
}

pub(crate) fn no_nodes_of_first_role(site: Site, role: &RoleInfo) -> Finding {
    Finding::error(site, format!("the number of {} must be at least 1", role.plural))
        .help(format!("use a positive integer; the default is {}", role.default_count))
}

pub(crate) fn invalid_node_count(site: Site, found: &str) -> Finding {
    Finding::error(site, format!("invalid node count {found}"))
        .help("use a non-negative integer, like 5")
}

pub(crate) fn empty_role(site: Site, plural: &str) -> Finding {
    Finding::error(site, format!("this cluster has no {plural}"))
        .help(format!("set `{plural}` in [cluster], or name other nodes"))
}

pub(crate) fn misplaced_node_parameter(
    site: Site,
    key: &str,
    node: &Path,
    entry: &Entry,
) -> Finding {
    let (node, protocol) = (serde_errors::table_label(node), entry.name);
    let inner = format!("{}.{protocol}]", node.trim_end_matches(']'));
    Finding::error(site, format!("`{key}` is a {protocol} parameter, not a key of {node}"))
        .help(format!("move it to {inner}"))
}

pub(crate) fn cluster_wide_key(site: Site, key: &str, protocol: &str) -> Finding {
    Finding::error(site, format!("`{key}` cannot differ between nodes"))
        .help(format!("set it in [{protocol}]"))
}

pub(crate) fn duplicate_name(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("`{name}` is listed twice")).help("remove one")
}

pub(crate) fn empty_node_list(site: Site) -> Finding {
    Finding::error(site, "the node list is empty").help("name a node, like \"n1\"")
}

pub(crate) fn mixed_target(site: Site) -> Finding {
    Finding::error(
        site,
        "a dynamic target such as \"leader\" cannot be combined with other targets here",
    )
    .help("write one [[fault]] per target, with the same start time")
}

// Diagnostics for invalid values and `[[network.link]]`.

pub(crate) fn invalid_value(site: Site, why: &str) -> Finding {
    let (what, help) = serde_errors::split_hint(why);
    Finding::error(site, what).help_if(help.map(str::to_owned))
}

pub(crate) fn dynamic_link_target(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("links are static and cannot use the dynamic target `{name}`"))
        .help("use node names or a cluster role; use a [[fault]] for a dynamic target")
}

pub(crate) fn link_without_effect(site: Site) -> Finding {
    Finding::warning(site, "this link override has no effect")
        .help("add a setting to override, such as `latency`, `loss` or `bandwidth`")
}

pub(crate) fn link_without_endpoints(site: Site) -> Finding {
    Finding::error(site, "a link requires either `from` and `to`, or `between`")
        .help("write from = \"n1\", to = \"n2\" for one direction")
        .help("write between = [\"n1\", \"n2\"] for both directions")
        .help("with `messages`, omit the endpoints to match all links")
}

pub(crate) fn between_needs_two(site: Site, found: usize) -> Finding {
    Finding::error(site, format!("`between` requires two endpoints, found {found}"))
        .help("write between = [\"n1\", \"n2\"], with nodes or roles")
}

// Diagnostics for `[workload]`.

pub(crate) fn workload_without_load(site: Site) -> Finding {
    Finding::error(site, "[workload] requires `rate`, `think` or `recorded`")
        .about(Subject::Other)
        .help("add rate = \"500/s\" for an open loop, or think = \"10ms\" for a closed one")
        .help("omit [workload] to run without operations")
}

pub(crate) fn rate_and_think(think: Site, rate: Site) -> Finding {
    Finding::error(think, "`rate` and `think` cannot be used together")
        .label("closed loop")
        .also(rate, "open loop")
        .help("remove one of them")
}

pub(crate) fn users_without_think(site: Site) -> Finding {
    Finding::error(site, "`users` requires a closed-loop workload, but this one is open-loop")
        .help("remove `users`, or replace `rate` or `recorded` with think = \"10ms\"")
}

pub(crate) fn rate_out_of_range(site: Site, is_zero: bool) -> Finding {
    if is_zero {
        return Finding::error(site, "`rate` must be greater than zero")
            .help("omit [workload] to run without operations");
    }
    Finding::error(site, "the rate exceeds the limit of one operation per nanosecond")
        .help("lower the rate")
}

pub(crate) fn zero_users(site: Site) -> Finding {
    Finding::error(site, "`users` cannot be zero").help("use at least 1")
}

pub(crate) fn no_operations(site: Site, protocol: &str) -> Finding {
    Finding::error(site, format!("{protocol} defines no operations")).help("remove [workload]")
}

pub(crate) fn stop_before_start(stop: Site, start: Option<Site>, begins: Span) -> Finding {
    let finding = Finding::error(stop, "the workload stops before it starts");
    let finding = match start {
        Some(start) => finding.also(start, "it starts here"),
        None => finding,
    };
    finding.help(format!("write a time after {begins}"))
}

pub(crate) fn workload_after_end(site: Site, duration: Span) -> Finding {
    Finding::warning(site, format!("the run ends at {duration}, before the workload starts"))
        .help("start earlier, or increase `duration`")
}

pub(crate) fn negative_weight(site: Site) -> Finding {
    Finding::error(site, "a weight cannot be negative").help("use 0 to exclude this operation")
}

pub(crate) fn empty_mix(site: Site) -> Finding {
    Finding::error(site, "`mix` has no positive weight")
        .help("give at least one operation a positive weight, or omit `mix`")
}

pub(crate) fn mix_overflow(site: Site) -> Finding {
    Finding::error(site, "these weights differ too much to be sampled exactly")
        .help("use weights with fewer digits, like 0.95 and 0.05")
}
