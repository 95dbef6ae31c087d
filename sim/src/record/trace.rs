//! The trace of a run: a sequence of rows, each linked to the row that caused it.
//!
//! A row consists of a [`Detail`] and a payload, and its text is rendered on demand. It takes 48
//! bytes, and a delivered message shares its payload with the row that sent it. [`Row`] is a
//! borrowed row, and [`TraceRow`] an owned one.

mod citations;
mod detail;
mod invariants;
mod legacy;
mod render;
mod stored;
mod timers;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

pub(crate) use self::citations::{Citation, StatusStep, StoredChain};
pub(crate) use self::detail::MessageFilter;
pub use self::detail::{
    CallOutcome, CloseReason, ConnectionChange, Detail, DropReason, FaultScope, FaultType,
    NodeFault, UnsyncedWrites, Wait,
};
pub(super) use self::invariants::is_about_connection;
pub use self::legacy::is_outdated_output;
pub use self::timers::Countdown;
pub(crate) use self::timers::CountdownLog;
use super::Narration;
use super::notation::readable;
use crate::field_change::FieldChange;

/// The events of a run, in order.
///
/// Every row has an ID, counted from 0 over the whole run, and optionally the ID of the row that
/// caused it. A bounded trace may omit that row.
///
/// Each `send` or `duplicate` row causes exactly one `deliver` or `drop` row, unless the message
/// was still in flight when the run ended.
#[derive(Clone, Default)]
pub struct Trace {
    /// Runs of rows with consecutive IDs, in order.
    parts: Vec<Part>,
    /// The interned `sender->receiver kind` labels, such as `n1->n2 AppendEntries`. Each message
    /// row stores an index into this list and its own sequence number.
    streams: Vec<String>,
    /// The number of rows that were omitted because the trace is bounded. 0 means that it is
    /// complete.
    pub omitted: u64,
    /// A sentence that describes which rows were kept. Empty if the trace is complete.
    pub window: String,
    pub(crate) citations: Vec<Citation>,
    pub(crate) statuses: Vec<StatusStep>,
    pub(crate) chain: Option<StoredChain>,
    pub(crate) narration: Narration,
    /// Not serialized, because only the replay needs them, and it is stored in its own encoding.
    pub(crate) countdowns: Vec<Countdown>,
}

/// The type of a trace row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RowKind {
    /// A node booted.
    Boot,
    /// A node sent a message.
    Send,
    /// A message arrived.
    Deliver,
    /// A message was dropped. The row's detail gives the reason.
    Drop,
    /// The network duplicated a message.
    Duplicate,
    /// A sender was notified that its message was refused, because the receiver's process was down.
    Refused,
    /// A timer fired.
    Timer,
    /// The workload invoked an operation.
    Call,
    /// An operation completed.
    Reply,
    /// A disk sync completed or failed.
    Sync,
    /// A node emitted an event, or a connection changed.
    Note,
    /// A fault began or ended.
    Fault,
    /// A property was violated.
    Violation,
    /// A node received a message from itself.
    SelfMessage,
    /// A step changed the node's [`View`](crate::view::View).
    View,
}

impl RowKind {
    /// All kinds, in declaration order.
    pub const ALL: [RowKind; 15] = [
        RowKind::Boot,
        RowKind::Send,
        RowKind::Deliver,
        RowKind::Drop,
        RowKind::Duplicate,
        RowKind::Refused,
        RowKind::Timer,
        RowKind::Call,
        RowKind::Reply,
        RowKind::Sync,
        RowKind::Note,
        RowKind::Fault,
        RowKind::Violation,
        RowKind::SelfMessage,
        RowKind::View,
    ];

    /// Returns the serialized name, such as `send` or `self_message`.
    pub fn name(self) -> &'static str {
        match self {
            RowKind::Boot => "boot",
            RowKind::Send => "send",
            RowKind::Deliver => "deliver",
            RowKind::Drop => "drop",
            RowKind::Duplicate => "duplicate",
            RowKind::Refused => "refused",
            RowKind::Timer => "timer",
            RowKind::Call => "call",
            RowKind::Reply => "reply",
            RowKind::Sync => "sync",
            RowKind::Note => "note",
            RowKind::Fault => "fault",
            RowKind::Violation => "violation",
            RowKind::SelfMessage => "self_message",
            RowKind::View => "view",
        }
    }
}

