//! Narration: a scenario's description, its planted bugs, and its steps checked against a run.

mod condition;
mod read;
mod search;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::{NarratedStep, Narration, Record, RowKind, StageOptions};

use self::condition::Condition;
pub(crate) use self::read::read;

/// The top-level keys that only narrate. Generated scenarios omit them.
pub(crate) const KEYS: [&str; 2] = ["step", "stage"];
/// Starts the lines of a leading comment that are meant for the tests of bundled scenarios.
const TEST_DIRECTIVE: &str = "Fails with:";

/// The view field for a node's current role, and its alias.
const ROLE: (&str, &str) = ("rank", "role");

/// The `[[step]]` and `[stage]` tables of a scenario.
#[derive(Debug, Default)]
pub(crate) struct Script {
    steps: Vec<Step>,
    stage: StageOptions,
    /// The tables as written.
    tables: serde_json::Map<String, serde_json::Value>,
}

#[derive(Debug)]
struct Step {
    /// The step without its time.
    shown: NarratedStep,
    event: Option<Event>,
    state: Vec<Condition>,
    /// The earliest and latest time in nanoseconds, both inclusive.
    window: (u64, u64),
}

#[derive(Debug)]
struct Event {
    kind: RowKind,
    node: Option<String>,
    peer: Option<String>,
    words: String,
}

impl Script {
    pub(crate) fn text(&self) -> String {
        crate::toml_text::document(&self.tables)
    }

    /// Adds the stage and the steps of a run to its narration, and returns the warnings.
    pub(crate) fn locate(
        &self,
        narration: &mut Narration,
        record: &Record,
        entry: &Entry,
    ) -> Vec<String> {
        narration.stage = self.stage.clone();
        let mut warnings = Vec::new();
        if !record.trace.is_empty() {
            narration.steps = search::locate(&self.steps, record, entry.vocabulary());
            let reached = mark_unreached(&self.steps, &mut narration.steps, record);
            for (number, step) in (1..).zip(&narration.steps[..reached]) {
                let missing = step.missing.iter();
                warnings.extend(missing.map(|why| format!("step {number} did not occur: {why}")));
            }
            for field in &mut narration.stage.fields {
                *field = field_name(record, field).to_owned();
            }
            let unknown = narration.stage.fields.iter().filter(|field| !has_field(record, field));
            warnings.extend(unknown.map(|field| format!("stage.fields: no node has {field:?}")));
        }
        warnings
    }
}

/// Marks the final steps that an unexpected violation prevented by ending the run. Returns the
/// number of steps before them.
fn mark_unreached(steps: &[Step], located: &mut [NarratedStep], record: &Record) -> usize {
    let end_ns = record.head.virtual_ns;
    let violations = record.head.timed_violations();
    let is_cut_short = end_ns < record.duration_ns
        && violations.iter().any(|one| !one.is_expected && one.at_ns == end_ns);
    let mut reached = steps.len();
    for (step, shown) in steps.iter().zip(located).rev() {
        if !is_cut_short || shown.missing.is_none() || step.window.1 < end_ns {
            break;
        }
        shown.missing = Some("a violation ended the run first".to_owned());
        reached -= 1;
    }
    reached
}

/// The view field that a scenario means. `role` is an alias, unless the protocol has such a field.
fn field_name<'a>(record: &Record, written: &'a str) -> &'a str {
    let (name, alias) = ROLE;
    if written == alias && !has_field(record, alias) { name } else { written }
}

fn has_field(record: &Record, name: &str) -> bool {
    record.trace.rows().any(|row| row.changes().any(|change| change.field == name))
}

/// The paragraphs of a file's leading comment. An indented line or a list item starts a paragraph.
pub(crate) fn description(text: &str) -> Vec<String> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim_start);
    // Lines such as `#:schema` are directives for tools.
    let lines = lines.skip_while(|line| line.is_empty() || line.starts_with("#:"));
    let mut paragraphs: Vec<String> = Vec::new();
    let mut is_open = false;
    for line in lines.map_while(|line| line.strip_prefix('#')) {
        let words = line.trim_start_matches('#').trim();
        if words.is_empty() || line.starts_with(':') || words.starts_with(TEST_DIRECTIVE) {
            is_open = false;
            continue;
        }
        match paragraphs.last_mut().filter(|_| is_open && !words.starts_with("- ")) {
            Some(last) if !line.starts_with("   ") => last.extend([" ", words]),
            _ => paragraphs.push(words.to_owned()),
        }
        is_open = true;
    }
    paragraphs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_description_is_the_leading_comment() {
        let text = "#:schema s.json\n\n# One\r\n# two.\n#\n# Watch:\n# - this\n#   too\n\
                    # Fails with: --set x=1\ntitle = \"t\"\n# later\n";
        assert_eq!(description(text), ["One two.", "Watch:", "- this", "too"]);
        assert!(description("title = \"t\"\n# later\n").is_empty());
    }
}
