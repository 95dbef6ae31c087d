//! A DataNode's limited bandwidth: messages wait until their data has been read or written.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use crate::hadoop::bugs::Bug;
use crate::hadoop::{Fx, Message, Timer};

/// Transfers further back in the queue report no progress, and can time out.
const MAX_STREAMS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Disk {
    busy_until: LocalTime,
    throttled_until: LocalTime,
    /// Sorted by send time.
    waiting: VecDeque<(LocalTime, NodeId, Message)>,
    is_streaming: bool,
}

fn extend(until: &mut LocalTime, nanos: u64, fx: &Fx<'_>) -> LocalTime {
    *until = LocalTime(fx.now().max(*until).0.saturating_add(nanos));
    *until
}

impl Disk {
    /// Queues a read or write, and returns its completion time.
    pub(crate) fn reserve(&mut self, bytes: u64, fx: &Fx<'_>) -> LocalTime {
        extend(&mut self.busy_until, bytes * 1000 / u64::from(fx.config().disk_rate), fx)
    }

    /// Like `reserve`, under the re-replication throttle.
    pub(super) fn reserve_throttled(&mut self, bytes: u64, fx: &Fx<'_>) -> LocalTime {
        let nanos = Span::secs(bytes).0.checked_div(fx.config().transfer_rate.into());
        extend(&mut self.throttled_until, nanos.unwrap_or(0), fx).max(self.reserve(bytes, fx))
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

    /// Socket timeouts limit silence, not the duration of a transfer.
    pub(super) fn report_progress(&mut self, fx: &mut Fx<'_>) {
        use Message::{BlockData, MapOutput, PacketAck};
        for (_, to, body) in self.waiting.iter().take(MAX_STREAMS) {
            if let BlockData { op, .. } | PacketAck { op, .. } | MapOutput { attempt: op, .. } =
                body
            {
                fx.send(*to, Message::Streaming(*op));
            }
        }
        self.is_streaming = !self.waiting.is_empty();
        if self.is_streaming {
            fx.arm(Timer::Streaming, fx.config().streaming_interval());
        }
    }

    pub(super) fn send_due(&mut self, fx: &mut Fx<'_>) {
        let due = self.waiting.partition_point(|(at, ..)| *at <= fx.now());
        for (_, to, body) in self.waiting.drain(..due) {
            mutant!(fx, Bug::PacketAckedBeforeSync, fx.send_synced(to, body), fx.send(to, body));
        }
        if let Some((at, ..)) = self.waiting.front() {
            fx.arm(Timer::Disk, at.since(fx.now()));
        }
    }

    pub(super) fn queue_length(&self) -> usize {
        self.waiting.len()
    }
}
