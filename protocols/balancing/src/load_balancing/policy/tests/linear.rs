//! Simple linear-scan versions of the indexed policies, and property tests that both versions make
//! the same picks.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::load_balancing::policy::sorted_deque::SortedDeque;

/// nginx's algorithms as its source code has them, with a loop over all servers for each pick.
struct NginxByLoop {
    by_load: bool,
    scores: Vec<i64>,
    weights: Vec<i64>,
}

impl NginxByLoop {
    fn new(pool: &Pool, by_load: bool) -> NginxByLoop {
        let weights: Vec<i64> = pool.members().iter().map(|member| member.share.into()).collect();
        NginxByLoop { by_load, scores: vec![0; weights.len()], weights }
    }

    fn smooth_pick(&mut self, pool: &Pool, candidates: &[usize]) -> Option<usize> {
        let (mut best, mut total) = (None, 0);
        for backend in candidates.iter().copied() {
            self.scores[backend] += self.weights[backend];
            total += self.weights[backend];
            if self.weights[backend] < i64::from(pool.members()[backend].share) {
                self.weights[backend] += 1;
            }
            if best.is_none_or(|best: usize| self.scores[backend] > self.scores[best]) {
                best = Some(backend);
            }
        }
        self.scores[best?] -= total;
        best
    }
}

/// The backends that are usable, have a free slot and have not been tried.
fn eligible(pool: &Pool, ctx: &PickContext<'_>) -> Vec<usize> {
    let can_take = |backend: &usize| {
        pool.members()[*backend].is_usable && pool.has_room(*backend) && !ctx.has_tried(*backend)
    };
    (0..pool.members().len()).filter(can_take).collect()
}

impl Pick for NginxByLoop {
    fn pick(&mut self, pool: &Pool, ctx: &mut PickContext<'_>) -> Option<usize> {
        let mut candidates = eligible(pool, ctx);
        if self.by_load {
            // Compare load / weight by cross-multiplying, which avoids rounding.
            let side =
                |a: usize, b: usize| u64::from(pool.load(a)) * u64::from(pool.members()[b].share);
            let least =
                candidates.iter().copied().min_by(|a, b| side(*a, *b).cmp(&side(*b, *a)))?;
            candidates.retain(|backend| side(*backend, least) == side(least, *backend));
            if candidates.len() == 1 {
                return Some(least);
            }
        }
        self.smooth_pick(pool, &candidates)
    }

    fn failed(&mut self, pool: &Pool, backend: usize, max_fails: u32) {
        let share = u32::from(pool.members()[backend].share);
        let part = share.checked_div(max_fails).unwrap_or(0);
        self.weights[backend] = (self.weights[backend] - i64::from(part)).max(0);
    }
}

/// HAProxy's `leastconn` without an index. On a tie, the server whose key changed longest ago wins.
struct LeastByLoop {
    changed: Vec<(u64, u64)>,
    changes: u64,
}

impl LeastByLoop {
    fn new(pool: &Pool) -> LeastByLoop {
        let changed = (1..).map(|change| (0, change)).take(pool.members().len()).collect();
        LeastByLoop { changed, changes: pool.members().len() as u64 }
    }

    fn requeue(&mut self, backend: usize, key: u64) {
        self.changes += 1;
        self.changed[backend] = (key, self.changes);
    }
}

fn requests_by_weight(pool: &Pool, backend: usize) -> u64 {
    let load = u64::from(pool.load(backend));
    let weight = u64::from(pool.members()[backend].weight.max(1));
    if load == 0 { 0 } else { (load + 1) * 4096 / weight }
}

impl Pick for LeastByLoop {
    fn pick(&mut self, pool: &Pool, ctx: &mut PickContext<'_>) -> Option<usize> {
        let first_attempt = PickContext { key: 0, tried: &[], now: ctx.now, dice: &mut |_| 0 };
        let mut eligible = eligible(pool, &first_attempt);
        eligible.sort_by_key(|backend| self.changed[*backend]);
        let first = eligible.first().copied()?;
        // Only the first candidate is skipped if the request has already tried it.
        if ctx.has_tried(first) { eligible.get(1).copied().or(Some(first)) } else { Some(first) }
    }

