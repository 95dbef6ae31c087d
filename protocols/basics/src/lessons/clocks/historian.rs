//! The historian: it hears of events in any order, and puts them into one.

use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::{Fx, Moment, Place, Stamp};

/// What has happened, in the order of the clock that `[clocks] order` names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Historian {
    history: SortedMap<Place, Stamp>,
}

impl Historian {
    /// Puts an event into its place, and compares it with all that it knows.
    pub(super) fn write_down(&mut self, stamp: Stamp, fx: &mut Fx<'_>) {
        let place = stamp.place(fx.config().order);
        if self.history.contains_key(&place) {
            return; // the network made two of one
        }
        let concurrent = self.concurrent_with(&stamp).count() as u64;
        fx.count("events", 1);
        fx.count("concurrent_pairs", concurrent);
        fx.count("ordered_pairs", self.history.len() as u64 - concurrent);
        self.history.insert(place, stamp);
    }

    /// The events that neither can have caused this one nor come from it.
    fn concurrent_with(&self, stamp: &Stamp) -> impl Iterator<Item = Moment> {
        let others = self.history.values();
        let others = others.filter(move |other| !other.is_before(stamp) && !stamp.is_before(other));
        others.map(|other| other.moment).filter(move |other| *other != stamp.moment)
    }

    pub(super) fn view(&self, view: &mut View) {
        let moments = self.history.values().map(|stamp| stamp.moment);
        view.field("history", format!("{:?}", moments.collect::<Vec<_>>()));
        let pairs = self.history.values().flat_map(|one| {
            let later = self.concurrent_with(one).filter(|other| *other > one.moment);
            later.map(|other| (one.moment, other))
        });
        view.field("concurrent", format!("{:?}", pairs.take(20).collect::<Vec<_>>()));
    }
}
