//! A replica's reads, and its mutation stage: a thread logs a write, waits for the commit log if
//! necessary, applies the write and responds. Reads never wait for the log.

use std::collections::VecDeque;

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::LocalTime;

use super::commit_log::Ticket;
use super::row::Row;
use super::service::Key;
use super::storage::Record;
use super::{Bug, Fx, Message, Server};

#[derive(Debug, Default)]
pub(super) struct MutationStage {
    /// One entry per thread that waits for the commit log, with the write that it will apply or the
    /// response that it will send.
    blocked: VecDeque<(Ticket, NodeId, Message)>,
    /// The requests that wait for a thread, each with its deadline.
    queue: VecDeque<(LocalTime, NodeId, Message)>,
}

impl MutationStage {
    pub(super) fn len(&self) -> usize {
        self.blocked.len() + self.queue.len()
    }

    /// Adds the records of the writes that are logged but not applied.
    pub(super) fn snapshot(&self, records: &mut Vec<Record>) {
        for (.., message) in &self.blocked {
            log_records(message, &mut |record| records.push(record));
        }
    }
}

fn log_records(message: &Message, add: &mut dyn FnMut(Record)) {
    match message {
        Message::Write { key, row, commit, .. } => {
            add(Record::Row(*key, row.clone()));
            if let (Some(ballot), Row::One(cell)) = (commit, row) {
                add(Record::Committed(*key, *ballot, *cell));
            }
        }
        Message::Hints { rows, .. } => {
            for (key, row) in rows {
                add(Record::Row(*key, row.clone()));
            }
        }
        _ => {}
    }
}

impl Server {
    pub(super) fn on_replica_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let Some(expiry) = message.expiry() else {
            return self.on_repair_message(from, message, fx);
        };
        let Some(deadline) = expiry.deadline(fx) else { return fx.count("dropped_messages", 1) };
        let me = self.membership.position(fx.me());
        match message {
            Message::Read { id, replica, key, .. } => {
                let row =
                    if replica == me { self.read(key, fx) } else { self.hints.read(replica, key) };
                fx.send(from, Message::ReadResponse { id, row });
            }
            Message::Write { id, replica, key, row, .. } if replica != me => {
                self.store_hint(replica, key, &row, fx);
                fx.count("sloppy_writes", 1);
                fx.send(from, Message::WriteAck { id });
            }
            _ if self.stage.blocked.len() < fx.config().concurrent_writes as usize => {
                self.begin_mutation(from, message, fx);
            }
            _ => self.stage.queue.push_back((deadline, from, message)),
        }
    }

    /// Appends a write or a Paxos step to the commit log. It completes at once, or after the sync
    /// that the log's mode requires.
    fn begin_mutation(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let message = match message {
            Message::Prepare { id, key, ballot, .. } => self.on_prepare(id, key, ballot, fx),
            Message::Propose { id, key, ballot, cell, .. } => {
                let Some(response) = self.on_propose(id, key, ballot, cell, fx) else { return };
                response
            }
            write => write,
        };
        log_records(&message, &mut |record| self.log.add(record));
        let mut ticket = match message {
            Message::Reject { .. } => None,
            _ => self.log.finish_write(fx),
        };
        if matches!(message, Message::Write { .. }) {
            mutant!(fx, Bug::BatchAckBeforeSync, (), ticket = None);
        }
        match ticket {
            Some(ticket) => self.stage.blocked.push_back((ticket, from, message)),
            None => self.end_mutation(from, message, fx),
        }
    }

    /// Applies a logged write, which makes it visible to reads, and responds.
    fn end_mutation(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Write { id, key, row, commit, .. } => {
                self.apply(key, &row, fx);
                if let (Some(ballot), Row::One(cell)) = (commit, row) {
                    self.storage.partition(key, fx).commit(ballot, cell);
                }
                if from == fx.me() {
                    self.on_response(
                        self.membership.position(from),
                        id,
                        &Message::WriteAck { id },
                        fx,
                    );
                } else {
                    fx.send(from, Message::WriteAck { id });
                }
            }
            Message::Hints { id, rows, .. } => {
                self.apply_missed(&rows, "hints", fx);
                fx.send(from, Message::HintsAck { id });
            }
            response => fx.send(from, response),
        }
    }

    pub(super) fn on_log_synced(&mut self, fx: &mut Fx<'_>) {
        let last = self.stage.blocked.back().map(|(ticket, ..)| *ticket);
        self.log.on_synced(&|log| last.is_some_and(|ticket| !log.is_synced(ticket)), fx);
        while self.stage.blocked.front().is_some_and(|(ticket, ..)| self.log.is_synced(*ticket))
            && let Some((_, from, message)) = self.stage.blocked.pop_front()
        {
            self.end_mutation(from, message, fx);
        }
        while self.stage.blocked.len() < fx.config().concurrent_writes as usize
            && let Some((deadline, from, message)) = self.stage.queue.pop_front()
        {
            // A coordinator applies its own writes however late, because it stores no hint for them.
            if self.membership.is_replica && (fx.now() <= deadline || from == fx.me()) {
                self.begin_mutation(from, message, fx);
            } else {
                fx.count("dropped_messages", 1);
            }
        }
    }

    /// Applies rows from hints or a repair, and returns how many of them this replica lacked.
    pub(super) fn apply_missed(
        &mut self,
        rows: &[(Key, Row)],
        source: &str,
        fx: &mut Fx<'_>,
    ) -> u64 {
        let count = rows.iter().filter(|(key, row)| self.apply(*key, row, fx)).count() as u64;
        plot_repairs(source, count, fx);
        count
    }
}

pub(super) fn plot_repairs(source: &str, rows: u64, fx: &mut Fx<'_>) {
    fx.series_add(&source.into(), "Repairs (rows)", rows);
}
