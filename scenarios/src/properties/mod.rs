//! Handles tables whose keys are a real product's dotted setting names, such as Kafka's
//! `min.insync.replicas`.
//!
//! A protocol marks such a table with the schema keyword [`KEYWORD`]. The table may name
//! `.properties` files. Those often hold passwords, so only the values of modelled settings are
//! kept.

#[cfg(feature = "full")]
mod file;
mod former;
mod listing;
mod redact;
mod secret;
#[cfg(feature = "full")]
mod yaml;

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::simulation::Digest;
use serde_json::{Value, json};

pub use self::redact::Redactor;
use crate::files::{self, Origin};
use crate::path::Path;
use crate::report::Finding;
use crate::schema::alternatives;
use crate::source::{Site, Sources};
use crate::text::{self, MAX_SOURCE_BYTES};
use crate::tree::{Data, Tree};
use crate::{diagnose, suggest};

/// The schema keyword that lists the product's settings that are not modelled. A trailing `*`
/// matches any suffix.
pub(crate) const KEYWORD: &str = "x-properties";
/// The schema keyword that lists the aliases of a setting, from highest to lowest precedence.
const NAMES: &str = "x-names";
/// The schema keyword that lists the unmodelled settings that can change the real product's
/// results.
const AFFECTS_RESULTS: &str = "x-affects-results";
/// The schema keyword that maps unmodelled settings to the protocol's equivalent keys.
const INSTEAD: &str = "x-instead";
/// The schema keyword for an integer setting that accepts a fraction, as some clients do, and
/// rounds it up.
const ROUNDED: &str = "x-rounded";
/// The schema keyword that gives the unit of a duration that properties files write as a plain
/// number.
const BARE_UNIT: &str = "x-bare-unit";
/// The schema keyword for a setting whose unquoted value must not be parsed as a float, because
/// version 4.10 is not 4.1.
const VERBATIM: &str = "x-verbatim";
/// The scenario key that names `.properties` files.
const FILES: &str = "properties";
/// The scenario key that names YAML files. They are read before `.properties` files.
const YAML: &str = "yaml";
/// The value of a YAML mapping without keys.
const EMPTY_MAPPING: &str = "{}";

type Table = BTreeMap<String, Tree>;

/// Rewrites tables of product settings into flat tables that serde can read: it loads their files,
/// joins nested keys and resolves aliases.
pub(crate) struct Expander<'a> {
    /// The source index and origin of the scenario file, followed by those of the files that it
    /// extends.
    pub(crate) texts: &'a [(usize, Origin)],
    pub(crate) sources: &'a mut Sources,
    pub(crate) fingerprint: &'a mut Digest,
    pub(crate) findings: &'a mut Vec<Finding>,
}

