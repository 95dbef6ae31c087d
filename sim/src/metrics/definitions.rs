//! The definitions of named metrics: label, unit, meaning, time window and missing data.

use std::borrow::Cow;

use super::time_unit;

const MEASURES: &str = include_str!("measures.txt");
const ENGINE: &str = include_str!("engine.txt");

/// The definitions of a protocol's metrics, which [`Protocol::define_metrics`](crate::protocol::Protocol::define_metrics) adds to those of the
/// simulator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetricDefinitions {
    /// A later line overrides the fields that it sets.
    tables: Vec<Cow<'static, str>>,
}

/// The definition of one metric. Not a stable API.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MetricDefinition {
    pub name: String,
    pub label: String,
    /// The unit of the stored value.
    pub unit: String,
    /// Empty if the metric has no definition.
    pub meaning: String,
    pub window: String,
    /// The condition under which a run has no value.
    pub no_data: Option<String>,
    /// Another name that expectations accept.
    pub alias: Option<String>,
    pub is_per_node: bool,
    /// `None` if neither direction is better.
    pub is_lower_better: Option<bool>,
    /// The options that were not understood.
    pub unknown_options: Vec<String>,
}

impl MetricDefinitions {
    /// Adds one definition per line: `name | label | meaning`, then any options. An empty label
    /// defaults to the words of the name. [`Protocol::KEY_FIGURES`](crate::protocol::Protocol::KEY_FIGURES) gives the labels of its metrics.
    ///
    /// | Option | Meaning |
    /// |---|---|
    /// | `unit: TEXT` | The default follows from `_ns`, `_us`, `_ms`, `_milli` or `_bytes` in the name |
    /// | `window: TEXT` | The period covered; by default, the whole run |
    /// | `no data: TEXT` | Describes the runs that have no value |
    /// | `zero: value` | A gauge or duration that was never reported is 0, instead of missing |
    /// | `zero: no data` | A gauge or duration is missing even if it was reported as 0 |
    /// | `better: lower`, `better: higher` | Lets a comparison name the better side |
    /// | `alias: NAME` | Another name for expectations |
    /// | `per node` | Also defines each node's metric, such as `served_n1` |
    ///
    /// ```
    /// # let mut metrics = rehearsal_sim::metrics::MetricDefinitions::default();
    /// metrics.add("wait_ns_max | longest wait | From a request to its grant | better: lower");
    /// ```
    pub fn add(&mut self, lines: impl Into<Cow<'static, str>>) {
        self.tables.push(lines.into());
    }

    pub(crate) fn text(&self) -> String {
        self.tables.join("\n")
    }

    /// The protocol's lines, each with the name that it defines.
    pub(crate) fn own_lines(&self) -> impl Iterator<Item = (&str, &str)> {
        self.tables.iter().flat_map(|table| named_lines(table))
    }

    fn lines(&self) -> impl Iterator<Item = (&str, &str)> {
        named_lines(MEASURES).chain(named_lines(ENGINE)).chain(self.own_lines())
    }

    /// The metrics with a `zero` option, and whether their zero is a value.
    pub(crate) fn zero_rules(&self) -> Vec<(&str, bool)> {
        let mut rules = Vec::new();
        for table in &self.tables {
            for (at, option) in table.match_indices("zero:") {
                let is_value = table[at + option.len()..].trim_start().starts_with("value");
                let line = table[..at].rsplit('\n').next().unwrap_or_default();
                rules.extend(named_lines(line).map(|(name, _)| (name, is_value)));
            }
        }
        rules
    }

    /// Defines a node's metric, such as `busy_n1_mean_milli`, from that of all nodes.
    fn of_node(&self, name: &str) -> Option<MetricDefinition> {
        self.own_lines().find_map(|(family, _)| {
            let stem = family.trim_end_matches("_mean_milli");
            let node = name.strip_prefix(stem)?.strip_prefix('_')?;
            let node = node.strip_suffix(&family[stem.len()..])?;
            let all = Some(self.get(family)).filter(|all| all.is_per_node)?;
            (node != "fairness_milli").then(|| MetricDefinition {
                name: name.to_owned(),
                label: format!("{} at {node}", all.label),
                meaning: format!("The part of `{family}` at {node}"),
                alias: None,
                is_per_node: false,
                ..all
            })
        })
    }
}

