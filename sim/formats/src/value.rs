//! The format-independent values of a history, and their serialization as EDN and JSON.

use std::fmt::Write as _;

use rehearsal_core::sort::CompactSort;

use super::{Format, number};

/// An argument, result, key or error in a history. It can represent any EDN or JSON value.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    /// `nil`, `null` or a missing field.
    #[default]
    Nil,
    /// `true` or `false`.
    Bool(bool),
    /// An integer that fits into 64 bits.
    Int(i64),
    /// Any other number, such as a decimal, a ratio or a big integer, kept as text.
    Decimal(String),
    /// A string.
    Text(String),
    /// A keyword or symbol, without its colon.
    Word(String),
    /// A list, vector or JSON array.
    List(Vec<Value>),
    /// A set, with its elements in ascending order.
    Set(Vec<Value>),
    /// A map, as a list of key-value pairs.
    Map(Vec<(Value, Value)>),
}

impl Value {
    /// Looks up `name` in a map, as either a keyword or a string key. Returns `None` for other
    /// values.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Value> {
        let Value::Map(pairs) = self else { return None };
        pairs.iter().find(|(key, _)| key.name() == Some(name)).map(|(_, value)| value)
    }

    /// The text of a string, keyword or symbol.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match self {
            Value::Text(text) | Value::Word(text) => Some(text.strip_prefix(':').unwrap_or(text)),
            _ => None,
        }
    }

    /// The elements of a list or set.
    #[must_use]
    pub fn items(&self) -> Option<&[Value]> {
        match self {
            Value::List(items) | Value::Set(items) => Some(items),
            _ => None,
        }
    }

    /// Whether the value is [`Value::Nil`].
    #[must_use]
    pub fn is_nil(&self) -> bool {
        *self == Value::Nil
    }

    /// Returns the value if it is a non-negative integer.
    #[must_use]
    pub fn number(&self) -> Option<u64> {
        match self {
            Value::Int(number) => u64::try_from(*number).ok(),
            _ => None,
        }
    }

    /// Canonicalizes the value, so that equal content compares equal: sorts maps and sets, and
    /// normalizes decimals. JSON has only one number type, so in JSON formats `1.0` becomes `1`.
    pub(super) fn normalize(&mut self, format: Format) {
        match self {
            Value::Decimal(text) => {
                let Some(text) = number::normalize_decimal(text) else { return };
                let whole = text.strip_suffix(".0").filter(|_| format.is_json());
                *self = whole.and_then(number::parse).unwrap_or(Value::Decimal(text));
            }
            Value::List(items) => items.iter_mut().for_each(|item| item.normalize(format)),
            Value::Set(items) => {
                for item in items.iter_mut() {
                    item.normalize(format);
                }
                items.compact_sort();
                items.dedup();
            }
            Value::Map(pairs) => {
                for (key, value) in pairs.iter_mut() {
                    key.normalize(format);
                    value.normalize(format);
                }
                pairs.compact_sort_by(|a, b| a.0.cmp(&b.0));
            }
            _ => {}
        }
    }

    /// Serializes the value as one line of EDN.
    #[must_use]
    pub fn edn(&self) -> String {
        let mut text = String::new();
        self.write_edn(&mut text);
        text
    }

    fn write_edn(&self, out: &mut String) {
        match self {
            Value::Nil => out.push_str("nil"),
            Value::Decimal(name) if is_non_finite(name) => out.extend(["##", name]),
            Value::Word(word) => {
                out.push(':');
                out.push_str(word);
            }
            Value::List(items) => {
                out.push('[');
                separated(out, items, ' ', Value::write_edn);
                out.push(']');
            }
            Value::Set(items) => {
                out.push_str("#{");
                separated(out, items, ' ', Value::write_edn);
                out.push('}');
            }
            Value::Map(pairs) => {
                out.push('{');
                for (number, (key, value)) in pairs.iter().enumerate() {
                    out.push_str(if number == 0 { "" } else { ", " });
                    key.write_edn(out);
                    out.push(' ');
                    value.write_edn(out);
                }
                out.push('}');
            }
            plain => plain.write_scalar(out),
        }
    }

    /// Serializes the value as one line of JSON. Sets become arrays, and map keys become strings.
    #[must_use]
    pub fn json(&self) -> String {
        let mut text = String::new();
        self.write_json(&mut text);
        text
    }

    fn write_json(&self, out: &mut String) {
        match self {
            Value::Nil => out.push_str("null"),
            Value::Decimal(text) if is_non_finite(text) || text.contains('/') => quote(out, text),
            Value::Word(word) => quote(out, word),
            Value::List(items) | Value::Set(items) => {
                out.push('[');
                separated(out, items, ',', Value::write_json);
                out.push(']');
            }
            Value::Map(pairs) => {
                out.push('{');
                for (number, (key, value)) in pairs.iter().enumerate() {
                    out.push_str(if number == 0 { "" } else { "," });
                    match key.name() {
                        Some(name) => quote(out, name),
                        None => quote(out, &key.edn()),
                    }
                    out.push(':');
                    value.write_json(out);
                }
                out.push('}');
            }
            plain => plain.write_scalar(out),
        }
    }

    /// Writes a scalar whose syntax is the same in EDN and JSON.
    fn write_scalar(&self, out: &mut String) {
        match self {
            Value::Bool(flag) => write!(out, "{flag}").expect("writing to a String cannot fail"),
            Value::Int(number) => write!(out, "{number}").expect("writing to a String cannot fail"),
            Value::Decimal(digits) => out.push_str(digits),
            Value::Text(text) => quote(out, text),
            _ => unreachable!("the callers handle all other variants"),
        }
    }
}

fn is_non_finite(decimal: &str) -> bool {
    matches!(decimal, "Inf" | "-Inf" | "NaN")
}

fn separated(out: &mut String, items: &[Value], between: char, write: fn(&Value, &mut String)) {
    for (number, item) in items.iter().enumerate() {
        if number > 0 {
            out.push(between);
        }
        write(item, out);
    }
}

/// Writes a quoted string, using only escapes that are valid in both EDN and JSON.
fn quote(out: &mut String, text: &str) {
    out.push('"');
    for character in text.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            '\r' => out.push_str("\\r"),
            control if control.is_control() && (control as u32) < 0x1_0000 => {
                write!(out, "\\u{:04x}", control as u32).expect("writing to a String cannot fail");
            }
            other => out.push(other),
        }
    }
    out.push('"');
}
