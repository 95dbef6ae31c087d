//! Checks key-value histories with get, put, append and compare-and-set.
//!
//! A key's value is the last put, followed by the appends since then. If every string that was read
//! splits into written strings in at most one way, values are modelled as sequences of tokens,
//! which are cheap to check. Otherwise they are modelled as whole strings.

use rehearsal_core::history::Call;
use rehearsal_core::kv::{KeyValueModel, Operation as Kv, Reply, Value as Tokens};
use rehearsal_core::service::Outcome;
use rehearsal_core::sorted::{SortedMap, SortedSet};

use super::text::{TextModel, TextOp, TextReply};
use super::{Checker, Finding, into_history, outcome};
use crate::checker::catalog::Dialect;
use crate::{Completion, Operation, ReadError, Value};

/// A parsed key-value operation, with references to its arguments.
enum KvRequest<'o> {
    Get,
    Put(&'o Value),
    Append(&'o Value),
    Cas(&'o Value, &'o Value),
}

/// The strings that were written to each key.
type WrittenStrings = SortedMap<Option<Value>, SortedSet<String>>;

impl Checker<'_> {
    pub(super) fn kv(&mut self) -> Result<Finding, ReadError> {
        let parsed = self.parsed;
        let mut written = WrittenStrings::new();
        let mut appends = false;
        for operation in &parsed.operations {
            let request = self.request(operation)?;
            if let Some(Value::Text(initial)) = &self.options.initial {
                written.entry(operation.key.clone()).or_default().insert(initial.clone());
            }
            appends |= matches!(request, KvRequest::Append(_));
            if let KvRequest::Put(value) | KvRequest::Append(value) | KvRequest::Cas(_, value) =
                request
                && let Value::Text(text) = value
            {
                written.entry(operation.key.clone()).or_default().insert(text.clone());
            }
        }
        if appends && !self.splits_uniquely(&written)? {
            return self.kv_strings();
        }
        self.kv_tokens(appends, &written)
    }

    fn request<'o>(&self, operation: &'o Operation) -> Result<KvRequest<'o>, ReadError> {
        let argument = &operation.argument;
        let request = match operation.f.as_str() {
            "get" | "read" | "r" => return Ok(KvRequest::Get),
            "put" | "write" | "w" | "set" => KvRequest::Put(argument),
            "append" => KvRequest::Append(argument),
            "cas" | "compare-and-set" => match argument.items() {
                Some([from, to]) => KvRequest::Cas(from, to),
                _ => {
                    let what = "a cas needs the expected and the new value: [\"a\" \"b\"]";
                    return Err(self.invalid_operation(operation, what));
                }
            },
            _ => return Err(self.unknown_operation(operation)),
        };
        if let KvRequest::Put(Value::Nil)
        | KvRequest::Append(Value::Nil)
        | KvRequest::Cas(_, Value::Nil) = request
        {
            return Err(self.invalid_operation(operation, "this write has no value"));
        }
        Ok(request)
    }

    /// Whether every string in the history splits into written strings in at most one way, so that
    /// the token model is exact.
    fn splits_uniquely(&self, written: &WrittenStrings) -> Result<bool, ReadError> {
        let none = SortedSet::new();
        for operation in &self.parsed.operations {
            let parts = written.get(&operation.key).unwrap_or(&none);
            let is_one = |value: &Value| match value {
                Value::Text(text) => text.is_empty() || parts.contains(text),
                _ => true,
            };
            let is_fine = match (self.request(operation)?, &operation.ending) {
                (KvRequest::Get, Completion::Ok(Value::Text(text))) => {
                    split_into_parts(text, parts).is_ok()
                }
                (KvRequest::Append(Value::Text(text)) | KvRequest::Put(Value::Text(text)), _) => {
                    !text.is_empty()
                }
                (KvRequest::Cas(from, to), _) => is_one(from) && is_one(to),
                _ => true,
            };
            if !is_fine {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Checks the history with each value modelled as a sequence of tokens, one per write.
    fn kv_tokens(&mut self, appends: bool, written: &WrittenStrings) -> Result<Finding, ReadError> {
        let parsed = self.parsed;
        let none = SortedSet::new();
        // A list that was written whole is one value, not a sequence of appends.
        let mut whole: SortedSet<&Value> = self.options.initial.iter().collect();
        for operation in &parsed.operations {
            if let KvRequest::Put(value) | KvRequest::Cas(_, value) = self.request(operation)? {
                whole.extend(value.items().map(|_| value));
            }
        }
        let mut calls: Vec<Call<Kv, Reply>> = Vec::new();
        for operation in &parsed.operations {
            let key = operation.key.as_ref().map_or(0, |key| self.symbols.number(key));
            let parts = written.get(&operation.key).unwrap_or(&none);
            let (kv, outcome) = match self.request(operation)? {
                KvRequest::Get => {
                    let result = match &operation.ending {
                        Completion::Ok(value) if self.constrains_state(value) => value,
                        _ => continue,
                    };
                    let tokens = match result {
                        Value::List(_) if whole.contains(result) => {
                            vec![self.symbols.number(result)]
                        }
                        _ => self.tokens(result, appends, parts),
                    };
                    (Kv::Get { key }, Outcome::Ok(Reply::Value(Tokens::of(&tokens))))
                }
                KvRequest::Put(value) => {
                    let token = self.symbols.number(value);
                    (Kv::Put { key, token }, outcome(&operation.ending, |_| Reply::Done))
                }
                KvRequest::Append(value) => {
                    let token = self.symbols.number(value);
                    (Kv::Append { key, token }, outcome(&operation.ending, |_| Reply::Done))
                }
                KvRequest::Cas(from, to) => {
                    let empty = from.is_nil() || *from == Value::Text(String::new());
                    let expected = (!empty).then(|| self.symbols.number(from));
                    let token = self.symbols.number(to);
                    let outcome = if self.cas_mismatch(&operation.ending) {
                        Outcome::Ok(Reply::Mismatch)
                    } else {
                        outcome(&operation.ending, |_| Reply::Done)
                    };
                    (Kv::Cas { key, expected, token }, outcome)
                }
            };
            let call = self.call(calls.len(), operation, kv, outcome);
            calls.push(call);
        }
        let is_empty = |value: &Value| value.is_nil() || *value == Value::Text(String::new());
        if let Some(value) = self.options.initial.clone().filter(|value| !is_empty(value)) {
            let token = self.symbols.number(&value);
            let keys = |kv: &Kv| rehearsal_core::service::Operation::object(kv);
            let keys: SortedSet<u64> = calls.iter().map(|call| keys(&call.operation)).collect();
            for key in keys {
                let call = self.setup_call(Kv::Put { key, token }, Reply::Done);
                calls.push(call);
            }
        }
        let history = into_history(calls);
        Ok(self
            .check_objects::<KeyValueModel>(&history, rehearsal_core::service::Operation::object))
    }

    /// Whether a read's result constrains the state. Jepsen's dialect ignores reads of nil.
    fn constrains_state(&self, value: &Value) -> bool {
        !value.is_nil() || self.dialect != Dialect::Jepsen
    }

    fn tokens(&mut self, value: &Value, appends: bool, parts: &SortedSet<String>) -> Vec<u64> {
        match value {
            Value::Nil => Vec::new(),
            Value::Text(text) if text.is_empty() => Vec::new(),
            Value::Text(text) if appends => match split_into_parts(text, parts) {
                Ok(Some(found)) => {
                    found.into_iter().map(|part| self.symbols.number(&Value::Text(part))).collect()
                }
                // The string is not a concatenation of writes. It gets a token that no write has,
                // so the read cannot be explained.
                _ => vec![self.symbols.number(value)],
            },
            Value::List(items) => items.iter().map(|item| self.symbols.number(item)).collect(),
            other => vec![self.symbols.number(other)],
        }
    }

    /// Checks the history with each value modelled as a whole string.
    fn kv_strings(&mut self) -> Result<Finding, ReadError> {
        let parsed = self.parsed;
        let note = "reads do not split uniquely into appends, so whole strings are compared";
        self.notes.push(note.to_owned());
        let text = |value: &Value| match value {
            Value::Nil => String::new(),
            Value::Text(text) => text.clone(),
            other => other.edn(),
        };
        let mut calls: Vec<Call<TextOp, TextReply>> = Vec::new();
        for operation in &parsed.operations {
            let key = operation.key.as_ref().map_or(0, |key| self.symbols.number(key));
            let done = outcome(&operation.ending, |_| TextReply::Done);
            let (request, outcome) = match self.request(operation)? {
                KvRequest::Get => {
                    let result = match &operation.ending {
                        Completion::Ok(value) if self.constrains_state(value) => text(value),
                        _ => continue,
                    };
                    (TextOp::Get { key }, Outcome::Ok(TextReply::Value(result)))
                }
                KvRequest::Put(value) => (TextOp::Put { key, text: text(value) }, done),
                KvRequest::Append(value) => (TextOp::Append { key, text: text(value) }, done),
                KvRequest::Cas(from, to) => {
                    let outcome = if self.cas_mismatch(&operation.ending) {
                        Outcome::Ok(TextReply::Mismatch)
                    } else {
                        done
                    };
                    (TextOp::Cas { key, from: text(from), to: text(to) }, outcome)
                }
            };
            let call = self.call(calls.len(), operation, request, outcome);
            calls.push(call);
        }
        let first = self.options.initial.as_ref().filter(|value| !value.is_nil()).map(text);
        if let Some(first) = first {
            let keys: SortedSet<u64> = calls.iter().map(|call| call.operation.key()).collect();
            for key in keys {
                let put = TextOp::Put { key, text: first.clone() };
                let call = self.setup_call(put, TextReply::Done);
                calls.push(call);
            }
        }
        let history = into_history(calls);
        Ok(self.check_objects::<TextModel>(&history, TextOp::key))
    }
}

/// Splits `text` into a concatenation of `parts`. Returns `Ok(None)` if there is no such split, and
/// an error if there are several.
fn split_into_parts(text: &str, parts: &SortedSet<String>) -> Result<Option<Vec<String>>, ()> {
    let lengths: SortedSet<usize> = parts.iter().map(String::len).filter(|len| *len > 0).collect();
    // For each prefix length: the number of ways to split the prefix, capped at two, and the length
    // of the last part.
    let mut ways = vec![(0_u8, 0_usize); text.len() + 1];
    ways[0].0 = 1;
    for from in 0..text.len() {
        let count = ways[from].0;
        if count == 0 {
            continue;
        }
        for length in &lengths {
            let Some(part) = text.get(from..from + length) else { continue };
            if parts.contains(part) {
                let end = &mut ways[from + length];
                *end = (end.0.saturating_add(count).min(2), *length);
            }
        }
    }
    match ways[text.len()].0 {
        0 => return Ok(None),
        1 => {}
        _ => return Err(()),
    }
    let mut found = Vec::new();
    let mut end = text.len();
    while end > 0 {
        let begin = end - ways[end].1;
        found.push(text[begin..end].to_owned());
        end = begin;
    }
    found.reverse();
    Ok(Some(found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_split_only_if_the_split_is_unique() {
        let parts = SortedSet::from_iter(["x1y", "x12y", "ab", "a", "b"].map(str::to_owned));
        let split = |text| split_into_parts(text, &parts);
        assert_eq!(split("x12yx1y"), Ok(Some(vec!["x12y".to_owned(), "x1y".to_owned()])));
        assert_eq!(split(""), Ok(Some(Vec::new())));
        assert_eq!(split("x1yq"), Ok(None));
        assert_eq!(split("x1yab"), Err(()));
    }
}
