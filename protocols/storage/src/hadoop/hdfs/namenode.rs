//! A NameNode serves clients and recovers expired leases while it is active.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId, Standing};
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::block_manager::BlockManager;
use super::edit_log::EditLog;
use super::namespace::{Edit, Namespace};
use super::placement::Layout;
use super::{Block, BlockId, Request, Response};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::{millis, secs};
use crate::hadoop::{Fx, Hadoop, Message, Role, Timer};

#[derive(Debug)]
pub(crate) struct NameNode {
    log: EditLog,
    namespace: Namespace,
    blocks: BlockManager,
    /// After a restart, the earliest time to leave safe mode, in which nothing is modified.
    safe_mode: Option<LocalTime>,
}

impl NameNode {
    pub(crate) fn new(layout: Layout, fx: &mut Fx<'_>) -> NameNode {
        fx.arm(Timer::Redundancy, secs(fx.config().redundancy_s));
        NameNode {
            log: EditLog::new(fx),
            namespace: Namespace::default(),
            blocks: BlockManager::new(layout, fx),
            safe_mode: (fx.incarnation() > 0).then(|| fx.now() + millis(fx.config().safe_mode_ms)),
        }
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        let was_active = self.log.is_active();
        match input {
            Input::Message { from, body } if fx.role_of(*from) == Role::JournalNode => {
                self.log.receive(*from, body, fx);
                if self.log.is_active() && !was_active {
                    self.namespace = Namespace::load(&self.log.edits, fx);
                    self.blocks.needs_scan = true;
                    self.monitor(fx);
                }
            }
            Input::Message { from, body } => self.receive(*from, body, fx),
            Input::Timer(Timer::Journal) => self.log.tick(fx),
            Input::Timer(Timer::DeadNodes) => self.blocks.expire(was_active, fx),
            Input::Timer(Timer::Redundancy) => {
                fx.arm(Timer::Redundancy, secs(fx.config().redundancy_s));
                if was_active {
                    self.monitor(fx);
                }
            }
            _ => {}
        }
    }

    fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        match *message {
            Message::Request { op, .. } if !self.log.is_active() => {
                fx.send(from, Message::Response { op, response: Response::Standby });
            }
            Message::Request { op, ref request } => {
                let response = self.serve(from, op, request, fx);
                match response {
                    // Reads bypass the journal, so fencing does not stop them.
                    Response::Located { .. } => fx.send(from, Message::Response { op, response }),
                    _ => self.log.send(from, Message::Response { op, response }, fx),
                }
            }
            Message::RenewLease(id) => {
                if let Some(lease) = self.namespace.lease(id) {
                    lease.renewed = fx.now();
                }
            }
            Message::ReplicaFenced(replica) => {
                if let Some(lease) = self.namespace.lease(replica.id)
                    && let Some(fenced) = &mut lease.recovery
                {
                    fenced.push((from, replica.packets));
                }
            }
            Message::GetSplits if self.log.is_active() && self.safe_mode.is_none() => {
                let input = &self.namespace.blocks[..fx.config().input_blocks as usize];
                let splits = input.iter().map(|block| self.blocks.holders(*block, fx).collect());
                fx.send(from, Message::Splits(splits.collect()));
            }
            _ => self.blocks.receive(from, message, fx),
        }
    }

    fn edit(&mut self, edit: Edit, fx: &mut Fx<'_>) {
        self.namespace.apply(edit.clone(), fx.now());
        self.log.append(edit, fx);
        self.blocks.needs_scan = true;
    }

    fn serve(&mut self, client: NodeId, op: u64, request: &Request, fx: &mut Fx<'_>) -> Response {
        match *request {
            Request::LocateFile(file) => {
                self.locate(self.namespace.last_block(file, fx), client, fx)
            }
            Request::LocateInput(id) => self.locate(Some(id), client, fx),
            _ if self.safe_mode.is_some() => Response::RetryLater,
            Request::AddBlock { file, bytes } => match self.namespace.retry_cache.get(&op) {
                Some(id) => self.pipeline(*id),
                None => self.add_block(client, op, file, bytes, fx),
            },
            Request::UpdatePipeline { block, ref failed } => {
                if let Some(lease) = self.namespace.held_lease(block.id)
                    && lease.block.stamp == block.stamp
                {
                    let mut pipeline = lease.pipeline.clone();
                    pipeline.retain(|node| !failed.contains(node));
                    if block.packets == 0 {
                        self.blocks.place(&mut pipeline, None, failed, fx);
                    }
                    if pipeline.is_empty() {
                        return Response::Denied;
                    }
                    self.edit(Edit::UpdatePipeline { id: block.id, pipeline }, fx);
                    fx.count("pipeline_recoveries", 1);
                }
                self.pipeline(block.id)
            }
            Request::Complete(block) => match self.namespace.held_lease(block.id) {
                Some(_) if self.blocks.holders(block, fx).count() == 0 => Response::RetryLater,
                Some(lease) => {
                    self.edit(Edit::Close { file: lease.file, block }, fx);
                    Response::Completed
                }
                None if self.namespace.blocks.get(block.id as usize) == Some(&block) => {
                    Response::Completed
                }
                None => Response::Denied,
            },
        }
    }

    fn locate(&self, id: Option<BlockId>, reader: NodeId, fx: &mut Fx<'_>) -> Response {
        let block = id.map(|id| self.namespace.blocks[id as usize]);
        let nodes = block.map_or(Vec::new(), |block| self.blocks.nearest(block, reader, fx));
        if block.is_some() && nodes.is_empty() && self.safe_mode.is_some() {
            return Response::RetryLater;
        }
        Response::Located { epoch: self.log.epoch, block, nodes }
    }

    fn pipeline(&self, id: BlockId) -> Response {
        let lease = self.namespace.held_lease(id);
        lease.map_or(Response::Denied, |lease| {
            Response::Pipeline(lease.block, lease.pipeline.clone())
        })
    }

    fn add_block(
        &mut self,
        client: NodeId,
        op: u64,
        file: u64,
        bytes: u32,
        fx: &mut Fx<'_>,
    ) -> Response {
        let lease = self.namespace.leases.iter().find(|lease| lease.file == file);
        if let Some(lease) = mutant!(fx, Bug::FileLeaseNotChecked, lease, None) {
            if lease.recovery.is_none() {
                if fx.now().since(lease.renewed) < fx.config().lease_soft_limit() {
                    fx.count("lease_conflicts", 1);
                    return Response::Denied;
                }
                self.edit(Edit::RevokeLease(lease.block.id), fx);
            }
            return Response::RetryLater;
        }
        let mut pipeline = Vec::new();
        self.blocks.place(&mut pipeline, Some(client), &[], fx);
        if pipeline.is_empty() {
            return Response::RetryLater;
        }
        let id = self.namespace.blocks.last().map_or(0, |last| last.id + 1);
        let block = Block { id, stamp: 1, packets: 0, bytes };
        self.edit(Edit::AddBlock { op, file, block, pipeline }, fx);
        self.pipeline(id)
    }

    fn monitor(&mut self, fx: &mut Fx<'_>) {
        if let Some(earliest) = self.safe_mode {
            let all = || self.namespace.complete_blocks();
            let missing =
                all().filter(|block| self.blocks.holders(*block, fx).count() == 0).count();
            if fx.now() < earliest {
                return;
            }
            // `dfs.namenode.safemode.threshold-pct` is 0.999.
            if missing * 1000 > all().count() {
                return fx.gauge("missing_blocks", missing as i64);
            }
            self.safe_mode = None;
        }
        self.recover_leases(fx);
        self.blocks.repair(&self.namespace, &mut self.log, fx);
    }

    /// Revokes expired leases, fences their replicas, and closes each block at the shortest of them.
    fn recover_leases(&mut self, fx: &mut Fx<'_>) {
        let mut edits = Vec::new();
        for lease in &self.namespace.leases {
            let Some(fenced) = &lease.recovery else {
                if fx.now().since(lease.renewed) >= secs(fx.config().lease_hard_limit_s) {
                    edits.push(Edit::RevokeLease(lease.block.id));
                }
                continue;
            };
            // An empty replica may be on a replaced disk, so it is decisive only if all are empty.
            let shortest = fenced.iter().map(|(_, packets)| *packets).filter(|n| *n > 0).min();
            let all_replied = lease.pipeline.iter().all(|node| fenced.iter().any(|f| f.0 == *node));
            if let Some(packets) = shortest.or(all_replied.then_some(0)) {
                edits.push(Edit::Close {
                    file: lease.file,
                    block: Block { packets, ..lease.block },
                });
                fx.count("lease_recoveries", 1);
            } else {
                for node in &lease.pipeline {
                    self.log.send(*node, Message::RecoverBlock(lease.block), fx);
                }
            }
        }
        edits.into_iter().for_each(|edit| self.edit(edit, fx));
    }

    pub(crate) fn status(&self) -> Standing {
        match (self.log.is_active(), self.safe_mode) {
            (false, _) => Standing { rank: "standby", epoch: 0 },
            (true, Some(_)) => Standing { rank: "safe-mode", epoch: self.log.epoch },
            (true, None) => Standing { rank: "active", epoch: self.log.epoch },
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("live DataNodes", self.blocks.live_nodes());
        if self.log.is_active() {
            view.field("blocks", self.namespace.blocks.len());
            view.field("leases", self.namespace.leases.len());
        }
    }
}
