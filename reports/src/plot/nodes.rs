//! Per-node plots: queue lengths and the distribution of load.

use std::collections::BTreeSet;

use rehearsal_sim::record::{NodeSeries, Record};

use crate::chart::axis::real;
use crate::chart::bars::{self, Bar};
use crate::chart::lanes::{self, AreaLane};
use crate::chart::timeline::Timeline;
use crate::chart::{Figure, Quantity};
use crate::format::{capitalize, rate, span};

/// Load shares are plotted over time only if at least this many buckets have data.
const MIN_BUCKETS: usize = 5;
/// Minimum mean count per node and bucket. Below it, load shares over time are mostly noise.
const MIN_MEAN_COUNT: f64 = 5.0;

/// The index and name of every node whose role occurs in the series.
fn nodes<'a>(record: &'a Record, series: &[&NodeSeries]) -> Vec<(usize, &'a str)> {
    let reporting = series.iter().flat_map(|one| &one.nodes);
    let roles: BTreeSet<&String> =
        reporting.filter_map(|(node, _)| Some(&record.nodes.get(*node as usize)?.role)).collect();
    let nodes = record.nodes.iter().enumerate().filter(|(_, node)| roles.contains(&node.role));
    nodes.map(|(index, node)| (index, node.name.as_str())).collect()
}

fn buckets(series: &NodeSeries, node: usize) -> impl Iterator<Item = f64> {
    let own = series.nodes.iter().find(|(of, _)| *of as usize == node);
    own.into_iter().flat_map(|(_, buckets)| buckets).copied().map(real)
}

pub(super) fn queues(record: &Record) -> Vec<Figure> {
    let levels: Vec<&NodeSeries> =
        record.by_node.iter().filter(|one| one.is_level && !one.nodes.is_empty()).collect();
    let Some(first) = levels.first() else { return Vec::new() };
    let lane = |(node, name)| {
        let layer = |one: &&NodeSeries| buckets(one, node).map(|milli| milli / 1e3).collect();
        AreaLane { name, layers: levels.iter().map(layer).collect() }
    };
    let lanes: Vec<_> = nodes(record, &levels).into_iter().map(lane).collect();
    let layers: Vec<_> = levels.iter().map(|one| Quantity::new(&one.name, "count")).collect();
    let chart = lanes::areas(&Timeline::of(record), first.bucket_ns, &layers, &lanes);
    let caption = format!(
        "Stacked means per {} interval; all lanes use the same scale.",
        span(first.bucket_ns)
    );
    Vec::from_iter(chart.map(|chart| chart.titled("Queue length by node", &caption)))
}

pub(super) fn shares(record: &Record) -> Vec<Figure> {
    let mut figures = Vec::new();
    for series in record.by_node.iter().filter(|one| !one.is_level) {
        let nodes = nodes(record, &[series]);
        let bars: Vec<Bar> =
            nodes.iter().map(|(node, name)| Bar::new(name, buckets(series, *node).sum())).collect();
        let mean = bars.iter().map(|bar| bar.value).sum::<f64>() / bars.len() as f64;
        if bars.len() < 2 || mean == 0.0 {
            continue;
        }
        let max = bars.iter().map(|bar| bar.value).fold(0.0, f64::max);
        let caption = format!("Max/mean: {:.2}. The mean is {} per node.", max / mean, rate(mean));
        let axis = bars::axis(Quantity::new(&capitalize(&series.name), "count"), &bars);
        let title = format!("Load by node ({})", series.name);
        figures.push(bars::draw("Node", &axis, &bars, None).titled(&title, &caption));
        figures.extend(share_over_time(record, series, &nodes, mean));
    }
    figures
}

fn share_over_time(
    record: &Record,
    series: &NodeSeries,
    nodes: &[(usize, &str)],
    mean: f64,
) -> Option<Figure> {
    let mut sums = vec![0.0; series.nodes.iter().map(|(_, buckets)| buckets.len()).max()?];
    for (node, _) in nodes {
        sums.iter_mut().zip(buckets(series, *node)).for_each(|(sum, count)| *sum += count);
    }
    let active = sums.iter().filter(|sum| **sum > 0.0).count();
    if active < MIN_BUCKETS || mean < MIN_MEAN_COUNT * active as f64 {
        return None;
    }
    let threshold = sums.iter().copied().fold(1.0, f64::max) / 10.0;
    let share =
        |(part, sum): (f64, &f64)| if *sum < threshold { f64::NAN } else { 100.0 * part / sum };
    let lane = |&(node, name)| AreaLane {
        name,
        layers: vec![buckets(series, node).zip(&sums).map(share).collect()],
    };
    let lanes: Vec<_> = nodes.iter().map(lane).collect();
    let layers = [Quantity::new("Share of the total", "%")];
    let caption = format!(
        "Measured per {} interval; an equal share is {}\u{a0}%. Intervals below a tenth of the peak load \
         have no data.",
        span(series.bucket_ns),
        rate(100.0 / nodes.len() as f64)
    );
    let chart = lanes::areas(&Timeline::of(record), series.bucket_ns, &layers, &lanes)?;
    Some(chart.titled(&format!("Load share over time ({})", series.name), &caption))
}
