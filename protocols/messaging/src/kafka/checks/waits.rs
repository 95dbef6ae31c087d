//! Measures stalls, and the latency of records that never arrived.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

/// When records waited for one partition, and when it delivered a new one.
#[derive(Debug, Default)]
pub struct Waits {
    periods: Vec<(SimTime, SimTime)>,
    deliveries: Vec<SimTime>,
}

impl Waits {
    /// Adds a record. Its wait ends with its delivery, its loss or failure, or the end of the run.
    pub fn add(&mut self, from: SimTime, until: SimTime, is_delivered: bool) {
        if is_delivered && self.deliveries.last() != Some(&until) {
            self.deliveries.push(until);
        }
        match self.periods.last_mut() {
            Some(last) if (last.0..=last.1).contains(&from) => last.1 = last.1.max(until),
            _ => self.periods.push((from, until.max(from))),
        }
    }

    /// Returns the periods in which records were waiting but none was delivered.
    fn stalls(mut self) -> Vec<(SimTime, SimTime)> {
        self.periods.compact_sort_by_key(|period| period.0);
        self.deliveries.compact_sort_by_key(|at| *at);
        let mut deliveries = self.deliveries.into_iter().peekable();
        let (mut start, mut reached, mut stalls) = (SimTime::ZERO, SimTime::ZERO, Vec::new());
        for (from, until) in self.periods {
            if from > reached {
                start = from;
            }
            reached = reached.max(until);
            while let Some(at) = deliveries.next_if(|at| *at <= reached) {
                stalls.push((std::mem::replace(&mut start, at), at));
            }
            stalls.extend((reached > start).then_some((start, reached)));
        }
        stalls
    }

    /// Reports the stalls of all partitions. Returns the longest, and the longest that is still open
    /// at the end.
    pub fn report(partitions: impl Iterator<Item = Waits>, run: &mut Assessment) -> (Span, Span) {
        let end = SimTime::ZERO + run.elapsed();
        longest(run.output().stalls.insert(partitions.flat_map(Waits::stalls).collect()), end)
    }
}

fn longest(stalls: &[(SimTime, SimTime)], end: SimTime) -> (Span, Span) {
    let ending_from = |time| {
        let stalls = stalls.iter().filter(|(_, to)| *to >= time);
        stalls.map(|(from, to)| to.since(*from)).max().unwrap_or_default()
    };
    (ending_from(SimTime::ZERO), ending_from(end))
}

/// The times at which each node's process stopped.
#[derive(Debug, Default)]
pub struct Crashes(SortedMap<NodeId, Vec<SimTime>>);

impl Crashes {
    /// Adds a crash.
    pub fn add(&mut self, node: NodeId, at: SimTime) {
        self.0.entry(node).or_default().push(at);
    }

    /// A node's crashes at or after a time.
    pub fn since(&self, node: NodeId, time: SimTime) -> &[SimTime] {
        let all = self.0.get(&node).map_or(&[][..], Vec::as_slice);
        &all[all.partition_point(|at| *at < time)..]
    }
}

/// Each latency percentile, and the `n` for which one record in `n` is slower.
const PERCENTILES: [(&str, u64); 2] = [("latency_p50_ns", 2), ("latency_p99_ns", 100)];

/// Marks a latency percentile as a lower bound if it falls among the `missing` of `total` records.
pub(crate) fn exclude_missing(
    run: &mut Assessment,
    missing: u64,
    total: u64,
    reason: &'static str,
) {
    for (name, one_in) in PERCENTILES {
        if missing > total / one_in {
            run.lower_bound(&[name], reason);
        }
    }
}

/// Raises the latency percentiles to account for undelivered records. `ages` holds how long each of
/// them waited, and `failed` is the number that could not be sent. Without this, a consumer that
/// stops or a producer that gives up would improve the percentiles.
pub fn bound_latency(run: &mut Assessment, delivered: u64, failed: u64, mut ages: Vec<Span>) {
    run.output().distinct = delivered;
    run.output().undelivered.clone_from(&ages);
    if delivered == 0 {
        return run.unchecked(&PERCENTILES.map(|(name, _)| name), "no latency was measured");
    }
    let total = delivered + ages.len() as u64;
    exclude_missing(run, failed, total, "too many sends failed to measure this percentile");
    ages.compact_sort_by_key(|age| *age);
    for (name, one_in) in PERCENTILES {
        let slower = usize::try_from(total / one_in).unwrap_or(usize::MAX);
        if let Some(age) = ages.iter().nth_back(slower) {
            run.set_metric(name, age.0.max(run.metric(name).unsigned_abs()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stalls(records: &[(u64, u64, bool)]) -> (u64, u64) {
        let mut waits = Waits::default();
        for (from, until, is_delivered) in records {
            waits.add(SimTime(*from), SimTime(*until), *is_delivered);
        }
        let (longest, open) = longest(&waits.stalls(), SimTime(100));
        (longest.0, open.0)
    }

    #[test]
    fn a_stall_ends_with_a_delivery_or_when_nothing_waits() {
        assert_eq!(stalls(&[(10, 40, true), (60, 65, true)]), (30, 0));
        assert_eq!(stalls(&[(10, 90, true), (20, 30, true), (25, 70, true)]), (40, 0));
        assert_eq!(stalls(&[(30, 50, true), (10, 20, false), (15, 35, false)]), (40, 0));
        assert_eq!(stalls(&[(10, 20, false), (30, 45, false)]), (15, 0));
        assert_eq!(stalls(&[(10, 70, true), (20, 100, false)]), (60, 30));
    }
}
