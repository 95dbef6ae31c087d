//! Replaces the values of settings that are not modelled with placeholders, because they can be
//! passwords. This happens before any other code reads a text, so no output can contain them.

use std::ops::Range;

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::catalog::Entry;
use serde_json::Value;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{FILES, KEYWORD, YAML, field, is_unmodelled, modelled, secret};
use crate::placeholder::{PLACEHOLDER, is_placeholder};
use crate::schema::{alternatives, of_config};
use crate::{matrix, suggest};

/// Redacts the scenario files and arguments of one command. Equal values get equal placeholders and
/// distinct values get distinct ones, so a matrix keeps its points. Not a stable API.
pub struct Redactor<'a> {
    catalog: &'a [Entry],
    values: Vec<String>,
    /// Whether to skip redaction, because the documents derive from one that is already redacted.
    is_disabled: bool,
}

impl std::fmt::Debug for Redactor<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Redactor").finish_non_exhaustive()
    }
}

impl<'a> Redactor<'a> {
    /// Creates a redactor for the settings of these protocols.
    pub fn new(catalog: &'a [Entry]) -> Self {
        Redactor { catalog, values: Vec::new(), is_disabled: false }
    }

    /// Creates a redactor that leaves documents unchanged, for text generated from a loaded
    /// scenario.
    pub(crate) fn disabled() -> Self {
        Redactor { is_disabled: true, ..Redactor::new(&[]) }
    }

    /// Redacts an arbitrary command-line argument if it looks like a secret setting, in case the
    /// user forgot `--set`.
    pub fn argument(&mut self, text: &str) -> String {
        if secret::value_start(text).is_some() { self.setting(text) } else { text.to_owned() }
    }

    /// Redacts `KEY=VALUE`, the argument of `--set`.
    pub fn setting(&mut self, text: &str) -> String {
        let text = &without_misplaced_secret(text);
        let Some((key, value)) = text.split_once('=') else { return text.to_owned() };
        format!("{key}={}", self.value(&path_of(key), value))
    }

    /// Redacts `KEY=A,B`, the argument of `--matrix`.
    pub fn axis(&mut self, text: &str) -> String {
        let text = &without_misplaced_secret(text);
        let Some((key, list)) = text.split_once('=') else { return text.to_owned() };
        let (path, mut values) = (path_of(key), Vec::new());
        for (from, to) in matrix::split_list(list) {
            let value = &list[from..to];
            match matrix::range::expand(value.trim()) {
                Some(Ok(range)) if self.is_hidden(&path) => {
                    values.extend(range.iter().map(|value| self.placeholder(value)));
                }
                _ => values.push(self.value(&path, value)),
            }
        }
        format!("{key}={}", values.join(","))
    }

    /// Redacts `KEY=FROM..TO` or `KEY=A,B`, the argument of `--vary`. A range becomes its two ends.
    pub fn range(&mut self, text: &str) -> String {
        match text.split_once('=') {
            Some((key, values)) if self.is_hidden(&path_of(key)) => {
                self.axis(&format!("{key}={}", values.replacen("..", ",", 1)))
            }
            _ => self.axis(text),
        }
    }

    /// Redacts a scenario, even one with syntax errors, and keeps its line numbers.
    pub(crate) fn document(&mut self, text: &str) -> String {
        if self.is_disabled {
            return text.to_owned();
        }
        let (table, errors) = DeTable::parse_recoverable(text);
        let mut spans = Vec::new();
        self.visit_table(table.get_ref(), &mut Vec::new(), &mut spans);
        let redacted = self.replace(text, spans, &errors);
        if errors.is_empty() { redacted } else { self.lines_with_errors(&redacted) }
    }

