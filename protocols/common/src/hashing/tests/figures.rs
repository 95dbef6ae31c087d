//! Compares the placements with published results and with values computed independently.
//!
//! The seeds are fixed, so a failure means that the code has changed.

use super::super::bounded::capacities;
use super::super::choices::{choices, least_loaded};
use super::super::haproxy::{self, Function};
use super::super::jump::{Jump, jump};
use super::super::maglev::{Maglev, SMALL_TABLE_SIZE};
use super::super::modulo::Modulo;
use super::super::rendezvous::Rendezvous;
use super::super::ring::Ring;
use super::super::{Placement, Server};
use super::{hashes, moves};

#[track_caller]
fn assert_near(what: &str, measured: f64, expected: f64, within: f64) {
    let off = (measured / expected - 1.0).abs();
    assert!(off <= within, "{what}: {measured}, not {expected} within {within}");
}

/// Returns `count` servers whose IDs differ for each `salt`.
fn salted(count: u32, salt: u32) -> Vec<Server> {
    (0..count).map(|number| Server::new(salt * count + number, 1)).collect()
}

fn mean(values: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = values.len();
    values.sum::<f64>() / f64::from(u32::try_from(count).unwrap())
}

/// Each server's share of the ring, relative to the mean share.
fn shares(count: u32, virtual_nodes: u32, salt: u32) -> Vec<f64> {
    let arcs = Ring::new(&salted(count, salt), virtual_nodes).arcs(count as usize);
    assert_eq!(arcs.iter().sum::<u128>(), 1 << 64);
    #[allow(clippy::cast_precision_loss)]
    let share = |arc: u128| arc as f64 / (1_u128 << 64) as f64 * f64::from(count);
    arcs.into_iter().map(share).collect()
}

/// Shares follow a Beta distribution. For 1,000 servers with 1, 10 and 100 points each, Table 1 of
/// Lamping & Veach (arXiv:1406.2294) gives standard deviations of .99791, .31518 and .09970.
#[test]
#[ignore = "full tier"]
fn ring_shares_follow_the_beta_distribution() {
    let figures = [
        // Columns: servers, points per server, rings sampled, and the expected ratio of the largest
        // share to the mean (the expected maximum of n Gamma variables).
        (10, 1, 4_000, 2.929),
        (10, 10, 1_000, 1.5385),
        (10, 100, 400, 1.1594),
        (10, 200, 400, 1.1116),
        (100, 100, 50, 1.2690),
        (1_000, 1, 200, 7.4855),
        (1_000, 10, 200, 2.3528),
    ];
    for (servers, points, rings, worst) in figures {
        let all: Vec<Vec<f64>> = (0..rings).map(|salt| shares(servers, points, salt)).collect();
        let variance =
            mean(all.iter().map(|ring| mean(ring.iter().map(|share| libm::pow(share - 1.0, 2.0)))));
        let (n, v) = (f64::from(servers), f64::from(points));
        let expected = ((n - 1.0) / (n * v + 1.0)).sqrt();
        let what = format!("{servers} servers with {points} points");
        assert_near(&format!("deviation, {what}"), variance.sqrt(), expected, 0.03);
        let measured = mean(all.iter().map(|ring| ring.iter().copied().fold(0.0, f64::max)));
        assert_near(&format!("worst, {what}"), measured, worst, 0.025);
    }
}

/// Adding the n-th server moves 1/n of the keys, but 1 - 1/n with modulo hashing.
#[test]
#[ignore = "full tier"]
fn a_new_server_moves_the_expected_share_of_keys() {
    let keys = 40_000;
    let joined = |make: fn(&[Server]) -> Box<dyn Placement>, from: u32, rings: u32| {
        let share = |salt| {
            let all = salted(from + 1, salt);
            let (before, after) = (make(&all[..from as usize]), make(&all));
            let hashes = hashes(salt.into(), keys / u64::from(rings));
            let (moved, needless) = moves((&*before, &*after), from as usize, hashes);
            (u32::try_from(moved).unwrap(), u32::try_from(needless).unwrap())
        };
        let all = (0..rings).map(share).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
        (f64::from(all.0) / 40_000.0, all.1)
    };
    for from in [9, 10, 99] {
        let n = f64::from(from) + 1.0;
        let (ring, needless) = joined(|servers| Box::new(Ring::new(servers, 100)), from, 40);
        assert_near("ring", ring, 1.0 / n, 0.1);
        assert_eq!(needless, 0);
        let (jump, needless) = joined(|servers| Box::new(Jump::new(servers)), from, 1);
        assert_near("jump", jump, 1.0 / n, 0.1);
        assert_eq!(needless, 0);
        if from < 99 {
            let (rendezvous, needless) =
                joined(|servers| Box::new(Rendezvous::new(servers)), from, 1);
            assert_near("rendezvous", rendezvous, 1.0 / n, 0.1);
            assert_eq!(needless, 0);
        }
        let (modulo, _) = joined(|servers| Box::new(Modulo::new(servers)), from, 1);
        assert_near("modulo", modulo, 1.0 - 1.0 / n, 0.005);
    }
}

