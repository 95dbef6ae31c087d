//! Turns deserialization errors into diagnostics with hints.

use rehearsal_core::quantity::split_range;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::parse::{NameKind, Problem, parse};
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::{Span, SpanRange};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::data_units::Size;
use crate::path::{Path, Step};
use crate::report::{Finding, Subject};
use crate::tree::{Data, Tree};
use crate::values::Rate;
use crate::{language, placeholder, suggest};

const NEGATIVE: &str =
    "a duration cannot be negative; to disable a timeout, make it longer than the run";

/// Builds the diagnostic for the value at path `at`. `message` is the text of a [`Problem`], and
/// `known` lists valid keys of the same table that are parsed separately.
pub(crate) fn deserialize_error(tree: &Tree, at: &Path, message: &str, known: &[&str]) -> Finding {
    let problem = Problem::from_message(message);
    let mut candidates: Vec<&str> = problem.known_names().iter().map(String::as_str).collect();
    match &problem {
        Problem::Unknown { kind: NameKind::Variant, name, .. } => {
            unknown_variant(tree, at, name, &candidates).about(Subject::Value(at.clone()))
        }
        Problem::Unknown { name, .. } => {
            let table = match at.split_last() {
                Some((parent, Step::Key(last))) if last == name => parent,
                _ => at.clone(),
            };
            candidates.extend(known);
            if candidates.contains(&language::INLINE) {
                candidates.push(language::FILE);
            }
            unknown_key(tree, &table, name, &candidates)
        }
        Problem::MissingKey(key) => missing_key(tree, at, key),
        Problem::Mismatch { expected, .. } => {
            wrong_value(tree, at, expected).unreadable().about(Subject::Value(at.clone()))
        }
        _ => parser_error(tree, at, message).unreadable().about(Subject::Value(at.clone())),
    }
}

/// Whether `expected`, the text of a [`Problem::Mismatch`], describes the type `T`.
fn describes<T: DeserializeOwned>(expected: &str) -> bool {
    let problem = parse::<T>(&Value::Null).err().map(|error| error.problem);
    matches!(problem, Some(Problem::Mismatch { expected: own, .. }) if own == expected)
}

fn is_duration(expected: &str) -> bool {
    let types = [
        describes::<Span>,
        describes::<SpanRange>,
        describes::<Distribution>,
        describes::<Offset>,
        describes::<Skew<Offset>>,
    ];
    types.iter().any(|describes| describes(expected))
}

/// The error for an unknown key, with a spelling suggestion or the table that the key belongs in.
pub(crate) fn unknown_key(tree: &Tree, table: &Path, key: &str, candidates: &[&str]) -> Finding {
    let label = table_label(table);
    let here = if table.0.is_empty() { format!("at {label}") } else { format!("in {label}") };
    let mut names: Vec<&str> = Vec::new();
    for name in candidates {
        if !names.contains(name) {
            names.push(name);
        }
    }
    let near = suggest::nearest(key, names.iter().copied());
    let finding =
        Finding::error(tree.key_site(&table.key(key)), format!("unknown key `{key}` {here}"));
    let accepted = names.iter().map(|name| (*name).to_owned()).collect();
    let finding = finding.about(Subject::Key(table.key(key), accepted));
    let finding = match (near, language::table_for_key(key)) {
        (Some(near), _) => finding.help(format!("did you mean `{near}`?")),
        (None, Some("")) if !table.0.is_empty() => {
            finding.help(format!("`{key}` is a top-level key: move it above the first [table]"))
        }
        (None, Some(home)) if table.0.is_empty() => {
            finding.help(format!("`{key}` belongs in {home}"))
        }
        _ => finding,
    };
    let value = tree.at(&table.key(key)).and_then(Tree::as_str);
    let finding =
        finding.help_if(value.filter(|value| placeholder::is_placeholder(value)).map(|name| {
            format!(
                "`{name}` stands for your value, which is not printed because it could be a secret"
            )
        }));
    match names.as_slice() {
        [] => finding.help(format!("{label} has no keys")),
        names => finding.help(format!("{label} accepts {}", suggest::list(names.iter().copied()))),
    }
}

fn missing_key(tree: &Tree, table: &Path, key: &str) -> Finding {
    let here = table_label(table);
    let finding = Finding::error(tree.site(table), format!("{here} is missing the key `{key}`"));
    match language::example_of(table, key) {
        Some(example) => finding.help(format!("add {example}")),
        None => finding,
    }
}

