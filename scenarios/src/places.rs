//! The names of places: those in `[topology]`, and the regions of the bundled round-trip tables.

use std::collections::BTreeMap;

use crate::source::Site;
use crate::tree::Tree;

pub(crate) const BUNDLED: [(&str, &str); 2] = [
    ("aws-2020", include_str!("round_trips/aws-2020.csv")),
    ("azure-2026", include_str!("round_trips/azure-2026.csv")),
];

pub(crate) fn is_same_region(one: &str, other: &str) -> bool {
    normalized(one) == normalized(other)
}

/// Ignores case and spaces, so that `eastus2` is `East US 2`.
pub(crate) fn normalized(region: &str) -> String {
    region.to_lowercase().split_whitespace().collect()
}

/// The name of the bundled table that has all of these places.
pub(crate) fn bundled_with(places: &[&str]) -> Option<&'static str> {
    let has_all = |text: &str| {
        let header = text.lines().nth(1).unwrap_or_default();
        places.iter().all(|place| header.split(',').skip(1).any(|name| name == normalized(place)))
    };
    BUNDLED.iter().find(|(_, text)| has_all(text)).map(|(name, _)| *name)
}

/// The places that `places` and `spread` name, each with a location.
pub(crate) fn place_names(topology: &Tree) -> BTreeMap<&str, &Site> {
    let mut names = BTreeMap::new();
    for item in entries(topology, "spread").flat_map(|(_, places)| one_or_list(places)) {
        names.extend(item.as_str().map(|name| (name, &item.site)));
    }
    names.extend(entries(topology, "places").map(|(name, nodes)| (name.as_str(), &nodes.key)));
    names
}

pub(crate) fn entries<'t>(
    topology: &'t Tree,
    key: &str,
) -> impl Iterator<Item = (&'t String, &'t Tree)> {
    topology.get(key).and_then(Tree::table).into_iter().flatten()
}

pub(crate) fn one_or_list(names: &Tree) -> &[Tree] {
    names.list().unwrap_or(std::slice::from_ref(names))
}