/// The result for key 256 and 1,024 buckets is from the documentation of
/// `github.com/lithammer/go-jump-consistent-hash`. The others were computed with the paper's code.
#[test]
fn jump_matches_the_reference_vectors() {
    let buckets = [1, 2, 5, 10, 42, 100, 256, 1_000, 1_024];
    let vectors = [
        (0, [0, 0, 0, 0, 0, 0, 0, 0, 0]),
        (1, [0, 0, 0, 6, 17, 55, 192, 549, 549]),
        (42, [0, 1, 2, 2, 40, 43, 43, 571, 571]),
        (256, [0, 1, 3, 3, 16, 16, 137, 520, 520]),
        (3_735_928_559, [0, 1, 3, 5, 16, 87, 87, 285, 285]),
        (1 << 63, [0, 1, 4, 5, 27, 84, 107, 453, 453]),
        (u64::MAX, [0, 1, 2, 9, 10, 92, 248, 313, 313]),
    ];
    for (key, expected) in vectors {
        assert_eq!(buckets.map(|buckets| jump(key, buckets)), expected, "{key}");
    }
}

/// Shares differ by at most one entry, and removing a server reassigns few other entries.
#[test]
#[ignore = "full tier"]
fn maglev_is_balanced_and_moves_few_extra_entries() {
    for (count, size, disrupted) in
        [(10, 1_009, 0.030), (100, 10_007, 0.0157), (100, SMALL_TABLE_SIZE, 0.0057)]
    {
        let removals = 10_u32;
        let extra = |removed: u32| {
            let mut servers = salted(count, removed);
            let before = Maglev::new(&servers, size);
            let held =
                |server: usize| before.entries().iter().filter(|held| **held == server).count();
            let held: Vec<usize> = (0..count as usize).map(held).collect();
            assert!(held.iter().max().unwrap() - held.iter().min().unwrap() <= 1, "{held:?}");
            servers[removed as usize].present = false;
            let after = Maglev::new(&servers, size);
            let pairs = before.entries().iter().zip(after.entries());
            let moved = pairs.filter(|(from, to)| from != to && **from != removed as usize).count();
            f64::from(u32::try_from(moved).unwrap()) / f64::from(size)
        };
        let extra = mean((0..removals).map(extra));
        assert_near(&format!("{count} servers, {size} entries"), extra, disrupted, 0.25);
    }
}

/// Checks the fraction of keys that skip a full server, and the mean number of full servers skipped
/// per key. The expected numbers of skips are means over 40,000 rings from an independent
/// simulation.
///
/// One point per server makes the ring as uneven as possible, so the maximum load always reaches
/// the limit.
#[test]
#[ignore = "full tier"]
fn bounded_loads_forward_the_expected_share_of_keys() {
    let figures =
        [(110, 0.40, 2.761), (125, 0.343, 1.379), (150, 0.2515, 0.6485), (200, 0.149, 0.2404)];
    for (factor, forwarded, steps) in figures {
        let (mut passed, mut walked) = (0_u32, 0_u32);
        let (rings, keys) = (200, 10_000);
        for salt in 0..rings {
            let servers = salted(100, salt);
            let ring = Ring::new(&servers, 1);
            let mut room = capacities(&servers, keys, factor);
            for hash in hashes(salt.into(), keys) {
                let mut full = 0;
                let server = ring.find(hash, &mut |server| {
                    full += u32::from(room[server] == 0);
                    room[server] > 0
                });
                room[server.unwrap()] -= 1;
                passed += u32::from(full > 0);
                walked += full;
            }
            let fullest = u64::from(factor) - room.iter().min().unwrap();
            assert_eq!(fullest, u64::from(factor), "100 keys a server on average");
        }
        let keys = f64::from(rings) * 10_000.0;
        assert_near(&format!("forwarded at {factor} %"), f64::from(passed) / keys, forwarded, 0.1);
        assert_near(&format!("steps at {factor} %"), f64::from(walked) / keys, steps, 0.12);
    }
}

