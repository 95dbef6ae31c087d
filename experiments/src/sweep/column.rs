//! Computes exact order statistics of one measure over all runs of a sweep.

use serde::{Deserialize, Serialize};

use super::row::Unit;

/// The values of one measure or metric. Zeros are not stored, because most metrics are zero in most
/// runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Column {
    values: Vec<i64>,
    /// The largest nonzero value, and the first seed that produced it.
    max: Option<(i64, u64)>,
}

/// Summary statistics of a measure. Percentiles use the nearest-rank method, over the runs that
/// have a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Band {
    /// The name of the measure or metric, such as `p99_ns`.
    pub name: String,
    pub unit: Unit,
    /// The number of runs that have a value.
    pub runs: u64,
    /// The 5th percentile.
    pub p5: i64,
    pub median: i64,
    /// The 95th percentile.
    pub p95: i64,
    /// The minimum.
    pub least: i64,
    /// The maximum.
    pub most: i64,
    /// The first seed that produced the maximum; `None` if the maximum is zero.
    pub most_seed: Option<u64>,
}

/// All values of a measure.
#[derive(Debug)]
pub struct Distribution {
    pub band: Band,
    /// Each value in ascending order, with its number of runs.
    pub counts: Vec<(i64, u64)>,
}

impl Column {
    /// Builds the distribution over `runs` runs. Runs without a stored value count as zero.
    pub(super) fn distribution(mut self, name: &str, unit: Unit, runs: u64) -> Distribution {
        self.values.sort_unstable();
        let groups = self.values.chunk_by(i64::eq);
        let mut counts: Vec<_> = groups.map(|group| (group[0], group.len() as u64)).collect();
        if let zeros @ 1.. = runs - self.nonzero_count() {
            counts.insert(counts.partition_point(|(value, _)| *value < 0), (0, zeros));
        }
        Distribution { band: self.band(name, unit, runs), counts }
    }

    /// Adds the value of one run. Runs must be added in seed order.
    pub(super) fn add(&mut self, value: i64, seed: u64) {
        if value == 0 {
            return;
        }
        self.values.push(value);
        if self.max.is_none_or(|(max, _)| value > max) {
            self.max = Some((value, seed));
        }
    }

    /// The number of nonzero values.
    pub(super) fn nonzero_count(&self) -> u64 {
        self.values.len() as u64
    }

    /// The sum of all values, which saturates on overflow.
    pub(super) fn sum(&self) -> i64 {
        self.values.iter().fold(0, |sum, value| sum.saturating_add(*value))
    }

    /// Computes the summary statistics over `runs` runs. Runs without a stored value count as zero.
    pub(super) fn band(mut self, name: &str, unit: Unit, runs: u64) -> Band {
        self.values.sort_unstable();
        let at = |rank: u64| self.at_rank(rank, runs);
        let percentile = |percent: u64| {
            let rank = (u128::from(runs) * u128::from(percent)).div_ceil(100);
            at(u64::try_from(rank).expect("a rank is at most the number of runs"))
        };
        let most = at(runs);
        Band {
            name: name.to_owned(),
            unit,
            runs,
            p5: percentile(5),
            median: percentile(50),
            p95: percentile(95),
            least: at(1),
            most,
            most_seed: self.max.filter(|(value, _)| *value == most).map(|(_, seed)| seed),
        }
    }

    /// The value with the given rank, counted from 1, including the implicit zeros. The values must
    /// be sorted. Returns zero if there are no runs.
    fn at_rank(&self, rank: u64, runs: u64) -> i64 {
        let below = self.values.partition_point(|value| *value < 0) as u64;
        let zeros = runs - self.nonzero_count();
        let index = match rank {
            0 => return 0,
            _ if rank <= below => rank - 1,
            _ if rank <= below + zeros => return 0,
            _ => rank - zeros - 1,
        };
        usize::try_from(index).ok().and_then(|at| self.values.get(at)).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn band(values: &[i64]) -> Band {
        let mut column = Column::default();
        (100..).zip(values).for_each(|(seed, value)| column.add(*value, seed));
        column.band("x", Unit::Count, values.len() as u64)
    }

    #[test]
    fn order_statistics_include_the_implicit_zeros() {
        let of = |b: &Band| (b.least, b.p5, b.median, b.p95, b.most, b.most_seed);
        assert_eq!(of(&band(&[])), (0, 0, 0, 0, 0, None));
        assert_eq!(of(&band(&[7])), (7, 7, 7, 7, 7, Some(100)));
        assert_eq!(of(&band(&[0, 0, 0])), (0, 0, 0, 0, 0, None));
        assert_eq!(of(&band(&[3, 0, -2, 0, 3])), (-2, -2, 0, 3, 3, Some(100)));
        assert_eq!(of(&band(&[-5, 0])), (-5, -5, -5, 0, 0, None));
        let hundred: Vec<i64> = (1..=100).rev().collect();
        assert_eq!(of(&band(&hundred)), (1, 5, 50, 95, 100, Some(100)));
    }

    #[test]
    fn a_distribution_counts_zeros_too() {
        let mut column = Column::default();
        for value in [3, 0, -2, 0, 3] {
            column.add(value, 0);
        }
        assert_eq!(column.distribution("x", Unit::Count, 5).counts, [(-2, 1), (0, 2), (3, 2)]);
    }

    /// Checks the definition: the p-th percentile is the smallest value that at least p % of the
    /// values do not exceed.
    #[test]
    fn percentiles_are_by_nearest_rank() {
        for length in 1..60i64 {
            let values: Vec<i64> = (0..length).map(|i| (i * 37) % 11 - 4).collect();
            let mut sorted = values.clone();
            sorted.sort_unstable();
            let nearest = |percent: usize| sorted[(sorted.len() * percent).div_ceil(100) - 1];
            let found = band(&values);
            assert_eq!(
                (found.p5, found.median, found.p95),
                (nearest(5), nearest(50), nearest(95)),
                "{values:?}"
            );
        }
    }
}
