//! HAProxy's `roundrobin`: a circle on which heavy servers stand more often.
//!
//! The circle has as many positions as all weights together, and each pick advances by one. A server
//! is due again after total/weight positions; what the division leaves over is kept until it makes a
//! position more. Servers that were not seen yet in this round wait in a pool, the heaviest first, and
//! fill the holes. A server whose next turn lies beyond the round waits in the pool of the next.
//! Weights may change at any time, at the cost of keeping everybody in order.
//!
//! Source: HAProxy 2.6, `lb_fwrr.c` and `balance roundrobin` in its manual; compared with recordings of
//! 2.6.12. Not simulated: backup servers.

use rehearsal_sim::prefetch;

use super::ranking::Ranking;
use super::view::{HEAVIEST, SCALE, View};
use super::{Ask, Pick};

/// Where a server stands: a key, then who came first, then its number.
type Place = (u64, u32, u32);

/// What a server waits in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Waits {
    /// It is down.
    Nowhere,
    /// The circle of this round, by its next position.
    Circle,
    /// One of the two pools, by weight.
    Pool(u8),
}

/// A server. A hundred balancers have a hundred thousand of these, each of which has its turn: they are kept
/// small.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    /// Its key and its entry where it waits.
    key: u64,
    entry: u32,
    /// Its next position, and the one before.
    next: u32,
    last: u32,
    weight: u16,
    /// What the divisions left over: less than the weight.
    rest: u16,
    waits: Waits,
}

/// The state of `balance roundrobin`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HaproxyRoundRobin {
    servers: Vec<Server>,
    circle: Ranking<Place>,
    pools: [Ranking<Place>; 2],
    /// Which pool is that of this round; the other is that of the next.
    pool: u8,
    position: u32,
    /// The positions of this round, and those of the next.
    length: u32,
    next_length: u32,
    /// How often a server was put somewhere: among equals the first that came is the first to go.
    entries: u32,
}

impl HaproxyRoundRobin {
    pub(super) fn new(view: &View) -> HaproxyRoundRobin {
        let server = |weight: u16| Server {
            next: 0,
            last: 0,
            key: 0,
            entry: 0,
            weight,
            rest: 0,
            waits: Waits::Nowhere,
        };
        let usable = view.members().iter().filter(|member| member.is_usable);
        let length = usable.map(|member| u32::from(member.weight)).sum();
        let mut policy = HaproxyRoundRobin {
            servers: view.members().iter().map(|member| server(member.weight)).collect(),
            circle: Ranking::default(),
            pools: [Ranking::default(), Ranking::default()],
            pool: 0,
            position: length,
            length,
            next_length: length,
            entries: 0,
        };
        for (number, member) in view.members().iter().enumerate() {
            if member.is_usable {
                policy.wait_in_pool(number, 0);
            }
        }
        policy
    }

    /// Fetches what is known of those who may be next.
    #[inline]
    pub fn prefetch(&self, view: &View) {
        let next = [&self.circle, &self.pools[usize::from(self.pool)]].map(Ranking::first);
        for (_, _, number) in next.into_iter().flatten() {
            prefetch::element(&self.servers, *number as usize);
            view.prefetch(*number as usize);
        }
    }

    fn put(&mut self, number: usize, waits: Waits, key: u64) {
        self.entries += 1;
        let server = &mut self.servers[number];
        (server.waits, server.key, server.entry) = (waits, key, self.entries);
        let place = (key, self.entries, number as u32);
        match waits {
            Waits::Nowhere => {}
            Waits::Circle => self.circle.insert(place),
            Waits::Pool(pool) => self.pools[usize::from(pool)].insert(place),
        }
    }

    fn take_out(&mut self, number: usize) {
        let Server { waits, key, entry, .. } = self.servers[number];
        let place = &(key, entry, number as u32);
        match waits {
            Waits::Nowhere => {}
            Waits::Circle => self.circle.remove(place),
            Waits::Pool(pool) => self.pools[usize::from(pool)].remove(place),
        }
    }

    /// Heavy servers come first, which spreads them best.
    fn wait_in_pool(&mut self, number: usize, pool: u8) {
        let heaviest = u64::from(HEAVIEST * SCALE);
        self.put(number, Waits::Pool(pool), heaviest - u64::from(self.servers[number].weight));
    }

