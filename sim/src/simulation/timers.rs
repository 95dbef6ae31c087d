//! The timers that a node has set.

use std::cmp::Ordering;
use std::hash::Hash;

use rehearsal_core::sort::CompactSort;

use super::dense_map::DenseMap;
use super::queue::Handle;
use crate::time::LocalTime;

/// A timer that is set: its place among the scheduled events and its instant on the node's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Armed {
    /// `None` while the node stands still and in scripts, where timers wait for commands.
    pub(crate) scheduled: Option<Handle>,
    pub(crate) rings: LocalTime,
    /// Timers are set one after the other; this is its number among those of all nodes.
    pub(crate) nth: u64,
}

/// Timers that are searched through one by one. Most nodes have one to three; some have one per
/// request.
const FEW: usize = 12;

/// The timers of a node by name. One lies with the node itself, for a look elsewhere takes as long as the
/// rest of the step; a few others are in a list, many in a map.
#[derive(Debug)]
pub(crate) struct Timers<T> {
    /// Any of them; nothing where none is set.
    near: Option<(T, Armed)>,
    others: Others<T>,
}

#[derive(Debug)]
enum Others<T> {
    /// In no order.
    Few(Vec<(T, Armed)>),
    Many(Box<DenseMap<T, Armed>>),
}

impl<T> Default for Timers<T> {
    fn default() -> Timers<T> {
        Timers { near: None, others: Others::Few(Vec::new()) }
    }
}

impl<T: Clone + Ord + Hash> Timers<T> {
    /// Sets a timer; gives back where it was scheduled before.
    #[inline(always)]
    pub(crate) fn set(&mut self, timer: &T, armed: Armed) -> Option<Handle> {
        match &mut self.near {
            None => {
                self.near = Some((timer.clone(), armed));
                None
            }
            Some((name, old)) if *name == *timer => std::mem::replace(old, armed).scheduled,
            Some(_) => self.others.set(timer, armed),
        }
    }

    #[inline(always)]
    pub(crate) fn remove(&mut self, timer: &T) -> Option<Armed> {
        match &self.near {
            Some((name, _)) if *name == *timer => {
                let next = self.others.any();
                std::mem::replace(&mut self.near, next).map(|(_, armed)| armed)
            }
            _ => self.others.remove(timer),
        }
    }

    /// Every timer that is set, in the order of the names.
    pub(crate) fn names(&self) -> Vec<T> {
        self.sorted_by(|a, b| a.0.cmp(&b.0))
    }

    /// Every timer that is set, in the order they were set.
    pub(crate) fn in_order(&self) -> Vec<T> {
        self.sorted_by(|a, b| a.1.nth.cmp(&b.1.nth))
    }

    #[inline(never)]
    fn sorted_by(&self, compare: Compare<(T, Armed)>) -> Vec<T> {
        let mut all = self.near.as_slice().to_vec();
        match &self.others {
            Others::Few(list) => all.extend_from_slice(list),
            Others::Many(map) => map.iter().for_each(|timer| all.push(timer.clone())),
        }
        all.compact_sort_by(compare);
        all.iter().map(|(timer, _)| timer.clone()).collect()
    }

    /// A timer that is set.
    pub(crate) fn get_mut(&mut self, timer: &T) -> Option<&mut Armed> {
        match &mut self.near {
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
            if list.len() < FEW {
                list.push((timer.clone(), armed));
                return None;
            }
            let mut map = DenseMap::default();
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
                let place = list.iter().position(|(name, _)| *name == *timer)?;
                Some(list.swap_remove(place).1)
            }
            Others::Many(map) => map.remove(timer),
        }
    }

    /// Takes out one of them, if there is any.
    #[inline(always)]
    fn any(&mut self) -> Option<(T, Armed)> {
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
        /// Few or many, they are those that a tree would hold.
        #[test]
        fn timers_are_found_by_name(moves in proptest::collection::vec((0u8..30, any::<bool>()), 0..200)) {
            let mut timers = Timers::default();
            let mut model = BTreeMap::new();
            for (nth, (timer, sets)) in (0u64..).zip(moves) {
                if sets {
                    let armed = Armed { scheduled: None, rings: LocalTime(0), nth };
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
            let mut nth = |timer: u8| timers.get_mut(&timer).expect("it is set").nth;
            let found: Vec<(u64, u8)> = order.into_iter().map(|timer| (nth(timer), timer)).collect();
            prop_assert_eq!(found, in_order);
        }
    }
}
