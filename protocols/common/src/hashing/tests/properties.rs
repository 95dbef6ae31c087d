//! Property tests of the placements' guarantees, on random sets of servers.

use proptest::prelude::*;

use super::super::bounded::{capacities, place};
use super::super::{Server, counterexamples, haproxy, nginx};
use super::{CONSISTENT, OTHERS, hashes, moves};

/// Generates up to eight servers with distinct IDs. Some have weight 0, and some are absent.
fn servers() -> impl Strategy<Value = Vec<Server>> {
    let server = (0_u32..1 << 20, 0_u32..6, prop::bool::weighted(0.8));
    prop::collection::btree_map(server.0, (server.1, server.2), 1..9).prop_shuffled()
}

trait Shuffled {
    fn prop_shuffled(self) -> BoxedStrategy<Vec<Server>>;
}
impl<S: Strategy<Value = std::collections::BTreeMap<u32, (u32, bool)>> + 'static> Shuffled for S {
    fn prop_shuffled(self) -> BoxedStrategy<Vec<Server>> {
        let server = |(id, (weight, present))| Server { id, weight, present };
        self.prop_map(move |drawn| drawn.into_iter().map(server).collect::<Vec<_>>())
            .prop_shuffle()
            .boxed()
    }
}

fn takes_keys(server: &Server) -> bool {
    server.present && server.weight > 0
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn candidates_start_with_the_owner_and_cover_all_servers(servers in servers(), salt: u64) {
        let mut expected: Vec<usize> =
            (0..servers.len()).filter(|position| takes_keys(&servers[*position])).collect();
        expected.sort_unstable();
        for (name, make) in CONSISTENT.into_iter().chain(OTHERS) {
            if name == "(h + d) mod p" {
                continue; // This placement ignores weights.
            }
            let placement = make(&servers);
            for hash in hashes(salt, 20) {
                let mut found = placement.candidates(hash, servers.len());
                prop_assert_eq!(placement.owner(hash), found.first().copied(), "{}", name);
                found.sort_unstable();
                prop_assert_eq!(&found, &expected, "{}", name);
            }
        }
    }

    #[test]
    fn removing_a_server_moves_only_its_keys(servers in servers(), removed: usize, salt: u64) {
        let removed = removed % servers.len();
        let mut without = servers.clone();
        without[removed].present = false;
        let mut with = servers;
        with[removed].present = true;
        for (name, make) in CONSISTENT {
            let (with, without) = (make(&with), make(&without));
            let (_, needless) = moves((&*with, &*without), removed, hashes(salt, 300));
            prop_assert_eq!(needless, 0, "{}", name);
        }
    }

    #[test]
    fn a_weight_change_moves_only_that_servers_keys(
        servers in servers(), changed: usize, weight in 0_u32..9, salt: u64,
    ) {
        let changed = changed % servers.len();
        let mut after = servers.clone();
        after[changed].weight = weight;
        // In jump hashing, a weight change renumbers the buckets of all later servers.
        for (name, make) in CONSISTENT.into_iter().filter(|(name, _)| *name != "jump") {
            let (before, after) = (make(&servers), make(&after));
            let (_, needless) = moves((&*before, &*after), changed, hashes(salt, 300));
            prop_assert_eq!(needless, 0, "{}", name);
        }
    }

    /// The order of the servers is irrelevant, so a server that rejoins gets its keys back.
    #[test]
    fn ring_and_rendezvous_depend_only_on_the_membership(servers in servers(), salt: u64) {
        let mut others: Vec<Server> = servers.iter().filter(|server| takes_keys(server)).cloned().collect();
        others.reverse();
        for (name, make) in CONSISTENT.into_iter().filter(|(name, _)| *name != "jump") {
            let (all, some) = (make(&servers), make(&others));
            for hash in hashes(salt, 100) {
                let id = |servers: &[Server], owner: Option<usize>| owner.map(|at| servers[at].id);
                let (one, other) = (id(&servers, all.owner(hash)), id(&others, some.owner(hash)));
                prop_assert_eq!(one, other, "{}", name);
            }
        }
    }

    #[test]
    fn nginx_moves_only_the_keys_of_a_down_server(servers in servers(), removed: usize, salt: u64) {
        let removed = removed % servers.len();
        let names: Vec<String> = servers.iter().map(|server| format!("10.0.0.1:{}", server.id)).collect();
        let with_server = |present| {
            let mut servers = servers.clone();
            servers[removed].present = present;
            let named: Vec<(&str, Server)> =
                names.iter().map(String::as_str).zip(servers.iter().cloned()).collect();
            (nginx::Ring::new(&named), nginx::WeightedModulo::new(&servers))
        };
        let ((ring, remainders), (other_ring, other_remainders)) = (with_server(true), with_server(false));
        prop_assert_eq!(moves((&ring, &other_ring), removed, hashes(salt, 300)).1, 0);
        for hash in hashes(salt, 100) {
            let key = hash.to_string();
            let owner = remainders.hash(key.as_bytes(), &mut |_| true);
            let other = other_remainders.hash(key.as_bytes(), &mut |_| true);
            prop_assert!(owner == other || owner == Some(removed), "{:?} {:?}", owner, other);
        }
    }

    /// For the placements that are balanced by construction, each server's number of keys is within
    /// five standard deviations of the number that its weight predicts.
    #[test]
    #[ignore = "full tier"]
    fn shares_follow_weights(mut servers in servers(), salt: u64) {
        servers[0] = Server::new(servers[0].id, 3);
        let total: u32 = servers.iter().filter(|server| server.present).map(|server| server.weight).sum();
        let keys = 4_000;
        for (name, make) in CONSISTENT.into_iter().chain(OTHERS) {
            if !["jump", "rendezvous", "modulo", "Maglev"].contains(&name) {
                continue;
            }
            if name == "jump" && servers.iter().any(|server| !server.present) {
                continue; // An absent server's keys are rehashed; other tests cover that.
            }
            let placement = make(&servers);
            let mut held = vec![0_u32; servers.len()];
            hashes(salt, keys).for_each(|hash| held[placement.owner(hash).unwrap()] += 1);
            for (server, held) in servers.iter().zip(held) {
                let weight = if server.present { server.weight } else { 0 };
                let share = f64::from(weight) / f64::from(total);
                let (mean, slack) = (4_000.0 * share, 5.0 * (4_000.0 * share * (1.0 - share)).sqrt());
                // Maglev's table of 1,009 entries rounds each share by up to 0.1 %.
                let slack = slack + 4.0;
                prop_assert!((f64::from(held) - mean).abs() <= slack, "{}: {} not {}", name, held, mean);
            }
        }
    }

    #[test]
    fn bounded_loads_place_every_key_within_capacity(
        mut servers in servers(), factor in 100_u32..300, load in 1_u64..500, salt: u64,
    ) {
        servers[0] = Server::new(servers[0].id, 2);
        let capacities = capacities(&servers, load, factor);
        let total: u64 = servers.iter().filter(|server| server.present).map(|server| u64::from(server.weight)).sum();
        for (server, capacity) in servers.iter().zip(&capacities) {
            let weight = if server.present { u64::from(server.weight) } else { 0 };
            prop_assert!(*capacity <= (load * u64::from(factor) * weight).div_ceil(100 * total) + 1);
        }
        for (name, make) in CONSISTENT {
            let placed = place(&*make(&servers), hashes(salt, load), &capacities);
            prop_assert!(placed.iter().all(Option::is_some), "{}", name);
            for (server, capacity) in capacities.iter().enumerate() {
                let held = placed.iter().filter(|place| **place == Some(server)).count() as u64;
                prop_assert!(held <= *capacity, "{}: {} of {}", name, held, capacity);
            }
        }
    }

    /// HAProxy's limits leave room for the next request if all servers are up and nothing
    /// overflows. With a server down, rounding can make the limits add up to too little, so the
    /// test marks all servers present.
    #[test]
    fn haproxy_limits_leave_a_free_slot(mut servers in servers(), factor in 101_u32..300, salt: u64) {
        for server in &mut servers { server.present = true; }
        servers[0] = Server::new(servers[0].id, 2);
        let ring = haproxy::Ring::new(&servers);
        let mut served = vec![0; servers.len()];
        for hash in hashes(salt, 100) {
            let hash = u32::try_from(hash >> 32).unwrap();
            let server = ring.bounded(hash, &served, factor).expect("one is present");
            let all = served.iter().sum();
            prop_assert!(served[server] < ring.slots(server, all, factor), "{:?}", served);
            served[server] += 1;
        }
    }

    /// The formula (h + d) mod p moves keys between unchanged servers, whatever d is.
    #[test]
    fn a_shifted_modulo_is_not_consistent(count in 3_u32..9, removed: usize, shift: u64, salt: u64) {
        let with = Server::with_equal_weights(count);
        let removed = removed % with.len();
        let mut without = with.clone();
        without[removed].present = false;
        let (with, without) =
            (counterexamples::ShiftedModulo::new(&with, shift), counterexamples::ShiftedModulo::new(&without, shift));
        let (moved, needless) = moves((&with, &without), removed, hashes(salt, 1_000));
        prop_assert!(needless > 100, "{} of {} moved needlessly", needless, moved);
    }
}

/// The formula h(x) = x mod p preserves patterns in the keys.
#[test]
fn the_identity_preserves_key_patterns() {
    let placement = OTHERS[0].1(&Server::with_equal_weights(10));
    let owners = |hash: fn(u64) -> u64| {
        let owners = (0..1_000).map(|key| placement.owner(hash(key * 10)));
        owners.collect::<std::collections::BTreeSet<_>>().len()
    };
    assert_eq!(
        owners(counterexamples::identity),
        1,
        "keys that are multiples of 10 all go to one of 10 servers"
    );
    assert_eq!(owners(|key| crate::digest::of(&[key])), 10);
}