    /// Puts a server where its next position belongs.
    fn wait_for_turn(&mut self, number: usize) {
        let server = &mut self.servers[number];
        if server.next >= 2 * self.length || server.next >= self.length + self.next_length {
            server.next -= self.length;
            return self.wait_in_pool(number, 1 - self.pool);
        }
        let (range, heaviest) = (u64::from(HEAVIEST), u64::from(HEAVIEST * SCALE));
        let (rest, weight) = (u64::from(server.rest), u64::from(server.weight));
        let lightness = (heaviest + rest - weight) / u64::from(SCALE);
        let key = range * u64::from(server.next) + lightness;
        self.put(number, Waits::Circle, key);
    }

    /// Who is due; if nobody is, the first of the pool; if that is empty, who is due next.
    fn due(&mut self) -> Option<usize> {
        let first = self.circle.first().map(|(_, _, number)| *number as usize);
        if let Some(first) = first.filter(|first| self.servers[*first].next <= self.position) {
            return Some(first);
        }
        let Some((_, _, number)) = self.pools[usize::from(self.pool)].first() else { return first };
        let number = *number as usize;
        (self.servers[number].next, self.servers[number].rest) = (0, 0);
        Some(number)
    }

    fn advance(&mut self, number: usize) {
        let server = &mut self.servers[number];
        if server.next == 0 {
            server.next = self.position;
        }
        server.last = server.next;
        let weight = u32::from(server.weight);
        server.next += self.next_length / weight;
        server.rest += (self.next_length % weight) as u16;
        if server.rest >= server.weight {
            server.rest -= server.weight;
            server.next += 1;
        }
        self.position += 1;
    }

    fn next_round(&mut self) {
        self.pool = 1 - self.pool;
        self.length = self.next_length;
        self.position = self.length;
    }

    /// Where a server joins that was down.
    fn join(&mut self, number: usize) {
        let left = (self.next_length + self.length).saturating_sub(self.position);
        self.servers[number].next = self.position + left / u32::from(self.servers[number].weight);
        self.wait_for_turn(number);
    }

    /// Where a server stands after its weight changed.
    fn reweigh(&mut self, number: usize) {
        let waits = self.servers[number].waits;
        self.take_out(number);
        if waits == Waits::Pool(self.pool) {
            return self.wait_in_pool(number, self.pool);
        }
        let position = self.position;
        let server = &mut self.servers[number];
        if waits != Waits::Circle {
            server.next += self.length;
        }
        let step = self.next_length / u32::from(server.weight);
        server.rest = 0;
        server.next = server.next.min(server.last + step);
        if server.next < position + 2 {
            server.next = position + step;
        }
        self.wait_for_turn(number);
    }
}

impl Pick for HaproxyRoundRobin {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        // A request that finds no server does not advance the round.
        if self.next_length == 0 {
            return None;
        }
        let (mut chosen, mut avoided, mut passed_over) = (None, None, Vec::new());
        let mut has_turned = false;
        while chosen.is_none() {
            if self.length == 0 {
                (self.length, self.position) = (self.next_length, self.next_length);
            }
            let Some(number) = self.due() else {
                if has_turned {
                    chosen = avoided;
                    break;
                }
                has_turned = true;
                self.next_round();
                continue;
            };
            self.advance(number);
            self.take_out(number);
            if view.has_room(number) && (!ask.avoids(number) || avoided.is_some()) {
                chosen = Some(number);
                break;
            }
            if view.has_room(number) {
                avoided = Some(number);
            }
            passed_over.push(number);
        }
        if let Some(number) = chosen {
            self.wait_for_turn(number);
        }
        // Those that were full or to be avoided had their turn; after the end of a round only their
        // weight counts. The last that was passed over goes back first.
        for number in passed_over.into_iter().rev().filter(|number| chosen != Some(*number)) {
            match has_turned {
                true => self.wait_in_pool(number, self.pool),
                false => self.wait_for_turn(number),
            }
        }
        chosen
    }

    fn standing_changed(&mut self, view: &View, number: usize) {
        let member = &view.members()[number];
        let before = u32::from(self.servers[number].weight);
        let weight = u32::from(member.weight);
        let was_usable = self.servers[number].waits != Waits::Nowhere;
        self.servers[number].weight = member.weight;
        match (was_usable, member.is_usable) {
            (true, true) if weight != before => {
                self.next_length = self.next_length - before + weight;
                self.reweigh(number);
            }
            (true, false) => {
                self.next_length -= before;
                self.take_out(number);
                self.servers[number].waits = Waits::Nowhere;
            }
            (false, true) => {
                self.next_length += weight;
                self.join(number);
            }
            (true, true) | (false, false) => {}
        }
    }
}
