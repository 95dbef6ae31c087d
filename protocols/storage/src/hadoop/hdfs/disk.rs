//! A DataNode's limited bandwidth: messages wait until their data has been read or written.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::replicas::send_stored;
use crate::hadoop::bugs::Bug;
use crate::hadoop::{Fx, Message, Timer};

/// The number of queued transfers that report progress. Those further back in the queue can time
/// out.
const MAX_STREAMS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Disk {
    busy_until: LocalTime,
    transfer_throttle: Throttle,
    write_throttle: Throttle,
    /// Sorted by send time.
    waiting: VecDeque<(LocalTime, NodeId, Message)>,
    is_streaming: bool,
}

/// Hadoop's `DataTransferThrottler`, which grants a budget of bytes for each period.
#[derive(Debug, Default)]
struct Throttle {
    /// The start of the period whose budget is being used. It can lie in the future.
    start: LocalTime,
    budget: u64,
}

impl Throttle {
    const PERIOD: Span = Span::millis(500);

    /// Returns the time at which the throttle has let these bytes through.
    fn pass(&mut self, bytes: u64, rate: u32, now: LocalTime) -> LocalTime {
        if rate == 0 {
            return now;
        }
        let per_period = u64::from(rate).div_ceil(2);
        if bytes >= self.budget && now >= self.start + Self::PERIOD * 3 {
            (self.start, self.budget) = (now, per_period);
        }
        let periods = bytes.checked_sub(self.budget).map_or(0, |lack| lack / per_period + 1);
        self.start = LocalTime(self.start.0.saturating_add(Self::PERIOD.0.saturating_mul(periods)));
        self.budget = self.budget + periods * per_period - bytes;
        now.max(self.start)
    }
}

impl Disk {
    /// Queues a read or write, and returns its completion time.
    pub(crate) fn reserve(&mut self, bytes: u64, fx: &Fx<'_>) -> LocalTime {
        let nanos = bytes * 1000 / u64::from(fx.config().disk_rate);
        self.busy_until = LocalTime(fx.now().max(self.busy_until).0.saturating_add(nanos));
        self.busy_until
    }

    /// Like `reserve`, under the throttle for re-replication.
    pub(super) fn reserve_transfer(&mut self, bytes: u64, fx: &Fx<'_>) -> LocalTime {
        let passed = self.transfer_throttle.pass(bytes, fx.config().transfer_rate, fx.now());
        passed.max(self.reserve(bytes, fx))
    }

    /// Like `reserve`, under the throttle for incoming block data.
    pub(super) fn reserve_write(&mut self, bytes: u64, fx: &Fx<'_>) -> LocalTime {
        let passed = self.write_throttle.pass(bytes, fx.config().write_rate, fx.now());
        passed.max(self.reserve(bytes, fx))
    }

    pub(crate) fn send_at(&mut self, at: LocalTime, to: NodeId, body: Message, fx: &mut Fx<'_>) {
        let position = self.waiting.partition_point(|other| other.0 <= at);
        self.waiting.insert(position, (at, to, body));
        self.send_due(fx);
        let interval = fx.config().streaming_interval();
        if at > fx.now() + interval && !std::mem::replace(&mut self.is_streaming, true) {
            fx.arm(Timer::Streaming, interval);
        }
    }

    /// Sends progress messages for queued reads, because socket timeouts limit the time without
    /// data and not the duration of a transfer.
    pub(super) fn report_progress(&mut self, fx: &mut Fx<'_>) {
        let mut streams = Vec::new();
        for (_, to, body) in &self.waiting {
            if let Message::BlockData { op, .. } | Message::MapOutput { attempt: op, .. } = *body
                && streams.len() < MAX_STREAMS
                && streams.last() != Some(&(*to, op))
            {
                streams.push((*to, op));
            }
        }
        for (to, op) in streams {
            fx.send(to, Message::Streaming(op));
        }
        self.is_streaming = !self.waiting.is_empty();
        if self.is_streaming {
            fx.arm(Timer::Streaming, fx.config().streaming_interval());
        }
    }

    pub(super) fn send_due(&mut self, fx: &mut Fx<'_>) {
        let due = self.waiting.partition_point(|(at, ..)| *at <= fx.now());
        for (_, to, body) in self.waiting.drain(..due) {
            mutant!(fx, Bug::PacketAckedBeforeSync, send_stored(to, body, fx), fx.send(to, body));
        }
        if let Some((at, ..)) = self.waiting.front() {
            fx.arm(Timer::Disk, at.since(fx.now()));
        }
    }

    pub(super) fn queue_length(&self) -> usize {
        self.waiting.len()
    }
}
