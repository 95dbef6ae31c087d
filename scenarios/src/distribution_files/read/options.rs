//! The keys beside `file`, and the unit of a file's numbers.

use rehearsal_core::quantity::time_unit;
use rehearsal_sim::time::Span;
use serde_json::Value;

use crate::language::FILE;
use crate::report::Finding;
use crate::source::Site;
use crate::suggest;
use crate::tree::{Data, Tree};

const KEYS: [&str; 6] = [FILE, "unit", "column", "metric", "where", "max"];
/// The words that give a name its unit. `min` and `second` often mean something else.
const UNIT_WORDS: &str = "nsec nanos nanoseconds \u{b5}s \u{3bc}s usec micros microseconds ms msec millis \
                          milliseconds secs seconds minutes hours";
/// These are units only at the end of a name, unlike in `latency_us_east`.
const FINAL_UNIT_WORDS: [&str; 4] = ["ns", "us", "s", "sec"];

/// A table such as `{ file = "a.csv", unit = "ms" }`.
pub(super) struct Options<'a> {
    table: &'a Tree,
    pub(super) file: &'a str,
    /// The location of the file name.
    pub(super) site: &'a Site,
    unit: Option<(u64, &'a Site)>,
    pub(super) column: Option<&'a Tree>,
    pub(super) metric: Option<(&'a str, &'a Site)>,
    pub(super) conditions: Vec<Condition<'a>>,
    pub(super) max: Option<(Span, &'a Site)>,
}

/// One entry of `where`.
pub(super) struct Condition<'a> {
    pub(super) name: &'a str,
    pub(super) value: String,
    pub(super) tree: &'a Tree,
}

impl<'a> Options<'a> {
    pub(super) fn parse(table: &'a Tree) -> Result<Options<'a>, Finding> {
        let mut entries = table.table().into_iter().flatten();
        if let Some((key, value)) = entries.find(|(key, _)| !KEYS.contains(&key.as_str())) {
            return Err(Finding::error(
                value.key.clone(),
                format!("`{key}` cannot be used with `file`"),
            )
            .help_if(suggest::nearest(key, KEYS).map(|near| format!("did you mean `{near}`?")))
            .help(format!("a distribution from a file accepts {}", suggest::list(KEYS))));
        }
        let text = |key: &str, example: &str| {
            let read = |tree: &'a Tree| match tree.as_str() {
                Some(text) => Ok((text, &tree.site)),
                None => Err(invalid(&tree.site, key, example)),
            };
            table.get(key).map(read).transpose()
        };
        let (file, site) = text(FILE, "\"latency.csv\"")?.expect("the table has this key");
        let units = "\"ns\", \"us\", \"ms\" or \"s\"";
        let unit = text("unit", units)?.map(|(name, site)| {
            Ok((time_unit(name).ok_or_else(|| invalid(site, "unit", units))?, site))
        });
        let max = text("max", "\"30s\"")?.map(|(text, site)| {
            Ok((Span::parse(text).map_err(|_| invalid(site, "max", "\"30s\""))?, site))
        });
        Ok(Options {
            table,
            file,
            site,
            unit: unit.transpose()?,
            column: table.get("column"),
            metric: text("metric", "\"http_request_duration_seconds\"")?,
            conditions: table.get("where").map_or(Ok(Vec::new()), conditions)?,
            max: max.transpose()?,
        })
    }

    /// Rejects the keys that do not apply to the file's format.
    pub(super) fn accept(&self, format: &str, keys: &[&str]) -> Result<(), Finding> {
        let mut others = KEYS[2..].iter().filter(|key| !keys.contains(key));
        match others.find_map(|key| Some((key, self.table.get(key)?))) {
            None => Ok(()),
            Some((key, value)) => {
                let message =
                    format!("`{key}` does not apply to `{}`, which is {format}", self.file);
                Err(Finding::error(value.key.clone(), message).help("remove it"))
            }
        }
    }

    /// An error about the whole file. `problem` continues a sentence that starts with its name.
    pub(super) fn error(&self, problem: &str) -> Finding {
        Finding::error(self.site.clone(), format!("`{}` {problem}", self.file))
    }

    /// Returns the unit of plain numbers in nanoseconds, given the one that the file states at `site`.
    pub(super) fn unit(&self, stated: Option<u64>, site: &Site) -> Result<Option<u64>, Finding> {
        match (self.unit, stated) {
            (Some((given, key)), Some(stated)) if given != stated => Err(Finding::error(
                key.clone(),
                "`unit` differs from the unit that the file states",
            )
            .also(site.clone(), format!("this counts in units of {}", Span(stated)))
            .help("remove `unit`, or correct the file")),
            (given, stated) => Ok(given.map(|(unit, _)| unit).or(stated)),
        }
    }

    /// The error for plain numbers at `site` whose unit nothing states.
    pub(super) fn no_unit(&self, site: &Site) -> Finding {
        Finding::error(self.site.clone(), format!("the unit of `{}` is ambiguous", self.file))
            .also(site.clone(), "no unit of time")
            .help("add `unit` beside `file`, with the value \"ns\", \"us\", \"ms\" or \"s\"")
    }

    /// Warns if `unit` is set, for a file that has no plain numbers.
    pub(super) fn unused_unit(&self) -> Option<Finding> {
        let message = "`unit` has no effect, because every value has its own unit";
        self.unit.map(|(_, site)| Finding::warning(site.clone(), message).help("remove it"))
    }
}

fn invalid(site: &Site, key: &str, example: &str) -> Finding {
    Finding::error(site.clone(), format!("invalid value for `{key}`"))
        .help(format!("write a value like {example}"))
}

fn conditions(table: &Tree) -> Result<Vec<Condition<'_>>, Finding> {
    let invalid = |tree: &Tree| invalid(&tree.site, "where", "{ method = \"GET\", status = 200 }");
    let entries = table.table().ok_or_else(|| invalid(table))?.iter();
    let read = entries.map(|(name, tree)| match &tree.data {
        Data::Scalar(Value::String(text)) => Ok(Condition { name, value: text.clone(), tree }),
        Data::Scalar(other) => Ok(Condition { name, value: other.to_string(), tree }),
        _ => Err(invalid(tree)),
    });
    read.collect()
}

/// Splits a name such as `responseTime (ms)` into lowercase words.
pub(super) fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut follows_lowercase) = (String::new(), false);
    for c in name.chars() {
        if follows_lowercase && c.is_uppercase() {
            spaced.push(' ');
        }
        follows_lowercase = c.is_lowercase();
        match c {
            '/' => spaced.push_str(" per "),
            _ if c.is_alphanumeric() => spaced.extend(c.to_lowercase()),
            _ => spaced.push(' '),
        }
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

/// Returns the unit in the name of a column or metric, in nanoseconds. A rate, a name with two units
/// and a title such as "latency over 60 seconds" have none.
pub(super) fn unit_in(name: &str) -> Option<u64> {
    let words = words(name);
    let mut units = words.iter().enumerate().filter_map(|(at, word)| {
        let is_unit = UNIT_WORDS.split(' ').any(|unit| unit == word)
            || at + 1 == words.len() && FINAL_UNIT_WORDS.contains(&word.as_str());
        let before = words[..at].last().map_or("", String::as_str);
        let is_quantity = before == "per" || before.parse::<u64>().is_ok();
        time_unit(word).filter(|_| is_unit && !is_quantity)
    });
    let first = units.next()?;
    units.all(|other| other == first).then_some(first)
}
