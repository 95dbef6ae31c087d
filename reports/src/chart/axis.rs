//! Axes: scales, ticks, labels and titles.

use rehearsal_sim::metrics::NO_DATA;

use super::Quantity;
use crate::format;

const RATIO: &str = "ratio";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scale {
    Linear,
    Log,
    /// Percentiles, with 90, 99 and 99.9 evenly spaced.
    Nines,
}

#[derive(Clone, Debug)]
pub(crate) struct Axis {
    pub(super) quantity: Quantity,
    /// The quantity in the unit of the tick labels.
    displayed: Quantity,
    pub(super) lo: f64,
    pub(super) hi: f64,
    scale: Scale,
    pub(super) ticks: Vec<f64>,
}

impl Axis {
    /// A linear axis that covers the values with round ticks, in at most about `intervals` steps.
    pub(crate) fn linear(quantity: Quantity, values: &[f64], intervals: f64) -> Axis {
        let [lo, hi] = extent(values.iter().copied()).unwrap_or([0.0; 2]);
        let displayed = quantity.scaled_for(hi.max(-lo));
        let width = if hi > lo { hi - lo } else { hi.abs().max(1.0) };
        let mut step = round_step(width / displayed.scale / intervals) * displayed.scale;
        if values.iter().all(|value| value.fract() == 0.0) {
            step = step.max(1.0);
        }
        let first = libm::floor(lo / step + 1e-9);
        let steps = (libm::ceil(hi / step - 1e-9) - first).max(1.0);
        let ticks = (0..20).map(f64::from).filter(|i| *i <= steps).map(|i| (first + i) * step);
        let (lo, hi) = (first * step, (first + steps) * step);
        Axis { quantity, displayed, lo, hi, scale: Scale::Linear, ticks: ticks.collect() }
    }

    /// A linear axis that includes zero.
    pub(crate) fn from_zero(quantity: Quantity, values: &[f64]) -> Axis {
        Axis::linear(quantity, &[values, &[0.0]].concat(), 6.0)
    }

    /// Logarithmic if the positive values differ by a factor of at least 20 and none is negative.
    /// Otherwise linear from zero.
    pub(crate) fn auto(quantity: Quantity, values: &[f64]) -> Axis {
        match extent(values.iter().copied().filter(|value| *value > 0.0)) {
            Some([lo, hi]) if hi >= 20.0 * lo && !values.iter().any(|value| *value < 0.0) => {
                Axis::log(quantity, if values.contains(&0.0) { lo / 2.0 } else { lo }, hi)
            }
            _ => Axis::from_zero(quantity, values),
        }
    }

    /// A horizontal axis that is linear unless the values span two orders of magnitude.
    pub(crate) fn horizontal(quantity: Quantity, values: &[f64]) -> Axis {
        match extent(values.iter().copied()) {
            Some([lo, hi]) if spans_decades(lo, hi) => Axis::log(quantity, lo, hi),
            Some([lo, hi]) if lo > 0.0 && lo < hi / 4.0 => {
                Axis::linear(quantity, &[values, &[0.0]].concat(), 10.0)
            }
            _ => Axis::linear(quantity, values, 10.0),
        }
    }

    fn log(quantity: Quantity, lo: f64, hi: f64) -> Axis {
        let displayed = quantity.scaled_for(hi.min(lo * 100.0));
        let mark = |index: i32| {
            let digit = [1.0, 2.0, 5.0][index.rem_euclid(3) as usize];
            digit * libm::pow(10.0, index.div_euclid(3).into()) * displayed.scale
        };
        let first = (-60..60).rfind(|index| mark(*index) <= lo).unwrap_or(-60);
        let last = (first + 1..=60).find(|index| mark(*index) >= hi).unwrap_or(60);
        let every = if last - first > 9 { 3 * ((last - first) / 24 + 1) } else { 1 };
        let ticks = (first..=last).filter(|index| index % every == 0).map(mark).collect();
        Axis { quantity, lo: mark(first), hi: mark(last), displayed, scale: Scale::Log, ticks }
    }

    /// An axis for positive ratios that includes 1. It is logarithmic, unless all are close to 1.
    pub(crate) fn ratio(name: &str, values: &[f64]) -> Axis {
        let quantity = Quantity::new(name, RATIO);
        match extent(values.iter().copied().chain([1.0])).unwrap_or([1.0; 2]) {
            [lo, hi] if hi >= 3.0 * lo => Axis::log(quantity, lo, hi),
            ends => Axis::linear(quantity, &ends, 6.0),
        }
    }

    /// The value at which bars start.
    pub(super) fn origin(&self) -> f64 {
        if self.quantity.unit == RATIO { 1.0 } else { 0.0 }
    }

    /// Formats the value of a bar.
    pub(super) fn format(&self, value: f64) -> String {
        match self.quantity.unit == RATIO {
            _ if value.is_nan() => NO_DATA.to_owned(),
            true if value < 0.1 => format!("×1/{}", format::rate(1.0 / value)),
            true => format!("×{}", format::rate(value)),
            false => self.quantity.format(value),
        }
    }

    /// Simulated time from 0 to exactly `end_ns`.
    pub(crate) fn time(end_ns: u64) -> Axis {
        let hi = real(end_ns.max(1));
        let mut axis = Axis { hi, ..Axis::linear(Quantity::time(), &[0.0, hi], 10.0) };
        axis.ticks.retain(|tick| *tick <= hi + 0.5);
        axis
    }

