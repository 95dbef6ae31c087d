//! Per-node metrics: levels, which are averaged over time, and counts, which are compared across
//! nodes. Nothing is allocated until the protocol reports one.

use crate::protocol::NodeId;
use crate::record::NodeSeries;
use crate::time::SimTime;

/// The level that plots the inputs that wait for a processor. It has no metrics.
const PROCESSOR_QUEUE: &str = "waiting for the processor";

/// A gauge of one node: its current value, and its integral up to the last change.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Level {
    value: u64,
    changed: SimTime,
    integral: u128,
}

impl Level {
    fn set(&mut self, now: SimTime, value: u64) {
        *self = Level { value, changed: now, integral: self.integral_until(now) };
    }

    fn integral_until(&self, now: SimTime) -> u128 {
        self.integral + u128::from(self.value) * u128::from(now.since(self.changed).0)
    }
}

/// The levels and counts of all nodes, by metric name.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct NodeMetrics {
    levels: Vec<(&'static str, Vec<Level>)>,
    counts: Vec<(&'static str, Vec<u64>)>,
    /// The same metrics as time series. Kept only if the run is plotted.
    time_series: Option<NodeTimeSeries>,
}

/// Per-node metrics in time buckets of equal width, by name and node.
#[derive(Debug, Default, PartialEq)]
struct NodeTimeSeries {
    width: u64,
    /// The integral of each level over each bucket.
    levels: Vec<(&'static str, Vec<Vec<u128>>)>,
    counts: Vec<(&'static str, Vec<Vec<u64>>)>,
}

/// Returns a bucket, growing the vector if necessary.
fn bucket_mut<T: Copy + Default>(buckets: &mut Vec<T>, number: u64) -> &mut T {
    let number = usize::try_from(number).expect("a run has about a hundred buckets");
    if buckets.len() <= number {
        buckets.resize(number + 1, T::default());
    }
    &mut buckets[number]
}

impl NodeTimeSeries {
    /// Adds a level that held from `level.changed` to `until` to the buckets that it overlaps.
    fn add_level(&mut self, name: &'static str, node: NodeId, level: Level, until: SimTime) {
        if level.value == 0 {
            return; // a node that only reports zero gets no series
        }
        let buckets = entry(&mut self.levels, name, node);
        let mut from = level.changed.0;
        while from < until.0 {
            let bucket = from / self.width;
            let to = until.0.min((bucket + 1) * self.width);
            *bucket_mut(buckets, bucket) += u128::from(level.value) * u128::from(to - from);
            from = to;
        }
    }
}

/// Returns a node's entry for a metric, creating it if necessary.
fn entry<'a, T: Clone + Default>(
    all: &'a mut Vec<(&'static str, Vec<T>)>,
    name: &'static str,
    node: NodeId,
) -> &'a mut T {
    let index = all.iter().position(|(known, _)| *known == name).unwrap_or_else(|| {
        all.push((name, Vec::new()));
        all.len() - 1
    });
    let nodes = &mut all[index].1;
    if nodes.len() <= node.index() {
        nodes.resize(node.index() + 1, T::default());
    }
    &mut nodes[node.index()]
}

impl NodeMetrics {
    /// Enables time series, with buckets of `width` nanoseconds.
    pub(crate) fn keep_series(&mut self, width: u64) {
        self.time_series = Some(NodeTimeSeries { width, ..NodeTimeSeries::default() });
    }

    pub(crate) fn level(&mut self, now: SimTime, node: NodeId, name: &'static str, value: u64) {
        let level = entry(&mut self.levels, name, node);
        if let Some(time_series) = &mut self.time_series {
            time_series.add_level(name, node, *level, now);
        }
        level.set(now, value);
    }

    pub(crate) fn processor_queue(&mut self, now: SimTime, node: NodeId, length: usize) {
        if self.time_series.is_some() {
            self.level(now, node, PROCESSOR_QUEUE, length as u64);
        }
    }

    pub(crate) fn count(&mut self, now: SimTime, node: NodeId, name: &'static str, by: u64) {
        let count = entry(&mut self.counts, name, node);
        *count = count.saturating_add(by);
        if let Some(time_series) = &mut self.time_series {
            let bucket = now.0 / time_series.width;
            let sum = bucket_mut(entry(&mut time_series.counts, name, node), bucket);
            *sum = sum.saturating_add(by);
        }
    }

