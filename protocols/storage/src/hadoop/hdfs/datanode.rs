//! A DataNode serves reads, copies replicas and sends heartbeats to every NameNode.

use rehearsal_sim::protocol::{Input, NodeId, RecoveredRecord};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::Block;
use super::disk::Disk;
use super::load::Load;
use super::pipeline::{Pipelines, reject};
use super::placement::Layout;
use super::replicas::{Replicas, send_stored};
use crate::hadoop::config::{millis, secs};
use crate::hadoop::{Event, Fx, Hadoop, Message, Record, Timer, plot_transfer};

/// A remote read arrives in at most this many messages, of at least 1 MiB each.
const MAX_MESSAGES_PER_READ: u32 = 16;

/// `dfs.datanode.bp-ready.timeout`: the seconds that a request waits for the node to register.
const REGISTRATION_WAITS: u32 = 20;

/// A copy that its target has not acknowledged.
#[derive(Debug)]
struct Transfer {
    block: Block,
    target: NodeId,
    /// The client and its operation, if the copy is for a pipeline.
    writer: Option<(NodeId, u64)>,
    deadline: LocalTime,
}

#[derive(Debug)]
pub(crate) struct DataNode {
    pub(crate) disk: Disk,
    pub(crate) replicas: Replicas,
    pipelines: Pipelines,
    load: Load,
    transfers: Vec<Transfer>,
    /// The NameNodes that have been sent this process's replicas.
    registered: Vec<NodeId>,
    /// The NameNodes for which a new registration and block report are pending.
    registering: Vec<NodeId>,
    /// The requests that arrived before the first registration, and how often each has waited.
    early: SortedMap<u64, (NodeId, Message, u32)>,
}

impl DataNode {
    pub(crate) fn new(
        disk: &[RecoveredRecord<Record>],
        layout: Layout,
        namenodes: Vec<NodeId>,
        fx: &mut Fx<'_>,
    ) -> DataNode {
        let is_running = fx.incarnation() == 0;
        let latest = if is_running { secs(fx.config().heartbeat_s) } else { Span::ZERO };
        fx.arm(Timer::Heartbeat, Span::ZERO..latest);
        DataNode {
            registered: if is_running { namenodes.clone() } else { Vec::new() },
            disk: Disk::default(),
            replicas: Replicas::new(disk, layout, namenodes, fx),
            pipelines: Pipelines::default(),
            load: Load::default(),
            transfers: Vec::new(),
            registering: Vec::new(),
            early: SortedMap::new(),
        }
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        match *input {
            Input::Message { from, ref body } => self.receive(from, body, fx),
            Input::Timer(Timer::Heartbeat) => {
                self.transfers.retain(|transfer| transfer.deadline > fx.now());
                let heartbeat = self.heartbeat(fx);
                self.replicas.namenodes.iter().for_each(|to| fx.send(*to, heartbeat.clone()));
                fx.arm(Timer::Heartbeat, secs(fx.config().heartbeat_s));
            }
            Input::Timer(Timer::Reconnect(namenode)) => {
                let heartbeat = self.heartbeat(fx);
                fx.send(namenode, heartbeat);
            }
            Input::Timer(Timer::BlockReport(namenode)) => self.report(namenode, fx),
            Input::Timer(Timer::Registration(op)) => self.retry_early_request(op, fx),
            Input::Timer(Timer::Disk) => self.disk.send_due(fx),
            Input::Timer(Timer::Streaming) => self.disk.report_progress(fx),
            Input::Timer(Timer::WriteBack) => self.replicas.write_back(fx),
            Input::Timer(Timer::DownstreamAck(op)) => self.pipelines.time_out(op, fx),
            Input::Refused { to, .. } if self.replicas.namenodes.contains(&to) => {
                fx.arm(Timer::Reconnect(to), millis(fx.config().connect_retry_ms));
            }
            Input::Refused { to, .. } => self.connection_failed(to, fx),
            _ => {}
        }
    }

