//! Compares a protocol's events, messages and operations by the fields that they share.

use std::collections::BTreeSet;

use super::Row;

/// The names and values in a formatted event, message or operation, in order. A value is a token such
/// as `7`, `k13` or `#b53a`.
pub(super) struct Terms(pub(super) Vec<String>);

pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '#').filter(|token| !token.is_empty())
}

pub(super) fn is_value(token: &str) -> bool {
    token.contains(|c: char| c.is_ascii_digit() || c == '#')
}

/// The name of an event's variant.
pub(super) fn event_kind(event: &Row<'_>) -> String {
    tokens(&event.text()).next().unwrap_or_default().to_owned()
}

impl Terms {
    pub(super) fn of(text: &str) -> Terms {
        Terms(tokens(text).map(str::to_owned).collect())
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &String> {
        self.0.iter().filter(|term| is_value(term))
    }

    pub(super) fn shared_values(&self, other: &Terms) -> BTreeSet<&String> {
        self.values().filter(|value| other.0.contains(value)).collect()
    }

    /// Counts shared values, and again those with the same label, as in `term=3` and `term: 3`.
    pub(super) fn value_similarity(&self, other: &Terms) -> usize {
        let labelled = self.0.windows(2).filter(|pair| is_value(&pair[1]));
        let labelled = labelled.filter(|pair| other.0.windows(2).any(|theirs| theirs == *pair));
        self.shared_values(other).len() + labelled.count()
    }

    /// Counts shared terms. Values weigh more than names.
    pub(super) fn similarity(&self, other: &Terms) -> usize {
        let shared = self.0.iter().filter(|term| other.0.contains(term));
        shared.count() + 2 * self.value_similarity(other)
    }
}
