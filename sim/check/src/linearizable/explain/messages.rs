//! Formats the messages that explain a linearizability violation.

use std::fmt::Write as _;

use rehearsal_core::service::Outcome;
use rehearsal_core::time::{SimTime, Span};

use super::super::encoded::{EncodedHistory, Rule};
use super::{end, is_completed};
use crate::linearizable::erased::{Call, Model, Reply, State};

/// Formats a time: as a short duration during the first second, and with microsecond precision
/// after that.
fn format_time(at_ns: u64) -> String {
    match at_ns {
        0..1_000_000_000 => Span(at_ns).to_string(),
        _ => SimTime(at_ns).to_string(),
    }
}

/// Formats an operation and its outcome.
pub(super) fn text(call: &Call) -> String {
    match &call.outcome {
        Outcome::Ok(reply) => format!("{:?} -> {reply:?}", call.operation),
        Outcome::Failed => format!("{:?} -> failed", call.operation),
        Outcome::Unknown => format!("{:?} -> unknown", call.operation),
    }
}

/// Formats an operation with its client, invocation time and response time.
pub(super) fn line(call: &Call) -> String {
    let end = if is_completed(call) { format_time(end(call)) } else { "?".to_owned() };
    format!("client{}  {}  {} .. {end}", call.client, text(call), format_time(call.called.0))
}

/// Formats an operation for use in a sentence, as in `client2's read -> 5`.
fn with_client(call: &Call) -> String {
    format!("client{}'s {}", call.client, text(call))
}

/// Describes the valid `replies` that the offending operation could have returned.
pub(super) fn expected(culprit: &Call, replies: &[Reply]) -> String {
    let mut list = String::new();
    for (index, reply) in replies.iter().enumerate() {
        if index > 0 {
            list.push_str(if index + 1 == replies.len() { " or " } else { ", " });
        }
        // Writing to a `String` cannot fail.
        let _ = write!(list, "{reply:?}");
    }
    match replies.len() {
        0 => String::new(),
        1..=4 => format!("{:?} could only have returned {list}", culprit.operation),
        _ => format!("{:?} could have returned {list}, or others", culprit.operation),
    }
}

/// The inputs for describing a violation.
pub(super) struct ExplanationContext<'s> {
    model: Model,
    /// The object's complete history.
    all: &'s [Call<'s>],
    /// The shrunk counterexample.
    part: &'s [Call<'s>],
    culprit: &'s Call<'s>,
}