    /// Sets all levels of a node to zero when its process ends.
    pub(crate) fn on_process_end(&mut self, now: SimTime, node: NodeId) {
        let names: Vec<&'static str> = self.levels.iter().map(|(name, _)| *name).collect();
        for name in names {
            self.level(now, node, name, 0);
        }
    }

    /// Takes the time series of a run that ends at `now`.
    pub(crate) fn series(&mut self, now: SimTime) -> Vec<NodeSeries> {
        for (name, levels) in &self.levels {
            for (node, level) in (0..).map(NodeId).zip(levels) {
                self.time_series.iter_mut().for_each(|all| all.add_level(name, node, *level, now));
            }
        }
        let Some(NodeTimeSeries { width, levels, counts }) = self.time_series.take() else {
            return Vec::new();
        };
        let mean = |(number, integral): (u64, u128)| {
            let begins = number * width;
            let lasted = now.0.saturating_sub(begins).clamp(1, width);
            u64::try_from(milli(integral, lasted.into())).unwrap_or(0)
        };
        let mut all = Vec::new();
        let mut add = |name: &str, is_level: bool, nodes: Vec<Vec<u64>>| {
            let nodes = (0..).zip(nodes).filter(|(_, buckets)| !buckets.is_empty()).collect();
            all.push(NodeSeries { name: name.to_owned(), is_level, bucket_ns: width, nodes });
        };
        for (name, nodes) in levels {
            let means = |buckets: Vec<u128>| (0..).zip(buckets).map(mean).collect();
            add(name, true, nodes.into_iter().map(means).collect());
        }
        for (name, nodes) in counts {
            add(name, false, nodes);
        }
        all
    }

    /// Computes the summary metrics at the end of a run. A node that reported nothing counts as
    /// zero if another node of its role reported a value.
    pub(crate) fn metrics(&self, now: SimTime, nodes: &[(&str, usize)]) -> Vec<(String, i64)> {
        let mut metrics = Vec::new();
        let mean = |integral: u128| milli(integral, u128::from(now.0.max(1)));
        for (name, levels) in self.levels.iter().filter(|(name, _)| *name != PROCESSOR_QUEUE) {
            let integrals: Vec<u128> =
                levels.iter().map(|level| level.integral_until(now)).collect();
            metrics.push((format!("{name}_mean_milli"), mean(integrals.iter().sum())));
            for (node, integral) in with_peers(&integrals, nodes) {
                metrics.push((format!("{name}_{node}_mean_milli"), mean(integral)));
            }
        }
        for (name, counts) in &self.counts {
            let counts: Vec<(&str, u64)> = with_peers(counts, nodes).collect();
            let sum = counts.iter().fold(0_u64, |sum, (_, count)| sum.saturating_add(*count));
            metrics.push(((*name).to_owned(), saturate(sum)));
            metrics.push((format!("{name}_fairness_milli"), fairness(&counts)));
            metrics.extend(
                counts.iter().map(|(node, count)| (format!("{name}_{node}"), saturate(*count))),
            );
        }
        metrics
    }
}

/// Returns each node's name and value, omitting the roles in which all values are zero.
fn with_peers<'a, T: Copy + Default + PartialEq>(
    numbers: &'a [T],
    nodes: &'a [(&'a str, usize)],
) -> impl Iterator<Item = (&'a str, T)> {
    let number = |at: usize| numbers.get(at).copied().unwrap_or_default();
    let has_values = move |role: usize| {
        nodes
            .iter()
            .enumerate()
            .any(|(at, (_, other))| *other == role && number(at) != T::default())
    };
    let nodes = nodes.iter().enumerate().filter(move |(_, (_, role))| has_values(*role));
    nodes.map(move |(at, (name, _))| (*name, number(at)))
}