/// Not a stable API.
#[doc(hidden)]
impl MetricDefinitions {
    /// The definition of a metric or standard measure. Its name gives the defaults.
    pub fn get(&self, name: &str) -> MetricDefinition {
        let mut definition = MetricDefinition::from_name(name);
        let mut lines = self.lines().filter(|(of, _)| *of == name).peekable();
        if lines.peek().is_none() {
            return self
                .of_node(name)
                .or_else(|| super::places::definition(name))
                .unwrap_or(definition);
        }
        lines.for_each(|(_, line)| definition.apply(line));
        definition
    }

    /// The name of the metric that has this alias.
    pub fn with_alias(&self, alias: &str) -> Option<&str> {
        let mut names = self.lines().filter(|(_, line)| line.contains(alias)).map(|(name, _)| name);
        names.find(|name| self.get(name).alias.as_deref() == Some(alias))
    }

    pub fn set_label(&mut self, name: &str, label: &str) {
        self.add([name, "|", &as_field(label)].concat());
    }

    /// Adds the definitions of `other` that are not here yet.
    pub fn merge(&mut self, other: MetricDefinitions) {
        for table in other.tables {
            if !self.tables.contains(&table) {
                self.tables.push(table);
            }
        }
    }

    /// The names that the protocol defines. A name can occur several times.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.own_lines().map(|(name, _)| name)
    }

    /// The names of the standard measures, such as `p99_ns`.
    pub fn measures() -> impl Iterator<Item = &'static str> {
        named_lines(MEASURES).map(|(name, _)| name)
    }
}

fn named_lines(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table.lines().filter_map(|line| Some((line.split_once('|')?.0.trim(), line)))
}

pub(crate) fn as_field(text: &str) -> String {
    text.replace(['|', '\n'], " ")
}

impl MetricDefinition {
    fn from_name(name: &str) -> MetricDefinition {
        let has = |word| name.split('_').any(|part| part == word);
        let unit = match time_unit(name) {
            _ if has("milli") => "thousandths",
            Some(unit) => unit,
            None if has("bytes") => "bytes",
            None => "count",
        };
        let is_unit = |word: &str| word == "milli" || (word == unit && time_unit(name).is_some());
        let words: Vec<&str> = name.split('_').filter(|word| !is_unit(word)).collect();
        MetricDefinition {
            name: name.to_owned(),
            label: words.join(" "),
            unit: unit.to_owned(),
            window: "whole run".to_owned(),
            no_data: super::needs_sample(name).then(|| "it was never measured".to_owned()),
            ..MetricDefinition::default()
        }
    }

    fn apply(&mut self, line: &str) {
        let mut fields = line.split('|').map(str::trim).skip(1);
        // Values are shown in the unit that suits them, so drop a unit that ends the label.
        let unit = format!(" ({})", self.unit);
        for field in [&mut self.label, &mut self.meaning] {
            if let Some(text) = fields.next().filter(|text| !text.is_empty()) {
                text.trim_end_matches(&unit).clone_into(field);
            }
        }
        for option in fields {
            let (key, value) = option.split_once(':').unwrap_or((option, ""));
            match (key, value.trim()) {
                ("unit", unit) => unit.clone_into(&mut self.unit),
                ("window", window) => window.clone_into(&mut self.window),
                ("no data", condition) => self.no_data = Some(condition.to_owned()),
                ("alias", alias) => self.alias = Some(alias.to_owned()),
                ("better", to @ ("lower" | "higher")) => self.is_lower_better = Some(to == "lower"),
                ("per node", "") => self.is_per_node = true,
                ("zero", "value") => self.no_data = None,
                ("zero", "no data") => {}
                _ => self.unknown_options.push(option.to_owned()),
            }
        }
    }

    pub fn is_duration(&self) -> bool {
        super::TIME_UNITS.contains(&self.unit.as_str())
    }

    /// Converts a stored value for display: durations to nanoseconds, and thousandths to units.
    pub fn scaled(&self, value: f64) -> f64 {
        match self.unit.as_str() {
            "us" => value * 1e3,
            "ms" => value * 1e6,
            "thousandths" => value / 1e3,
            _ => value,
        }
    }

    /// The unit to print with a [scaled](Self::scaled) value that is no duration or plain number.
    pub fn printed_unit(&self) -> Option<&str> {
        let is_plain = matches!(self.unit.as_str(), "count" | "thousandths");
        (!is_plain && !self.is_duration()).then_some(&self.unit)
    }

    /// The label, followed by any [printed unit](Self::printed_unit).
    pub fn heading(&self) -> String {
        let unit = self.printed_unit().map(|unit| format!(" ({unit})"));
        self.label.clone() + &unit.unwrap_or_default()
    }
}
