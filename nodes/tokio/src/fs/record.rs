//! The records on the engine's disk, and what a crash leaves of them.

use std::fmt;
use std::sync::Arc;

use rehearsal_sim::protocol::Defect;

use super::tree::{Change, Ino, Tree, below};

/// A disk overwrites a sector of this many bytes atomically.
const SECTOR: usize = 512;
/// Traces show this many bytes of a write.
const PREVIEW: usize = 96;

/// One change to the file system. Replaying all records of a disk rebuilds its files.
#[derive(Clone)]
pub(crate) struct Record {
    pub(super) ino: Ino,
    pub(super) change: Arc<Change>,
    /// The inode's path before the change, for traces.
    pub(super) label: Arc<str>,
    /// Selects where the record tears, and which byte a defect hits, equally at every boot.
    pub(super) random: u64,
    pub(super) defect: Option<Defect>,
}

impl Record {
    /// Marks the record, so that the next boot applies the defect to the files.
    pub(crate) fn with_defect(&self, defect: Defect) -> Record {
        Record { defect: Some(defect), ..self.clone() }
    }

    /// Whether a sync of `ino` must make this change durable.
    pub(super) fn is_synced_with(&self, ino: Ino) -> bool {
        match &*self.change {
            Change::Create { at, .. } => self.ino == ino || at.dir == ino,
            Change::Link(at) | Change::Unlink(at) => at.dir == ino,
            Change::Rename { from, to } => from.dir == ino || to.dir == ino,
            Change::Resize(_) | Change::Write(_) | Change::Corrupt(_) => self.ino == ino,
        }
    }

    /// Applies the record at boot. Of a torn write, only a prefix reached the disk. Other changes
    /// are atomic.
    pub(super) fn replay(&self, tree: &mut Tree) {
        if self.defect != Some(Defect::Torn) {
            return tree.apply(self.ino, &self.change);
        }
        let Change::Write(extent) = &*self.change else { return };
        let inode = &mut tree.inodes[self.ino];
        let mut cut = extent.offset + below(self.random, extent.data.len());
        if cut < inode.data.len() {
            cut -= cut % SECTOR;
        }
        if cut > extent.offset {
            inode.write(extent.offset, &extent.data[..cut - extent.offset]);
        }
        // The file's new length can reach the disk before its data.
        if self.random.is_multiple_of(4) {
            inode.data.resize(inode.data.len().max(extent.end()), 0);
        }
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.label;
        match &*self.change {
            Change::Create { is_dir: true, .. } => write!(f, "mkdir {path}"),
            Change::Create { .. } => write!(f, "create {path}"),
            Change::Link(to) => write!(f, "link {path} as {}", to.name),
            Change::Unlink(at) => write!(f, "remove {}", at.name),
            Change::Rename { to, .. } => write!(f, "rename {path} to {}", to.name),
            Change::Resize(len) => write!(f, "set the length of {path} to {len}"),
            Change::Corrupt(offset) => write!(f, "corrupt byte {offset} of {path}"),
            Change::Write(extent) => {
                let shown = extent.data[..extent.data.len().min(PREVIEW)].escape_ascii();
                let more = if extent.data.len() > PREVIEW { "..." } else { "" };
                write!(f, "write {path} {}..{} \"{shown}{more}\"", extent.offset, extent.end())
            }
        }
    }
}