/// A borrowed row of a [`Trace`].
#[derive(Clone, Copy, Debug, Eq)]
pub struct Row<'a> {
    /// The row's ID, counted from 0 over the whole run.
    pub id: u64,
    /// The simulated time in nanoseconds.
    pub at_ns: u64,
    /// The type of the row.
    pub kind: RowKind,
    /// The node on which the event occurred, as an index into
    /// [`Record::nodes`](super::Record::nodes). `None` for an event in the network.
    pub node: Option<u32>,
    /// For a message, the node at the other end.
    pub peer: Option<u32>,
    /// The ID of the earlier row that caused this one.
    pub cause: Option<u64>,
    stream: &'a str,
    nth: u32,
    detail: &'a Detail,
    raw: &'a str,
}

/// Details are equal if they render to the same text. A row therefore stays equal after a round
/// trip through [`TraceRow`], which stores only that text.
impl PartialEq for Row<'_> {
    fn eq(&self, other: &Self) -> bool {
        let header = |row: &Self| (row.id, row.at_ns, row.kind, row.node, row.peer, row.cause);
        header(self) == header(other)
            && (self.stream, self.nth) == (other.stream, other.nth)
            && ((self.detail, self.raw) == (other.detail, other.raw)
                || self.detail.text(self.raw) == other.detail.text(other.raw))
    }
}

/// An owned, serializable row of a [`Trace`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TraceRow {
    /// The row's ID, counted from 0 over the whole run.
    #[serde(default)]
    pub id: u64,
    /// The simulated time in nanoseconds.
    pub at_ns: u64,
    /// The type of the row.
    pub kind: RowKind,
    /// The node on which the event occurred, as an index into
    /// [`Record::nodes`](super::Record::nodes). `None` for an event in the network.
    pub node: Option<u32>,
    /// For a message, the node at the other end.
    pub peer: Option<u32>,
    /// The ID of the earlier row that caused this one, if any.
    #[serde(default)]
    pub cause: Option<u64>,
    /// For a message, its link, kind and sequence number: `n1->n2 AppendEntries#3`. Otherwise
    /// empty.
    pub address: String,
    /// A one-line description of the event.
    pub text: String,
    /// For a [`RowKind::View`] row, the fields that changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FieldChange>,
}

impl<'a> Row<'a> {
    /// Returns a message's link, kind and sequence number: `n1->n2 AppendEntries#3`. Empty for
    /// other rows.
    pub fn address(&self) -> String {
        match self.nth {
            0 => self.stream.to_owned(),
            nth => format!("{}#{nth}", self.stream),
        }
    }

    /// Returns a message's kind and its sequence number among that kind on its link, such as
    /// `("AppendEntries", 3)`. Returns `("", 0)` for other rows.
    pub fn message(&self) -> (&'a str, u32) {
        let link = self.stream.bytes().position(|byte| byte == b' ');
        (&self.stream[link.map_or(0, |end| end + 1)..], self.nth)
    }

    /// Returns the structured description of the event. Programs should match on this instead of
    /// the text.
    pub fn detail(&self) -> &'a Detail {
        self.detail
    }

    /// The ID of the call that the row begins or ends.
    pub fn call(&self) -> Option<u64> {
        match self.detail {
            Detail::Call { id, .. } | Detail::Reply { id, .. } => Some(*id),
            _ => None,
        }
    }

    /// The message, event, timer, operation or result, as its `Debug` implementation (or
    /// `fmt_message` or `fmt_event`) writes it, with the names of nodes.
    /// [`Detail`] describes the payloads of other rows. Empty for views.
    pub fn payload(&self) -> &'a str {
        if self.kind == RowKind::View { "" } else { self.raw }
    }

    /// The text to show to people: [`Row::text`] without Rust's debug notation.
    pub fn display(&self) -> Cow<'a, str> {
        match self.kind {
            RowKind::View => Cow::Owned(readable(&self.text()).into_owned()),
            RowKind::Fault | RowKind::Violation => self.text(),
            _ => match readable(self.raw) {
                Cow::Borrowed(payload) => self.detail.text(payload),
                Cow::Owned(payload) => Cow::Owned(self.detail.text(&payload).into_owned()),
            },
        }
    }

    /// The row in one line, with its payload unchanged. The wording can change between versions.
    pub fn text(&self) -> Cow<'a, str> {
        if self.kind != RowKind::View {
            return self.detail.text(self.raw);
        }
        let changes: Vec<String> = self.changes().map(|change| change.to_string()).collect();
        Cow::Owned(changes.join(", "))
    }

    /// Returns the changed fields of a [`RowKind::View`] row. Other rows have none.
    pub fn changes(&self) -> impl Iterator<Item = FieldChange> + use<'a> {
        let packed = if self.kind == RowKind::View { self.raw } else { "" };
        packed.lines().map(FieldChange::unpack)
    }

    /// Visits the name and the new value of each of [`Row::changes`], without allocating.
    #[doc(hidden)]
    pub fn for_each_change(&self, visit: &mut dyn FnMut(&'a str, Option<&'a str>)) {
        let split = |text: &'a str, separator| {
            let end = text.bytes().position(|byte| byte == separator || byte == b'\n');
            text.split_at(end.unwrap_or(text.len()))
        };
        let mut rest = if self.kind == RowKind::View { self.raw } else { "" };
        while !rest.is_empty() {
            let (field, values) = split(rest, b'\t');
            let to = values.strip_prefix("\t=").map(|to| split(to, b'\t'));
            visit(field, to.map(|(to, _)| to));
            rest = split(to.map_or(values, |(_, from)| from), b'\n').1.get(1..).unwrap_or("");
        }
    }

    /// Copies the row into an owned [`TraceRow`].
    pub fn to_row(&self) -> TraceRow {
        TraceRow {
            id: self.id,
            at_ns: self.at_ns,
            kind: self.kind,
            node: self.node,
            peer: self.peer,
            cause: self.cause,
            address: self.address(),
            text: self.text().into_owned(),
            changes: self.changes().collect(),
        }
    }
}

