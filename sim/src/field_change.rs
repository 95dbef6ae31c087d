//! The changes to a node's view, and their packed form in a trace.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A change that a step made to one field of a node's view.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldChange {
    /// The field's name.
    pub field: String,
    /// The old value, or `None` if the field was added.
    pub from: Option<String>,
    /// The new value, or `None` if the field was removed.
    pub to: Option<String>,
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FieldChange { field, from, to } = self;
        match (from, to) {
            (None, to) => write!(f, "{field}: {}", to.as_deref().unwrap_or("-")),
            (Some(from), to) => write!(f, "{field}: {from} -> {}", to.as_deref().unwrap_or("-")),
        }
    }
}

impl FieldChange {
    /// Appends a change to a row's payload, as one line with the tab-separated name, new value and
    /// old value.
    pub(crate) fn pack(packed: &mut String, field: &str, from: Option<&str>, to: Option<&str>) {
        fn push(packed: &mut String, text: &str) {
            if text.bytes().any(|byte| byte <= b'\n') {
                packed.push_str(&text.replace(['\t', '\n'], " "));
            } else {
                packed.push_str(text);
            }
        }
        if !packed.is_empty() {
            packed.push('\n');
        }
        push(packed, field);
        packed.push('\t');
        if let Some(to) = to {
            packed.push('=');
            push(packed, to);
        }
        if let Some(from) = from {
            packed.push_str("\t=");
            push(packed, from);
        }
    }

    pub(crate) fn unpack(line: &str) -> FieldChange {
        let mut parts = line.split('\t');
        let field = parts.next().unwrap_or_default().to_owned();
        let mut value = || parts.next()?.strip_prefix('=').map(str::to_owned);
        let (to, from) = (value(), value());
        FieldChange { field, from, to }
    }
}
