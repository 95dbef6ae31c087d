//! A plotted quantity: its name and unit, for axis titles and CSV headings.

use rehearsal_sim::metrics::{MetricDefinition, is_span};

use super::table::Cell;
use crate::format::{Unit, capitalize, format_value};

#[derive(Clone, Debug)]
pub(crate) struct Quantity {
    pub(crate) name: String,
    pub(super) unit: String,
    /// The divisor that converts raw values to `unit`. Raw durations are in nanoseconds.
    pub(super) scale: f64,
}

impl Quantity {
    pub(crate) fn new(name: &str, unit: &str) -> Quantity {
        Quantity { name: name.to_owned(), unit: unit.to_owned(), scale: 1.0 }
    }

    pub(crate) fn duration(name: &str) -> Quantity {
        Quantity { scale: 1e6, ..Quantity::new(name, "ms") }
    }

    pub(crate) fn time() -> Quantity {
        Quantity { scale: 1e9, ..Quantity::new("Simulated time", "s") }
    }

    /// The quantity of a metric's [scaled](MetricDefinition::scaled) values.
    pub(crate) fn of(metric: &MetricDefinition) -> Quantity {
        let name = capitalize(&metric.label);
        match metric.unit.as_str() {
            _ if metric.is_duration() => Quantity::duration(&name),
            "thousandths" => Quantity::new(&name, ""),
            unit => Quantity::new(&name, unit),
        }
    }

    /// The quantity of a time series. The unit is inferred from its name.
    pub(crate) fn metric(metric: &str, label: &str) -> Quantity {
        let units = [("ms", "ms"), ("milli", "thousandths"), ("bytes", "bytes")];
        let unit = units.iter().find(|(word, _)| metric.split('_').any(|part| part == *word));
        let unit = unit.map_or("count", |(_, unit)| unit);
        let name = capitalize(label.trim_end_matches(&format!(" ({unit})")));
        if is_span(metric) { Quantity::duration(&name) } else { Quantity::new(&name, unit) }
    }

    fn is_duration(&self) -> bool {
        self.scale > 1.0
    }

    /// The same quantity in the unit that suits values up to `max`.
    pub(super) fn scaled_for(&self, max: f64) -> Quantity {
        let (scale, unit) = match max {
            _ if !self.is_duration() => return self.clone(),
            ..1e6 => (1e3, "µs"),
            ..5e9 => (1e6, "ms"),
            ..1.2e12 => (1e9, "s"),
            ..3.6e13 => (6e10, "min"),
            _ => (3.6e12, "h"),
        };
        Quantity { scale, ..Quantity::new(&self.name, unit) }
    }

    /// The name with its unit, such as `Latency (ms)`.
    pub(crate) fn heading(&self) -> String {
        self.heading_for(&self.name)
    }

    /// A heading for another column in the same unit.
    pub(super) fn heading_for(&self, name: &str) -> String {
        if self.unit.is_empty() { name.to_owned() } else { format!("{name} ({})", self.unit) }
    }

    /// The heading for values that are printed with [`Quantity::format`].
    pub(crate) fn label(&self) -> String {
        if self.is_duration() || self.unit == "count" { self.name.clone() } else { self.heading() }
    }

    pub(crate) fn format(&self, value: f64) -> String {
        format_value(
            if self.is_duration() && value.is_finite() { Unit::Span } else { Unit::Count },
            value,
        )
    }

    pub(crate) fn cell(&self, value: f64) -> Cell {
        Cell::Number(value / self.scale)
    }
}
