//! The sentence that opens the results of a matrix.

use rehearsal_core::sort::CompactSort;

use super::{Grid, GridPoint};
use crate::format::{self, plural};
use crate::measure::Spread;

/// The points with the lowest and the highest median of a measure.
struct Extremes<'a> {
    key: &'a str,
    low: (&'a GridPoint<'a>, Spread),
    high: (&'a GridPoint<'a>, Spread),
}

impl Extremes<'_> {
    fn overlap(&self) -> bool {
        self.low.1.p95 >= self.high.1.p5
    }
}

impl Grid<'_> {
    /// The measures by which one point can be better than another.
    pub(crate) fn decisive(&self) -> Vec<&str> {
        let mut keys = self.leading();
        keys.retain(|key| self.definitions.get(key).is_lower_better.is_some());
        keys
    }

    /// The larger of two values divided by the smaller. Counts get one added, so that 1 against 0
    /// does not outweigh every other difference.
    pub(crate) fn ratio(&self, key: &str, values: [f64; 2]) -> f64 {
        let offset = if self.definitions.get(key).unit == "count" { 1.0 } else { 1e-9 };
        let [a, b] = values.map(|value| value.abs() + offset);
        a.max(b) / a.min(b)
    }

    /// Names the measure that differs most clearly between the points, and its extremes.
    pub(crate) fn answer(&self) -> String {
        let points = plural(self.points.len() as u64, "point");
        let failures = match self.points.iter().filter(|one| one.outcomes.verdicts[1] > 0).count() {
            0 => String::new(),
            failing => format!("Runs fail at {failing} of {points}. "),
        };
        let (contrasted, decisive, metrics) = (self.contrasted(), self.decisive(), self.metrics());
        let keys = contrasted.iter().chain(&decisive).chain(&metrics);
        let mut all: Vec<Extremes<'_>> = keys.filter_map(|key| self.extremes(key)).collect();
        let size = |one: &Extremes<'_>| self.ratio(one.key, [one.low.1.median, one.high.1.median]);
        // Throughput follows the offered load, so it is the least informative along that axis.
        let is_load = super::layout::Layout::of(self).is_some_and(|layout| layout.is_load);
        let rank = |one: &Extremes<'_>| {
            let is_obvious = is_load && one.key == self.throughput();
            (
                one.overlap(),
                !contrasted.contains(&one.key),
                !decisive.contains(&one.key),
                is_obvious,
            )
        };
        all.compact_sort_by(|a, b| rank(a).cmp(&rank(b)).then(size(b).total_cmp(&size(a))));
        failures
            + &match all.first() {
                Some(extremes) => self.describe_extremes(extremes),
                None if self.points.len() < 2 => "There is only one point.".to_owned(),
                None => format!("The main measures have the same medians at all {points}."),
            }
    }

    fn extremes<'a>(&'a self, key: &'a str) -> Option<Extremes<'a>> {
        let all = self.points.iter().filter_map(|point| Some((point, *point.spreads.get(key)?)));
        let low = all.clone().min_by(|a, b| a.1.median.total_cmp(&b.1.median))?;
        let high = all.max_by(|a, b| a.1.median.total_cmp(&b.1.median))?;
        let shown = |spread: Spread| format::scaled(&self.definitions.get(key), spread.median);
        (shown(low.1) != shown(high.1)).then_some(Extremes { key, low, high })
    }

    fn describe_extremes(&self, extremes: &Extremes<'_>) -> String {
        let Extremes { key, low, high } = extremes;
        let metric = self.definitions.get(key);
        let at = |(point, spread): &(&GridPoint<'_>, Spread)| {
            let remark = point.expected_violations().map(|what| format!(" ({what})"));
            let value = format::scaled(&metric, spread.median);
            format!("{value} with {}{}", self.describe(point, None), remark.unwrap_or_default())
        };
        // A point that fails or violates a property is not the best, however fast it is.
        let is_correct = |point: &GridPoint<'_>| {
            point.outcomes.verdicts[1] == 0 && point.expected_violations().is_none()
        };
        let (words, first, last) = match metric.is_lower_better {
            Some(true) if is_correct(low.0) => (["best", "worst"], low, high),
            Some(false) if is_correct(high.0) => (["best", "worst"], high, low),
            _ => (["lowest", "highest"], low, high),
        };
        let text = format!(
            "{}: the {} is {}, and the {} is {}{}",
            format::capitalize(&metric.label),
            words[0],
            at(first),
            words[1],
            at(last),
            format::relative(last.1.median, first.1.median)
        );
        text + match low.0.outcomes.verdicts.iter().sum::<u64>() {
            1 => ", in one seed.",
            _ if extremes.overlap() => ", but that is within the variation between seeds.",
            _ => ".",
        }
    }
}
