//! Chrome's Trace Event Format, which `chrome://tracing` and Perfetto open.
//!
//! The run is a process, a node a thread. What happens on a node at one instant is one slice: a step
//! takes no simulated time, and flows, which are the arrows of messages, need slices to begin and end
//! in. A slice is a microsecond long, or shorter where the next one comes sooner. Times are
//! microseconds with three decimals, so that every nanosecond counts.

use std::collections::BTreeMap;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{Record, Row, RowKind, readable};
use serde_json::{Value, json};

use super::{Selection, kind_of_message, message, name};

/// The process.
const RUN: u32 = 1;
/// The thread of what happens on no node.
const NETWORK: u32 = 0;
/// How long a slice is, in nanoseconds, where there is room.
const SLICE: u64 = 1_000;

/// The events so far, with their instants.
struct Events<'a> {
    record: &'a Record,
    selection: &'a Selection,
    /// As texts: a trace has hundreds of thousands.
    events: Vec<(u64, String)>,
}

/// An operation or a fault, before clipping.
struct Span {
    category: &'static str,
    id: String,
    name: String,
    thread: u32,
    from_ns: u64,
    text: String,
}

pub(super) fn write(record: &Record, selection: &Selection) -> String {
    let mut events = Events { record, selection, events: Vec::new() };
    let rows: Vec<Row<'_>> = selection.rows(record).collect();
    events.slices(&rows);
    events.flows(&rows);
    events.operations();
    events.faults();
    events.initial_counters();
    for row in &rows {
        for change in row.changes() {
            events.counter(row.at_ns, row.node, &change.field, change.to.as_deref());
        }
        events.marks(row);
    }
    // At one instant slices come first, as they were made first.
    events.events.compact_sort_by_key(|(at_ns, _)| *at_ns);
    let mut out = "{\"displayTimeUnit\":\"ns\",\"traceEvents\":[\n".to_owned();
    let names: Vec<String> = events.names().iter().map(Value::to_string).collect();
    out += &names.join(",\n");
    for (_, event) in events.events {
        out += ",\n";
        out += &event;
    }
    out + "\n]}\n"
}

/// An instant or span in the unit of the format.
fn micros(ns: u64) -> Value {
    #[allow(clippy::cast_precision_loss, reason = "exact to the nanosecond for 52 days")]
    let micros = ns as f64 / 1e3;
    json!(micros)
}

fn thread(row: &Row<'_>) -> u32 {
    row.node.map_or(NETWORK, |node| node.saturating_add(1))
}

/// What a row is called in a picture.
fn title(row: &Row<'_>) -> String {
    match row.kind {
        RowKind::Send
        | RowKind::Deliver
        | RowKind::Drop
        | RowKind::Duplicate
        | RowKind::Refused => {
            format!("{} {}", row.kind.name(), message(row))
        }
        _ => row.display().into_owned(),
    }
}

