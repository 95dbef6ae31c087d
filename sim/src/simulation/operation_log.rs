//! A log with one compact row per client operation. Every run keeps it, for latency and
//! availability.

use super::availability::{Change, Outages};
use super::littles_law::LittlesLawCheck;
use crate::history::CallId;
use crate::protocol::NodeId;
use crate::record::{CurvePoint, Latency, OperationCounts, Series};
use crate::time::{SimTime, Span};

/// The outcome of an operation, or `Open` while it is pending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Open,
    Ok,
    Failed,
    Unknown,
}

/// One operation. A run can have ten million of them.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) called: SimTime,
    pub(crate) ended: SimTime,
    pub(crate) client: NodeId,
    pub(crate) status: Status,
    /// An index into the service's kinds of operation.
    pub(crate) kind: u16,
    /// The key that the workload chose.
    pub(crate) key: u64,
}

impl Row {
    pub(crate) fn latency(&self) -> Span {
        self.ended.since(self.called)
    }

    /// Whether the operation failed or timed out.
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.status, Status::Failed | Status::Unknown)
    }

    pub(super) fn is_called_in(&self, (from, to): (SimTime, SimTime)) -> bool {
        from <= self.called && self.called < to
    }
}

/// Every operation of a run, by call number.
#[derive(Debug, Default)]
pub(crate) struct OperationLog {
    pub(crate) rows: Vec<Row>,
    /// The user that called each operation. Empty in an open loop.
    users: Vec<u32>,
    /// All rows before this index have ended. It is advanced lazily, so later rows may have ended
    /// too.
    ended: usize,
    /// The number of completed operations, indexed by [`Status`].
    by_status: [u64; 4],
    /// The latest completion time of a successful operation.
    last_success: SimTime,
    last_called_success: Option<SimTime>,
    littles_law: LittlesLawCheck,
    outages: Outages,
}

impl OperationLog {
    pub(crate) fn call(&mut self, now: SimTime, client: NodeId, user: Option<u32>) -> CallId {
        self.littles_law.enter(now);
        self.outages.record(now, Change::Called);
        self.rows.push(Row {
            called: now,
            ended: now,
            client,
            status: Status::Open,
            kind: 0,
            key: 0,
        });
        self.users.extend(user);
        CallId(self.rows.len() as u64 - 1)
    }

    /// Sets the kind and the key of the latest call.
    #[inline]
    pub(super) fn classify_latest(&mut self, kind: usize, key: u64) {
        if let Some(row) = self.rows.last_mut() {
            (row.kind, row.key) = (u16::try_from(kind).unwrap_or(u16::MAX), key);
        }
    }

    pub(super) fn called_since(&self, at: SimTime) -> &[Row] {
        &self.rows[self.rows.partition_point(|row| row.called < at)..]
    }

    /// The node on which an operation was called.
    pub(crate) fn client_of(&self, call: CallId) -> Option<NodeId> {
        self.rows.get(usize::try_from(call.0).ok()?).map(|row| row.client)
    }

    /// Ends an operation, and returns its client and its closed-loop user. Returns `None` if it is
    /// not pending.
    pub(crate) fn end(
        &mut self,
        now: SimTime,
        call: CallId,
        status: Status,
    ) -> Option<(NodeId, Option<u32>)> {
        let index = usize::try_from(call.0).ok()?;
        let row = self.rows.get_mut(index)?;
        if row.status != Status::Open {
            return None;
        }
        row.status = status;
        row.ended = now;
        self.littles_law.leave(now, row.called);
        self.by_status[status as usize] += 1;
        let ok = status == Status::Ok;
        if ok {
            self.last_success = now;
            self.last_called_success = self.last_called_success.max(Some(row.called));
        }
        self.outages.record(now, if ok { Change::Succeeded } else { Change::Failed });
        Some((row.client, self.users.get(index).copied()))
    }

    /// The pending operations with their IDs, in call order.
    fn open_calls(&self) -> impl Iterator<Item = (CallId, &Row)> {
        let rows = (self.ended as u64..).map(CallId).zip(&self.rows[self.ended..]);
        rows.filter(|(_, row)| row.status == Status::Open)
    }

    /// The pending operations, in call order.
    pub(crate) fn open(&self) -> impl Iterator<Item = &Row> {
        self.open_calls().map(|(_, row)| row)
    }