    /// Redacts secrets on lines with syntax errors. The parser may have dropped their values, and
    /// diagnostics will quote these lines.
    fn lines_with_errors(&mut self, text: &str) -> String {
        let (_, errors) = DeTable::parse_recoverable(text);
        let (mut redacted, mut start) = (String::new(), 0);
        for line in text.split_inclusive('\n') {
            let (content, range) = (line.trim_end(), start..=start + line.len());
            start += line.len();
            let mut spans = errors.iter().filter_map(toml::de::Error::span);
            let has_error = |_: &usize| spans.any(|span| range.contains(&span.start));
            let Some(at) = secret::value_start(content).filter(has_error) else {
                redacted += line;
                continue;
            };
            // Quote the placeholder only if the value was valid TOML, so that its syntax error is
            // still reported.
            let value = content[at..].trim();
            let quote = if DeValue::parse(value).is_ok() { "\"" } else { "" };
            let (name, end) = (self.placeholder(value), &line[content.len()..]);
            redacted += &format!("{} {quote}{name}{quote}{end}", &content[..at]);
        }
        redacted
    }

    fn value(&mut self, path: &[String], text: &str) -> String {
        let text_of_value = text.trim();
        if text_of_value.starts_with(['{', '[']) {
            let (value, errors) = DeValue::parse_recoverable(text_of_value);
            if errors.is_empty() || !self.is_hidden(path) {
                let mut spans = Vec::new();
                self.visit(&value, &mut path.to_vec(), &mut spans);
                let is_unchanged = spans.is_empty();
                let redacted = self.replace(text_of_value, spans, &errors);
                return if is_unchanged { text.to_owned() } else { redacted };
            }
        }
        if !text_of_value.is_empty() && self.is_hidden(path) {
            self.placeholder(text_of_value)
        } else {
            text.to_owned()
        }
    }

    fn visit_table(
        &self,
        table: &DeTable<'_>,
        path: &mut Vec<String>,
        spans: &mut Vec<Range<usize>>,
    ) {
        let depth = path.len();
        for (key, value) in table {
            path.extend(path_of(key.get_ref()));
            self.visit(value, path, spans);
            path.truncate(depth);
        }
    }

    fn visit(
        &self,
        value: &Spanned<DeValue<'_>>,
        path: &mut Vec<String>,
        spans: &mut Vec<Range<usize>>,
    ) {
        match value.get_ref() {
            DeValue::Table(table) => self.visit_table(table, path, spans),
            DeValue::Array(items) => items.iter().for_each(|item| self.visit(item, path, spans)),
            _ => spans.extend(self.is_hidden(path).then(|| value.span())),
        }
    }

    fn replace(
        &mut self,
        text: &str,
        mut spans: Vec<Range<usize>>,
        errors: &[toml::de::Error],
    ) -> String {
        spans.compact_sort_by_key(|span| span.start);
        let (mut redacted, mut copied) = (String::new(), 0);
        for Range { start, mut end } in spans {
            if start < copied || start == end {
                continue;
            }
            // After a syntax error, the value may extend to the end of its line.
            let line_end = text[end..].find('\n').map_or(text.len(), |length| end + length);
            let mut starts = errors.iter().filter_map(toml::de::Error::span).map(|span| span.start);
            if starts.any(|at| (start..=line_end).contains(&at)) {
                end = line_end;
            }
            let (value, name) = (&text[start..end], self.placeholder(&text[start..end]));
            redacted += &text[copied..start];
            redacted += &match value.matches('\n').count() {
                0 => format!("\"{name}\""),
                lines => format!("\"\"\"{name}\\{}\"\"\"", "\n".repeat(lines)),
            };
            copied = end;
        }
        redacted + &text[copied..]
    }

    fn placeholder(&mut self, value: &str) -> String {
        let value = value.trim_matches(['"', '\'', '\\', '\n']);
        if is_placeholder(value) {
            return value.to_owned();
        }
        let index = self.values.iter().position(|known| known == value).unwrap_or_else(|| {
            self.values.push(value.to_owned());
            self.values.len() - 1
        });
        format!("{PLACEHOLDER}{}", index + 1)
    }

