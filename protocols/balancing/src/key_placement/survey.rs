//! How keys are spread: a count of places, without a message.

use rehearsal_protocols_common::hashing::bounded::capacities;
use rehearsal_protocols_common::hashing::{Placement as _, Server};
use rehearsal_protocols_common::roles::Role;

use super::Fx;
use super::table::{Table, choose, hash};

/// Places the keys of the survey one after the other and counts them. `places` has where they were at the last
/// survey, and then where they are.
///
/// The metrics: `surveyed` keys; `moved` since the last survey, of them `moved_needlessly` between two caches
/// that were there both times; `forwarded` past their first candidate, and `passed_on` by how many caches
/// altogether; `squares`, the sum over all caches of their numbers of keys, squared, from which the deviation
/// follows; `fullest_max`, the most keys that a cache had; and `keys`, with
/// the part of each cache.
pub(super) fn take(
    table: &Table,
    servers: &[Server],
    first: u64,
    places: &mut Vec<Option<usize>>,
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
        let place = choose(table, hash(key), &loads, rule);
        if let Some(server) = place {
            loads[server] += 1;
            if table.owner(hash(key)) != place {
                let order = table.candidates(hash(key), servers.len());
                forwarded += 1;
                passed_on += order.iter().position(|other| *other == server).unwrap_or(0) as u64;
            }
        }
        now.push(place);
    }
    // Whoever had none of the keys at the last survey has come since.
    let mut had = vec![false; servers.len()];
    places.iter().flatten().for_each(|server| had[*server] = true);
    let (mut moved, mut needlessly) = (0, 0);
    for (before, now) in places.iter().zip(&now).filter(|(before, now)| before != now) {
        moved += 1;
        let stays = before.is_some_and(|server| servers[server].present);
        needlessly += u64::from(stays && now.is_some_and(|server| had[server]));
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
        fx.share_of(server, "keys", *load);
    }
    fx.gauge("fullest", i64::try_from(fullest).unwrap_or(i64::MAX));
    *places = now;
}