fn unknown_variant(tree: &Tree, at: &Path, word: &str, candidates: &[&str]) -> Finding {
    let near = suggest::nearest(word, candidates.iter().copied());
    Finding::error(tree.site(at), format!("invalid value \"{word}\" for {}", last_key(at)))
        .help_if(near.map(|near| format!("did you mean \"{near}\"?")))
        .help(format!("valid values: {}", suggest::list(candidates.iter().copied())))
}

pub(crate) fn wrong_value(tree: &Tree, at: &Path, expected: &str) -> Finding {
    let Some(value) = tree.at(at) else {
        return Finding::error(tree.site(at), format!("expected {}", describe_type(expected)));
    };
    let found = describe(value);
    let number = value.to_json().as_f64();
    let limits = [("u16", u16::MAX.into()), ("u32", u32::MAX.into()), ("u64", u64::MAX)];
    let wanted = match limits.into_iter().find(|(name, _)| *name == expected) {
        Some((_, max)) if number > Some(max as f64) => format!("an integer from 0 to {max}"),
        _ if expected == "i32" && number.is_some_and(|n| n.abs() > i32::MAX.into()) => {
            format!("an integer from {} to {}", i32::MIN, i32::MAX)
        }
        _ => describe_type(expected),
    };
    Finding::error(value.site.clone(), format!("expected {wanted}, found {found}"))
        .help_if(hint(at, value, expected))
}

/// Converts a value parser's error into a finding. A trailing hint (see `split_hint`) becomes the
/// help text.
fn parser_error(tree: &Tree, at: &Path, message: &str) -> Finding {
    let (what, help) = split_hint(message);
    let value = tree.at(at);
    let text = value.and_then(Tree::as_str);
    let is_negative = |text: &str| {
        text.trim().strip_prefix('-').is_some_and(|rest| Span::parse(rest).is_ok())
            && Span::parse(text).is_err_and(|own| own == message)
    };
    let help = if text.is_some_and(is_negative) { Some(NEGATIVE) } else { help };
    let help = help.or(text.is_some_and(is_reversed_range).then_some("swap the bounds"));
    // A clock drift such as "5%" must not get the hint for probabilities. Its error already names
    // the right unit.
    let is_drift = text.is_some_and(|text| Drift::parse(text).is_err_and(|own| own == message));
    // If the key itself is unsupported, a hint about its value would be misleading.
    let blames_key = message.starts_with(&last_key(at));
    Finding::error(tree.site(at), what)
        .help_if(help.map(str::to_owned))
        .help_if(value.filter(|_| !is_drift && !blames_key).and_then(percentage_hint))
}

fn is_reversed_range(text: &str) -> bool {
    let Ok(Some((from, to))) = split_range(text) else { return false };
    let amount = |text| {
        let size = || Size::parse(text).map(|size| size.0.into());
        let span = Span::parse(text).map(|span| i128::from(span.0));
        let signed = span.or_else(|_| Offset::parse(text).map(|offset| offset.0.into()));
        signed.or_else(|_| Drift::parse(text).map(|drift| drift.0.into())).or_else(|_| size()).ok()
    };
    amount(from).zip(amount(to)).is_some_and(|(from, to)| from > to)
}

/// Splits a message of the form `problem: hint`. This only affects the layout; a message in any
/// other form is returned whole.
pub(crate) fn split_hint(message: &str) -> (&str, Option<&str>) {
    const HINT_PREFIXES: [&str; 10] =
        ["write", "name", "remove", "raise", "lower", "use", "make", "exchange", "swap", "add a"];
    for separator in [": ", "; "] {
        if let Some((what, hint)) = message.rsplit_once(separator)
            && HINT_PREFIXES.iter().any(|verb| hint.starts_with(verb))
        {
            return (what, Some(hint));
        }
    }
    // The hint for a duration contains a second colon, before its list of units.
    match message.split_once(": write ") {
        Some((what, _)) => (what, Some(&message[what.len() + 2..])),
        None => (message, None),
    }
}

