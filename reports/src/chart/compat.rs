//! The file names and CSV headings under which version 0.1.1 exported plots. Scripts read them.

use super::table::{Cell, Table};
use super::{Figure, Quantity};

/// The labels that were neither today's label of a key figure nor derived from the metric's name.
const LABELS: [(&str, &str); 6] = [
    ("timeouts", "Timeouts"),
    ("lag_ms_max", "Maximum lag"),
    ("unavailable_ns", "Longest unavailability"),
    ("unknown", "Unfinished operations"),
    ("decisions", "Decisions"),
    ("latency_p99_ns", "end-to-end p99"),
];

impl Figure {
    /// Adds the former title and CSV, if they differ. The figure plots the metric `key` as `now`.
    pub(crate) fn of_metric(
        mut self,
        key: &str,
        now: &Quantity,
        figures: &[(String, String)],
    ) -> Figure {
        let is_figure = |key: &str| figures.iter().any(|(metric, _)| metric == key);
        let is_measure =
            rehearsal_sim::metrics::MetricDefinitions::measures().any(|one| one == key);
        let words: Vec<&str> = key.split('_').filter(|word| *word != "ns").collect();
        let old = match LABELS.iter().find(|(of, _)| *of == key) {
            Some(("latency_p99_ns", _)) if is_figure("latency_p50_ns") => return self,
            Some(("latency_p99_ns", label)) => Quantity::duration(label),
            Some((_, label)) => Quantity::metric(key, label),
            None if is_measure || key == "latency_p50_ns" => return self,
            None if is_figure(key) => Quantity::metric(key, &now.name),
            None => Quantity::metric(key, &words.join(" ")),
        };
        if old.heading() == now.heading() {
            return self;
        }
        let Table { headings, rows, .. } = &self.chart.table;
        let mut table =
            Table { headings: headings.clone(), rows: rows.clone(), undrawn: Vec::new() };
        let [low, high] = super::xy::SEED_RANGE;
        let names =
            [(&*now.name, &*old.name), (low, low), (high, high), ("Interval end", "Interval end")];
        for (name, former) in names {
            let Some(column) = headings.iter().position(|one| *one == now.heading_for(name)) else {
                continue;
            };
            table.headings[column] = old.heading_for(former);
            for row in table.rows.iter_mut().filter(|_| old.unit == "thousandths") {
                if let Cell::Number(value) = &mut row[column] {
                    *value *= 1000.0;
                }
            }
        }
        self.former = Some((self.title.replacen(&now.name, &old.name, 1), table.csv()));
        self
    }
}
