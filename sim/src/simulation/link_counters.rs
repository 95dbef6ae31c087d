//! Counts the messages of each kind on each link. Memory grows with the links in use, because ten
//! thousand nodes have a hundred million possible links.

/// The maximum number of counters in the dense table, which makes it 64 KB.
const MAX_DENSE_COUNTERS: usize = 16_384;
/// The maximum size of the byte table: enough for 1,400 nodes with eight message kinds.
const MAX_BYTE_TABLE: usize = 1 << 24;
/// The size of a memory page. A row of byte counters up to this size is not hashed.
const PAGE: usize = 4096;
/// The initial number of slots in a hashed row.
const INITIAL_SLOTS: usize = 8;

/// A counter for each sender, receiver and message kind. Counters are stored in up to three tiers:
///
/// 1. A dense table. It covers a small cluster entirely. In a large cluster, it covers the first
///    nodes that send or receive, which suffices if most are idle.
/// 2. A table with one byte per counter, unless the cluster is too large for it. The operating
///    system allocates only the pages that are touched.
/// 3. A row per sender and kind, for counts that do not fit above. This keeps the counters of a
///    balancer's requests to a thousand servers adjacent. A short row uses bytes until one
///    overflows. A long row is an open-addressing hash table until a plain array would be no
///    larger.
///
/// Counters are only accessed by key, so the storage order cannot affect a run.
#[derive(Debug)]
pub(crate) struct LinkCounters {
    nodes: usize,
    kinds: usize,
    /// The dense table, indexed by sender, receiver and kind.
    table: Vec<u32>,
    /// The number of nodes that the dense table can hold.
    side: usize,
    /// In a large cluster, each node's index in the dense table plus one, or zero if it has none.
    dense_index: Vec<u32>,
    /// The number of nodes that have an index in the dense table.
    taken: u32,
    /// One-byte counters for the first 255 messages of each link and kind outside the dense table.
    /// Empty if the cluster is too large for them. See [`byte_of`].
    bytes: Vec<u8>,
    /// The counts that do not fit in `bytes`, indexed by sender and kind. Allocated on first use.
    rows: Vec<Row>,
}

#[derive(Debug)]
enum Row {
    /// Each slot is `key << 32 | count`, or zero if it is free. The length is a power of two.
    Hashed { slots: Vec<u64>, filled: usize },
    /// Indexed by receiver. All counts are below 255.
    Small(Vec<u8>),
    /// Indexed by receiver.
    Plain(Vec<u32>),
}

impl LinkCounters {
    pub(crate) fn new(nodes: usize, kinds: usize) -> LinkCounters {
        assert!(nodes * kinds <= u32::MAX as usize, "a link and a kind fit into 32 bits");
        let side = nodes.min((MAX_DENSE_COUNTERS / kinds.max(1)).isqrt());
        let dense_index = if side < nodes { vec![0; nodes] } else { Vec::new() };
        let (table, rows) = (vec![0; side * side * kinds], Vec::new());
        let links = nodes * (nodes + 1) * kinds;
        let bytes =
            if side < nodes && links <= MAX_BYTE_TABLE { vec![0; links] } else { Vec::new() };
        LinkCounters { nodes, kinds, table, side, dense_index, taken: 0, bytes, rows }
    }

    /// The number of counters in the dense table.
    pub(crate) fn cells(&self) -> usize {
        self.table.len()
    }

    /// Counts a message. Returns the new count and, if the counter is in the dense table, its
    /// index.
    #[inline(always)]
    pub(crate) fn increment(&mut self, from: u32, to: u32, kind: u16) -> (u32, Option<usize>) {
        let (sender, receiver) = if self.dense_index.is_empty() {
            (from as usize, to as usize)
        } else {
            match (self.dense_index_of(from), self.dense_index_of(to)) {
                (Some(sender), Some(receiver)) => (sender, receiver),
                _ => return (self.increment_byte(from, to, kind), None),
            }
        };
        let link = sender.wrapping_mul(self.side).wrapping_add(receiver);
        let cell = link.wrapping_mul(self.kinds).wrapping_add(usize::from(kind));
        let count = &mut self.table[cell];
        *count = count.checked_add(1).expect(TOO_MANY);
        (*count, Some(cell))
    }

    /// Returns a node's index in the dense table of a large cluster, assigning one if any is free.
    fn dense_index_of(&mut self, node: u32) -> Option<usize> {
        let index = &mut self.dense_index[node as usize];
        if *index == 0 {
            if self.taken as usize == self.side {
                return None;
            }
            self.taken += 1;
            *index = self.taken;
        }
        Some(*index as usize - 1)
    }