    /// Percentiles from the median to `last`.
    pub(crate) fn percentiles(last: f64) -> Axis {
        let (quantity, hi) = (Quantity::new("Percentile", "%"), last.clamp(90.0, 100.0 - 1e-7));
        let nines = (1..10).map(|power| percentile(10_u64.pow(power)));
        let ticks = [50.0].into_iter().chain(nines).filter(|tick| *tick <= hi).collect();
        Axis { displayed: quantity.clone(), quantity, lo: 50.0, hi, scale: Scale::Nines, ticks }
    }

    /// A linear axis from zero that has no ticks and is not drawn.
    pub(super) fn bare(hi: f64) -> Axis {
        let (quantity, ticks) = (Quantity::new("", ""), Vec::new());
        Axis { displayed: quantity.clone(), quantity, lo: 0.0, hi, scale: Scale::Linear, ticks }
    }

    /// Extends both ends without adding ticks.
    pub(crate) fn padded(self, margin: f64) -> Axis {
        Axis { lo: self.lo - margin, hi: self.hi + margin, ..self }
    }

    pub(crate) fn is_log(&self) -> bool {
        self.scale == Scale::Log
    }

    /// The position of a value when the axis runs from `from` to `to`.
    pub(crate) fn between(&self, value: f64, from: f64, to: f64) -> f64 {
        let transform = |value: f64| match self.scale {
            Scale::Linear => value,
            Scale::Log => libm::log10(value),
            Scale::Nines => -libm::log10(100.0 - value),
        };
        let [lo, at, hi] = [self.lo, value.max(self.lo).min(self.hi), self.hi].map(transform);
        from + (at - lo) / (hi - lo).max(f64::MIN_POSITIVE) * (to - from)
    }

    pub(super) fn label(&self, tick: f64) -> String {
        format::tick(tick / self.displayed.scale)
    }

    pub(super) fn title(&self) -> String {
        let Quantity { name, unit, .. } = &self.displayed;
        let title = if unit == "count" { name.clone() } else { self.displayed.heading() };
        if self.is_log() { title + ", log scale" } else { title }
    }
}

/// The minimum and maximum of the finite values.
pub(crate) fn extent(values: impl Iterator<Item = f64>) -> Option<[f64; 2]> {
    let ranges = values.filter(|value| value.is_finite()).map(|value| [value; 2]);
    ranges.reduce(|a, b| [a[0].min(b[0]), a[1].max(b[1])])
}

pub(crate) fn spans_decades(lo: f64, hi: f64) -> bool {
    lo > 0.0 && hi >= 100.0 * lo
}

/// The smallest step of 1, 2 or 5 times a power of ten that is at least `min`.
pub(crate) fn round_step(min: f64) -> f64 {
    let decade = libm::pow(10.0, libm::floor(libm::log10(min)));
    decade * [1.0, 2.0, 5.0].into_iter().find(|digit| digit * decade >= min).unwrap_or(10.0)
}

/// Returns the percentile that is exceeded with probability `1 / one_in`: 99 for 100.
pub(crate) fn percentile(one_in: u64) -> f64 {
    100.0 - 100.0 / real(one_in)
}

/// Converts an integer to `f64`. This is exact up to 2^53, which is 104 days in nanoseconds.
pub(crate) fn real(n: u64) -> f64 {
    n as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(axis: &Axis) -> String {
        let ticks: Vec<_> = axis.ticks.iter().map(|tick| axis.label(*tick)).collect();
        format!("{}: {}", axis.title(), ticks.join(" ").replace('\u{a0}', ""))
    }

    #[test]
    fn time_ticks_are_round_at_every_scale() {
        assert_eq!(labels(&Axis::time(11_000_000_000)), "Simulated time (s): 0 2 4 6 8 10");
        let hour = labels(&Axis::time(3_600_000_000_000));
        assert_eq!(hour, "Simulated time (min): 0 10 20 30 40 50 60");
        assert_eq!(labels(&Axis::time(2)), "Simulated time (µs): 0 0.001 0.002");
        assert!(Axis::time(u64::MAX).ticks.len() <= 11);
    }

    #[test]
    fn a_setting_is_linear_unless_it_spans_two_decades() {
        let axis = |values: &[f64]| labels(&Axis::horizontal(Quantity::new("x", ""), values));
        assert_eq!(axis(&[100.0, 850.0]), "x: 0 100 200 300 400 500 600 700 800 900");
        assert_eq!(axis(&[3.0, 7.0]), "x: 3 4 5 6 7");
        assert_eq!(axis(&[1.0, 100.0]), "x, log scale: 1 2 5 10 20 50 100");
        assert_eq!(axis(&[0.0, 0.003]), "x: 0 0.0005 0.001 0.0015 0.002 0.0025 0.003");
    }

    #[test]
    fn latency_is_logarithmic_only_over_a_wide_range() {
        let axis = |values: &[f64]| labels(&Axis::auto(Quantity::duration("y"), values));
        assert_eq!(axis(&[1.3e6, 4e6]), "y (ms): 0 1 2 3 4");
        assert_eq!(axis(&[1.3e6, 4e7]), "y (ms), log scale: 1 2 5 10 20 50");
        assert_eq!(axis(&[1e6, 2e10]), "y (ms), log scale: 1 10 100 1000 10000");
    }

    #[test]
    fn nines_are_evenly_spaced() {
        let axis = Axis::percentiles(percentile(10_000));
        assert_eq!(labels(&axis), "Percentile (%): 50 90 99 99.9 99.99");
        let at = |percent| axis.between(percent, 0.0, 1.0);
        assert!((at(99.9) - at(99.0) - (at(99.0) - at(90.0))).abs() < 1e-12);
    }
}
