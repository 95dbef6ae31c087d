//! The serialized form of a trace: a columnar layout with deduplicated texts.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{
    Citation, Detail, NONE, Narration, NewRow, Part, RowKind, StatusStep, StoredChain, Trace,
    TraceRow, legacy,
};

/// The JSON form of a trace. The oldest records have `rows`, and later ones have `columns`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rows: Option<Vec<TraceRow>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    columns: Option<Columns>,
    omitted: u64,
    window: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    citations: Vec<Citation>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    statuses: Vec<StatusStep>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    chain: Option<StoredChain>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    narration: Option<Narration>,
}

/// The rows of a trace, with one list per field. All lists except `numbers`, `streams`, `texts` and
/// `details` have one item per row.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Columns {
    /// The position and first ID of each run of consecutive row IDs.
    numbers: Vec<(u64, u64)>,
    /// The kind of each row, encoded by [`letter`].
    kinds: String,
    /// The time since the previous row, in nanoseconds.
    later_ns: Vec<i64>,
    nodes: Vec<Option<u32>>,
    peers: Vec<Option<u32>>,
    /// The distance from each row back to its cause, or 0 if it has none.
    causes: Vec<u32>,
    /// The distinct message addresses without their sequence numbers.
    streams: Vec<String>,
    /// Each row's 1-based index into `streams`, and its message's sequence number. Both are 0 for a
    /// row without a message.
    messages: Vec<(u32, u32)>,
    /// The distinct row texts.
    texts: Vec<String>,
    /// Each row's index into `texts`.
    says: Vec<u32>,
    /// The position, detail and payload of each row whose detail is not `Plain`. The entry in
    /// `texts` for such a row is only for external tools. Absent in version 0.1.0.
    #[serde(default)]
    details: Option<Vec<(u64, Detail, String)>>,
}

fn letter(kind: RowKind) -> char {
    match kind {
        RowKind::Boot => 'b',
        RowKind::Send => 's',
        RowKind::Deliver => 'd',
        RowKind::Drop => 'x',
        RowKind::Duplicate => '2',
        RowKind::Refused => 'z',
        RowKind::Timer => 't',
        RowKind::Call => 'c',
        RowKind::Reply => 'r',
        RowKind::Sync => 'y',
        RowKind::Note => 'n',
        RowKind::Fault => 'f',
        RowKind::Violation => '!',
        RowKind::SelfMessage => 'i',
        RowKind::View => 'v',
    }
}

impl Columns {
    fn of(trace: &Trace) -> Columns {
        let mut columns = Columns { streams: trace.streams.clone(), ..Columns::default() };
        let mut known: BTreeMap<Cow<'_, str>, u32> = BTreeMap::new();
        let (mut before_ns, mut rows, mut details) = (0, 0, Vec::new());
        let some = |number: u32| (number != NONE).then_some(number);
        for part in trace.parts.iter().filter(|part| part.len() > 0) {
            columns.numbers.push((rows, part.first));
            rows += part.len() as u64;
            for row in &part.rows {
                let (detail, payload) = (part.details.get(row.detail as usize), part.text(row));
                let position = columns.says.len() as u64;
                details.extend(detail.map(|detail| (position, detail.clone(), payload.to_owned())));
                let text = detail.unwrap_or(&Detail::Plain).text(payload);
                columns.kinds.push(letter(row.kind));
                columns.later_ns.push(row.at_ns.wrapping_sub(before_ns).cast_signed());
                before_ns = row.at_ns;
                columns.nodes.push(some(row.node));
                columns.peers.push(some(row.peer));
                columns.causes.push(row.back);
                let message = some(row.stream).map_or((0, 0), |stream| (stream + 1, row.nth));
                columns.messages.push(message);
                let index = *known.entry(text).or_insert_with_key(|text| {
                    columns.texts.push(text.to_string());
                    u32::try_from(columns.texts.len() - 1).expect("the text count fits in a u32")
                });
                columns.says.push(index);
            }
        }
        Columns { details: Some(details), ..columns }
    }

