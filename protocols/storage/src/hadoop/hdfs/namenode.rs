//! A NameNode serves clients and recovers expired leases while it is active.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{ConnectionEvent, Input, NodeId, NodeStatus};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::view::View;

use super::block_manager::BlockManager;
use super::edit_log::EditLog;
use super::failover::FailoverController;
use super::namespace::{Edit, Namespace};
use super::placement::Layout;
use super::{Block, LEASE_SOFT_LIMIT, Request, Response, WriteCall, count};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::{millis, secs};
use crate::hadoop::{Fx, Hadoop, Message, Role, Timer};

/// The default of `dfs.namenode.lease-recheck-interval-ms`.
const LEASE_CHECK_INTERVAL: Span = Span::secs(2);
/// The default of `dfs.namenode.safemode.recheck.interval`.
const SAFE_MODE_CHECK_INTERVAL: Span = Span::secs(1);
/// Fewer refusals in a row than this are ordinary contention for a file.
const LASTING_REFUSALS: u32 = 3;

/// After a restart, nothing is modified until the DataNodes have reported their blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SafeMode {
    Loading,
    AwaitingReports,
    Extension(LocalTime),
    Off,
}

#[derive(Debug)]
pub(crate) struct NameNode {
    log: EditLog,
    /// `None` without high availability.
    controller: Option<FailoverController>,
    namespace: Namespace,
    blocks: BlockManager,
    safe_mode: SafeMode,
    /// The calls that wait for a transition to end.
    held: Vec<(NodeId, Message)>,
    /// The calls that failed for lack of each file's lease since a writer last completed it.
    refusals: SortedMap<u64, u32>,
}

impl NameNode {
    pub(crate) fn new(layout: Layout, fx: &mut Fx<'_>) -> NameNode {
        fx.arm(Timer::Redundancy, secs(fx.config().redundancy_s));
        fx.arm(Timer::Leases, Span::ZERO..LEASE_CHECK_INTERVAL);
        let mut log = EditLog::default();
        let controller = if fx.all(Role::NameNode).count() > 1 {
            Some(FailoverController::new(&mut log, fx))
        } else {
            log.take_over(fx);
            None
        };
        let safe_mode = if fx.incarnation() == 0 { SafeMode::Off } else { SafeMode::Loading };
        let (namespace, held, refusals) = Default::default();
        let blocks = BlockManager::new(layout, fx);
        let mut namenode =
            NameNode { log, controller, namespace, blocks, safe_mode, held, refusals };
        namenode.check_safe_mode(fx);
        namenode
    }

