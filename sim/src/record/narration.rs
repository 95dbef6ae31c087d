//! A scenario's description and narrated steps, as they apply to one run. Not a stable API.

use serde::{Deserialize, Serialize};

use super::Record;
use crate::vocabulary::Vocabulary;

/// The text that introduces and explains a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Narration {
    /// The paragraphs of the scenario's leading comment.
    pub description: Vec<String>,
    /// The name and description of each enabled planted bug.
    pub bugs: Vec<(String, String)>,
    /// The narrated steps, in order.
    pub steps: Vec<NarratedStep>,
    /// The scenario's `[stage]` table.
    pub stage: StageOptions,
    /// The protocol's terms.
    pub glossary: Glossary,
}

/// The descriptions and labels of a protocol's items, each after the item's name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Glossary {
    /// The description of each property.
    pub properties: Vec<(String, String)>,
    /// The labels of message kinds.
    pub messages: Vec<(String, String)>,
    /// The labels of timer kinds.
    pub timers: Vec<(String, String)>,
    /// See [`Vocabulary::notation`].
    pub notation: Vec<(String, String)>,
}

impl Glossary {
    /// A protocol's labels, with the given descriptions of its properties.
    pub fn new(vocabulary: &Vocabulary, properties: &[(&str, &str)]) -> Glossary {
        let own = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect()
        };
        Glossary {
            properties: own(properties),
            messages: own(vocabulary.messages),
            timers: own(vocabulary.timers),
            notation: own(vocabulary.notation),
        }
    }

    /// Labels each message (`Beat#3`) and timer (`timer Beat`) in a text for people. The same word
    /// elsewhere may be an event or a value, and is kept.
    pub fn labelled(&self, text: &str) -> String {
        let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
        let mut out = String::new();
        for part in text.split_inclusive(is_separator) {
            let (word, separator) = part.split_at(part.trim_end_matches(is_separator).len());
            let labels = match separator {
                "#" => &self.messages[..],
                _ if out.ends_with("timer ") => &self.timers,
                _ => &[],
            };
            out += labels.iter().find(|(name, _)| name == word).map_or(word, |(_, label)| label);
            out += separator;
        }
        out
    }
}

impl Record {
    /// Gives the properties, messages and timers in the description of a trace row their standard
    /// names. Not a stable API.
    #[doc(hidden)]
    pub fn labelled(&self, text: &str) -> String {
        self.head.labelled(&self.trace.narration().glossary.labelled(text))
    }
}

/// A caption and the instant of the run that it describes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NarratedStep {
    /// The caption.
    pub say: String,
    /// The simulated time. A step that did not occur has the time of the step before it.
    pub at_ns: u64,
    /// Why the step did not occur in this run, or `None` if it did.
    pub missing: Option<String>,
    /// The names of the nodes to highlight.
    pub highlight: Vec<String>,
    /// The message kinds to draw, if they were sent since the previous step. With `None`, the
    /// messages in flight are drawn.
    pub messages: Option<Vec<String>>,
    /// A question to ask before the step is shown.
    pub ask: Option<String>,
    /// The possible answers.
    pub choices: Vec<String>,
    /// The correct answer, which is one of `choices`.
    pub answer: Option<String>,
}

/// Restricts what the stage draws. `None` selects the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StageOptions {
    /// The names of the views, in order.
    pub views: Option<Vec<String>>,
    /// The names of the nodes.
    pub nodes: Option<Vec<String>>,
    /// The message kinds.
    pub messages: Option<Vec<String>>,
    /// The timer kinds.
    pub timers: Option<Vec<String>>,
    /// Additional view fields to show on the nodes.
    pub fields: Vec<String>,
}
