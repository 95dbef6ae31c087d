//! A NameNode's view of DataNodes and their replicas, and the repair of a block's replication.

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;

use super::edit_log::EditLog;
use super::namespace::Namespace;
use super::placement::Layout;
use super::{Block, BlockId, Version, grow};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::{millis, secs};
use crate::hadoop::{Event, Fx, Message, Timer};

#[derive(Clone, Debug, Default)]
struct Node {
    is_live: bool,
    last_heartbeat: LocalTime,
    version: Version,
    /// Unconfirmed transfers from this node.
    transfers: Vec<Transfer>,
}

#[derive(Clone, Debug)]
struct Transfer {
    id: BlockId,
    target: NodeId,
    deadline: LocalTime,
}

#[derive(Debug)]
pub(super) struct BlockManager {
    layout: Layout,
    nodes: Vec<Node>,
    /// The replicas that live nodes have reported, including stale ones, by block ID.
    replicas: Vec<Vec<(NodeId, Block)>>,
    pub(super) needs_scan: bool,
    degraded_since: Option<LocalTime>,
    /// The blocks without a live replica at the last scan.
    missing: usize,
}

fn sort_by(nodes: &mut [NodeId], key: &dyn Fn(NodeId) -> u64) {
    nodes.sort_by_key(|node| key(*node));
}

/// The number of distinct sets of nodes whose failure would lose a block.
fn copysets(blocks: &[Vec<(NodeId, Block)>]) -> usize {
    let add = |set: u64, (node, _): &(NodeId, Block)| set ^ mix(0, node.0.into());
    let mut sets = Vec::from_iter(blocks.iter().map(|replicas| replicas.iter().fold(0, add)));
    sets.sort_unstable();
    sets.dedup();
    sets.len()
}

impl BlockManager {
    /// A run starts with a cluster that is already in service. A restart needs block reports.
    pub(super) fn new(layout: Layout, fx: &mut Fx<'_>) -> BlockManager {
        let is_live = fx.incarnation() == 0;
        let node = Node { is_live, last_heartbeat: fx.now(), ..Node::default() };
        let initial =
            |id| layout.input(id).iter().map(|node| (*node, Block::input(id, fx))).collect();
        let known = if is_live { fx.config().input_blocks } else { 0 };
        let replicas = Vec::from_iter((0..known).map(initial));
        fx.gauge("copysets", copysets(&replicas) as i64);
        fx.arm(Timer::DeadNodes, fx.config().dead_interval());
        let nodes = vec![node; layout.nodes as usize];
        BlockManager { layout, nodes, replicas, needs_scan: true, degraded_since: None, missing: 0 }
    }

