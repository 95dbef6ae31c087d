//! A store serves one part at a time, so all uploads and downloads share its bandwidth.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::Span;

use super::message::{Part, StateMessage};
use super::sizes::{BIT_NANOS, MB, scaled};
use crate::dataflow::options::Options;
use crate::dataflow::{Fx, Timer};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct StoreQueue {
    /// The requested parts, in order of arrival. The first is being served.
    parts: Vec<(NodeId, Part)>,
    /// The served bytes that do not add up to a megabyte of the traffic plot yet.
    unplotted: u64,
}

impl StoreQueue {
    /// Fires when the first part has been served.
    pub(crate) const TIMER: Timer = Timer::Work(0);

    pub(crate) fn on_request(&mut self, worker: NodeId, part: Part, fx: &mut Fx<'_>) {
        if !self.parts.contains(&(worker, part)) {
            self.parts.push((worker, part));
            if self.parts.len() == 1 {
                self.serve(fx);
            }
        }
    }

    pub(crate) fn on_served(&mut self, fx: &mut Fx<'_>) {
        let (worker, part) = self.parts.remove(0);
        let (metric, lane) = if part.is_upload {
            ("state_uploaded_bytes", "uploads")
        } else {
            ("state_downloaded_bytes", "downloads")
        };
        fx.count(metric, part.bytes.into());
        self.unplotted += u64::from(part.bytes);
        fx.series_add(&lane.into(), "Checkpoint storage traffic (MB)", self.unplotted / MB);
        self.unplotted %= MB;
        fx.send(worker, StateMessage::Response(part).into());
        self.serve(fx);
    }

    fn serve(&self, fx: &mut Fx<'_>) {
        if let Some((_, part)) = self.parts.first() {
            let time = scaled(part.bytes.into(), BIT_NANOS, Options::of(fx).store_bits_per_s());
            fx.arm(Self::TIMER, Span(time));
        }
    }
}