impl Events<'_> {
    fn add(&mut self, at_ns: u64, phase: &str, tid: u32, name: &str, more: Value) {
        let mut event = json!({
            "name": name, "ph": phase, "ts": micros(at_ns), "pid": RUN, "tid": tid,
        });
        let (Some(event_keys), Value::Object(more)) = (event.as_object_mut(), more) else {
            unreachable!("both are objects");
        };
        event_keys.extend(more);
        self.events.push((at_ns, event.to_string()));
    }

    /// What processes and threads are called.
    fn names(&self) -> Vec<Value> {
        let head = &self.record.head;
        let run = format!("{} seed {}", head.scenario, head.seed);
        let named = |what: &str, tid: u32, name: &str| json!({ "name": what, "ph": "M", "pid": RUN, "tid": tid, "args": { "name": name } });
        let mut names = vec![named("process_name", 0, &run), named("thread_name", 0, "network")];
        for (tid, node) in (1u32..).zip(self.record.nodes.iter()) {
            names.push(named("thread_name", tid, &node.name));
            names.push(json!({
                "name": "thread_sort_index", "ph": "M", "pid": RUN, "tid": tid,
                "args": { "sort_index": tid },
            }));
        }
        names
    }

    /// A slice for what happens on a node at one instant, called by the first of it.
    fn slices(&mut self, rows: &[Row<'_>]) {
        let mut instants: BTreeMap<(u32, u64), Vec<&Row<'_>>> = BTreeMap::new();
        for row in rows {
            instants.entry((thread(row), row.at_ns)).or_default().push(row);
        }
        let next = instants.keys().skip(1).map(Some).chain([None]);
        let room: Vec<u64> = instants
            .keys()
            .zip(next)
            .map(|((tid, at), next)| match next {
                Some((next_tid, next_at)) if next_tid == tid => (next_at - at).min(SLICE),
                _ => SLICE,
            })
            .collect();
        for (((tid, at_ns), rows), room) in instants.into_iter().zip(room) {
            let room = self.selection.to_ns.map_or(room, |end| room.min(end - at_ns));
            let told: Vec<Value> = rows
                .iter()
                .map(|row| {
                    json!({ "id": row.id, "cause": row.cause, "kind": row.kind.name(),
                                   "address": row.address(), "text": row.display() })
                })
                .collect();
            let more = json!({
                "cat": rows[0].kind.name(), "dur": micros(room), "args": { "rows": told },
            });
            self.add(at_ns, "X", tid, &title(rows[0]), more);
        }
    }

    /// An arrow for each copy that arrives, where both ends are shown.
    fn flows(&mut self, rows: &[Row<'_>]) {
        let sent: BTreeMap<u64, &Row<'_>> = rows
            .iter()
            .filter(|row| matches!(row.kind, RowKind::Send | RowKind::Duplicate))
            .map(|row| (row.id, row))
            .collect();
        for row in rows.iter().filter(|row| row.kind == RowKind::Deliver) {
            let Some(from) = row.cause.and_then(|cause| sent.get(&cause)) else { continue };
            let name = kind_of_message(row);
            let both = json!({ "cat": "message", "id": from.id });
            self.add(from.at_ns, "s", thread(from), &name, both);
            // It ends in the slice that is there, not in the next one to begin.
            let end = json!({ "cat": "message", "id": from.id, "bp": "e" });
            self.add(row.at_ns, "f", thread(row), &name, end);
        }
    }

    /// A span for each operation. Calls and replies are paired before the filters apply.
    fn operations(&mut self) {
        let (record, selection) = (self.record, self.selection);
        if !selection.has_kind(RowKind::Call) && !selection.has_kind(RowKind::Reply) {
            return;
        }
        let mut open: BTreeMap<String, Span> = BTreeMap::new();
        let (mut next_id, mut segment_ns, mut last_ns) = (0, 0, 0);
        for row in record.trace.rows() {
            // Long and stored traces have gaps, which may contain either end of an operation.
            if row.id != next_id {
                for span in std::mem::take(&mut open).values() {
                    self.span(span, last_ns, "still open");
                }
                segment_ns = row.at_ns;
            }
            (next_id, last_ns) = (row.id.saturating_add(1), row.at_ns);
            let is_operation = matches!(row.kind, RowKind::Call | RowKind::Reply);
            if !is_operation || !row.node.is_none_or(|node| selection.has_node(node)) {
                continue;
            }
            let text = row.display();
            let Some(call) = row.call() else { continue };
            let id = format!("call {call}");
            let begin = |from_ns, name: &str, text: &str| Span {
                category: "operation",
                id: id.clone(),
                name: name.to_owned(),
                thread: thread(&row),
                from_ns,
                text: text.to_owned(),
            };
            if row.kind == RowKind::Call {
                open.insert(id.clone(), begin(row.at_ns, &readable(row.payload()), &text));
            } else {
                let span = open.remove(&id).unwrap_or_else(|| begin(segment_ns, &id, &id));
                self.span(&span, row.at_ns, &text);
            }
        }
        // The stored trace of a failed run may end before the run does.
        let end_ns =
            if record.head.violations.is_empty() { record.head.virtual_ns } else { last_ns };
        for span in open.values() {
            self.span(span, end_ns, "still open");
        }
    }

    /// Adds the part of a span that is inside the window. A clipped end records its actual time.
    fn span(&mut self, span: &Span, to_ns: u64, outcome: &str) {
        let to_ns = to_ns.max(span.from_ns);
        let Some([from, to]) = self.selection.clip(span.from_ns, to_ns) else { return };
        for (phase, at_ns, actual_ns, key, text) in [
            ("b", from, span.from_ns, "actual_start_ns", span.text.as_str()),
            ("e", to, to_ns, "actual_end_ns", outcome),
        ] {
            let mut more = json!({ "cat": span.category, "id": span.id });
            if !text.is_empty() {
                more["args"]["text"] = json!(text);
            }
            if at_ns != actual_ns {
                more["args"][key] = json!(actual_ns);
            }
            self.add(at_ns, phase, span.thread, &span.name, more);
        }
    }

    /// A span for each fault. They are on the network's thread, which the node filter keeps.
    fn faults(&mut self) {
        if !self.selection.has_kind(RowKind::Fault) {
            return;
        }
        let record = self.record;
        for (number, fault) in record.faults.iter().enumerate() {
            let span = Span {
                category: "fault",
                id: format!("fault {number}"),
                name: format!("{} {}", fault.kind, fault.label),
                thread: NETWORK,
                from_ns: fault.from_ns,
                text: String::new(),
            };
            self.span(&span, fault.to_ns.unwrap_or(record.head.virtual_ns), "");
        }
    }

    /// The value of each counter at the start of the window.
    fn initial_counters(&mut self) {
        let record = self.record;
        let Some([from_ns, _]) = self.selection.clip(0, record.head.virtual_ns) else { return };
        let before = Selection { from_ns: 0, to_ns: Some(from_ns), ..self.selection.clone() };
        let mut values = BTreeMap::new();
        for row in before.rows(record) {
            values.extend(row.changes().map(|change| ((row.node, change.field), change.to)));
        }
        for ((node, field), value) in values {
            self.counter(from_ns, node, &field, value.as_deref());
        }
    }

    /// A sample of a field in a node's view, if it is a number.
    fn counter(&mut self, at_ns: u64, node: Option<u32>, field: &str, value: Option<&str>) {
        let (Some(node), Some(Ok(value))) = (node, value.map(str::parse::<i64>)) else { return };
        let name = format!("{} {field}", name(self.record, node));
        self.add(at_ns, "C", node.saturating_add(1), &name, json!({ "args": { "value": value } }));
    }

    /// What is seen at a glance: faults, violations, and copies that died.
    fn marks(&mut self, row: &Row<'_>) {
        let scope = match row.kind {
            RowKind::Violation => "g",
            RowKind::Fault => "p",
            RowKind::Drop => "t",
            _ => return,
        };
        let more = json!({ "cat": row.kind.name(), "s": scope, "args": { "text": row.display() } });
        self.add(row.at_ns, "i", thread(row), &title(row), more);
    }
}