    /// The pending calls of a client node, in call order.
    pub(crate) fn open_at(&mut self, client: NodeId) -> Vec<CallId> {
        self.skip_ended();
        let mine = self.open_calls().filter(|(_, row)| row.client == client);
        mine.map(|(call, _)| call).collect()
    }

    fn skip_ended(&mut self) {
        let rows = self.rows[self.ended..].iter();
        self.ended += rows.take_while(|row| row.status != Status::Open).count();
    }

    pub(crate) fn counts(&self) -> OperationCounts {
        let [_, ok, failed, _] = self.by_status;
        let called = self.rows.len() as u64;
        OperationCounts { called, ok, failed, unknown: called - ok - failed }
    }

    /// The number of operations that ended with an unknown outcome.
    pub(crate) fn abandoned(&self) -> u64 {
        self.by_status[Status::Unknown as usize]
    }

    /// The latest completion time and the latest call time among the successful operations.
    pub(crate) fn last_successes(&self) -> (SimTime, Option<SimTime>) {
        (self.last_success, self.last_called_success)
    }

    /// Asserts Little's law for operations at the end of the run.
    pub(crate) fn close(&mut self, now: SimTime) {
        // Rescan from the start, so that the check also verifies the prefix that later queries
        // skip.
        self.ended = 0;
        self.skip_ended();
        self.littles_law.clone().close("operations", now, self.open().map(|row| row.called));
    }

    /// The number of operations called in a window, and how many of those succeeded.
    pub(crate) fn called(&self, window: (SimTime, SimTime)) -> (u64, u64) {
        if window == ALL_TIME {
            let counts = self.counts();
            return (counts.called, counts.ok);
        }
        let called = self.rows.iter().filter(|row| row.is_called_in(window));
        called.fold((0, 0), |(all, ok), row| (all + 1, ok + u64::from(row.status == Status::Ok)))
    }

    /// The pending operations that were called in a window.
    pub(crate) fn open_in(&self, window: (SimTime, SimTime)) -> impl Iterator<Item = &Row> {
        self.open().filter(move |row| row.is_called_in(window))
    }

    /// The successful operations that ended in a window.
    pub(crate) fn successes(&self, (from, to): (SimTime, SimTime)) -> impl Iterator<Item = &Row> {
        self.rows
            .iter()
            .filter(move |row| row.status == Status::Ok && from <= row.ended && row.ended < to)
    }

    /// The longest outage, clipped to `window`.
    pub(crate) fn unavailable(&self, window: (SimTime, SimTime), end: SimTime) -> Span {
        match window {
            ALL_TIME => self.outages.clone().longest(end),
            _ => Outages::replay(&self.rows, window).longest(end),
        }
    }

    /// The number of operations that were in progress at some time in `window`.
    pub(crate) fn active(&self, (from, to): (SimTime, SimTime)) -> u64 {
        let called = self.rows.iter().take_while(|row| row.called < to);
        called.filter(|row| row.status == Status::Open || row.ended >= from).count() as u64
    }

    /// Latencies of the successes in a window.
    pub(crate) fn latencies(&self, window: (SimTime, SimTime)) -> Vec<u64> {
        self.successes(window).map(|row| row.latency().0).collect()
    }

    /// Latencies of all successes, sorted.
    pub(crate) fn sorted_latencies(&self) -> Vec<u64> {
        let mut all = self.latencies(ALL_TIME);
        all.sort_unstable();
        all
    }

    /// The ages at `end` of the pending operations that were called in `window` and are older than
    /// `bound`.
    pub(crate) fn waiting(
        &self,
        window: (SimTime, SimTime),
        end: SimTime,
        bound: Span,
    ) -> impl Iterator<Item = u64> {
        self.open_in(window)
            .map(move |row| end.since(row.called))
            .filter(move |waited| *waited > bound)
            .map(|waited| waited.0)
    }

    /// Computes latency by percentile from sorted latencies, starting at the median.
    pub(crate) fn curve(sorted: &[u64]) -> Vec<CurvePoint> {
        let steps = [100u64, 120, 140, 170, 200, 240, 300, 350, 400, 500, 600, 700, 850];
        let mut curve = Vec::new();
        let count = sorted.len() as u64;
        for decade in 0..9u32 {
            for step in steps {
                // The curve starts at the median, and ends when no sample is above the percentile.
                let one_in_100 = step * 10u64.pow(decade);
                if one_in_100 < 200 || one_in_100 % 100 != 0 {
                    continue;
                }
                let one_in = one_in_100 / 100;
                if one_in > count {
                    return curve;
                }
                let beyond = count / one_in;
                let latency_ns = sorted[usize::try_from(count - beyond - 1).unwrap_or(0)];
                curve.push(CurvePoint { one_in, latency_ns, beyond });
            }
        }
        curve
    }

