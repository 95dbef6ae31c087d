//! The functions that formulas can call.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// A named numeric function.
pub struct ClosedForm {
    /// Its name in formulas.
    pub name: &'static str,
    /// Parameter names.
    pub inputs: &'static [&'static str],
    /// Description and source.
    pub sentence: &'static str,
    /// Returns NaN where the function is undefined.
    pub(crate) of: fn(&[f64]) -> f64,
}

const fn form(
    name: &'static str,
    inputs: &'static [&'static str],
    sentence: &'static str,
    of: fn(&[f64]) -> f64,
) -> ClosedForm {
    ClosedForm { name, inputs, sentence, of }
}

/// All functions that formulas can call.
pub const ALL: &[ClosedForm] = &[
    form("abs", &["x"], "the absolute value", |x| x[0].abs()),
    form("ceil", &["x"], "x rounded up", |x| x[0].ceil()),
    form("exp", &["x"], "e to the power of x", |x| libm::exp(x[0])),
    form("floor", &["x"], "x rounded down", |x| x[0].floor()),
    form("ln", &["x"], "the natural logarithm", |x| libm::log(x[0])),
    form("max", &["a", "b"], "the larger of two", |x| x[0].max(x[1])),
    form("min", &["a", "b"], "the smaller of two", |x| x[0].min(x[1])),
    form("sqrt", &["x"], "the square root", |x| x[0].sqrt()),
    form("normal", &["z"], "P(Z <= z) of the standard normal distribution", |x| {
        0.5 * libm::erfc(-x[0] / std::f64::consts::SQRT_2)
    }),
    form(
        "chacha8",
        &["n"],
        "the n-th word, from 0, of the ChaCha8 key stream for the zero key",
        |x| bounded(x[0], MAX_STEPS, || chacha8(x[0])),
    ),
    form("choose", &["n", "k"], "the binomial coefficient", |x| {
        bounded(x[1], MAX_STEPS, || choose(x[0], x[1]))
    }),
    form(
        "binomial_tail",
        &["n", "k", "p"],
        "the probability of at least k successes in n independent trials of probability p",
        |x| bounded(x[0], MAX_NESTED_STEPS, || binomial_tail(x[0], x[1], x[2])),
    ),
    form(
        "harmonic",
        &["n"],
        "1 + 1/2 + ... + 1/n: the mean of the largest of n exponentials",
        |x| bounded(x[0], MAX_STEPS, || inclusive_range(1.0, x[0]).map(|k| 1.0 / k).sum()),
    ),
    form(
        "widest_arc",
        &["n", "v"],
        "the expected peak-to-mean load on a ring of n servers with v points each",
        |x| bounded(x[1], MAX_NESTED_STEPS, || widest_arc(x[0], x[1])),
    ),
    form(
        "erlang_b",
        &["c", "a"],
        "the share of calls lost on c lines with a load of a: Erlang's formula B",
        |x| erlang_b(x[0], x[1]),
    ),
    form(
        "erlang_c",
        &["c", "a"],
        "the share of requests that wait, with c servers and a load of a, below c: Erlang's formula C",
        |x| {
            let [c, lost] = [x[0], erlang_b(x[0], x[1])];
            lost / (1.0 - x[1] / c * (1.0 - lost))
        },
    ),
    form(
        "young_interval",
        &["dump", "between"],
        "the optimal checkpoint interval for a checkpoint cost and a mean time between failures: Young 1974",
        |x| (2.0 * x[0] * x[1]).sqrt(),
    ),
    form(
        "daly_interval",
        &["dump", "between"],
        "the same for expensive checkpoints: Daly 2006, the higher-order estimate",
        |x| daly_interval(x[0], x[1]),
    ),
    form(
        "round_robin_time",
        &["n", "rho"],
        "the mean response time of round robin over n servers, in service times: E_n/M/1",
        |x| round_robin_time(x[0], x[1]),
    ),
    form(
        "power_of_d_time",
        &["d", "rho"],
        "the mean response time with d choices among infinitely many servers, in service times",
        |x| power_of_d_time(x[0], x[1]),
    ),
];

/// Limit on an argument that counts loop iterations.
const MAX_STEPS: f64 = 1e6;
/// Limit on an argument that counts the iterations of a nested loop.
const MAX_NESTED_STEPS: f64 = 2e4;

/// Returns `value()`, or NaN if `steps` exceeds the limit.
fn bounded(steps: f64, limit: f64, value: impl FnOnce() -> f64) -> f64 {
    if steps <= limit { value() } else { f64::NAN }
}

/// An inclusive range in steps of 1.
fn inclusive_range(from: f64, to: f64) -> impl Iterator<Item = f64> {
    let next = move |k: &f64| Some(k + 1.0);
    std::iter::successors(Some(from), next).take_while(move |k| *k <= to)
}

/// Returns word `n` of the ChaCha8 key stream for the zero key. The simulator's random streams are
/// tested against the same cipher.
fn chacha8(n: f64) -> f64 {
    let mut cipher = ChaCha8Rng::from_seed([0; 32]);
    inclusive_range(1.0, n).for_each(|_| {
        cipher.next_u32();
    });
    f64::from(cipher.next_u32())
}

