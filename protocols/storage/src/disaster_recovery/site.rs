//! A site: serves clients while it is active, and stores the mirror and the backups as a standby.

use std::sync::Arc;

use rehearsal_protocols_common::kv::{KeyValue, Reply};
use rehearsal_protocols_common::retrying_client::DedupStatus;
use rehearsal_protocols_common::session::Request;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::backup::{Uploader, Vault};
use super::bugs::Bug;
use super::database::{Database, Entry, token};
use super::message::{Event, Message, Record, Timer};
use super::mirror::Shipper;
use super::{DisasterRecovery, Fx, Mirror, PRIMARY, RECOVERY};

#[derive(Debug, Default)]
enum State {
    #[default]
    Standby,
    /// Loading a backup to take over from the primary.
    FailingOver(Arc<Database>),
    Active,
    /// Loading a backup to undo the delete.
    RollingBack(Arc<Database>),
    Fenced,
}

#[derive(Debug, Default)]
pub(crate) struct Site {
    state: State,
    database: Database,
    shipper: Shipper,
    uploader: Uploader,
    has_confirmation: bool,
    vault: Vault,
    /// Shipped entries that arrived out of order, by index.
    early: SortedMap<usize, Entry>,
    lane: Arc<str>,
}

/// This site's mirror mode. Only the primary has a mirror; the recovery site serves without one
/// after a failover.
fn mirror(fx: &Fx<'_>) -> Mirror {
    if fx.me() == PRIMARY { fx.config().mirror } else { Mirror::None }
}

impl Site {
    pub(super) fn new(records: Vec<Record>, fx: &mut Fx<'_>) -> Site {
        let mut site = Site { lane: format!("n{}", fx.me().0 + 1).into(), ..Site::default() };
        for record in records {
            site.apply(record, fx);
        }
        match site.state {
            State::Active => site.start_serving(fx),
            _ if fx.me() == RECOVERY => fx.arm(Timer::Failover, fx.config().failover_timeout),
            _ if fx.incarnation() == 0 => site.activate(Arc::default(), fx),
            // A primary that has lost its disk must not serve an empty database.
            _ => site.state = State::Fenced,
        }
        if let Some(delay) = fx.config().delete_at.and_then(|at| at.0.checked_sub(fx.now().0)) {
            fx.arm(Timer::Delete, Span(delay));
        }
        site
    }

    fn apply(&mut self, record: Record, fx: &Fx<'_>) {
        match record {
            Record::Activated(database) => {
                (self.state, self.database) = (State::Active, Arc::unwrap_or_clone(database));
            }
            Record::Entry(entry) => {
                self.database.apply(&entry);
                if mirror(fx) != Mirror::None {
                    self.shipper.log.push(entry);
                }
            }
            Record::Backup(backup) => self.vault.store(backup, fx.config().backup_retention),
            Record::Fenced => self.state = State::Fenced,
        }
    }

    fn log(&mut self, record: Record, fx: &mut Fx<'_>) {
        fx.append(record.clone());
        self.apply(record, fx);
        fx.series_min_level(&self.lane, "Database contents (writes)", self.database.write_count);
    }

    /// Logs an entry and ships it to the mirror.
    fn commit(&mut self, entry: Entry, fx: &mut Fx<'_>) {
        let index = self.database.position;
        self.log(Record::Entry(entry.clone()), fx);
        if mirror(fx) != Mirror::None {
            fx.send_synced(RECOVERY, Message::Ship(index, vec![entry]));
        }
    }

    fn snapshot(&self) -> Arc<Database> {
        Arc::new(self.database.clone())
    }

    fn activate(&mut self, database: Arc<Database>, fx: &mut Fx<'_>) {
        fx.count("failovers", (fx.me() == RECOVERY).into());
        self.log(Record::Activated(database), fx);
        self.start_serving(fx);
    }

    fn start_serving(&self, fx: &mut Fx<'_>) {
        let config = fx.config();
        fx.emit_synced(Event::Activated(self.snapshot(), config.mirror));
        if fx.me() == PRIMARY {
            fx.arm(Timer::Heartbeat, Span::ZERO);
        }
        if config.backup {
            // Backups keep their schedule across restarts.
            let interval = config.backup_interval.0;
            fx.arm(Timer::Backup, Span(interval - fx.now().0 % interval));
        }
        if let Some(deleted) = config.delete_at.filter(|_| self.database.is_deleted) {
            let noticed = deleted.0.saturating_add(config.detection_time.0);
            fx.arm(Timer::Detect, Span(noticed.saturating_sub(fx.now().0)));
        }
    }

