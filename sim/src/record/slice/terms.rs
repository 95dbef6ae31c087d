//! Compares the texts of violations, events and messages by the identifiers that they share.

use std::collections::BTreeSet;

/// Words are compared by this many letters, so that `voted` matches `Vote`.
const STEM: usize = 4;

/// The word stems and values of a text, in order. A value is a token such as `7`, `k13` or `#b53a`.
pub(super) struct Terms(Vec<String>);

pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '#').filter(|token| !token.is_empty())
}

fn is_value(token: &str) -> bool {
    token.contains(|c: char| c.is_ascii_digit() || c == '#')
}

fn stem(word: &str) -> String {
    word.chars().take(STEM).map(|c| c.to_ascii_lowercase()).collect()
}

impl Terms {
    pub(super) fn of(text: &str) -> Terms {
        let term = |token: &str| if is_value(token) { token.to_owned() } else { stem(token) };
        Terms(tokens(text).map(term).collect())
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &String> {
        self.0.iter().filter(|term| is_value(term))
    }

    pub(super) fn mentions(&self, word: &str) -> bool {
        self.0.contains(&stem(word))
    }

    /// The first number after a word: 2 for `Committed` in `lacks committed entry 2`.
    pub(super) fn number_after(&self, word: &str) -> Option<u64> {
        let word = stem(word);
        self.0.iter().skip_while(|term| **term != word).find_map(|term| term.parse().ok())
    }

    pub(super) fn shared_values(&self, other: &Terms) -> BTreeSet<&String> {
        self.values().filter(|value| other.0.contains(value)).collect()
    }

    /// Counts shared terms. Values weigh more than words, and more again with the same label, as in
    /// `term 3` and `term=3`.
    pub(super) fn similarity(&self, other: &Terms) -> usize {
        let labelled = self.0.windows(2).filter(|pair| is_value(&pair[1]));
        let labelled = labelled.filter(|pair| other.0.windows(2).any(|theirs| theirs == *pair));
        let shared = self.0.iter().filter(|term| other.0.contains(term));
        shared.count() + 2 * (self.shared_values(other).len() + labelled.count())
    }
}