fn saturate(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Returns `a / b` in thousandths, rounded to the nearest.
fn milli(a: u128, b: u128) -> i64 {
    // If multiplying would overflow, divide first. The lost precision is negligible at that size.
    let quotient = match a.checked_mul(1_000) {
        Some(more) => (more + b / 2) / b,
        None => (a / b).saturating_mul(1_000),
    };
    i64::try_from(quotient).unwrap_or(i64::MAX)
}

/// Jain's fairness index in thousandths: 1000 if all counts are equal, and 1000/n if one of n nodes
/// has them all (Jain, Chiu and Hawe, *A Quantitative Measure of Fairness*, DEC-TR-301, 1984).
fn fairness(counts: &[(&str, u64)]) -> i64 {
    // Scale the counts down to 40 bits, so that the squares below do not overflow.
    let max = counts.iter().map(|(_, count)| *count).max().unwrap_or(0);
    let shift = (64 - max.leading_zeros()).saturating_sub(40);
    let counts = counts.iter().map(|(_, count)| u128::from(count >> shift));
    let (n, sum, squares) = counts
        .fold((0_u128, 0_u128, 0_u128), |(n, sum, squares), x| (n + 1, sum + x, squares + x * x));
    if squares == 0 { 1_000 } else { milli(sum * sum, n * squares) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: [(&str, usize); 4] = [("n1", 0), ("n2", 0), ("n3", 0), ("client1", 1)];

    fn metrics(node_metrics: &NodeMetrics, now: u64) -> Vec<(String, i64)> {
        node_metrics.metrics(SimTime(now), &NODES)
    }

    fn with_node_names(list: &[(&str, i64)]) -> Vec<(String, i64)> {
        list.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect()
    }

    #[test]
    fn levels_are_averaged_over_time() {
        let mut node_metrics = NodeMetrics::default();
        assert_eq!(metrics(&node_metrics, 100), []);
        node_metrics.level(SimTime(10), NodeId(0), "busy", 2);
        node_metrics.level(SimTime(30), NodeId(0), "busy", 1);
        node_metrics.level(SimTime(50), NodeId(2), "busy", 4);
        // n3 crashes at 60, which resets its level.
        node_metrics.on_process_end(SimTime(60), NodeId(2));
        let busy = [
            ("busy_mean_milli", 1_500),
            ("busy_n1_mean_milli", 1_100),
            ("busy_n2_mean_milli", 0),
            ("busy_n3_mean_milli", 400),
        ];
        assert_eq!(metrics(&node_metrics, 100), with_node_names(&busy));
    }

    #[test]
    fn counts_report_totals_and_fairness() {
        let mut node_metrics = NodeMetrics::default();
        node_metrics.count(SimTime(0), NodeId(0), "served", 3);
        node_metrics.count(SimTime(0), NodeId(1), "served", 1);
        // The fairness index is (3 + 1)^2 / (3 * (9 + 1)) = 0.533.
        let served = [
            ("served", 4),
            ("served_fairness_milli", 533),
            ("served_n1", 3),
            ("served_n2", 1),
            ("served_n3", 0),
        ];
        assert_eq!(metrics(&node_metrics, 100), with_node_names(&served));
        let fair = |counts: &[u64]| fairness(&counts.iter().map(|n| ("", *n)).collect::<Vec<_>>());
        assert_eq!(fair(&[7, 7, 7]), 1_000);
        assert_eq!(fair(&[u64::MAX, 0, 0, 0]), 250);
        assert_eq!(fair(&[0, 0]), 1_000);
    }

    #[test]
    fn time_series_are_bucketed() {
        let mut node_metrics = NodeMetrics::default();
        node_metrics.keep_series(10);
        node_metrics.level(SimTime(5), NodeId(1), "busy", 2);
        node_metrics.level(SimTime(20), NodeId(1), "busy", 1);
        node_metrics.count(SimTime(21), NodeId(0), "served", 3);
        node_metrics.count(SimTime(29), NodeId(0), "served", 1);
        let series = node_metrics.series(SimTime(24));
        let of = |name: &str| &series.iter().find(|one| one.name == name).unwrap().nodes;
        // The level is 2 for half of the first bucket and all of the second, and 1 in the partial
        // third.
        assert_eq!(*of("busy"), [(1, vec![1_000, 2_000, 1_000])]);
        assert_eq!(*of("served"), [(0, vec![0, 0, 4])]);
        assert_eq!(node_metrics.series(SimTime(24)), []);
    }
}
