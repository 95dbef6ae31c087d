//! The `progress` property: whether operations stopped succeeding, and whether a fault explains that.

use super::engine::Engine;
use super::operation_log::{Row, Status};
use super::transport::Transport;
use crate::time::{SimTime, Span};

/// How long a cluster without faults may go without a success.
pub(super) const DEADLINE: Span = Span::secs(5);

/// A pending operation counts as starved if another operation, called this much later, has
/// succeeded. Overload alone does not cause that, because it delays all operations alike.
const OVERTAKEN: Span = Span::secs(10);

/// How long an operation that is pending at the end must have waited to count as unanswered.
pub(super) const UNANSWERED: Span = Span::secs(1);

/// The minimum number of consecutive failures that counts as a stall. Fewer can occur by chance on
/// a lossy network.
const FAILURES: usize = 5;

/// The state of the operations at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    Fine,
    /// Operations are not succeeding, but the run ended before the deadline.
    TooEarly(String),
    /// A missing quorum or an active fault explains the stall.
    Excused(String),
    /// Nothing explains the stall.
    Stuck(String),
}

fn pending(operations: usize) -> String {
    match operations {
        1 => "1 operation is pending".to_owned(),
        _ => format!("{operations} operations are pending"),
    }
}

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn progress(&self) -> Progress {
        if self.is_cut_short() { Progress::Fine } else { self.waiting().max(self.failing()) }
    }

    /// Whether a run without faults went longer than the progress deadline without any successful
    /// operation.
    pub(super) fn never_served(&self) -> bool {
        let env = self.env();
        env.fault_log.is_empty()
            && env.operation_log.counts().ok == 0
            && env
                .operation_log
                .rows
                .first()
                .is_some_and(|first| env.now.since(first.called) >= DEADLINE)
    }

    /// Checks the operations that are pending at the end.
    fn waiting(&self) -> Progress {
        let env = self.env();
        let mut open = env.operation_log.open();
        let Some(waiting_since) = open.next().map(|row| row.called) else { return Progress::Fine };
        let (last_success, last_called_success) = env.operation_log.last_successes();
        let since = waiting_since.max(last_success);
        if env.now.since(since) < UNANSWERED {
            return self.forgotten(last_called_success);
        }
        // Earlier operations of the same outage may have timed out, so the outage can begin before
        // the oldest pending call.
        let outage =
            env.operation_log.rows.iter().rev().take_while(|row| row.called >= last_success);
        let began = outage.last().map_or(since, |first| first.called.min(since));
        let what = format!("{} and none succeeded since {began}", pending(open.count() + 1));
        self.stalled(what, (since, env.now), DEADLINE.max(self.recovery_time()))
    }

    /// Checks the operations that were called after the last success and failed or timed out.
    fn failing(&self) -> Progress {
        let env = self.env();
        let (last_success, any_success) = env.operation_log.last_successes();
        let rows = env.operation_log.rows.iter().rev().take_while(|row| row.called >= last_success);
        let failed: Vec<&Row> =
            rows.filter(|row| matches!(row.status, Status::Failed | Status::Unknown)).collect();
        let (Some(last), Some(first)) = (failed.first(), failed.last()) else {
            return Progress::Fine;
        };
        // If any operation has succeeded, measure only up to the last failed call, not up to its
        // timeout. One final burst of timeouts does not show that the service has stopped.
        let until = if any_success.is_some() { last.called } else { last.ended };
        let since = first.called;
        if failed.len() < FAILURES || until.since(since) < UNANSWERED {
            return Progress::Fine;
        }
        let count = failed.len();
        let what =
            format!("{count} operations failed or timed out and none succeeded since {since}");
        if failed.iter().all(|row| !self.node(row.client).is_up()) {
            let reason =
                self.missing_quorum(&[]).unwrap_or_else(|| "their clients are down".into());
            return Progress::Excused(format!("{what}: {reason}"));
        }
        // After a fault, the protocol's own timeouts decide how long recovery takes.
        let recovery = if env.fault_log.is_empty() { Span::ZERO } else { self.recovery_time() };
        self.stalled(what, (since, until), DEADLINE.max(recovery))
    }

    /// How long recovery may take. Streams back off for minutes, which would leave most runs without
    /// a verdict, so [`Self::stalled`] counts from their last retransmission instead.
    fn recovery_time(&self) -> Span {
        if self.streams().is_some() { self.checker().longest_wait() } else { self.longest_wait() }
    }

    fn streams(&self) -> Option<&Transport> {
        self.env().transport.as_deref().filter(|transport| transport.has_streams)
    }

    fn stalled(&self, what: String, (from, to): (SimTime, SimTime), deadline: Span) -> Progress {
        let env = self.env();
        let backoff = self.streams().map_or(SimTime::ZERO, |it| it.last_backoff(env.now));
        let observed = Span(to.0.saturating_sub(from.max(env.last_fault_end).max(backoff).0));
        match self.reason_to_wait() {
            Some(reason) => Progress::Excused(what + &reason),
            None if observed < deadline => Progress::TooEarly(format!(
                "{what}; this was observed for {observed} without faults, and a verdict needs \
                 {deadline}"
            )),
            None => Progress::Stuck(what),
        }
    }

    /// Describes a missing quorum or an active fault that explains a stall.
    fn reason_to_wait(&self) -> Option<String> {
        let quorum = self.missing_quorum(&[]).map(|quorum| format!(": {quorum}"));
        quorum.or_else(|| Some(format!(", while a fault is active: {}", self.active_fault()?)))
    }

    /// Looks for starved operations: those that are still pending although much later calls have
    /// succeeded, and that have waited at least twice as long as the slowest success.
    fn forgotten(&self, last_called_success: Option<SimTime>) -> Progress {
        let env = self.env();
        let since = |row: &Row| row.called.max(env.last_fault_end);
        let lead = OVERTAKEN.max(self.longest_wait());
        let overtaken = |row: &&Row| {
            let client = self.node(row.client);
            client.is_up()
                && client.paused().is_none()
                && last_called_success
                    .is_some_and(|called| called >= since(row) && called.since(since(row)) >= lead)
        };
        let forgotten: Vec<&Row> = env.operation_log.open().filter(overtaken).collect();
        let Some(first) = forgotten.first() else { return Progress::Fine };
        let successes = env.operation_log.successes((env.last_fault_end, SimTime(u64::MAX)));
        let slowest = successes.map(|row| row.ended.since(since(row))).max().unwrap_or_default();
        if env.now.since(since(first)) < Span(slowest.0.saturating_mul(2)) {
            return Progress::Fine;
        }
        let waiting = format!(
            "{}, the oldest on {} since {}, although operations \
             called more than {lead} later succeeded",
            pending(forgotten.len()),
            env.name(first.client),
            first.called
        );
        match self.reason_to_wait() {
            Some(reason) => Progress::Excused(waiting + &reason),
            None => Progress::Stuck(waiting),
        }
    }

    /// Names a fault that is still active at the end and could explain a stall, so that the user
    /// can decide whether it does.
    fn active_fault(&self) -> Option<String> {
        let blocking_kinds = [
            "partition",
            "one-way",
            "bridge",
            "ring",
            "cut",
            "pause",
            "freeze",
            "rolling-restart",
            "loss",
            "latency",
            "burst",
            "corrupt",
            "bandwidth",
            "clog",
            "swizzle",
            "slow",
            "crash-loop",
            "clock-drift",
            "clock-offset",
            "clock-freeze",
            "disk-stall",
            "disk-slow",
            "disk-full",
            "write-error",
            "read-error",
        ];
        let mut bands = self.env().bands.iter();
        let active = bands
            .find(|band| band.to_ns.is_none() && blocking_kinds.contains(&band.kind.as_str()))?;
        Some(format!("{} {}", active.kind, active.label))
    }
}
