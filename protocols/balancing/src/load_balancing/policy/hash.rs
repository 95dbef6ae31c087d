//! By the key: requests about the same thing go to the same backend, whoever balances them.
//!
//! Caches stay warm and sessions stay where they are, and a popular key is a popular backend. Where keys
//! belong is computed in [`parts::hashing`](rehearsal_protocols_common::hashing), which has what each way costs when
//! backends come and go; this is what balancers do with it.
//!
//! HAProxy's `random` is here, too: it draws a point on the ring of `hash-type consistent`, so that shares are
//! those of the ring (for three equal servers 0.34, 0.29 and 0.37), and takes the better of several draws.
//!
//! Source: HAProxy 2.6, `backend.c` (`get_server_uh`, `get_server_rnd`) and `balance` in its manual. Not
//! simulated: the queue of each server; who finds a backend full waits for any.

use rehearsal_protocols_common::digest;
use rehearsal_protocols_common::hashing::haproxy::{Function, Ring};
use rehearsal_protocols_common::hashing::maglev::{Maglev, SMALL};
use rehearsal_protocols_common::hashing::modulo::Modulo;
use rehearsal_protocols_common::hashing::rendezvous::Rendezvous;
use rehearsal_protocols_common::hashing::{Placement, Server};

use super::view::View;
use super::{Ask, Pick};

/// Where keys belong.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Table {
    Modulo(Modulo),
    Ring(Ring),
    Rendezvous(Rendezvous),
    Maglev(Maglev),
}

/// Which table to make.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// HAProxy's `hash-type map-based`.
    Modulo,
    /// HAProxy's `hash-type consistent`.
    Ring,
    /// Highest random weight.
    Rendezvous,
    /// A table that is even to one entry.
    Maglev,
}

/// Backends as placements see them. HAProxy numbers servers from 1.
pub(super) fn servers(view: &View) -> Vec<Server> {
    let server = |(id, member): (u32, &super::Member)| Server {
        id,
        weight: member.share.into(),
        present: member.is_usable,
    };
    (1..).zip(view.members()).map(server).collect()
}

/// The state of a policy that goes by the key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ByKey {
    kind: Kind,
    table: Table,
    /// `hash-balance-factor`: the most that a backend may have, in percent of an equal load.
    factor: Option<u32>,
}

impl ByKey {
    pub(super) fn new(view: &View, kind: Kind, factor: Option<u32>) -> ByKey {
        let servers = servers(view);
        let table = match kind {
            Kind::Modulo => Table::Modulo(Modulo::new(&servers)),
            Kind::Ring => Table::Ring(Ring::new(&servers)),
            Kind::Rendezvous => Table::Rendezvous(Rendezvous::new(&servers)),
            Kind::Maglev => Table::Maglev(Maglev::new(&servers, SMALL)),
        };
        ByKey { kind, table, factor }
    }
}

/// A key as a path, `/key17`, hashed as `balance uri` does.
fn uri_hash(key: u64, avalanche: bool) -> u64 {
    let mut text = *b"/key00000000000000000000";
    let (mut digits, mut left) = (0, key);
    while digits == 0 || left > 0 {
        digits += 1;
        text[24 - digits] = b'0' + (left % 10) as u8;
        left /= 10;
    }
    text.copy_within(24 - digits.., 4);
    Function::Sdbm.of(&text[..4 + digits], avalanche).into()
}

impl Pick for ByKey {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let mut fits = |number| !ask.avoids(number);
        let picked = match &self.table {
            Table::Modulo(table) => table.find(uri_hash(ask.key, false), &mut fits),
            Table::Ring(ring) => {
                let all = view.in_flight();
                ring.find(uri_hash(ask.key, true), &mut |number| {
                    let has = view.carried(number);
                    fits(number)
                        && self.factor.is_none_or(|factor| has < ring.slots(number, all, factor))
                })
            }
            Table::Rendezvous(table) => table.find(digest::of(&[ask.key]), &mut fits),
            Table::Maglev(table) => table.find(digest::of(&[ask.key]), &mut fits),
        };
        picked.filter(|number| view.has_room(*number))
    }

    fn standing_changed(&mut self, view: &View, _: usize) {
        *self = ByKey::new(view, self.kind, self.factor);
    }
}

/// The state of HAProxy's `balance random`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HaproxyRandom {
    ring: Ring,
    draws: u32,
}

impl HaproxyRandom {
    pub(super) fn new(view: &View, draws: u32) -> HaproxyRandom {
        HaproxyRandom { ring: Ring::new(&servers(view)), draws }
    }
}

impl Pick for HaproxyRandom {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let load = |number: usize| u64::from(view.load(number));
        let weight = |number: usize| u64::from(view.members()[number].weight);
        let mut best = None;
        for _ in 0..self.draws {
            let point = (ask.dice)(1 << 32);
            let drawn = self.ring.find(point, &mut |number| !ask.avoids(number))?;
            // Of equals the last that was drawn.
            best = best
                .filter(|best| load(drawn) * weight(*best) > load(*best) * weight(drawn))
                .or(Some(drawn));
        }
        best.filter(|number| view.has_room(*number))
    }

    fn standing_changed(&mut self, view: &View, _: usize) {
        self.ring = Ring::new(&servers(view));
    }
}
