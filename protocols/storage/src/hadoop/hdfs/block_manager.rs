//! A NameNode's view of DataNodes and their replicas, and the repair of a block's replication.

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::edit_log::EditLog;
use super::namespace::Namespace;
use super::placement::Layout;
use super::{Block, BlockId, Version, grow, pick_index};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::{millis, secs};
use crate::hadoop::{Event, Fx, Message, Timer};

#[derive(Clone, Debug, Default)]
struct Node {
    is_live: bool,
    last_heartbeat: LocalTime,
    version: Version,
    load: usize,
    /// The transfers from this node that wait for a heartbeat, with their targets.
    queue: Vec<(Block, Vec<NodeId>)>,
}

/// The scheduled copies of a block.
#[derive(Debug)]
struct Pending {
    stamp: u32,
    targets: Vec<NodeId>,
    deadline: LocalTime,
}

#[derive(Debug)]
pub(super) struct BlockManager {
    layout: Layout,
    started: LocalTime,
    nodes: Vec<Node>,
    /// The replicas that live nodes have reported, including stale ones, by block ID.
    replicas: Vec<Vec<(NodeId, Block)>>,
    pending: SortedMap<BlockId, Pending>,
    /// Where the next round of repairs resumes, as a replica count and a block ID.
    bookmark: (usize, BlockId),
    /// Whether the last check found some stale nodes, but no more than half.
    has_few_stale_nodes: bool,
    pub(super) needs_scan: bool,
    degraded_since: Option<LocalTime>,
    /// The blocks without a live replica at the last scan.
    pub(super) missing: usize,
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
    /// At the start of a run, all DataNodes and input replicas are already known. A restarted
    /// NameNode must wait for block reports.
    pub(super) fn new(layout: Layout, fx: &mut Fx<'_>) -> BlockManager {
        let is_live = fx.incarnation() == 0;
        let node = Node { is_live, last_heartbeat: fx.now(), ..Node::default() };
        let initial =
            |id| layout.input(id).iter().map(|node| (*node, Block::input(id, fx))).collect();
        let known = if is_live { fx.config().input_blocks } else { 0 };
        let replicas = Vec::from_iter((0..known).map(initial));
        fx.gauge("copysets", copysets(&replicas) as i64);
        let period = fx.config().dead_check_period();
        fx.arm(Timer::DeadNodes, if is_live { Span::ZERO } else { period }..period);
        let nodes = vec![node; layout.nodes as usize];
        BlockManager {
            layout,
            started: fx.now(),
            nodes,
            replicas,
            pending: SortedMap::new(),
            bookmark: (0, 0),
            has_few_stale_nodes: false,
            needs_scan: true,
            degraded_since: None,
            missing: 0,
        }
    }

    pub(super) fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        let Some(node) = self.nodes.get_mut(from.index()) else { return };
        match *message {
            Message::Heartbeat { version, load, .. } => {
                (node.last_heartbeat, node.load) = (fx.now(), load);
                if !node.is_live {
                    fx.send(from, Message::Register);
                } else if version > node.version {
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
                for replica in replicas {
                    self.update(from, *replica);
                }
            }
            _ => {}
        }
    }

    fn update(&mut self, node: NodeId, replica: Block) {
        let replicas = grow(&mut self.replicas, replica.id);
        replicas.retain(|(holder, _)| *holder != node);
        if let Some(pending) = self.pending.get_mut(&replica.id) {
            pending.targets.retain(|target| *target != node || replica.stamp < pending.stamp);
        }
        replicas.extend((replica.bytes > 0).then_some((node, replica)));
        self.needs_scan = true;
    }

    fn forget(&mut self, node: NodeId) {
        self.replicas
            .iter_mut()
            .for_each(|replicas| replicas.retain(|(holder, _)| *holder != node));
        self.needs_scan = true;
    }