impl Trace {
    /// Returns the number of rows.
    pub fn len(&self) -> usize {
        self.parts.iter().map(|part| part.rows.len()).sum()
    }

    /// Whether the trace has no rows, as when tracing was disabled.
    pub fn is_empty(&self) -> bool {
        self.parts.iter().all(|part| part.rows.is_empty())
    }

    /// The rows, in order.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = Row<'_>> + Clone {
        self.parts.iter().flat_map(move |part| {
            (0..part.rows.len()).map(move |index| part.row(index, &self.streams))
        })
    }

    /// Copies all rows into owned [`TraceRow`]s.
    pub fn to_rows(&self) -> Vec<TraceRow> {
        self.rows().map(|row| row.to_row()).collect()
    }

    /// Returns the row with this ID, or `None` if it was omitted or does not exist.
    pub fn row(&self, id: u64) -> Option<Row<'_>> {
        let part = self.parts.iter().find(|part| part.has(id))?;
        Some(part.row(part.index(id)?, &self.streams))
    }

    /// Copies the rows at a range of positions into a new trace. [`Trace::omitted`] and
    /// [`Trace::window`] keep their values.
    pub fn slice(&self, rows: std::ops::Range<usize>) -> Trace {
        self.select(&|index, _| rows.contains(&index))
    }

    /// Like [`Trace::slice`], but copies the rows that `keep` accepts, given their position and the
    /// row.
    pub fn select(&self, keep: &dyn Fn(usize, &Row<'_>) -> bool) -> Trace {
        let mut trace =
            Trace { omitted: self.omitted, window: self.window.clone(), ..Trace::default() };
        let mut known = BTreeMap::new();
        for (_, row) in self.rows().enumerate().filter(|(index, row)| keep(*index, row)) {
            trace.append(&row, &mut known);
        }
        trace.copy_citations(self);
        trace
    }

    /// Appends a row with its existing ID. `known` maps each name in `self.streams` to its index.
    fn append(&mut self, row: &Row<'_>, known: &mut BTreeMap<String, u32>) {
        if self.parts.last().is_none_or(|part| part.next() != row.id) {
            self.parts.push(Part::new(row.id));
        }
        let new = NewRow::of(row, known, &mut self.streams);
        self.parts.last_mut().expect("a part was just ensured").push(new, row.raw, None);
    }

    pub(crate) fn new(parts: Vec<Part>, streams: Vec<String>) -> Trace {
        Trace { parts, streams, ..Trace::default() }
    }
}

// Data for reports. Not a stable API.
#[doc(hidden)]
impl Trace {
    pub fn narration(&self) -> &Narration {
        &self.narration
    }

    pub fn set_narration(&mut self, narration: Narration) {
        self.narration = narration;
    }

    pub fn countdowns(&self) -> &[Countdown] {
        &self.countdowns
    }
}

