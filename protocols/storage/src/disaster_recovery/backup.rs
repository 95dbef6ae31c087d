//! Full backups: their upload, and their retention at the recovery site.

use std::sync::Arc;

use rehearsal_sim::mutant;

use super::bugs::Bug;
use super::database::Database;
use super::message::Message;
use super::{Fx, RECOVERY};

/// Sends the newest backup until the recovery site confirms it.
#[derive(Debug, Default)]
pub(super) struct Uploader {
    pub(super) confirmed: usize,
    newest: Arc<Database>,
    heartbeats: u64,
}

impl Uploader {
    pub(super) fn start(&mut self, database: &Database, fx: &mut Fx<'_>) {
        (self.newest, self.heartbeats) = (Arc::new(database.clone()), 0);
        self.send(fx);
    }

    /// Backs off exponentially, because a backup may need many heartbeats to cross a slow link.
    pub(super) fn heartbeat(&mut self, fx: &mut Fx<'_>) {
        self.heartbeats += 1;
        if self.heartbeats > 2 && self.heartbeats.is_power_of_two() {
            self.send(fx);
        }
    }

    fn send(&self, fx: &mut Fx<'_>) {
        if self.newest.position > self.confirmed {
            fx.send_synced(RECOVERY, Message::Backup(self.newest.clone()));
        }
    }
}

/// The retained backups, oldest first.
#[derive(Debug, Default)]
pub(super) struct Vault(Vec<Arc<Database>>);

impl Vault {
    pub(super) fn store(&mut self, backup: Arc<Database>, retention: u32) {
        self.0.push(backup);
        if self.0.len() > retention as usize {
            self.0.remove(0);
        }
    }

    pub(super) fn newest(&self) -> Option<&Arc<Database>> {
        self.0.last()
    }

    pub(super) fn position(&self) -> usize {
        self.newest().map_or(0, |backup| backup.position)
    }

    pub(super) fn newest_before_delete(&self, fx: &Fx<'_>) -> Option<Arc<Database>> {
        mutant!(
            fx,
            Bug::NewestBackupRestored,
            self.0.iter().rfind(|backup| !backup.is_deleted),
            self.newest()
        )
        .cloned()
    }
}
