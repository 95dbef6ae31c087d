//! Lines of backends, one for each load.

use rehearsal_sim::sorted::SortedMap;

/// Backends by a key, and those with the same key in the order in which they got it.
///
/// With every request one backend changes its key twice. It leaves its line and joins the end of another by
/// its neighbours alone, and of keys there are few: this costs the same for ten backends and for ten thousand.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Lines {
    lines: SortedMap<u64, Ends>,
    /// By the number of each backend.
    links: Vec<Link>,
}

/// Who is first in a line, and who is last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Ends {
    first: u32,
    last: u32,
}

/// Where a backend stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Link {
    /// [`NOWHERE`] while it is in no line.
    key: u64,
    before: u32,
    after: u32,
}

/// No load is as large.
const NOWHERE: u64 = u64::MAX;

/// Beyond the ends of a line.
const NOBODY: u32 = u32::MAX;

const APART: Link = Link { key: NOWHERE, before: NOBODY, after: NOBODY };

impl Lines {
    /// So many backends, none of them in a line yet.
    pub(super) fn new(count: usize) -> Lines {
        Lines { lines: SortedMap::new(), links: vec![APART; count] }
    }

    /// The key of a backend, if it is in a line.
    pub(super) fn key(&self, number: usize) -> Option<u64> {
        Some(self.links[number].key).filter(|key| *key != NOWHERE)
    }

    /// A backend leaves its line, and joins the end of another or of the same.
    pub(super) fn put(&mut self, number: usize, key: Option<u64>) {
        self.leave(number);
        let Some(key) = key else { return };
        let this = number as u32;
        let ends = self.lines.entry(key).or_insert(Ends { first: this, last: NOBODY });
        let before = std::mem::replace(&mut ends.last, this);
        self.links[number] = Link { key, before, after: NOBODY };
        if before != NOBODY {
            self.links[before as usize].after = this;
        }
    }

    fn leave(&mut self, number: usize) {
        let Link { key, before, after } = std::mem::replace(&mut self.links[number], APART);
        if key == NOWHERE {
            return;
        }
        if before != NOBODY {
            self.links[before as usize].after = after;
        }
        if after != NOBODY {
            self.links[after as usize].before = before;
        }
        if before != NOBODY && after != NOBODY {
            return;
        }
        let ends = self.lines.get_mut(&key).expect("its line is there");
        match (before, after) {
            (NOBODY, NOBODY) => {
                self.lines.remove(&key);
            }
            (NOBODY, _) => ends.first = after,
            _ => ends.last = before,
        }
    }

    /// All that are in lines, the smallest key first.
    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.lines.values().flat_map(|ends| {
            let after = |number: &u32| Some(self.links[*number as usize].after);
            let next = move |number: &u32| after(number).filter(|after| *after != NOBODY);
            std::iter::successors(Some(ends.first), next).map(|number| number as usize)
        })
    }
}
