//! Node state for traces and the replay: fields, logs, queues, graph edges and hash rings.

mod collections;
mod stage;

use std::fmt::{self, Display, Write as _};

use crate::field_change::FieldChange;
use crate::node_id::NodeId;

#[doc(hidden)]
pub use collections::join;

/// The maximum length of a field's value in a trace, in characters.
const MAX_FIELD_CHARS: usize = 200;

/// A description of a node's current state, filled in by its protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Named values, in the order given.
    pub fields: Vec<(&'static str, String)>,
    /// Log strips, in the order given.
    pub logs: Vec<LogStrip>,
    /// Set during tracing. Fields then go to this compact buffer, and each log is reduced to its
    /// index range and commit index.
    packed: Option<PackedFields>,
    caches: Vec<collections::TextCache>,
}

/// A log, displayed as a strip of cells. Traces store only its extent: `1..9, 4 committed`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogStrip {
    /// The log's display name.
    pub name: &'static str,
    /// The index of the first cell.
    pub first_index: u64,
    /// One short label per entry.
    pub cells: Vec<String>,
    /// Entries up to this index are committed.
    pub committed: u64,
}

/// A queue's length and capacity, displayed as `[3/8]` or `[3/∞]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Queue {
    /// The number of queued items.
    pub length: u64,
    /// The capacity, or `None` if unbounded.
    pub room: Option<u64>,
}

impl Display for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.room {
            Some(room) => write!(f, "[{}/{room}]", self.length),
            None => write!(f, "[{}/∞]", self.length),
        }
    }
}

/// An edge of a dataflow graph, displayed as `words.1>counts.2 [3/8] |5 @1200`.
///
/// The nodes at both ends may report the edge. The replay merges their information.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Edge<'a> {
    /// The upstream vertex, or empty for an external source. Names must not contain spaces.
    pub from: &'a str,
    /// The downstream vertex.
    pub to: &'a str,
    /// The input queue, reported by the downstream end.
    pub queue: Option<Queue>,
    /// The ID of the checkpoint barrier that blocks the edge.
    pub barrier: Option<u64>,
    /// The watermark, in milliseconds of event time.
    pub watermark: Option<i64>,
    /// Whether the upstream end is backpressured.
    pub is_full: bool,
}

impl Display for Edge<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}>{}", self.from, self.to)?;
        if let Some(queue) = self.queue {
            write!(f, " {queue}")?;
        }
        if let Some(barrier) = self.barrier {
            write!(f, " |{barrier}")?;
        }
        if let Some(watermark) = self.watermark {
            write!(f, " @{watermark}")?;
        }
        if self.is_full { f.write_str(" full") } else { Ok(()) }
    }
}

/// The number of most recent log entries whose epochs are shown.
const MAX_EPOCH_ENTRIES: usize = 64;

/// The letter that represents each owner of a hash ring. This limits the number of owners.
const OWNER_LETTERS: &[u8; 52] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

impl View {
    /// Creates a view that records only the data that a trace stores.
    pub(crate) fn for_trace() -> View {
        View { packed: Some(PackedFields::default()), ..View::default() }
    }

    /// Returns the recorded fields. Panics unless the view was created by [`View::for_trace`].
    pub(crate) fn packed_fields(&mut self) -> &mut PackedFields {
        self.packed.as_mut().expect("the view was created for tracing")
    }

    /// Shows a named value.
    #[allow(clippy::needless_pass_by_value)] // callers pass numbers and temporary strings
    pub fn field(&mut self, name: &'static str, value: impl Display) {
        match &mut self.packed {
            Some(sketch) => sketch.field(name, format_args!("{value}")),
            None => self.fields.push((name, value.to_string())),
        }
    }

    /// Adds a field to the trace and the replay, but not to script output.
    ///
    /// The replay shows a field named `TABLE::COLUMN` in a summary table above the cluster. A field
    /// named `landmark::NAME` adds a button that jumps to the next change of its value.
    pub fn replay_field(&mut self, name: &'static str, value: impl Display) {
        if self.packed.is_some() {
            self.field(name, value);
        }
    }