/// The exact expected maximum load when `balls` are thrown into `bins`. The probability that it is
/// at most k comes from the coefficients of (sum of x^i / i! for i <= k)^bins.
fn expected_maximum(balls: usize, bins: u32) -> f64 {
    let below = |most: usize| {
        // Multiplies by balls! / bins^balls one factor at a time, to avoid overflow.
        let scale = |i: usize| f64::from(u32::try_from(i).unwrap()) / f64::from(bins);
        let mut one = vec![1.0];
        (1..=most).for_each(|i| one.push(one[i - 1] / f64::from(u32::try_from(i).unwrap())));
        let mut power = vec![0.0; balls + 1];
        power[0] = 1.0;
        for _ in 0..bins {
            let term = |sum: usize| (0..=most.min(sum)).map(|i| power[sum - i] * one[i]).sum();
            power = (0..=balls).map(term).collect();
        }
        (1..=balls).fold(power[balls], |share, i| share * scale(i))
    };
    (0..balls).map(|most| 1.0 - below(most)).take_while(|above| *above > 1e-9).sum()
}

/// Runs `trials` trials with `d` choices. Returns the mean of the maximum load and its histogram.
fn maximum(balls: u64, bins: u64, d: u64, trials: u64) -> (f64, Vec<f64>) {
    let mut seen = vec![0.0; 40];
    for salt in 0..trials {
        let mut loads = vec![0; usize::try_from(bins).unwrap()];
        for hash in hashes(salt, balls) {
            let server = least_loaded(&loads, choices(hash, bins, d)).unwrap();
            loads[server] += 1;
        }
        seen[usize::try_from(*loads.iter().max().unwrap()).unwrap()] += 1.0;
    }
    let trials = f64::from(u32::try_from(trials).unwrap());
    for count in &mut seen {
        *count /= trials;
    }
    let mean = (0_u32..).zip(&seen).map(|(value, share)| f64::from(value) * share).sum();
    (mean, seen)
}

#[test]
fn one_choice_gives_the_exact_maximum_load() {
    assert_near("10 balls into 10 bins", expected_maximum(10, 10), 2.748_69, 1e-5);
    assert_near("100 balls into 100 bins", expected_maximum(100, 100), 4.2326, 1e-5);
    for (balls, bins, trials) in [(10, 10, 20_000), (100, 100, 4_000)] {
        let exact = expected_maximum(usize::try_from(balls).unwrap(), u32::try_from(bins).unwrap());
        assert_near(&format!("{balls}"), maximum(balls, bins, 1, trials).0, exact, 0.01);
    }
    assert_near("1000 into 100", maximum(1_000, 100, 1, 1_000).0, 18.7617, 0.01);
}

#[test]
#[ignore = "full tier"]
fn more_choices_reduce_the_maximum_load() {
    for (d, mode, share) in [(1, 6, 0.625), (2, 3, 0.975), (3, 3, 0.886), (4, 2, 0.911)] {
        let (_, seen) = maximum(4_096, 4_096, d, 400);
        // Allow five standard deviations for 400 trials.
        let slack = 5.0 * (share * (1.0 - share) / 400.0_f64).sqrt();
        assert!((seen[mode] - share).abs() <= slack, "{d} choices: {:?}", &seen[..10]);
    }
}

/// The expected counts were measured on HAProxy 2.6.12, with 10,000 keys and the last of four
/// servers in maintenance mode.
#[test]
fn haproxy_remaps_as_measured() {
    let hash =
        |key: u32, avalanche| Function::Sdbm.of(format!("/key{key}").as_bytes(), avalanche).into();
    let with = Server::with_equal_weights(4);
    let mut without = with.clone();
    without[3].present = false;
    let (before, after) = (Modulo::new(&with), Modulo::new(&without));
    let keys = (0..10_000).map(|key| hash(key, false));
    assert_eq!(moves((&before, &after), 3, keys).0, 7_499);
    let (before, after) = (haproxy::Ring::new(&with), haproxy::Ring::new(&without));
    let keys = (0..10_000).map(|key| hash(key, true));
    assert_eq!(moves((&before, &after), 3, keys), (2_825, 0));
}
