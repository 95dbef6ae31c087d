//! A DataNode stores replicas, relays write pipelines and reports to every NameNode.

use rehearsal_sim::authoring::disk::restore;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId, Survivor};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::disk::Disk;
use super::placement::Layout;
use super::{Block, BlockId, PACKETS, Packet, Version};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::secs;
use crate::hadoop::{Event, Fx, Hadoop, Message, Record, Timer, plot_transfer};

/// A forwarded packet that awaits its acknowledgement.
#[derive(Debug)]
struct Relay {
    op: u64,
    block: Block,
    upstream: NodeId,
    downstream: NodeId,
    written: LocalTime,
    timeout: Span,
}

#[derive(Debug)]
pub(crate) struct DataNode {
    pub(crate) disk: Disk,
    /// `None` if the disk has lost its initial replicas.
    initial: Option<Layout>,
    /// Changes since the start. A deleted replica has no packets, and keeps its stamp as a fence.
    replicas: SortedMap<BlockId, Block>,
    relays: Vec<Relay>,
    namenodes: Vec<NodeId>,
    /// Counts incremental reports, so that a NameNode can detect a lost one.
    version: Version,
}

impl DataNode {
    pub(crate) fn new(
        disk: &[Survivor<Record>],
        layout: Layout,
        namenodes: Vec<NodeId>,
        fx: &mut Fx<'_>,
    ) -> DataNode {
        let mut records = restore(disk, fx).unwrap_or_default();
        if fx.incarnation() == 0 {
            fx.append(Record::Input);
            records.push(&Record::Input);
        } else if records.is_empty() {
            fx.truncate(0);
            fx.note(Event::VolumeFailed);
            fx.count("volume_failures", 1);
        }
        let initial = matches!(records.first(), Some(Record::Input)).then_some(layout);
        let mut replicas = SortedMap::new();
        for record in records {
            if let Record::Replica(replica) = record {
                replicas.insert(replica.id, *replica);
            }
        }
        replicas.values().for_each(|replica| fx.note(Event::ReplicaStored(*replica)));
        fx.arm(Timer::Heartbeat, Span::ZERO..secs(fx.config().heartbeat_s));
        let version = (fx.incarnation(), 0);
        DataNode {
            disk: Disk::default(),
            initial,
            replicas,
            relays: Vec::new(),
            namenodes,
            version,
        }
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        match *input {
            Input::Message { from, ref body } => self.receive(from, body, fx),
            Input::Timer(Timer::Heartbeat) => {
                self.namenodes.iter().for_each(|to| fx.send(*to, Message::Heartbeat(self.version)));
                fx.arm(Timer::Heartbeat, secs(fx.config().heartbeat_s));
            }
            Input::Timer(Timer::Disk) => self.disk.send_due(fx),
            Input::Timer(Timer::Streaming) => self.disk.report_progress(fx),
            Input::Timer(Timer::DownstreamAck(op)) | Input::Refused { quote: op, .. } => {
                if let Some(relay) = self.relays.iter().find(|relay| relay.op == op) {
                    self.acknowledge(relay.downstream, relay.block, Some(relay.downstream), fx);
                }
            }
            _ => {}
        }
    }

    fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        match *message {
            Message::Packet(ref packet) => self.write(from, packet, fx),
            Message::PacketAck { block, failed, .. } => self.acknowledge(from, block, failed, fx),
            Message::Streaming(op) => {
                if let Some(relay) = self.relays.iter().find(|r| (r.op, r.downstream) == (op, from))
                {
                    fx.arm(Timer::DownstreamAck(op), relay.timeout);
                    fx.send(relay.upstream, Message::Streaming(op));
                }
            }
            Message::ReadBlock { op, block } => {
                let replica = self.current(block, fx);
                let read = self.disk.reserve(replica.map_or(0, Block::size), fx);
                self.disk.send_at(read, from, Message::BlockData { op, replica }, fx);
            }
            Message::Replicate { block, target } => {
                if let Some(replica) = self.current(block, fx) {
                    let read = self.disk.reserve_throttled(replica.size(), fx);
                    self.disk.send_at(read, target, Message::Transfer(replica), fx);
                }
            }
            Message::Transfer(block) => {
                let written = self.disk.reserve(block.size(), fx);
                self.disk.send_at(written, fx.me(), Message::TransferWritten(block), fx);
            }
            Message::TransferWritten(block) => {
                self.store(block, fx);
                self.report(block, fx);
                fx.count("blocks_replicated", 1);
                plot_transfer("repair", block.size(), fx);
            }
            Message::Invalidate { replica, block } => {
                if self.replica(block.id, fx) == replica {
                    self.store(Block { packets: 0, ..block }, fx);
                    fx.note_synced(Event::ReplicaDeleted(block));
                    fx.count("replicas_deleted", 1);
                }
                self.report(self.replica(block.id, fx), fx);
            }
            Message::RecoverBlock(block) if block.stamp >= self.replica(block.id, fx).stamp => {
                let fenced = Block { packets: self.replica(block.id, fx).packets, ..block };
                self.store(fenced, fx);
                self.report(fenced, fx);
                fx.send_synced(from, Message::ReplicaFenced(fenced));
            }
            Message::RequestReport => {
                let input = fx.config().input_blocks;
                let ids = (0..input).chain(self.replicas.keys().copied().filter(|id| *id >= input));
                let all = ids.map(|id| self.replica(id, fx)).filter(|replica| replica.packets > 0);
                fx.send_synced(from, Message::BlockReport(self.version, all.collect()));
            }
            _ => {}
        }
    }

    /// This node's replica, which is empty if it has none.
    fn replica(&self, id: BlockId, fx: &Fx<'_>) -> Block {
        match (self.replicas.get(&id), &self.initial) {
            (Some(replica), _) => *replica,
            (None, Some(layout)) if layout.input(id).contains(&fx.me()) => Block::input(id, fx),
            (None, _) => Block { id, stamp: 0, packets: 0, bytes: 0 },
        }
    }

    fn current(&self, block: Block, fx: &Fx<'_>) -> Option<Block> {
        Some(self.replica(block.id, fx)).filter(|replica| replica.is_replica_of(block, fx))
    }

    fn store(&mut self, replica: Block, fx: &mut Fx<'_>) {
        self.replicas.insert(replica.id, replica);
        fx.append(Record::Replica(replica));
        fx.note_synced(Event::ReplicaStored(replica));
    }

    fn report(&mut self, replica: Block, fx: &mut Fx<'_>) {
        self.version.1 += 1;
        for namenode in &self.namenodes {
            fx.send_synced(*namenode, Message::IncrementalReport(self.version, replica));
        }
    }

    /// Writes a packet while forwarding it.
    fn write(&mut self, upstream: NodeId, packet: &Packet, fx: &mut Fx<'_>) {
        let Packet { op, block, .. } = *packet;
        let old = self.replica(block.id, fx);
        let is_fenced = mutant!(fx, Bug::PacketStampNotChecked, block.stamp < old.stamp, false);
        if is_fenced || block.packets > old.packets + 1 {
            return fx.send(upstream, Message::PacketAck { op, block, failed: Some(fx.me()) });
        }
        if block.stamp == old.stamp && block.packets <= old.packets {
            return; // A duplicate.
        }
        self.store(block, fx);
        if block.packets == PACKETS {
            self.report(block, fx);
        }
        let written = self.disk.reserve((block.bytes / PACKETS).into(), fx);
        if let Some((&downstream, rest)) = packet.downstream.split_first() {
            fx.send(downstream, Message::Packet(Packet { op, block, downstream: rest.to_vec() }));
            let timeout = fx.config().pipeline_timeout(packet.downstream.len());
            fx.arm(Timer::DownstreamAck(op), timeout);
            self.relays.retain(|relay| relay.op != op);
            self.relays.push(Relay { op, block, upstream, downstream, written, timeout });
        } else {
            self.disk.send_at(
                written,
                upstream,
                Message::PacketAck { op, block, failed: None },
                fx,
            );
        }
    }

    fn acknowledge(&mut self, from: NodeId, block: Block, failed: Option<NodeId>, fx: &mut Fx<'_>) {
        let awaits = |relay: &Relay| relay.block == block && relay.downstream == from;
        let Some(at) = self.relays.iter().position(awaits) else { return };
        let Relay { op, upstream, written, .. } = self.relays.swap_remove(at);
        fx.disarm(Timer::DownstreamAck(op));
        // A failure does not wait for the disk, or the upstream node could time out and drop this one.
        let due = if failed.is_some() { fx.now() } else { written };
        self.disk.send_at(due, upstream, Message::PacketAck { op, block, failed }, fx);
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("new replicas", self.replicas.values().filter(|r| r.packets > 0).count());
        view.queue("disk", self.disk.queue_length(), None);
    }
}
