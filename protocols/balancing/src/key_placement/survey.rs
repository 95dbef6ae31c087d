//! The `survey` setting: a client measures balance and key movement locally, on sample keys.

use rehearsal_protocols_common::hashing::bounded::capacities;
use rehearsal_protocols_common::hashing::{Placement as _, Server};
use rehearsal_protocols_common::roles::Role;

use super::Fx;
use super::table::{Table, choose, hash};

/// Places the sample keys, which start at `first`, and reports their metrics. `owners` holds
/// each key's cache from the previous survey, and is updated.
pub(super) fn measure(
    table: &Table,
    servers: &[Server],
    first: u64,
    owners: &mut Vec<Option<usize>>,
    fx: &mut Fx<'_>,
) {
    let config = fx.config();
    let keys = u64::from(config.survey);
    let limits =
        (config.balance_factor > 0).then(|| capacities(servers, keys, config.balance_factor));
    let rule = (limits.as_deref(), config.choices);
    let mut loads = vec![0_u64; servers.len()];
    let (mut forwarded, mut passed_on) = (0, 0);
    let mut now = Vec::with_capacity(config.survey as usize);
    for key in first..first + keys {
        let owner = choose(table, hash(key), &loads, rule);
        if let Some(server) = owner {
            loads[server] += 1;
            if table.owner(hash(key)) != owner {
                let order = table.candidates(hash(key), servers.len());
                forwarded += 1;
                passed_on += order.iter().position(|other| *other == server).unwrap_or(0) as u64;
            }
        }
        now.push(owner);
    }
    // A cache that owned no keys in the previous survey counts as newly joined.
    let mut was_live = vec![false; servers.len()];
    owners.iter().flatten().for_each(|server| was_live[*server] = true);
    let (mut moved, mut needlessly) = (0, 0);
    for (before, now) in owners.iter().zip(&now).filter(|(before, now)| before != now) {
        moved += 1;
        let stays = before.is_some_and(|server| servers[server].present);
        needlessly += u64::from(stays && now.is_some_and(|server| was_live[server]));
    }
    let squares = loads.iter().map(|load| load * load).sum();
    let fullest = loads.iter().max().copied().unwrap_or(0);
    for (name, by) in [
        ("surveyed", keys),
        ("moved", moved),
        ("moved_needlessly", needlessly),
        ("forwarded", forwarded),
        ("passed_on", passed_on),
        ("squares", squares),
    ] {
        fx.count(name, by);
    }
    for (server, load) in fx.all(Role::Server).zip(&loads) {
        fx.count_for_node(server, "keys", *load);
    }
    fx.gauge("fullest", i64::try_from(fullest).unwrap_or(i64::MAX));
    *owners = now;
}
