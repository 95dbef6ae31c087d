//! The guarantees of HDFS and MapReduce.

use rehearsal_sim::authoring::{Checked, Checks, ClusterState, EventRef};
use rehearsal_sim::holds;
use rehearsal_sim::invariant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::readable;
use rehearsal_sim::sorted::SortedMap;

use super::hdfs::namespace::Edit;
use super::hdfs::placement::Layout;
use super::hdfs::{BlockId, grow};
use super::mapreduce::words;
use super::{Event, Hadoop, Role};

type Note<'a> = invariant::Note<'a, Event>;
type Cluster<'a> = ClusterState<'a, Hadoop>;

pub(super) fn register(checks: &mut Checks<Hadoop>) {
    const HDFS: &str = "Shvachko et al., The Hadoop Distributed File System, MSST 2010";
    const QJM: &str = "HDFS High Availability Using the Quorum Journal Manager";
    let sentence = "all NameNodes commit the same edit at each transaction ID";
    checks.events("edit_logs_agree", sentence, edit_logs_agree).cite(QJM);
    let sentence = "a file has at most one block under construction";
    checks.events("single_writer", sentence, single_writer).cite(HDFS);
    let sentence = "acknowledged packets are durable, and a block's last replica is never deleted";
    checks.events("no_block_lost", sentence, no_block_lost).cite(HDFS);
    let sentence = "a closed block contains every packet that was acknowledged to its writer";
    checks.events("acknowledged_data_kept", sentence, acknowledged_data_kept).cite(HDFS);
    let sentence =
        "a read returns a whole block: the file's latest, unless the NameNode is deposed";
    checks.events("reads_are_current", sentence, reads_are_current).cite(QJM);
    checks
        .events("word_count", "the job's output equals a sequential word count", word_count)
        .cite("Dean and Ghemawat, MapReduce, OSDI 2004, section 3.3");
}

fn edit_logs_agree(log: &mut Vec<(Edit, EventRef)>, note: &Note<'_>, _: &Cluster<'_>) -> Checked {
    let Event::EditCommitted { txid, edit, .. } = note.event else { return Checked::Skipped };
    if *txid == log.len() {
        log.push((edit.clone(), note.reference()));
    }
    let (node, (first, event)) = (note.node, &log[*txid]);
    let shown = |edit: &Edit| readable(&format!("{edit:?}")).into_owned();
    holds!(
        first == edit,
        "{node:?} committed {} as transaction {txid}, which was {}",
        shown(edit),
        shown(first)
    )
    .citing([*event])
}

/// One block for each file, according to the committed edits.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Files {
    blocks: SortedMap<u64, (BlockId, EventRef)>,
    next_txid: usize,
    epoch: u64,
}

impl Files {
    /// Returns an edit the first time that it is committed.
    fn new_edit<'a>(&mut self, event: &'a Event) -> Option<&'a Edit> {
        let Event::EditCommitted { epoch, txid, edit } = event else { return None };
        self.epoch = self.epoch.max(*epoch);
        (*txid == self.next_txid).then_some(edit).inspect(|_| self.next_txid += 1)
    }
}

fn single_writer(open: &mut Files, note: &Note<'_>, _: &Cluster<'_>) -> Checked {
    match open.new_edit(note.event) {
        Some(Edit::AddBlock { file, block, .. }) => {
            let previous = open.blocks.insert(*file, (block.id, note.reference()));
            holds!(
                previous.is_none(),
                "file {file} got block {} while another writer held its lease",
                block.id
            )
            .citing(previous.map(|(_, added)| added))
        }
        Some(Edit::Close { file, .. }) => {
            open.blocks.remove(file);
            Checked::Skipped
        }
        _ => Checked::Skipped,
    }
}

