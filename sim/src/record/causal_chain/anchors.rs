//! Finds the anchors of a causal chain: the events or operations that contradict each other.

use super::provenance::observed_values;
use super::tokens::Tokens;
use super::{ChainBuilder, Row, RowKind, ViolationKind, first_best};
use crate::check::Bar;

/// If a result contains the values of several writes, only this many of the latest are shown with
/// their causes. A read of a list would otherwise show the replication of every element.
const MAX_OBSERVED_WRITES: usize = 2;

impl<'a> ChainBuilder<'a, '_> {
    pub(super) fn add_anchors(&mut self) {
        let violation = self.violation;
        let citation = self.record.trace.citation(violation);
        let detected = match citation {
            Some(citation) => self.record.trace.row(citation.row),
            None => self.legacy_violation_row(),
        };
        match (detected, &violation.explanation) {
            _ if violation.property == "message_storm" && self.add_storm() => {}
            _ if violation.kind == ViolationKind::Liveness => self.add_stall(),
            (Some(detected), _) => self.add_conflict(detected, citation.map(|it| &it.events[..])),
            (None, Some(history)) => self.add_history(&history.bars),
            (None, None) => {}
        }
    }

    /// Adds the operations (`bars`) of a history checker's counterexample, each with its causes.
    fn add_history(&mut self, bars: &[Bar]) {
        let mut calls: Vec<_> = bars.iter().filter_map(|bar| self.call_of(bar)).collect();
        if let ([call], [bar]) = (&calls[..], bars) {
            // If the counterexample is a single operation, add two others for context: the one that
            // shares the most values with it, and the latest related one that completed before it
            // began.
            let tokens = Tokens::of(&bar.text);
            let others = self.of_kind(RowKind::Call).rev();
            let mut others = others.filter(|row| row.payload() != call.payload());
            let score = |row: &Row<'_>| tokens.shared_values(&Tokens::of(row.payload())).len();
            let related = first_best(&mut others, &score);
            let completed_earlier =
                |row: &Row<'_>| self.reply_to(row).is_some_and(|reply| reply.id < call.id);
            let previous =
                self.of_kind(RowKind::Call).rfind(|row| score(row) > 0 && completed_earlier(row));
            calls.extend(related.into_iter().chain(previous));
        }
        let blamed = bars.iter().find(|bar| bar.is_blamed).and_then(|bar| self.call_of(bar));
        let blamed = blamed.and_then(|call| Some((call, self.reply_to(&call)?)));
        let is_observed = |write: &&Row<'_>| {
            blamed.is_some_and(|(call, reply)| !observed_values(write, &call, &reply).is_empty())
        };
        let abridged: Vec<_> =
            calls.iter().filter(is_observed).rev().skip(MAX_OBSERVED_WRITES).copied().collect();
        for call in calls {
            let reply = self.reply_to(&call);
            self.add([call].into_iter().chain(reply));
            if abridged.contains(&call) {
                continue;
            }
            if let Some(reply) = reply {
                self.add_operation(call, reply);
            }
            self.add_first_request(call, reply);
        }
        if let Some((call, reply)) = blamed {
            self.add_provenance(call, reply);
        }
        let is_last = |row: &Row<'_>| row.at_ns == self.violation.at_ns;
        let last = self.of_kind(RowKind::Reply).rfind(is_last);
        if let Some(reply) = last.filter(|_| !self.selected.values().any(is_last)) {
            self.add_chain(reply);
        }
    }

    /// Adds the causes of an operation's reply.
    ///
    /// If the protocol batches requests, those causes can lead to the request of another operation.
    /// If the trace identifies this operation's own request, that request is shown instead.
    fn add_operation(&mut self, call: Row<'a>, reply: Row<'a>) {
        let response = self.cause(&reply).unwrap_or(reply);
        self.key_nodes.extend(response.peer);
        let is_remote = response.kind == RowKind::Deliver;
        self.anchors.push(self.cause(&response).filter(|_| is_remote).unwrap_or(reply));
        let (operation, caller_role) = (call.payload(), self.role(call.node));
        let is_request = |row: &Row<'_>| {
            row.kind == RowKind::Deliver
                && self.role(row.peer) == caller_role
                && self.role(row.node) != caller_role
        };
        let is_own = |row: &Row<'_>| row.peer == call.node && row.payload().contains(operation);
        let requests = self.between(call.id, response.cause.unwrap_or(reply.id)).filter(is_request);
        let own = requests.filter(|row| row.node == response.peer && is_own(row)).last();
        let is_like_own = |row: &Row<'_>| own.is_some_and(|it| it.message().0 == row.message().0);
        let is_unrelated = |row: &Row<'_>| is_like_own(row) && is_request(row) && !is_own(row);
        let path: Vec<_> =
            self.path_to(reply).into_iter().take_while(|row| !is_unrelated(row)).collect();
        self.key_nodes.extend(reply.node);
        self.add(path);
        if let Some(request) = own {
            self.add_chain(request);
        }
    }

    /// Adds the first delivery of a message that `call` sent, or of an identical retry, unless the
    /// chain already has one. This is needed when a server responds from a timer, because the
    /// reply's causes then omit the request.
    fn add_first_request(&mut self, call: Row<'a>, reply: Option<Row<'a>>) {
        let sent: Vec<_> = self.effects(call, RowKind::Send).map(|row| row.payload()).collect();
        let is_request = |row: &Row<'_>| {
            (row.kind, row.peer) == (RowKind::Deliver, call.node) && sent.contains(&row.payload())
        };
        let end = reply.map_or(u64::MAX, |row| row.id);
        let requests: Vec<_> = self.between(call.id, end).filter(is_request).collect();
        if requests.iter().all(|row| !self.selected.contains_key(&row.id)) {
            self.add(requests.first().map_or_else(Vec::new, |first| self.path_to(*first)));
        }
    }

    /// Finds the `Call` row of an operation in a counterexample, by its time, caller and text.
    fn call_of(&self, bar: &Bar) -> Option<Row<'a>> {
        let (tokens, client) = (Tokens::of(&bar.text), bar.client.to_string());
        let mut calls = self.of_kind(RowKind::Call).filter(|row| row.at_ns == bar.called_ns);
        first_best(&mut calls, &|row| {
            let is_client = self.record.node_name(row.node).ends_with(&client);
            1 + usize::from(is_client) + tokens.similarity(&Tokens::of(row.payload()))
        })
    }

    pub(super) fn reply_to(&self, call: &Row<'_>) -> Option<Row<'a>> {
        let id = call.call()?;
        self.of_kind(RowKind::Reply).find(|row| row.call() == Some(id))
    }
}