impl Expander<'_> {
    /// Expands the protocol tables of a scenario, or of one node's overrides.
    pub(crate) fn expand(&mut self, tree: &mut Tree, path: &Path, catalog: &[Entry]) {
        for (key, value) in tree.table_mut().into_iter().flatten() {
            if let Some(entry) = catalog.iter().find(|entry| entry.name == key) {
                let root = crate::schema::of_config(entry);
                self.visit(value, &root, &root, &path.key(key));
            } else if key == "node" {
                for (name, node) in value.table_mut().into_iter().flatten() {
                    self.expand(node, &path.key(key).key(name), catalog);
                }
            }
        }
    }

    fn visit(&mut self, tree: &mut Tree, root: &Value, schema: &Value, path: &Path) {
        if let Data::Scalar(value) = &mut tree.data {
            if value.is_f64() && schema[VERBATIM] == true {
                let text = self.sources.text(tree.site.source).get(tree.site.span());
                if let Some(text) = text.filter(|text| text.parse().ok() == value.as_f64()) {
                    *value = text.into();
                }
            }
            return;
        }
        for schema in alternatives(root, schema) {
            match &mut tree.data {
                Data::Table(table) if schema[KEYWORD].is_string() => {
                    self.settings(table, schema, path);
                }
                Data::Table(table) => {
                    self.rename_former(table, schema);
                    for (key, value) in table {
                        let inner = schema["properties"]
                            .get(key)
                            .unwrap_or(&schema["additionalProperties"]);
                        self.visit(value, root, inner, &path.key(key));
                    }
                }
                Data::List(items) => {
                    for (index, item) in items.iter_mut().enumerate() {
                        self.visit(item, root, &schema["items"], &path.item(index));
                    }
                }
                Data::Scalar(_) => {}
            }
        }
    }

    fn settings(&mut self, table: &mut Table, schema: &Value, path: &Path) {
        let files = [(YAML, table.remove(YAML)), (FILES, table.remove(FILES))];
        let (mut written, mut ignored) = (Table::new(), BTreeSet::new());
        for (key, value) in std::mem::take(table) {
            self.flatten(key, value, schema, &mut written);
        }
        for (key, files) in &files {
            for file in files.iter().flat_map(|it| it.list().unwrap_or(std::slice::from_ref(it))) {
                if let Err(finding) = self.load(key, file, schema, table, &mut ignored) {
                    self.findings.push(finding);
                }
            }
        }
        self.warn_of_overruled_aliases(&written, schema);
        for (name, value) in without_aliases(written, schema) {
            if is_unmodelled(&name, schema) {
                ignored.insert(name);
            } else {
                table.insert(name, value);
            }
        }
        self.report_ignored(ignored, schema, path);
    }

    /// Warns about unmodelled settings: separately for each that can change the results, and once
    /// for all others.
    fn report_ignored(&mut self, ignored: BTreeSet<String>, schema: &Value, path: &Path) {
        let (serious, ignored): (Vec<_>, Vec<_>) =
            ignored.into_iter().partition(|name| is_listed(name, &schema[AFFECTS_RESULTS]));
        for name in serious {
            let finding = Finding::warning_without_site(format!(
                "results can differ from the real system: `{name}` in `{path}` is not modelled"
            ));
            self.findings.push(match schema[INSTEAD][&name].as_str() {
                Some(key) => finding.help(format!("set the protocol's `{key}` instead")),
                None => finding,
            });
        }
        if !ignored.is_empty() {
            let names = ignored.join(", ");
            self.findings.push(Finding::warning_without_site(format!(
                "these `{path}` settings are not modelled and have no effect: {names}"
            )));
        }
    }

    /// Joins nested tables into dotted keys, because TOML, `--set` and matrix axes parse `a.b = 1`
    /// as nested tables.
    fn flatten(&self, name: String, mut value: Tree, schema: &Value, flat: &mut Table) {
        if let Data::Table(table) = &mut value.data {
            let is_known = |prefix: &str| modelled(schema).any(|known| known.starts_with(prefix));
            let is_value =
                schema["properties"].get(&name).is_some() && !is_known(&format!("{name}."));
            if !is_value && !table.is_empty() {
                for (key, inner) in std::mem::take(table) {
                    self.flatten(format!("{name}.{key}"), inner, schema, flat);
                }
                return;
            }
        }
        // Nested keys sort first, so a matrix axis overrides a quoted key of the same file.
        if flat.get(&name).is_none_or(|present| self.precedence(&value) < self.precedence(present))
        {
            flat.insert(name, value);
        }
    }

    /// Returns the precedence of a value's source. Lower wins: the command line (`None`) overrides
    /// the scenario, which overrides its base files.
    fn precedence(&self, tree: &Tree) -> Option<usize> {
        self.texts.iter().position(|(source, _)| *source == tree.site.source)
    }

    /// Adds a file's modelled settings to `table`, and the names of the others to `ignored`.
    fn load(
        &mut self,
        key: &str,
        file: &Tree,
        schema: &Value,
        table: &mut Table,
        ignored: &mut BTreeSet<String>,
    ) -> Result<(), Finding> {
        let site = &file.site;
        let name = file.as_str().ok_or_else(|| {
            Finding::error(
                site.clone(),
                format!("`{key}` must be a file name or a list of file names"),
            )
        })?;
        let (_, origin) =
            self.texts.iter().find(|(source, _)| *source == site.source).unwrap_or(&self.texts[0]);
        let found = files::open_relative(origin, name, site, MAX_SOURCE_BYTES)?;
        let unreadable = |cause: String| diagnose::unreadable(Some(site.clone()), name, &cause);
        let text =
            text::decode_lossy(&found.bytes).map_err(|error| unreadable(error.to_string()))?;
        if key == FILES && is_nested_yaml(name, &text) {
            let message = format!("`{name}` is nested YAML, which `{FILES}` does not read");
            let help = format!("write `{YAML} = \"{name}\"`");
            self.findings.push(Finding::warning(site.clone(), message).help(help));
        }
        let properties = parse(key, &text).map_err(|Malformed { cause, help }| {
            Finding::error(site.clone(), format!("cannot read `{name}`: {cause}")).help(help)
        })?;
        if properties.is_empty() {
            self.findings.push(Finding::warning(site.clone(), format!("`{name}` has no settings")));
        }
        self.fingerprint.text(&listing::canonical(&properties, schema));
        let (text, ranges) = listing::quoted(&properties, schema);
        // Matrix points share one source, so that their findings are reported once.
        let known = self
            .sources
            .0
            .iter()
            .position(|source| source.name == found.shown && source.text == text);
        let source = known.unwrap_or_else(|| self.sources.add(found.shown, text));
        let sites = ranges.into_iter().map(|pair| pair.map(|range| Site::new(source, range)));
        let properties = Vec::from_iter(properties.into_iter().zip(sites));
        table.extend(self.select(properties, (name, key == YAML), schema, ignored));
        Ok(())
    }

    /// Returns the modelled settings among a file's `properties`, each of which comes with the
    /// locations of its key and value. The others are reported or added to `ignored`.
    fn select(
        &mut self,
        properties: Vec<(Property, [Site; 2])>,
        (file, is_yaml): (&str, bool),
        schema: &Value,
        ignored: &mut BTreeSet<String>,
    ) -> Table {
        let (mut loaded, mut above, mut follows_secret) = (Table::new(), String::new(), false);
        for (property, [key, site]) in properties {
            let section = property.name.rsplit_once('.').map_or("", |(section, _)| section);
            let is_wrapped = (follows_secret || is_yaml && secret::is_name(section))
                && field(&property.name, schema).is_none()
                && !is_unmodelled(&property.name, schema);
            follows_secret =
                is_wrapped || (secret::is_name(&property.name) && property.value.is_empty());
            let label = label(&property, is_wrapped, is_yaml, file, schema);
            let Property { name, value, .. } = property;
            let above = std::mem::replace(&mut above, name.clone());
            let is_mapping = is_yaml && value == EMPTY_MAPPING;
            if let Some(field) = field(&name, schema) {
                if is_yaml && value.is_empty() {
                    self.findings.push(without_value(Finding::error, key, &name));
                } else if is_mapping {
                    loaded.insert(name, Tree { data: Data::Table(Table::new()), site, key });
                } else if let Some(value) = self.value(&name, value, field, &site) {
                    loaded.insert(name, Tree { data: Data::Scalar(value), site, key });
                }
            } else if is_yaml && !is_wrapped && (value.is_empty() || is_mapping) {
                self.findings.push(without_value(Finding::warning, key, &name));
            } else if !is_unmodelled(&name, schema)
                && let Some(meant) = suggest::nearest(&name, modelled(schema))
            {
                self.findings.push(
                    Finding::error(key, format!("unknown setting `{name}`"))
                        .help(format!("did you mean `{meant}`?")),
                );
            } else if let Some(meant) = misindented(&name, &above, schema).filter(|_| is_yaml) {
                self.findings.push(
                    Finding::warning(key, format!("`{name}` is not modelled and has no effect"))
                        .help(format!("did you mean `{meant}`? Check the indentation")),
                );
            } else {
                ignored.insert(label);
            }
        }
        without_aliases(loaded, schema)
    }

    /// Warns if a setting has no effect because an alias with higher precedence is set in the same
    /// file or in one that it overrides.
    fn warn_of_overruled_aliases(&mut self, table: &Table, schema: &Value) {
        for field in schema["properties"].as_object().into_iter().flat_map(|all| all.values()) {
            let mut written = names(field).filter_map(|name| Some((name, table.get(name)?)));
            let Some((first, winner)) = written.next() else { continue };
            for (name, value) in written {
                if self.precedence(value) > self.precedence(winner) {
                    continue;
                }
                let message = format!("`{name}` has no effect, because `{first}` is also set");
                self.findings
                    .push(Finding::warning(value.key.clone(), message).help("remove one of them"));
            }
        }
    }

    /// Parses the value of a modelled setting in a file. Returns `None` if it has an unresolved
    /// `${...}` variable.
    fn value(&mut self, name: &str, text: String, field: &Value, site: &Site) -> Option<Value> {
        // An optional string is an identifier, for which any text is valid. An invalid value of an
        // `x-lenient` setting is reported elsewhere.
        let takes_any = field["type"] == json!(["string", "null"]) && field["enum"].is_null()
            || field["x-lenient"] == true;
        if !takes_any && text.split_once("${").is_some_and(|(_, rest)| rest.contains('}')) {
            let message = format!(
                "results can differ from the real system: the variable in `{name}` is not resolved, so the setting is ignored"
            );
            let help = "set the value in the scenario or with `--set`";
            self.findings.push(Finding::warning(site.clone(), message).help(help));
            return None;
        }
        if let Some(unit) = field[BARE_UNIT].as_str().filter(|_| text.parse::<u64>().is_ok()) {
            return Some(format!("{text}{unit}").into());
        }
        if field[ROUNDED] == true
            && let Some((whole, is_exact)) = rounded_up(&text)
        {
            if !is_exact {
                let message = format!("`{name}` is rounded up to {whole}");
                self.findings.push(Finding::warning(site.clone(), message));
            }
            return Some(whole.into());
        }
        Some(typed(text, field))
    }
}

