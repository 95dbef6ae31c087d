//! Estimates and confidence intervals over independent runs. Intervals are 99 % unless stated.

mod paired;
mod proportions;

use statrs::distribution::{ContinuousCDF, StudentsT};

pub use paired::{Direction, Paired};
pub use proportions::{Ratio, Share};
pub(crate) use proportions::{Split, wilson};

/// How sure the intervals are.
const CONFIDENCE: f64 = 0.99;
/// Normal quantiles of two-sided 95 %, 99 % and 99.99 % intervals.
pub(crate) const Z_95: f64 = 1.959_964;
const Z_99: f64 = 2.575_829_303_548_901;
const Z_9999: f64 = 3.890_591_886_413_124;

/// An estimate with how far it may be off.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Estimate {
    pub(crate) mean: f64,
    /// The interval reaches so far to either side.
    pub(crate) reach: f64,
}

/// The mean of independent numbers with its t-interval; `None` for fewer than two.
pub(crate) fn mean(numbers: &[f64]) -> Option<Estimate> {
    let n = numbers.len() as f64;
    let mean = numbers.iter().sum::<f64>() / n;
    let off = numbers.iter().map(|number| number - mean);
    (numbers.len() > 1).then(|| Estimate { mean, reach: reach(off, n) })
}

/// The sum of one number over the sum of another, where every run has a pair of them: the ratio
/// estimator, whose error is that of the mean of `a - ratio * b` (Cochran, *Sampling Techniques*,
/// section 6.3). Runs in which more happened count more, and runs in which nothing did do no harm.
pub(crate) fn ratio(pairs: &[(f64, f64)]) -> Option<Estimate> {
    let n = pairs.len() as f64;
    let below = pairs.iter().map(|(_, b)| b).sum::<f64>();
    let ratio = pairs.iter().map(|(a, _)| a).sum::<f64>() / below;
    let off = pairs.iter().map(|(a, b)| a - ratio * b);
    let is_there = pairs.len() > 1 && below != 0.0;
    is_there.then(|| Estimate { mean: ratio, reach: (reach(off, n) / (below / n)).abs() })
}

/// How far the interval of a mean reaches, from what each of `n` numbers is off it.
fn reach(off: impl Iterator<Item = f64>, n: f64) -> f64 {
    let deviation = (off.map(|off| off * off).sum::<f64>() / (n - 1.0)).sqrt();
    // Where all are equal there is nothing to ask the tables for.
    if deviation == 0.0 { 0.0 } else { student(n - 1.0) * deviation / n.sqrt() }
}

/// The quantile of Student's t that bounds a two-sided interval, to six significant digits: beyond
/// them computers may differ.
fn student(freedom: f64) -> f64 {
    let t = StudentsT::new(0.0, 1.0, freedom).expect("there is at least one degree of freedom");
    let exact = t.inverse_cdf(f64::midpoint(1.0, CONFIDENCE));
    format!("{exact:.5e}").parse().expect("a number was written")
}

/// A quantile of independent numbers, which are sorted, with the two of them that bound it (Conover,
/// *Practical Nonparametric Statistics*, section 3.2): no assumption about their distribution. `None`
/// where there are too few to have one on each side.
pub(crate) fn quantile(sorted: &[f64], share: f64) -> Option<(f64, [f64; 2])> {
    let n = sorted.len() as f64;
    let (middle, reach) = (n * share, Z_99 * (n * share * (1.0 - share)).sqrt());
    let (low, high) = ((middle - reach).floor(), (middle + reach).ceil() + 1.0);
    if low < 1.0 || high > n {
        return None;
    }
    // Ranks count from 1.
    #[allow(clippy::cast_sign_loss, clippy::cast_possible_truncation, reason = "ranks of a list")]
    let at = |rank: f64| sorted[rank as usize - 1];
    Some((at(middle.ceil().max(1.0)), [at(low), at(high)]))
}

/// The distance between an empirical distribution of `n` samples and the true one that is exceeded
/// with a chance of `alpha` (Massart, *The tight constant in the Dvoretzky-Kiefer-Wolfowitz
/// inequality*, 1990).
pub(crate) fn noise(n: u64, alpha: f64) -> f64 {
    ((2.0 / alpha).ln() / (2.0 * n as f64)).sqrt()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    pub(super) fn near(found: f64, expected: f64) {
        assert!((found - expected).abs() <= expected.abs() * 2e-5, "{found} is not {expected}");
    }

    /// From the usual tables of two-sided 99 % intervals.
    #[test]
    fn quantiles_are_those_of_the_tables() {
        for (freedom, t) in [
            (1.0, 63.6567),
            (2.0, 9.92484),
            (4.0, 4.60409),
            (9.0, 3.24984),
            (19.0, 2.86093),
            (29.0, 2.75639),
            (99.0, 2.62641),
            (9_999.0, 2.57632),
        ] {
            near(student(freedom), t);
        }
        // The largest distances of Kolmogorov's tables, for many samples.
        near(noise(100, 0.01), 0.162_762);
        near(noise(10_000, 1e-5), 0.024_704);
    }

    #[test]
    fn a_ratio_of_like_runs_is_their_mean() {
        let numbers = [3.0, 4.0, 5.0, 7.0];
        let alone = mean(&numbers).unwrap();
        let halves = ratio(&numbers.map(|number| (number, 2.0))).unwrap();
        near(halves.mean, alone.mean / 2.0);
        near(halves.reach, alone.reach / 2.0);
        // A run in which nothing happened tells nothing of the ratio.
        assert_eq!(ratio(&[(1.0, 2.0), (2.0, 4.0), (0.0, 0.0)]).unwrap().mean, 0.5);
        assert_eq!((ratio(&[(1.0, 0.0), (1.0, 0.0)]), mean(&[1.0])), (None, None));
    }

    #[test]
    fn a_quantile_has_samples_around_it() {
        let sorted: Vec<f64> = (1..=1_000).map(f64::from).collect();
        let (median, [low, high]) = quantile(&sorted, 0.5).unwrap();
        assert_eq!((median, low, high), (500.0, 459.0, 542.0));
        assert_eq!(quantile(&sorted, 0.999), None, "ten are needed beyond it");
    }
}