    fn is_hidden(&self, path: &[String]) -> bool {
        match path {
            [first, rest @ ..] if first == "matrix" => self.is_hidden(rest),
            _ if path.iter().any(|part| part == ",") => {
                path.split(|part| part == ",").any(|key| self.is_hidden(key))
            }
            [first, _, rest @ ..] if first == "node" && !rest.is_empty() => self.is_hidden(rest),
            [first, key, rest @ ..] if first == "expect" && key == "where" => self.is_hidden(rest),
            [protocol, rest @ ..] => {
                let is_secret = secret::is_name(&path.join("."));
                let Some(entry) = Entry::find(self.catalog, protocol) else {
                    // A final name such as `keeps_secret` may be a user-defined role, region,
                    // invariant or metric, whose value is not a secret.
                    let last = &path[path.len() - 1];
                    let is_own_name = last != "password" && secret::is_name(last);
                    let is_client_secret = path.ends_with(&["client".into(), "secret".into()]);
                    return is_secret && (!is_own_name || is_client_secret || rest.is_empty());
                };
                let root = of_config(entry);
                is_hidden_in(&root, &root, rest) || is_secret && !is_declared(&root, &root, rest)
            }
            [] => false,
        }
    }
}

/// Cuts off a secret that follows its name after a colon or a space instead of `=`.
fn without_misplaced_secret(text: &str) -> String {
    let key = text.split('=').next().unwrap_or_default().trim_end();
    let mut separators = key.match_indices([':', ' ']).map(|(at, _)| at);
    match separators.find(|at| secret::is_name(&key[..*at])) {
        Some(at) => format!("{}...", &key[..=at]),
        None => text.to_owned(),
    }
}

/// Whether a protocol reads the value at this path.
fn is_declared(root: &Value, schema: &Value, path: &[String]) -> bool {
    let Some((key, rest)) = path.split_first() else { return *schema != false };
    let constraints = ["properties", "$ref", "oneOf", "anyOf"];
    let is_free_form = *schema != false
        && schema.get("type").is_none_or(|kind| kind == "object")
        && constraints.iter().all(|name| schema.get(name).is_none());
    is_free_form
        || alternatives(root, schema).into_iter().any(|schema| {
            if schema[KEYWORD].is_string() {
                return field(&path.join("."), schema).is_some();
            }
            let inner = schema["properties"].get(key).or(schema.get("additionalProperties"));
            inner.is_some_and(|inner| is_declared(root, inner, rest))
                || schema.get("items").is_some_and(|items| is_declared(root, items, path))
        })
}

/// The parts of a dotted key, without list indexes and quotes. A comma, which separates the keys of
/// one matrix axis, is a part too.
fn path_of(key: &str) -> Vec<String> {
    let name = |part: &str| {
        part.split('[').next().unwrap_or_default().trim_matches([' ', '"', '\'']).to_owned()
    };
    key.replace(',', ".,.").split('.').map(name).collect()
}

fn is_hidden_in(root: &Value, schema: &Value, path: &[String]) -> bool {
    let Some((key, rest)) = path.split_first() else { return false };
    alternatives(root, schema).into_iter().any(|schema| {
        if schema[KEYWORD].is_string() {
            let is_modelled = |length: usize| field(&path[..length].join("."), schema).is_some();
            let name = path.join(".");
            // A misspelled modelled setting stays visible, because its error quotes the line.
            let is_misspelled = || suggest::nearest(&name, modelled(schema)).is_some();
            // The keys inside a modelled setting whose value is a table also stay visible.
            return key != FILES
                && key != YAML
                && !is_modelled(path.len())
                && (is_unmodelled(&name, schema)
                    || !((1..path.len()).any(is_modelled) || is_misspelled()));
        }
        let inner = schema["properties"].get(key).or(schema.get("additionalProperties"));
        inner.is_some_and(|inner| is_hidden_in(root, inner, rest))
            || schema.get("items").is_some_and(|items| is_hidden_in(root, items, path))
    })
}
