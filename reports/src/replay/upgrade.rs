//! Converts a stored replay from version 0.1.0 to the current format. The old format lacks the
//! [`Details`], and stores each text's numbers by row instead of by column.
//!
//! This module only decodes the columns. [`Trace`] derives the details from the texts of the rows.

use std::collections::HashMap;
use std::io::Read as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use flate2::read::DeflateDecoder;
use rehearsal_sim::record::{RowKind, Trace, TraceRow};

use super::bytes::{deflate, put_bytes, put_unsigned};
use super::details::Details;
use super::string_table::{NUMBER, StringTable};

/// Maximum size of the decompressed replay, and of the decoded rows, in bytes.
const MAX_BYTES: u64 = 256 << 20;

/// Returns the replay in the current format, or `None` if it is already current or is corrupt.
pub(super) fn upgrade(replay: &str) -> Option<String> {
    let mut bytes = Vec::new();
    let packed = BASE64_STANDARD.decode(replay).ok()?;
    DeflateDecoder::new(&packed[..]).take(MAX_BYTES).read_to_end(&mut bytes).ok()?;
    let mut from = Reader(&bytes);
    let mut counts = [from.unsigned()?, from.unsigned()?, from.unsigned()?, from.unsigned()?];
    let columns = from.0;
    for _ in 0..from.unsigned()?.checked_mul(2)? {
        from.unsigned()?;
    }
    let (heads, _times, nodes) = (from.part()?, from.part()?, from.part()?);
    for _ in 0..7 {
        from.part()?;
    }
    let columns = &columns[..columns.len() - from.0.len()];
    let mut texts = OldStringTable::read_all(&mut from)?;
    let named = [OldStringTable::read_all(&mut from)?, OldStringTable::read_all(&mut from)?];
    if !from.0.is_empty() {
        return None;
    }

    let (positions, trace) = rows(heads.0, nodes, &mut texts)?;
    let (mut tables, mut details) =
        (RowKind::ALL.map(|_| StringTable::default()), Details::default());
    counts[3] = counts[3].checked_sub(texts.iter().map(|texts| texts.numbers_read).sum())?;
    for (position, row) in positions.into_iter().zip(trace.rows()) {
        let numbers = tables[row.kind as usize].add_row(&row);
        counts[3] = counts[3].checked_add(numbers as u64)?;
        details.add(position, &row);
    }
    let mut out = Vec::new();
    for count in counts {
        put_unsigned(&mut out, count);
    }
    out.extend(columns);
    put_unsigned(&mut out, tables.len() as u64);
    for table in &tables {
        table.write(&mut out);
    }
    for all in &named {
        put_unsigned(&mut out, all.len() as u64);
        all.iter().try_for_each(|texts| texts.write_by_column(&mut out))?;
    }
    details.write(&mut out);
    Some(BASE64_STANDARD.encode(deflate(&out)))
}

/// Decodes all rows except sends, deliveries and view changes, whose texts are in other tables.
/// Also returns their positions in the full trace.
fn rows(
    heads: &[u8],
    mut nodes: Reader<'_>,
    texts: &mut [OldStringTable<'_>],
) -> Option<(Vec<u64>, Trace)> {
    let (mut positions, mut rows, mut node, mut room) = (Vec::new(), Vec::new(), None, MAX_BYTES);
    for (position, head) in (0..).zip(heads) {
        if head & 4 == 0 {
            node = u32::try_from(nodes.unsigned()?).ok()?.checked_sub(1);
        }
        let kind = *RowKind::ALL.get(usize::from(head >> 4))?;
        if matches!(kind, RowKind::Send | RowKind::Deliver | RowKind::View) {
            continue;
        }
        let text = texts.get_mut(kind as usize)?.next(node)?;
        room = room.checked_sub((text.len() + size_of::<TraceRow>()) as u64)?;
        let (id, address, changes) = (rows.len() as u64, String::new(), Vec::new());
        rows.push(TraceRow {
            id,
            at_ns: 0,
            kind,
            node,
            peer: None,
            cause: None,
            address,
            text,
            changes,
        });
        positions.push(position);
    }
    Some((positions, rows.into_iter().collect()))
}

/// Decodes a [`StringTable`] in the old format.
struct OldStringTable<'a> {
    name: &'a [u8],
    /// Each pattern with its delta-encoded numbers.
    patterns: Vec<(&'a str, Reader<'a>)>,
    order: Reader<'a>,
    /// The last decoded numbers, by pattern and node. The next deltas are relative to them.
    last: HashMap<(usize, Option<u32>), Vec<i64>>,
    numbers_read: u64,
}

