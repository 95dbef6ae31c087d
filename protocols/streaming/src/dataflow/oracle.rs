//! The oracle: the same job on one machine that never fails, one operator after the other, for which nothing is
//! ever late.

use std::collections::BTreeMap;

use rehearsal_sim::time::LocalTime;

use super::graph::{Action, Graph};
use super::operator::{Out, State};
use super::record::Record;
use crate::windowing::{EventTime, Profile, Rules};

/// What the world outside has of a key, or of a key's window. Results that come through several sinks may
/// overtake each other, so it is the greatest that counts: of a sum that grows it is the newest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Row {
    /// How many results.
    pub results: u64,
    /// The greatest of them.
    pub greatest: i64,
    /// What they come to together.
    pub total: i64,
}

/// Results by key and, of windows, by their last moment.
pub type Table = BTreeMap<(u64, EventTime), Row>;

/// Adds a result to a table, or puts it in the place of the one before.
#[inline]
pub fn add(table: &mut Table, record: &Record, overwrites: bool) {
    let row = table.entry((record.key, record.time)).or_default();
    let is_more = !overwrites || row.results == 0;
    row.results += u64::from(is_more);
    row.greatest = row.greatest.max(record.value);
    row.total = if overwrites { row.greatest } else { row.total.wrapping_add(record.value) };
}

/// An operator for which nothing is late, and how complete its stream is in the end.
fn patient(action: &Action, latest: EventTime) -> (Action, EventTime) {
    let Action::Window(rules) = action else { return (action.clone(), EventTime::MAX) };
    let end = match rules.profile {
        Profile::Spark => latest.minus(rules.lateness),
        Profile::Flink | Profile::KafkaStreams => EventTime::MAX,
    };
    (Action::Window(Rules { profile: Profile::Flink, batch: None, ..rules.clone() }), end)
}

/// What the sinks of a job have to give away, by operator, when all logs have been read; `None` where one never
/// ends.
#[must_use]
pub fn results(graph: &Graph, salt: u64) -> Option<BTreeMap<usize, Table>> {
    // Of each operator its results, and the latest event time that its sources have seen.
    let mut produced: Vec<(Vec<Record>, EventTime)> = Vec::new();
    let mut tables = BTreeMap::new();
    for (operator, step) in graph.operators.iter().enumerate() {
        let latest = step.from.iter().map(|(from, _)| produced[*from].1).max();
        let mut latest = latest.unwrap_or(EventTime::MIN);
        let (action, end) = patient(&step.action, latest);
        let (mut out, mut state) = (Out::default(), State::new(&action));
        if let Action::Source(log) = &action {
            log.source.count()?;
            for part in 0..log.partitions {
                out.results.extend((0..log.end(part)).map(|number| log.read(salt, part, number)));
            }
            latest = out.results.iter().map(|record| record.time).max().unwrap_or(latest);
        }
        for (port, (from, is_late)) in step.from.iter().enumerate().filter(|(_, from)| !from.1) {
            debug_assert!(!is_late);
            state.take(&action, (port, &produced[*from].0), (LocalTime(0), false), &mut out);
        }
        state.pass(&action, end, &mut out);
        if let Action::Sink(sink) = action {
            let table = tables.entry(operator).or_insert_with(Table::new);
            let overwrites = sink == super::Sink::Idempotent;
            out.results.iter().for_each(|record| add(table, record, overwrites));
        }
        produced.push((out.results, latest));
    }
    Some(tables)
}
