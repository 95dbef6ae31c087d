//! Wrong: the "round robin" that articles print as floor(i/n) + 1.
//!
//! It gives n requests in a row to each backend, and after n² of them to backends that do not exist; here
//! it begins again at the first. Round robin is (i mod n) + 1. Shipped to be caught: `turns_are_even`
//! finds it with the second request.

use super::view::View;
use super::{Ask, Pick};

/// How many requests came so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct BlockRoundRobin(u64);

impl Pick for BlockRoundRobin {
    fn pick(&mut self, view: &View, _: &mut Ask<'_>) -> Option<usize> {
        let usable: Vec<usize> =
            (0..view.members().len()).filter(|number| view.members()[*number].is_usable).collect();
        let n = usable.len() as u64;
        let block = self.0.checked_div(n)? % n;
        self.0 += 1;
        usize::try_from(block).ok().map(|block| usable[block])
    }
}
