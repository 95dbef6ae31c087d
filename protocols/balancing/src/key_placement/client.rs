//! A client tracks the live caches through heartbeats, and routes each request by its key.

use rehearsal_protocols_common::hashing::bounded::capacities;
use rehearsal_protocols_common::hashing::{self, Placement as _};
use rehearsal_protocols_common::retry::backoff;
use rehearsal_protocols_common::roles::Role;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::table::{Table, choose, hash};
use super::{Event, Fx, Get, Message, Timer, survey};

/// The state of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    /// All caches in node order, with the IDs from their heartbeats.
    servers: Vec<hashing::Server>,
    /// The current placement. A membership change clears it, and the next lookup rebuilds it.
    table: Option<(Table, Diagram)>,
    /// The number of in-flight requests to each cache.
    in_flight: Vec<u64>,
    /// Pending requests by request number.
    pending: SortedMap<u64, PendingRequest>,
    next: u64,
    /// The first of the sample keys on which the `survey` setting measures balance.
    /// `surveyed_owners` holds each sample key's cache at the last measurement.
    first_survey_key: u64,
    surveyed_owners: Vec<Option<usize>>,
}

/// The number of sample keys in the ring diagram of a client's view.
const DIAGRAM_KEYS: u64 = 180;

/// What the view shows of a placement.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Diagram {
    /// Each cache's share of the ring, if the algorithm has one.
    shares: Option<String>,
    owners: Vec<Option<usize>>,
}

/// Builds the placement, and its diagram, which is too costly to compute after every step.
fn place(servers: &[hashing::Server], fx: &mut Fx<'_>) -> (Table, Diagram) {
    let table = Table::new(servers, fx);
    let percent = |arc| format!("{} %", (arc * 100) >> 64);
    let shares = match &table {
        Table::Ring(ring) => {
            Some(Vec::from_iter(ring.arcs(servers.len()).into_iter().map(percent)).join(", "))
        }
        _ => None,
    };
    // Take one hash from each equal segment of the hash space. The offsets are pseudorandom, so
    // that the sample is also spread evenly under modulo hashing.
    let part = u64::MAX / DIAGRAM_KEYS;
    let keys = (0..DIAGRAM_KEYS).map(|index| index * part + hash(index) % part);
    let owners = keys.map(|key| table.owner(key)).collect();
    (table, Diagram { shares, owners })
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingRequest {
    call: CallId,
    operation: Get,
    /// The cache that received the latest attempt, or `None` if no cache was live.
    server: Option<usize>,
    attempts: u32,
}

impl Client {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Client {
        let absent = |_| hashing::Server { id: 0, weight: 1, present: false };
        let servers: Vec<hashing::Server> = fx.all(Role::Server).map(absent).collect();
        Client {
            table: None,
            in_flight: vec![0; servers.len()],
            servers,
            pending: SortedMap::new(),
            next: fx.incarnation() << 32,
            first_survey_key: fx.pick(1 << 62),
            surveyed_owners: Vec::new(),
        }
    }

    /// Resets the cache's failure detector, and adds the cache to the membership if necessary.
    pub(super) fn on_heartbeat(&mut self, from: NodeId, id: u32, fx: &mut Fx<'_>) {
        fx.arm(Timer::Silent(from), fx.config().silence);
        let server = &mut self.servers[from.0 as usize];
        if !server.present || server.id != id {
            (server.id, server.present) = (id, true);
            fx.emit(Event::Came { server: from });
            self.on_membership_change(fx);
        }
    }

    /// Removes a cache whose heartbeats have timed out.
    pub(super) fn on_heartbeat_timeout(&mut self, server: NodeId, fx: &mut Fx<'_>) {
        self.servers[server.0 as usize].present = false;
        fx.count("server_went", 1);
        fx.emit(Event::Went { server });
        self.on_membership_change(fx);
    }

    fn on_membership_change(&mut self, fx: &mut Fx<'_>) {
        self.table = None;
        if fx.config().survey > 0 {
            fx.arm(Timer::Settled, fx.config().silence);
        }
    }

    pub(super) fn on_call(&mut self, call: CallId, operation: Get, fx: &mut Fx<'_>) {
        let number = self.next;
        self.next += 1;
        self.pending.insert(number, PendingRequest { call, operation, server: None, attempts: 0 });
        self.send_request(number, fx);
    }

    /// Sends a pending request to the key's current owner, which can differ between attempts.
    fn send_request(&mut self, number: u64, fx: &mut Fx<'_>) {
        let Some(pending) = self.pending.get_mut(&number) else { return };
        fx.arm(Timer::Again(number), backoff(fx.config().timeout, pending.attempts));
        pending.attempts += 1;
        if let Some(server) = pending.server.take() {
            self.in_flight[server] -= 1;
        }
        let (table, _) = self.table.get_or_insert_with(|| place(&self.servers, fx));
        let (config, key) = (fx.config(), pending.operation.key);
        let limits = (config.balance_factor > 0).then(|| {
            let in_flight = self.in_flight.iter().sum::<u64>() + 1;
            capacities(&self.servers, in_flight, config.balance_factor)
        });
        let rule = (limits.as_deref(), config.choices);
        let hash = if config.hashed_keys { key } else { hash(key) };
        let Some(server) = choose(table, hash, &self.in_flight, rule) else {
            fx.count("no_server", 1);
            return;
        };
        self.in_flight[server] += 1;
        pending.server = Some(server);
        let stays = config.algorithm.is_consistent() && limits.is_none() && config.choices == 1;
        let server = fx.all(Role::Server).nth(server).expect("the index is that of a cache");
        fx.emit(Event::Asked { key, server, stays });
        fx.send(server, Message::Get { number, key });
    }

    pub(super) fn retry(&mut self, number: u64, fx: &mut Fx<'_>) {
        fx.count("retries", 1);
        self.send_request(number, fx);
    }

    /// Completes a request. Values are immutable, so a response from any cache is correct.
    pub(super) fn on_value(&mut self, number: u64, value: u64, fx: &mut Fx<'_>) {
        let Some(pending) = self.pending.remove(&number) else { return };
        if let Some(server) = pending.server {
            self.in_flight[server] -= 1;
        }
        fx.disarm(Timer::Again(number));
        fx.reply(pending.call, value);
    }

    /// Measures balance and key movement on sample keys (the `survey` setting). Runs once the set
    /// of live caches has been unchanged for the `silence` timeout.
    pub(super) fn run_survey(&mut self, fx: &mut Fx<'_>) {
        let (table, _) = self.table.get_or_insert_with(|| place(&self.servers, fx));
        survey::measure(table, &self.servers, self.first_survey_key, &mut self.surveyed_owners, fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("caches", self.servers.iter().filter(|server| server.present).count());
        view.field("waiting", self.pending.len());
        let Some((_, diagram)) = &self.table else { return };
        if let Some(shares) = &diagram.shares {
            view.field("shares", shares);
        }
        let node = |(index, _)| NodeId(u32::try_from(index).expect("node IDs fit in 32 bits"));
        let servers = self.servers.iter().enumerate().map(node);
        view.ring("keys", servers, diagram.owners.iter().copied());
    }
}
