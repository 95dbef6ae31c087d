//! Describes a loaded scenario in the report of its run.

use rehearsal_sim::record::{Glossary, Narration, Record};

use super::Loaded;
use crate::narration::description;

#[doc(hidden)]
impl Loaded {
    /// The scenario's description and planted bugs. Not a stable API.
    pub fn introduction(&self) -> Narration {
        let known = (self.entry.bugs)();
        let bugs = self.plan.bugs.iter().filter_map(|index| known.get(*index));
        Narration {
            description: description(&self.text),
            bugs: bugs.map(|bug| (bug.slug.to_owned(), bug.sentence.to_owned())).collect(),
            ..Narration::default()
        }
    }

    /// The `[stage]` and `[[step]]` tables, to append to [`Loaded::standalone_text`]. Not a stable
    /// API.
    pub fn narration_text(&self) -> String {
        self.script.text()
    }

    /// Adds the narration to a run of this scenario, for its report. Returns a warning for each
    /// step that did not occur, and for each stage field that no node has. Not a stable API.
    pub fn narrate(&self, record: &mut Record) -> Vec<String> {
        let mut narration = Narration { glossary: self.glossary(), ..self.introduction() };
        let warnings = self.script.locate(&mut narration, record, &self.entry);
        record.trace.set_narration(narration);
        warnings
    }

    fn glossary(&self) -> Glossary {
        let invariants = (self.entry.invariants)().into_iter().map(|one| (one.name, one.sentence));
        let progress = ("progress", "work keeps completing once the faults have ended");
        Glossary::new(&self.entry.vocabulary(), &Vec::from_iter(invariants.chain([progress])))
    }
}
