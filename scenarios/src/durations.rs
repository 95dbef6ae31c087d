//! Accepts durations such as `"3s"` where a setting or metric is a plain number of time units.
//!
//! A protocol declares the unit of such a setting with the schema keyword [`KEYWORD`], and a metric
//! has the unit in its name. This module converts the duration to a number in that unit. Likewise,
//! a setting with the unit [`BYTES`] accepts a size such as `"128m"`.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::metrics::{TIME_UNITS, time_unit};
use rehearsal_sim::time::Span;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Value, json};

use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::schema::alternatives;
use crate::tree::{Data, Tree};

/// The schema keyword that gives the unit of an integer setting, such as `ms`.
pub(crate) const KEYWORD: &str = "x-unit";
/// The unit of settings in bytes. Their values may end in one of Hadoop's binary prefixes, as in
/// `128m`.
pub(crate) const BYTES: &str = "B";
/// The schema keyword for a setting that treats an invalid value as unset. Such a value causes a
/// warning instead of an error.
const LENIENT: &str = "x-lenient";

/// Parses `text` as a duration if it looks like one: it starts with a number and ends with a
/// letter.
fn parse_if_duration(text: &str) -> Option<Result<Span, String>> {
    let text = text.trim();
    let is_attempt = text.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && text.ends_with(char::is_alphabetic);
    is_attempt.then(|| Span::parse(text))
}

/// Converts a duration to a whole number of `unit`s, and checks it against the bounds in `schema`.
fn count(span: Span, unit: &str, schema: &Value) -> Result<u64, String> {
    let step = Span::parse(&format!("1{unit}"))?;
    if !span.0.is_multiple_of(step.0) {
        return Err(format!("it must be a multiple of 1{unit}"));
    }
    bounded(span.0 / step.0, unit, schema)
}

fn bounded(count: u64, unit: &str, schema: &Value) -> Result<u64, String> {
    let min = schema["minimum"].as_u64().unwrap_or(0);
    let max = schema["maximum"].as_u64().unwrap_or(i64::MAX.unsigned_abs());
    match count {
        count if count < min => Err(format!("it must be at least {min}{unit}")),
        count if count > max => Err(format!("it must be at most {max}{unit}")),
        count => Ok(count),
    }
}

/// Parses a size such as `128m` into bytes.
fn bytes(text: &str) -> Result<u64, String> {
    let text = text.trim().to_ascii_lowercase();
    let prefixed = |(power, prefix)| Some((power, text.strip_suffix(prefix)?));
    let (power, digits) = (1..).zip("kmgtpe".chars()).find_map(prefixed).unwrap_or((0, &text));
    let invalid = "write a whole number of bytes, which may end in k, m, g, t, p or e";
    digits
        .parse::<u64>()
        .map_err(|_| invalid)?
        .checked_mul(1 << (10 * power))
        .ok_or("it is too large".into())
}

/// Returns a copy of the protocol table at `path` with its durations converted to numbers. An
/// invalid duration is reported and omitted.
pub(crate) fn in_settings(
    table: &Tree,
    entry: &Entry,
    path: &Path,
    findings: &mut Vec<Finding>,
) -> Tree {
    let (root, mut table) = (crate::schema::of_config(entry), table.clone());
    convert(&mut table, &root, &root, path, findings);
    table
}

/// Converts the durations in `tree` recursively. Returns `false` if `tree` itself is invalid and
/// must be removed.
fn convert(
    tree: &mut Tree,
    root: &Value,
    schema: &Value,
    path: &Path,
    findings: &mut Vec<Finding>,
) -> bool {
    if let Data::Scalar(_) = tree.data {
        let Some(unit) = schema[KEYWORD].as_str() else { return true };
        let number = match unit {
            BYTES => tree.as_str().map(|text| bounded(bytes(text)?, unit, schema)),
            _ => tree.as_str().and_then(parse_if_duration).map(|span| count(span?, unit, schema)),
        };
        match number {
            Some(Ok(number)) => tree.data = Data::Scalar(number.into()),
            Some(Err(cause)) => {
                let is_ignored = schema[LENIENT] == true;
                findings
                    .push(diagnose::invalid_duration(tree, path, &cause, is_ignored).unreadable());
                return false;
            }
            None => {}
        }
        return true;
    }
    for schema in alternatives(root, schema) {
        match &mut tree.data {
            Data::Table(table) => table.retain(|key, value| {
                let inner =
                    schema["properties"].get(key).unwrap_or(&schema["additionalProperties"]);
                convert(value, root, inner, &path.key(key), findings)
            }),
            Data::List(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    convert(item, root, &schema["items"], &path.item(index), findings);
                }
            }
            Data::Scalar(_) => {}
        }
    }
    true
}

/// Converts a duration to the unit of `metric`. Returns `None` if `text` does not look like a
/// duration.
#[doc(hidden)]
pub fn metric_bound(metric: &str, text: &str) -> Option<Result<u64, String>> {
    let span = parse_if_duration(text)?;
    Some(match time_unit(metric) {
        Some(unit) => span.and_then(|span| count(span, unit, &Value::Null)),
        None => Err(format!("`{metric}` is not a duration, so its bounds have no unit")),
    })
}

/// Converts the durations in an expectation's metric bounds to numbers. `table` is the expectation
/// at `path`, as JSON. Returns `None` if a bound is invalid.
pub(crate) fn in_bounds(ctx: &mut LoadContext<'_>, path: &Path, table: &mut Value) -> Option<()> {
    let (path, mut valid) = (path.key("metric"), Some(()));
    for (name, bounds) in ctx.tree.at(&path).and_then(Tree::table).into_iter().flatten() {
        for side in ["min", "max"] {
            let Some(tree) = bounds.get(side) else { continue };
            let Some(number) = tree.as_str().and_then(|text| metric_bound(name, text)) else {
                continue;
            };
            match number {
                Ok(number) => table["metric"][name][side] = number.into(),
                Err(cause) => {
                    let at = path.key(name).key(side);
                    ctx.report(diagnose::invalid_duration(tree, &at, &cause, false));
                    valid = None;
                }
            }
        }
    }
    valid
}

/// Extends the scenario's JSON Schema to accept duration strings for these settings and metrics.
pub(crate) fn widen_schema(root: &mut Value) {
    let pattern = Span::json_schema(&mut SchemaGenerator::default()).to_value()["pattern"].take();
    widen_settings(root, &pattern);
    let mut bounds = root["$defs"]["Bounds"].clone();
    for side in ["min", "max"] {
        widen(&mut bounds["properties"][side], &pattern);
    }
    let names = format!("_({})(_|$)", TIME_UNITS.join("|"));
    root["properties"]["expect"]["items"]["properties"]["metric"]["patternProperties"] =
        json!({ names: bounds });
}

fn widen_settings(schema: &mut Value, pattern: &Value) {
    match schema {
        _ if schema[KEYWORD] == BYTES => widen(schema, &json!(r"^\s*\d+[kmgtpeKMGTPE]?\s*$")),
        _ if schema[KEYWORD].is_string() => widen(schema, pattern),
        Value::Object(table) => table.values_mut().for_each(|one| widen_settings(one, pattern)),
        Value::Array(items) => items.iter_mut().for_each(|one| widen_settings(one, pattern)),
        _ => {}
    }
}

fn widen(integer: &mut Value, pattern: &Value) {
    integer["type"] = json!(["integer", "string"]);
    integer["pattern"] = pattern.clone();
}