    /// Shows a log whose first entry has index `first_index`.
    pub fn log(
        &mut self,
        name: &'static str,
        first_index: u64,
        cells: impl IntoIterator<Item = String>,
        committed: u64,
    ) {
        let cells = cells.into_iter();
        let entries = cells.size_hint().1.unwrap_or(0) as u64;
        let last = first_index.saturating_add(entries).saturating_sub(1);
        if let Some(sketch) = &mut self.packed {
            // Skip formatting the cells, because logs are long and change in nearly every step.
            return sketch.structured_field(name, |text| {
                for (number, after) in
                    [(first_index, ".."), (last, ", "), (committed, " committed")]
                {
                    push_number(text, number);
                    text.push_str(after);
                }
            });
        }
        let cells = cells.collect();
        self.logs.push(LogStrip { name, first_index, cells, committed });
    }

    /// Shows the epochs of a log's latest entries, newest first. Traces store the index at which
    /// each epoch starts: `of epoch 2, 3 from 8`. Other output uses the log's cell labels instead.
    pub fn epochs(
        &mut self,
        name: &'static str,
        last_index: u64,
        newest_first: impl Iterator<Item = u64>,
    ) {
        self.epochs_as("epoch", name, last_index, newest_first);
    }

    /// Like [`View::epochs`], with the protocol's own word for an epoch, such as `term` or
    /// `ballot`. The replay uses that word throughout.
    pub fn epochs_as(
        &mut self,
        word: &'static str,
        name: &'static str,
        last_index: u64,
        newest_first: impl Iterator<Item = u64>,
    ) {
        let Some(sketch) = &mut self.packed else { return };
        let mut begins = [(0, 0); 8];
        let (mut count, mut current) = (0, None);
        let cells = usize::try_from(last_index)
            .map_or(MAX_EPOCH_ENTRIES, |last| last.saturating_add(1).min(MAX_EPOCH_ENTRIES));
        for (age, epoch) in newest_first.take(cells).enumerate() {
            if current == Some(epoch) {
                continue;
            }
            if count == begins.len() {
                break;
            }
            if count > 0 {
                begins[count - 1].1 = last_index - age as u64 + 1;
            }
            (begins[count].0, current) = (epoch, Some(epoch));
            count += 1;
        }
        let Some((oldest, newer)) = begins[..count].split_last() else { return };
        sketch.structured_field(name, |text| {
            text.extend(["of ", word, " "]);
            push_number(text, oldest.0);
            for (epoch, index) in newer.iter().rev() {
                write!(text, ", {epoch} from {index}").expect(INFALLIBLE_WRITE);
            }
        });
    }

    /// Shows the occupancy of a queue or a worker pool.
    pub fn queue(&mut self, name: &'static str, length: usize, room: Option<u64>) {
        let queue = Queue { length: length as u64, room };
        self.structured_field(name, |text| write!(text, "{queue}").expect(INFALLIBLE_WRITE));
    }

    /// Shows one queue per node: `n1 [3/8], n2 [0/8]`.
    pub fn queues(
        &mut self,
        name: &'static str,
        queues: impl IntoIterator<Item = (NodeId, Queue)>,
    ) {
        self.structured_field(name, |text| {
            write_list(text, queues, |text, (node, queue)| write!(text, "{node:?} {queue}"));
        });
    }

    /// Shows edges of a graph.
    pub fn edges<'a>(&mut self, name: &'static str, edges: impl IntoIterator<Item = Edge<'a>>) {
        self.structured_field(name, |text| {
            write_list(text, edges, |text, edge| write!(text, "{edge}"));
        });
    }

    /// Shows the ownership of a hash ring: `n1 n2 n3: AABCA-`. For evenly spaced positions,
    /// `places` gives the owner's index, or `None` if there is no owner. Shows nothing for more
    /// than 52 owners.
    pub fn ring(
        &mut self,
        name: &'static str,
        owners: impl ExactSizeIterator<Item = NodeId>,
        places: impl IntoIterator<Item = Option<usize>>,
    ) {
        if owners.len() > OWNER_LETTERS.len() {
            return;
        }
        self.structured_field(name, |text| {
            for owner in owners {
                write!(text, "{owner:?} ").expect(INFALLIBLE_WRITE);
            }
            text.pop();
            text.push_str(": ");
            let letter =
                |owner: Option<usize>| owner.map_or('-', |owner| OWNER_LETTERS[owner].into());
            text.extend(places.into_iter().map(letter));
        });
    }

    /// Adds a structured field, such as a queue or a ring. Unlike other fields it is never
    /// truncated, because the replay has to parse it.
    fn structured_field(&mut self, name: &'static str, write: impl FnOnce(&mut String)) {
        if let Some(sketch) = &mut self.packed {
            return sketch.structured_field(name, write);
        }
        let mut text = String::new();
        write(&mut text);
        self.fields.push((name, text));
    }
}

