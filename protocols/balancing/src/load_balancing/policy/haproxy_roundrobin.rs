//! HAProxy's `roundrobin`: weighted round robin that allows weights to change at run time.
//!
//! A round has as many positions as the total weight, and each pick advances by one position. After
//! a pick, a server is due again total / weight positions later. The remainder of that division
//! accumulates until it adds another position. A usable server is in one of three queues:
//!
//! | Queue | Servers | Order |
//! |---|---|---|
//! | schedule | have a position in this round | by position |
//! | this round's backlog | have not been picked in this round | heaviest first |
//! | next round's backlog | are not due again in this round | heaviest first |
//!
//! A pick takes the scheduled server that is due. If none is due, the backlog fills the gap. When
//! both are empty, the backlogs swap and the next round starts.
//!
//! Source: HAProxy 2.6, `lb_fwrr.c` and `balance roundrobin` in the manual. Tested against
//! recordings of 2.6.12. Not modelled: backup servers.

use rehearsal_sim::prefetch;

use super::pool::{MAX_WEIGHT, Pool, WEIGHT_SCALE};
use super::sorted_deque::SortedDeque;
use super::{Pick, PickContext};

/// A server's entry in a queue: the sort key, the insertion number and the server's index.
type QueueEntry = (u64, u32, u32);

/// The queue that a server is in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Queue {
    /// The server is not usable, and is in no queue.
    None,
    /// The schedule of the current round.
    Schedule,
    /// The backlog with this index.
    Backlog(u8),
}

/// A server's scheduling state. It is kept small, because 100 balancers with 1,000 backends cycle
/// through 100,000 of these.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    /// The sort key. Together with `insertion`, it locates the server in its queue.
    key: u64,
    insertion: u32,
    /// The position in the round at which the server is next due. `last` is its previous position.
    next: u32,
    last: u32,
    weight: u16,
    /// The accumulated remainder of total / weight, which is less than the weight.
    remainder: u16,
    queue: Queue,
}

/// The state of `balance roundrobin`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HaproxyRoundRobin {
    servers: Vec<Server>,
    schedule: SortedDeque<QueueEntry>,
    backlogs: [SortedDeque<QueueEntry>; 2],
    /// The index of this round's backlog. The other one is for the next round.
    backlog: u8,
    position: u32,
    /// The number of positions in this round. A weight change updates only `next_length`, the
    /// length of the next round.
    length: u32,
    next_length: u32,
    /// The number of queue insertions so far, which breaks ties in FIFO order.
    insertions: u32,
}

impl HaproxyRoundRobin {
    pub(super) fn new(pool: &Pool) -> HaproxyRoundRobin {
        let server = |weight: u16| Server {
            next: 0,
            last: 0,
            key: 0,
            insertion: 0,
            weight,
            remainder: 0,
            queue: Queue::None,
        };
        let usable = pool.members().iter().filter(|member| member.is_usable);
        let length = usable.map(|member| u32::from(member.weight)).sum();
        let mut policy = HaproxyRoundRobin {
            servers: pool.members().iter().map(|member| server(member.weight)).collect(),
            schedule: SortedDeque::default(),
            backlogs: [SortedDeque::default(), SortedDeque::default()],
            backlog: 0,
            position: length,
            length,
            next_length: length,
            insertions: 0,
        };
        for (backend, member) in pool.members().iter().enumerate() {
            if member.is_usable {
                policy.add_to_backlog(backend, 0);
            }
        }
        policy
    }

    /// Prefetches the state of the two servers that the next pick is likely to choose from.
    #[inline]
    pub fn prefetch(&self, pool: &Pool) {
        let next =
            [&self.schedule, &self.backlogs[usize::from(self.backlog)]].map(SortedDeque::first);
        for (_, _, backend) in next.into_iter().flatten() {
            prefetch::element(&self.servers, *backend as usize);
            pool.prefetch(*backend as usize);
        }
    }

    fn enqueue(&mut self, backend: usize, queue: Queue, key: u64) {
        self.insertions += 1;
        let server = &mut self.servers[backend];
        (server.queue, server.key, server.insertion) = (queue, key, self.insertions);
        let queue_entry = (key, self.insertions, backend as u32);
        match queue {
            Queue::None => {}
            Queue::Schedule => self.schedule.insert(queue_entry),
            Queue::Backlog(backlog) => self.backlogs[usize::from(backlog)].insert(queue_entry),
        }
    }

    fn dequeue(&mut self, backend: usize) {
        let Server { queue, key, insertion, .. } = self.servers[backend];
        let queue_entry = &(key, insertion, backend as u32);
        match queue {
            Queue::None => {}
            Queue::Schedule => self.schedule.remove(queue_entry),
            Queue::Backlog(backlog) => self.backlogs[usize::from(backlog)].remove(queue_entry),
        }
    }

    /// Adds a server to a backlog. Heavier servers come first, which spreads their picks best.
    fn add_to_backlog(&mut self, backend: usize, backlog: u8) {
        let max_weight = u64::from(MAX_WEIGHT * WEIGHT_SCALE);
        self.enqueue(
            backend,
            Queue::Backlog(backlog),
            max_weight - u64::from(self.servers[backend].weight),
        );
    }