    pub(super) fn step(&mut self, input: Input<DisasterRecovery>, fx: &mut Fx<'_>) {
        match input {
            Input::Message { from, body } => self.receive(from, body, fx),
            Input::Timer(timer) => self.fire(timer, fx),
            Input::WriteFailed { .. } => fx.exit("cannot write the log"),
            _ => {}
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match (message, &self.state) {
            (Message::Request(request), State::Active) => self.serve(&request, fx),
            (Message::Request(Request { session, serial, .. }), _) => {
                fx.send(from, Message::NotActive { session, serial });
            }
            (_, State::Fenced | State::FailingOver(_)) => {}
            (_, State::Active | State::RollingBack(_)) if from == PRIMARY => {
                fx.send_synced(from, Message::Fence);
            }
            (Message::Fence, _) => {
                fx.count("fencings", 1);
                self.log(Record::Fenced, fx);
            }
            (Message::Stored { mirrored, backed_up }, _) => {
                fx.emit(Event::Confirmed(mirrored.max(backed_up)));
                self.shipper.confirm(mirrored, fx);
                self.uploader.confirmed = backed_up;
                self.has_confirmation = true;
            }
            (Message::FetchBackup, _) => {
                fx.send(from, Message::Fetched(self.vault.newest_before_delete(fx)));
            }
            (Message::Fetched(backup), State::Active) if self.database.is_deleted => {
                fx.disarm(Timer::Detect);
                if let Some(backup) = backup {
                    self.state = State::RollingBack(backup);
                    fx.arm(Timer::Restored, fx.config().restore_time);
                }
            }
            (message, _) => self.store(from, message, fx),
        }
    }

    /// Stores log entries or a backup at the recovery site.
    fn store(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Ship(first, entries) => {
                let next = self.database.position;
                self.early.extend((first..).zip(entries).filter(|(index, _)| *index >= next));
                while let Some(entry) = self.early.remove(&self.database.position) {
                    self.log(Record::Entry(entry), fx);
                }
            }
            Message::Backup(backup) if backup.position > self.vault.position() => {
                fx.count("backups", 1);
                let record = Record::Backup(backup);
                mutant!(fx, Bug::BackupNotPersisted, self.log(record, fx), self.apply(record, fx));
            }
            _ => {}
        }
        if from == PRIMARY {
            fx.arm(Timer::Failover, fx.config().failover_timeout);
            let stored = Message::Stored {
                mirrored: self.database.position,
                backed_up: self.vault.position(),
            };
            fx.send_synced(from, stored);
        }
    }

    fn serve(&mut self, request: &Request<KeyValue>, fx: &mut Fx<'_>) {
        let Request { session, serial, operation } = *request;
        // With a synchronous mirror, reads use the log too, so a replaced primary cannot serve them.
        let is_sync = mirror(fx) == Mirror::Sync;
        let reply = match self.database.data.read(&operation) {
            Some(reply) if !is_sync => reply,
            _ => {
                if self.database.data.lookup(session, serial) == DedupStatus::New {
                    self.commit(Entry::Request(request.clone()), fx);
                }
                let DedupStatus::Done(reply) = self.database.data.lookup(session, serial) else {
                    return;
                };
                reply
            }
        };
        let write = token(&operation).filter(|_| reply == Reply::Done);
        if let Some(token) = write {
            fx.emit_synced(Event::Written(token));
        }
        let response = Message::Response { session, serial, reply, write };
        if is_sync && mutant!(fx, Bug::SyncMirrorNotAwaited, true, false) {
            self.shipper.hold(session.client, response);
        } else {
            fx.send_synced(session.client, response);
        }
    }

    fn fire(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        let config = fx.config();
        match (timer, &self.state) {
            (_, State::Fenced) => {}
            (Timer::Heartbeat, _) => {
                fx.send(RECOVERY, Message::Heartbeat);
                self.shipper.heartbeat(fx);
                self.uploader.heartbeat(fx);
                self.plot_lag(fx);
                fx.arm(timer, config.heartbeat);
            }
            (Timer::Backup, _) => {
                self.uploader.start(&self.database, fx);
                fx.arm(timer, config.backup_interval);
            }
            (Timer::Failover, State::Standby) => match self.vault.newest() {
                Some(backup) if backup.position > self.database.position => {
                    self.state = State::FailingOver(backup.clone());
                    fx.arm(Timer::Restored, config.restore_time);
                }
                _ => self.activate(self.snapshot(), fx),
            },
            (Timer::Restored, State::FailingOver(backup)) => self.activate(backup.clone(), fx),
            (Timer::Delete, State::Active) => {
                self.commit(Entry::DeleteAll, fx);
                fx.count("deletes", 1);
                fx.band(&"all data".into(), "deleted", true);
                fx.emit_synced(Event::Deleted(self.snapshot()));
                fx.arm(Timer::Detect, config.detection_time);
            }
            (Timer::Detect, State::Active) => {
                fx.send(RECOVERY, Message::FetchBackup);
                fx.arm(timer, config.failover_timeout);
            }
            (Timer::Restored, State::RollingBack(backup)) => {
                self.commit(Entry::Restore(backup.clone()), fx);
                self.state = State::Active;
                fx.count("restores", 1);
                fx.band(&"all data".into(), "deleted", false);
                fx.emit_synced(Event::Restored(self.snapshot()));
                // Take a new backup, because the newest one may contain the mistaken delete.
                self.uploader.start(&self.database, fx);
            }
            _ => {}
        }
    }

    fn plot_lag(&self, fx: &mut Fx<'_>) {
        // After a restart, the lag is unknown until the recovery site reports its position.
        if self.has_confirmation || fx.incarnation() == 0 {
            let stored = self.shipper.mirrored.max(self.uploader.confirmed);
            let lag = self.database.position.saturating_sub(stored) as u64;
            fx.series_max_level(&self.lane, "Not yet at the recovery site (log entries)", lag);
        }
    }

    pub(super) fn status(&self) -> &'static str {
        match self.state {
            State::Standby => "standby",
            State::Active => "active",
            State::FailingOver(_) | State::RollingBack(_) => "restoring",
            State::Fenced => "fenced",
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("database", format_args!("{:?}", self.database));
        if let Some(backup) = self.vault.newest() {
            view.field("newest_backup", format_args!("{backup:?}"));
        }
    }
}