    pub(super) fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        let Some(node) = self.nodes.get_mut(from.index()) else { return };
        match *message {
            Message::Heartbeat(version) => {
                node.last_heartbeat = fx.now();
                if !node.is_live || version > node.version {
                    fx.send(from, Message::RequestReport);
                }
            }
            Message::IncrementalReport(version, replica)
                if node.is_live && version > node.version =>
            {
                if version == (node.version.0, node.version.1 + 1) {
                    node.version = version;
                    self.update(from, replica);
                } else {
                    fx.send(from, Message::RequestReport);
                }
            }
            Message::BlockReport(version, ref replicas) if version >= node.version => {
                (node.is_live, node.version, node.last_heartbeat) = (true, version, fx.now());
                self.forget(from);
                replicas.iter().for_each(|replica| self.update(from, *replica));
            }
            _ => {}
        }
    }

    fn update(&mut self, node: NodeId, replica: Block) {
        let replicas = grow(&mut self.replicas, replica.id);
        replicas.retain(|(holder, _)| *holder != node);
        for (source, _) in replicas.iter() {
            self.nodes[source.index()].transfers.retain(|t| (t.id, t.target) != (replica.id, node));
        }
        replicas.extend((replica.packets > 0).then_some((node, replica)));
        self.needs_scan = true;
    }

    fn forget(&mut self, node: NodeId) {
        self.replicas
            .iter_mut()
            .for_each(|replicas| replicas.retain(|(holder, _)| *holder != node));
        self.needs_scan = true;
    }

    /// Declares silent nodes dead, and sets the timer for the next possible expiry.
    pub(super) fn expire(&mut self, is_active: bool, fx: &mut Fx<'_>) {
        let limit = fx.config().dead_interval();
        let mut next = limit;
        for id in (0..self.layout.nodes).map(NodeId) {
            let node = &mut self.nodes[id.index()];
            let silence = fx.now().since(node.last_heartbeat);
            if silence < limit {
                next = next.min(limit - silence);
            } else if std::mem::take(&mut node.is_live) {
                self.forget(id);
                self.nodes.iter_mut().for_each(|node| node.transfers.retain(|t| t.target != id));
                if is_active {
                    fx.note(Event::DataNodeDead);
                    fx.count("dead_datanodes", 1);
                    fx.gauge("dead_after_ms", (silence.0 / 1_000_000) as i64);
                }
            }
        }
        fx.arm(Timer::DeadNodes, next);
    }

    pub(super) fn live_nodes(&self) -> usize {
        self.nodes.iter().filter(|node| node.is_live).count()
    }

    fn is_stale(&self, node: NodeId, fx: &Fx<'_>) -> bool {
        fx.now().since(self.nodes[node.index()].last_heartbeat) > millis(fx.config().stale_ms)
    }

    /// The live nodes with a current replica.
    pub(super) fn holders(&self, block: Block, fx: &Fx<'_>) -> impl Iterator<Item = NodeId> {
        let replicas = self.replicas.get(block.id as usize).into_iter().flatten();
        replicas.filter(move |(_, replica)| replica.is_replica_of(block, fx)).map(|(node, _)| *node)
    }

    /// The holders by distance from the reader, with ties in random order.
    pub(super) fn nearest(&self, block: Block, reader: NodeId, fx: &mut Fx<'_>) -> Vec<NodeId> {
        let seed = fx.pick(u64::MAX);
        let mut nodes = Vec::from_iter(self.holders(block, fx));
        sort_by(&mut nodes, &|node| mix(seed, node.0.into()));
        sort_by(
            &mut nodes,
            &|node| match fx.config().avoid_stale_reads && self.is_stale(node, fx) {
                true => u64::MAX,
                false => {
                    u64::from(node != reader)
                        + u64::from(!self.layout.rack(node).contains(&reader.0))
                }
            },
        );
        nodes
    }

    /// Adds live nodes to `chosen`, up to the replication factor.
    pub(super) fn place(
        &self,
        chosen: &mut Vec<NodeId>,
        writer: Option<NodeId>,
        excluded: &[NodeId],
        fx: &mut Fx<'_>,
    ) {
        let seed = fx.pick(u64::MAX);
        let is_usable =
            |node: NodeId| self.nodes[node.index()].is_live && !excluded.contains(&node);
        if fx.config().avoid_stale_writes {
            self.layout.fill(
                chosen,
                writer,
                &|node| is_usable(node) && !self.is_stale(node, fx),
                seed,
            );
        }
        self.layout.fill(chosen, writer, &is_usable, seed);
    }

    /// One round of the redundancy monitor. Blocks with the fewest replicas are copied first.
    pub(super) fn repair(&mut self, namespace: &Namespace, log: &mut EditLog, fx: &mut Fx<'_>) {
        let recent = secs(fx.config().heartbeat_s) * 2;
        if self
            .nodes
            .iter()
            .all(|node| !node.is_live || fx.now().since(node.last_heartbeat) < recent)
        {
            fx.gauge("block_map_current_at_ms", (fx.now().0 / 1_000_000) as i64);
        }
        if !std::mem::take(&mut self.needs_scan) {
            return;
        }
        self.nodes.iter_mut().for_each(|node| node.transfers.retain(|t| t.deadline > fx.now()));
        let wanted = fx.config().replication as usize;
        let mut queues = vec![Vec::new(); wanted];
        for block in namespace.complete_blocks() {
            if let Some(queue) = queues.get_mut(self.holders(block, fx).count()) {
                queue.push(block);
            } else if self.replicas[block.id as usize].len() > wanted {
                self.trim(block, log, fx);
                self.needs_scan = true;
            }
        }
        let mut budget = self.live_nodes() * fx.config().work_multiplier as usize;
        for block in queues[1..].iter().flatten() {
            self.needs_scan = true;
            if budget > 0 && self.replicate(*block, log, fx).is_some() {
                budget -= 1;
            }
        }
        self.measure(queues[0].len(), queues[1..].iter().map(Vec::len).sum(), fx);
    }

    fn replicate(&mut self, block: Block, log: &mut EditLog, fx: &mut Fx<'_>) -> Option<()> {
        let holders = Vec::from_iter(self.holders(block, fx));
        let transfers = |node: &NodeId| &self.nodes[node.index()].transfers;
        let sources =
            holders.iter().filter(|n| transfers(n).len() < fx.config().max_streams as usize);
        let source = *sources.min_by_key(|node| transfers(node).len())?;
        let mut chosen = holders.clone();
        chosen.extend(
            holders.iter().flat_map(transfers).filter(|t| t.id == block.id).map(|t| t.target),
        );
        let expected = chosen.len();
        self.place(&mut chosen, None, &[], fx);
        let target = *chosen.get(expected)?;
        let deadline = fx.now() + secs(fx.config().transfer_timeout_s);
        self.nodes[source.index()].transfers.push(Transfer { id: block.id, target, deadline });
        log.send(source, Message::Replicate { block, target }, fx);
        Some(())
    }

    /// Deletes stale and excess replicas, keeping two racks. Every NameNode ranks the nodes alike
    /// and keeps the first, so commands based on outdated reports cannot delete all replicas.
    fn trim(&self, block: Block, log: &mut EditLog, fx: &mut Fx<'_>) {
        let mut kept = Vec::from_iter(self.holders(block, fx));
        sort_by(&mut kept, &|node| mix(block.id.into(), node.0.into()));
        let rack = self.layout.rack(kept[0]);
        if let Some(remote) = kept.iter().position(|node| !rack.contains(&node.0)) {
            kept[1..=remote].rotate_right(1);
        }
        kept.truncate(mutant!(
            fx,
            Bug::ExcessDeletedEverywhere,
            fx.config().replication as usize,
            0
        ));
        for &(node, replica) in &self.replicas[block.id as usize] {
            if !kept.contains(&node) {
                log.send(node, Message::Invalidate { replica, block }, fx);
            }
        }
    }

    fn measure(&mut self, missing: usize, under_replicated: usize, fx: &mut Fx<'_>) {
        fx.gauge("missing_blocks", missing as i64);
        fx.gauge("under_replicated_blocks", under_replicated as i64);
        let lane = "cluster".into();
        for (title, count) in [
            ("Under-replicated blocks", under_replicated),
            ("Missing blocks", missing),
            ("Dead DataNodes", self.nodes.len() - self.live_nodes()),
        ] {
            fx.max_level_of(&lane, title, count as u64);
        }
        // Losing the last replica also ends under-replication, but is not a repair.
        let has_lost_blocks = missing > std::mem::replace(&mut self.missing, missing);
        let now_ms = (fx.now().0 / 1_000_000) as i64;
        if under_replicated > 0 {
            fx.gauge("under_replicated_at_ms", now_ms);
            self.degraded_since.get_or_insert(fx.now());
        } else if let Some(since) = self.degraded_since.take().filter(|_| !has_lost_blocks) {
            fx.gauge("re_replicated_at_ms", now_ms);
            fx.gauge("re_replication_ms", (fx.now().since(since).0 / 1_000_000) as i64);
        }
    }
}
