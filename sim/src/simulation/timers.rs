//! The armed timers of a node.

use std::cmp::Ordering;
use std::hash::Hash;

use rehearsal_core::sort::CompactSort;

use super::queue::Handle;
use crate::time::LocalTime;
use rehearsal_core::hash::Map;

/// An armed timer: its event in the queue, and its deadline on the node's monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Armed {
    /// `None` while the node is paused, and in scripts, where commands fire timers.
    pub(crate) scheduled: Option<Handle>,
    pub(crate) deadline: LocalTime,
    /// The timer's position in the order of arming, across all nodes.
    pub(crate) nth: u64,
}

/// The maximum length of the list that is searched linearly. Most nodes have one to three timers,
/// but some have one per request.
const MAX_LIST_LEN: usize = 12;

/// A map from timers to their state. One timer is stored inline, because a cache miss can cost as
/// much as the rest of a step. The others are in a list, or in a hash map if there are many.
#[derive(Debug)]
pub(crate) struct Timers<T> {
    /// An arbitrary one of the timers. `None` only if no timer is armed.
    inline: Option<(T, Armed)>,
    others: Others<T>,
}

#[derive(Debug)]
enum Others<T> {
    /// An unordered list.
    Few(Vec<(T, Armed)>),
    Many(Box<Map<T, Armed>>),
}

impl<T> Default for Timers<T> {
    fn default() -> Timers<T> {
        Timers { inline: None, others: Others::Few(Vec::new()) }
    }
}

impl<T: Clone + Ord + Hash> Timers<T> {
    /// Arms a timer. If it was already scheduled, returns the old event for the caller to cancel.
    #[inline(always)]
    pub(crate) fn set(&mut self, timer: &T, armed: Armed) -> Option<Handle> {
        match &mut self.inline {
            None => {
                self.inline = Some((timer.clone(), armed));
                None
            }
            Some((name, old)) if *name == *timer => std::mem::replace(old, armed).scheduled,
            Some(_) => self.others.set(timer, armed),
        }
    }

    #[inline(always)]
    pub(crate) fn remove(&mut self, timer: &T) -> Option<Armed> {
        match &self.inline {
            Some((name, _)) if *name == *timer => {
                let next = self.others.pop();
                std::mem::replace(&mut self.inline, next).map(|(_, armed)| armed)
            }
            _ => self.others.remove(timer),
        }
    }

    /// The timer with the earliest deadline. `None` also if there are too many to search.
    pub(crate) fn earliest(&self) -> Option<&(T, Armed)> {
        let Others::Few(list) = &self.others else { return None };
        self.inline.iter().chain(list).min_by_key(|(_, armed)| (armed.deadline, armed.nth))
    }

    /// All armed timers, sorted by value.
    pub(crate) fn names(&self) -> Vec<T> {
        self.sorted_by(|a, b| a.0.cmp(&b.0))
    }

    /// All armed timers, in the order in which they were armed.
    pub(crate) fn in_order(&self) -> Vec<T> {
        self.sorted_by(|a, b| a.1.nth.cmp(&b.1.nth))
    }

    #[inline(never)]
    fn sorted_by(&self, compare: Compare<(T, Armed)>) -> Vec<T> {
        let mut all = self.inline.as_slice().to_vec();
        match &self.others {
            Others::Few(list) => all.extend_from_slice(list),
            Others::Many(map) => {
                all.extend(map.iter().map(|(timer, armed)| (timer.clone(), *armed)));
            }
        }
        all.compact_sort_by(compare);
        all.iter().map(|(timer, _)| timer.clone()).collect()
    }

    pub(crate) fn get_mut(&mut self, timer: &T) -> Option<&mut Armed> {
        match &mut self.inline {
            Some((name, armed)) if *name == *timer => Some(armed),
            _ => self.others.get_mut(timer),
        }
    }
}

type Compare<T> = fn(&T, &T) -> Ordering;

impl<T: Clone + Ord + Hash> Others<T> {
    #[inline(never)]
    fn set(&mut self, timer: &T, armed: Armed) -> Option<Handle> {
        if let Others::Few(list) = self {
            if let Some((_, old)) = list.iter_mut().find(|(name, _)| *name == *timer) {
                return std::mem::replace(old, armed).scheduled;
            }
            if list.len() < MAX_LIST_LEN {
                list.push((timer.clone(), armed));
                return None;
            }
            let mut map = Map::default();
            for (timer, armed) in list.drain(..) {
                map.insert(timer, armed);
            }
            *self = Others::Many(Box::new(map));
        }
        let Others::Many(map) = self else { unreachable!("the list has become a map") };
        map.insert(timer.clone(), armed)?.scheduled
    }

    #[inline(never)]
    fn remove(&mut self, timer: &T) -> Option<Armed> {
        match self {
            Others::Few(list) => {
                let index = list.iter().position(|(name, _)| *name == *timer)?;
                Some(list.swap_remove(index).1)
            }
            Others::Many(map) => map.swap_remove(timer),
        }
    }

    /// Removes and returns an arbitrary timer.
    #[inline(always)]
    fn pop(&mut self) -> Option<(T, Armed)> {
        match self {
            Others::Few(list) => list.pop(),
            Others::Many(map) => map.pop(),
        }
    }

    fn get_mut(&mut self, timer: &T) -> Option<&mut Armed> {
        match self {
            Others::Few(list) => {
                list.iter_mut().find(|(name, _)| *name == *timer).map(|(_, armed)| armed)
            }
            Others::Many(map) => map.get_mut(timer),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// With few or many timers, the contents equal those of a `BTreeMap`.
        #[test]
        fn timers_are_found_by_name(moves in proptest::collection::vec((0u8..30, any::<bool>()), 0..200)) {
            let mut timers = Timers::default();
            let mut model = BTreeMap::new();
            for (nth, (timer, sets)) in (0u64..).zip(moves) {
                if sets {
                    let armed = Armed { scheduled: None, deadline: LocalTime(0), nth };
                    timers.set(&timer, armed);
                    model.insert(timer, nth);
                } else {
                    let removed = timers.remove(&timer).map(|armed| armed.nth);
                    prop_assert_eq!(removed, model.remove(&timer));
                }
            }
            prop_assert_eq!(timers.names(), model.keys().copied().collect::<Vec<u8>>());
            let order = timers.in_order();
            let mut in_order: Vec<(u64, u8)> = model.iter().map(|(timer, nth)| (*nth, *timer)).collect();
            in_order.sort_unstable();
            let mut nth = |timer: u8| timers.get_mut(&timer).expect("the timer is armed").nth;
            let found: Vec<(u64, u8)> = order.into_iter().map(|timer| (nth(timer), timer)).collect();
            prop_assert_eq!(found, in_order);
        }
    }
}