fn without_value(finding: fn(Site, String) -> Finding, key: Site, name: &str) -> Finding {
    finding(key, format!("`{name}` has no value"))
        .help("give it a value, indent its settings below it, or remove it")
}

/// Rounds a decimal number up. Also returns whether it was already an integer.
fn rounded_up(text: &str) -> Option<(u64, bool)> {
    let (whole, fraction) = text.split_once('.')?;
    let is_exact = fraction.parse::<u64>().ok()? == 0;
    Some((whole.parse::<u64>().ok()?.checked_add((!is_exact).into())?, is_exact))
}

/// A zero-based line and column.
#[derive(Clone, Copy, Debug, Default)]
struct Position {
    line: usize,
    column: usize,
}

/// One setting in a file, with its original spelling and position.
#[derive(Debug)]
struct Property {
    name: String,
    value: String,
    /// The key as written. In nested YAML, this is the last part of `name`.
    key: String,
    separator: String,
    key_at: Position,
    value_at: Position,
}

/// A syntax error in a settings file. It gives the line number but not the line, which may hold a
/// secret.
#[derive(Debug)]
struct Malformed {
    cause: String,
    help: &'static str,
}

/// Parses a `.properties` or YAML file, depending on the scenario `key` that named it.
#[cfg(feature = "full")]
fn parse(key: &str, text: &str) -> Result<Vec<Property>, Malformed> {
    if key == FILES { file::parse(text) } else { yaml::parse(text) }
}