    /// Schedules a server at its next position, or in the next backlog if that is beyond this
    /// round.
    fn reschedule(&mut self, backend: usize) {
        let server = &mut self.servers[backend];
        if server.next >= 2 * self.length || server.next >= self.length + self.next_length {
            server.next -= self.length;
            return self.add_to_backlog(backend, 1 - self.backlog);
        }
        // Sort by position. Among servers with the same position, the heavier one comes first.
        let (range, max_weight) = (u64::from(MAX_WEIGHT), u64::from(MAX_WEIGHT * WEIGHT_SCALE));
        let (remainder, weight) = (u64::from(server.remainder), u64::from(server.weight));
        let lightness = (max_weight + remainder - weight) / u64::from(WEIGHT_SCALE);
        let key = range * u64::from(server.next) + lightness;
        self.enqueue(backend, Queue::Schedule, key);
    }

    /// Returns the server that is due, or else the first in the backlog, or else the next one
    /// scheduled.
    fn next_server(&mut self) -> Option<usize> {
        let first = self.schedule.first().map(|(_, _, backend)| *backend as usize);
        if let Some(first) = first.filter(|first| self.servers[*first].next <= self.position) {
            return Some(first);
        }
        let Some((_, _, backend)) = self.backlogs[usize::from(self.backlog)].first() else {
            return first;
        };
        let backend = *backend as usize;
        (self.servers[backend].next, self.servers[backend].remainder) = (0, 0);
        Some(backend)
    }

    /// Computes a picked server's next position, and advances the round by one position.
    fn advance(&mut self, backend: usize) {
        let server = &mut self.servers[backend];
        if server.next == 0 {
            server.next = self.position;
        }
        server.last = server.next;
        let weight = u32::from(server.weight);
        server.next += self.next_length / weight;
        server.remainder += (self.next_length % weight) as u16;
        if server.remainder >= server.weight {
            server.remainder -= server.weight;
            server.next += 1;
        }
        self.position += 1;
    }

    fn next_round(&mut self) {
        self.backlog = 1 - self.backlog;
        self.length = self.next_length;
        self.position = self.length;
    }

    /// Schedules a server that has become usable.
    fn on_join(&mut self, backend: usize) {
        let left = (self.next_length + self.length).saturating_sub(self.position);
        self.servers[backend].next = self.position + left / u32::from(self.servers[backend].weight);
        self.reschedule(backend);
    }

    /// Reschedules a server after its weight changed.
    fn on_weight_change(&mut self, backend: usize) {
        let queue = self.servers[backend].queue;
        self.dequeue(backend);
        if queue == Queue::Backlog(self.backlog) {
            return self.add_to_backlog(backend, self.backlog);
        }
        let position = self.position;
        let server = &mut self.servers[backend];
        if queue != Queue::Schedule {
            server.next += self.length;
        }
        let step = self.next_length / u32::from(server.weight);
        server.remainder = 0;
        server.next = server.next.min(server.last + step);
        if server.next < position + 2 {
            server.next = position + step;
        }
        self.reschedule(backend);
    }
}

impl Pick for HaproxyRoundRobin {
    fn pick(&mut self, pool: &Pool, ctx: &mut PickContext<'_>) -> Option<usize> {
        // Without usable servers, the round must not advance.
        if self.next_length == 0 {
            return None;
        }
        let (mut chosen, mut avoided, mut skipped) = (None, None, Vec::new());
        let mut is_new_round = false;
        while chosen.is_none() {
            if self.length == 0 {
                (self.length, self.position) = (self.next_length, self.next_length);
            }
            let Some(backend) = self.next_server() else {
                if is_new_round {
                    chosen = avoided;
                    break;
                }
                is_new_round = true;
                self.next_round();
                continue;
            };
            self.advance(backend);
            self.dequeue(backend);
            // A retry skips a server that it has already tried, but at most once.
            if pool.has_room(backend) && (!ctx.has_tried(backend) || avoided.is_some()) {
                chosen = Some(backend);
                break;
            }
            if pool.has_room(backend) {
                avoided = Some(backend);
            }
            skipped.push(backend);
        }
        if let Some(backend) = chosen {
            self.reschedule(backend);
        }
        // Skipped servers lose their turn, and are requeued in reverse order. If a new round has
        // started, their old positions are void, so they go to its backlog.
        for backend in skipped.into_iter().rev().filter(|backend| chosen != Some(*backend)) {
            if is_new_round {
                self.add_to_backlog(backend, self.backlog);
            } else {
                self.reschedule(backend);
            }
        }
        chosen
    }

    fn standing_changed(&mut self, pool: &Pool, backend: usize) {
        let member = &pool.members()[backend];
        let before = u32::from(self.servers[backend].weight);
        let weight = u32::from(member.weight);
        let was_usable = self.servers[backend].queue != Queue::None;
        self.servers[backend].weight = member.weight;
        match (was_usable, member.is_usable) {
            (true, true) if weight != before => {
                self.next_length = self.next_length - before + weight;
                self.on_weight_change(backend);
            }
            (true, false) => {
                self.next_length -= before;
                self.dequeue(backend);
                self.servers[backend].queue = Queue::None;
            }
            (false, true) => {
                self.next_length += weight;
                self.on_join(backend);
            }
            (true, true) | (false, false) => {}
        }
    }
}
