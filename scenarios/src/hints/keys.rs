//! Finds the key that an unknown key most likely means.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::vocabulary::is_same_name;
use serde_json::Value;

use super::{guesses, values};
use crate::language::{FATAL_KINDS, FAULT_KINDS, SECTIONS};
use crate::path::{Path, Step};
use crate::schema_cursor::Schemas;
use crate::tree::Tree;
use crate::{suggest, toml_text};

pub(super) enum Suggestion {
    /// The value belongs at this path.
    Key(Path),
    /// A hint that needs more than another key.
    Text(String),
}

pub(super) struct KeyFinder<'a> {
    pub(super) tree: &'a Tree,
    pub(super) entry: &'a Entry,
    pub(super) schemas: &'a Schemas,
}

impl KeyFinder<'_> {
    /// Suggests a replacement for `key` in `table`, which accepts the keys `accepted`.
    pub(super) fn suggest(
        &self,
        table: &Path,
        key: &str,
        accepted: &[String],
    ) -> Option<Suggestion> {
        let at = self.schemas.at(table);
        let mut names = Vec::from_iter(accepted.iter().map(String::as_str));
        let aliases = Vec::from_iter(at.fields().filter_map(|(name, alias)| Some((name, alias?))));
        names.extend(aliases.iter().map(|(_, alias)| alias));
        if at.keys() == ["expect"] {
            names.extend(self.entry.vocabulary().properties.iter().map(|(_, alias)| alias));
        }
        let here = |name: &str| {
            table.key(aliases.iter().find(|(_, alias)| *alias == name).map_or(name, |pair| pair.0))
        };
        let value = self.tree.at(&table.key(key))?.to_json();
        if key == "duration" && self.tree.get(key).is_none() {
            // The error already asks to move it to the top.
            return None;
        }
        let settings = || {
            let is_settings = guesses::SETTINGS.contains(&key)
                || suggest::protocol(key, std::slice::from_ref(self.entry)).is_some();
            (table.0.is_empty() && value.is_object() && is_settings)
                .then(|| Path::of(self.entry.name))
        };
        let related = || {
            let is_suited = |name: &&str| {
                let (path, at) = (here(name), self.schemas.at(&here(name)));
                self.tree.at(&path).is_none()
                    && (value.is_object() || !table.0.is_empty() || at.has_type("string"))
                    && values::converted(&at, &value).is_some()
            };
            suggest::related(key, &Vec::from_iter(names.iter().copied().filter(is_suited)))
                .map(here)
        };
        let by_name = || {
            let near = suggest::nearest(key, names.iter().copied()).map(here);
            let fits = |path: &Path| {
                value.is_object() || values::converted(&self.schemas.at(path), &value).is_some()
            };
            let found = near.clone().filter(fits).or_else(|| self.elsewhere(table, key));
            found.or_else(settings).or_else(related).or(near)
        };
        let known = self.derived(table, key).or_else(|| self.listed(table, key));
        known
            .or_else(|| by_name().map(Suggestion::Key))
            .or_else(|| self.example(table, key, &value))
    }

    /// Shows the syntax for something that has no key of its own.
    fn example(&self, table: &Path, key: &str, value: &Value) -> Option<Suggestion> {
        let at = self.schemas.at(table);
        Some(Suggestion::Text(match at.keys()[..] {
            ["expect"] if key.ends_with("_within") => {
                return Some(Suggestion::Key(table.key("recovered_within")));
            }
            ["expect"] if guesses::PROPERTY.contains(&key) => {
                format!(
                    "the property is the key: write `{} = true`",
                    toml_text::key(value.as_str()?)
                )
            }
            ["expect"] if !value.is_boolean() => {
                let is_minimum = key.ends_with("_at_least") || key.starts_with("min_");
                let mut metrics = self.entry.metrics.to_vec();
                let is_time =
                    |name: &str| name.split('_').any(|word| ["ns", "us", "ms"].contains(&word));
                metrics.retain(|name| value.is_number() || is_time(name));
                let metric = suggest::related(key.trim_end_matches("_at_least"), &metrics)?;
                let (bound, value) =
                    (if is_minimum { "min" } else { "max" }, toml_text::value(value));
                format!("did you mean `metric.{metric} = {{ {bound} = {value} }}`?")
            }
            ["fault"] => {
                let (kind, target) = key.rsplit_once('_').filter(|_| *value == true)?;
                let kind = FAULT_KINDS.into_iter().find(|known| *known == kind)?;
                let value = values::converted(&at.key(kind), &target.into())?;
                format!("did you mean `{kind} = {}`?", toml_text::value(&value))
            }
            ["fault", "latency"] => {
                "write `latency = \"50ms\"`, and `to = \"n1\"` to limit it to one receiver"
                    .to_owned()
            }
            _ => {
                let mut forms = at.forms.iter().map(|form| &form["examples"][0]);
                let form = forms.find(|example| example.get("exponential").is_some())?;
                format!("the key names the distribution, as in `{}`", toml_text::value(form))
            }
        }))
    }

    /// The suggestions that depend on the protocol's roles and operations, or on other keys.
    fn derived(&self, table: &Path, key: &str) -> Option<Suggestion> {
        let (written, roles) = (self.tree.at(table)?, (self.entry.roles)());
        let is_count = written.get(key)?.to_json().is_u64();
        let count = |plural| Suggestion::Key(Path::of("cluster").key(plural));
        let at = self.schemas.at(table);
        match at.keys()[..] {
            ["fault"] => self.in_fault(table, key),
            _ if guesses::INTERVAL.contains(&key)
                && at.fields().any(|(name, _)| name == "interval") =>
            {
                Some(Suggestion::Key(table.key("interval")))
            }
            ["workload", "mix"] => {
                let (_, name) = guesses::OPERATIONS.iter().find(|(guess, _)| *guess == key)?;
                self.entry.operations.contains(name).then(|| Suggestion::Key(table.key(name)))
            }
            ["workload"] if guesses::MIX.contains(&key) && self.entry.operations.len() > 1 => {
                let mix = Value::from_iter(self.entry.operations.iter().map(|name| (*name, 1)));
                let mix = toml_text::value(&mix);
                Some(Suggestion::Text(format!("give each operation a weight: `mix = {mix}`")))
            }
            [] | [_] if is_count && roles.iter().any(|role| role.plural == key) => Some(count(key)),
            [] | [_] if is_count && key == "clients" => {
                Some(count(roles.iter().find(|role| role.takes_calls)?.plural))
            }
            [section] if section != "cluster" && section != self.entry.name => None,
            [] | [_] if is_count && guesses::NODE_COUNT.contains(&key) => {
                Some(count(roles.first()?.plural))
            }
            _ => None,
        }
    }

    fn in_fault(&self, table: &Path, key: &str) -> Option<Suggestion> {
        let fault = self.tree.at(table)?;
        let value = |keys: &[&str]| keys.iter().find_map(|key| fault.get(key));
        let named = value(&guesses::FAULT_TYPE).and_then(Tree::as_str);
        let kind = named.and_then(|name| suggest::related(name, &FAULT_KINDS));
        let kind = kind.or_else(|| FAULT_KINDS.into_iter().find(|kind| fault.get(kind).is_some()));
        if guesses::FAULT_DURATION.contains(&key) {
            let is_fatal = kind.is_some_and(|kind| FATAL_KINDS.contains(&kind));
            return Some(Suggestion::Key(table.key(if is_fatal {
                "restart_after"
            } else {
                "for"
            })));
        }
        if !guesses::is_part_of_typed_fault(key) {
            return None;
        }
        let kind = kind.unwrap_or(FAULT_KINDS[0]);
        let target = value(&guesses::FAULT_TARGET).map_or("n1".into(), Tree::to_json);
        let value = values::adapted(&self.schemas.at(&table.key(kind)), &target);
        let (value, target) = (toml_text::value(&value), toml_text::value(&target));
        Some(Suggestion::Text(
            match value.contains(&target) || guesses::FAULT_TYPE.contains(&key) {
                true => format!("the type of a fault is its key: write `{kind} = {value}`"),
                false if kind == "partition" => format!("write `{kind} = {value}`"),
                false => {
                    format!("to limit a network fault to some receivers, write `to = {target}`")
                }
            },
        ))
    }

    /// Looks the key up in the protocol's hints, and then in the common ones.
    fn listed(&self, table: &Path, key: &str) -> Option<Suggestion> {
        let at = self.schemas.at(table);
        let qualified = format!("{}.{key}", at.keys().first().unwrap_or(&""));
        let find = |hints: &[(&str, &'static str)]| {
            let is_key = |guess| is_same_name(guess, key) || is_same_name(guess, &qualified);
            Some(hints.iter().find(|(keys, _)| keys.split(' ').any(is_key))?.1)
        };
        let own = find(self.entry.vocabulary().hints);
        let hint = own.or_else(|| find(guesses::HINTS))?;
        let Some(path) = Path::parse(hint) else { return Some(Suggestion::Text(hint.to_owned())) };
        Some(Suggestion::Key(match hint.split_once('.') {
            Some((section @ ("fault" | "expect"), name)) => {
                (at.keys() == [section]).then(|| table.key(name))?
            }
            Some((section, _)) if SECTIONS.contains(&section) => path,
            _ if own.is_some() => Path::of(self.entry.name).join(&path),
            _ => path,
        }))
    }

    /// Finds a key of this name in another table. Keys in lists and for single nodes stay there.
    fn elsewhere(&self, table: &Path, key: &str) -> Option<Path> {
        if table.0.iter().any(|step| matches!(step, Step::Index(_)))
            || Path::of("node").is_prefix_of(table)
        {
            return None;
        }
        let own = Path::of(self.entry.name);
        let settings = self.schemas.at(&own);
        let nested = settings.fields().map(|(name, _)| own.key(name));
        let nested = nested.filter(|path| values::is_plain_table(&self.schemas.at(path)));
        let sections = ["workload", "network", "disk", "clock", "processor"].map(Path::of);
        let mut homes = [own.clone()].into_iter().chain(nested).chain(sections);
        homes.find_map(|home| {
            let at = self.schemas.at(&home);
            let (name, _) =
                at.fields().find(|(name, alias)| *name == key || *alias == Some(key))?;
            (home != *table).then(|| home.key(name))
        })
    }
}