#[cfg(not(feature = "full"))]
fn parse(_key: &str, _text: &str) -> Result<Vec<Property>, Malformed> {
    let cause = "settings files need the feature `full`".to_owned();
    Err(Malformed { cause, help: "enable that feature, or write the settings in the scenario" })
}

/// Returns the modelled setting that a YAML key would name if it were indented differently. Among
/// several, it prefers the one closest to `above`, the preceding setting.
fn misindented<'a>(name: &str, above: &str, schema: &'a Value) -> Option<&'a str> {
    let is_part = |part: &str, whole: &str| {
        let mut words = whole.split('.');
        part.rsplit('.').next() == whole.rsplit('.').next()
            && part.split('.').all(|word| words.any(|other| other == word))
    };
    if schema[KEYWORD].as_str()?.split_whitespace().any(|listed| listed == name) {
        return None;
    }
    let aliases = schema["properties"].as_object()?.values().flat_map(names);
    let similar =
        modelled(schema).chain(aliases).filter(|it| is_part(name, it) || is_part(it, name));
    let shared = |it: &str| it.split('.').zip(above.split('.')).take_while(|(a, b)| a == b).count();
    similar.min_by_key(|it| (std::cmp::Reverse(shared(it)), it.len().abs_diff(name.len())))
}

/// Whether a file has a YAML extension and contains an indented key.
fn is_nested_yaml(name: &str, text: &str) -> bool {
    let is_child = |line: &str| {
        line.starts_with(' ') && line.contains(':') && !line.trim_start().starts_with(['#', '-'])
    };
    matches!(name.rsplit_once('.'), Some((_, "yaml" | "yml"))) && text.lines().any(is_child)
}

