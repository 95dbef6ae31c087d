//! Encodes a trace for the replay page, in a columnar format with delta encoding.
//!
//! `reports/page/src/unpack.ts` is the decoder. The encoding is lossless, except that times are
//! truncated to microseconds in runs longer than 10 ms.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rehearsal_sim::record::{Record, Row, RowKind};

use super::bytes::{deflate, put_bytes, put_signed, put_unsigned};
use super::details::Details;
use super::interner::Interner;
use super::string_table::StringTable;

/// Runs up to this duration keep nanosecond precision.
const SHORT_RUN_NS: u64 = 10_000_000;

/// The unit of times in a run's trace, in nanoseconds.
fn unit_ns(record: &Record) -> u64 {
    if record.head.virtual_ns <= SHORT_RUN_NS { 1 } else { 1_000 }
}

/// Encodes a record's trace, compresses it and returns it as base64.
pub(super) fn pack(record: &Record) -> String {
    let mut columns = Columns::new(record);
    record.trace.rows().for_each(|row| columns.add(&row));
    let mut bytes = columns.write();
    super::countdowns::write(&mut bytes, record.trace.countdowns(), columns.unit_ns);
    BASE64_STANDARD.encode(deflate(&bytes))
}

/// A message, or a duplicate of one, that is in flight.
struct InFlightMessage {
    /// The ID of the row that sent or duplicated the message.
    id: u64,
    from: Option<u32>,
    to: Option<u32>,
}

/// The previous row's values, against which the next row is delta-encoded.
#[derive(Clone, Copy, Default)]
struct PreviousRow {
    time: u64,
    node: Option<u32>,
    cause: Option<u64>,
}

#[derive(Default)]
struct Columns {
    unit_ns: u64,
    rows: u64,
    numbers: u64,
    changes: u64,
    /// The position and ID of each row that starts a run of consecutive IDs.
    jumps: Vec<(u64, u64)>,
    previous: PreviousRow,
    in_flight: Vec<InFlightMessage>,
    /// The last sequence number for each sender, receiver and message kind, which are packed into
    /// the key.
    last_sequence: BTreeMap<u128, i64>,

    /// One header byte per row. Bits 4 to 7 are its kind. Bit 3 is set if its time equals the
    /// previous row's, and bit 2 if its node does. Bits 0 and 1 encode its cause: 0 for none, 1 for
    /// the same as the previous row's, 2 for the previous row, and 3 for an entry in `causes`.
    heads: Vec<u8>,
    times: Vec<u8>,
    nodes: Vec<u8>,
    causes: Vec<u8>,
    /// For each delivery or drop, the message's 1-based index in `in_flight`, or 0 if it is not
    /// there.
    in_flight_indices: Vec<u8>,
    peers: Vec<u8>,
    /// The kind of each message that is encoded in full. `counts` has its sequence number as a
    /// delta.
    kinds: Vec<u8>,
    counts: Vec<u8>,
    /// The number of changed fields in each view row. `fields` identifies them.
    changed: Vec<u8>,
    fields: Vec<u8>,

    row_texts: Vec<StringTable>,
    message_texts: NamedTables,
    field_texts: NamedTables,
    details: Details,
}

/// One string table per name, in order of first use. The names are message kinds or view fields.
#[derive(Default)]
struct NamedTables {
    names: Interner,
    tables: Vec<StringTable>,
}

impl NamedTables {
    fn index(&mut self, name: &str) -> usize {
        let bytes = name.as_bytes();
        let hash = bytes.len() * 31 + bytes.first().map_or(0, |first| usize::from(*first));
        let index = self.names.id(bytes, hash);
        if index == self.tables.len() {
            self.tables.push(StringTable::named(name));
        }
        index
    }
}

/// Encodes a node as its index plus one, and `None` as 0.
fn encode_node(node: Option<u32>) -> u64 {
    node.map_or(0, |node| u64::from(node) + 1)
}

impl Columns {
    fn new(record: &Record) -> Columns {
        let row_texts = RowKind::ALL.map(|_| StringTable::default()).into();
        Columns { unit_ns: unit_ns(record), row_texts, ..Columns::default() }
    }

    fn add(&mut self, row: &Row<'_>) {
        let is_consecutive =
            |(at, id): &(u64, u64)| row.id.checked_sub(*id) == Some(self.rows - at);
        if !self.jumps.last().is_some_and(is_consecutive) {
            self.jumps.push((self.rows, row.id));
        }
        let known = self.in_flight_index(row);
        let cause = row.cause.filter(|cause| known.is_none() && self.position(*cause).is_some());
        self.add_head(row, cause);
        match row.kind {
            RowKind::Deliver | RowKind::Drop => {
                put_unsigned(
                    &mut self.in_flight_indices,
                    known.map_or(0, |index| index as u64 + 1),
                );
                match known {
                    Some(index) => {
                        self.in_flight.remove(index);
                    }
                    None => self.add_message(row, row.kind == RowKind::Deliver),
                }
                if row.kind == RowKind::Drop {
                    self.add_text(row);
                }
            }
            RowKind::Send => self.add_message(row, true),
            RowKind::Duplicate | RowKind::Refused => {
                self.add_message(row, false);
                self.add_text(row);
            }
            RowKind::View => self.add_changes(row),
            _ => self.add_text(row),
        }
        if let RowKind::Send | RowKind::Duplicate = row.kind {
            self.in_flight.push(InFlightMessage { id: row.id, from: row.node, to: row.peer });
        }
        self.details.add(self.rows, row);
        self.rows += 1;
    }

