//! The NameNode's side of the Quorum Journal Manager.
//!
//! To take over, a NameNode obtains promises for a new epoch from a majority of JournalNodes, and
//! writes back the newest of their logs. An edit is committed when a majority has stored it.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, Span};

use super::namespace::Edit;
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::millis;
use crate::hadoop::{Event, Fx, Message, Role, Timer};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Standby,
    Fencing,
    Recovering,
    Active,
}

#[derive(Debug)]
struct Journal {
    node: NodeId,
    /// Whether it has agreed in the current phase.
    agrees: bool,
    stored: usize,
    is_busy: bool,
    last_reply: LocalTime,
}

#[derive(Debug, Default)]
pub(super) struct EditLog {
    phase: Phase,
    pub(super) epoch: u64,
    pub(super) edits: Vec<Edit>,
    /// While fencing, the epoch in which `edits` were written.
    recovered_epoch: u64,
    committed: usize,
    journals: Vec<Journal>,
    /// Messages that wait until this many edits are committed.
    outbox: VecDeque<(usize, NodeId, Message)>,
}

impl EditLog {
    pub(super) fn new(fx: &mut Fx<'_>) -> EditLog {
        let mut log = EditLog::default();
        log.enter(Phase::Standby, fx);
        let is_first = fx.all(Role::NameNode).next() == Some(fx.me());
        fx.arm(Timer::Journal, if is_first { Span::ZERO } else { Self::interval(fx) });
        log
    }

    fn interval(fx: &Fx<'_>) -> Span {
        millis(fx.config().session_timeout_ms.min(fx.config().journal_timeout_ms) / 3)
    }

    pub(super) fn is_active(&self) -> bool {
        self.phase == Phase::Active
    }

    fn is_writer(&self) -> bool {
        matches!(self.phase, Phase::Recovering | Phase::Active)
    }

    fn enter(&mut self, phase: Phase, fx: &mut Fx<'_>) {
        let last_reply = fx.now();
        let journal = |node| Journal { node, agrees: false, stored: 0, is_busy: false, last_reply };
        self.journals = fx.all(Role::JournalNode).map(journal).collect();
        (self.phase, self.committed) = (phase, 0);
        for (_, to, message) in self.outbox.drain(..) {
            if let Message::Response { op, .. } = message {
                fx.send(to, Message::Response { op, response: super::Response::Standby });
            }
        }
    }

    fn majority(&self, test: impl Fn(&Journal) -> bool) -> bool {
        2 * self.journals.iter().filter(|journal| test(journal)).count() > self.journals.len()
    }

    pub(super) fn tick(&mut self, fx: &mut Fx<'_>) {
        let interval = Self::interval(fx);
        fx.arm(Timer::Journal, Span(interval.0 / 4 * 3)..interval);
        let config = fx.config();
        let timeout =
            if self.is_writer() { config.journal_timeout_ms } else { config.session_timeout_ms };
        let has_quorum = self.majority(|j| fx.now().since(j.last_reply) < millis(timeout));
        if self.phase == Phase::Standby || !has_quorum {
            self.enter(Phase::Standby, fx);
            self.journals
                .iter()
                .for_each(|journal| fx.send(journal.node, Message::GetJournalState));
        } else if self.is_writer() {
            self.replicate(true, fx);
        }
    }

    pub(super) fn receive(&mut self, from: NodeId, message: &Message, fx: &mut Fx<'_>) {
        let is_writer = self.is_writer();
        let Some(journal) = self.journals.iter_mut().find(|j| j.node == from) else { return };
        match *message {
            Message::JournalState { promised, is_unlocked } if self.phase == Phase::Standby => {
                journal.agrees = is_unlocked;
                self.epoch = self.epoch.max(promised);
                if self.majority(|journal| journal.agrees) {
                    self.enter(Phase::Fencing, fx);
                    (self.epoch, self.recovered_epoch, self.edits) =
                        (self.epoch + 1, 0, Vec::new());
                    let request =
                        Message::NewEpoch { epoch: self.epoch, incarnation: fx.incarnation() };
                    self.journals.iter().for_each(|journal| fx.send(journal.node, request.clone()));
                }
            }
            Message::Promise { epoch, incarnation, writer_epoch, ref edits }
                if (self.phase, self.epoch, fx.incarnation())
                    == (Phase::Fencing, epoch, incarnation) =>
            {
                journal.agrees = true;
                if (writer_epoch, edits.len()) > (self.recovered_epoch, self.edits.len()) {
                    (self.recovered_epoch, self.edits) = (writer_epoch, edits.clone());
                }
                if self.majority(|journal| journal.agrees) {
                    self.enter(Phase::Recovering, fx);
                    self.replicate(true, fx);
                }
            }
            Message::JournalAck { epoch, length } if is_writer && epoch == self.epoch => {
                journal.is_busy &= journal.agrees && length <= journal.stored;
                (journal.agrees, journal.last_reply) = (true, fx.now());
                journal.stored = journal.stored.max(length);
                if !self.is_active() && self.majority(|journal| journal.agrees) {
                    self.phase = Phase::Active;
                    fx.count("namenode_failovers", u64::from(self.recovered_epoch > 0));
                }
                self.replicate(false, fx);
                self.commit(fx);
            }
            Message::Fenced { promised } if is_writer && promised > self.epoch => {
                fx.count("namenodes_fenced", 1);
                self.enter(Phase::Standby, fx);
            }
            _ => {}
        }
    }

    /// Sends one batch at a time to each JournalNode. A keepalive also repeats a lost batch.
    fn replicate(&mut self, is_keepalive: bool, fx: &mut Fx<'_>) {
        for journal in &mut self.journals {
            let (first, edits) = (journal.stored, &self.edits[journal.stored..]);
            if is_keepalive || !(journal.is_busy || edits.is_empty()) {
                journal.is_busy = !edits.is_empty();
                let edits = edits.to_vec();
                fx.send(journal.node, Message::Journal { epoch: self.epoch, first, edits });
            }
        }
    }

    fn commit(&mut self, fx: &mut Fx<'_>) {
        for (txid, edit) in self.edits.iter().enumerate().skip(self.committed) {
            let is_stored = self.majority(|journal| journal.stored > txid);
            if !mutant!(fx, Bug::EditCommittedWithoutQuorum, is_stored, true) {
                break;
            }
            fx.note(Event::EditCommitted { epoch: self.epoch, txid, edit: edit.clone() });
            self.committed += 1;
        }
        let ready = self.outbox.partition_point(|(length, ..)| *length <= self.committed);
        self.outbox.drain(..ready).for_each(|(_, to, message)| fx.send(to, message));
    }

    pub(super) fn append(&mut self, edit: Edit, fx: &mut Fx<'_>) {
        self.edits.push(edit);
        self.replicate(false, fx);
    }

    /// Sends a message once every edit that it may depend on is committed.
    pub(super) fn send(&mut self, to: NodeId, message: Message, fx: &mut Fx<'_>) {
        self.outbox.push_back((self.edits.len(), to, message));
        self.commit(fx);
    }
}
