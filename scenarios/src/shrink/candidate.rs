//! An editable JSON representation of the scenario that is being shrunk.

use rehearsal_sim::time::Span;
use serde_json::{Map, Value, json};

use crate::generated::{self, Generated};
use crate::sizes::Sizes;
use crate::toml_text;

/// A table of a scenario, such as one `[[fault]]`.
pub(super) type Table = Map<String, Value>;

/// A scenario as a JSON tree. It is immutable: each edit returns a new candidate.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Candidate(Map<String, Value>);

impl Candidate {
    /// Creates a candidate from the merged JSON of a loaded scenario.
    pub(super) fn new(whole: &Value) -> Candidate {
        Candidate(whole.as_object().cloned().unwrap_or_default())
    }

    pub(super) fn text(&self) -> String {
        toml_text::document(&self.0)
    }

    /// Formats the scenario as TOML with its `generated` key, preceded by the `# cluster-sizes:`
    /// directive if `sizes` is given.
    pub(super) fn text_with(&self, sizes: Option<&Sizes>, generated: Generated) -> String {
        let text = match generated {
            Generated::Nothing => self.text(),
            _ => self.with(&[generated::KEY], generated.value()).text(),
        };
        sizes.map_or_else(String::new, |sizes| format!("{sizes}\n")) + &text
    }

    /// Returns the top-level keys, including the names of tables.
    pub(super) fn keys(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    /// Returns the value at a path of table keys.
    pub(super) fn get(&self, path: &[&str]) -> Option<&Value> {
        let (first, rest) = path.split_first()?;
        rest.iter().try_fold(self.0.get(*first)?, |value, key| value.get(key))
    }

    /// Returns the keys of the table at `path`.
    pub(super) fn keys_of(&self, path: &[&str]) -> Vec<String> {
        let table = self.get(path).and_then(Value::as_object);
        table.map(|table| table.keys().cloned().collect()).unwrap_or_default()
    }

    pub(super) fn span(&self, path: &[&str]) -> Option<Span> {
        span(self.get(path)?)
    }

    /// Returns a copy with `value` at `path`. Missing parent tables are created.
    pub(super) fn with(&self, path: &[&str], value: Value) -> Candidate {
        let mut candidate = self.clone();
        put(&mut candidate.0, path, value);
        candidate
    }

    /// Returns a copy without the value at `path` and without parent tables that become empty, or
    /// `None` if there is no such value.
    pub(super) fn without(&self, path: &[&str]) -> Option<Candidate> {
        self.get(path)?;
        let mut candidate = self.clone();
        remove(&mut candidate.0, path);
        Some(candidate)
    }

    /// Returns the `[[fault]]` tables in file order.
    pub(super) fn faults(&self) -> Vec<Map<String, Value>> {
        let faults = self.0.get("fault").and_then(Value::as_array);
        let tables = faults.into_iter().flatten().filter_map(Value::as_object);
        tables.cloned().collect()
    }

    pub(super) fn with_faults(&self, faults: Vec<Map<String, Value>>) -> Candidate {
        let mut candidate = self.clone();
        let faults: Vec<Value> = faults.into_iter().map(Value::Object).collect();
        if faults.is_empty() {
            candidate.0.remove("fault")
        } else {
            candidate.0.insert("fault".to_owned(), Value::Array(faults))
        };
        candidate
    }

    /// Returns a copy in which `fault` replaces the fault at `index`.
    pub(super) fn with_fault(&self, index: usize, fault: Map<String, Value>) -> Candidate {
        let mut faults = self.faults();
        faults[index] = fault;
        self.with_faults(faults)
    }
}

fn put(table: &mut Map<String, Value>, path: &[&str], value: Value) {
    let Some((first, rest)) = path.split_first() else { return };
    if rest.is_empty() {
        table.insert((*first).to_owned(), value);
        return;
    }
    let below = table.entry(*first).or_insert_with(|| json!({}));
    if let Some(below) = below.as_object_mut() {
        put(below, rest, value);
    }
}

fn remove(table: &mut Map<String, Value>, path: &[&str]) {
    let Some((first, rest)) = path.split_first() else { return };
    if let (false, Some(Value::Object(below))) = (rest.is_empty(), table.get_mut(*first)) {
        remove(below, rest);
        if !below.is_empty() {
            return;
        }
    }
    table.remove(*first);
}

/// Parses a JSON string as a duration.
pub(super) fn span(value: &Value) -> Option<Span> {
    Span::parse(value.as_str()?).ok()
}

/// Formats a duration exactly, as a scenario value such as `"1.5s"`.
pub(super) fn duration_value(nanos: u64) -> Value {
    // Prefer the largest unit that needs at most three decimals: 1.5s is easier to read than
    // 1500ms.
    let (units, exact) = ([(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "us")], Span(nanos));
    for (unit, name) in units {
        let (whole, rest) = (nanos / unit, nanos % unit);
        if whole > 0 && rest.is_multiple_of(unit / 1_000) {
            let decimals = format!("{:03}", rest / (unit / 1_000));
            let decimals = decimals.trim_end_matches('0');
            let dot = if decimals.is_empty() { "" } else { "." };
            return json!(format!("{whole}{dot}{decimals}{name}"));
        }
    }
    serde_json::to_value(exact).expect("a duration serializes to a string")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_can_be_added_and_removed() {
        let candidate =
            Candidate::new(&json!({ "duration": "5s", "disk": { "torn": 1 }, "fault": [] }));
        assert_eq!(candidate.span(&["duration"]), Some(Span::secs(5)));
        let without = candidate.without(&["disk", "torn"]).expect("the key exists");
        assert_eq!(without.keys(), ["duration", "fault"]);
        assert_eq!(candidate.without(&["disk", "survives"]), None);
        let with = without.with(&["cluster", "servers"], json!(3));
        assert_eq!(with.get(&["cluster", "servers"]), Some(&json!(3)));
        assert_eq!(with.with_faults(Vec::new()).keys(), ["cluster", "duration"]);
    }

    #[test]
    fn durations_are_written_exactly() {
        for (nanos, text) in [
            (0, "0s"),
            (1_500_000_000, "1.5s"),
            (4_837_200_000, "4837.2ms"),
            (4_837_000_000, "4.837s"),
            (330_090_000, "330.09ms"),
            (330_090_001, "330090.001us"),
            (15_200, "15.2us"),
        ] {
            assert_eq!(duration_value(nanos), json!(text));
            assert_eq!(span(&json!(text)), Some(Span(nanos)), "{text}");
        }
    }
}
