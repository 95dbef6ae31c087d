//! The search's random choices, in integer arithmetic.

use rehearsal_sim::random::{Purpose, Seed, Stream};

pub(super) struct Rng(Stream);

impl Rng {
    pub(super) fn new(seed: u64) -> Rng {
        Rng(Stream::new(Seed(seed), Purpose::Swarm, u32::MAX))
    }

    pub(super) fn below(&mut self, end: u64) -> u64 {
        self.0.below(end.max(1))
    }

    pub(super) fn percent(&mut self, probability: u64) -> bool {
        self.below(100) < probability
    }

    pub(super) fn index(&mut self, len: usize) -> Option<usize> {
        (len > 0).then(|| self.0.index(len))
    }

    pub(super) fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        self.index(items.len()).map(|index| &items[index])
    }

    pub(super) fn weighted<T: Copy>(
        &mut self,
        items: impl Iterator<Item = (T, usize)>,
    ) -> Option<T> {
        let repeated: Vec<T> =
            items.flat_map(|(item, weight)| std::iter::repeat_n(item, weight)).collect();
        self.pick(&repeated).copied()
    }

    /// One of the names whose bit is set.
    pub(super) fn kind(&mut self, names: &[&'static str], bits: u64) -> Option<&'static str> {
        let set: Vec<_> = (0..names.len()).filter(|kind| bits >> kind.min(&63) & 1 == 1).collect();
        self.pick(&set).map(|kind| names[*kind])
    }

    /// A positive, roughly log-uniform number. `max` takes precedence if it is below `min`.
    pub(super) fn log_uniform(&mut self, min: u64, max: u64) -> u64 {
        let (min, max) = (min.max(1), max.max(1));
        let low = min << self.below(u64::from((max / min).max(1).ilog2()) + 1);
        low.saturating_add(self.below(low)).min(max)
    }
}
