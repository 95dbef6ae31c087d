//! Selects the role changes of the nodes on a causal chain.

use rehearsal_core::sorted::SortedSet;

use super::tokens::event_kind;
use super::{ChainBuilder, Row, RowKind, ViolationKind};
use crate::record::{Detail, StatusChange};
use crate::time::SimTime;

/// Between two selected steps of a node, the chain shows this many of its earliest leadership
/// changes, and as many of its latest.
const MAX_LEADERSHIP_CHANGES: usize = 2;

/// A step that changed a node's role or epoch.
struct Transition<'a> {
    input: Row<'a>,
    status: &'a StatusChange,
    leads: bool,
    is_new_role: bool,
    /// Whether the node gains or loses leadership.
    changes_leadership: bool,
}

impl<'a> ChainBuilder<'a, '_> {
    /// If a leader violated an invariant, adds the messages of its election, unless the protocol
    /// emits an event for that.
    pub(super) fn add_last_election(&mut self) {
        let Some(node) = self.anchors.first().and_then(|anchor| anchor.node) else { return };
        let elected = self.transitions(node).into_iter().rfind(|it| it.changes_leadership);
        let Some(Transition { input, leads: true, .. }) = elected else { return };
        let is_shown = |row: &Row<'_>| self.selected.contains_key(&row.id);
        if self.violation.explanation.is_none()
            && input.id > self.start()
            && !is_shown(&input)
            && self.effects(input, RowKind::Note).next().is_none()
        {
            self.add(self.path_to(input));
        }
    }

    /// Returns the rows that show role changes, each with its annotation.
    pub(super) fn role_changes(&self, epoch_word: &str) -> Vec<(Row<'a>, String)> {
        if self.record.trace.statuses.is_empty() {
            return self.elections().into_iter().map(|row| (row, String::new())).collect();
        }
        let mut found = Vec::new();
        for node in self.involved_nodes() {
            let transitions = self.transitions(node);
            let next_step = |transition: &Transition<'_>| {
                let mut later = self.selected.range(transition.input.id..).map(|(_, row)| row);
                later.find(|row| row.node == Some(node)).map(|row| row.id)
            };
            for gap in transitions.chunk_by(|one, next| next_step(one) == next_step(next)) {
                let mut skipped = Vec::new();
                let shown = self.transitions_to_show(gap, next_step(&gap[0]).is_some());
                for (index, transition) in gap.iter().enumerate() {
                    if shown.contains(&index) {
                        found.extend(self.rows_of(transition, &skipped, epoch_word));
                        skipped.clear();
                    } else if transition.is_new_role && transition.input.id > self.start() {
                        skipped.push(transition.status.rank.as_str());
                    }
                }
            }
        }
        found
    }

    fn transitions(&self, node: u32) -> Vec<Transition<'a>> {
        let end = self.past.last().map_or(0, |row| row.id);
        let (mut found, mut role, mut led) = (Vec::new(), "", false);
        for step in self.record.trace.statuses.iter().filter(|step| step.row <= end) {
            let status = self.record.standings.get(step.change);
            let Some(status) = status.filter(|status| status.node == node) else { continue };
            let is_new_role = std::mem::replace(&mut role, &status.rank) != status.rank;
            let changes_leadership = std::mem::replace(&mut led, step.leads) != step.leads;
            let input = self.record.trace.row(step.row);
            // A node's initial role is not a change.
            if let Some(input) = input.filter(|row| *row.detail() != Detail::Boot)
                && !role.is_empty()
            {
                found.push(Transition {
                    input,
                    status,
                    leads: step.leads,
                    is_new_role,
                    changes_leadership,
                });
            }
        }
        found
    }

    /// Returns the indexes of the transitions to show. `gap` has a node's transitions up to its
    /// next selected step or, if there is none, up to the violation.
    fn transitions_to_show(&self, gap: &[Transition<'a>], has_next_step: bool) -> Vec<usize> {
        let is_key_node = self.is_key_node(gap[0].input.node);
        let is_recent = |index: &usize| gap[*index].input.id >= self.start();
        let positions = || 0..gap.len();
        let mut shown: Vec<_> = positions()
            .filter(|index| gap[*index].changes_leadership && is_recent(index) && is_key_node)
            .collect();
        if shown.len() > 2 * MAX_LEADERSHIP_CHANGES {
            shown.drain(MAX_LEADERSHIP_CHANGES..shown.len() - MAX_LEADERSHIP_CHANGES);
        }
        // Show the last role change, which gives the node's role at its next step or at the
        // violation.
        shown.extend(positions().rfind(|index| gap[*index].is_new_role).filter(|index| {
            (is_key_node && is_recent(index)) || (has_next_step && gap[*index].leads)
        }));
        // For a liveness violation, show the last transition too: a high epoch indicates a
        // livelock.
        if self.violation.kind == ViolationKind::Liveness && !has_next_step {
            shown.extend(positions().next_back().filter(is_recent));
        }
        shown.extend(positions().filter(|index| self.selected.contains_key(&gap[*index].input.id)));
        shown
    }

    /// Returns the annotated rows for one transition: the protocol's event for the new role if
    /// there is one, and otherwise the step's input. `skipped` lists the preceding roles that are
    /// not shown.
    fn rows_of(
        &self,
        transition: &Transition<'a>,
        skipped: &[&str],
        epoch_word: &str,
    ) -> Vec<(Row<'a>, String)> {
        let Transition { input, status, .. } = *transition;
        let role = status.rank.to_lowercase();
        let effects = self.record.trace.rows().skip_while(|row| row.id <= input.id);
        let event = effects.take_while(|row| row.at_ns <= status.at_ns).find(|row| {
            (row.kind, row.cause) == (RowKind::Note, Some(input.id))
                && event_kind(row).to_lowercase().contains(&role)
        });
        let mut text = match (transition.is_new_role, status.epoch) {
            (true, 0) => format!("becomes {}", status.rank),
            (true, epoch) => format!("becomes {} in {epoch_word} {epoch}", status.rank),
            (false, _) if input.kind == RowKind::Boot => return Vec::new(),
            (false, epoch) => format!("enters {epoch_word} {epoch}"),
        };
        if status.at_ns != input.at_ns {
            text += &format!(" at {}", SimTime(status.at_ns));
        }
        let history = match skipped {
            [] => String::new(),
            [_, _, _, _, ..] => format!("after {} other changes of role", skipped.len()),
            few => format!("previously {}", few.join(", then ")),
        };
        match event {
            Some(event) => vec![(event, history)],
            None => {
                let crash = self.cause(&input).filter(|_| input.kind == RowKind::Boot);
                let crash = crash.map(|row| (row, String::new()));
                [(input, text), (input, history)].into_iter().chain(crash).collect()
            }
        }
    }

    /// Returns the election event of each leader that has a selected step. This is the fallback for
    /// older records, which do not link role changes to steps.
    fn elections(&self) -> Vec<Row<'a>> {
        let mut elections = SortedSet::new();
        for row in self.selected.values() {
            let changes = self.record.standings.iter().rev();
            let own = changes.filter(|one| Some(one.node) == row.node && one.at_ns <= row.at_ns);
            let elected = own.take_while(|one| one.rank == "leader").last();
            elections.extend(elected.map(|one| (row.node, one.at_ns)));
        }
        let events = self.of_kind(RowKind::Note);
        events.filter(|row| elections.remove(&(row.node, row.at_ns))).collect()
    }
}
