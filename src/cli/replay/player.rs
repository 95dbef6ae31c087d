//! A cursor over the trace of a run, which implements the commands of `rehearsal replay`.

use std::collections::BTreeMap;

use rehearsal_reports::trace::{Columns, sentence};
use rehearsal_sim::record::{Health, Record, Row, RowKind, readable};
use rehearsal_sim::time::{SimTime, Span};

use crate::cli::print::{BOLD, CYAN, DIM, GREEN, PLAIN, RED, YELLOW};
use crate::cli::{Failure, console};

/// When moving many steps at once, only this many of the last steps are printed.
const MAX_SHOWN_STEPS: usize = 12;
/// The maximum number of causes that `why` prints. A causal chain may reach back to the start of
/// the run.
const MAX_CAUSES: usize = 12;

/// A run and the current position in its trace, which is the last row of a step.
pub(super) struct Player<'a> {
    record: &'a Record,
    columns: Columns<'a>,
    row: u64,
    /// The position before the latest move. `diff` compares with it.
    previous: u64,
    first: u64,
    last: u64,
}

/// The state that a node reports, as a map from field names to formatted values.
type Fields = BTreeMap<String, String>;

impl<'a> Player<'a> {
    /// Creates a player at the first row of the trace. Returns `None` if the trace is empty.
    pub(super) fn new(record: &'a Record) -> Option<Player<'a>> {
        let first = record.trace.rows().next()?.id;
        let last = record.trace.rows().next_back()?.id;
        let nodes = (0..).zip(record.nodes.iter()).map(|(node, _)| node).collect();
        let columns = Columns::new(record, nodes);
        Some(Player { record, columns, row: first, previous: first, first, last })
    }

    pub(super) fn columns(&self) -> &Columns<'a> {
        &self.columns
    }

    /// The simulated time at the current position.
    pub(super) fn now(&self) -> SimTime {
        SimTime(self.record.trace.row(self.row).map_or(0, |row| row.at_ns))
    }

    /// The id of the row that starts the step containing `row`: a delivery, timer, call or boot.
    fn step_of(&self, row: &Row<'_>) -> u64 {
        let is_effect =
            matches!(row.kind, RowKind::Send | RowKind::Reply | RowKind::Note | RowKind::View);
        let cause = row.cause.filter(|_| is_effect).and_then(|id| self.record.trace.row(id));
        cause.filter(|cause| cause.node == row.node).map_or(row.id, |cause| cause.id)
    }

    /// The id of the next or the previous row, skipping rows that were omitted from the trace.
    fn adjacent_row(&self, row: u64, forward: bool) -> Option<u64> {
        let trace = &self.record.trace;
        let next = if forward { row.checked_add(1)? } else { row.checked_sub(1)? };
        if next < self.first || next > self.last {
            return None;
        }
        if trace.row(next).is_some() {
            return Some(next);
        }
        let mut ids = trace.rows().map(|row| row.id);
        if forward { ids.find(|id| *id > row) } else { ids.rev().find(|id| *id < row) }
    }

