//! Finds the instant of each narrated step in a run. A step sees the state at the end of its
//! instant.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{
    CallOutcome, Detail, Health, NarratedStep, Record, Row, RowKind, readable,
};
use rehearsal_sim::time::SimTime;
use rehearsal_sim::vocabulary::{Vocabulary, alias};

use super::condition::{Condition, has_words};
use super::{Event, ROLE, Step, field_name};

/// The name under which `state` refers to the clients' operations.
pub(super) const WORKLOAD: &str = "workload";
/// The figures of [`WORKLOAD`]. The stage's `load` view shows the same ones.
pub(super) const WORKLOAD_FIELDS: [&str; 6] = ["calls", "sent", "ok", "failed", "p50_ms", "p99_ms"];
/// The field for a node's health, and its values in the order of [`Health`].
pub(super) const PROCESS: &str = "process";
pub(super) const PROCESS_STATES: [&str; 3] = ["up", "down", "paused"];
const WORKLOAD_WINDOW_NS: u64 = 1_000_000_000;

/// A place in the run: a time, and the number of rows that earlier steps have used up.
#[derive(Clone, Copy, Default)]
struct Position {
    at_ns: u64,
    rows: usize,
}

/// The values of a field over time. `None` while the node does not have it.
type Timeline = Vec<(u64, Option<String>)>;

/// An index of the parts of a run that the steps refer to.
struct Run<'a> {
    record: &'a Record,
    vocabulary: Vocabulary,
    /// The timelines by node and field name.
    fields: BTreeMap<(&'a str, &'a str), Timeline>,
    calls: Vec<u64>,
    /// The times at which nodes that have been called sent messages.
    sent: Vec<u64>,
    /// The end time of each operation, and its latency if it succeeded.
    replies: Vec<(u64, Option<u64>)>,
}

/// Returns each step with its time, or with the reason why it did not occur.
pub(super) fn locate(steps: &[Step], record: &Record, vocabulary: Vocabulary) -> Vec<NarratedStep> {
    if steps.is_empty() {
        return Vec::new();
    }
    let run = Run::index(record, steps, vocabulary);
    let mut position = Position::default();
    let locate = |step: &Step| {
        let missing = run.find(step, position).map(|found| position = found).err();
        NarratedStep { at_ns: position.at_ns, missing, ..step.shown.clone() }
    };
    steps.iter().map(locate).collect()
}