impl Eq for Trace {}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Trace { omitted, window, .. } = self;
        let mut list = f.debug_struct("Trace");
        list.field("omitted", omitted).field("window", window);
        list.field("rows", &self.rows().collect::<Vec<_>>()).finish()
    }
}

/// Represents `None` in the `u32` fields of a packed row.
const NONE: u32 = u32::MAX;

/// The compact in-memory form of a row.
#[derive(Clone, Copy, Debug)]
struct PackedRow {
    at_ns: u64,
    text: u32,
    length: u32,
    node: u32,
    peer: u32,
    stream: u32,
    nth: u32,
    /// The distance back to the causing row, or 0 if there is none.
    back: u32,
    /// An index into [`Part::details`], or `NONE` for [`Detail::Plain`].
    detail: u32,
    kind: RowKind,
}

/// The fields of a row to append, except its payload and ID.
#[derive(Debug)]
pub(crate) struct NewRow {
    pub(crate) at_ns: u64,
    pub(crate) kind: RowKind,
    pub(crate) node: Option<u32>,
    pub(crate) peer: Option<u32>,
    /// For a message, the index of its address in [`Trace::streams`], and its sequence number.
    pub(crate) message: Option<(u32, u32)>,
    pub(crate) cause: Option<u64>,
    pub(crate) detail: Detail,
}

impl NewRow {
    /// Copies a row of another trace, and interns its message address in `streams`. `known` maps
    /// each name in `streams` to its index.
    pub(crate) fn of(
        row: &Row<'_>,
        known: &mut BTreeMap<String, u32>,
        streams: &mut Vec<String>,
    ) -> NewRow {
        let message = (!row.stream.is_empty() || row.nth > 0).then(|| {
            let index = *known.entry(row.stream.to_owned()).or_insert_with(|| {
                streams.push(row.stream.to_owned());
                u32::try_from(streams.len() - 1).expect("the stream count fits in a u32")
            });
            (index, row.nth)
        });
        let Row { at_ns, kind, node, peer, cause, .. } = *row;
        NewRow { at_ns, kind, node, peer, message, cause, detail: row.detail.clone() }
    }
}

impl<'a> Row<'a> {
    /// The payload, or the packed changes of a view.
    pub(crate) fn raw(&self) -> &'a str {
        self.raw
    }
}

/// A run of trace rows with consecutive IDs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Part {
    /// The ID of the first row.
    first: u64,
    rows: Vec<PackedRow>,
    /// The concatenated payloads of the rows.
    texts: String,
    /// The details of the rows, in order, except those that are [`Detail::Plain`].
    details: Vec<Detail>,
}

