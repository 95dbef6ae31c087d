//! A DataNode's replicas, on its disk and in its page cache, and their reports to the NameNodes.

use rehearsal_sim::authoring::disk::restore;
use rehearsal_sim::protocol::{NodeId, RecoveredRecord};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::placement::Layout;
use super::{Block, BlockId, Version};
use crate::hadoop::config::Flush;
use crate::hadoop::{Event, Fx, Message, Record, Timer};

/// The time that data stays in the page cache (Linux's `vm.dirty_expire_centisecs`).
const WRITE_BACK_DELAY: Span = Span::secs(30);

/// Sends a message that depends on stored replicas. Only `hsync` makes it wait for the disk.
pub(super) fn send_stored(to: NodeId, message: Message, fx: &mut Fx<'_>) {
    if fx.config().sync == Flush::Hsync {
        fx.send_synced(to, message);
    } else {
        fx.send(to, message);
    }
}

#[derive(Debug)]
pub(crate) struct Replicas {
    /// `None` if the disk has lost its initial replicas.
    initial: Option<Layout>,
    /// Changes since the start. A deleted replica is empty, and keeps its stamp as a fence.
    changed: SortedMap<BlockId, Block>,
    /// The number of replicas in `changed` that are not empty.
    pub(super) new_count: usize,
    /// The changes that are only in the page cache. `None` if writers sync.
    dirty: Option<SortedMap<BlockId, Block>>,
    pub(super) namenodes: Vec<NodeId>,
    /// Counts incremental reports, so that a NameNode can detect a lost one.
    pub(super) version: Version,
}

impl Replicas {
    pub(super) fn new(
        disk: &[RecoveredRecord<Record>],
        layout: Layout,
        namenodes: Vec<NodeId>,
        fx: &mut Fx<'_>,
    ) -> Replicas {
        let mut records = restore(disk, fx).unwrap_or_default();
        let dirty = (fx.config().sync != Flush::Hsync).then(SortedMap::new);
        if fx.incarnation() == 0 {
            fx.append(Record::Input);
            records.push(&Record::Input);
        } else if records.is_empty() {
            fx.truncate(0);
            fx.emit(Event::VolumeFailed);
            fx.count("volume_failures", 1);
        } else if dirty.is_some()
            && !matches!(records.last(), Some(Record::PageCacheKept(n)) if n + 1 == fx.incarnation())
        {
            fx.emit(Event::PageCacheLost);
        }
        let initial = matches!(records.first(), Some(Record::Input)).then_some(layout);
        let mut changed = SortedMap::new();
        for record in records {
            if let Record::Replica(replica) = record {
                changed.insert(replica.id, *replica);
            }
        }
        changed.values().for_each(|replica| fx.emit(Event::ReplicaStored(*replica)));
        let new_count = changed.values().filter(|replica| replica.bytes > 0).count();
        Replicas { initial, changed, new_count, dirty, namenodes, version: (fx.incarnation(), 0) }
    }

    /// This node's replica, which is empty if it has none.
    pub(super) fn get(&self, id: BlockId, fx: &Fx<'_>) -> Block {
        match (self.changed.get(&id), &self.initial) {
            (Some(replica), _) => *replica,
            (None, Some(layout)) if layout.input(id).contains(&fx.me()) => Block::input(id, fx),
            (None, _) => Block { id, ..Block::default() },
        }
    }

    pub(super) fn current(&self, block: Block, fx: &Fx<'_>) -> Option<Block> {
        Some(self.get(block.id, fx)).filter(|replica| replica.is_replica_of(block, fx))
    }

    pub(super) fn store(&mut self, replica: Block, fx: &mut Fx<'_>) {
        let old = self.changed.insert(replica.id, replica);
        self.new_count += usize::from(replica.bytes > 0);
        self.new_count -= usize::from(old.is_some_and(|old| old.bytes > 0));
        match &mut self.dirty {
            None => fx.append(Record::Replica(replica)),
            Some(dirty) => {
                if dirty.is_empty() {
                    fx.arm(Timer::WriteBack, WRITE_BACK_DELAY);
                }
                dirty.insert(replica.id, replica);
            }
        }
        self.note(Event::ReplicaStored(replica), fx);
    }

    /// Emits an event once the last change counts as stored: after the sync with `hsync`, else at
    /// once.
    pub(super) fn note(&self, event: Event, fx: &mut Fx<'_>) {
        if self.dirty.is_some() { fx.emit(event) } else { fx.emit_synced(event) }
    }

    pub(super) fn write_back(&mut self, fx: &mut Fx<'_>) {
        for replica in self.dirty.iter_mut().flat_map(|dirty| std::mem::take(dirty).into_values()) {
            fx.append(Record::Replica(replica));
        }
    }

    pub(crate) fn page_cache(&self) -> Vec<Record> {
        let Some(dirty) = &self.dirty else { return Vec::new() };
        let replicas = dirty.values().map(|replica| Record::Replica(*replica));
        replicas.chain([Record::PageCacheKept(self.version.0)]).collect()
    }

    pub(super) fn report(&mut self, id: BlockId, fx: &mut Fx<'_>) {
        self.version.1 += 1;
        let replica = self.get(id, fx);
        for namenode in &self.namenodes {
            send_stored(*namenode, Message::IncrementalReport(self.version, replica), fx);
        }
    }

    pub(super) fn report_all(&self, namenode: NodeId, fx: &mut Fx<'_>) {
        let input = fx.config().input_blocks;
        let ids = (0..input).chain(self.changed.keys().copied().filter(|id| *id >= input));
        let all = ids.map(|id| self.get(id, fx)).filter(|replica| replica.bytes > 0).collect();
        send_stored(namenode, Message::BlockReport(self.version, all), fx);
    }
}