/// Translates serde's name for an expected type into TOML terms.
fn describe_type(expected: &str) -> String {
    match expected {
        "a boolean" => "`true` or `false`".into(),
        "u8" => "an integer from 0 to 255".into(),
        "u16" | "u32" | "u64" | "usize" => "a non-negative integer".into(),
        "a nonzero u32" => "a positive integer".into(),
        "i8" | "i16" | "i32" | "i64" => "an integer".into(),
        "f32" | "f64" => "a number".into(),
        "a map" => "a table".into(),
        "a sequence" => "a list".into(),
        "a string" | "string or map" => "a string".into(),
        _ if expected.starts_with("struct ") => "a table".into(),
        _ => expected.to_owned(),
    }
}

/// Describes a value for an error message, such as `the string "5s"` or `a list`.
pub(crate) fn describe(tree: &Tree) -> String {
    match &tree.data {
        Data::List(_) => "a list".into(),
        Data::Table(_) => "a table".into(),
        Data::Scalar(Value::String(text)) => format!("the string {text:?}"),
        Data::Scalar(Value::Bool(flag)) => format!("`{flag}`"),
        Data::Scalar(number) => format!("the number {number}"),
    }
}

fn hint(at: &Path, value: &Tree, expected: &str) -> Option<String> {
    let key = last_key(at);
    match &value.data {
        _ if key == "`partition`" => {
            Some("write each group as a list: [[\"n1\", \"n2\"], [\"n3\"]]".into())
        }
        _ if describes::<bool>(expected) && at.0.first() == Some(&Step::Key("expect".into())) => {
            Some(format!("write {} = true", key.trim_matches('`')))
        }
        Data::Scalar(Value::Number(n))
            if describes::<Drift>(expected) || describes::<Skew<Drift>>(expected) =>
        {
            Some(format!("write parts per million, like \"{n}ppm\""))
        }
        Data::Scalar(Value::Number(n)) if is_duration(expected) && n.as_f64() < Some(0.0) => {
            Some(NEGATIVE.into())
        }
        Data::Scalar(Value::Number(n)) if is_duration(expected) => {
            Some(format!("write a number and a unit, like \"{n}ms\" or \"{n}s\""))
        }
        Data::Scalar(Value::Number(n)) if describes::<Rate>(expected) => {
            Some(format!("write a number and a unit, like \"{n}/s\""))
        }
        Data::Scalar(Value::Number(n)) if describes::<String>(expected) => {
            Some(format!("put it in quotes: \"{n}\""))
        }
        Data::Scalar(Value::String(text)) => {
            let text = text.trim();
            let number = text.parse::<f64>().is_ok() && !is_duration(expected);
            if number || matches!(text, "true" | "false") {
                return Some(format!("write {text} without quotes"));
            }
            percentage_hint(value)
        }
        Data::Table(_) if describes::<Vec<String>>(expected) => {
            let key = key.trim_matches('`');
            Some(format!("write a list: `{key} = [ ... ]`, or `[[{key}]]` for a table in a list"))
        }
        _ => None,
    }
}

/// Suggests the equivalent fraction for a value that looks like a percentage: a string that ends in
/// `%`, or a number above 1.
fn percentage_hint(value: &Tree) -> Option<String> {
    let Data::Scalar(scalar) = &value.data else { return None };
    let percent = match scalar {
        Value::String(text) => text.trim().strip_suffix('%')?.trim().parse::<f64>().ok()?,
        Value::Number(number) => number.as_f64().filter(|n| *n > 1.0)?,
        _ => return None,
    };
    let share = format!("{:.12}", percent / 100.0);
    let share = share.trim_end_matches('0').trim_end_matches('.');
    (0.0..=100.0).contains(&percent).then(|| format!("for {percent} percent, write {share}"))
}

fn last_key(at: &Path) -> String {
    let key = at.0.iter().rev().find_map(|step| match step {
        Step::Key(key) => Some(key.as_str()),
        Step::Index(_) => None,
    });
    format!("`{}`", key.unwrap_or("this"))
}

/// Formats a table's name for an error message: `[network]`, `[[fault]]` or `the top level`.
pub(crate) fn table_label(table: &Path) -> String {
    let keys: Vec<&str> = table
        .0
        .iter()
        .filter_map(|step| match step {
            Step::Key(key) => Some(key.as_str()),
            Step::Index(_) => None,
        })
        .collect();
    match (keys.as_slice(), table.0.last()) {
        ([], _) => "the top level".to_owned(),
        (["fault" | "expect", .., inner], Some(Step::Key(_))) => format!("`{inner}`"),
        (keys, Some(Step::Index(_))) => format!("[[{}]]", keys.join(".")),
        (keys, _) => format!("[{}]", keys.join(".")),
    }
}