    /// Operation counts and latencies over time. Has no buckets if no operation was called.
    pub(crate) fn series(&self, end: SimTime) -> Series {
        let [first, last] =
            [self.rows.first(), self.rows.last()].map(|row| row.map_or(end, |row| row.called));
        let bucket_ns = super::work::bucket_for(self.rows.len() as u64, (first, last), end);
        if self.rows.is_empty() {
            return Series { bucket_ns, ..Series::default() };
        }
        let buckets = usize::try_from(end.0.div_ceil(bucket_ns)).expect("a few hundred buckets");
        let index = |at: SimTime| {
            usize::try_from(at.0 / bucket_ns).expect("few buckets").min(buckets.saturating_sub(1))
        };
        let mut latencies: Vec<Vec<u64>> = vec![Vec::new(); buckets];
        let zeros = || vec![0; buckets];
        let mut series = Series {
            bucket_ns,
            called: zeros(),
            ok: zeros(),
            failed: zeros(),
            ..Series::default()
        };
        for row in self.rows.iter().filter(|_| buckets > 0) {
            series.called[index(row.called)] += 1;
            match row.status {
                Status::Ok => {
                    series.ok[index(row.ended)] += 1;
                    latencies[index(row.ended)].push(row.latency().0);
                }
                Status::Failed => series.failed[index(row.ended)] += 1,
                Status::Open | Status::Unknown => {}
            }
        }
        for bucket in &mut latencies {
            let [p50, p99, max] = summary_percentiles(bucket);
            series.p50_ns.push(p50);
            series.p99_ns.push(p99);
            series.max_ns.push(max);
        }
        series
    }
}

/// The median, 99th percentile and maximum of unsorted values.
fn summary_percentiles(values: &mut [u64]) -> [Option<u64>; 3] {
    let (Some(median), Some(index)) =
        (nearest_rank_index(values.len(), 2), nearest_rank_index(values.len(), 100))
    else {
        return [None; 3];
    };
    let (below, p99, above) = values.select_nth_unstable(index);
    let p99 = *p99;
    let p50 = if median < index { *below.select_nth_unstable(median).1 } else { p99 };
    [p50, p99, above.iter().copied().max().unwrap_or(p99)].map(Some)
}

/// The window that contains all times.
pub(crate) const ALL_TIME: (SimTime, SimTime) = (SimTime::ZERO, SimTime(u64::MAX));

/// Summarizes sorted latencies. The percentiles are exact, because the log keeps every operation.
pub(crate) fn latency(sorted: &[u64]) -> Latency {
    let Some(max) = sorted.last().copied() else { return Latency::default() };
    let at = |one_in: u64| nearest_rank(sorted, one_in).unwrap_or(max);
    let count = sorted.len() as u64;
    let sum: u128 = sorted.iter().map(|latency| u128::from(*latency)).sum();
    let mean = u64::try_from(sum / u128::from(count)).expect("the mean of u64 values fits in u64");
    Latency { count, mean, p50: at(2), p90: at(10), p99: at(100), p999: at(1000), max }
}

/// The nearest-rank percentile of sorted values: all but one in `one_in` are at most this.
pub(crate) fn nearest_rank(sorted: &[u64], one_in: u64) -> Option<u64> {
    nearest_rank_index(sorted.len(), one_in).map(|index| sorted[index])
}

/// The index of the nearest-rank percentile among `count` sorted values.
pub(crate) fn nearest_rank_index(count: usize, one_in: u64) -> Option<usize> {
    let beyond = usize::try_from(count as u64 / one_in).expect("the quotient is at most `count`");
    (count > 0).then(|| count.saturating_sub(1 + beyond))
}

