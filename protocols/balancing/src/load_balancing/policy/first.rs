//! `first`: the first backend that has room. Fills one after the other, so that the last can be turned
//! off; without a bound on what a backend may have, the first gets everything.
//!
//! Source: HAProxy 2.6, `lb_fas.c` and `balance first` in its manual; compared with recordings of 2.6.12.

use super::view::View;
use super::{Ask, Pick};

/// `first` remembers nothing.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct First;

impl Pick for First {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let can_take = |number: &usize| view.members()[*number].is_usable && view.has_room(*number);
        let mut with_room = (0..view.members().len()).filter(can_take);
        let first = with_room.next()?;
        if ask.avoids(first) {
            with_room.find(|number| !ask.avoids(*number)).or(Some(first))
        } else {
            Some(first)
        }
    }
}
