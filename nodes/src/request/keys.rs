//! Replaces a key after a number of writes, as Jepsen does, so that no log or list grows long.

use rehearsal_sim::plan::Plan;
use rehearsal_sim::sorted::SortedMap;

use crate::config::Config;

/// Maps the keys of the engine's workload, called slots here, to the keys that programs see.
pub(crate) struct KeyPool {
    max_writes: Option<u64>,
    /// The current key of each slot that was written, and the number of writes to that key.
    slots: SortedMap<u64, (u64, u64)>,
    next: u64,
}

impl KeyPool {
    pub(crate) fn new(plan: &Plan, config: &Config) -> KeyPool {
        let next = plan.workload.as_ref().map_or(0, |workload| workload.keys.count());
        KeyPool { max_writes: config.max_writes_per_key, slots: SortedMap::new(), next }
    }

    pub(crate) fn read(&self, slot: u64) -> u64 {
        self.slots.get(&slot).map_or(slot, |(key, _)| *key)
    }

    pub(crate) fn write(&mut self, slot: u64) -> u64 {
        let Some(max_writes) = self.max_writes else { return slot };
        let (key, writes) = self.slots.entry(slot).or_insert((slot, 0));
        if *writes == max_writes {
            (*key, *writes) = (self.next, 0);
            self.next += 1;
        }
        *writes += 1;
        *key
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_stays_readable_until_the_write_that_replaces_it() {
        let mut pool = KeyPool { max_writes: Some(2), slots: SortedMap::new(), next: 2 };
        assert_eq!([0, 0, 1].map(|slot| pool.write(slot)), [0, 0, 1]);
        assert_eq!(pool.read(0), 0);
        assert_eq!([0, 1, 1, 0, 0].map(|slot| pool.write(slot)), [2, 1, 3, 2, 4]);
        assert_eq!([pool.read(0), pool.read(1)], [4, 3]);
    }
}