    pub(crate) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        let was_active = self.log.is_active();
        if let Some(controller) = &mut self.controller {
            controller.step(input, &mut self.log, fx);
        }
        self.log.step(input, fx);
        if self.log.is_active() && !was_active {
            self.namespace = Namespace::load(&self.log.edits, fx);
            self.blocks.reset_repairs();
            self.refusals = SortedMap::new();
            self.namespace_loaded(fx);
            self.repair(fx);
        }
        match *input {
            Input::Message { from, ref body } => self.receive(from, body, fx),
            Input::Refused { to, .. } => {
                let leases = self.namespace.leases.values_mut();
                leases.filter_map(|lease| lease.recovery.as_mut()).for_each(|r| r.refused(to, fx));
            }
            Input::Timer(Timer::DeadNodes) => {
                fx.arm(Timer::DeadNodes, fx.config().dead_check_period());
                if !self.is_in_safe_mode() {
                    self.blocks.expire(was_active, fx);
                }
            }
            Input::Timer(Timer::Redundancy) => {
                fx.arm(Timer::Redundancy, secs(fx.config().redundancy_s));
                self.repair(fx);
            }
            Input::Timer(Timer::Leases) => {
                fx.arm(Timer::Leases, LEASE_CHECK_INTERVAL);
                self.check_leases(fx);
            }
            Input::Timer(Timer::SafeMode) => self.check_safe_mode(fx),
            _ => {}
        }
        if !self.log.is_in_transition() {
            for (from, call) in std::mem::take(&mut self.held) {
                self.receive(from, &call, fx);
            }
        }
    }

    pub(crate) fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        if let Some(controller) = &mut self.controller {
            controller.connection(peer, event, &mut self.log, fx);
        }
        if event != ConnectionEvent::Established && event != ConnectionEvent::Refused {
            self.log.connection_ended(peer, fx);
        }
    }

    fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        match *message {
            Message::Request { request: Request::TransitionToStandby, .. } => {}
            Message::Request { .. } | Message::RenewLease { .. } if self.log.is_in_transition() => {
                self.held.push((from, message.clone()));
            }
            Message::Request { op, .. } | Message::RenewLease { op, .. }
                if !self.log.is_active() =>
            {
                fx.send(from, Message::Response { op, response: Response::Standby });
            }
            Message::Request { op, ref request } => match self.serve(from, request, fx) {
                // Reads do not wait for the journal, so a fenced NameNode still serves them.
                response @ Response::Located { .. } => {
                    fx.send(from, Message::Response { op, response });
                }
                response => self.log.send(from, Message::Response { op, response }, fx),
            },
            Message::RenewLease { op, holder } => {
                self.namespace.renewals.insert(holder, fx.now());
                fx.send(from, Message::Response { op, response: Response::Done });
            }
            Message::ReplicaFenced(replica) => {
                let leases = self.namespace.leases.values_mut();
                leases
                    .filter_map(|lease| lease.recovery.as_mut())
                    .for_each(|r| r.fenced(from, replica));
                self.close_recovered_files(fx);
            }
            Message::Edits(ref edits) if self.safe_mode == SafeMode::Loading => {
                self.namespace = Namespace::load(edits, fx);
                self.namespace_loaded(fx);
            }
            Message::GetSplits if self.is_writable() => {
                let input = &self.namespace.blocks[..fx.config().input_blocks as usize];
                let splits = input.iter().map(|block| self.blocks.holders(*block, fx).collect());
                fx.send(from, Message::Splits(splits.collect()));
            }
            Message::Heartbeat { transfers, .. } if self.is_writable() => {
                self.blocks.receive(from, message, fx);
                self.blocks.dispatch(from, transfers, &mut self.log, fx);
                for lease in self.namespace.leases.values_mut() {
                    if let (Some(recovery), Some(open)) = (&mut lease.recovery, &lease.open) {
                        recovery.heartbeat(from, open, &self.blocks, &mut self.log, fx);
                    }
                }
            }
            Message::BlockReport(..) if self.safe_mode == SafeMode::AwaitingReports => {
                self.blocks.receive(from, message, fx);
                self.check_safe_mode(fx);
            }
            _ => self.blocks.receive(from, message, fx),
        }
    }

    pub(crate) fn is_in_safe_mode(&self) -> bool {
        self.safe_mode != SafeMode::Off
    }

    fn is_writable(&self) -> bool {
        self.log.is_active() && !self.is_in_safe_mode()
    }

    fn namespace_loaded(&mut self, fx: &mut Fx<'_>) {
        if self.safe_mode == SafeMode::Loading {
            self.safe_mode = SafeMode::AwaitingReports;
            self.check_safe_mode(fx);
        }
    }

    fn check_safe_mode(&mut self, fx: &mut Fx<'_>) {
        if !self.is_in_safe_mode() {
            return;
        }
        fx.arm(Timer::SafeMode, SAFE_MODE_CHECK_INTERVAL);
        let total = self.namespace.complete_blocks().count();
        let reported =
            self.namespace.complete_blocks().filter(|b| self.is_reported(*b, fx)).count();
        // `dfs.namenode.safemode.threshold-pct` is 0.999, and the threshold is rounded down.
        let is_met = reported >= total * 999 / 1000;
        let extension = millis(fx.config().safe_mode_ms);
        match self.safe_mode {
            SafeMode::Loading => {
                fx.all(Role::JournalNode).for_each(|journal| fx.send(journal, Message::TailEdits));
            }
            SafeMode::AwaitingReports if is_met && extension > Span::ZERO => {
                self.safe_mode = SafeMode::Extension(fx.now() + extension);
            }
            SafeMode::Extension(end) if fx.now() < end => {}
            _ if is_met => self.safe_mode = SafeMode::Off,
            _ if self.log.is_active() && self.blocks.has_waited_for_reports(fx) => {
                fx.gauge("missing_blocks", (total - reported) as i64);
            }
            _ => {}
        }
    }

    fn is_reported(&self, block: Block, fx: &Fx<'_>) -> bool {
        self.blocks.holders(block, fx).next().is_some()
    }

    fn repair(&mut self, fx: &mut Fx<'_>) {
        if self.is_writable() {
            self.blocks.repair(&self.namespace, &mut self.log, fx);
        }
    }

    fn edit(&mut self, edit: Edit, fx: &mut Fx<'_>) {
        self.namespace.apply(edit.clone(), fx.now());
        self.log.append(edit);
        self.blocks.needs_scan = true;
    }

    fn serve(&mut self, client: NodeId, request: &Request, fx: &mut Fx<'_>) -> Response {
        match *request {
            Request::LocateFile(file) => {
                let block = self.namespace.last_block(file, fx);
                let response = self.locate(block, client, fx);
                fx.count("files_opened", matches!(response, Response::Located { .. }).into());
                fx.count("empty_files_opened", block.is_none().into());
                response
            }
            Request::LocateBlock(id) => {
                self.locate(self.namespace.blocks.get(id as usize).copied(), client, fx)
            }
            _ if self.is_in_safe_mode() => Response::SafeMode,
            Request::Append { stream, file, holder } => self.open(client, stream, file, holder, fx),
            Request::Write { stream, file, ref call } => match self
                .namespace
                .held_lease(file, stream)
            {
                Some(lease) => self.write(client, file, lease.open.clone(), call, fx),
                None if self.namespace.retry_cache.get(&stream) == Some(&true) => Response::Done,
                None => self.refuse(file),
            },
            Request::TransitionToStandby => Response::Failed,
        }
    }

    fn refuse(&mut self, file: u64) -> Response {
        *self.refusals.entry(file).or_default() += 1;
        Response::Failed
    }

    fn locate(&self, block: Option<Block>, reader: NodeId, fx: &mut Fx<'_>) -> Response {
        let nodes = block.map_or(Vec::new(), |block| match self.namespace.pipeline(block.id) {
            Some(pipeline) => pipeline.to_vec(),
            None => self.blocks.holders(block, fx).collect(),
        });
        if block.is_some() && nodes.is_empty() && self.is_in_safe_mode() {
            return Response::SafeMode;
        }
        let nodes = self.blocks.nearest(nodes, reader, fx);
        Response::Located { epoch: self.log.epoch, block, nodes }
    }

    fn open(
        &mut self,
        client: NodeId,
        stream: u64,
        file: u64,
        holder: u64,
        fx: &mut Fx<'_>,
    ) -> Response {
        if self.namespace.retry_cache.contains_key(&stream) {
            let lease = self.namespace.held_lease(file, stream);
            return lease.map_or(Response::Failed, |lease| Response::Opened(lease.open.clone()));
        }
        if let Some(lease) =
            mutant!(fx, Bug::FileLeaseNotChecked, self.namespace.leases.get(&file), None)
        {
            // A client cannot recover its own lease in this way, even after its stream has failed.
            if lease.holder != holder && self.has_expired(file, LEASE_SOFT_LIMIT, fx) {
                self.revoke(file, fx);
            }
            if self.namespace.leases.contains_key(&file) {
                fx.count("lease_conflicts", 1);
                return self.refuse(file);
            }
        }
        let last = self.namespace.last_block(file, fx);
        if last.is_some_and(|block| !self.is_reported(block, fx)) {
            return Response::Failed;
        }
        self.edit(Edit::Open { stream, file, holder }, fx);
        fx.count("leases_granted", 1);
        let config = fx.config();
        let partial = last.filter(|block| block.bytes < config.block_size && !config.new_block);
        Response::Opened(partial.map(|block| {
            let nodes = self.blocks.nearest(self.blocks.holders(block, fx).collect(), client, fx);
            self.edit(Edit::SetPipeline { file, block, nodes: nodes.clone() }, fx);
            (block, nodes)
        }))
    }

    /// Serves a call from the holder of a lease. Calls are idempotent, so retries are safe.
    fn write(
        &mut self,
        client: NodeId,
        file: u64,
        mut open: Option<(Block, Vec<NodeId>)>,
        call: &WriteCall,
        fx: &mut Fx<'_>,
    ) -> Response {
        if let WriteCall::AddBlock { previous: Some(block), .. } | WriteCall::Complete(Some(block)) =
            *call
            && open.take_if(|(open, _)| open.id == block.id).is_some()
        {
            if block.bytes > 0 && !self.is_reported(block, fx) {
                return Response::NotReplicated;
            }
            self.edit(Edit::Close { file, block }, fx);
        }
        match (call, open) {
            (WriteCall::AddBlock { .. }, Some((block, nodes))) => Response::Pipeline(block, nodes),
            (WriteCall::AddBlock { excluded, .. }, None) => {
                let mut nodes = Vec::new();
                self.blocks.place(&mut nodes, Some(client), excluded, fx);
                if nodes.is_empty() {
                    return Response::Failed;
                }
                let (id, stamp) = (count(&self.namespace.blocks), self.namespace.stamp + 1);
                let block = Block { id, stamp, bytes: 0 };
                self.edit(Edit::SetPipeline { file, block, nodes: nodes.clone() }, fx);
                Response::Pipeline(block, nodes)
            }
            (WriteCall::AddDataNode { nodes, excluded }, _) => {
                let mut chosen = nodes.clone();
                self.blocks.place(&mut chosen, None, excluded, fx);
                Response::DataNode(chosen.get(nodes.len()).copied())
            }
            (WriteCall::NewStamp, _) => {
                self.edit(Edit::NewStamp, fx);
                Response::Stamp(self.namespace.stamp)
            }
            (WriteCall::UpdatePipeline(block, nodes), Some((open, _))) => {
                if block.stamp > open.stamp {
                    self.edit(Edit::SetPipeline { file, block: *block, nodes: nodes.clone() }, fx);
                }
                Response::Done
            }
            (WriteCall::Complete(_), None) => {
                self.edit(Edit::Release(file), fx);
                self.refusals.remove(&file);
                Response::Done
            }
            _ => Response::Failed,
        }
    }

    /// Whether a lease is still held, and was last renewed more than `limit` ago.
    fn has_expired(&self, file: u64, limit: Span, fx: &Fx<'_>) -> bool {
        let lease = self.namespace.leases.get(&file).filter(|lease| lease.recovery.is_none());
        let renewed = lease.and_then(|lease| self.namespace.renewals.get(&lease.holder));
        renewed.is_some_and(|renewed| fx.now().since(*renewed) > limit)
    }

    fn revoke(&mut self, file: u64, fx: &mut Fx<'_>) {
        self.edit(Edit::RevokeLease(file), fx);
        self.close_recovered_files(fx);
    }

    fn check_leases(&mut self, fx: &mut Fx<'_>) {
        if !self.is_writable() {
            return;
        }
        for file in Vec::from_iter(self.namespace.leases.keys().copied()) {
            if self.has_expired(file, secs(fx.config().lease_hard_limit_s), fx) {
                self.edit(Edit::RevokeLease(file), fx);
            }
        }
        self.close_recovered_files(fx);
    }

    /// Closes the files whose recovery has ended, and schedules that of the others.
    fn close_recovered_files(&mut self, fx: &mut Fx<'_>) {
        if !self.is_writable() {
            return;
        }
        let mut edits = Vec::new();
        for (&file, lease) in &mut self.namespace.leases {
            let Some(recovery) = &mut lease.recovery else { continue };
            if let Some((open, pipeline)) = &lease.open {
                let Some(block) = recovery.result(self.namespace.blocks[open.id as usize], fx)
                else {
                    recovery.schedule(pipeline, &self.blocks, fx);
                    continue;
                };
                edits.push(Edit::Close { file, block });
            }
            edits.push(Edit::Release(file));
            fx.count("lease_recoveries", 1);
        }
        for edit in edits {
            self.edit(edit, fx);
        }
        self.log.flush(fx);
    }

    /// Reports the causes of failed operations that still hold. A leaked lease expires once the
    /// workload stops, so a file counts as blocked until an append to it succeeds.
    pub(crate) fn explain_failures(&self, run: &mut Assessment) {
        if !self.log.is_active() {
            return;
        }
        if self.blocks.missing > 0 {
            run.explain_failures(None, "a block had no live replica");
        }
        if self.refusals.values().any(|count| *count >= LASTING_REFUSALS) {
            run.explain_failures(Some("append"), "a writer could not obtain or keep a lease");
        }
    }

    pub(crate) fn status(&self) -> NodeStatus {
        match (self.log.is_active(), self.is_in_safe_mode()) {
            (false, _) => NodeStatus { rank: "standby", epoch: 0 },
            (true, true) => NodeStatus { rank: "safe-mode", epoch: self.log.epoch },
            (true, false) => NodeStatus { rank: "active", epoch: self.log.epoch },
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