    /// The periodic check that declares silent nodes dead, and counts the stale ones.
    pub(super) fn expire(&mut self, is_active: bool, fx: &mut Fx<'_>) {
        let mut stale = 0;
        for id in (0..self.layout.nodes).map(NodeId) {
            let node = &mut self.nodes[id.index()];
            let silence = fx.now().since(node.last_heartbeat);
            if node.is_live && silence > fx.config().dead_interval() {
                (node.is_live, node.queue) = (false, Vec::new());
                self.forget(id);
                if is_active {
                    fx.emit(Event::DataNodeDead);
                    fx.count("dead_datanodes", 1);
                    fx.gauge("dead_after_ms", (silence.0 / 1_000_000) as i64);
                }
            } else if node.is_live && self.is_stale(id, fx) {
                stale += 1;
            }
        }
        self.has_few_stale_nodes = stale > 0 && 2 * stale <= self.live_nodes();
    }

    /// Answers a heartbeat with as many transfers as the node has room for.
    pub(super) fn dispatch(
        &mut self,
        to: NodeId,
        running: usize,
        log: &mut EditLog,
        fx: &mut Fx<'_>,
    ) {
        let queue = &mut self.nodes[to.index()].queue;
        let count = (fx.config().max_streams as usize).saturating_sub(running).min(queue.len());
        for (block, targets) in queue.drain(..count) {
            log.send(to, Message::Replicate { block, targets }, fx);
        }
    }

