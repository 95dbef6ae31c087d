//! Reads JSON fields in the spellings that exporters use: keys in camel or snake case, numbers as
//! strings, and IDs in hexadecimal or Base64.

use std::hash::{DefaultHasher, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rehearsal_experiments::text::shorten;
use serde_json::Value;

/// The known fields of an object. Keys are in lower case, without underscores.
#[derive(Default)]
pub(super) struct Fields(Vec<(&'static str, Value)>);

impl Fields {
    pub(super) fn insert(&mut self, key: &'static str, value: Value) {
        self.0.retain(|(other, _)| *other != key);
        self.0.push((key, value));
    }

    /// The field's value, or null.
    pub(super) fn get(&self, key: &str) -> &Value {
        self.0.iter().find(|(other, _)| *other == key).map_or(&Value::Null, |(_, value)| value)
    }
}

/// Like [`Fields::get`], for a nested object.
pub(super) fn member<'a>(object: &'a Value, key: &str) -> &'a Value {
    let matches = |other: &str| {
        other.bytes().filter(|byte| *byte != b'_').map(|b| b.to_ascii_lowercase()).eq(key.bytes())
    };
    let mut members = object.as_object().into_iter().flatten();
    members.find(|(other, _)| matches(other)).map_or(&Value::Null, |(_, value)| value)
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}

/// The entries of a map, or of a list of `key` and `value` pairs.
pub(super) fn tags(tags: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let pairs = items(tags).iter().filter_map(|tag| {
        let value = &tag["value"];
        // OTLP wraps each value in an object that names its type.
        let inner = value.as_object().and_then(|typed| typed.values().next());
        Some((tag["key"].as_str()?, inner.unwrap_or(value)))
    });
    pairs.chain(tags.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value)))
}

pub(super) fn number(value: &Value) -> Option<i128> {
    let round = |real: f64| real.is_finite().then(|| real.round() as i128);
    match value {
        Value::Number(number) => number.as_i128().or_else(|| round(number.as_f64()?)),
        Value::String(text) => text.parse().ok().or_else(|| round(text.parse().ok()?)),
        // The `Long` type of protobuf.js.
        Value::Object(_) => {
            let [high, low] = ["high", "low"].map(|half| value[half].as_i64().map(i128::from));
            Some(high? << 32 | low? & 0xffff_ffff)
        }
        _ => None,
    }
}

/// A time in nanoseconds, from a field that counts units of `nanos`.
pub(super) fn time(value: &Value, key: &str, nanos: i128) -> Result<Option<i128>, String> {
    let shown = || shorten(&value.to_string(), 40);
    match number(value).map(|count| count.saturating_mul(nanos)) {
        None if value.is_null() => Ok(None),
        None => Err(format!("`{key}` must be a number, but is {}", shown())),
        Some(time) if key != "duration" && time.unsigned_abs() > u128::from(u64::MAX) => {
            let unit = if nanos == 1 { "nanoseconds" } else { "microseconds" };
            Err(format!("`{key}` must be in {unit} since 1970, but is {}", shown()))
        }
        time => Ok(time),
    }
}

pub(super) fn id(value: &Value) -> Option<u128> {
    let digits = value.as_number().map(ToString::to_string);
    let text = digits.as_deref().or(text(value))?;
    let base64 = || {
        let bytes = STANDARD.decode(text).ok().filter(|bytes| matches!(bytes.len(), 8 | 16))?;
        Some(bytes.iter().fold(0, |id, byte| id << 8 | u128::from(*byte)))
    };
    let hex = u128::from_str_radix(text.trim_start_matches("0x"), 16).ok();
    hex.or_else(base64).or_else(|| {
        let mut hasher = DefaultHasher::new();
        hasher.write(text.as_bytes());
        Some(hasher.finish().into())
    })
}

pub(super) fn span_id(value: &Value) -> Option<u64> {
    id(value).map(|id| id as u64 ^ ((id >> 64) as u64).rotate_left(32))
}
