//! Ordered collections with the interface of `BTreeMap` and `BTreeSet`, which compile several times
//! faster. The protocols have hundreds of map types (decision 0006).

mod map;
mod set;
#[cfg(test)]
mod tests;

pub use map::{Entry, FirstEntry, SortedMap};
pub use set::SortedSet;
