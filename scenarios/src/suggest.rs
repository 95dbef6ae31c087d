//! "Did you mean" suggestions for misspelled names.

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::vocabulary::is_same_name;

/// The maximum number of names in a list.
pub(crate) const MAX_LISTED: usize = 24;
/// The maximum number of names in a suggestion.
const MAX_SUGGESTED: usize = 8;

/// Words that do not show that two names are related.
const FILLERS: [&str; 10] = ["at", "most", "max", "min", "to", "on", "for", "per", "no", "after"];

/// Returns the candidate that `word` is most likely a misspelling of, if any is close enough.
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let plain = normalize(word);
    candidates
        .into_iter()
        .filter(|candidate| *candidate != word)
        .map(|candidate| (strsim::damerau_levenshtein(&plain, &normalize(candidate)), candidate))
        .filter(|(distance, candidate)| *distance <= tolerance(&plain, candidate))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// The candidates that `name` may be a part or a misspelling of, best first. Not a stable API.
#[doc(hidden)]
pub fn similar<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let (plain, candidates) = (normalize(name), Vec::from_iter(candidates));
    let mut found = candidates.clone();
    found.retain(|candidate| plain.len() > 1 && normalize(candidate).contains(&plain));
    found.compact_sort_by(|a, b| a.len().cmp(&b.len()));
    let typo = nearest(name, candidates.iter().copied()).filter(|near| !found.contains(near));
    found.extend(typo);
    if !found.is_empty() {
        return found;
    }
    // Fall back to the candidates that share the most words with `name`, if that is more than half
    // of its words.
    let shared = |candidate: &str| {
        let has = |word: &&str| {
            words(candidate).any(|other| other.starts_with(*word))
                || nearest(word, words(candidate)).is_some()
        };
        words(name).filter(has).count()
    };
    let best = candidates.iter().map(|candidate| shared(candidate)).max().unwrap_or(0);
    let is_close = 2 * best > words(name).count();
    candidates.into_iter().filter(|candidate| is_close && shared(candidate) == best).collect()
}

/// The candidate that shares the most words with `name`, such as `heartbeat` for
/// `heartbeat_interval`. All words of one must occur in the other, or at least two of them.
pub(crate) fn related<'a>(name: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let is_stem = |a: &str, b: &str| a == b || a.len() > 3 && b.starts_with(a);
    let significant = |text| words(text).filter(|word| !FILLERS.contains(word));
    let score = |candidate: &&'a str| {
        let has = |a: &&str| words(candidate).any(|b| is_stem(a, b) || is_stem(b, a));
        let shared = significant(name).filter(has).count();
        let length = significant(candidate).count();
        let needed = length.min(significant(name).count()).clamp(1, 2);
        (shared >= needed).then_some(((std::cmp::Reverse(shared), length), *candidate))
    };
    candidates.iter().filter_map(score).min_by_key(|(score, _)| *score).map(|(_, found)| found)
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(['-', '_', '/', ' ']).filter(|word| !word.is_empty()).take(16)
}

/// Formats `did you mean "a" or "b"?`, or returns `None` if `names` is empty. Not a stable API.
#[doc(hidden)]
pub fn did_you_mean(names: &[&str], quote: char) -> Option<String> {
    let quoted = names.iter().take(MAX_SUGGESTED).map(|name| format!("{quote}{name}{quote}"));
    let mut quoted: Vec<String> = quoted.collect();
    let last = match names.len().saturating_sub(MAX_SUGGESTED) {
        0 => quoted.pop()?,
        more => format!("{more} more"),
    };
    let or = if quoted.is_empty() { "" } else { " or " };
    Some(format!("did you mean {}{or}{last}?", quoted.join(", ")))
}

/// Returns the largest edit distance that counts as a typo. It is zero if the digits differ,
/// because `n9` is not a misspelling of `n1`.
fn tolerance(word: &str, candidate: &str) -> usize {
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    if digits(word) != digits(candidate) {
        return 0;
    }
    match word.chars().count().max(candidate.chars().count()) {
        0..=2 => 0,
        3..=5 => 1,
        6..=8 => 2,
        _ => 3,
    }
}

/// Lowercases `word` and removes separators, so that comparisons ignore both.
fn normalize(word: &str) -> String {
    word.chars()
        .take(64)
        .filter(|c| !matches!(c, '-' | '_' | ' '))
        .flat_map(char::to_lowercase)
        .collect()
}

/// Formats names as an English list with each name in backticks. A long list is truncated.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    list_up_to(names, MAX_LISTED)
}

pub(crate) fn list_up_to<'a>(names: impl IntoIterator<Item = &'a str>, limit: usize) -> String {
    let mut quoted: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
    if quoted.len() > limit {
        let more = quoted.len() - limit;
        quoted.truncate(limit);
        return format!("{} and {more} more", quoted.join(", "));
    }
    match quoted.pop() {
        None => "none".to_owned(),
        Some(last) if quoted.is_empty() => last,
        Some(last) => format!("{} and {last}", quoted.join(", ")),
    }
}

/// The protocol that an unknown name most likely means.
pub(crate) fn protocol<'c>(name: &str, catalog: &'c [Entry]) -> Option<&'c Entry> {
    let name = name.to_lowercase();
    let has_keyword = |entry: &&Entry| {
        entry.is_named(&name)
            || entry.vocabulary().keywords.iter().any(|word| is_same_name(word, &name))
    };
    catalog.iter().find(has_keyword).or_else(|| {
        let names = Vec::from_iter(catalog.iter().map(|entry| entry.name));
        let near = nearest(&name, names.iter().copied());
        Entry::find(catalog, near.or_else(|| related(&name, &names))?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typos_match_but_other_numbers_do_not() {
        let names = ["n1", "n2", "client1", "leader", "servers"];
        assert_eq!(nearest("laeder", names), Some("leader"));
        assert_eq!(nearest("client-1", names), Some("client1"));
        assert_eq!(nearest("N2", names), Some("n2"));
        assert_eq!(nearest("server", names), Some("servers"));
        assert_eq!(nearest("n9", names), None);
        assert_eq!(nearest("quorum", names), None);
    }

    #[test]
    fn parts_and_misspelt_parts_are_found() {
        let names = ["old-vote-counted", "older-term-counted", "bug:E4"];
        for name in ["older-term", "OLDER_TERM", "older-trem", "term-older", "older-term-lost"] {
            assert_eq!(similar(name, names), ["older-term-counted"], "{name}");
        }
        assert_eq!(similar("e4", names), ["bug:E4"]);
        assert_eq!(
            did_you_mean(&similar("counted", names), '`').unwrap(),
            "did you mean `old-vote-counted` or `older-term-counted`?"
        );
        for name in ["", "-", "quorum", "lost-term"] {
            assert_eq!(did_you_mean(&similar(name, names), '`'), None, "{name}");
        }
    }

    #[test]
    fn lists_read_like_sentences() {
        assert_eq!(list([]), "none");
        assert_eq!(list(["a"]), "`a`");
        assert_eq!(list(["a", "b", "c"]), "`a`, `b` and `c`");
    }
}