/// Returns the expected peak-to-mean load on a hash ring of `n` servers with `v` points each.
///
/// The arcs between random points are distributed as independent exponentials divided by their sum,
/// and the sum is independent of these ratios. The result is therefore the expected maximum of `n`
/// Gamma variables of shape `v`, divided by `v`. That expectation is the integral of 1 - F(x)^n,
/// computed with Simpson's rule.
fn widest_arc(n: f64, v: f64) -> f64 {
    const STEPS: u32 = 2_000;
    let end = v + 12.0 * v.sqrt() + 60.0;
    let above = |x: f64| {
        // The Gamma CDF at x is the probability that a Poisson process has at least v arrivals by
        // time x.
        let point = |log: &mut f64, k: f64| {
            *log += if k > 0.0 { libm::log(x / k) } else { 0.0 };
            Some(libm::exp(*log - x))
        };
        let below = 1.0 - inclusive_range(0.0, v - 1.0).scan(0.0, point).sum::<f64>();
        1.0 - libm::pow(below.max(0.0), n)
    };
    let width = end / f64::from(STEPS);
    let inner = (1..STEPS).map(|i| (2.0 + 2.0 * f64::from(i % 2)) * above(f64::from(i) * width));
    (1.0 + inner.sum::<f64>() + above(end)) * width / 3.0 / v
}

fn choose(n: f64, k: f64) -> f64 {
    if k < 0.0 || k > n {
        return 0.0;
    }
    inclusive_range(1.0, k).map(|i| (n - k + i) / i).product::<f64>().round()
}

fn binomial_tail(n: f64, k: f64, p: f64) -> f64 {
    let term = |i: f64| choose(n, i) * libm::pow(p, i) * libm::pow(1.0 - p, n - i);
    inclusive_range(k.max(0.0), n).map(term).sum()
}

fn erlang_b(c: f64, a: f64) -> f64 {
    bounded(c, MAX_STEPS, || {
        inclusive_range(1.0, c).fold(1.0, |lost, lines| a * lost / (lines + a * lost))
    })
}

/// Returns the optimal checkpoint interval by the higher-order estimate of Daly 2006.
fn daly_interval(dump: f64, between: f64) -> f64 {
    let part = dump / (2.0 * between);
    if part >= 1.0 {
        return between;
    }
    (2.0 * dump * between).sqrt() * (1.0 + part.sqrt() / 3.0 + part / 9.0) - dump
}

/// Returns the mean response time of a GI/M/1 queue with Erlang-n interarrival times (Kleinrock
/// 1975, section 6.4). `s`, the probability that a request waits, is the fixed point of the
/// interarrival Laplace transform.
fn round_robin_time(n: f64, rho: f64) -> f64 {
    let step = |s: f64| libm::pow(n * rho / (n * rho + 1.0 - s), n);
    let s = (0..100_000).fold(0.5, |s, _| step(s));
    1.0 / (1.0 - s)
}

/// Returns the mean response time with `d` random choices (Vvedenskaya et al. 1996). In
/// equilibrium, a fraction `rho^((d^i - 1) / (d - 1))` of the servers has at least `i` requests.
fn power_of_d_time(d: f64, rho: f64) -> f64 {
    let power = |i: f64| if d > 1.0 { (libm::pow(d, i) - d) / (d - 1.0) } else { i - 1.0 };
    inclusive_range(1.0, 10_000.0)
        .map(|i| libm::pow(rho, power(i)))
        .take_while(|part| *part > 1e-15)
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn is(name: &str, inputs: &[f64], expected: f64) {
        let form = ALL.iter().find(|form| form.name == name).unwrap();
        let found = (form.of)(inputs);
        assert!((found - expected).abs() <= expected.abs() * 1e-6, "{name}{inputs:?} is {found}");
    }

    /// The expected values come from standard tables.
    #[test]
    fn closed_forms_have_known_values() {
        is("normal", &[0.0], 0.5);
        is("normal", &[1.959_964], 0.975);
        is("choose", &[5.0, 2.0], 10.0);
        is("binomial_tail", &[10.0, 8.0, 0.5], 56.0 / 1024.0);
        is("binomial_tail", &[4.0, 0.0, 0.3], 1.0);
        is("harmonic", &[10.0], 2.928_968);
        is("erlang_b", &[10.0, 8.0], 0.121_661_06);
        is("erlang_c", &[4.0, 3.2], 0.596_432_47);
        is("young_interval", &[5.0, 360.0], 60.0);
        // Daly 2006, figure 3, gives 117 minutes for 5-minute checkpoints and one failure per day.
        is("daly_interval", &[5.0, 1440.0], 116.689_814_8);
        is("daly_interval", &[2.0, 1.0], 1.0);
        is("round_robin_time", &[1.0, 0.8], 5.0);
        is("round_robin_time", &[10.0, 0.9], 5.660_276);
        is("power_of_d_time", &[1.0, 0.5], 2.0);
        is("power_of_d_time", &[2.0, 0.9], 2.614_057);
        // For n random points on a unit circle, n times the largest gap has mean 1 + 1/2 + ... +
        // 1/n.
        is("widest_arc", &[10.0, 1.0], 2.928_968);
        // The first little-endian words of the ChaCha8 key stream for an all-zero 256-bit key (J.
        // Strombergson, Test Vectors for the Stream Cipher ChaCha, TC1).
        for (n, word) in [0x2fef_003e_u32, 0xd640_5f89, 0xe8b8_5b7f, 0xa1a5_091f].iter().enumerate()
        {
            is("chacha8", &[n as f64], f64::from(*word));
        }
    }
}
