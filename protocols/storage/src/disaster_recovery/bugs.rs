//! The planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    SyncMirrorNotAwaited,
    BackupNotPersisted,
    NewestBackupRestored,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] =
        &[Bug::SyncMirrorNotAwaited, Bug::BackupNotPersisted, Bug::NewestBackupRestored];

    fn info(self) -> BugInfo {
        const WRITE_AHEAD: &str = "a violation of the write-ahead rule";
        let (slug, property, sentence, source) = match self {
            Bug::SyncMirrorNotAwaited => (
                "sync-mirror-not-awaited",
                "no_unexpected_loss",
                "the primary responds without waiting for its synchronous mirror",
                "semisynchronous replication after its fallback to asynchronous",
            ),
            Bug::BackupNotPersisted => (
                "backup-not-persisted",
                "recovery_point",
                "the recovery site confirms a backup that it keeps only in memory",
                WRITE_AHEAD,
            ),
            Bug::NewestBackupRestored => (
                "newest-backup-restored",
                "recovery_point",
                "the operator restores a backup that was taken after the delete",
                "a wrong recovery target",
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