/// The bucket width for time series: the smallest of 1, 2 or 5 times a power of ten that gives at
/// most 100 buckets. More buckets would show noise, and fewer would hide outages.
pub(crate) fn bucket(end: SimTime) -> u64 {
    let decades = (3..19).map(|power| 10u64.pow(power));
    let widths = decades.flat_map(|decade| [1, 2, 5].map(|step| decade * step));
    let mut enough = widths.filter(|width| end.0.div_ceil(*width) <= 100);
    enough.next().expect("the widest bucket covers any duration")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Builds a log from each operation's call time and, if it ends, its end time and status.
    fn with_ends(rows: &[(u64, Option<(u64, Status)>)]) -> OperationLog {
        let mut operation_log = OperationLog::default();
        let ends = |at| rows.iter().enumerate().filter(move |(_, (_, end))| is_at(*end, at));
        fn is_at(end: Option<(u64, Status)>, at: u64) -> bool {
            end.is_some_and(|(ended, _)| ended == at)
        }
        let times = rows.iter().flat_map(|(called, end)| [Some(*called), end.map(|(at, _)| at)]);
        let times: std::collections::BTreeSet<u64> = times.flatten().collect();
        for at in times {
            for _ in rows.iter().filter(|(called, _)| *called == at) {
                operation_log.call(SimTime(at), NodeId(0), None);
            }
            for (row, (_, end)) in ends(at) {
                let (_, status) = end.expect("the operation ends at this time");
                operation_log.end(SimTime(at), CallId(row as u64), status);
            }
        }
        operation_log
    }

    fn log_of(rows: &[(u64, Option<u64>)]) -> OperationLog {
        let ok = |(called, ended): &(u64, Option<u64>)| (*called, ended.map(|at| (at, Status::Ok)));
        with_ends(&rows.iter().map(ok).collect::<Vec<_>>())
    }

    proptest! {
        #[test]
        fn tracked_and_replayed_outages_agree(
            rows in proptest::collection::vec((0u64..30, 0u64..12, 0u8..4), 0..12)
        ) {
            let mut rows: Vec<_> = rows
                .into_iter()
                .map(|(called, lasts, how)| {
                    let status = [Status::Ok, Status::Failed, Status::Unknown, Status::Open][usize::from(how)];
                    (called, (status != Status::Open).then_some((called + lasts, status)))
                })
                .collect();
            rows.sort_by_key(|(called, _)| *called);
            let (operation_log, end) = (with_ends(&rows), SimTime(100));
            prop_assert_eq!(operation_log.unavailable(ALL_TIME, end), operation_log.unavailable((SimTime::ZERO, end), end));
        }
    }

    proptest! {
        #[test]
        fn selected_percentiles_equal_sorted_ones(mut values in proptest::collection::vec(0u64..50, 0..300)) {
            let found = summary_percentiles(&mut values);
            values.sort_unstable();
            prop_assert_eq!(found, [2, 100, u64::MAX].map(|one_in| nearest_rank(&values, one_in)));
        }
    }

    #[test]
    fn latency_summaries_are_exact() {
        let sorted: Vec<u64> = (1..=1000).map(|ms| ms * 1_000_000).collect();
        let found = latency(&sorted);
        assert_eq!((found.count, found.mean, found.max), (1000, 500_500_000, 1_000_000_000));
        assert_eq!((found.p50, found.p90), (500_000_000, 900_000_000));
        assert_eq!((found.p99, found.p999), (990_000_000, 999_000_000));
        assert_eq!(latency(&[]), Latency::default());
    }

    #[test]
    fn percentiles_are_nearest_rank() {
        let sorted: Vec<u64> = (1..=100).collect();
        assert_eq!(nearest_rank(&sorted, 2), Some(50));
        assert_eq!(nearest_rank(&sorted, 100), Some(99));
        assert_eq!(nearest_rank(&sorted, 1000), Some(100));
        assert_eq!(nearest_rank(&[7], 2), Some(7));
        assert_eq!(nearest_rank(&[], 2), None);
    }

    #[test]
    fn buckets_are_round_and_few() {
        for end in [1, 1_000, 999_999, 20_000_000_000, 3_600_000_000_000, u64::MAX / 4] {
            let width = bucket(SimTime(end));
            assert!(end.div_ceil(width) <= 100, "{end}: {width}");
        }
        assert_eq!(bucket(SimTime(20_000_000_000)), 200_000_000);
    }

    #[test]
    fn series_count_calls_and_completions() {
        let operation_log = log_of(&[(0, Some(15_000)), (1_000, Some(2_000))]);
        let series = operation_log.series(SimTime(80_000));
        assert_eq!(series.ok.iter().sum::<u64>(), 2);
        assert_eq!(series.called.iter().sum::<u64>(), 2);
        assert_eq!(series.max_ns.iter().flatten().max(), Some(&15_000));
    }
}
