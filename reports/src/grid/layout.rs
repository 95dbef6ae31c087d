//! Chooses the matrix axis to plot against, and groups the points into lines.

use rehearsal_core::quantity;
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::time::{Span, SpanRange};

use super::Axis;
use super::Grid;
use crate::chart::Quantity;
use crate::chart::axis::real;

const RATE: &str = "workload.rate";

pub(super) struct Layout {
    /// The index of the matrix axis that is plotted horizontally.
    pub(super) axis: usize,
    pub(super) quantity: Quantity,
    pub(super) is_load: bool,
    /// Each line joins the points that differ only in `axis`, as `(x, point index)` from left to
    /// right.
    pub(super) lines: Vec<Vec<(f64, usize)>>,
}

impl Layout {
    /// Chooses the request rate if it has at least three values, and otherwise the numeric axis
    /// with the most values.
    pub(super) fn of(grid: &Grid<'_>) -> Option<Layout> {
        let candidates = grid.varying(None).filter_map(|(at, axis)| Some((at, numeric(axis)?)));
        let (axis, (quantity, positions)) = candidates.max_by_key(|(at, (_, positions))| {
            let is_preferred = grid.axes[*at].key == RATE && positions.len() > 2;
            (is_preferred, positions.len(), usize::MAX - at)
        })?;
        let others = |point: usize| {
            let values = grid.points[point].values;
            (&values[..axis], &values[axis + 1..])
        };
        let mut lines: Vec<Vec<(f64, usize)>> = Vec::new();
        for (index, point) in grid.points.iter().enumerate() {
            let entry = (positions[point.values[axis]], index);
            match lines.iter_mut().find(|line| others(line[0].1) == others(index)) {
                Some(line) => line.push(entry),
                None => lines.push(vec![entry]),
            }
        }
        for line in &mut lines {
            line.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
        }
        let key = grid.axes[axis].key.as_str();
        let is_load = [RATE, "workload.users", "cluster.clients"].contains(&key);
        Some(Layout { axis, quantity, is_load, lines })
    }
}

/// Parses an axis's values as numbers, durations, duration ranges or rates. Returns `None` unless
/// all are of one kind and distinct.
fn numeric(axis: &Axis) -> Option<(Quantity, Vec<f64>)> {
    let key = &axis.key;
    let parse = |quantity: Quantity, parse: fn(&str) -> Option<f64>| {
        let values: Vec<f64> = axis.values.iter().map(|text| parse(text)).collect::<Option<_>>()?;
        let are_distinct = (0..values.len()).all(|at| !values[..at].contains(&values[at]));
        are_distinct.then_some((quantity, values))
    };
    let per_second = if key == RATE {
        Quantity::new("Offered load", "ops/s")
    } else {
        Quantity::new(key, "1/s")
    };
    parse(Quantity::new(key, ""), number)
        .or_else(|| parse(Quantity::duration(key), duration))
        .or_else(|| parse(Quantity::duration(&format!("{key} midpoint")), midpoint))
        .or_else(|| parse(per_second, rate))
}

fn number(text: &str) -> Option<f64> {
    let plain = text.replace('_', "").parse().ok().filter(|number: &f64| number.is_finite());
    plain.or_else(|| quantity::percentage(text))
}

fn duration(text: &str) -> Option<f64> {
    Span::parse(text).ok().map(|span| real(span.0))
}

fn midpoint(text: &str) -> Option<f64> {
    SpanRange::parse(text).ok().map(|range| real(range.lo.0).midpoint(real(range.hi.0)))
}

fn rate(text: &str) -> Option<f64> {
    quantity::rate(text).ok().map(|(count, period)| real(count) * 1e9 / real(period.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_one_numeric_kind_have_positions() {
        let at = |values: &str| {
            let values = values.split(',').map(str::to_owned).collect();
            numeric(&Axis { key: "key".to_owned(), values }).map(|(_, positions)| positions)
        };
        assert_eq!(at("3,5,0.5"), Some(vec![3.0, 5.0, 0.5]));
        assert_eq!(at("1ms,2s"), Some(vec![1e6, 2e9]));
        assert_eq!(at("100ms..300ms,1s"), Some(vec![2e8, 1e9]));
        assert_eq!(at("500/s,1/ms"), Some(vec![500.0, 1000.0]));
        assert_eq!(at("0,5%"), Some(vec![0.0, 0.05]));
        assert_eq!(at("600/min,1k/s"), Some(vec![10.0, 1000.0]));
        for categories in ["raft,ping", "3,1ms", "1ms..5ms,2ms..4ms"] {
            assert_eq!(at(categories), None);
        }
    }
}
