//! Student's t for paired samples.
//!
//! The runs of two candidates with one seed form a pair. With equal arrivals, the variation between
//! seeds cancels out, so smaller differences are detectable than between independent samples.

/// The difference between candidates A and B in one measure.
#[derive(Debug)]
pub struct Paired {
    pub pairs: u64,
    pub mean_a: f64,
    pub mean_b: f64,
    /// The mean of B - A.
    pub mean: f64,
    /// The confidence interval of the mean difference; `None` for a single pair.
    pub interval: Option<[f64; 2]>,
    pub direction: Direction,
}

/// How B compares with A.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// Equal in every pair.
    Same,
    Higher,
    Lower,
    /// The interval contains zero.
    NotDistinguishable,
    /// There are too few pairs for a confidence interval.
    TooFew,
}

impl Paired {
    /// Compares the pairs `(a, b)`. Returns `None` if there are none.
    pub fn of(pairs: &[(f64, f64)]) -> Option<Paired> {
        let count = u32::try_from(pairs.len()).ok().filter(|count| *count > 0)?;
        let n = f64::from(count);
        let differences: Vec<f64> = pairs.iter().map(|(a, b)| b - a).collect();
        let mean = differences.iter().sum::<f64>() / n;
        let interval = super::mean(&differences)
            .map(|found| [found.mean - found.half_width, found.mean + found.half_width]);
        let is_same = differences.iter().all(|difference| *difference == 0.0);
        let direction = match interval {
            _ if is_same => Direction::Same,
            None => Direction::TooFew,
            Some([low, _]) if low > 0.0 => Direction::Higher,
            Some([_, high]) if high < 0.0 => Direction::Lower,
            Some(_) => Direction::NotDistinguishable,
        };
        Some(Paired {
            pairs: u64::from(count),
            mean_a: pairs.iter().map(|(a, _)| a).sum::<f64>() / n,
            mean_b: pairs.iter().map(|(_, b)| b).sum::<f64>() / n,
            mean,
            interval,
            direction,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistics::tests::near;

    fn of(a: &[f64], b: &[f64]) -> Paired {
        let pairs: Vec<(f64, f64)> = a.iter().copied().zip(b.iter().copied()).collect();
        Paired::of(&pairs).expect("there are pairs")
    }

    /// Student's original data: the extra hours of sleep of ten patients under two drugs ("The
    /// probable error of a mean", Biometrika 1908). The differences have mean 1.58 and standard
    /// deviation 1.229995.
    #[test]
    fn students_sleep_data_gives_the_known_interval() {
        let first = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0];
        let second = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        let found = of(&first, &second);
        near(found.mean, 1.58);
        near(found.mean_a, 0.75);
        near(found.mean_b, 2.33);
        let [low, high] = found.interval.unwrap();
        near(low, 0.315_948_6);
        near(high, 2.844_051_4);
        assert_eq!((found.direction, found.pairs), (Direction::Higher, 10));
        assert_eq!(of(&second, &first).direction, Direction::Lower);
    }

    #[test]
    fn a_direction_needs_a_significant_difference() {
        let noisy = of(&[1.0, 2.0, 3.0, 4.0, 5.0], &[2.0, 1.0, 4.0, 3.0, 5.5]);
        assert_eq!(noisy.direction, Direction::NotDistinguishable);
        let same = of(&[7.0, 8.0], &[7.0, 8.0]);
        assert_eq!((same.direction, same.mean), (Direction::Same, 0.0));
        let balanced = of(&[1.0, 2.0], &[2.0, 1.0]);
        assert_eq!(balanced.direction, Direction::NotDistinguishable, "not the same in every seed");
        let one = of(&[1.0], &[2.0]);
        assert_eq!((one.direction, one.interval), (Direction::TooFew, None));
        let constant = of(&[1.0, 2.0, 3.0], &[2.0, 3.0, 4.0]);
        assert_eq!(constant.interval, Some([1.0, 1.0]));
        assert_eq!(constant.direction, Direction::Higher);
        assert!(Paired::of(&[]).is_none());
    }
}
