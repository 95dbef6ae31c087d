//! Chance: every backend as likely, or as likely as its weight says.
//!
//! Nothing is remembered and nothing compared, so any number of balancers can do it side by side. The
//! queues are those of single servers with a load each: long ones (Mitzenmacher 2001, Section 1).

use super::view::View;
use super::{Ask, Pick};

/// Every usable backend as likely, whatever its weight.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Random;

impl Pick for Random {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let drawn = any(view, ask)?;
        view.has_room(drawn).then_some(drawn)
    }
}

/// One of the usable backends; one that is to be avoided only if there is no other.
pub(super) fn any(view: &View, ask: &mut Ask<'_>) -> Option<usize> {
    let count = view.usable().len();
    if count == 0 {
        return None;
    }
    let drawn = view.usable_at(ask.draw(count));
    if ask.avoids(drawn) { another(view, ask, |_| 1).or(Some(drawn)) } else { Some(drawn) }
}

/// One of the usable backends that have room and are not to be avoided, as likely as its weight says.
pub(in super::super) fn with_room(view: &View, ask: &mut Ask<'_>) -> Option<usize> {
    another(view, ask, |number| if view.has_room(number) { weight(view, number) } else { 0 })
}

fn weight(view: &View, number: usize) -> u64 {
    view.members()[number].weight.into()
}

/// One of the usable backends that are not to be avoided, by their shares. It looks at all of them, which is for
/// the few requests that were drawn a backend that will not do.
fn another(view: &View, ask: &mut Ask<'_>, share: impl Fn(usize) -> u64) -> Option<usize> {
    let shares = |ask: &Ask<'_>| -> Vec<(usize, u64)> {
        let numbers = (0..view.usable().len()).map(|place| view.usable_at(place));
        numbers.filter(|number| !ask.avoids(*number)).map(|n| (n, share(n))).collect()
    };
    let shares = shares(ask);
    let total: u64 = shares.iter().map(|(_, share)| share).sum();
    let mut point = if total > 0 { (ask.dice)(total) } else { return None };
    let is_there = |(_, share): &&(usize, u64)| {
        let is_there = point < *share;
        point = point.saturating_sub(*share);
        is_there
    };
    shares.iter().find(is_there).map(|(number, _)| *number)
}

/// Every usable backend as likely as its weight says.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WeightedRandom {
    /// The weights of all backends up to each, those that are not usable counting nothing.
    sums: Vec<u64>,
}

impl WeightedRandom {
    pub(super) fn new(view: &View) -> WeightedRandom {
        let mut sum = 0;
        let add = |member: &super::Member| {
            sum += if member.is_usable { u64::from(member.weight) } else { 0 };
            sum
        };
        WeightedRandom { sums: view.members().iter().map(add).collect() }
    }
}

impl Pick for WeightedRandom {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        let total = self.sums.last().copied().filter(|total| *total > 0)?;
        let point = (ask.dice)(total);
        let drawn = self.sums.partition_point(|sum| *sum <= point);
        let picked = if ask.avoids(drawn) {
            another(view, ask, |number| weight(view, number)).unwrap_or(drawn)
        } else {
            drawn
        };
        view.has_room(picked).then_some(picked)
    }

    fn standing_changed(&mut self, view: &View, _: usize) {
        *self = WeightedRandom::new(view);
    }
}