    pub(crate) fn connection_failed(&mut self, peer: NodeId, fx: &mut Fx<'_>) {
        self.pipelines.connection_failed(peer, fx);
        self.load.close(peer);
        self.end_transfers(peer, None, fx);
    }

    pub(crate) fn is_registered(&self) -> bool {
        !self.registered.is_empty()
    }

    /// Registers again. HDFS does this on another thread, so the block report follows only when the
    /// heartbeat thread next wakes up.
    fn register_again(&mut self, namenode: NodeId, fx: &mut Fx<'_>) {
        if !self.registering.contains(&namenode) {
            self.registering.push(namenode);
            fx.arm(Timer::BlockReport(namenode), secs(fx.config().heartbeat_s));
        }
    }

    fn report(&mut self, namenode: NodeId, fx: &mut Fx<'_>) {
        self.replicas.report_all(namenode, fx);
        self.registering.retain(|other| *other != namenode);
        if !self.registered.contains(&namenode) {
            self.registered.push(namenode);
        }
    }

    /// Retries a request that arrived before the node registered. This happens once a second.
    fn retry_early_request(&mut self, op: u64, fx: &mut Fx<'_>) {
        let Some((from, request, waits)) = self.early.remove(&op) else { return };
        match request {
            _ if self.is_registered() => self.receive(from, &request, fx),
            _ if waits < REGISTRATION_WAITS => {
                self.early.insert(op, (from, request, waits + 1));
                fx.arm(Timer::Registration(op), Span::secs(1));
            }
            Message::WriteBlock { block, .. } => reject(from, op, block, fx.me(), fx),
            Message::TransferBlock { target, .. } => {
                fx.send(from, Message::TransferResult { op, target, is_ok: false });
            }
            _ => fx.send(from, Message::BlockData { op, replica: None, end: 0, bytes: 0 }),
        }
    }

    fn heartbeat(&mut self, fx: &Fx<'_>) -> Message {
        let load = self.load.count(fx) + self.pipelines.threads();
        Message::Heartbeat { version: self.replicas.version, transfers: self.transfers.len(), load }
    }

    fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        match *message {
            Message::ReadBlock { op, .. }
            | Message::WriteBlock { op, .. }
            | Message::TransferBlock { op, .. }
                if !self.is_registered() =>
            {
                self.early.insert(op, (from, message.clone(), 0));
                fx.arm(Timer::Registration(op), Span::secs(1));
            }
            Message::ReadBlock { op, block, offset } => self.read(from, op, block, offset, fx),
            Message::Replicate { block, ref targets } => {
                if self.replicas.current(block, fx).is_some() {
                    let read = self.disk.reserve_transfer(block.bytes.into(), fx);
                    self.transfer(block, targets, None, read, fx);
                }
            }
            Message::TransferBlock { op, block, target } => {
                // Compare lengths only: the writer's generation stamp may be newer than any
                // replica's.
                let replica = self.replicas.get(block.id, fx);
                if replica.bytes < block.bytes {
                    return fx.send(from, Message::TransferResult { op, target, is_ok: false });
                }
                let read = self.disk.reserve(block.bytes.into(), fx);
                let block = Block { stamp: replica.stamp.min(block.stamp), ..block };
                self.transfer(block, &[target], Some((from, op)), read, fx);
            }
            Message::TransferHeader(..) | Message::Transfer(..) | Message::TransferWritten(..) => {
                self.receive_copy(from, message, fx);
            }
            Message::TransferAck(block) => self.end_transfers(from, Some(block), fx),
            Message::Invalidate { replica, block } => {
                if self.replicas.get(block.id, fx) == replica {
                    self.replicas.store(Block { bytes: 0, ..block }, fx);
                    self.replicas.note(Event::ReplicaDeleted(block), fx);
                    fx.count("replicas_deleted", 1);
                }
                self.replicas.report(block.id, fx);
            }
            Message::RecoverBlock(block)
                if block.stamp >= self.replicas.get(block.id, fx).stamp =>
            {
                let fenced = Block { bytes: self.replicas.get(block.id, fx).bytes, ..block };
                self.replicas.store(fenced, fx);
                self.replicas.report(block.id, fx);
                send_stored(from, Message::ReplicaFenced(fenced), fx);
            }
            Message::Register if self.registered.contains(&from) => self.register_again(from, fx),
            Message::Register | Message::RequestReport => self.report(from, fx),
            _ => self.pipelines.receive(from, message, (&mut self.replicas, &mut self.disk), fx),
        }
    }

    fn receive_copy(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        match *message {
            Message::TransferHeader(block, ref targets, limit) => {
                if let Some((next, rest)) = targets.split_first() {
                    fx.send(*next, Message::TransferHeader(block, rest.to_vec(), limit));
                }
                self.load.start_copy(from, block.id, fx.now() + limit);
            }
            Message::Transfer(block, ref targets) => {
                if let Some((next, rest)) = targets.split_first() {
                    fx.send(*next, Message::Transfer(block, rest.to_vec()));
                }
                let written = self.disk.reserve_write(block.bytes.into(), fx);
                self.disk.send_at(written, fx.me(), Message::TransferWritten(block, from), fx);
            }
            Message::TransferWritten(block, source) => {
                self.load.end_copy(source, block.id);
                let old = self.replicas.get(block.id, fx);
                if (old.stamp, old.bytes) < (block.stamp, block.bytes) {
                    self.replicas.store(block, fx);
                    fx.count("blocks_replicated", 1);
                    plot_transfer("repair", block.bytes.into(), fx);
                }
                self.replicas.report(block.id, fx);
                send_stored(source, Message::TransferAck(block), fx);
            }
            _ => {}
        }
    }

    fn read(&mut self, reader: NodeId, op: u64, block: Block, mut end: u32, fx: &mut Fx<'_>) {
        let replica = self.replicas.current(block, fx);
        if replica.is_none() {
            return fx.send(reader, Message::BlockData { op, replica, end, bytes: 0 });
        }
        let mut size = block.bytes;
        if reader != fx.me() {
            size = size.div_ceil(MAX_MESSAGES_PER_READ).max(1 << 20);
            fx.send(reader, Message::Streaming(op));
        }
        while end < block.bytes {
            let bytes = size.min(block.bytes - end);
            end += bytes;
            let read = self.disk.reserve(bytes.into(), fx);
            self.disk.send_at(read, reader, Message::BlockData { op, replica, end, bytes }, fx);
            if end == block.bytes {
                self.load.read(reader, read, fx.now());
            }
        }
    }

    fn transfer(
        &mut self,
        block: Block,
        targets: &[NodeId],
        writer: Option<(NodeId, u64)>,
        read: LocalTime,
        fx: &mut Fx<'_>,
    ) {
        let deadline = read + fx.config().pipeline_timeout(2);
        self.transfers.push(Transfer { block, target: targets[0], writer, deadline });
        let rest = targets[1..].to_vec();
        fx.send(targets[0], Message::TransferHeader(block, rest.clone(), deadline.since(fx.now())));
        self.disk.send_at(read, targets[0], Message::Transfer(block, rest), fx);
    }

    /// Ends the transfer of the block `stored` to `target`. With `None`, the target has failed and
    /// all transfers to it end.
    fn end_transfers(&mut self, target: NodeId, stored: Option<Block>, fx: &mut Fx<'_>) {
        let ends = |t: &mut Transfer| t.target == target && stored.is_none_or(|b| b == t.block);
        for (client, op) in self.transfers.extract_if(.., ends).filter_map(|t| t.writer) {
            fx.send(client, Message::TransferResult { op, target, is_ok: stored.is_some() });
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("new replicas", self.replicas.new_count);
        view.queue("disk", self.disk.queue_length(), None);
    }
}
