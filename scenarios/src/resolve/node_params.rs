//! Resolves per-node overrides of protocol parameters, such as `[node.n3.raft]`.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::ErasedConfig;
use rehearsal_sim::protocol::ConfigDiagnostic;
use rehearsal_sim::time::Span;

use super::cluster::Cluster;
use super::{bounds, read_config};
use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::tree::Tree;

/// The cluster-wide protocol parameters, and the context for validating them.
pub(super) struct Common<'c> {
    pub(super) entry: &'c Entry,
    /// `None` if the parameters are invalid.
    pub(super) config: Option<ErasedConfig>,
    pub(super) round_trip: Option<Span>,
    /// Whether a swarm or the shrinker wrote the scenario. See [`crate::generated`].
    pub(super) is_generated: bool,
}

impl Common<'_> {
    /// Returns the protocol's diagnostics for `config`, given the round-trip time and the node
    /// counts.
    pub(super) fn review(
        &self,
        config: &ErasedConfig,
        cluster: Option<&Cluster>,
    ) -> Vec<ConfigDiagnostic> {
        let Some(round_trip) = self.round_trip else { return Vec::new() };
        let mut diagnostics = (self.entry.review)(config, round_trip);
        let counts = cluster.map(Cluster::counts);
        diagnostics
            .extend(counts.into_iter().flat_map(|n| (self.entry.review_cluster)(config, &n)));
        diagnostics
    }

    /// Diagnostics about nested tables, each with the path of its key in the protocol's table.
    pub(super) fn review_nested(&self, config: &ErasedConfig) -> Vec<(Path, ConfigDiagnostic)> {
        let locate = |(table, diagnostic): (String, ConfigDiagnostic)| {
            let [table, key] =
                [&table, diagnostic.key].map(|key| Path::parse(key).unwrap_or_default());
            (table.join(&key), diagnostic)
        };
        let diagnostics = self.entry.review_nested(config, self.round_trip.unwrap_or_default());
        diagnostics.into_iter().map(locate).collect()
    }
}

/// Sets the parameters of each node that has a table such as `[node.n3.raft]`, by applying it on
/// top of the protocol's table. Tables for other protocols are only validated.
pub(super) fn apply_overrides(
    ctx: &mut LoadContext<'_>,
    catalog: &[Entry],
    cluster: &mut Cluster,
    common: &Common<'_>,
) -> Option<()> {
    let path = Path::of("node");
    let nodes = ctx.tree.at(&path).and_then(Tree::table);
    let mut complete = Some(());
    for (name, table) in nodes.into_iter().flatten() {
        let Some(id) = cluster.node(name) else { continue };
        for entry in catalog {
            let Some(written) = table.get(entry.name) else { continue };
            let at = path.key(name).key(entry.name);
            if entry.name != common.entry.name {
                if read_config(ctx, entry, &at, None).is_some() {
                    let (table, used) = (at.to_string(), common.entry.name);
                    ctx.report(diagnose::unused_table(written.key.clone(), &table, used));
                }
                continue;
            }
            // Do not inherit an invalid cluster-wide table, whose errors would be repeated for each
            // node.
            let base = common.config.as_ref().and_then(|_| ctx.tree.get(entry.name));
            let checked_cluster = (!common.is_generated).then_some(&*cluster);
            let config = read_config(ctx, entry, &at, base)
                .filter(|_| bounds::check(ctx, entry, &at, checked_cluster).is_some());
            if let (Some(own), Some(all)) = (&config, &common.config) {
                review(ctx, &at, own, all, common, cluster);
                check_scopes(ctx, entry, &at, cluster.nodes[id.index()].role);
            }
            complete = complete.filter(|()| config.is_some());
            cluster.nodes[id.index()].config = config;
        }
    }
    complete
}

/// Reports the keys of a node's table that are cluster-wide, or that only another role reads.
fn check_scopes(ctx: &mut LoadContext<'_>, entry: &Entry, at: &Path, role: usize) {
    let (tree, schema, roles) = (ctx.tree, crate::schema::of_config(entry), (entry.roles)());
    for key in tree.at(at).and_then(Tree::table).into_iter().flat_map(|table| table.keys()) {
        let (property, path) = (&schema["properties"][key], at.key(key));
        if property["x-cluster-wide"] == true {
            ctx.report(diagnose::cluster_wide_key(ctx.key_site(&path), key, entry.name));
        }
        let reader = roles.iter().find(|role| property["x-role"] == role.singular);
        if let Some(reader) = reader.filter(|reader| reader.singular != roles[role].singular) {
            let reason = format!("only {} use it", reader.plural);
            let help = format!("set it in [{}], or for a {}", entry.name, reader.singular);
            ctx.report(diagnose::without_effect(ctx.key_site(&path), &path, &reason, &help));
        }
    }
}

/// Reports the diagnostics for a node's parameters, except those already reported for the
/// cluster-wide ones.
fn review(
    ctx: &mut LoadContext<'_>,
    at: &Path,
    own: &ErasedConfig,
    all: &ErasedConfig,
    common: &Common<'_>,
    cluster: &Cluster,
) {
    let known = common.review_nested(all);
    for (path, diagnostic) in common.review_nested(own).iter().filter(|one| !known.contains(one)) {
        ctx.report(diagnose::config_diagnostic(ctx.site(&at.join(path)), diagnostic));
    }
    let known = common.review(all, Some(cluster));
    let mut diagnostics = (common.entry.review_beside)(own, all);
    diagnostics
        .extend(common.review(own, Some(cluster)).into_iter().filter(|one| !known.contains(one)));
    for diagnostic in diagnostics {
        let key = Path::parse(diagnostic.key).map_or_else(|| at.clone(), |key| at.join(&key));
        // The conflicting key may be inherited. In that case, underline the node's table.
        let site = ctx.tree.at(&key).or(ctx.tree.at(at)).map(|tree| tree.site.clone());
        ctx.report(diagnose::config_diagnostic(site.unwrap_or_else(|| ctx.site(at)), &diagnostic));
    }
}