impl<'s> ExplanationContext<'s> {
    pub(super) fn new(
        model: Model,
        all: &'s [Call<'s>],
        part: &'s [Call<'s>],
        at: usize,
    ) -> ExplanationContext<'s> {
        ExplanationContext { model, all, part, culprit: &part[at] }
    }

    /// States which operation cannot be linearized, and why.
    pub(super) fn sentence(&self, object: u64, expected: &str) -> String {
        let call = self.culprit;
        let span = format!("{} .. {}", format_time(call.called.0), format_time(end(call)));
        let why = self.why(object);
        let mut sentence = format!("{} ({span}) cannot be linearized: {why}", with_client(call));
        if !expected.is_empty() {
            sentence = format!("{sentence}; {expected}");
        }
        sentence
    }

    fn why(&self, object: u64) -> String {
        let encoded = EncodedHistory::new(self.model, std::slice::from_ref(self.culprit));
        let rule = encoded.ops.first().map(|op| op.rule);
        let reason = match rule {
            Some(Rule::Read(state)) => self.explain_impossible_state(&encoded.state(state)),
            Some(Rule::Swap(from, _)) => {
                let state = &encoded.state(from);
                self.explain_impossible_state(state)
                    .map(|why| format!("it needs {state:?}, and {why}"))
            }
            Some(Rule::ReadNot(state)) => Some(self.explain_constant_state(&encoded.state(state))),
            Some(Rule::Impossible) => Some("the model never returns that result".to_owned()),
            _ => None,
        };
        reason.unwrap_or_else(|| {
            format!("no order of the operations on object {object} before it allows this result")
        })
    }

    /// Explains why the object cannot have been in `state` during the offending operation.
    fn explain_impossible_state(&self, state: &State) -> Option<String> {
        let writers: Vec<&Call> =
            self.all.iter().filter(|call| self.produces(call, state)).collect();
        if let Some(why) = self.explain_lost_append(state) {
            return Some(why);
        }
        let is_initial = *state == self.model.initial();
        let required = |call: &&&Call| call.outcome != Outcome::Failed;
        let mut possible = writers.iter().filter(required);
        if !is_initial && possible.clone().next().is_none() {
            return Some(match writers.first() {
                Some(failed) => format!("only {} writes that, and it failed", with_client(failed)),
                None if self.model.sequence(state).is_some_and(|s| s.len() > 1) => return None,
                None => format!("no operation produces {state:?}"),
            });
        }
        let is_future = |call: &&Call| call.called.0 > end(self.culprit);
        if !is_initial && possible.all(is_future) {
            let first = writers.iter().filter(required).min_by_key(|call| call.called)?;
            return Some(format!(
                "{} was not invoked until {}, after this operation completed",
                with_client(first),
                format_time(first.called.0)
            ));
        }
        self.explain_stale_state(state, is_initial)
    }

    /// Names an append that completed before the offending operation began but is missing from
    /// `state`.
    fn explain_lost_append(&self, state: &State) -> Option<String> {
        let shown = self.model.sequence(state)?;
        let is_lost = |call: &&Call| {
            let added = self.model.appends(call.operation).unwrap_or_default();
            is_completed(call)
                && end(call) < self.culprit.called.0
                && added.iter().any(|number| !shown.contains(number))
        };
        let lost = self.part.iter().find(is_lost)?;
        Some(format!("{} had already completed at {}", with_client(lost), format_time(end(lost))))
    }

    fn explain_stale_state(&self, state: &State, is_initial: bool) -> Option<String> {
        let culprit = self.culprit;
        let before = |call: &&Call| {
            call.id != culprit.id && is_completed(call) && end(call) < culprit.called.0
        };
        let is_other = |call: &&Call| !self.produces(call, state) && self.changes(call);
        let latest = |one: &&Call| end(one);
        let again = if is_initial {
            "no later operation undoes it".to_owned()
        } else {
            format!("no later operation restores {state:?}")
        };
        let overwrite = self.part.iter().filter(before).filter(is_other).max_by_key(latest);
        let is_different =
            |call: &&Call| self.model.is_read(call.operation) && call.outcome != culprit.outcome;
        let seen = self.part.iter().filter(before).filter(is_different);
        let seen = seen.max_by_key(latest);
        match (overwrite, seen) {
            (Some(write), _) if self.is_after(write, state) => Some(format!(
                "{} had already completed at {}, and {again}",
                with_client(write),
                format_time(end(write))
            )),
            (_, Some(read)) => Some(format!(
                "{} had already completed at {}, and {again}",
                with_client(read),
                format_time(end(read))
            )),
            _ => None,
        }
    }

    /// Whether `state` was reached before `call` was invoked: all its writers had completed, or a
    /// read had returned it.
    fn is_after(&self, call: &Call, state: &State) -> bool {
        let has_returned = |one: &Call| is_completed(one) && end(one) < call.called.0;
        let mut writers = self.part.iter().filter(|writer| self.produces(writer, state));
        let sees = |one: &&Call| {
            self.model.is_read(one.operation)
                && one.outcome == self.culprit.outcome
                && has_returned(one)
        };
        writers.all(has_returned) || self.part.iter().any(|one| sees(&one))
    }

    /// Explains why the object must have been in `state` throughout the offending operation.
    fn explain_constant_state(&self, state: &State) -> String {
        let culprit = self.culprit;
        let before = |call: &&Call| call.id != culprit.id && end(call) < culprit.called.0;
        let produces = |call: &&Call| is_completed(call) && self.produces(call, state);
        let writer = self.part.iter().filter(before).filter(produces).max_by_key(|call| end(call));
        match writer {
            Some(writer) => format!(
                "{} had already completed at {}, and the value did not change before this \
                 operation completed",
                with_client(writer),
                format_time(end(writer))
            ),
            None => format!("the value was {state:?} throughout the operation"),
        }
    }

    /// Whether `call` can produce `state`, according to the model's hints.
    fn produces(&self, call: &Call, state: &State) -> bool {
        let operation = call.operation;
        if self.model.is_read(operation) || call.id == self.culprit.id {
            return false;
        }
        if self.model.is_blind_write(operation) {
            return self.model.apply(&self.model.initial(), operation).0.equals(&**state);
        }
        if let Some((from, to)) = self.model.swaps(operation) {
            return *to == **state && *from != *to && self.changes(call);
        }
        match (self.model.appends(operation), self.model.sequence(state)) {
            (Some(added), Some(shown)) => !added.is_empty() && shown.ends_with(added),
            _ => self.model.origins(operation, state).is_some_and(|origins| !origins.is_empty()),
        }
    }

    /// Whether `call` may have changed the state. Reads and failed compare-and-sets do not.
    fn changes(&self, call: &Call) -> bool {
        if self.model.is_read(call.operation) {
            return false;
        }
        match (self.model.swaps(call.operation), &call.outcome) {
            (Some((from, _)), Outcome::Ok(reply)) => {
                self.model.step(&from, call.operation, Some(*reply)).is_some()
            }
            _ => true,
        }
    }
}
