//! Finds the message that supplied the wrong result of an operation.
//!
//! A node that answers from its own state received that state in an earlier step, but the trace has
//! no link between the two. This module infers the earlier delivery, called the *source*, from the
//! values in the payloads. It needs neither views nor events.

use rehearsal_core::sorted::SortedMap;

use super::tokens::{Tokens, event_kind, is_value, tokenize};
use super::{ChainBuilder, Row, RowKind, first_best};

/// The step in which a node read an operation's result from its own state.
#[derive(Clone, Copy)]
pub(super) struct Answer<'a> {
    pub(super) call: Row<'a>,
    reply: Row<'a>,
    /// The first message that contains the result, or the reply if the caller answered locally.
    pub(super) output: Row<'a>,
    /// The message, call or timer that triggered the step.
    pub(super) input: Option<Row<'a>>,
}

impl<'a> ChainBuilder<'a, '_> {
    /// Adds the delivery that supplied an operation's result, its causes, and the messages that
    /// were lost, late or duplicated since then. The answering node and the sender of that delivery
    /// are added to `key_nodes`.
    pub(super) fn add_provenance(&mut self, call: Row<'a>, reply: Row<'a>) {
        let answer = self.answer(call, reply);
        self.key_nodes.extend(answer.output.node);
        let source = self.source(&answer);
        if let Some(source) = source {
            self.key_nodes.extend(source.peer);
            if !self.selected.contains_key(&source.id) {
                self.add_chain(source);
                let is_sync =
                    |it: &Row<'_>| (it.kind, it.cause) == (RowKind::Sync, Some(source.id));
                let sync = self.between(source.id, answer.output.id).find(is_sync);
                self.add(sync);
            }
            let label = call.call().map(|id| format!("likely source of the result of call {id}"));
            let texts = self.irregularity(&source).into_iter().chain(label);
            self.add_annotated(texts.map(|text| (source, text)));
        }
        if !self.add_stale_input(&answer) {
            self.add_irregular_messages(&answer, source);
        }
    }

    /// Finds the step that produced a result, skipping the nodes that only forwarded it.
    fn answer(&self, call: Row<'a>, reply: Row<'a>) -> Answer<'a> {
        let path = self.path_to(reply);
        let result = values(reply.payload());
        let mut sends = path.iter().copied().filter(|row| row.kind == RowKind::Send);
        let response = sends.next();
        let forwarded = sends.take_while(|row| {
            row.node != call.node && !result.is_empty() && contains_all(row, &result)
        });
        let output = forwarded.last().or(response).unwrap_or(reply);
        Answer { call, reply, output, input: self.input_of(output) }
    }

    /// Returns the input of the step that produced `output`, even if the output waited for a sync.
    pub(super) fn input_of(&self, output: Row<'a>) -> Option<Row<'a>> {
        self.path_to(output).into_iter().skip(1).find(|row| row.kind != RowKind::Sync)
    }

    /// Returns the delivery to the answering node that best matches the result. Ties go to the
    /// latest.
    fn source(&self, answer: &Answer<'a>) -> Option<Row<'a>> {
        let Answer { call, reply, output, input } = *answer;
        let observed = |write: &Row<'a>| observed_values(write, &call, &reply);
        let mut calls = self.of_kind(RowKind::Call);
        let write = calls.rfind(|row| row.id < output.id && !observed(row).is_empty());
        let result = values(reply.payload());
        let required = write.as_ref().map_or_else(|| result.clone(), observed);
        let fill_type = self.fill_type(answer);
        if required.is_empty() && fill_type.is_none() {
            return None;
        }
        let is_other_request = |row: &Row<'a>| {
            let sender = self.send_of(row).and_then(|send| self.cause(&send));
            write.is_some()
                && sender.is_some_and(|it| it.kind == RowKind::Call && Some(it) != write)
        };
        let is_candidate = |row: &Row<'a>| {
            (row.kind, row.node) == (RowKind::Deliver, output.node)
                && !is_other_request(row)
                && Some(*row) != input
                && fill_type.is_none_or(|name| name == row.message().0)
                && contains_all(row, &required)
        };
        let earlier = self.between(write.map_or(0, |row| row.id), output.id);
        let candidates: Vec<_> = earlier.filter(is_candidate).collect();
        let operation = Tokens::of(write.unwrap_or(call).payload());
        let similarity = |row: &Row<'_>| 1 + operation.similarity(&Tokens::of_row(row));
        // A small value may equal an unrelated counter in another type of message. To break such
        // ties, prefer the message type of a candidate that is already on the chain, or else that
        // of the earliest candidate.
        let first = first_best(&mut candidates.iter().copied(), &|row| {
            2 * similarity(row) + usize::from(self.selected.contains_key(&row.id))
        })?;
        candidates.into_iter().max_by_key(|row| {
            let shared = result.iter().filter(|value| contains_all(row, &[value])).count();
            (shared, similarity(row), row.message().0 == first.message().0)
        })
    }

    /// Returns the type of message that fills the answering node's cache, if it has one. The
    /// evidence is an earlier operation of the same kind, which a node with the same role answered
    /// when it received the result in such a message.
    ///
    /// The type identifies the source even if the result has no value to search for, such as
    /// `None`.
    fn fill_type(&self, answer: &Answer<'a>) -> Option<&'a str> {
        let kind = event_kind(&answer.call);
        let calls = self.of_kind(RowKind::Call).filter(|row| event_kind(row) == kind);
        let calls: SortedMap<_, _> = calls.map(|row| (row.call(), row)).collect();
        let role = self.role(answer.output.node);
        let replies = self.of_kind(RowKind::Reply).filter(|row| row.id < answer.output.id);
        replies.rev().find_map(|reply| {
            let call = calls.get(&reply.call())?;
            let mut path = self.path_to(reply).into_iter();
            let fill = path.find(|it| it.kind == RowKind::Deliver && self.role(it.node) == role)?;
            let name = fill.message().0;
            let has_result = match &values(reply.payload())[..] {
                [] => reply.payload() == answer.reply.payload(),
                result => contains_all(&fill, result),
            };
            let is_request = fill.peer == call.node
                || answer.input.is_some_and(|input| input.message().0 == name);
            (has_result && !is_request).then_some(name)
        })
    }
}

/// Returns the values of the operation `write` that appear in `reply`. Arguments of `call`, such as
/// a key, are excluded.
pub(super) fn observed_values<'a>(
    write: &Row<'a>,
    call: &Row<'_>,
    reply: &Row<'_>,
) -> Vec<&'a str> {
    let mut observed = values(write.payload());
    observed.retain(|value| contains_all(reply, &[value]) && !contains_all(call, &[value]));
    observed
}

fn values(payload: &str) -> Vec<&str> {
    tokenize(payload).filter(|token| is_value(token)).collect()
}

fn contains_all(row: &Row<'_>, values: &[&str]) -> bool {
    values.iter().all(|value| tokenize(row.payload()).any(|token| token == *value))
}
