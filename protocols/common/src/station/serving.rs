//! Those in service, in the order in which they are done.

use rehearsal_sim::sorted::SortedMap;

/// By the share at which a job is done, and then by the order in which they began.
pub(super) type Turn = (u64, u64);

/// The first to be done lies in the station itself, the others in a tree: a station with one server never
/// needs that.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Serving<T> {
    first: Option<(Turn, T)>,
    others: SortedMap<Turn, T>,
}

impl<T> Default for Serving<T> {
    fn default() -> Serving<T> {
        Serving { first: None, others: SortedMap::new() }
    }
}

impl<T> Serving<T> {
    pub(super) fn len(&self) -> usize {
        usize::from(self.first.is_some()) + self.others.len()
    }

    /// Whose turn it is to be done.
    pub(super) fn first(&self) -> Option<Turn> {
        self.first.as_ref().map(|(turn, _)| *turn)
    }

    /// Takes in one whose turn nobody has.
    pub(super) fn insert(&mut self, turn: Turn, served: T) {
        let later = match &mut self.first {
            None => {
                self.first = Some((turn, served));
                return;
            }
            Some(first) if turn < first.0 => std::mem::replace(first, (turn, served)),
            Some(_) => (turn, served),
        };
        self.others.insert(later.0, later.1);
    }

    /// Takes out the first.
    pub(super) fn pop_first(&mut self) -> Option<(Turn, T)> {
        let next = if self.others.is_empty() { None } else { self.others.pop_first() };
        std::mem::replace(&mut self.first, next)
    }

    /// Counts all shares from a later one on, at which nobody is done yet.
    pub(super) fn count_from(&mut self, share: u64) {
        if let Some(((done_at, _), _)) = &mut self.first {
            *done_at -= share;
        }
        let others = std::mem::take(&mut self.others).into_iter();
        self.others = others.map(|((end, nth), served)| ((end - share, nth), served)).collect();
    }

    /// Takes out the first that is meant; looks at each.
    pub(super) fn remove(&mut self, is_meant: impl Fn(&T) -> bool) -> Option<T> {
        if self.first.as_ref().is_some_and(|(_, served)| is_meant(served)) {
            return self.pop_first().map(|(_, served)| served);
        }
        let (turn, _) = self.others.iter().find(|(_, served)| is_meant(served))?;
        self.others.remove(&{ *turn })
    }
}
