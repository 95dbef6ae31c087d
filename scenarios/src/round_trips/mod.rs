//! The tables of round-trip times that `topology.round_trips` names. `docs/guides/regions.md` gives
//! the sources of the bundled ones. Stored runs depend on their figures, so new data needs a new name.

#[cfg(feature = "full")]
pub(crate) mod file;
#[cfg(feature = "full")]
mod matrix;

use std::collections::BTreeMap;

use rehearsal_sim::plan::{Network, Place, Settings};
use rehearsal_sim::time::Span;

use crate::diagnose;
use crate::places::{BUNDLED, normalized};
use crate::report::Finding;
use crate::tree::Tree;

pub(crate) const KEY: &str = "round_trips";
/// The limit on places that a table connects. Each pair gets two links.
pub(crate) const MAX_REGIONS: usize = 256;
/// A longer time has the wrong unit.
const MAX_ROUND_TRIP: Span = Span::secs(3600);

/// Round-trip times by source and destination. Every region is a source, if only of an empty row.
#[derive(Default)]
pub(crate) struct RoundTrips(BTreeMap<String, BTreeMap<String, Span>>);

impl RoundTrips {
    /// Reads the name of a bundled table, or an inline table. A file has been inlined by now.
    pub(crate) fn read(tree: &Tree) -> Result<RoundTrips, Finding> {
        let invalid = |tree: &Tree| diagnose::invalid_round_trips(tree.site.clone());
        if let Some(name) = tree.as_str() {
            return RoundTrips::bundled(name).ok_or_else(|| invalid(tree));
        }
        let mut table = RoundTrips::default();
        for (from, row) in tree.table().ok_or_else(|| invalid(tree))? {
            table.row(from);
            for (to, time) in row.table().ok_or_else(|| invalid(row))? {
                if normalized(from) == normalized(to) {
                    return Err(diagnose::place_linked_to_itself(time.key.clone()));
                }
                let text = time.as_str().ok_or_else(|| invalid(time))?;
                let unreadable = || diagnose::invalid_round_trip(time.site.clone(), text);
                table.insert(from, to, parse(text).ok_or_else(unreadable)?);
            }
        }
        Ok(table)
    }

    fn bundled(name: &str) -> Option<RoundTrips> {
        let (_, text) = BUNDLED.iter().find(|(known, _)| *known == name)?;
        let mut rows = text.lines().skip(1).map(|line| line.split(','));
        let (header, mut table) = (rows.next()?.skip(1), RoundTrips::default());
        for mut row in rows {
            let from = row.next()?;
            for (to, cell) in header.clone().zip(row).filter(|(_, cell)| !cell.is_empty()) {
                table.insert(from, to, Span::parse(&format!("{cell}ms")).ok()?);
            }
        }
        Some(table)
    }

    fn row(&mut self, region: &str) -> &mut BTreeMap<String, Span> {
        self.0.entry(normalized(region)).or_default()
    }

    /// A time of zero adds only the regions: published tables write it for a missing measurement.
    fn insert(&mut self, from: &str, to: &str, time: Span) {
        self.row(to);
        self.row(from).extend((time > Span::ZERO).then(|| (normalized(to), time)));
    }

    pub(crate) fn regions(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(crate) fn has(&self, place: &str) -> bool {
        self.0.contains_key(&normalized(place))
    }

    /// Half of the time that was measured from `from`, or else of that measured from `to`.
    pub(crate) fn one_way(&self, from: &str, to: &str) -> Option<Span> {
        let get = |from, to| self.0.get(&normalized(from))?.get(&normalized(to));
        get(from, to).or_else(|| get(to, from)).map(|time| Span(time.0 / 2))
    }
}

fn parse(text: &str) -> Option<Span> {
    Span::parse(text).ok().filter(|time| *time <= MAX_ROUND_TRIP)
}

/// The longest round trip between two of the selected places, or zero without `round_trips`.
pub(crate) fn longest(
    network: &Network,
    settings: &Settings,
    is_selected: &dyn Fn(&Place) -> bool,
) -> Span {
    let Some(topology) = network.topology.as_ref().filter(|_| settings.has_round_trips) else {
        return Span::ZERO;
    };
    let is_selected = |place: usize| is_selected(&topology.places[place]);
    let links = topology.links.iter().filter(|link| is_selected(link.from) && is_selected(link.to));
    Span(links.map(|link| link.latency.median().0.saturating_mul(2)).max().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bundled_tables_have_every_pair() {
        for ((name, _), count) in BUNDLED.into_iter().zip([19, 17]) {
            let table = RoundTrips::bundled(name).unwrap();
            assert_eq!(table.regions().count(), count);
            for from in table.regions() {
                assert!(
                    table.regions().all(|to| table.one_way(from, to).is_some() == (from != to))
                );
            }
        }
    }
}
