//! Power of d choices: draw a few backends, and take the one with the least load.
//!
//! Two instead of one make the longest of n queues about log log n long instead of log n; more than two
//! hardly help. It reads d loads instead of all, and because chance has its say, many balancers with
//! the same stale news do not all run to the same backend.
//!
//! Sources: Azar, Broder, Karlin & Upfal 1999; Mitzenmacher, *The Power of Two Choices in Randomized Load
//! Balancing*, 2001. nginx has it as `random two least_conn`, Envoy as `LEAST_REQUEST`.

use super::random::any;
use super::view::View;
use super::{Ask, Pick};

/// The state of the power of d choices.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Choices {
    /// How many are drawn, d: different ones, as long as there are as many.
    pub d: usize,
    /// Whether one may be drawn again, as Envoy does: then there are fewer to choose from, and with few
    /// backends often none.
    pub may_repeat: bool,
}

impl Pick for Choices {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let is_better = |one, other| view.has_less(one, other);
        if self.may_repeat {
            let drawn = (0..self.d).filter_map(|_| any(view, ask));
            let with_room = drawn.filter(|number| view.has_room(*number));
            return with_room.reduce(|best, next| if is_better(next, best) { next } else { best });
        }
        best_of(self.d, view, ask, is_better)
    }
}

/// Draws `d` different backends that have room, and takes the first unless a later one `is_better`.
pub(super) fn best_of(
    d: usize,
    view: &View,
    ask: &mut Ask<'_>,
    is_better: impl Fn(usize, usize) -> bool,
) -> Option<usize> {
    let count = view.usable().len();
    let mut best = None;
    // The places that were drawn, in order.
    let mut drawn = [0; MOST_CHOICES];
    for nth in 0..d.min(count).min(MOST_CHOICES) {
        // A place among those that are left, counted past the others.
        let mut place = ask.draw(count - nth);
        let mut before = 0;
        while before < nth && drawn[before] <= place {
            place += 1;
            before += 1;
        }
        drawn.copy_within(before..nth, before + 1);
        drawn[before] = place;
        let number = view.usable_at(place);
        if !view.has_room(number) || ask.avoids(number) {
            continue;
        }
        if best.is_none_or(|best| is_better(number, best)) {
            best = Some(number);
        }
    }
    best
}

/// The most backends that are drawn for one request.
pub(crate) const MOST_CHOICES: usize = 16;