impl<'a> Run<'a> {
    fn index(record: &'a Record, steps: &'a [Step], vocabulary: Vocabulary) -> Run<'a> {
        let mut run = Run {
            record,
            vocabulary,
            fields: BTreeMap::new(),
            calls: vec![],
            sent: vec![],
            replies: vec![],
        };
        let conditions = steps.iter().flat_map(|step| &step.state);
        let fields = Vec::from_iter(conditions.map(|one| (one, field_name(record, &one.field))));
        for (condition, field) in &fields {
            run.fields.insert((&condition.node, field), Vec::new());
        }
        let (mut pending, mut clients) = (BTreeMap::new(), BTreeSet::new());
        for row in record.trace.rows() {
            let node = run.name(row.node).unwrap_or_default();
            match row.detail() {
                Detail::Call { id, .. } => {
                    pending.insert(*id, row.at_ns);
                    clients.insert(row.node);
                    run.calls.push(row.at_ns);
                }
                Detail::Reply { id, outcome } => {
                    let called = pending.remove(id).filter(|_| *outcome == CallOutcome::Ok);
                    run.replies.push((row.at_ns, called.map(|called| row.at_ns - called)));
                }
                _ if row.kind == RowKind::Send && clients.contains(&row.node) => {
                    run.sent.push(row.at_ns);
                }
                _ if row.kind == RowKind::Boot => {
                    let own = run.fields.iter_mut().filter(|((of, _), _)| *of == node);
                    own.for_each(|(_, timeline)| timeline.push((row.at_ns, None)));
                }
                _ => row.for_each_change(&mut |field, value| {
                    if let Some(timeline) = run.fields.get_mut(&(node, field)) {
                        timeline.push((row.at_ns, value.map(|text| readable(text).into_owned())));
                    }
                }),
            }
        }
        for (condition, field) in fields.into_iter().filter(|(one, field)| one.field != *field) {
            let timeline = run.fields[&(condition.node.as_str(), field)].clone();
            run.fields.insert((&condition.node, &condition.field), timeline);
        }
        run
    }

    /// Lists the fields that a node has at any time.
    fn list_fields(&self, node: &str) -> String {
        let mut fields = BTreeSet::from([PROCESS]);
        for row in self.record.trace.rows().filter(|row| self.name(row.node) == Some(node)) {
            row.for_each_change(&mut |field, _| {
                fields.insert(if field == ROLE.0 { ROLE.1 } else { field });
            });
        }
        crate::suggest::list_up_to(fields, usize::MAX)
    }

    fn name(&self, node: Option<u32>) -> Option<&'a str> {
        Some(&self.record.nodes.get(node? as usize)?.name)
    }

    fn find(&self, step: &Step, previous: Position) -> Result<Position, String> {
        let (record, (after, before)) = (self.record, step.window);
        if record.trace.omitted > 0 {
            return Err("the run is too long for a complete trace".to_owned());
        }
        let from = after.max(previous.at_ns);
        if from > record.head.virtual_ns {
            return Err(format!("the run ended at {}", SimTime(record.head.virtual_ns)));
        }
        if from > before {
            return Err(format!("the previous step is later, at {}", SimTime(from)));
        }
        // The candidate that met the most conditions explains a failure best.
        let mut closest = None;
        let candidates = self.candidates(step.event.as_ref(), Position { at_ns: from, ..previous });
        for found in candidates.filter(|found| (from..=before).contains(&found.at_ns)) {
            let values = step.state.iter().map(|one| (one, self.value(step, one, found.at_ns)));
            let mut unmet =
                values.filter(|(one, value)| !value.as_ref().is_some_and(|text| one.holds(text)));
            let Some(mismatch) = unmet.next() else { return Ok(found) };
            let others = unmet.count();
            if closest.as_ref().is_none_or(|(fewest, _)| others < *fewest) {
                closest = Some((others, (found.at_ns, mismatch)));
            }
        }
        Err(match (closest.map(|(_, mismatch)| mismatch), &step.event) {
            (Some((at_ns, (Condition { node, field, text, .. }, Some(value)))), _) => {
                format!("at {}, {node}.{field} is {value:?}, not {text:?}", SimTime(at_ns))
            }
            (Some((at_ns, (condition, None))), _) => self.explain_absence(condition, at_ns),
            (None, event) => {
                let event = event.as_ref().map(Event::describe).unwrap_or_default();
                let until = SimTime(before.min(record.head.virtual_ns));
                format!("no {event} between {} and {until}", SimTime(from))
            }
        })
    }

    fn explain_absence(
        &self,
        Condition { node, field, text, .. }: &Condition,
        at_ns: u64,
    ) -> String {
        let mut timeline = self.fields.get(&(node.as_str(), field.as_str())).into_iter().flatten();
        let cause = match self.health(node, at_ns) {
            Some(Health::Down) => format!(", because {node} is down"),
            Some(_) if timeline.all(|(_, value)| value.is_none()) => {
                format!("; {node} has the fields {}", self.list_fields(node))
            }
            _ => String::new(),
        };
        format!("at {}, {node}.{field} is absent, not {text:?}{cause}", SimTime(at_ns))
    }

    fn health(&self, node: &str, at_ns: u64) -> Option<Health> {
        let changes = &self.record.standings;
        let earlier = &changes[..changes.partition_point(|change| change.at_ns <= at_ns)];
        Some(earlier.iter().rfind(|change| self.name(Some(change.node)) == Some(node))?.health)
    }

    /// The positions at which `event` occurs. Without an event, `start` and every later row.
    fn candidates<'s>(
        &'s self,
        event: Option<&'s Event>,
        start: Position,
    ) -> Box<dyn Iterator<Item = Position> + 's> {
        let at = move |at_ns| Position { at_ns, ..start };
        let rows = (1..).zip(self.record.trace.rows()).skip(start.rows);
        match event {
            None => {
                let times = rows.map(|(_, row)| row.at_ns);
                Box::new(std::iter::once(start.at_ns).chain(times).map(at))
            }
            // A violation that a history checker finds has no row.
            Some(event) if event.kind == RowKind::Violation => {
                let all = self.record.head.timed_violations().into_iter();
                let found = all.filter(|one| {
                    let title = self.record.head.property_title(one.property);
                    has_words(&format!("{title} {}", one.message), &event.words)
                });
                Box::new(found.map(move |one| at(one.at_ns)))
            }
            Some(event) => Box::new(
                rows.filter(|(_, row)| self.matches(event, row))
                    .map(|(rows, row)| Position { at_ns: row.at_ns, rows }),
            ),
        }
    }

    fn matches(&self, event: &Event, row: &Row<'_>) -> bool {
        let is = |name: &Option<String>, node| name.is_none() || name.as_deref() == self.name(node);
        row.kind == event.kind
            && is(&event.node, row.node)
            && is(&event.peer, row.peer)
            && has_words(&self.words(row), &event.words)
    }

    /// A row's text, with both names of its message or timer.
    fn words(&self, row: &Row<'_>) -> String {
        let message = row.message().0;
        let timer = || row.payload().split(['(', ' ']).next().unwrap_or_default();
        let label = match row.kind {
            RowKind::Timer => alias(self.vocabulary.timers, timer()),
            _ => alias(self.vocabulary.messages, message),
        };
        format!("{message} {} {}", label.unwrap_or_default(), row.display())
    }

    /// The value of a condition's field at the end of an instant. A node that is down keeps its
    /// last state only for a step that checks its `process`.
    fn value(
        &self,
        step: &Step,
        Condition { node, field, .. }: &Condition,
        at_ns: u64,
    ) -> Option<String> {
        if node == WORKLOAD {
            return self.workload_figure(field, at_ns);
        }
        let health = self.health(node, at_ns)?;
        if field == PROCESS {
            return Some(PROCESS_STATES[health as usize].to_owned());
        }
        if health == Health::Down
            && !step.state.iter().any(|one| one.node == *node && one.field == PROCESS)
        {
            return None;
        }
        let timeline = self.fields.get(&(node.as_str(), field.as_str()))?;
        timeline[..timeline.partition_point(|(time, _)| *time <= at_ns)].last()?.1.clone()
    }

    fn workload_figure(&self, figure: &str, at_ns: u64) -> Option<String> {
        let is_old = |time: u64| time.saturating_add(WORKLOAD_WINDOW_NS) <= at_ns;
        let count = |times: &[u64]| {
            times.partition_point(|time| *time <= at_ns)
                - times.partition_point(|time| is_old(*time))
        };
        let recent = &self.replies[self.replies.partition_point(|(time, _)| is_old(*time))..];
        let recent = &recent[..recent.partition_point(|(time, _)| *time <= at_ns)];
        let mut latencies: Vec<u64> = recent.iter().filter_map(|(_, latency)| *latency).collect();
        let percent = match figure {
            "calls" => return Some(count(&self.calls).to_string()),
            "sent" => return Some(count(&self.sent).to_string()),
            "ok" => return Some(latencies.len().to_string()),
            "failed" => return Some((recent.len() - latencies.len()).to_string()),
            "p50_ms" => 50,
            _ => 99,
        };
        latencies.compact_sort_by_key(|latency| *latency);
        let micros =
            latencies.get((latencies.len() * percent).div_ceil(100).checked_sub(1)?)? / 1_000;
        Some(format!("{}.{:03}", micros / 1_000, micros % 1_000))
    }
}

impl Event {
    fn describe(&self) -> String {
        let mut text = self.kind.name().to_owned();
        text.extend(self.node.iter().map(|node| format!(" on {node}")));
        text.extend(self.peer.iter().map(|peer| format!(" with peer {peer}")));
        if !self.words.is_empty() {
            text += &format!(" that has {:?}", self.words);
        }
        text
    }
}
