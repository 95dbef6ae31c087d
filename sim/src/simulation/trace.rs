//! Collects a trace of bounded size. A trace that does not fit keeps the first fault and the end of
//! the run. In a run without faults, the first unsuccessful operation takes the place of the fault.

mod citations;

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::causes::Causes;
use super::network::MessageId;
use crate::node_id::write_with_names;
use crate::protocol::NodeId;
use crate::record::{
    CallOutcome, CountdownLog, Detail, NewRow, Part, Row, RowKind, Trace, TraceRow,
};

/// Collects trace rows. Beyond the limit, it keeps the rows around the first fault (half of the
/// limit) and the last rows, which lead up to any violation (at least a quarter).
#[derive(Debug)]
pub(crate) struct Tracer {
    limit: usize,
    rows: Part,
    /// The most recent rows, once `rows` is frozen around the first fault.
    tail: Option<Part>,
    /// The index of the first fault in `rows`.
    fault: Option<usize>,
    /// Whether an unsuccessful operation counts as a fault.
    pub(super) keeps_first_failure: bool,
    omitted: u64,
    citations: citations::Citations,
    /// Determines the cause of each new row.
    pub(crate) causes: Causes,
    /// A label such as `n1->n2 AppendEntries` for each link and kind.
    streams: Vec<String>,
    /// The index in `streams` of each link and kind.
    known: BTreeMap<(u64, usize), u32>,
    /// The index of each label in `streams`, for rows copied from another tracer.
    named: BTreeMap<String, u32>,
    /// The latest timer row of each node. The node's next timer row often has the same payload, and
    /// then shares its storage.
    timers: BTreeMap<u32, u64>,
    pub(super) countdowns: CountdownLog,
    /// A reusable buffer for payloads.
    pub(super) buffer: String,
}

impl Tracer {
    pub(crate) fn new(limit: usize) -> Tracer {
        Tracer {
            limit,
            rows: Part::default(),
            tail: None,
            fault: None,
            keeps_first_failure: false,
            omitted: 0,
            citations: citations::Citations::default(),
            causes: Causes::default(),
            streams: Vec::new(),
            known: BTreeMap::new(),
            named: BTreeMap::new(),
            timers: BTreeMap::new(),
            countdowns: CountdownLog::default(),
            buffer: String::new(),
        }
    }

    /// Adds a row that is not about a network message.
    pub(crate) fn add(
        &mut self,
        at_ns: u64,
        kind: RowKind,
        node: Option<NodeId>,
        detail: Detail,
        payload: &str,
    ) {
        let id = self.next();
        let cause = self.causes.cause_of(kind, id);
        let node = node.map(|node| node.0);
        let timer = node.filter(|_| kind == RowKind::Timer);
        let similar_row = timer.and_then(|node| self.timers.insert(node, id));
        let new = NewRow { at_ns, kind, node, peer: None, message: None, cause, detail };
        self.push(new, payload, similar_row);
        self.causes.on_row_added(kind, id);
    }

    /// Adds a row about a message, given the names of all nodes and message types. A delivery
    /// reuses the payload of its send row, unless that row has been discarded.
    pub(crate) fn add_message(
        &mut self,
        at_ns: u64,
        kind: RowKind,
        msg_id: MessageId,
        detail: Detail,
        body: Option<&dyn Debug>,
        (names, types): (&[String], &[&str]),
    ) {
        let id = self.next();
        let cause = self.causes.cause_of_message(kind, msg_id, id);
        let (node, peer) = match kind {
            RowKind::Deliver => (msg_id.to(), msg_id.from()),
            _ => (msg_id.from(), msg_id.to()),
        };
        let stream = *self.known.entry((msg_id.link, msg_id.kind())).or_insert_with(|| {
            let [from, to] = [msg_id.from(), msg_id.to()].map(|node| &names[node.index()]);
            self.streams.push(format!("{from}->{to} {}", types[msg_id.kind()]));
            u32::try_from(self.streams.len() - 1).expect("few links")
        });
        let message = Some((stream, msg_id.nth()));
        let (node, peer) = (Some(node.0), Some(peer.0));
        let new = NewRow { at_ns, kind, node, peer, message, cause, detail };
        let mut payload = std::mem::take(&mut self.buffer);
        payload.clear();
        if let Some(sent) = self.sent(kind, cause) {
            payload.push_str(sent);
            self.push(new, &payload, cause);
        } else {
            if let Some(body) = body {
                write_with_names(&mut payload, body, names);
            }
            self.push(new, &payload, None);
        }
        self.buffer = payload;
    }

    /// For a delivery, the payload of the row that sent the message.
    fn sent(&self, kind: RowKind, cause: Option<u64>) -> Option<&str> {
        let cause = cause.filter(|_| kind == RowKind::Deliver)?;
        self.tail.as_ref().unwrap_or(&self.rows).send_payload(cause)
    }

    /// Copies a row from another tracer. Rows must be copied in order, so that they keep their IDs.
    pub(crate) fn copy(&mut self, row: &Row<'_>) {
        let new = NewRow::of(row, &mut self.named, &mut self.streams);
        let payload = self.sent(row.kind, row.cause).unwrap_or(row.raw()).to_owned();
        self.push(new, &payload, row.cause);
    }

    /// The ID of the next row.
    pub(super) fn next(&self) -> u64 {
        self.tail.as_ref().unwrap_or(&self.rows).next()
    }

