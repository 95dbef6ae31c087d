//! Finds the events or operations that a violation is about.

use std::collections::BTreeSet;

use super::terms::{Terms, tokens};
use super::{Row, RowKind, Slice, ViolationKind, first_best};
use crate::check::Bar;

impl<'a> Slice<'a, '_> {
    pub(super) fn add_anchors(&mut self) {
        let violation = self.violation;
        let detected = self.of_kind(RowKind::Violation).find(|row| {
            row.at_ns == violation.at_ns && row.text().starts_with(&violation.property)
        });
        match (detected, &violation.explanation) {
            _ if violation.kind == ViolationKind::Liveness => self.add_stall(),
            (Some(detected), _) => self.add_conflict(detected),
            (None, Some(history)) => self.add_history(&history.bars),
            (None, None) => {}
        }
    }

    /// The operations of the checker's counterexample.
    fn add_history(&mut self, bars: &[Bar]) {
        let mut calls: Vec<_> = bars.iter().filter_map(|bar| self.call_of(bar)).collect();
        if let ([call], [bar]) = (&calls[..], bars) {
            // An operation that is wrong on its own is shown with the operation that best matches its
            // result, and the latest related one that had completed when it began.
            let terms = Terms::of(&bar.text);
            let others = self.of_kind(RowKind::Call).rev();
            let mut others = others.filter(|row| operation(row) != operation(call));
            let score = |row: &Row<'_>| terms.shared_values(&Terms::of(&operation(row))).len();
            let related = first_best(&mut others, &score);
            let is_over =
                |row: &Row<'_>| self.reply_to(row).is_some_and(|reply| reply.id < call.id);
            let previous = self.of_kind(RowKind::Call).rfind(|row| score(row) > 0 && is_over(row));
            calls.extend(related.into_iter().chain(previous));
        }
        for call in calls {
            self.add([call]);
            if let Some(reply) = self.reply_to(&call) {
                self.add_operation(call, reply);
            }
        }
        let is_last = |row: &Row<'_>| row.at_ns == self.violation.at_ns;
        let last = self.of_kind(RowKind::Reply).rfind(is_last);
        if let Some(reply) = last.filter(|_| !self.rows.values().any(is_last)) {
            self.add_chain(reply);
        }
    }

    /// With batching, the causes of a reply can lead to the request of another operation. The
    /// operation's own request takes its place, if the trace identifies one.
    fn add_operation(&mut self, call: Row<'a>, reply: Row<'a>) {
        let response = self.cause(&reply).unwrap_or(reply);
        self.key_nodes.extend(response.peer);
        let (nodes, operation) = (&self.record.nodes, operation(&call));
        let role = |node: Option<u32>| Some(&nodes.get(node? as usize)?.role);
        let is_request = |row: &Row<'_>| {
            row.kind == RowKind::Deliver
                && role(row.peer) == role(call.node)
                && role(row.node) != role(call.node)
        };
        let is_own = |row: &Row<'_>| row.peer == call.node && row.text().contains(&operation);
        let requests = self.between(call.id, response.cause.unwrap_or(reply.id)).filter(is_request);
        let own = requests.filter(|row| row.node == response.peer && is_own(row)).last();
        self.add_chain_until(reply, &|row| own.is_some() && is_request(row) && !is_own(row));
        if let Some(request) = own {
            self.add_chain(request);
        }
    }

    fn call_of(&self, bar: &Bar) -> Option<Row<'a>> {
        let (terms, client) = (Terms::of(&bar.text), bar.client.to_string());
        let mut calls = self.of_kind(RowKind::Call).filter(|row| row.at_ns == bar.called_ns);
        first_best(&mut calls, &|row| {
            let is_client = self.record.node_name(row.node).ends_with(&client);
            1 + usize::from(is_client) + terms.similarity(&Terms::of(&operation(row)))
        })
    }

    pub(super) fn reply_to(&self, call: &Row<'_>) -> Option<Row<'a>> {
        let prefix = format!("{} ", call.text().split_once(':')?.0);
        self.of_kind(RowKind::Reply).find(|row| row.text().starts_with(&prefix))
    }

    /// The step that broke an invariant, and the earlier events that it contradicts. A monitor's state
    /// is opaque, so those events are identified by the values in the violation's message.
    fn add_conflict(&mut self, detected: Row<'a>) {
        self.add_chain(detected);
        let trigger = self.cause(&detected).filter(|row| row.kind == RowKind::Note);
        self.past.retain(|row| row.id < trigger.unwrap_or(detected).id);
        let message = Terms::of(&self.violation.message);
        for event in self.conflicting_events(&message, trigger) {
            self.add_chain(event);
        }
        // An invariant over node states may involve nodes that emitted no event.
        for node in self.key_nodes.clone() {
            if self.rows.values().all(|row| row.node != Some(node) || *row == detected) {
                let kinds = [RowKind::Note, RowKind::View, RowKind::Deliver, RowKind::Timer];
                let own = self.past.iter().rev().copied();
                let mut own = own.filter(|row| row.node == Some(node) && kinds.contains(&row.kind));
                let score = |row: &Row<'_>| 1 + message.similarity(&Terms::of(&row.text()));
                if let Some(step) = first_best(&mut own, &score) {
                    self.add_chain(step);
                }
            }
        }
        self.add_side_events(&message);
    }

    /// The best match of the trigger's type and of each type that the message names. If those leave a
    /// value of the message unexplained, also the best match of any type that has such a value.
    fn conflicting_events(&self, message: &Terms, trigger: Option<Row<'a>>) -> Vec<Row<'a>> {
        let terms = |row: &Row<'_>| {
            Terms::of(&format!("{} {}", self.record.node_name(row.node), row.text()))
        };
        let own = trigger.as_ref().map_or(Terms::of(""), terms);
        let mut unexplained: BTreeSet<_> =
            &message.values().collect() - &message.shared_values(&own);
        let score = |row: &Row<'_>, unexplained: &BTreeSet<&String>| {
            let terms = terms(row);
            let explained = message.shared_values(&terms).intersection(unexplained).count();
            (explained, 8 * explained + 3 * message.similarity(&terms) + own.similarity(&terms))
        };
        let mut types: BTreeSet<_> =
            self.of_kind(RowKind::Note).map(|it| event_type(&it)).collect();
        types.retain(|name| message.mentions(name));
        types.extend(trigger.as_ref().map(event_type));
        let mut found = Vec::new();
        for name in types {
            let events = || self.of_kind(RowKind::Note).filter(|row| event_type(row) == name);
            let index = message.number_after(&name);
            let covering = index.and_then(|index| events().find(|row| covers(row, index)));
            let mut related = events().filter(|row| {
                message.values().next().is_none()
                    || !message.shared_values(&Terms::of(&row.text())).is_empty()
            });
            found.extend(
                covering.or_else(|| first_best(&mut related, &|it| score(it, &unexplained).1)),
            );
        }
        for row in &found {
            unexplained = &unexplained - &message.shared_values(&terms(row));
        }
        if !unexplained.is_empty() {
            found.extend(first_best(&mut self.of_kind(RowKind::Note), &|row| {
                let (explained, score) = score(row, &unexplained);
                explained.min(1) * score
            }));
        }
        found
    }

    /// Adds, for each step of a key node, the other event that best matches the message.
    fn add_side_events(&mut self, message: &Terms) {
        let mut found = Vec::new();
        for step in
            self.rows.values().filter(|row| self.is_key(row.node) && row.kind != RowKind::Sync)
        {
            let instant = self.between(step.id, u64::MAX).take_while(|row| row.at_ns == step.at_ns);
            let events =
                instant.filter(|row| row.kind == RowKind::Note && row.cause == Some(step.id));
            found.extend(first_best(
                &mut events.filter(|it| !self.rows.contains_key(&it.id)),
                &|row| message.shared_values(&Terms::of(&row.text())).len(),
            ));
        }
        self.add(found);
    }
}

/// The text of a call without its number.
fn operation(call: &Row<'_>) -> String {
    call.text().split_once(": ").map_or("", |(_, operation)| operation).to_owned()
}

fn event_type(event: &Row<'_>) -> String {
    tokens(&event.text()).next().unwrap_or_default().to_owned()
}

/// Whether a cumulative event, such as `Committed up to 7`, includes an index.
fn covers(event: &Row<'_>, index: u64) -> bool {
    let text = event.text();
    text.split_once(" up to ").and_then(|(_, rest)| tokens(rest).next()?.parse().ok())
        >= Some(index)
}