const INFALLIBLE_WRITE: &str = "writing to a string succeeds";

/// Appends a number several times faster than `write!`. This matters because tracing describes
/// every log after each step.
fn push_number(text: &mut String, number: u64) {
    if number >= 10 {
        push_number(text, number / 10);
    }
    text.push(char::from(b'0' + (number % 10) as u8));
}

/// Writes a comma-separated list.
fn write_list<T>(
    text: &mut String,
    items: impl IntoIterator<Item = T>,
    write: impl Fn(&mut String, T) -> fmt::Result,
) {
    let start = text.len();
    for item in items {
        if text.len() > start {
            text.push_str(", ");
        }
        write(text, item).expect(INFALLIBLE_WRITE);
    }
}

/// Parses the text that [`View::log`] writes to a trace. Returns the last index and the commit
/// index.
pub(crate) fn parse_log(value: &str) -> Option<(u64, u64)> {
    let (extent, committed) = value.strip_suffix(" committed")?.split_once(", ")?;
    Some((extent.split_once("..")?.1.parse().ok()?, committed.parse().ok()?))
}

/// Parses the text that [`View::epochs_as`] writes to a trace. Returns the protocol's word for an
/// epoch, and each epoch with its first log index. That index is 0 for the oldest epoch.
pub(crate) fn parse_epochs(value: &str) -> Option<(&str, Vec<(u64, u64)>)> {
    let (word, runs) = value.strip_prefix("of ")?.split_once(' ')?;
    let run = |run: &str| {
        let (epoch, start) = run.split_once(" from ").unwrap_or((run, "0"));
        Some((epoch.parse().ok()?, start.parse().ok()?))
    };
    Some((word, runs.split(", ").map(run).collect::<Option<_>>()?))
}

/// The fields of a view, with their values concatenated in one reusable string.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PackedFields {
    text: String,
    /// The name of each field, and the offset in `text` at which its value ends.
    ends: Vec<(&'static str, usize)>,
}

impl PackedFields {
    fn field(&mut self, name: &'static str, value: std::fmt::Arguments<'_>) {
        let start = self.text.len();
        self.text.write_fmt(value).expect(INFALLIBLE_WRITE);
        if self.text.len() - start > MAX_FIELD_CHARS
            && let Some((end, _)) = self.text[start..].char_indices().nth(MAX_FIELD_CHARS)
        {
            // Truncate at a space if possible: a partial `NodeId(8)` could not be replaced with the
            // node's name later.
            let space = self.text[start..start + end].rfind(' ').filter(|at| end - at < 40);
            self.text.truncate(start + space.map_or(end, |at| at + 1));
            self.text.push('…');
        }
        self.ends.push((name, self.text.len()));
    }

    fn structured_field(&mut self, name: &'static str, write: impl FnOnce(&mut String)) {
        write(&mut self.text);
        self.ends.push((name, self.text.len()));
    }

