//! Join the idle queue: backends say when they have nothing to do, and get the next request.
//!
//! Nobody is asked when a request comes, so it costs no time then; and an idle backend tells one balancer
//! only, so that several do not all run to it. Without an idle backend chance decides.
//!
//! Source: Lu, Xie, Kliot, Geller, Larus & Greenberg, *Join-Idle-Queue*, 2011 (JIQ-Random).

use std::collections::VecDeque;

use super::random::any;
use super::view::View;
use super::{Ask, Pick};

/// Who said that it is idle, and was given nothing since.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct IdleQueue(VecDeque<u32>);

impl Pick for IdleQueue {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        while let Some(number) = self.0.pop_front() {
            let number = number as usize;
            if view.members()[number].is_usable && view.has_room(number) && !ask.avoids(number) {
                return Some(number);
            }
        }
        any(view, ask).filter(|number| view.has_room(*number))
    }

    fn idles(&mut self, number: usize) {
        self.0.push_back(number as u32);
    }
}