/// The second map has the file's last block at the start of each read.
fn reads_are_current(
    (closed, reads): &mut (Files, SortedMap<u64, BlockId>),
    note: &Note<'_>,
    _: &Cluster<'_>,
) -> Checked {
    if let Some(Edit::Close { file, block }) = closed.new_edit(note.event)
        && block.packets > 0
    {
        closed.blocks.insert(*file, (block.id, note.reference()));
    }
    match *note.event {
        Event::ReadStarted { op, file } => {
            reads.extend(closed.blocks.get(&file).map(|latest| (op, latest.0)));
            Checked::Skipped
        }
        Event::BlockLocated { op, epoch, last } => match reads.remove(&op) {
            None => Checked::Skipped,
            latest if last < latest && epoch < closed.epoch => Checked::Counted("stale_reads"),
            latest => holds!(last >= latest, "{:?} was sent an outdated block", note.node),
        },
        Event::BlockRead { block, replica } => holds!(
            replica.packets >= block.packets,
            "{:?} read only {} of the {} packets of block {}",
            note.node,
            replica.packets,
            block.packets,
            block.id
        ),
        _ => Checked::Skipped,
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Stored {
    node: NodeId,
    packets: u32,
    is_deleted: bool,
}

/// Replicas on a failed disk still count: losing them is not the protocol's mistake.
fn no_block_lost(blocks: &mut Vec<Vec<Stored>>, note: &Note<'_>, cluster: &Cluster<'_>) -> Checked {
    match note.event {
        Event::ReplicaStored(block) => {
            let stored = Stored { node: note.node, packets: block.packets, is_deleted: false };
            grow(blocks, block.id).push(stored);
            Checked::Skipped
        }
        Event::PacketAcknowledged { block, pipeline } => {
            let stored = grow(blocks, block.id);
            let has = |node| stored.iter().any(|s| s.node == node && s.packets >= block.packets);
            holds!(
                pipeline.iter().copied().all(has),
                "packet {} of block {} was acknowledged before it was durable on all of {pipeline:?}",
                block.packets,
                block.id
            )
        }
        Event::ReplicaDeleted(block) => {
            let datanodes = cluster.roles().iter().map(|role| u32::from(*role == Role::DataNode));
            let layout = Layout::new(cluster.config(), datanodes.sum());
            let stored = grow(blocks, block.id);
            for node in layout.input(block.id) {
                if stored.iter().all(|s| s.node != node) {
                    stored.push(Stored { node, packets: block.packets, is_deleted: false });
                }
            }
            stored.iter_mut().for_each(|s| s.is_deleted |= s.node == note.node);
            holds!(
                stored.iter().any(|s| !s.is_deleted && s.packets >= block.packets),
                "{:?} deleted the last replica of block {}",
                note.node,
                block.id
            )
        }
        _ => Checked::Skipped,
    }
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Writes {
    blocks: Vec<Write>,
    failed_volumes: Vec<NodeId>,
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Write {
    acknowledged: u32,
    pipeline: Vec<NodeId>,
    closed: Option<u32>,
    /// The latest acknowledgement, and the edit that closed the block.
    events: [EventRef; 2],
}

fn acknowledged_data_kept(writes: &mut Writes, note: &Note<'_>, _: &Cluster<'_>) -> Checked {
    let id = match note.event {
        Event::PacketAcknowledged { block, pipeline } => {
            let write = grow(&mut writes.blocks, block.id);
            (write.acknowledged, write.events[0]) = (block.packets, note.reference());
            write.pipeline.clone_from(pipeline);
            block.id
        }
        Event::EditCommitted { edit: Edit::Close { block, .. }, .. } => {
            let write = grow(&mut writes.blocks, block.id);
            (write.closed, write.events[1]) = (Some(block.packets), note.reference());
            block.id
        }
        Event::VolumeFailed => {
            writes.failed_volumes.push(note.node);
            return Checked::Skipped;
        }
        _ => return Checked::Skipped,
    };
    let Write { acknowledged, pipeline, closed, events } = &writes.blocks[id as usize];
    match closed {
        // A failed disk loses both the data and the stamp that fences the writer.
        Some(closed) if !pipeline.iter().any(|node| writes.failed_volumes.contains(node)) => {
            holds!(
                closed >= acknowledged,
                "block {id} was closed with {closed} packets, but {acknowledged} were acknowledged"
            )
            .citing(*events)
        }
        _ => Checked::Skipped,
    }
}

fn word_count((): &mut (), note: &Note<'_>, cluster: &Cluster<'_>) -> Checked {
    let Event::JobSucceeded(output) = note.event else { return Checked::Skipped };
    let mut expected = SortedMap::new();
    for word in (0..cluster.config().input_blocks).flat_map(words::text).flat_map(|l| l.split(' '))
    {
        *expected.entry(word).or_insert(0_u64) += 1;
    }
    for (word, count) in output {
        let right = expected.remove(word).unwrap_or(0);
        if *count != right {
            return Checked::Violated(format!(
                "the job counted `{word}` {count} times, not {right}"
            ));
        }
    }
    holds!(expected.is_empty(), "the job's output lacks {} words of the input", expected.len())
}
