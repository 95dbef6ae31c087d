//! Connects the places of a topology with the times of `topology.round_trips`.

use std::collections::BTreeSet;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Network, PlaceLink};

use crate::diagnose;
use crate::path::Path;
use crate::places::{is_same_region, place_names};
use crate::read::LoadContext;
use crate::round_trips::{KEY, RoundTrips};

/// Adds a link for each pair of places that has no `[[topology.link]]`. It has the settings of
/// `network`, except for the latency.
pub(super) fn connect(
    ctx: &mut LoadContext<'_>,
    table: &RoundTrips,
    network: &Network,
    links: &mut Vec<PlaceLink>,
) -> Option<()> {
    let written = BTreeSet::from_iter(links.iter().map(|link| (link.from, link.to)));
    let mut regions: Vec<(usize, &str)> = Vec::new();
    for (index, (name, site)) in place_names(ctx.tree.get("topology")?).into_iter().enumerate() {
        if let Some((_, other)) = regions.iter().find(|(_, other)| is_same_region(other, name)) {
            ctx.report(diagnose::two_spellings(site.clone(), other, name));
            return None;
        } else if table.has(name) {
            regions.push((index, name));
        } else if !written.iter().any(|(from, to)| *from == index || *to == index) {
            ctx.report(diagnose::unknown_region(
                site.clone(),
                name,
                &Vec::from_iter(table.regions()),
            ));
            return None;
        }
    }
    let Network { loss, corrupt, burst, wire, .. } = *network;
    for &(from, here) in &regions {
        for &(to, there) in &regions {
            if from == to || written.contains(&(from, to)) {
                continue;
            }
            let Some(latency) = table.one_way(here, there).map(Distribution::Constant) else {
                let site = ctx.site(&Path::of("topology").key(KEY));
                ctx.report(diagnose::missing_round_trip(site, here, there));
                return None;
            };
            links.push(PlaceLink { from, to, latency, loss, corrupt, burst, wire });
        }
    }
    Some(())
}
