//! Rewrites an invalid value in the syntax that its key accepts.

use rehearsal_core::quantity;
use rehearsal_sim::time::{Span, SpanRange};
use serde_json::{Value, json};

use crate::schema_cursor::{ALIAS, Cursor};
use crate::suggest;

/// Limits the nesting of an example, which would be infinite for a recursive type.
const MAX_DEPTH: usize = 8;

/// The value that `written` most likely means, if its syntax is a known mistake.
pub(super) fn corrected(at: &Cursor<'_>, written: &Value) -> Option<Value> {
    let found = match written {
        _ if at.keys() == ["fault", "partition"] && written.is_string() => {
            Some(json!([[written], ["others"]]))
        }
        Value::Object(_) => range(at, written),
        _ if is_plain_table(at) => Some(table(at, written)),
        Value::String(text) => variant(at, text)
            .or_else(|| call(at, text))
            .or_else(|| bound(at, text))
            .or_else(|| range(at, written)),
        _ => range(at, written),
    };
    found.filter(|found| found != written)
}

/// A value for another key than it was written for, if it fits or can be corrected.
pub(super) fn converted(at: &Cursor<'_>, written: &Value) -> Option<Value> {
    if fits(at, written) {
        return Some(written.clone());
    }
    corrected(at, written).or_else(|| {
        let mut all = ["ms", "/s"].into_iter().map(|unit| json!(format!("{written}{unit}")));
        all.find(|value| written.is_number() && takes_quantity(at) && fits(at, value))
    })
}

/// Like [`converted`], with an example in place of a value that does not fit.
pub(super) fn adapted(at: &Cursor<'_>, written: &Value) -> Value {
    converted(at, written).unwrap_or_else(|| example(at))
}

/// Whether the value must be a table with fixed keys.
pub(super) fn is_plain_table(at: &Cursor<'_>) -> bool {
    at.fields().next().is_some() && !at.has_type("string") && at.keyword("oneOf").is_none()
}

fn examples<'s>(at: &Cursor<'s>) -> impl Iterator<Item = &'s str> {
    let all = at.forms.iter().filter_map(|form| form["examples"].as_array()).flatten();
    all.filter_map(Value::as_str)
}

/// Whether a text is a duration, a rate and a percentage.
fn dimensions(text: &str) -> [bool; 3] {
    [
        SpanRange::parse(text).is_ok(),
        quantity::rate(text).is_ok(),
        quantity::percentage(text).is_some(),
    ]
}

fn takes_quantity(at: &Cursor<'_>) -> bool {
    examples(at).any(|example| dimensions(example).contains(&true))
}

/// Whether a value has the right type and unit. Without a schema, any value fits, except that an
/// invariant takes a Boolean.
fn fits(at: &Cursor<'_>, value: &Value) -> bool {
    match value {
        _ if at.forms.is_empty() => value.is_boolean() || !matches!(at.keys()[..], ["expect", _]),
        Value::String(text) if takes_quantity(at) => {
            examples(at).any(|example| dimensions(example) == dimensions(text))
        }
        Value::String(text) if !at.variants().is_empty() => at.variants().contains(&text.as_str()),
        Value::String(_) => at.has_type("string"),
        Value::Number(number) => {
            at.has_type("number") || !number.is_f64() && at.has_type("integer")
        }
        Value::Array(items) => {
            at.has_type("array") && items.iter().all(|item| fits(&at.item(), item))
        }
        Value::Object(_) => at.has_type("object"),
        _ => at.has_type("boolean"),
    }
}

fn example(at: &Cursor<'_>) -> Value {
    let listed = || at.keyword("examples")?.get(0);
    match at.keyword("default").or_else(listed).or_else(|| at.keyword("const")) {
        Some(given) => given.clone(),
        None if at.keys().len() > MAX_DEPTH => "...".into(),
        None if at.keys() == ["fault", "partition"] => json!([["n1", "n2"], ["others"]]),
        None if at.has_type("object") => table(at, &Value::Null),
        None if at.has_type("array") => json!([]),
        None if at.has_type("boolean") || at.forms.is_empty() => true.into(),
        None if at.has_type("string") => "...".into(),
        None => 1.into(),
    }
}