/// Returns the name by which a warning refers to a property. A secret that wraps onto the next line
/// parses as a property name, so a suspicious name is replaced with its line number.
fn label(
    Property { key_at, name, value, .. }: &Property,
    is_wrapped: bool,
    is_yaml: bool,
    file: &str,
    schema: &Value,
) -> String {
    let is_setting = !is_wrapped
        && (is_yaml || name.contains(['.', '_']))
        && !value.trim_matches('=').is_empty();
    if is_setting || is_unmodelled(name, schema) {
        name.clone()
    } else {
        format!("{file}:{}", key_at.line + 1)
    }
}

fn names(field: &Value) -> std::str::SplitWhitespace<'_> {
    field[NAMES].as_str().unwrap_or_default().split_whitespace()
}

/// The schema of the modelled setting that has this name or alias.
fn field<'a>(name: &str, schema: &'a Value) -> Option<&'a Value> {
    let fields = schema["properties"].as_object()?;
    fields
        .get(name)
        .or_else(|| fields.values().find(|field| names(field).any(|alias| alias == name)))
}

fn without_aliases(mut table: Table, schema: &Value) -> Table {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let values = Vec::from_iter(names(field).filter_map(|alias| table.remove(alias)));
        table.extend(values.into_iter().next().map(|value| (name.clone(), value)));
    }
    table
}

fn modelled(schema: &Value) -> impl Iterator<Item = &str> {
    schema["properties"].as_object().into_iter().flatten().map(|(name, _)| name.as_str())
}

fn is_unmodelled(name: &str, schema: &Value) -> bool {
    schema["properties"].get(name).is_none() && is_listed(name, &schema[KEYWORD])
}

fn is_listed(name: &str, patterns: &Value) -> bool {
    let matches = |pattern: &str| {
        pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
    };
    patterns.as_str().is_some_and(|names| names.split_whitespace().any(matches))
}

/// Converts a property's text to a number or boolean if possible, unless the setting's type is
/// string.
fn typed(text: String, field: &Value) -> Value {
    let is_string = field["type"] == "string" || field["type"] == json!(["string", "null"]);
    match text.parse::<i64>().map(Value::from).or_else(|_| text.to_lowercase().parse()) {
        Ok(value @ (Value::Number(_) | Value::Bool(_))) if !is_string => value,
        _ => text.into(),
    }
}

/// Extends the JSON Schema of a table of product settings to accept files, nested keys and
/// unmodelled settings.
pub(crate) fn widen_schema(schema: &mut Value) {
    former::widen_schema(schema);
    if schema.as_object_mut().and_then(|schema| schema.remove(KEYWORD)).is_some() {
        if let Some(schema) = schema.as_object_mut() {
            schema.retain(|key, _| key != AFFECTS_RESULTS && key != INSTEAD);
        }
        schema["additionalProperties"] = json!(true);
        schema["properties"][FILES] = json!({
            "description": "Java `.properties` files, relative to the scenario. Later files and this table's keys take precedence.",
            "type": ["string", "array"],
            "items": { "type": "string" }
        });
        schema["properties"][YAML] = schema["properties"][FILES].clone();
        schema["properties"][YAML]["description"] =
            "YAML files with nested keys, such as Flink's `config.yaml`. `properties` takes precedence.".into();
    }
}
