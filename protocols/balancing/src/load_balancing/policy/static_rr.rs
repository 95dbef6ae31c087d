//! HAProxy's `static-rr`: a list is made once, and gone through again and again.
//!
//! It is the table of `hash-type map-based` ([`modulo`](rehearsal_protocols_common::hashing::modulo)), read in order. It
//! has each server as often as its weight says, and is made anew when a server goes or comes back; weights
//! can not change while it runs.
//!
//! Source: HAProxy 2.6, `lb_map.c` and `balance static-rr` in its manual; compared with recordings of
//! 2.6.12.

use rehearsal_protocols_common::hashing::modulo::Modulo;

use super::hash::servers;
use super::view::View;
use super::{Ask, Pick};

/// The state of `balance static-rr`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StaticRoundRobin {
    list: Modulo,
    next: usize,
}

impl StaticRoundRobin {
    pub(super) fn new(view: &View) -> StaticRoundRobin {
        StaticRoundRobin { list: Modulo::new(&servers(view)), next: 0 }
    }
}

impl Pick for StaticRoundRobin {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let list = self.list.entries();
        let length = list.len();
        // HAProxy wraps the index only here, so it continues into a list that has grown.
        if length > 0 && self.next >= length {
            self.next = 0;
        }
        let mut avoided = None;
        for ahead in 0..length {
            let place = (self.next + ahead) % length;
            let number = list[place];
            if !view.has_room(number) {
                continue;
            }
            if !ask.avoids(number) {
                self.next = place + 1;
                return Some(number);
            }
            avoided = Some(place);
        }
        let place = avoided?;
        self.next = place + 1;
        Some(list[place])
    }

    fn standing_changed(&mut self, view: &View, _: usize) {
        self.list = Modulo::new(&servers(view));
    }
}