impl Part {
    /// Creates an empty part whose first row will have the ID `first`.
    pub(crate) fn new(first: u64) -> Part {
        Part { first, ..Part::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns the ID that the next row will have.
    pub(crate) fn next(&self) -> u64 {
        self.first.saturating_add(self.rows.len() as u64)
    }

    fn has(&self, id: u64) -> bool {
        self.first <= id && id < self.next()
    }

    fn index(&self, id: u64) -> Option<usize> {
        usize::try_from(id.checked_sub(self.first)?).ok()
    }

    fn text(&self, row: &PackedRow) -> &str {
        self.texts.get(row.text as usize..row.text as usize + row.length as usize).unwrap_or("")
    }

    /// Returns the payload of row `id`, if this part contains that row and it is a send.
    pub(crate) fn send_payload(&self, id: u64) -> Option<&str> {
        let row = self.rows.get(self.index(id)?)?;
        (row.kind == RowKind::Send).then(|| self.text(row))
    }

    /// Appends a row. If the earlier row `share_with` has the same payload, the two share its
    /// storage. Payloads beyond a total of 4 GB are discarded.
    pub(crate) fn push(&mut self, new: NewRow, text: &str, share_with: Option<u64>) {
        let known =
            share_with.filter(|id| self.has(*id)).and_then(|id| self.rows.get(self.index(id)?));
        let shared = known.filter(|row| self.text(row) == text).map(|row| (row.text, row.length));
        let (text, length) = shared.unwrap_or_else(|| {
            let offset = u32::try_from(self.texts.len());
            let end = u32::try_from(self.texts.len() + text.len());
            let (Ok(offset), Ok(_)) = (offset, end) else { return (0, 0) };
            self.texts.push_str(text);
            (offset, u32::try_from(text.len()).expect("the end offset fits in a u32"))
        });
        let back = new.cause.and_then(|cause| self.next().checked_sub(cause));
        let (stream, nth) = new.message.unwrap_or((NONE, 0));
        let mut detail = NONE;
        if !matches!(new.detail, Detail::Plain) {
            detail = u32::try_from(self.details.len()).unwrap_or(NONE);
            self.details.push(new.detail);
        }
        self.rows.push(PackedRow {
            at_ns: new.at_ns,
            text,
            length,
            node: new.node.unwrap_or(NONE),
            peer: new.peer.unwrap_or(NONE),
            stream,
            nth,
            back: back.and_then(|back| u32::try_from(back).ok()).unwrap_or(0),
            detail,
            kind: new.kind,
        });
    }

    fn row<'a>(&'a self, index: usize, streams: &'a [String]) -> Row<'a> {
        let packed = &self.rows[index];
        let id = self.first.saturating_add(index as u64);
        let some = |number: u32| (number != NONE).then_some(number);
        Row {
            id,
            at_ns: packed.at_ns,
            kind: packed.kind,
            node: some(packed.node),
            peer: some(packed.peer),
            cause: id.checked_sub(u64::from(packed.back)).filter(|cause| *cause < id),
            stream: streams.get(packed.stream as usize).map_or("", String::as_str),
            nth: packed.nth,
            detail: self.details.get(packed.detail as usize).unwrap_or(&Detail::Plain),
            raw: self.text(packed),
        }
    }

    /// Removes the oldest `rows` rows, and frees the payloads that no remaining row uses.
    pub(crate) fn remove_oldest(&mut self, rows: usize) {
        let details = self.rows.drain(..rows).filter(|row| row.detail != NONE).count();
        self.details.drain(..details);
        let details = u32::try_from(details).expect("the rows hold their indices");
        self.first += rows as u64;
        let texts = std::mem::take(&mut self.texts);
        let mut moved: BTreeMap<(u32, u32), u32> = BTreeMap::new();
        for row in &mut self.rows {
            let offset = *moved.entry((row.text, row.length)).or_insert_with(|| {
                let offset =
                    u32::try_from(self.texts.len()).expect("compaction only shrinks the payloads");
                let old = row.text as usize..row.text as usize + row.length as usize;
                self.texts.push_str(&texts[old]);
                offset
            });
            row.text = offset;
            if row.detail != NONE {
                row.detail -= details;
            }
        }
    }

    /// Removes the rows from position `at` onwards and returns them as a new part.
    pub(crate) fn split_off(&mut self, at: usize) -> Part {
        let mut later = self.clone();
        later.remove_oldest(at);
        self.rows.truncate(at);
        later
    }

    /// Removes all rows, and passes each to `take`.
    pub(crate) fn drain(&mut self, streams: &[String], take: &mut dyn FnMut(Row<'_>)) {
        (0..self.rows.len()).for_each(|index| take(self.row(index, streams)));
        *self = Part::new(self.next());
    }
}

#[cfg(test)]
mod tests;

impl FromIterator<TraceRow> for Trace {
    /// Builds a trace from owned rows. They keep their IDs, even if those are not consecutive.
    fn from_iter<I: IntoIterator<Item = TraceRow>>(rows: I) -> Trace {
        let mut trace = Trace::default();
        let mut known = BTreeMap::new();
        for row in rows {
            let (detail, mut payload) = match row.kind {
                RowKind::View => Default::default(),
                kind => legacy::parse(kind, &row.text),
            };
            for change in row.changes.iter().filter(|_| row.kind == RowKind::View) {
                let FieldChange { field, from, to } = change;
                FieldChange::pack(&mut payload, field, from.as_deref(), to.as_deref());
            }
            let counted = row.address.rsplit_once('#').and_then(|(stream, digits)| {
                let nth: u32 = digits.parse().ok()?;
                (nth > 0 && nth.to_string() == digits).then_some((stream, nth))
            });
            let (stream, nth) = counted.unwrap_or((&row.address, 0));
            let TraceRow { id, at_ns, kind, node, peer, cause, .. } = row;
            let (detail, raw) = (&detail, payload.as_str());
            let row = Row { id, at_ns, kind, node, peer, cause, stream, nth, detail, raw };
            trace.append(&row, &mut known);
        }
        trace
    }
}

impl PartialEq for Trace {
    fn eq(&self, other: &Trace) -> bool {
        self.omitted == other.omitted && self.window == other.window && self.rows().eq(other.rows())
    }
}
