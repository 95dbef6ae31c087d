//! A client: hears which caches there are, and computes where to ask.

use rehearsal_protocols_common::hashing::bounded::capacities;
use rehearsal_protocols_common::hashing::{self, Placement as _};
use rehearsal_protocols_common::patience::wait;
use rehearsal_protocols_common::roles::Role;
use rehearsal_sim::history::CallId;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::table::{Table, choose, hash};
use super::{Event, Fx, Get, Message, Timer, survey};

/// A client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    /// The caches in the order of their names, with the ids that they have told.
    servers: Vec<hashing::Server>,
    /// Where keys are; made anew when it is needed and the caches have changed.
    table: Option<Table>,
    /// The requests under way to each cache.
    under_way: Vec<u64>,
    /// What was asked for and not answered yet, by number.
    waiting: SortedMap<u64, Waiting>,
    next: u64,
    /// The first key of the survey, and where its keys were at the last.
    first: u64,
    places: Vec<Option<usize>>,
}

/// Of so many keys pictures show where they are.
const PICTURED: u64 = 180;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Waiting {
    call: CallId,
    operation: Get,
    /// Whom it was asked last, if any cache was there.
    server: Option<usize>,
    tries: u32,
}

impl Client {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Client {
        let unheard = |_| hashing::Server { id: 0, weight: 1, present: false };
        let servers: Vec<hashing::Server> = fx.all(Role::Server).map(unheard).collect();
        Client {
            table: None,
            under_way: vec![0; servers.len()],
            servers,
            waiting: SortedMap::new(),
            next: fx.incarnation() << 32,
            first: fx.pick(1 << 62),
            places: Vec::new(),
        }
    }

    /// A cache says that it is there.
    pub(super) fn heard(&mut self, from: NodeId, id: u32, fx: &mut Fx<'_>) {
        fx.arm(Timer::Silent(from), fx.config().silence);
        let server = &mut self.servers[from.0 as usize];
        if !server.present || server.id != id {
            (server.id, server.present) = (id, true);
            fx.note(Event::Came { server: from });
            self.changed(fx);
        }
    }

    /// A cache has said nothing for too long.
    pub(super) fn silent(&mut self, server: NodeId, fx: &mut Fx<'_>) {
        self.servers[server.0 as usize].present = false;
        fx.count("server_went", 1);
        fx.note(Event::Went { server });
        self.changed(fx);
    }

    fn changed(&mut self, fx: &mut Fx<'_>) {
        self.table = None;
        if fx.config().survey > 0 {
            fx.arm(Timer::Settled, fx.config().silence);
        }
    }

    pub(super) fn call(&mut self, call: CallId, operation: Get, fx: &mut Fx<'_>) {
        let number = self.next;
        self.next += 1;
        self.waiting.insert(number, Waiting { call, operation, server: None, tries: 0 });
        self.ask(number, fx);
    }

    /// Asks whoever has the key now, which need not be who had it before.
    fn ask(&mut self, number: u64, fx: &mut Fx<'_>) {
        let Some(waiting) = self.waiting.get_mut(&number) else { return };
        fx.arm(Timer::Again(number), wait(fx.config().timeout, waiting.tries));
        waiting.tries += 1;
        if let Some(server) = waiting.server.take() {
            self.under_way[server] -= 1;
        }
        let table = self.table.get_or_insert_with(|| Table::new(&self.servers, fx));
        let (config, key) = (fx.config(), waiting.operation.key);
        let limits = (config.balance_factor > 0).then(|| {
            let under_way = self.under_way.iter().sum::<u64>() + 1;
            capacities(&self.servers, under_way, config.balance_factor)
        });
        let rule = (limits.as_deref(), config.choices);
        let hash = if config.hashed_keys { key } else { hash(key) };
        let Some(server) = choose(table, hash, &self.under_way, rule) else {
            fx.count("no_server", 1);
            return;
        };
        self.under_way[server] += 1;
        waiting.server = Some(server);
        let stays = config.algorithm.is_consistent() && limits.is_none() && config.choices == 1;
        let server = fx.all(Role::Server).nth(server).expect("servers have positions");
        fx.note(Event::Asked { key, server, stays });
        fx.send(server, Message::Get { number, key });
    }

    pub(super) fn ask_again(&mut self, number: u64, fx: &mut Fx<'_>) {
        fx.count("retries", 1);
        self.ask(number, fx);
    }

    /// A value comes. Whoever sent it, it is the right one: values do not change.
    pub(super) fn answered(&mut self, number: u64, value: u64, fx: &mut Fx<'_>) {
        let Some(waiting) = self.waiting.remove(&number) else { return };
        if let Some(server) = waiting.server {
            self.under_way[server] -= 1;
        }
        fx.disarm(Timer::Again(number));
        fx.reply(waiting.call, value);
    }

    /// The caches have been the same for a while: time to count.
    pub(super) fn settled(&mut self, fx: &mut Fx<'_>) {
        let table = self.table.get_or_insert_with(|| Table::new(&self.servers, fx));
        survey::take(table, &self.servers, self.first, &mut self.places, fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("caches", self.servers.iter().filter(|server| server.present).count());
        view.field("waiting", self.waiting.len());
        let arcs = |table: &Table| match table {
            Table::Ring(ring) => {
                let percent = |arc| format!("{} %", (arc * 100) >> 64);
                let arcs = ring.arcs(self.servers.len()).into_iter().map(percent);
                Some(arcs.collect::<Vec<_>>().join(", "))
            }
            _ => None,
        };
        let Some(table) = &self.table else { return };
        if let Some(arcs) = arcs(table) {
            view.field("shares", arcs);
        }
        // One key out of every such part of all hashes, so that remainders are spread too.
        let part = u64::MAX / PICTURED;
        let keys = (0..PICTURED).map(|place| place * part + hash(place) % part);
        let node = |(place, _)| NodeId(u32::try_from(place).expect("nodes have small numbers"));
        let servers = self.servers.iter().enumerate().map(node);
        view.ring("keys", servers, keys.map(|key| table.owner(key)));
    }
}
