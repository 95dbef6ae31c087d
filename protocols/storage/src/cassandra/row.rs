//! Rows and their merge rule: in each column, the cell with the highest timestamp wins.
//!
//! | table | columns | value of the row |
//! |---|---|---|
//! | last-write-wins register | one | that of its cell |
//! | grow-only counter | one per coordinator process | the sum |
//! | observed-remove set | one per addition | the union |
//!
//! The last two are CRDTs (Shapiro et al., INRIA RR-7506). Their concurrent updates write different
//! columns, so clocks never decide between them.

use std::sync::Arc;
use std::{fmt, slice};

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::time::LocalTime;

use super::service::Table;

/// Generates write timestamps in microseconds, which increase until the process restarts.
#[derive(Debug, Default)]
pub(super) struct Clock(u64);

impl Clock {
    pub(super) fn next(&mut self, wall: LocalTime) -> u64 {
        self.0 = (wall.0 / 1000).max(self.0 + 1);
        self.0
    }

    pub(super) fn observe(&mut self, row: &Row) {
        self.0 = row.cells().iter().map(|cell| cell.timestamp).fold(self.0, u64::max);
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Cell {
    pub(super) column: u64,
    /// Microseconds since the Unix epoch, or the version of a counter shard.
    pub(super) timestamp: u64,
    /// The value, or 0 for a tombstone.
    pub(super) value: u64,
}

impl Cell {
    pub(super) fn is_tombstone(&self) -> bool {
        self.value == 0
    }

    /// On equal timestamps a tombstone wins, and then the greater value.
    pub(super) fn supersedes(&self, other: &Cell) -> bool {
        (self.timestamp, self.is_tombstone(), self.value)
            > (other.timestamp, other.is_tombstone(), other.value)
    }
}

impl fmt::Debug for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.value, self.timestamp) {
            (0, 0) => f.write_str("empty"),
            (0, timestamp) => write!(f, "tombstone@{timestamp}"),
            (value, timestamp) => write!(f, "{value}@{timestamp}"),
        }
    }
}

/// A row's cells, sorted by column. The single cell of a register needs no heap allocation.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) enum Row {
    #[default]
    Empty,
    One(Cell),
    Many(Arc<[Cell]>),
}

impl Row {
    pub(super) fn new(cells: Vec<Cell>) -> Row {
        match cells[..] {
            [] => Row::Empty,
            [cell] => Row::One(cell),
            _ => Row::Many(cells.into()),
        }
    }

    pub(super) fn cells(&self) -> &[Cell] {
        match self {
            Row::Empty => &[],
            Row::One(cell) => slice::from_ref(cell),
            Row::Many(cells) => cells,
        }
    }

    pub(super) fn get(&self, column: u64) -> Option<&Cell> {
        position(self.cells(), column).ok().map(|index| &self.cells()[index])
    }

    pub(super) fn filter_map(&self, map: &dyn Fn(Cell) -> Option<Cell>) -> Row {
        Row::new(self.cells().iter().copied().filter_map(map).collect())
    }

    pub(super) fn without_tombstones(&self) -> Row {
        self.filter_map(&|cell| (!cell.is_tombstone()).then_some(cell))
    }

    /// Whether this row has the cell or a newer one.
    pub(super) fn covers(&self, cell: &Cell) -> bool {
        self.get(cell.column).is_some_and(|own| !cell.supersedes(own))
    }

    /// The opposite of [`Row::covers`], except that an absent cell counts as a tombstone, which
    /// compaction may have purged.
    pub(super) fn lacks(&self, cell: &Cell) -> bool {
        self.get(cell.column).map_or(!cell.is_tombstone(), |own| cell.supersedes(own))
    }

    /// Merges `other` into this row, keeping the winning cell of each column. Returns whether this
    /// row changed.
    pub(super) fn merge(&mut self, other: &Row) -> bool {
        match (&mut *self, other) {
            (Row::One(own), Row::One(new)) if own.column == new.column && new.supersedes(own) => {
                *own = *new;
            }
            (own, _) if other.cells().iter().all(|cell| own.covers(cell)) => return false,
            (Row::Empty, _) => *self = other.clone(),
            _ => {
                let mut cells = self.cells().to_vec();
                for cell in other.cells().iter().filter(|cell| !self.covers(cell)) {
                    match position(&cells, cell.column) {
                        Ok(index) => cells[index] = *cell,
                        Err(index) => cells.insert(index, *cell),
                    }
                }
                *self = Row::new(cells);
            }
        }
        true
    }

    /// The row as a state of the sequential model.
    pub(super) fn value(&self, table: Table) -> u64 {
        let values = self.cells().iter().filter(|cell| !cell.is_tombstone()).map(|cell| cell.value);
        match table {
            Table::Registers | Table::Counters => values.fold(0, u64::saturating_add),
            Table::Sets => values.fold(0, |bits, element| bits | 1 << element),
        }
    }

    pub(super) fn digest(&self) -> u64 {
        let add = |hash, cell: &Cell| mix(mix(mix(hash, cell.column), cell.timestamp), cell.value);
        self.cells().iter().fold(1, add)
    }

    /// The nominal size in bytes, with the key.
    pub(super) fn size(&self) -> u64 {
        32 + 32 * self.cells().len() as u64
    }
}

fn position(cells: &[Cell], column: u64) -> Result<usize, usize> {
    cells.binary_search_by_key(&column, |cell| cell.column)
}

impl fmt::Debug for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cells().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(a: &Row, b: &Row) -> Row {
        let mut row = a.clone();
        assert_eq!(row.merge(b), row != *a);
        row
    }

    #[test]
    fn merge_is_idempotent_commutative_and_associative() {
        let cell = |n: u64| Row::One(Cell { column: n % 2, timestamp: n / 2 % 2, value: n / 4 });
        let rows: Vec<Row> = (0..12).map(cell).chain([Row::Empty]).collect();
        for a in &rows {
            for b in &rows {
                let both = merged(a, b);
                assert_eq!(both, merged(b, a));
                assert_eq!(both, merged(&both, &both));
                for c in &rows {
                    assert_eq!(merged(&both, c), merged(a, &merged(b, c)));
                }
            }
        }
    }

    #[test]
    fn a_tombstone_wins_a_tie() {
        let row = |timestamp, value| Row::One(Cell { column: 0, timestamp, value });
        assert_eq!(merged(&row(5, 9), &row(5, 0)), row(5, 0));
        assert_eq!(merged(&row(6, 9), &row(5, 0)), row(6, 9));
    }
}
