//! The lock server. It makes each grant durable before sending it to the client.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::LocalTime;
use rehearsal_sim::view::View;

use super::{Bug, Event, Fx, Message, Record};

/// A grant of a lock to a client, with its fencing token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Grant {
    lock: u64,
    token: u64,
    client: NodeId,
    /// The client's attempt number, used to recognize retries.
    number: u64,
}

/// The state of a lock server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    /// The highest fencing token granted so far, across all locks.
    last_token: u64,
    /// The current grant of each held lock, and when its lease expires.
    held: SortedMap<u64, (Grant, LocalTime)>,
}

impl Server {
    /// Replays the log. Every unreleased lock gets a full new lease, because the server cannot know
    /// how much of the old one has elapsed.
    pub(super) fn boot(records: &[&Record], fx: &mut Fx<'_>) -> Server {
        let mut server = Server::default();
        let until = fx.now() + fx.config().lease;
        for record in records {
            match **record {
                Record::Grant(grant) => {
                    server.last_token = server.last_token.max(grant.token);
                    server.held.insert(grant.lock, (grant, until));
                }
                Record::Freed { lock, token } => server.free(lock, token),
                Record::Cell { .. } => {} // only stores write these
            }
        }
        fx.count("restarted_held", u64::from(!server.held.is_empty()));
        mutant!(fx, Bug::TokenForgotten, (), server.last_token = 0);
        mutant!(fx, Bug::LeaseForgotten, (), server.held.clear());
        server
    }

    fn free(&mut self, lock: u64, token: u64) {
        if self.held.get(&lock).is_some_and(|(grant, _)| grant.token == token) {
            self.held.remove(&lock);
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: Message, fx: &mut Fx<'_>) {
        match body {
            Message::Acquire { number, lock } => self.on_acquire(from, number, lock, fx),
            Message::Release { lock, token } => self.on_release(lock, token, fx),
            // Only stores and clients handle these messages.
            Message::Granted { .. }
            | Message::Fetch { .. }
            | Message::Fetched { .. }
            | Message::Write { .. }
            | Message::Written { .. }
            | Message::Refused { .. } => {}
        }
    }

    /// Grants the lock if it is free or its lease has expired. Otherwise sends no response, and the
    /// client retries after its timeout.
    fn on_acquire(&mut self, client: NodeId, number: u64, lock: u64, fx: &mut Fx<'_>) {
        if let Some((grant, until)) = self.held.get(&lock) {
            let Grant { token, .. } = *grant;
            if (grant.client, grant.number) == (client, number) {
                fx.send_synced(client, Message::Granted { number, lock, token }); // retried request
                return;
            }
            if fx.now() < *until {
                return;
            }
            fx.count("lease_ended", 1);
            fx.emit_synced(Event::Expired { lock, token }); // ordered after `Granted`
        }
        self.last_token += 1;
        let token = self.last_token;
        let grant = Grant { lock, token, client, number };
        self.held.insert(lock, (grant, fx.now() + fx.config().lease));
        fx.append(Record::Grant(grant));
        fx.count("grants", 1);
        fx.emit_synced(Event::Granted { lock, token, to: client });
        fx.send_synced(client, Message::Granted { number, lock, token });
    }

    fn on_release(&mut self, lock: u64, token: u64, fx: &mut Fx<'_>) {
        let held = self.held.get(&lock).map(|(grant, _)| grant.token);
        let freed = mutant!(fx, Bug::UnlocksSuccessor, held.filter(|held| *held == token), held);
        match freed {
            Some(token) => {
                self.free(lock, token);
                fx.append(Record::Freed { lock, token });
            }
            None => fx.count("late_release", 1),
        }
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("last_token", self.last_token);
        view.joined("held", "; ", self.held.values(), |out, (grant, _)| {
            write!(out, "{}: {}", grant.lock, grant.token)
        });
    }
}
