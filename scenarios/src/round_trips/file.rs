//! Replaces a file name in `topology.round_trips` with the file's times, so that derived scenarios
//! are self-contained.

use std::collections::BTreeMap;

use serde_json::json;

use super::{KEY, RoundTrips, matrix, normalized};
use crate::data_file;
use crate::distribution_files::located;
use crate::places::place_names;
use crate::properties::Expander;
use crate::report::Finding;
use crate::source::Site;
use crate::tree::Tree;

/// Reads each file once for all matrix points.
#[derive(Default)]
pub(crate) struct RoundTripFiles(BTreeMap<Site, Result<RoundTrips, Finding>>);

impl RoundTripFiles {
    pub(crate) fn inline(&mut self, tree: &mut Tree, to: &mut Expander<'_>) -> Option<()> {
        let topology = tree.table_mut()?.get_mut("topology")?;
        let places = Vec::from_iter(place_names(topology).into_keys().map(normalized));
        let written = topology.table_mut()?.get_mut(KEY)?;
        let (name, site) = (written.as_str().filter(|name| name.contains('.'))?, &written.site);
        match self.0.entry(site.clone()).or_insert_with(|| read(name, site, to)) {
            Ok(table) => {
                let mut rows = table.0.clone();
                for (from, row) in &mut rows {
                    row.retain(|to, _| places.contains(from) && places.contains(to));
                }
                // The error for an unknown place lists the names of the other rows.
                if places.iter().all(|place| table.has(place)) {
                    rows.retain(|from, _| places.contains(from));
                }
                let rows = json!(rows);
                to.fingerprint.text(&rows.to_string());
                written.data = located(&rows, site).data;
            }
            Err(error) => {
                to.findings.push(error.clone());
                topology.table_mut()?.remove(KEY);
            }
        }
        Some(())
    }
}

fn read(name: &str, site: &Site, to: &mut Expander<'_>) -> Result<RoundTrips, Finding> {
    let own = to.texts.iter().find(|(source, _)| *source == site.source);
    let (_, origin) = own.unwrap_or(&to.texts[0]);
    let (found, text) = data_file::open(origin, name, site, data_file::MAX_LINES)?;
    let source = to.sources.add_file(found.shown, text, &found.bytes);
    matrix::read(to.sources.text(source), source)
}
