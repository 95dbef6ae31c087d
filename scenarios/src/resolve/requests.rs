//! Resolves `[[request]]`, the operations that are called at fixed times.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::KeyDistribution;
use rehearsal_sim::plan::{Load, TimedRequest, Workload};
use rehearsal_sim::time::{SimTime, Span};

use super::cluster::Cluster;
use super::node_errors;
use crate::diagnose;
use crate::language::RequestTable;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;

/// Returns the valid requests, and reports the others.
pub(super) fn requests(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    cluster: &Cluster,
    duration: Span,
) -> Vec<TimedRequest> {
    let callable = cluster.nodes.iter().filter(|node| cluster.roles[node.role].takes_calls);
    let clients: Vec<&str> = callable.map(|node| node.name.as_str()).collect();
    let request = |ctx: &mut LoadContext<'_>, path: &Path| {
        let table = ctx.read::<RequestTable>(path)?;
        if entry.operations.is_empty() {
            ctx.report(diagnose::no_operations(ctx.site(path), entry.name));
            return None;
        }
        if clients.is_empty() {
            ctx.report(node_errors::no_callable_nodes(ctx.site(path), cluster));
            return None;
        }
        if table.at >= duration {
            let message = format!("this request is never made: the run ends at {duration}");
            ctx.report(Finding::warning(ctx.site(&path.key("at")), message));
        }
        let only = (entry.operations.len() == 1).then(|| entry.operations[0]);
        let client = table.client.as_deref().or(clients.first().copied());
        let client = index(ctx, &path.key("client"), client, &clients);
        let operation = table.operation.as_deref().or(only);
        let operation = index(ctx, &path.key("operation"), operation, entry.operations);
        let (client, key) = (clients[client?].to_owned(), table.key.unwrap_or(0).into());
        Some(TimedRequest::new(SimTime(table.at.0), client, operation?, key))
    };
    let paths = super::items(ctx, &Path::of("request")).unwrap_or_default();
    paths.iter().filter_map(|path| request(ctx, path)).collect()
}

/// The position of `name` in `known`. Reports an error if it is missing or unknown.
fn index(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    name: Option<&str>,
    known: &[&str],
) -> Option<usize> {
    let found = known.iter().position(|one| Some(*one) == name);
    if found.is_none() {
        let message = match name {
            Some(name) => format!("a request cannot use {name:?}"),
            None => "this request needs an `operation`".to_owned(),
        };
        let help = format!("choose one of: {}", known[..known.len().min(12)].join(", "));
        ctx.report(Finding::error(ctx.site(path), message).help(help));
    }
    found
}

/// The workload of a scenario that has only requests. It generates no operations of its own.
pub(super) fn empty_workload(entry: &Entry) -> Workload {
    Workload {
        load: Load::Recorded([].into()),
        keys: KeyDistribution::Uniform { count: 1 },
        hot: None,
        size: None,
        mix: (0..entry.operations.len()).map(|kind| (kind, 1)).collect(),
        start: SimTime::ZERO,
        stop: None,
    }
}