    #[inline]
    fn increment_byte(&mut self, from: u32, to: u32, kind: u16) -> u32 {
        match self.bytes.get_mut(byte_of(from, to, usize::from(kind), self.kinds)) {
            Some(count) if *count < u8::MAX => {
                *count += 1;
                u32::from(*count)
            }
            Some(_) => {
                let more = self.increment_in_row(from, to, kind);
                more.checked_add(u8::MAX.into()).expect(TOO_MANY)
            }
            None => self.increment_in_row(from, to, kind),
        }
    }

    #[inline(never)]
    fn increment_in_row(&mut self, from: u32, to: u32, kind: u16) -> u32 {
        let (row, column) = (from as usize * self.kinds + usize::from(kind), to as usize);
        if self.rows.is_empty() {
            let empty = || Row::Hashed { slots: Vec::new(), filled: 0 };
            self.rows.resize_with(self.nodes * self.kinds, empty);
        }
        match &mut self.rows[row] {
            Row::Small(counts) if counts[column] < u8::MAX - 1 => {
                counts[column] += 1;
                u32::from(counts[column])
            }
            Row::Small(counts) => {
                let counts = counts.iter().map(|count| u32::from(*count)).collect();
                self.rows[row] = Row::Plain(counts);
                self.increment_in_row(from, to, kind)
            }
            Row::Plain(counts) => {
                counts[column] = counts[column].checked_add(1).expect(TOO_MANY);
                counts[column]
            }
            Row::Hashed { slots, filled } => {
                // Keys start at 1, because zero marks a free slot.
                let key = to + 1;
                if *filled * 4 >= slots.len() * 3 {
                    self.grow(row);
                    return self.increment_in_row(from, to, kind);
                }
                let slot = find(slots, key);
                *filled += usize::from(*slot == 0);
                let (_, count) = split(*slot);
                *slot = join(key, count.checked_add(1).expect(TOO_MANY));
                count + 1
            }
        }
    }

    #[cold]
    fn grow(&mut self, row: usize) {
        let Row::Hashed { slots, .. } = &mut self.rows[row] else { return };
        let old = std::mem::take(slots);
        let used = old.iter().map(|slot| split(*slot)).filter(|(key, _)| *key > 0);
        let capacity = (old.len() * 2).max(INITIAL_SLOTS);
        let count = self.nodes;
        if old.is_empty() && count <= PAGE {
            self.rows[row] = Row::Small(vec![0; count]);
        } else if count * size_of::<u32>() <= capacity * size_of::<u64>() {
            let mut counts = vec![0; count];
            used.for_each(|(key, count)| counts[key as usize - 1] = count);
            self.rows[row] = Row::Plain(counts);
        } else {
            *slots = vec![0; capacity];
            used.for_each(|(key, count)| *find(slots, key) = join(key, count));
        }
    }
}

/// The index of a counter in the byte table.
///
/// Both directions of a link are stored with its higher-numbered node, in one row per kind and
/// direction. For a balancer numbered after a thousand servers, requests and responses then fill
/// two rows of a thousand bytes. Storing responses by sender would touch one page per server.
#[inline]
fn byte_of(from: u32, to: u32, kind: usize, kinds: usize) -> usize {
    let (earlier, later) = (from.min(to) as usize, from.max(to) as usize);
    let row = 2 * kind + usize::from(from > to);
    // Each lower-numbered node `n` has `2 * kinds` rows of `n + 1` bytes.
    let before = later * (later + 1) * kinds;
    before + row * (later + 1) + earlier
}

const TOO_MANY: &str = "fewer than 2^32 messages of a kind on a link";

fn join(key: u32, count: u32) -> u64 {
    u64::from(key) << 32 | u64::from(count)
}

#[allow(clippy::cast_possible_truncation, reason = "the halves of a slot")]
fn split(slot: u64) -> (u32, u32) {
    ((slot >> 32) as u32, slot as u32)
}

