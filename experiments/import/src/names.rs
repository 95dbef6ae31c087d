//! Service and operation names, which are the only text that is copied from traces.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::shorten;
use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;
use toml_writer::{ToTomlKey, ToTomlValue, TomlKeyBuilder, TomlStringBuilder};

use crate::requests::Traces;

const MAX_LENGTH: usize = 80;
/// The protocol accepts 500 services, one of which may be needed to route between entry points.
const MAX_SERVICES: usize = 499;

/// An index into [`Names`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Name(u32);

impl Name {
    /// The empty name.
    pub(crate) const NONE: Name = Name(0);
}

/// Stores each distinct name once.
pub(crate) struct Names {
    texts: Vec<Rc<str>>,
    indexes: HashMap<Rc<str>, Name>,
}

impl Names {
    pub(crate) fn new() -> Names {
        let mut names = Names { texts: Vec::new(), indexes: HashMap::new() };
        names.add("");
        names
    }

    /// Adds a name as one short line, without characters that control a terminal or text direction.
    pub(crate) fn add(&mut self, text: &str) -> Name {
        if let Some(name) = self.indexes.get(text) {
            return *name;
        }
        let is_control = |c: char| {
            c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
        };
        let text: Rc<str> = abbreviate(text.replace(is_control, " ").trim()).into();
        *self.indexes.entry(text.clone()).or_insert_with(|| {
            self.texts.push(text);
            Name(self.texts.len() as u32 - 1)
        })
    }

    pub(crate) fn text(&self, name: Name) -> &str {
        &self.texts[name.0 as usize]
    }
}

/// Shortens a long name. A checksum keeps it distinct from others that begin alike.
fn abbreviate(text: &str) -> String {
    if text.chars().count() <= MAX_LENGTH {
        return text.to_owned();
    }
    format!("{} {:08x}", shorten(text, MAX_LENGTH - 9), crc32fast::hash(text.as_bytes()))
}

pub(crate) fn toml_string(text: &str) -> String {
    TomlStringBuilder::new(text).as_basic().to_toml_value()
}

pub(crate) fn toml_key(text: &str) -> String {
    let key = TomlKeyBuilder::new(text);
    key.as_unquoted().unwrap_or_else(|| key.as_basic()).to_toml_key()
}

/// Gives each service a distinct name that the scenario language accepts.
pub(crate) fn identifiers(
    traces: &Traces,
    names: &Names,
    catalog: &[Entry],
) -> Result<BTreeMap<Name, String>, Failure> {
    let mut services = BTreeSet::new();
    for request in &traces.requests {
        let text = names.text(request.service);
        // A name that is already valid has the first claim to its spelling.
        services.insert((text.contains(|c| !is_allowed(c)), text, request.service));
    }
    if services.len() > MAX_SERVICES {
        return Err(Failure::new(
            format!("the traces name {} services; the limit is {MAX_SERVICES}", services.len()),
            "export the traces of fewer entry points",
        ));
    }
    let mut chosen = BTreeMap::new();
    for (_, text, service) in services {
        let words: Vec<&str> = text.split(|c| !is_allowed(c)).filter(|w| !w.is_empty()).collect();
        let prefix = if words.concat().starts_with(char::is_alphabetic) { "" } else { "service-" };
        let base = format!("{prefix}{}", words.join("-"));
        let is_free = |name: &String| !is_taken(name, &chosen) && !is_reserved(name, catalog);
        let numbered = (2..=2 * MAX_SERVICES).map(|n| format!("{base}-{n}-service"));
        let mut candidates = [base.clone(), format!("{base}-service")].into_iter().chain(numbered);
        let name = candidates.find(is_free).unwrap_or_else(|| base.clone());
        chosen.insert(service, name);
    }
    Ok(chosen)
}

fn is_allowed(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '-'
}

/// Whether `name` is in use, or could be confused with a replica: `web2` is a replica of `web`.
pub(crate) fn is_taken(name: &str, chosen: &BTreeMap<Name, String>) -> bool {
    let is_replica = |node: &str, service: &str| {
        let number = node.strip_prefix(service).and_then(|rest| {
            let has_separator = service.ends_with(|c: char| c.is_ascii_digit());
            if has_separator { rest.strip_prefix('_') } else { Some(rest) }
        });
        number.is_some_and(|number| number.parse::<u32>().is_ok())
    };
    chosen.values().any(|other| other == name || is_replica(name, other) || is_replica(other, name))
}

/// Whether the scenario language has another use for `name`, as it has for `leader` and `clients`.
fn is_reserved(name: &str, catalog: &[Entry]) -> bool {
    let key = toml_key(name);
    let text = format!("protocol = \"services\"\nduration = \"1s\"\n[services.graph.{key}]\n");
    load_text(text.as_bytes(), &Request::of("name"), catalog).is_err()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_that_differ_at_the_end_stay_distinct() {
        let mut names = Names::new();
        let [a, b, again] = ["a", "b", "a"].map(|end| names.add(&("é".repeat(100) + end)));
        assert!(a != b && a == again);
        assert!(names.text(a).chars().count() <= MAX_LENGTH);
    }
}
