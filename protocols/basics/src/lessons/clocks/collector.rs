//! The historian node, which collects the events of all processes and sorts them into a total
//! order.

use std::ops::Range;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::view::View;

use super::{Fx, Place, Stamp};

/// The number of concurrent pairs that the view shows.
const SHOWN_PAIRS: usize = 20;

/// Events of one process, in an order on which the vector clocks and the selected clock agree.
type Chain = Vec<(Place, Stamp)>;

/// The reported events, sorted by the clock that `[clocks] order` selects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct EventCollector {
    history: SortedSet<Place>,
    /// A process has one chain, unless one of its clocks went backwards.
    chains: SortedMap<NodeId, Vec<Chain>>,
    /// The first concurrent pairs. The event with the lower ID comes first in a pair.
    shown: Vec<(Place, Place)>,
}

/// The events of a chain that happened neither before nor after `stamp`. They are adjacent: the
/// chain starts with its causes and ends with its effects.
fn concurrent_range(chain: &Chain, stamp: &Stamp) -> Range<usize> {
    let start = chain.partition_point(|(_, other)| other.happened_before(stamp));
    start..start + chain[start..].partition_point(|(_, other)| !stamp.happened_before(other))
}

impl EventCollector {
    /// Inserts an event, and counts how many known events are concurrent with it or causally
    /// related to it.
    pub(super) fn insert(&mut self, stamp: Stamp, fx: &mut Fx<'_>) {
        let (place, known) = (stamp.place(fx.config().order), self.history.len());
        if !self.history.insert(place) {
            return; // the network duplicated the report
        }
        let concurrent = self.pair(place, &stamp);
        self.add_to_chain(place, stamp);
        fx.count("events", 1);
        fx.count("concurrent_pairs", concurrent as u64);
        fx.count("ordered_pairs", (known - concurrent) as u64);
    }

    /// Counts the known events that are concurrent with a new one, and updates the shown pairs.
    fn pair(&mut self, place: Place, stamp: &Stamp) -> usize {
        let mut count = 0;
        for chain in self.chains.values().flatten() {
            let range = &chain[concurrent_range(chain, stamp)];
            // A process that lost its disk reuses event IDs. Such events do not form a pair.
            let lower = &range[..range.partition_point(|(other, _)| other.moment < place.moment)];
            let higher = &range[range.partition_point(|(other, _)| other.moment <= place.moment)..];
            count += lower.len() + higher.len();
            let lower = lower.iter().take(SHOWN_PAIRS).map(|(other, _)| (*other, place));
            let higher = higher.iter().take(SHOWN_PAIRS).map(|(other, _)| (place, *other));
            for pair in lower.chain(higher) {
                self.shown.insert(self.shown.partition_point(|other| *other < pair), pair);
                self.shown.truncate(SHOWN_PAIRS);
            }
        }
        count
    }

    fn add_to_chain(&mut self, place: Place, stamp: Stamp) {
        let chains = self.chains.entry(place.moment.process).or_default();
        for chain in &mut *chains {
            let index = chain.partition_point(|(other, _)| *other < place);
            if concurrent_range(chain, &stamp) == (index..index) {
                return chain.insert(index, (place, stamp));
            }
        }
        chains.push(vec![(place, stamp)]);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.list("history", self.history.iter().map(|place| place.moment));
        view.list("concurrent", self.shown.iter().map(|(a, b)| (a.moment, b.moment)));
    }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::time::LocalTime;

    use super::super::{EventId, Order};
    use super::*;

    /// The events arrive out of order, their clocks go backwards, and their IDs repeat.
    #[test]
    fn chains_agree_with_comparing_every_pair() {
        let (mut collector, mut known, mut pairs) =
            (EventCollector::default(), Chain::new(), vec![]);
        for time in (0..211_u64).map(|index| index * 37 % 211) {
            let vector = Vec::from([7, 11, 13].map(|period| time / 30 + time * time % period));
            let process = NodeId((time % 3) as u32);
            let moment = EventId { process, nth: vector[process.index()] };
            let stamp = Stamp { moment, wall: LocalTime(0), lamport: time, vector };
            let (place, before) = (stamp.place(Order::Lamport), pairs.len());
            for (at, other) in known.iter().filter(|(at, _)| at.moment != moment) {
                if !other.happened_before(&stamp) && !stamp.happened_before(other) {
                    pairs.push(if at.moment < moment { (*at, place) } else { (place, *at) });
                }
            }
            assert_eq!(collector.pair(place, &stamp), pairs.len() - before);
            pairs.sort();
            pairs.truncate(SHOWN_PAIRS);
            assert_eq!(collector.shown, pairs);
            collector.add_to_chain(place, stamp.clone());
            known.push((place, stamp));
        }
        assert_eq!(pairs.len(), SHOWN_PAIRS);
    }
}
