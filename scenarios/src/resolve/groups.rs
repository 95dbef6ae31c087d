//! Named groups of nodes that a protocol's settings declare, such as the replicas of a service.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{ErasedConfig, PlannedNode};
use rehearsal_sim::protocol::NodeId;

use super::cluster::{Cluster, MAX_NODES};
use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::tree::Tree;

/// Reads the protocol's settings ahead of their turn. Their errors are reported when the table
/// itself is read.
pub(super) fn settings(ctx: &LoadContext<'_>, entry: &Entry) -> Option<ErasedConfig> {
    settings_at(ctx, entry, &Path::of(entry.name))
}

/// Like [`settings`], for the table at any path.
pub(super) fn settings_at(
    ctx: &LoadContext<'_>,
    entry: &Entry,
    table: &Path,
) -> Option<ErasedConfig> {
    let read = |tree: &Tree| crate::durations::in_settings(tree, entry, table, &mut Vec::new());
    let settings =
        ctx.tree.at(table).map_or_else(|| serde_json::json!({}), |tree| read(tree).to_json());
    (entry.configure)(&settings).ok()
}

/// Replaces the nodes of the first role with the declared groups.
pub(super) fn declare(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    cluster: &mut Cluster,
) -> Option<()> {
    let declared = entry.node_groups(&settings(ctx, entry)?)?;
    let table = Path::of(entry.name).key(declared.table);
    cluster.nodes.retain(|node| node.role != 0);
    let mut total = 0_u32;
    for (name, count) in declared.groups {
        let site = ctx.key_site(&table.key(&name));
        let size = cluster.nodes.len() as u64 + u64::from(count);
        if size > MAX_NODES {
            ctx.report(diagnose::too_many_nodes(site, size, MAX_NODES));
            return None;
        }
        let separator = if name.ends_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
        let members: Vec<String> = (1..=count).map(|n| format!("{name}{separator}{n}")).collect();
        let is_taken = |name: &&String| !cluster.is_free(name) || position(name).is_some();
        let problem = match members.iter().chain([&name]).find(is_taken) {
            _ if !is_identifier(&name) => Some(format!("invalid name {name:?}")),
            Some(taken) => Some(format!("the name `{taken}` is reserved or already in use")),
            None => None,
        };
        if let Some(problem) = problem {
            let help = "choose another name: a letter, then letters, digits, `_` or `-`";
            ctx.report(Finding::error(site, problem).help(help));
            return None;
        }
        let at = total as usize;
        cluster.nodes.splice(at..at, members.into_iter().map(|name| PlannedNode::new(name, 0)));
        cluster.groups.push((name, (total..total + count).map(NodeId).collect()));
        total += count;
    }
    let count = Path::of("cluster").key(cluster.roles[0].plural);
    if ctx.tree.at(&count).is_some_and(|written| written.to_json() != total) {
        let message = format!("`{count}` differs from the {total} that [{table}] declares");
        ctx.report(Finding::error(ctx.site(&count), message).help("remove this setting"));
        return None;
    }
    Some(())
}

/// The node that a name such as `n3` selects by position.
pub(super) fn position(name: &str) -> Option<NodeId> {
    name.strip_prefix('n')?.parse::<u32>().ok()?.checked_sub(1).map(NodeId)
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(char::is_alphabetic)
        && name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-')
}
