//! Selects the lost, late and duplicated messages that may explain why a node's state was stale.

use std::cmp::Reverse;

use rehearsal_core::sort::CompactSort;
use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::provenance::Answer;
use super::tokens::Tokens;
use super::{ChainBuilder, Row, RowKind, first_best};

/// The maximum number of late, duplicated or concurrent deliveries that are added to a chain.
const MAX_DELIVERIES: usize = 2;

impl<'a> ChainBuilder<'a, '_> {
    /// Adds the messages that were lost, late, duplicated or concurrent between two steps: the one
    /// that sent `source`, the message that supplied an operation's result, and the one that
    /// answered the operation. Without a source, the interval begins at the chain's oldest row.
    pub(super) fn add_irregular_messages(&mut self, answer: &Answer<'a>, source: Option<Row<'a>>) {
        // Start at the step that produced the source, because its message may have waited for a
        // sync.
        let origin = source.and_then(|row| self.input_of(self.send_of(&row)?)).or(source);
        let since = origin.map_or(self.start(), |row| row.id);
        let routine = self.request_and_response_types();
        let missed = self.missed_messages(answer, since, &routine);
        let is_candidate =
            |row: &Row<'_>| row.kind == RowKind::Deliver && !routine.contains(row.message().0);
        let deliveries: Vec<_> =
            self.between(since, answer.output.id).filter(is_candidate).collect();
        let concurrent =
            deliveries.iter().filter(|row| source.is_some_and(|it| self.races(row, &it)));
        let irregular = self.irregular_deliveries(&deliveries, answer.output.node);
        let mut types = SortedSet::new();
        let selected = concurrent.chain(&irregular).filter(|row| types.insert(row.message().0));
        let mut found = missed;
        for &delivery in selected.take(MAX_DELIVERIES) {
            // Include the response, which can change the sender's state too.
            let response =
                self.effects(delivery, RowKind::Send).find(|it| it.peer == delivery.peer);
            let response = response
                .and_then(|send| deliveries.iter().find(|row| self.send_of(row) == Some(send)));
            for row in [&delivery].into_iter().chain(response) {
                found.extend(self.send_of(row).map(|send| (send, String::new())));
                found.push((*row, self.irregularity(row).unwrap_or_default()));
            }
        }
        self.add_annotated(found);
    }

    /// Handles an operation that was answered on a message older than the operation itself. Adds the
    /// step during the operation that made the node wait for such a message: the one whose messages
    /// resemble it most. Returns whether there is one.
    pub(super) fn add_stale_input(&mut self, answer: &Answer<'a>) -> bool {
        let Answer { call, output, input, .. } = *answer;
        let is_older = |row: &Row<'_>| {
            row.kind == RowKind::Deliver && self.send_of(row).is_some_and(|send| send.id < call.id)
        };
        let Some((input, id)) = input.filter(is_older).zip(call.call()) else { return false };
        // The step on the chain in which the node asked for that message.
        let request = self
            .path_to(input)
            .into_iter()
            .find(|row| (row.kind, row.node) == (RowKind::Send, output.node));
        let Some(request) = request else { return false };
        let (kind, tokens) = (request.message().0, Tokens::of_row(&request));
        let repetition = |step: &Row<'a>| {
            let sends = self.effects(*step, RowKind::Send).filter(|it| it.message().0 == kind);
            sends
                .into_iter()
                .find(|send| Tokens::of_row(send).values().any(|it| tokens.0.contains(it)))
        };
        let steps = self.between(call.id, input.id).filter(|row| row.node == output.node);
        let step = first_best(&mut steps.filter(is_older), &|step| {
            repetition(step).map_or(0, |send| 1 + tokens.similarity(&Tokens::of_row(&send)))
        });
        let Some((step, again)) = step.and_then(|step| Some((step, repetition(&step)?))) else {
            return false;
        };
        let note = format!("sent before call {id} began");
        let late = [step, input].map(|row| (row, self.irregularity(&row).unwrap_or_default()));
        self.add(self.send_of(&step).into_iter().chain([again]));
        self.add_annotated(late.into_iter().chain([(step, note.clone()), (input, note)]));
        true
    }

    /// Returns the late and duplicated messages that `node` received, highest latency first. If the
    /// node has a view, messages that did not change the view are omitted.
    fn irregular_deliveries(&self, deliveries: &[Row<'a>], node: Option<u32>) -> Vec<Row<'a>> {
        let views = self.of_kind(RowKind::View).filter(|row| row.node == node);
        let changed_view: SortedSet<_> = views.map(|row| row.cause).collect();
        let has_effect =
            |row: &Row<'_>| changed_view.is_empty() || changed_view.contains(&Some(row.id));
        let mut found = deliveries.to_vec();
        found.retain(|row| row.node == node && has_effect(row) && self.irregularity(row).is_some());
        let latency =
            |row: &Row<'_>| self.send_of(row).map(|it| row.at_ns.saturating_sub(it.at_ns));
        found.compact_sort_by_key(|row| Reverse(latency(row)));
        found
    }

    /// Returns an annotation if a delivery is a duplicate, or if a later message on its link
    /// arrived first.
    pub(super) fn irregularity(&self, delivery: &Row<'a>) -> Option<String> {
        let send = self.send_of(delivery)?;
        let link = (RowKind::Deliver, delivery.node, delivery.peer);
        let earlier =
            || self.between(send.id, delivery.id).filter(|it| (it.kind, it.node, it.peer) == link);
        if earlier().any(|row| row.message() == delivery.message()) {
            return Some("a duplicate".to_owned());
        }
        let mut overtaking =
            earlier().filter(|row| self.send_of(row).is_some_and(|it| it.id > send.id));
        let overtaking = first_best(&mut overtaking, &|row| {
            1 + usize::from(self.selected.contains_key(&row.id))
        })?;
        let (name, number) = overtaking.message();
        Some(format!("overtaken by {name}#{number}"))
    }

    /// Returns the `Send` row of a delivered or dropped message, even if the message is a
    /// duplicate.
    pub(super) fn send_of(&self, row: &Row<'_>) -> Option<Row<'a>> {
        let mut causes = std::iter::successors(self.cause(row), |row| self.cause(row));
        causes.find(|row| row.kind != RowKind::Duplicate).filter(|row| row.kind == RowKind::Send)
    }

    /// Whether `delivery` raced with `source`: it was sent before `source` arrived, between the
    /// same two nodes, and has another message type. The caller passes only deliveries that arrived
    /// after the step that produced `source`.
    fn races(&self, delivery: &Row<'_>, source: &Row<'_>) -> bool {
        let ends = (delivery.node, delivery.peer);
        (ends == (source.node, source.peer) || ends == (source.peer, source.node))
            && delivery.message().0 != source.message().0
            && self.send_of(delivery).is_some_and(|send| send.id < source.id)
    }

    /// Returns the types of the messages that a call sends directly or that complete a call. Most
    /// messages of these types belong to unrelated operations.
    fn request_and_response_types(&self) -> SortedSet<&'a str> {
        let is_request = |row: &Row<'_>| self.cause(row).is_some_and(|it| it.kind == RowKind::Call);
        let requests = self.of_kind(RowKind::Send).filter(is_request);
        let responses = self.of_kind(RowKind::Reply).filter_map(|row| self.cause(&row));
        requests.chain(responses).map(|row| row.message().0).collect()
    }

    /// Selects up to two messages that the answering node never received: one that was dropped, and
    /// one that was in flight throughout the operation.
    ///
    /// Messages that a selected step sent take precedence. Requests and responses are ignored
    /// unless a selected call sent them.
    fn missed_messages(
        &self,
        answer: &Answer<'a>,
        since: u64,
        routine: &SortedSet<&str>,
    ) -> Vec<(Row<'a>, String)> {
        let Answer { call, output, .. } = *answer;
        let rows = |kind| self.between(since, output.id).filter(move |row| row.kind == kind);
        let send_id = |row: &Row<'_>| self.send_of(row).map(|send| send.id);
        let delivered: SortedSet<_> = rows(RowKind::Deliver).map(|row| send_id(&row)).collect();
        let drops: SortedMap<_, _> = rows(RowKind::Drop).map(|row| (send_id(&row), row)).collect();
        let missed = || {
            rows(RowKind::Send)
                .filter(|it| it.peer == output.node && !delivered.contains(&Some(it.id)))
        };
        let relevance = |send: &Row<'_>| {
            let step = send.cause.and_then(|id| self.selected.get(&id));
            if routine.contains(send.message().0) {
                usize::from(step.is_some_and(|row| row.kind == RowKind::Call))
            } else {
                2 + usize::from(step.is_some())
            }
        };
        let is_dropped = |send: &Row<'_>| drops.contains_key(&Some(send.id));
        let lost = first_best(&mut missed().filter(is_dropped), &relevance);
        let lost = lost.map(|send| (drops[&Some(send.id)], String::new()));
        // If the trace omits rows, a message that seems to be in flight may have been delivered.
        let is_complete = self.record.trace.omitted == 0;
        let mut in_flight = missed().filter(|it| is_complete && it.id < call.id && !is_dropped(it));
        let late = first_best(&mut in_flight, &relevance).zip(call.call());
        let late =
            late.map(|(send, id)| (send, format!("still in flight when call {id} is answered")));
        lost.into_iter().chain(late).collect()
    }
}