/// A table with its required keys, or else its `interval` or its defaults. `written` becomes the
/// value of the first key that it fits.
fn table(at: &Cursor<'_>, written: &Value) -> Value {
    let keys: Vec<&str> = match at.keyword("required").and_then(Value::as_array) {
        Some(required) => required.iter().filter_map(Value::as_str).collect(),
        None if at.fields().any(|(key, _)| key == "interval") => vec!["interval"],
        None => {
            let is_shown = |key: &&str| at.key(key).keyword("default").is_some();
            at.fields().map(|(key, _)| key).filter(is_shown).collect()
        }
    };
    let is_quantity = written.as_str().is_some_and(|text| dimensions(text).contains(&true));
    let is_for = |key: &str| {
        let field = at.key(key);
        let is_suited =
            if is_quantity { takes_quantity(&field) } else { examples(&field).next().is_some() };
        is_suited && fits(&field, written)
    };
    let taken = keys.iter().find(|key| is_for(key));
    let entry = |key: &&str| {
        let field = at.key(key);
        let name = field.keyword(ALIAS).and_then(Value::as_str).unwrap_or(key).to_owned();
        (name, if taken == Some(key) { written.clone() } else { example(&field) })
    };
    keys.iter().map(entry).collect()
}

fn variant(at: &Cursor<'_>, text: &str) -> Option<Value> {
    let known = at.variants();
    let near = suggest::nearest(text, known.iter().copied());
    let first_word = || suggest::related(text.split(['-', '_']).next()?, &known);
    near.or_else(|| suggest::related(text, &known)).or_else(first_word).map(Value::from)
}

/// Rewrites `exp(10ms)` as `{ exponential = { mean = "10ms" } }`.
fn call(at: &Cursor<'_>, text: &str) -> Option<Value> {
    let (name, arguments) = text.trim().strip_suffix(')')?.split_once('(')?;
    let name = name.trim().to_lowercase();
    let (name, _) = at.fields().find(|(known, _)| !name.is_empty() && known.starts_with(&name))?;
    let mut arguments =
        arguments.split(',').filter_map(|one| one.rsplit('=').next()).map(str::trim);
    let mut next = |at: &Cursor<'_>| match arguments.next() {
        Some(text) => adapted(at, &text.parse().unwrap_or_else(|_| text.into())),
        None => example(at),
    };
    let inner = at.key(name);
    let value = match inner.keyword("required").and_then(Value::as_array) {
        Some(keys) => {
            keys.iter().filter_map(Value::as_str).map(|key| (key, next(&inner.key(key)))).collect()
        }
        None => next(&inner),
    };
    Some(json!({ name: value }))
}

/// Removes the comparison from `< 500ms`.
fn bound(at: &Cursor<'_>, text: &str) -> Option<Value> {
    let limit = text.strip_prefix(['<', '>'])?.trim_start_matches(['=', ' ']);
    Some(limit.parse().unwrap_or_else(|_| limit.into())).filter(|limit| fits(at, limit))
}

/// Rewrites `150-300ms`, `["150ms", "300ms"]` or `{ min = "150ms", max = "300ms" }` as a range.
fn range(at: &Cursor<'_>, written: &Value) -> Option<Value> {
    examples(at).find(|example| example.contains("..") && SpanRange::parse(example).is_ok())?;
    let text = |value: &Value| value.as_str().map_or_else(|| format!("{value}ms"), str::to_owned);
    let (from, to) = match written {
        Value::Array(ends) if ends.len() == 2 => (text(&ends[0]), text(&ends[1])),
        Value::Object(ends) => (text(ends.get("min")?), text(ends.get("max")?)),
        _ => {
            let mut separators = ["..", "-", "–", " to ", ","].into_iter();
            let (from, to) =
                separators.find_map(|between| written.as_str()?.split_once(between))?;
            (from.trim().to_owned(), to.trim().to_owned())
        }
    };
    let unit = to.trim_start_matches(|letter: char| !letter.is_alphabetic());
    let range = format!("{from}{}..{to}", if Span::parse(&from).is_ok() { "" } else { unit });
    SpanRange::parse(&range).is_ok().then(|| range.into())
}