    fn push(&mut self, new: NewRow, text: &str, similar_row: Option<u64>) {
        if self.tail.is_none() && self.rows.len() == self.limit {
            self.make_room();
        }
        if let Some(tail) = &mut self.tail {
            tail.push(new, text, similar_row);
            self.trim_tail();
            return;
        }
        let is_failure =
            || matches!(new.detail, Detail::Reply { outcome, .. } if outcome != CallOutcome::Ok);
        if (new.kind == RowKind::Fault || self.keeps_first_failure && is_failure())
            && self.fault.is_none()
        {
            self.fault = Some(self.rows.len());
        }
        self.rows.push(new, text, similar_row);
    }

    fn make_room(&mut self) {
        match self.fault {
            None => self.forget((self.limit / 2).max(1)),
            Some(fault) if fault > self.limit / 4 => self.forget(fault - self.limit / 4),
            Some(_) => self.tail = Some(self.rows.split_off(self.limit / 2)),
        }
    }

    /// Discards the oldest rows.
    fn forget(&mut self, rows: usize) {
        self.rows.remove_oldest(rows);
        self.fault = self.fault.map(|fault| fault - rows);
        self.omitted += rows as u64;
    }

    /// Keeps the tail within the limit. Discarding rows in batches keeps the amortized cost per row
    /// constant.
    fn trim_tail(&mut self) {
        let Some(tail) = &mut self.tail else { return };
        if tail.len() > self.limit - self.rows.len() {
            let forgotten = (self.limit / 4).max(1);
            tail.remove_oldest(forgotten);
            self.omitted += forgotten as u64;
        }
    }

    /// Removes and returns the rows so far. A script prints them after each command.
    pub(crate) fn drain(&mut self) -> Vec<TraceRow> {
        self.drain_into(None)
    }

    /// Like [`Tracer::drain`], but also copies the rows to another tracer.
    pub(crate) fn drain_into(&mut self, mut other: Option<&mut Tracer>) -> Vec<TraceRow> {
        let mut rows = Vec::new();
        self.rows.drain(&self.streams, &mut |row| {
            if let Some(other) = &mut other {
                other.copy(&row);
            }
            rows.push(row.to_row());
        });
        rows
    }

    pub(crate) fn finish(self) -> Trace {
        let window = if self.omitted == 0 {
            String::new()
        } else if self.fault.is_some() {
            let first = if self.keeps_first_failure { "failure" } else { "fault" };
            format!("the rows around the first {first} and the last rows of the run")
        } else {
            "the last rows of the run".to_owned()
        };
        let parts = std::iter::once(self.rows).chain(self.tail).collect();
        let mut trace = Trace::new(parts, self.streams);
        (trace.omitted, trace.window) = (self.omitted, window);
        (trace.citations, trace.statuses) = (self.citations.violations, self.citations.statuses);
        // An incomplete log would show stale timers for the rest of the run.
        if !self.countdowns.is_full() {
            trace.countdowns = self.countdowns.all;
        }
        trace
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_trace_is_complete() {
        let mut tracer = Tracer::new(100);
        (0..100).for_each(|at| tracer.add(at, RowKind::Note, None, Detail::Plain, ""));
        let trace = tracer.finish();
        assert_eq!((trace.len(), trace.omitted, trace.window.as_str()), (100, 0, ""));
    }

    #[test]
    fn a_long_trace_keeps_the_first_fault_and_the_end() {
        let mut tracer = Tracer::new(100);
        for at in 0..10_000 {
            let kind = if at == 5_000 { RowKind::Fault } else { RowKind::Note };
            tracer.add(at, kind, None, Detail::Plain, "");
        }
        let trace = tracer.finish();
        assert!(trace.len() <= 100);
        assert_eq!(trace.len() as u64 + trace.omitted, 10_000);
        assert!(trace.rows().any(|row| row.kind == RowKind::Fault));
        assert_eq!(trace.rows().last().map(|row| row.at_ns), Some(9_999));
        assert!(!trace.window.is_empty());
    }

    #[test]
    fn a_long_trace_without_faults_keeps_the_first_unsuccessful_operation() {
        let has_failure = |keeps_first_failure| {
            let mut tracer = Tracer { keeps_first_failure, ..Tracer::new(100) };
            for id in 0..10_000 {
                let outcome = if id == 5_000 { CallOutcome::Unknown } else { CallOutcome::Ok };
                tracer.add(id, RowKind::Reply, None, Detail::Reply { id, outcome }, "");
            }
            tracer.finish().rows().any(|row| row.at_ns == 5_000)
        };
        assert!(has_failure(true) && !has_failure(false));
    }

    #[test]
    fn tiny_limits_keep_the_trace_consistent() {
        for (limit, fault) in (1..12).flat_map(|limit| (0..30).map(move |fault| (limit, fault))) {
            let mut tracer = Tracer::new(limit);
            for at in 0..1_000 {
                let kind = if at == fault { RowKind::Fault } else { RowKind::Note };
                tracer.add(at, kind, None, Detail::Plain, &at.to_string());
            }
            let trace = tracer.finish();
            assert!(trace.len() <= limit, "limit {limit}, fault {fault}");
            assert_eq!(trace.len() as u64 + trace.omitted, 1_000);
            assert!(trace.rows().is_sorted_by_key(|row| row.at_ns));
            assert!(trace.rows().all(|row| row.id == row.at_ns));
            let rows_of = |kind| trace.rows().filter(move |row: &Row<'_>| row.kind == kind);
            assert!(rows_of(RowKind::Note).all(|row| row.text() == row.id.to_string()));
        }
    }
}