    /// Forgets all scheduled repairs, when the NameNode becomes active.
    pub(super) fn reset_repairs(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.queue.clear());
        (self.pending, self.needs_scan) = (SortedMap::new(), true);
    }

    /// Whether every DataNode that is running has had the time to report since the restart.
    pub(super) fn has_waited_for_reports(&self, fx: &Fx<'_>) -> bool {
        let wait = millis(fx.config().safe_mode_ms).max(secs(fx.config().heartbeat_s) * 3);
        fx.now() >= self.started + wait
    }

    /// The time of a live node's last heartbeat.
    pub(super) fn last_heartbeat(&self, node: NodeId) -> Option<LocalTime> {
        let node = &self.nodes[node.index()];
        node.is_live.then_some(node.last_heartbeat)
    }

    pub(super) fn live_nodes(&self) -> usize {
        self.nodes.iter().filter(|node| node.is_live).count()
    }

    pub(super) fn is_stale(&self, node: NodeId, fx: &Fx<'_>) -> bool {
        fx.now().since(self.nodes[node.index()].last_heartbeat) > fx.config().stale_interval()
    }

    /// The live nodes with a current replica.
    pub(super) fn holders(&self, block: Block, fx: &Fx<'_>) -> impl Iterator<Item = NodeId> {
        let replicas = self.replicas.get(block.id as usize).into_iter().flatten();
        replicas.filter(move |(_, replica)| replica.is_replica_of(block, fx)).map(|(node, _)| *node)
    }

    /// Sorts nodes by their distance from the reader, with ties in random order.
    pub(super) fn nearest(
        &self,
        mut nodes: Vec<NodeId>,
        reader: NodeId,
        fx: &mut Fx<'_>,
    ) -> Vec<NodeId> {
        let seed = fx.pick(u64::MAX);
        sort_by(&mut nodes, &|node| mix(seed, node.0.into()));
        sort_by(&mut nodes, &|node| {
            if fx.config().avoid_stale_reads && self.is_stale(node, fx) {
                u64::MAX
            } else {
                u64::from(node != reader) + u64::from(!self.layout.rack(node).contains(&reader.0))
            }
        });
        nodes
    }

    fn max_load(&self, fx: &Fx<'_>) -> Option<f64> {
        let factor = fx.config().considers_load().then(|| fx.config().load_factor)?;
        let total: usize = self.nodes.iter().filter(|n| n.is_live).map(|n| n.load).sum();
        Some(factor * (total as f64 / self.live_nodes() as f64)).filter(|max| *max > 0.0)
    }

    /// Adds live nodes to `chosen`, up to the replication factor. Busy nodes are skipped even if no
    /// other is left, except for the writer's own.
    pub(super) fn place(
        &self,
        chosen: &mut Vec<NodeId>,
        writer: Option<NodeId>,
        excluded: &[NodeId],
        fx: &mut Fx<'_>,
    ) {
        let seed = fx.pick(u64::MAX);
        let max_load = self.max_load(fx);
        let is_usable = |id: NodeId| {
            let node = &self.nodes[id.index()];
            let is_busy = max_load.is_some_and(|max| node.load as f64 > max);
            node.is_live && !excluded.contains(&id) && (!is_busy || writer == Some(id))
        };
        if fx.config().avoid_stale_writes && self.has_few_stale_nodes {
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
        self.pending.retain(|id, pending| {
            let is_current = namespace.blocks[*id as usize].stamp == pending.stamp;
            is_current && !pending.targets.is_empty() && pending.deadline > fx.now()
        });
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
        let under_replicated = queues[1..].iter().map(Vec::len).sum();
        self.needs_scan |= under_replicated > 0;
        for (block, source) in self.choose_work(&queues, fx) {
            self.replicate(block, source, fx);
        }
        self.measure(queues[0].len(), under_replicated, fx);
    }

    /// Examines a limited number of blocks, and continues after them in the next round.
    /// All sources are chosen before any transfer is queued, so one round can exceed their limits.
    fn choose_work(&mut self, queues: &[Vec<Block>], fx: &mut Fx<'_>) -> Vec<(Block, NodeId)> {
        let mut work = Vec::new();
        let mut budget = self.live_nodes() * fx.config().work_multiplier as usize;
        for (count, queue) in queues.iter().enumerate().skip(1) {
            for block in queue {
                let pending = self.pending.get(&block.id).map_or(0, |p| p.targets.len());
                if (count, block.id) < self.bookmark || count + pending >= queues.len() {
                    continue;
                }
                if budget == 0 {
                    self.bookmark = (count, block.id);
                    return work;
                }
                budget -= 1;
                work.extend(self.choose_source(*block, fx).map(|source| (*block, source)));
            }
        }
        self.bookmark = (0, 0);
        work
    }

    fn choose_source(&self, block: Block, fx: &mut Fx<'_>) -> Option<NodeId> {
        let config = fx.config();
        let mut sources = Vec::from_iter(self.holders(block, fx));
        let limit = match sources.len() {
            1 => config.hard_max_streams,
            _ => config.hard_max_streams.min(config.max_streams),
        };
        sources.retain(|node| self.nodes[node.index()].queue.len() < limit as usize);
        (!sources.is_empty()).then(|| sources[pick_index(sources.len(), fx)])
    }

    fn replicate(&mut self, block: Block, source: NodeId, fx: &mut Fx<'_>) {
        let config = fx.config();
        let mut chosen = Vec::from_iter(self.holders(block, fx));
        let holders = chosen.len();
        chosen.extend(self.pending.get(&block.id).iter().flat_map(|pending| &pending.targets));
        let expected = chosen.len();
        self.place(&mut chosen, None, &[], fx);
        if chosen.len() > expected {
            self.nodes[source.index()].queue.push((block, chosen[expected..].to_vec()));
            // A thread looks for expired transfers once per timeout, and at least every 5 minutes.
            let period = secs(config.transfer_timeout_s.min(300));
            let expiry = (fx.now() + secs(config.transfer_timeout_s)).0.next_multiple_of(period.0);
            let (targets, deadline) = (chosen.split_off(holders), LocalTime(expiry));
            self.pending.insert(block.id, Pending { stamp: block.stamp, targets, deadline });
        }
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
            if !kept.contains(&node) && replica.stamp <= block.stamp {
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
            fx.series_max_level(&lane, title, count as u64);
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