    /// For a delivery or drop, returns the index in `in_flight` of the message that caused it,
    /// provided that the sender and receiver match.
    fn in_flight_index(&self, row: &Row<'_>) -> Option<usize> {
        if !matches!(row.kind, RowKind::Deliver | RowKind::Drop) {
            return None;
        }
        let index = self.in_flight.binary_search_by_key(&row.cause?, |message| message.id).ok()?;
        let InFlightMessage { from, to, .. } = self.in_flight[index];
        let ends = match row.kind {
            RowKind::Deliver => (row.peer, row.node),
            _ => (row.node, row.peer),
        };
        (ends == (from, to)).then_some(index)
    }

    /// Returns the position of the row with this ID, if it has been encoded.
    fn position(&self, id: u64) -> Option<u64> {
        if let [(_, first)] = self.jumps[..] {
            return id.checked_sub(first).filter(|position| *position < self.rows);
        }
        let next = self.jumps.partition_point(|(_, first)| *first <= id);
        let (at, first) = self.jumps.get(next.checked_sub(1)?)?;
        let position = at.checked_add(id.checked_sub(*first)?)?;
        let end = self.jumps.get(next).map_or(self.rows, |(at, _)| *at);
        (position < end).then_some(position)
    }

    fn add_head(&mut self, row: &Row<'_>, cause: Option<u64>) {
        let time = (row.at_ns / self.unit_ns).max(self.previous.time);
        let elapsed = time - self.previous.time;
        let same_node = row.node == self.previous.node;
        let cause_tag = match cause {
            None => 0,
            Some(_) if cause == self.previous.cause => 1,
            Some(cause) if Some(cause) == row.id.checked_sub(1) => 2,
            Some(_) => 3,
        };
        let kind = row.kind as u8;
        self.heads
            .push(kind << 4 | u8::from(elapsed == 0) << 3 | u8::from(same_node) << 2 | cause_tag);
        if elapsed > 0 {
            put_unsigned(&mut self.times, elapsed);
        }
        if !same_node {
            put_unsigned(&mut self.nodes, encode_node(row.node));
        }
        if cause_tag == 3
            && let Some(position) = cause.and_then(|cause| self.position(cause))
        {
            put_unsigned(&mut self.causes, self.rows - position);
        }
        self.previous = PreviousRow { time, node: row.node, cause };
    }

    /// Encodes a message's peer, kind and sequence number and, if `with_payload` is set, its
    /// payload.
    fn add_message(&mut self, row: &Row<'_>, with_payload: bool) {
        let (kind, count) = row.message();
        let count = i64::from(count);
        let index = self.message_texts.index(kind);
        put_unsigned(&mut self.peers, encode_node(row.peer));
        put_unsigned(&mut self.kinds, index as u64);
        let [node, peer] = [row.node, row.peer].map(|node| u128::from(encode_node(node)));
        let last = self.last_sequence.entry(node << 80 | peer << 40 | index as u128).or_default();
        put_signed(&mut self.counts, count - *last - 1);
        *last = count;
        if with_payload {
            self.numbers += self.message_texts.tables[index].add_row(row) as u64;
        }
    }

    fn add_changes(&mut self, row: &Row<'_>) {
        let mut changed = 0;
        row.for_each_change(&mut |field, value| {
            changed += 1;
            let index = self.field_texts.index(field);
            put_unsigned(&mut self.fields, (index as u64) << 1 | u64::from(value.is_none()));
            if let Some(value) = value {
                let node = row.node.unwrap_or(u32::MAX);
                self.numbers += self.field_texts.tables[index].add_value(node, value) as u64;
            }
        });
        put_unsigned(&mut self.changed, changed);
        self.changes += changed;
    }

    fn add_text(&mut self, row: &Row<'_>) {
        self.numbers += self.row_texts[row.kind as usize].add_row(row) as u64;
    }

    fn write(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for count in [self.unit_ns, self.rows, self.changes, self.numbers] {
            put_unsigned(&mut out, count);
        }
        put_unsigned(&mut out, self.jumps.len() as u64);
        for (position, id) in &self.jumps {
            put_unsigned(&mut out, *position);
            put_unsigned(&mut out, *id);
        }
        for column in [
            &self.heads,
            &self.times,
            &self.nodes,
            &self.causes,
            &self.in_flight_indices,
            &self.peers,
            &self.kinds,
            &self.counts,
            &self.changed,
            &self.fields,
        ] {
            put_bytes(&mut out, column);
        }
        for tables in [&self.row_texts, &self.message_texts.tables, &self.field_texts.tables] {
            put_unsigned(&mut out, tables.len() as u64);
            for table in tables {
                table.write(&mut out);
            }
        }
        self.details.write(&mut out);
        out
    }
}
