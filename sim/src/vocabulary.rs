//! The standard names of a protocol's items. Not a stable API.
//!
//! A released name cannot change, because JSON output, scripts and stored results contain it. A
//! protocol declares the standard name beside it, which scenarios accept and reports show. Settings
//! declare theirs with the schema keyword `x-alias`.

/// Pairs of a released name and its standard name.
pub type Aliases = &'static [(&'static str, &'static str)];

/// See [`Protocol::VOCABULARY`](crate::protocol::Protocol::VOCABULARY).
#[derive(Clone, Copy, Debug)]
pub struct Vocabulary {
    /// Roles, in both the singular and the plural.
    pub roles: Aliases,
    /// Invariants.
    pub properties: Aliases,
    /// Message kinds.
    pub messages: Aliases,
    /// Timer kinds.
    pub timers: Aliases,
    /// Planted bugs.
    pub bugs: Aliases,
    /// The stage's legend: a substring that marks a notation, and its explanation.
    pub notation: &'static [(&'static str, &'static str)],
    /// Unknown protocol names for which an error suggests this protocol.
    pub keywords: &'static [&'static str],
    /// Hints for unknown keys: the keys, separated by spaces, and either the path of the key to
    /// suggest or a sentence. A key that is written as `section.key` matches only in that section.
    pub hints: &'static [(&'static str, &'static str)],
}

impl Vocabulary {
    /// The empty vocabulary.
    pub const NONE: Vocabulary = Vocabulary {
        roles: &[],
        properties: &[],
        messages: &[],
        timers: &[],
        bugs: &[],
        notation: &[],
        keywords: &[],
        hints: &[],
    };
}

/// The standard name of an item, if it differs from the released one.
pub fn alias(aliases: Aliases, released: &str) -> Option<&'static str> {
    aliases.iter().find(|(name, _)| *name == released).map(|(_, alias)| *alias)
}

/// Replaces the released names of properties in a text for people.
pub fn labelled(properties: Aliases, text: &str) -> String {
    properties.iter().fold(text.to_owned(), |text, (name, label)| text.replace(name, label))
}

/// Whether two names are equal, with `-` and `_` as the same character.
pub fn is_same_name(a: &str, b: &str) -> bool {
    a.len() == b.len() && a.split(['-', '_']).eq(b.split(['-', '_']))
}
