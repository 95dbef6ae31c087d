//! The client that runs beside each server. It retries a command until it gets the reply.

use std::collections::BTreeMap;

use rehearsal_sim::authoring::kv::Operation;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::NodeId;

use super::Command;

/// The ticks after which a command is sent again.
pub(super) const RETRY_TICKS: u64 = 10;
/// Further calls fail at once. This bounds the retries during an outage, and the concurrency that
/// the history checker has to search.
const MAX_PENDING: usize = 16;

#[derive(Default)]
pub(super) struct Client {
    serial: u64,
    pending: BTreeMap<u64, Pending>,
}

struct Pending {
    call: CallId,
    command: Command,
    /// The leader that the server knew at the last attempt.
    leader: Option<NodeId>,
    ticks: u64,
}

impl Client {
    /// Creates the command for a call, unless too many are pending.
    pub(super) fn call(
        &mut self,
        (call, operation): (CallId, Operation),
        process: (NodeId, u64),
        leader: Option<NodeId>,
    ) -> Option<Command> {
        if self.pending.len() == MAX_PENDING {
            return None;
        }
        self.serial += 1;
        let oldest = self.pending.keys().next().copied().unwrap_or(self.serial);
        let command = Command::new(process, [self.serial, oldest], operation);
        self.pending.insert(self.serial, Pending { call, command, leader, ticks: 0 });
        Some(command)
    }

    /// Returns the commands that have timed out or have a new leader, each with its number of
    /// timeouts.
    pub(super) fn tick(&mut self, leader: Option<NodeId>) -> Vec<(Command, u64)> {
        let mut due = Vec::new();
        for pending in self.pending.values_mut() {
            pending.ticks += 1;
            if leader.is_some() && pending.leader != leader {
                (pending.leader, pending.ticks) = (leader, 0);
            }
            if pending.ticks.is_multiple_of(RETRY_TICKS) {
                due.push((pending.command, pending.ticks / RETRY_TICKS));
            }
        }
        due
    }

    /// Returns the call that waits for a command, if there still is one.
    pub(super) fn complete(&mut self, command: Command) -> Option<CallId> {
        self.pending.get(&command.serial).filter(|pending| pending.command == command)?;
        self.pending.remove(&command.serial).map(|pending| pending.call)
    }
}