    /// All rows of the step that contains row `id`, in order.
    fn rows_of_step(&self, id: u64) -> Vec<Row<'a>> {
        let Some(row) = self.record.trace.row(id) else { return Vec::new() };
        let step = self.step_of(&row);
        let belongs = |id: &u64| {
            let row = self.record.trace.row(*id);
            row.is_some_and(|row| self.step_of(&row) == step)
        };
        let start = std::iter::successors(Some(id), |id| self.adjacent_row(*id, false));
        let start = start.take_while(belongs).last().unwrap_or(id);
        let all = std::iter::successors(Some(start), |id| self.adjacent_row(*id, true));
        all.take_while(belongs).filter_map(|id| self.record.trace.row(id)).collect()
    }

    fn move_to(&mut self, row: u64) {
        self.previous = self.row;
        self.row = self.rows_of_step(row).last().map_or(row, |row| row.id);
    }

    /// Formats the rows of the current step.
    fn show(&self) -> String {
        self.rows_of_step(self.row).iter().map(|row| self.line(row)).collect()
    }

    fn line(&self, row: &Row<'_>) -> String {
        let colour = match row.kind {
            RowKind::Violation => RED,
            RowKind::Fault => YELLOW,
            RowKind::Drop | RowKind::Refused => CYAN,
            RowKind::Note | RowKind::Reply => GREEN,
            RowKind::View | RowKind::Sync => DIM,
            _ => "",
        };
        format!("{colour}{}{PLAIN}\n", console::escape_controls(&self.columns.line(row)))
    }

    /// Moves `count` steps forward or backward, and formats the last few of them.
    pub(super) fn steps(&mut self, count: u64, forward: bool) -> Result<String, Failure> {
        let from = self.row;
        let mut shown: Vec<String> = Vec::new();
        for _ in 0..count {
            let step = self.rows_of_step(self.row);
            let edge = if forward { step.last() } else { step.first() };
            let Some(next) = edge.and_then(|row| self.adjacent_row(row.id, forward)) else {
                let end = if forward { "this is the last step" } else { "this is the first step" };
                shown.push(format!("{DIM}{end}{PLAIN}\n"));
                break;
            };
            self.move_to(next);
            shown.push(self.show());
        }
        self.previous = from;
        let hidden = shown.len().saturating_sub(MAX_SHOWN_STEPS);
        let left_out = if hidden > 0 {
            format!("{DIM}... {hidden} steps ...{PLAIN}\n")
        } else {
            String::new()
        };
        Ok(left_out + &shown[hidden..].concat())
    }

    /// Whether each word occurs in the row's node name, kind, address or text, under either the
    /// released or the standard names.
    fn matches(&self, row: &Row<'_>, words: &[String]) -> bool {
        let node = row.node.and_then(|node| self.record.nodes.get(node as usize));
        let node = node.map_or("", |node| node.name.as_str());
        // Match boot rows as `boots`, so that `until n1 boots` also finds a restart.
        let kind = if row.kind == RowKind::Boot { "boots" } else { row.kind.name() };
        let all = format!("{node} {kind} {} {}", row.address(), row.display());
        let all = format!("{all} {}", self.record.labelled(&all)).to_lowercase();
        words.iter().all(|word| all.contains(word.as_str()))
    }

    /// Finds the nearest row after or before `from` that contains every word of `event`.
    fn find(&self, event: &str, from: u64, forward: bool) -> Result<u64, Failure> {
        let words: Vec<String> =
            event.to_lowercase().split_whitespace().map(str::to_owned).collect();
        if words.is_empty() {
            let help = "give a node, a message type or event text: `n2 crashes`, `RequestVote`";
            return Err(Failure::new("missing event", help));
        }
        let mut rows = self.record.trace.rows();
        let found = if forward {
            rows.find(|row| row.id > from && self.matches(row, &words))
        } else {
            rows.rev().find(|row| row.id < from && self.matches(row, &words))
        };
        found.map(|row| row.id).ok_or_else(|| {
            let direction = if forward { "after" } else { "before" };
            Failure::new(
                format!(
                    "there is no `{}` {direction} {}",
                    console::escape_controls(event),
                    self.now()
                ),
                if forward {
                    "`back until EVENT` searches backward"
                } else {
                    "`until EVENT` searches forward"
                },
            )
        })
    }

    /// Moves to the next event that matches `event`. If `event` is a time, moves to the last step
    /// at or before it.
    pub(super) fn until(&mut self, event: &str) -> Result<String, Failure> {
        if let Ok(Span(at_ns)) = Span::parse(event) {
            let up_to = self.record.trace.rows().take_while(|row| row.at_ns <= at_ns).last();
            self.move_to(up_to.map_or(self.first, |row| row.id));
            return Ok(self.show());
        }
        let found = self.find(event, self.row, true)?;
        self.move_to(found);
        Ok(self.show())
    }

    /// Moves back to the latest matching event before the current step.
    pub(super) fn back_until(&mut self, event: &str) -> Result<String, Failure> {
        let start = self.rows_of_step(self.row).first().map_or(self.row, |row| row.id);
        let found = self.find(event, start, false)?;
        self.move_to(found);
        Ok(self.show())
    }

    /// Formats the causal chain of the current step, or of an event that matches `event`: the
    /// latest match up to the current position, or else the next one.
    pub(super) fn why(&self, event: &str) -> Result<String, Failure> {
        let of = match event {
            "" => self.row,
            event => match self.find(event, self.row + 1, false) {
                Ok(found) => found,
                Err(_) => self.find(event, self.row, true)?,
            },
        };
        Ok(self.causal_chain(of))
    }

    fn causal_chain(&self, of: u64) -> String {
        let row = self.record.trace.row(of).expect("the position is a row of the trace");
        let mut out = format!(
            "{} {BOLD}{}{PLAIN}\n",
            SimTime(row.at_ns),
            console::escape_controls(&sentence(self.record, &row))
        );
        let mut cause = row.cause;
        for depth in 0.. {
            let Some(id) = cause else {
                let what = if depth == 0 {
                    "this event has no recorded cause"
                } else {
                    "start of the causal chain"
                };
                return out + &format!("  {DIM}{what}{PLAIN}\n");
            };
            let Some(row) = self.record.trace.row(id) else {
                return out + &format!("  {DIM}earlier causes are not in the trace{PLAIN}\n");
            };
            if depth == MAX_CAUSES {
                return out + &format!("  {DIM}... run `why` at an earlier step for more{PLAIN}\n");
            }
            out += &format!(
                "  because {} {}\n",
                SimTime(row.at_ns),
                console::escape_controls(&sentence(self.record, &row))
            );
            cause = row.cause;
        }
        out
    }

    /// Moves to the first violation, and formats it with its causal chain.
    pub(super) fn first_violation(&mut self) -> Result<String, Failure> {
        let found = self.record.trace.rows().find(|row| row.kind == RowKind::Violation);
        let Some(found) = found else {
            let head = &self.record.head;
            return Err(match head.violations.first() {
                None => Failure::new(
                    "nothing was violated in this run",
                    "`until EVENT` goes to other events",
                ),
                Some(violation) => Failure::new(
                    format!(
                        "{} is checked over the whole run: {}",
                        head.label(&violation.property),
                        console::escape_controls(&violation.message)
                    ),
                    "no single step violated it",
                ),
            });
        };
        self.move_to(found.id);
        Ok(self.show() + &self.causal_chain(found.id))
    }

    /// Reconstructs the state that a node had reported by row `up_to`.
    fn fields(&self, node: u32, up_to: u64) -> Fields {
        let mut fields = Fields::new();
        let rows = self.record.trace.rows().take_while(|row| row.id <= up_to);
        for row in rows.filter(|row| row.node == Some(node)) {
            if row.kind == RowKind::Boot {
                fields.clear();
            }
            for change in row.changes() {
                match change.to {
                    Some(to) => fields.insert(change.field, readable(&to).into_owned()),
                    None => fields.remove(&change.field),
                };
            }
        }
        fields
    }

    /// The time at which the node went down, if it is down at the current position.
    fn down_since(&self, node: u32) -> Option<SimTime> {
        let now = self.now().0;
        let standings = self.record.standings.iter().rev();
        let here = standings.filter(|change| change.node == node && change.at_ns <= now);
        let down = here.take_while(|change| change.health == Health::Down).last();
        down.map(|change| SimTime(change.at_ns))
    }

    /// Formats the state of the named node. An empty name selects the node of the current step.
    pub(super) fn state(&self, name: &str) -> Result<String, Failure> {
        let node = match name {
            "" => self.record.trace.row(self.row).and_then(|row| row.node).unwrap_or(0),
            _ => crate::cli::trace::find_node(self.record, name)?,
        };
        let name = &self.record.nodes[node as usize].name;
        let fields = self.fields(node, self.row);
        let mut out = format!("{BOLD}{name}{PLAIN} at {}\n", self.now());
        if let Some(since) = self.down_since(node) {
            let last = if fields.is_empty() { "" } else { "; last known state" };
            out += &format!("  {RED}down since {since}{PLAIN}{last}\n");
        } else if fields.is_empty() {
            out += "  no state reported\n";
        }
        for (field, value) in fields {
            out += &format!(
                "  {DIM}{:<20}{PLAIN} {}\n",
                console::escape_controls(&field),
                console::escape_controls(&value)
            );
        }
        Ok(out)
    }

    /// Formats the state changes on all nodes between the previous position and the current one.
    pub(super) fn diff(&self) -> String {
        let at = |row: u64| SimTime(self.record.trace.row(row).map_or(0, |row| row.at_ns));
        let mut out = format!("from {} to {}\n", at(self.previous), at(self.row));
        let start = out.len();
        for (node, info) in (0..).zip(self.record.nodes.iter()) {
            let (before, after) = (self.fields(node, self.previous), self.fields(node, self.row));
            let names: std::collections::BTreeSet<&String> =
                before.keys().chain(after.keys()).collect();
            for field in names {
                let of = |fields: &Fields| {
                    fields
                        .get(field)
                        .map_or("-".to_owned(), |value| console::escape_controls(value))
                };
                let (was, is) = (of(&before), of(&after));
                if was != is {
                    out += &format!(
                        "  {BOLD}{}{PLAIN} {}: {was} -> {is}\n",
                        info.name,
                        console::escape_controls(field)
                    );
                }
            }
        }
        if out.len() == start {
            out += "  no state changes\n";
        }
        out
    }
}
