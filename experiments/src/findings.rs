//! Tells the failures of a campaign apart, so that each is reported once. A run's failure is its
//! first violation, because later ones usually follow from it.

use rehearsal_scenarios::control::is_same_failure;
use rehearsal_sim::record::{Violation, ViolationKind};

/// The failures that a campaign accepts or has already reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    /// Each accepted name, with the number of runs that had that failure.
    pub(crate) accepted: Vec<(String, u64)>,
    reported: Vec<Violation>,
}

impl Findings {
    pub(crate) fn accepting(names: impl IntoIterator<Item = impl Into<String>>) -> Findings {
        let accepted = names.into_iter().map(|name| (name.into(), 0)).collect();
        Findings { accepted, reported: Vec::new() }
    }

    /// Whether every violation of a property is accepted.
    pub(crate) fn accepts(&self, property: &str) -> bool {
        self.accepted.iter().any(|(name, _)| name == property)
    }

    /// Whether a run's failure is accepted or reported.
    pub(crate) fn knows(&self, violations: &[Violation]) -> bool {
        violations.first().is_some_and(|violation| {
            self.accepted.iter().any(|(name, _)| is_named(violation, name))
                || self.reported.iter().any(|known| is_same_defect(known, violation))
        })
    }

    /// Like [`Findings::knows`], and counts the run towards the accepted names that it matches.
    pub(crate) fn count_if_known(&mut self, violations: &[Violation]) -> bool {
        for (name, runs) in &mut self.accepted {
            *runs += u64::from(violations.first().is_some_and(|first| is_named(first, name)));
        }
        self.knows(violations)
    }

    pub(crate) fn report(&mut self, violations: &[Violation]) {
        self.reported.extend(violations.first().cloned());
    }
}

/// Whether `name` is the violated property, or `PROPERTY: TEXT` with a part of the message.
fn is_named(violation: &Violation, name: &str) -> bool {
    let (property, text) = name.split_once(':').unwrap_or((name, ""));
    property.trim() == violation.property && violation.message.contains(text.trim())
}

/// One panic can occur on several inputs, which its message names before the first colon.
fn is_same_defect(a: &Violation, b: &Violation) -> bool {
    let without_input = |violation: &Violation| {
        let text = violation.message.split_once(": ").map(|(_, text)| text.to_owned());
        let text = text.filter(|_| violation.kind == ViolationKind::Panic);
        Violation {
            message: text.unwrap_or_else(|| violation.message.clone()),
            ..violation.clone()
        }
    };
    a.property == b.property && is_same_failure(&without_input(a), &without_input(b))
}
