//! The part of a subtask before the shuffle: the Kafka source and the stateless operators.

use std::collections::VecDeque;

use rehearsal_protocols_messaging::kafka::{Offsets, Polled, TopicPartition};
use rehearsal_protocols_streaming::windowing::EventTime;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::channel::{EXCLUSIVE_BUFFERS, FLOATING_BUFFERS, MAX_BACKLOG, Output};
use crate::pipeline::Fx;
use crate::pipeline::clients::{Clients, Reader, ingest, next_offset, take_front};
use crate::pipeline::job::{Item, owner};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct SourceState {
    pub(super) offsets: Offsets,
    max_times: SortedMap<TopicPartition, EventTime>,
}

impl SourceState {
    pub(super) fn initial(subtask: usize, fx: &Fx<'_>) -> SourceState {
        let config = fx.config();
        let partitions = config.partitions_of("input").skip(subtask);
        let offsets = partitions.step_by(config.flink.parallelism).map(|id| (id, 0)).collect();
        SourceState { offsets, max_times: SortedMap::new() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct KafkaSource {
    pub(super) reader: Reader,
    state: SourceState,
    fetched: VecDeque<Polled>,
    watermark: Option<EventTime>,
    /// One channel for each subtask of the region.
    pub(super) outputs: Vec<Output>,
}

impl KafkaSource {
    pub(super) fn restore(
        state: SourceState,
        unsent: &[Item],
        outputs: Vec<Output>,
        clients: &mut Clients,
        fx: &mut Fx<'_>,
    ) -> KafkaSource {
        let reader = clients.read_from(&state.offsets, fx);
        let mut source =
            KafkaSource { reader, state, fetched: VecDeque::new(), watermark: None, outputs };
        source.emit(unsent, fx);
        source
    }

    fn emit(&mut self, items: &[Item], fx: &Fx<'_>) {
        let (config, count) = (fx.config(), self.outputs.len());
        let timeout = if config.job.count { config.flink.buffer_timeout } else { Span::ZERO };
        for item in items {
            self.outputs[owner(item, count)].push(*item, timeout, fx);
        }
    }

    /// The number of input records that the source may emit before it calls this again; 0 under
    /// backpressure.
    fn room(&self, fx: &Fx<'_>) -> usize {
        let job = &fx.config().job;
        let backlogs = || self.outputs.iter().map(|output| output.backlog(fx));
        if !job.count && job.cost > Span::ZERO {
            // Chained operators have no buffers between them.
            return usize::from(backlogs().all(|backlog| backlog == 0));
        }
        let pool = EXCLUSIVE_BUFFERS * self.outputs.len() + FLOATING_BUFFERS;
        let free = pool.saturating_sub(backlogs().sum());
        let free = free.min(MAX_BACKLOG.saturating_sub(backlogs().max().unwrap_or(0)));
        if free <= self.outputs.len().min(MAX_BACKLOG - 2) {
            // Emit one record at a time, because the record that opens the last buffer blocks the
            // source.
            return free.min(1);
        }
        let items = self.outputs.iter().map(|output| output.room(fx)).min().unwrap_or(0);
        (items / usize::try_from(job.split).unwrap_or(usize::MAX)).max(1)
    }

    /// Reads from Kafka until the source is backpressured, and sends what it can.
    pub(super) fn advance(&mut self, clients: &mut Clients, fx: &mut Fx<'_>) {
        let job = &fx.config().job;
        loop {
            let room = self.room(fx);
            if room > 0 && self.fetched.is_empty() {
                self.fetched.extend(clients.poll(self.reader, fx));
            }
            let Some(polled) = take_front(&mut self.fetched, room) else { break };
            self.state.offsets.insert(polled.partition, next_offset(&polled));
            let max = self.state.max_times.entry(polled.partition).or_insert(EventTime::MIN);
            max.0 = polled.records().iter().fold(max.0, |max, record| max.max(record.timestamp));
            let items = ingest(&polled, u64::MAX, fx);
            self.emit(&items, fx);
            if !job.count && job.cost > Span::ZERO {
                self.outputs.iter_mut().for_each(Output::finish_buffer);
            }
        }
        self.outputs.iter_mut().for_each(|output| output.flush(fx));
    }

    pub(super) fn tick(&mut self, fx: &mut Fx<'_>) {
        self.outputs.iter_mut().for_each(|output| output.tick(fx));
        let (job, SourceState { offsets, max_times }) = (&fx.config().job, &self.state);
        let times = offsets.keys().map(|id| *max_times.get(id).unwrap_or(&EventTime::MIN));
        let watermark = times.min().unwrap_or(EventTime::MAX).minus(job.max_delay);
        if job.window.is_some() && self.watermark.replace(watermark) != Some(watermark) {
            self.outputs.iter_mut().for_each(|output| output.push_watermark(watermark));
        }
    }

    /// Emits a barrier. Returns the source's state, and the items that the barrier overtakes.
    pub(super) fn snapshot(
        &mut self,
        checkpoint: u64,
        fx: &mut Fx<'_>,
    ) -> (SourceState, Vec<Item>) {
        let unsent = self.outputs.iter_mut().flat_map(|output| output.push_barrier(checkpoint, fx));
        (self.state.clone(), unsent.collect())
    }
}