/// Returns the slot that holds `key`, or else the free slot in which to insert it.
#[inline]
fn find(slots: &mut [u64], key: u32) -> &mut u64 {
    let mask = slots.len() - 1;
    // Fibonacci hashing: the high bits of the product are the best mixed.
    let hash = u64::from(key).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
    let mut index = hash as usize & mask;
    while slots[index] != 0 && split(slots[index]).0 != key {
        index = (index + 1) & mask;
    }
    &mut slots[index]
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// At every cluster size, the counts equal those of a `BTreeMap`.
        #[test]
        #[ignore = "full tier"]
        fn counts_match_a_map(
            nodes in prop::sample::select(vec![2u32, 5, 40, 700, 3_000, 1 << 20]),
            kinds in 1u16..9,
            uses in proptest::collection::vec((any::<u32>(), any::<u32>(), any::<u16>()), 0..900),
            is_crowded: bool,
        ) {
            let mut counters = LinkCounters::new(nodes as usize, usize::from(kinds));
            let mut model = BTreeMap::new();
            // Simulate a dense table that other nodes have already filled.
            if is_crowded && !counters.dense_index.is_empty() {
                counters.taken = u32::try_from(counters.side).unwrap();
            }
            // Use few distinct nodes, so that links repeat.
            let near = |n: u32| n % nodes.min(12) * (nodes / nodes.min(12));
            for (from, to, kind) in uses {
                let (from, to, kind) = (near(from), near(to), kind % kinds);
                let count = model.entry((from, to, kind)).or_insert(0);
                *count += 1;
                prop_assert_eq!(counters.increment(from, to, kind).0, *count);
            }
        }
    }

    /// In a cluster of ten thousand nodes, the few active ones fit in the dense table.
    #[test]
    fn idle_nodes_use_no_dense_entries() {
        let mut counters = LinkCounters::new(10_000, 4);
        let busy: Vec<u32> = (0..60).map(|n| n * 157).collect();
        for from in &busy {
            for to in busy.iter().filter(|to| *to != from) {
                assert!(matches!(counters.increment(*from, *to, 3), (1, Some(_))));
            }
        }
        assert!(counters.rows.is_empty());
        assert!((5_001..5_009).all(|late| counters.increment(late, 0, 3).0 == 1));
        assert_eq!(counters.increment(5_008, 0, 3), (2, None));
        assert_eq!(counters.increment(0, 157, 3).0, 2);
    }

    /// Fills the dense table, so that other nodes must use the other tiers.
    fn fill_dense_table(counters: &mut LinkCounters) {
        (0..128).for_each(|node| {
            counters.increment(node, 999 - node, 0);
        });
    }

    /// Each link and kind maps to a distinct index within the byte table.
    #[test]
    fn byte_indices_are_distinct() {
        let (nodes, kinds) = (9, 3);
        let links = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
        let mut bytes: Vec<usize> = links
            .flat_map(|(from, to)| (0..kinds).map(move |kind| byte_of(from, to, kind, kinds)))
            .collect();
        bytes.sort_unstable();
        assert!(bytes.is_sorted_by(|one, next| one < next));
        assert!(bytes.last().is_some_and(|last| *last < 9 * 10 * 3));
    }

    /// After a byte counter reaches 255, counting continues in a row.
    #[test]
    fn byte_counters_overflow_into_rows() {
        let mut counters = LinkCounters::new(1_000, 2);
        fill_dense_table(&mut counters);
        assert!((1..=255).all(|round| counters.increment(500, 501, 1) == (round, None)));
        assert!(counters.rows.is_empty());
        assert!((256..=70_000).all(|round| counters.increment(500, 501, 1) == (round, None)));
        assert_eq!(
            [counters.increment(500, 501, 0), counters.increment(501, 500, 1)],
            [(1, None); 2]
        );
    }

    /// A row of bytes is widened before a counter overflows.
    #[test]
    fn byte_rows_widen_before_overflowing() {
        let mut counters = LinkCounters::new(4_000, 2);
        fill_dense_table(&mut counters);
        assert!((1..=2).all(|round| counters.increment(500, 501, 0) == (round, None)));
        assert!(matches!(counters.rows[1_000], Row::Small(_)));
        assert!((1..=70_000).all(|round| counters.increment(500, 502, 0) == (round, None)));
        assert!(matches!(counters.rows[1_000], Row::Plain(_)));
        assert_eq!(counters.increment(500, 501, 0), (3, None));
    }

    /// A row stays hashed while that is smaller than an array, and keeps its counts when it grows.
    #[test]
    fn hashed_rows_become_arrays_when_those_are_smaller() {
        let mut counters = LinkCounters::new(10_000, 20);
        for round in 1..=3 {
            assert!((0..1_000).all(|to| counters.increment(7, to, 11).0 == round));
        }
        let slots = |row: &Row| match row {
            Row::Hashed { slots, .. } => slots.len(),
            _ => panic!("a plain row is larger"),
        };
        assert_eq!(slots(&counters.rows[7 * 20 + 11]), 2_048);
        assert_eq!(slots(&counters.rows[7 * 20 + 12]), 0);
        for round in 1..=3 {
            let all = (0..10_000).flat_map(|to| (0..20).map(move |kind| (to, kind)));
            assert!(all.into_iter().all(|(to, kind)| counters.increment(9, to, kind).0 == round));
        }
        assert!(matches!(&counters.rows[9 * 20], Row::Plain(counts) if counts.len() == 10_000));
    }
}