impl<'a> OldStringTable<'a> {
    fn read_all(from: &mut Reader<'a>) -> Option<Vec<OldStringTable<'a>>> {
        let mut all = Vec::new();
        for _ in 0..from.unsigned()? {
            let (name, mut patterns) = (from.part()?.0, Vec::new());
            for _ in 0..from.unsigned()? {
                patterns.push((str::from_utf8(from.part()?.0).ok()?, Reader(&[])));
            }
            for (_, numbers) in &mut patterns {
                *numbers = from.part()?;
            }
            all.push(OldStringTable {
                name,
                patterns,
                order: from.part()?,
                last: HashMap::new(),
                numbers_read: 0,
            });
        }
        Some(all)
    }

    /// Re-encodes the table in the current format, as [`StringTable::write`] would.
    fn write_by_column(&self, out: &mut Vec<u8>) -> Option<()> {
        put_bytes(out, self.name);
        put_unsigned(out, self.patterns.len() as u64);
        self.patterns.iter().for_each(|(pattern, _)| put_bytes(out, pattern.as_bytes()));
        for (pattern, numbers) in &self.patterns {
            let mut columns = vec![Vec::new(); pattern.matches(char::from(NUMBER)).count()];
            for (index, number) in numbers.0.split_inclusive(|byte| *byte < 0x80).enumerate() {
                let column = index.checked_rem(columns.len())?;
                columns[column].extend_from_slice(number);
            }
            put_bytes(out, &columns.concat());
        }
        put_bytes(out, self.order.0);
        Some(())
    }

    fn next(&mut self, node: Option<u32>) -> Option<String> {
        let index = usize::try_from(self.order.unsigned()?).ok()?;
        let (pattern, numbers) = self.patterns.get_mut(index)?;
        let mut parts = pattern.split(char::from(NUMBER));
        let mut text = parts.next()?.to_owned();
        let last = self.last.entry((index, node)).or_insert_with(|| vec![0; parts.clone().count()]);
        for (number, part) in last.iter_mut().zip(parts) {
            *number = number.checked_add(numbers.signed()?)?;
            text.extend([&number.to_string(), part]);
            self.numbers_read += 1;
        }
        Some(text)
    }
}

/// Decodes the varints and length-prefixed byte strings of `bytes.rs`.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn unsigned(&mut self) -> Option<u64> {
        let length = self.0.iter().take(10).position(|byte| *byte < 0x80)? + 1;
        let bytes = self.0.split_off(..length)?;
        Some(bytes.iter().rev().fold(0, |number, byte| number << 7 | u64::from(byte & 0x7f)))
    }

    fn signed(&mut self) -> Option<i64> {
        let number = self.unsigned()?;
        Some((number >> 1).cast_signed() ^ -(number & 1).cast_signed())
    }

    fn part(&mut self) -> Option<Reader<'a>> {
        let length = usize::try_from(self.unsigned()?).ok()?;
        self.0.split_off(..length).map(Reader)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a replay with one reply and one fault on the first node, the numbers of two messages,
    /// and the `details` columns.
    fn replay([reply, fault]: [&str; 2], numbers: [u8; 4], details: &[&[u8]]) -> String {
        let mut out = vec![1, 2, 0, 1, 1, 0, 0];
        put_bytes(&mut out, &[(RowKind::Reply as u8) << 4 | 8, (RowKind::Fault as u8) << 4 | 12]);
        out.extend([0, 1, 1, 0, 0, 0, 0, 0, 0, 0, 15]);
        let mut tables = RowKind::ALL.map(|_| StringTable::default());
        tables[RowKind::Reply as usize].add(0, reply);
        tables[RowKind::Fault as usize].add(0, fault);
        for table in tables.iter() {
            table.write(&mut out);
        }
        out.extend([1, 1, b'M', 1, 3, NUMBER, b' ', NUMBER, 4]);
        out.extend(numbers);
        out.extend([2, 0, 0, 0]);
        for column in details.iter() {
            put_bytes(&mut out, column);
        }
        BASE64_STANDARD.encode(deflate(&out))
    }

    #[test]
    fn an_old_replay_gets_details_and_the_current_wording() {
        let old = replay(["call 7 ends, and nobody knows how", "stands still"], [1, 2, 3, 4], &[]);
        let new = replay(
            ["call 7 has an unknown outcome", "is paused"],
            [1, 3, 2, 4],
            &[&[2, 8], &[14], b"[]"],
        );
        assert_eq!(upgrade(&old).as_ref(), Some(&new));
        assert_eq!(upgrade(&new), None);
        assert_eq!(upgrade(&old[..old.len() / 8 * 4]), None);
    }
}
