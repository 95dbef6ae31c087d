//! Selects the [wrapper](rehearsal_sim::extension::Wrapper) that a protocol's settings ask for.

use rehearsal_sim::catalog::Entry;

use super::groups::settings_at;
use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::tree::Tree;

/// Returns the entry that runs the scenario, and warns about each wrapper that cannot run.
pub(super) fn select(ctx: &mut LoadContext<'_>, entry: &Entry) -> Entry {
    let Some(key) = entry.wrapper_key() else { return *entry };
    let (tree, common) = (ctx.tree, Path::of(entry.name));
    let nodes = tree.get("node").and_then(Tree::table).into_iter().flatten();
    let nodes = nodes.map(|(name, _)| Path::of("node").key(name).key(entry.name));
    let tables = [common.clone()].into_iter().chain(nodes.clone());
    for table in tables.filter(|table| tree.at(&table.key(key)).is_some()) {
        let Some(config) = settings_at(ctx, entry, &table) else { return *entry };
        let Some(wrapper) = entry.selected_wrapper(&config) else { continue };
        if let Some(wrapped) = entry.wrapper(&config).filter(|_| table == common) {
            for key in wrapper.keys.iter().chain([&wrapper.switch]) {
                let paths = nodes.clone().map(|node| node.key(key));
                for path in paths.filter(|path| tree.at(path).is_some()) {
                    ctx.report(diagnose::cluster_wide_key(ctx.key_site(&path), key, entry.name));
                }
            }
            return wrapped;
        }
        let (reason, help) = wrapper.unavailable;
        ctx.report(Finding::warning(ctx.site(&table.key(key)), reason.to_owned()).help(help));
        for path in wrapper.keys.iter().map(|key| table.key(key)) {
            if tree.at(&path).is_some() {
                let site = ctx.key_site(&path);
                ctx.report(diagnose::without_effect(site, &path, reason, "remove the key"));
            }
        }
    }
    *entry
}