    /// Returns the concatenated values of all fields.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn clear(&mut self) {
        self.text.clear();
        self.ends.clear();
    }

    fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let starts = std::iter::once(0).chain(self.ends.iter().map(|(_, end)| *end));
        starts.zip(&self.ends).map(|(start, (name, end))| (*name, &self.text[start..*end]))
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.fields().find(|(of, _)| *of == name).map(|(_, value)| value)
    }

    /// Appends the changed fields in order, and then the removed ones, with [`FieldChange::pack`].
    /// If several fields have the same name, only the first is compared.
    pub(crate) fn pack_changes(&self, before: &PackedFields, packed: &mut String) {
        let is_first = |ends: &[(&str, usize)], index: usize| {
            ends[..index].iter().all(|(name, _)| *name != ends[index].0)
        };
        // A node usually shows the same fields after each step, so no search is needed.
        let has_same_fields = self.ends.len() == before.ends.len()
            && self.ends.iter().zip(&before.ends).all(|(a, b)| a.0 == b.0);
        let mut old = before.fields();
        for (index, (name, value)) in self.fields().enumerate() {
            let was =
                if has_same_fields { old.next().map(|(_, was)| was) } else { before.get(name) };
            if was != Some(value) && is_first(&self.ends, index) {
                FieldChange::pack(packed, name, was, Some(value));
            }
        }
        if has_same_fields {
            return;
        }
        for (index, (name, value)) in old.enumerate() {
            if self.get(name).is_none() && is_first(&before.ends, index) {
                FieldChange::pack(packed, name, Some(value), None);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_are_truncated_between_words() {
        let cut = sketch(|view| view.field("votes", "k1:NodeId(10) ".repeat(50)));
        assert_eq!(cut.text(), "k1:NodeId(10) ".repeat(14) + "…");
    }

    fn sketch(show: impl Fn(&mut View)) -> PackedFields {
        let mut view = View::for_trace();
        show(&mut view);
        view.packed_fields().clone()
    }

    #[test]
    fn only_changed_fields_are_packed() {
        let before = sketch(|view| {
            view.field("term", 3);
            view.field("votes", 1);
            view.log("log", 1, (0..9).map(|_| unreachable!("cells are not formatted")), 4);
        });
        let after = sketch(|view| {
            view.field("term", 4);
            view.field("leader", "x".repeat(500));
            view.log("log", 1, (0..9).map(|_| unreachable!("cells are not formatted")), 4);
        });
        let changes = |now: &PackedFields, before: &PackedFields| {
            let mut packed = String::new();
            now.pack_changes(before, &mut packed);
            packed
        };
        let long = "x".repeat(200);
        assert_eq!(
            changes(&after, &before),
            format!("term\t=4\t=3\nleader\t={long}…\nvotes\t\t=1")
        );
        assert_eq!(changes(&after, &after), "");
        let all = "term\t=3\nvotes\t=1\nlog\t=1..9, 4 committed";
        assert_eq!(changes(&before, &PackedFields::default()), all);
        let twice =
            |first, second| sketch(|view| [first, second].iter().for_each(|n| view.field("n", n)));
        assert_eq!(changes(&twice(3, 4), &twice(1, 2)), "n\t=3\t=1");
    }

    #[test]
    fn structured_fields_are_formatted_and_never_truncated() {
        let show = |view: &mut View| {
            let queue = |length, room| Queue { length, room };
            view.queue("waiting", 3, Some(8));
            view.queues("in flight", [(NodeId(0), queue(2, None)), (NodeId(1), queue(0, Some(4)))]);
            let edge = Edge { from: "a1", to: "b2", ..Edge::default() };
            let (barrier, watermark) = (Some(5), Some(-20));
            let far = Edge { queue: Some(queue(1, Some(8))), barrier, watermark, ..edge };
            let near = Edge { is_full: true, ..edge };
            view.edges("edges", [near, far, Edge { from: "", ..edge }]);
            let places = (0..300).map(|place| (place != 1).then_some(place % 2));
            view.ring("ring", (0..2).map(NodeId), places);
            view.ring("crowded", (0..53).map(NodeId), []);
        };
        let mut view = View::default();
        show(&mut view);
        let texts: Vec<&str> = view.fields.iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(texts[0], "[3/8]");
        assert_eq!(texts[1], "NodeId(0) [2/∞], NodeId(1) [0/4]");
        assert_eq!(texts[2], "a1>b2 full, a1>b2 [1/8] |5 @-20, >b2");
        assert_eq!(texts[3], format!("NodeId(0) NodeId(1): A-{}", "AB".repeat(149)));
        assert_eq!(texts.len(), 4);
        let sketch = sketch(show);
        assert_eq!(sketch.fields().map(|(_, text)| text).collect::<Vec<_>>(), texts);
    }

    #[test]
    fn traces_record_the_first_index_of_each_epoch() {
        let texts = |epochs: &[u64]| {
            let newest_first = epochs.iter().rev().copied();
            let sketch = sketch(|view| view.epochs("entries", 99, newest_first.clone()));
            sketch.get("entries").map(str::to_owned)
        };
        assert_eq!(texts(&[]), None);
        assert_eq!(texts(&[2; 70]).unwrap(), "of epoch 2");
        assert_eq!(
            texts(&[2, 2, 3, 0, 5, 5]).unwrap(),
            "of epoch 2, 3 from 96, 0 from 97, 5 from 98"
        );
    }
}
