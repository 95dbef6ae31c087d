//! The `progress` property: whether operations stopped succeeding, and whether a fault explains that.

use std::mem::discriminant;

use super::engine::Engine;
use super::operation_log::{ALL_TIME, Row, nearest_rank};
use super::partial_outage::PartialOutage;
use super::transport::Transport;
use crate::assessment::Assessment;
use crate::protocol::NodeId;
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
pub(super) const FAILURES: usize = 5;

/// The state of the operations at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    Fine,
    /// Operations are not succeeding, but the run ended before the deadline.
    TooEarly(String),
    /// Some operations never succeeded while others did, which leaves them untested.
    Unserved(String),
    /// A missing quorum or an active fault explains the stall.
    Excused(String),
    /// Nothing explains the stall.
    Stuck(String),
}

/// Operations that are not succeeding at the end of a run.
pub(super) struct Stall {
    pub(super) progress: Progress,
    pub(super) since: SimTime,
    /// Whether other operations are succeeding.
    pub(super) is_partial: bool,
}

fn pending(operations: usize) -> String {
    match operations {
        1 => "1 operation is pending".to_owned(),
        _ => format!("{operations} operations are pending"),
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// The most serious stall, with the start of the oldest.
    pub(super) fn stall(&self, run: &Assessment) -> Option<Stall> {
        if self.is_cut_short() || self.plan().settings().recovers_later {
            return None;
        }
        let deadline = DEADLINE.max(self.recovery_time());
        let total = [self.waiting(), self.failing()].into_iter().flatten();
        let total = total.max_by(|a, b| a.progress.cmp(&b.progress));
        let partial = self.partial_outages(deadline).into_iter();
        let partial = partial.map(|outage| self.partial(&outage, deadline, run));
        total.into_iter().chain(self.starved()).chain(partial).reduce(|worst, next| {
            let is_alike = discriminant(&next.progress) == discriminant(&worst.progress);
            let since = worst.since.min(next.since);
            Stall { since, ..if is_alike || next.progress < worst.progress { worst } else { next } }
        })
    }

    /// Checks a client, kind of operation or key whose operations keep failing.
    fn partial(&self, outage: &PartialOutage, deadline: Span, run: &Assessment) -> Stall {
        let PartialOutage { group, failures, period: (since, until), last_success, .. } = *outage;
        let subject = match outage.other_keys {
            0 => self.describe_group(group),
            others => format!("{} and {others} other keys", self.describe_group(group)),
        };
        let when = last_success.map(|at| format!(" since {at}")).unwrap_or_default();
        let what = format!(
            "{failures} {subject} failed or timed out and none succeeded{when}, although other \
             operations did"
        );
        let stall = |progress, since| Stall { progress, since, is_partial: true };
        if group.kind.is_some_and(|kind| self.is_unsupported(kind)) {
            return stall(Progress::TooEarly(what), self.now());
        }
        let kinds = self.env().metadata.operations;
        let kind = group.kind.and_then(|kind| kinds.get(usize::from(kind)).copied());
        let cause = run.failure_causes.iter().find(|(of, _)| of.is_none() || *of == kind);
        let progress = if !outage.is_conclusive {
            Progress::TooEarly(what + "; that is too few to rule out chance")
        } else if let Some(reason) = self.reason_to_wait().or_else(|| self.node_down()) {
            Progress::Excused(what + &reason)
        } else if let Some((_, cause)) = cause {
            Progress::Excused(format!("{what}: {cause}"))
        } else if last_success.is_none() && until >= since.max(self.calm_since()).after(deadline) {
            Progress::Unserved(what)
        } else {
            self.stalled(what, (since, until), deadline).progress
        };
        stall(progress, last_success.unwrap_or(SimTime::ZERO))
    }

    /// Whether a kind of operation never succeeded, while two others did. The protocol may implement
    /// only part of its service.
    fn is_unsupported(&self, kind: u16) -> bool {
        let kinds = || self.env().operation_log.successes(ALL_TIME).map(|row| row.kind);
        kinds().all(|other| other != kind) && kinds().min() != kinds().max()
    }

    /// Whether only some operations fail, under a fault that never ended. They may depend on its
    /// target, so they can be judged only once it has healed.
    pub(super) fn awaits_healing(&self, stall: Option<&Stall>) -> bool {
        stall.is_some_and(|stall| stall.is_partial)
            && self.starved().is_none()
            && self.env().bands.iter().any(|band| band.to_ns.is_none())
    }

    /// Names a server that is down. Even with a quorum, some keys or clients may depend on it.
    fn node_down(&self) -> Option<String> {
        let clients = &self.env().compiled.clients;
        let is_server = |id: &NodeId| clients[id.index()] == 0 || !clients.contains(&0);
        let down = self.all().into_iter().filter(is_server).find(|id| !self.node(*id).is_up())?;
        Some(format!(": {} is down", self.env().name(down)))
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

    /// A wait that is no sign of a stall: the median latency before the first fault, with a margin.
    fn ordinary_wait(&self) -> Span {
        let first_fault = self.env().bands.first().map_or(ALL_TIME.1, |band| SimTime(band.from_ns));
        let mut latencies = self.env().operation_log.latencies((SimTime::ZERO, first_fault));
        latencies.sort_unstable();
        let median =
            nearest_rank(&latencies, 2).filter(|_| latencies.len() >= FAILURES).unwrap_or(0);
        DEADLINE.min(Span(median.saturating_add(median / 2)))
    }

    /// Checks the operations that are pending at the end.
    fn waiting(&self) -> Option<Stall> {
        let env = self.env();
        let mut open = env.operation_log.open();
        let waiting_since = open.next()?.called;
        let (last_success, _) = env.operation_log.last_successes();
        let since = waiting_since.max(last_success);
        if env.now.since(since) < UNANSWERED || env.now.since(since) < self.ordinary_wait() {
            return None;
        }
        // Earlier operations of the same outage may have timed out, so the outage can begin before
        // the oldest pending call.
        let outage =
            env.operation_log.rows.iter().rev().take_while(|row| row.called >= last_success);
        let began = outage.last().map_or(since, |first| first.called.min(since));
        let what = format!("{} and none succeeded since {began}", pending(open.count() + 1));
        Some(self.stalled(what, (since, env.now), DEADLINE.max(self.recovery_time())))
    }

    /// Checks the operations that were called after the last success and failed or timed out.
    fn failing(&self) -> Option<Stall> {
        let env = self.env();
        let (last_success, any_success) = env.operation_log.last_successes();
        let rows = env.operation_log.rows.iter().rev().take_while(|row| row.called >= last_success);
        let failed: Vec<&Row> = rows.filter(|row| row.has_failed()).collect();
        let (last, first) = (failed.first()?, failed.last()?);
        // If any operation has succeeded, measure only up to the last failed call, not up to its
        // timeout. One final burst of timeouts does not show that the service has stopped.
        let until = if any_success.is_some() { last.called } else { last.ended };
        let since = first.called;
        let is_hopeless = || env.now.since(since) >= DEADLINE && self.missing_quorum(&[]).is_some();
        if failed.len() < FAILURES || (until.since(since) < UNANSWERED && !is_hopeless()) {
            return None;
        }
        let count = failed.len();
        let what =
            format!("{count} operations failed or timed out and none succeeded since {since}");
        if failed.iter().all(|row| !self.node(row.client).is_up()) {
            let reason =
                self.missing_quorum(&[]).unwrap_or_else(|| "their clients are down".into());
            let progress = Progress::Excused(format!("{what}: {reason}"));
            return Some(Stall { progress, since, is_partial: false });
        }
        // After a fault, the protocol's own timeouts decide how long recovery takes.
        let recovery = if env.fault_log.is_empty() { Span::ZERO } else { self.recovery_time() };
        Some(self.stalled(what, (since, until), DEADLINE.max(recovery)))
    }

    /// How long recovery may take. Streams back off for minutes, which would leave most runs without
    /// a verdict, so [`Self::stalled`] counts from their last retransmission instead.
    fn recovery_time(&self) -> Span {
        if self.streams().is_some() { self.checker().longest_wait() } else { self.longest_wait() }
    }

    fn streams(&self) -> Option<&Transport> {
        self.env().transport.as_deref().filter(|transport| transport.has_streams)
    }

    /// When the last fault ended, and the messages that it delayed no longer blocked a FIFO link.
    fn calm_since(&self) -> SimTime {
        self.env().last_fault_end.max(self.env().network.blocked_until)
    }

    fn stalled(&self, what: String, (from, to): (SimTime, SimTime), deadline: Span) -> Stall {
        let env = self.env();
        let backoff = self.streams().map_or(SimTime::ZERO, |it| it.last_backoff(env.now));
        let observed = Span(to.0.saturating_sub(from.max(self.calm_since()).max(backoff).0));
        let progress = match self.reason_to_wait() {
            Some(reason) => Progress::Excused(what + &reason),
            None if observed < deadline => Progress::TooEarly(format!(
                "{what}; this was observed for {observed} without faults, and a verdict needs \
                 {deadline}"
            )),
            None => Progress::Stuck(what),
        };
        Stall { progress, since: from, is_partial: false }
    }

    /// Describes a missing quorum or an active fault that explains a stall.
    fn reason_to_wait(&self) -> Option<String> {
        let quorum = self.missing_quorum(&[]).map(|quorum| format!(": {quorum}"));
        quorum.or_else(|| Some(format!(", while a fault is active: {}", self.active_fault()?)))
    }

    /// Looks for starved operations: those that are still pending although much later calls have
    /// succeeded, and that have waited at least twice as long as the slowest success.
    fn starved(&self) -> Option<Stall> {
        let env = self.env();
        let since = |row: &Row| row.called.max(self.calm_since());
        let last_called_success = env.operation_log.last_successes().1?;
        let overtaken = |lead: Span| {
            let open = env.operation_log.open();
            let old = open.take_while(move |row| since(row).after(lead) <= last_called_success);
            old.filter(|row| self.has_running_client(row))
        };
        let suspicious = DEADLINE.max(self.recovery_time());
        let first = overtaken(suspicious).next()?;
        let successes = env.operation_log.successes((self.calm_since(), ALL_TIME.1));
        let slowest = successes.map(|row| row.ended.since(since(row))).max().unwrap_or_default();
        if env.now.since(since(first)) < Span(slowest.0.saturating_mul(2)) {
            return None;
        }
        let waiting = |lead| {
            format!(
                "{}, the oldest on {} since {}, although operations called more than {lead} later \
                 succeeded",
                pending(overtaken(lead).count()),
                env.name(first.client),
                first.called
            )
        };
        // A stream's retransmissions delay an operation only until the last of them.
        let backoff = self.streams().map(|it| it.last_backoff(env.now).max(since(first)));
        let lead = OVERTAKEN.max(self.longest_wait());
        let lead = backoff.map_or(lead, |at| {
            lead.min(at.after(OVERTAKEN.max(self.recovery_time())).since(since(first)))
        });
        let progress = match (overtaken(lead).next(), self.reason_to_wait()) {
            (None, _) => {
                Progress::TooEarly(format!("{}; a verdict needs {lead}", waiting(suspicious)))
            }
            (_, Some(reason)) => Progress::Excused(waiting(lead) + &reason),
            (_, None) => Progress::Stuck(waiting(lead)),
        };
        Some(Stall { progress, since: first.called, is_partial: true })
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
