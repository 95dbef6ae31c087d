//! Resolves aliases to their canonical names, so that no other module sees them.

mod names;
mod schema;

use rehearsal_sim::catalog::Entry;

pub(crate) use self::names::resolve_names;
pub(crate) use self::schema::widen_schema;
use crate::library::{self, Bundled};
use crate::overrides;
use crate::report::Finding;
use crate::source::Sources;
use crate::tree::Tree;

/// Finds the bundled scenario `ALIAS/NAME`, where `ALIAS` is another name of its protocol.
pub(crate) fn scenario(source: &str, catalog: &[Entry]) -> Option<&'static Bundled> {
    let (topic, name) = source.split_once('/')?;
    library::find(&format!("{}/{name}", Entry::find(catalog, topic)?.name))
}

/// Replaces an alias with the canonical name, both in the `protocol` key and as the name of the
/// protocol's table. `--set` may use either name.
pub(crate) fn resolve(
    tree: &mut Tree,
    sources: &Sources,
    catalog: &[Entry],
) -> Result<(), Finding> {
    let Some(table) = tree.table_mut() else { return Ok(()) };
    let Some(protocol) = table.get_mut("protocol") else { return Ok(()) };
    let Some(entry) = protocol.as_str().and_then(|name| Entry::find(catalog, name)) else {
        return Ok(());
    };
    protocol.data = Tree::string(entry.name, protocol.site.clone()).data;
    let is_alias =
        |key: &&String| entry.is_named(key) && catalog.iter().all(|other| other.name != **key);
    for alias in Vec::from_iter(table.keys().filter(is_alias).cloned()) {
        let Some(mut settings) = table.remove(&alias) else { continue };
        if let Some(mut other) = table.remove(entry.name) {
            let is_override = |tree: &Tree| sources.0[tree.key.source].name == overrides::SOURCE;
            if is_override(&settings) {
                std::mem::swap(&mut settings, &mut other);
            } else if !is_override(&other) {
                let message = format!("`{alias}` and `{}` name the same table", entry.name);
                return Err(Finding::error(settings.key, message).help("use one of the two names"));
            }
            settings.overlay(other);
        }
        table.insert(entry.name.to_owned(), settings);
    }
    Ok(())
}