    fn load_changed(&mut self, pool: &Pool, backend: usize) {
        let key = requests_by_weight(pool, backend);
        if self.changed[backend].0 != key {
            self.requeue(backend, key);
        }
    }

    fn standing_changed(&mut self, pool: &Pool, backend: usize) {
        self.requeue(backend, requests_by_weight(pool, backend));
    }
}

/// An input to a policy.
#[derive(Clone, Copy, Debug)]
enum Change {
    /// A request arrives. The bit mask holds the servers that it has already tried.
    Request(u8),
    Ended(usize),
    Fails(usize, u32),
    ToggleUsable(usize),
}

const SERVERS: usize = 6;

fn changes() -> impl Strategy<Value = Vec<Change>> {
    let server = || 0..SERVERS;
    let change = prop_oneof![
        8 => Just(Change::Request(0)),
        1 => any::<u8>().prop_map(Change::Request),
        6 => server().prop_map(Change::Ended),
        1 => (server(), 1u32..4).prop_map(|(server, limit)| Change::Fails(server, limit)),
        1 => server().prop_map(Change::ToggleUsable),
    ];
    proptest::collection::vec(change, 0..300)
}

/// Applies the same changes to two policies, and asserts that their picks are equal.
fn compare(
    pool: &mut Pool,
    [one, other]: [&mut dyn Pick; 2],
    changes: &[Change],
) -> Result<(), TestCaseError> {
    for change in changes {
        let backend = match *change {
            Change::Request(failed) => {
                let tried: Vec<u32> =
                    (0..SERVERS as u32).filter(|n| failed >> n & 1 == 1).collect();
                let pick = |policy: &mut dyn Pick| {
                    let dice = &mut |_| unreachable!("not randomized");
                    let ctx = &mut PickContext { key: 0, tried: &tried, now: LocalTime(0), dice };
                    policy.pick(pool, ctx)
                };
                let picked = pick(one);
                prop_assert_eq!(picked, pick(other));
                let Some(backend) = picked else { continue };
                pool.set_in_flight(backend, pool.in_flight_to(backend) + 1);
                backend
            }
            Change::Ended(backend) => {
                pool.set_in_flight(backend, pool.in_flight_to(backend).saturating_sub(1));
                backend
            }
            Change::Fails(backend, limit) => {
                one.failed(pool, backend, limit);
                other.failed(pool, backend, limit);
                continue;
            }
            Change::ToggleUsable(backend) => {
                let Member { is_usable, share, .. } = pool.members()[backend];
                pool.set_usable(backend, !is_usable && share > 0);
                one.standing_changed(pool, backend);
                other.standing_changed(pool, backend);
                continue;
            }
        };
        one.load_changed(pool, backend);
        other.load_changed(pool, backend);
    }
    Ok(())
}

proptest! {
    #[test]
    #[ignore = "full tier"]
    fn indexed_policies_match_their_linear_scans(
        shares in proptest::collection::vec(0u32..6, SERVERS),
        limit in prop_oneof![Just(u32::MAX), 1u32..4],
        changes in changes(),
    ) {
        for by_load in [false, true] {
            let mut pool = Pool::new(shares.iter().copied(), limit, false);
            let (mut indexed, mut by_loop) =
                (nginx::Nginx::new(&pool, by_load), NginxByLoop::new(&pool, by_load));
            compare(&mut pool, [&mut indexed, &mut by_loop], &changes)?;
        }
        let mut pool = Pool::new(shares.iter().copied(), limit, false);
        let mut indexed = haproxy_leastconn::HaproxyLeastConnections::new(&pool);
        let mut by_loop = LeastByLoop::new(&pool);
        compare(&mut pool, [&mut indexed, &mut by_loop], &changes)?;
    }

    #[test]
    fn a_sorted_deque_behaves_like_a_btree_set(keys in proptest::collection::vec(0u8..40, 0..300)) {
        let (mut sorted_deque, mut set) = (SortedDeque::default(), BTreeSet::new());
        for key in keys {
            if set.remove(&key) {
                sorted_deque.remove(&key);
            } else {
                set.insert(key);
                sorted_deque.insert(key);
            }
            prop_assert_eq!(sorted_deque.first(), set.first());
            prop_assert!(sorted_deque.iter().eq(&set));
        }
    }
}