    /// Rebuilds the trace. Returns an error message if the columns are inconsistent.
    fn into_trace(self) -> Result<Trace, &'static str> {
        let kind_of = |found: char| {
            RowKind::ALL.into_iter().find(|kind| letter(*kind) == found).ok_or("a row of no kind")
        };
        let kinds: Vec<RowKind> = self.kinds.chars().map(kind_of).collect::<Result<_, _>>()?;
        let lengths = [
            self.later_ns.len(),
            self.nodes.len(),
            self.peers.len(),
            self.causes.len(),
            self.messages.len(),
            self.says.len(),
        ];
        if lengths.iter().any(|length| *length != kinds.len()) {
            return Err("columns of a trace that are not equally long");
        }
        if self.numbers.first().is_none_or(|(index, _)| *index != 0) && !kinds.is_empty() {
            return Err("a trace whose rows have no numbers");
        }
        let mut numbers = self.numbers.iter().copied().peekable();
        let mut trace = Trace::new(Vec::new(), self.streams);
        let mut at_ns = 0u64;
        let mut details = self.details.map(|details| details.into_iter().peekable());
        // The ID of the first row with each text, so that later rows can share its payload.
        let mut first: Vec<Option<u64>> = vec![None; self.texts.len()];
        for (index, kind) in kinds.into_iter().enumerate() {
            if let Some((_, number)) = numbers.next_if(|(from, _)| *from == index as u64) {
                trace.parts.push(Part::new(number));
            }
            let part = trace.parts.last_mut().expect("the first row starts a part");
            at_ns = at_ns.wrapping_add(self.later_ns[index].cast_unsigned());
            let says = self.says[index] as usize;
            let text = self.texts.get(says).ok_or("a row without its text")?;
            let (stream, nth) = self.messages[index];
            if stream as usize > trace.streams.len() {
                return Err("a message without a name");
            }
            let (detail, payload) = match &mut details {
                Some(details) => match details.next_if(|(at, ..)| *at == index as u64) {
                    Some((_, detail, payload)) => (detail, payload),
                    None => (Detail::Plain, text.clone()),
                },
                None => legacy::parse(kind, text),
            };
            let id = part.next();
            let back = u64::from(self.causes[index]);
            let new = NewRow {
                at_ns,
                kind,
                node: self.nodes[index],
                peer: self.peers[index],
                message: stream.checked_sub(1).map(|stream| (stream, nth)),
                cause: if back == 0 { None } else { id.checked_sub(back) },
                detail,
            };
            part.push(new, &payload, first[says]);
            first[says].get_or_insert(id);
        }
        if details.is_some_and(|mut details| details.next().is_some()) {
            return Err("details of rows that do not exist");
        }
        match numbers.next() {
            Some(_) => Err("numbers for rows that are not there"),
            None => Ok(trace),
        }
    }
}

impl Serialize for Trace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let columns = Some(Columns::of(self));
        let (omitted, window) = (self.omitted, self.window.clone());
        let (citations, statuses) = (self.citations.clone(), self.statuses.clone());
        let chain = self.chain.clone();
        let narration = Some(self.narration.clone()).filter(|one| *one != Narration::default());
        Stored { rows: None, columns, omitted, window, citations, statuses, chain, narration }
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Trace {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Trace, D::Error> {
        let Stored { rows, columns, omitted, window, citations, statuses, chain, narration } =
            Stored::deserialize(deserializer)?;
        let mut trace = match (rows, columns) {
            (Some(rows), None) => numbered(rows),
            (None, Some(columns)) => columns.into_trace().map_err(D::Error::custom)?,
            _ => return Err(D::Error::custom("a trace has either rows or columns")),
        };
        (trace.omitted, trace.window) = (omitted, window);
        (trace.citations, trace.statuses, trace.chain) = (citations, statuses, chain);
        trace.narration = narration.unwrap_or_default();
        Ok(trace)
    }
}

/// Assigns sequential IDs, because the oldest records stored rows without IDs or causes.
fn numbered(rows: Vec<TraceRow>) -> Trace {
    (0..).zip(rows).map(|(id, row)| TraceRow { id, ..row }).collect()
}
