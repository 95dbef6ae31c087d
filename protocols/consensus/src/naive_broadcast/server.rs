//! The naive broadcast server, which broadcasts each request and applies it after a majority
//! acknowledges.

use std::fmt;

use rehearsal_protocols_common::digest;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::kv::{KeyValue, Operation, Reply};
use rehearsal_protocols_common::retrying_client::{ClientRequestId, DedupStatus, Sessions};
use rehearsal_protocols_common::roles::Role;
use rehearsal_protocols_common::state_machine::Machine as _;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::view::View;

use super::{Fx, Message};

/// An operation, with the client and request ID that identify it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Command {
    client: NodeId,
    ticket: ClientRequestId,
    operation: Operation,
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}.{} {:?}", self.client, self.ticket.number, self.operation)
    }
}

impl Command {
    pub(super) fn digest(&self) -> u64 {
        let operation = KeyValue::digest(&self.operation);
        digest::of(&[self.client.0.into(), self.ticket.number, operation])
    }

    fn id(&self) -> (NodeId, u64) {
        (self.client, self.ticket.number)
    }
}

/// The state of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    /// The local replica. Applied commands are also appended to the disk, and replayed after a
    /// restart.
    machine: KeyValue,
    applied: u64,
    sessions: Sessions<Reply>,
    /// The commands that this server has proposed, by client and request number, with the servers
    /// that have acknowledged each.
    acks: SortedMap<(NodeId, u64), (Command, SortedSet<NodeId>)>,
}

impl Server {
    pub(super) fn boot(records: &[&Command], fx: &mut Fx<'_>) -> Server {
        fx.emit(Event::started(0));
        let mut server = Server::default();
        for command in records {
            server.apply(**command, fx);
        }
        server
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: &Message, fx: &mut Fx<'_>) {
        match *body {
            Message::Request { ticket, operation } => {
                self.on_request(Command { client: from, ticket, operation }, fx);
            }
            Message::Propose(command) => {
                let (client, number) = command.id();
                fx.send(from, Message::Ack { client, number });
            }
            Message::Ack { client, number } => self.on_ack(from, (client, number), fx),
            Message::Apply(command) => self.on_apply(command, fx),
            Message::Answer { .. } => {}
        }
    }

    fn on_request(&mut self, command: Command, fx: &mut Fx<'_>) {
        match self.sessions.lookup(command.client, command.ticket) {
            DedupStatus::New => {
                fx.emit(Event::Requested { value: command.digest() });
                self.acks.entry(command.id()).or_insert((command, SortedSet::new()));
                for server in fx.all(Role::Server) {
                    fx.send(server, Message::Propose(command));
                }
            }
            DedupStatus::Done(reply) => {
                let number = command.ticket.number;
                fx.send_synced(command.client, Message::Answer { number, reply });
            }
            DedupStatus::Over => {}
        }
    }

    /// Broadcasts `Apply` once a majority has acknowledged the command. This is the design flaw: a
    /// majority has seen the command, but has not agreed on its order.
    fn on_ack(&mut self, from: NodeId, id: (NodeId, u64), fx: &mut Fx<'_>) {
        let Some((command, acks)) = self.acks.get_mut(&id) else { return };
        acks.insert(from);
        if acks.len() > fx.all(Role::Server).count() / 2 {
            let command = *command;
            self.acks.remove(&id);
            for server in fx.all(Role::Server) {
                fx.send(server, Message::Apply(command));
            }
        }
    }

    /// Applies the command and responds. Every server responds, and the client uses the first
    /// response.
    fn on_apply(&mut self, command: Command, fx: &mut Fx<'_>) {
        if self.sessions.lookup(command.client, command.ticket) != DedupStatus::New {
            return; // The command is a duplicate.
        }
        fx.append(command);
        self.apply(command, fx);
        if let DedupStatus::Done(reply) = self.sessions.lookup(command.client, command.ticket) {
            let number = command.ticket.number;
            fx.send_synced(command.client, Message::Answer { number, reply });
        }
    }

    fn apply(&mut self, command: Command, fx: &mut Fx<'_>) {
        self.applied += 1;
        fx.emit(Event::applied(self.applied, command.digest()));
        let reply = self.machine.apply(&command.operation);
        self.sessions.record(command.client, command.ticket, reply);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("applied", self.applied);
        view.field("proposed", self.acks.len());
        view.field_with("machine", |out| write!(out, "{:?}", self.machine));
    }
}
