//! Parses the text fields of [`Measured`]. An expectation is stored in the scenario's TOML syntax,
//! as `key = value`, followed by its `during` and `where`.

use super::{Measured, RunSummary, ViolationKind};
use crate::time::{SimTime, Span};

const VIOLATED_AT: &str = "violated at ";

#[doc(hidden)]
impl Measured {
    /// The key of an expectation, such as `p99_at_most` or the name of a property.
    pub fn key_of(expect: &str) -> &str {
        expect.split_once('=').map_or(expect, |(key, _)| key.trim_end())
    }

    /// The property that an expectation requires to hold.
    pub fn required_property(expect: &str) -> Option<&str> {
        let value = expect.split_once('=')?.1.split(',').next()?;
        (value.trim() == "true").then(|| Measured::key_of(expect))
    }

    /// The metric that an expectation bounds.
    pub fn bounded_metric(expect: &str) -> Option<&str> {
        Measured::key_of(expect).strip_prefix("metric.")
    }

    /// Whether a bound on a metric is written as a duration, which is a quoted string with a unit.
    pub(crate) fn has_duration_bound(expect: &str) -> bool {
        expect.split_once('}').is_some_and(|(bounds, _)| bounds.contains("= \""))
    }

    /// Formats the measured value of a property that was violated at `at_ns`.
    pub(crate) fn violated_at(at_ns: u64) -> String {
        format!("{VIOLATED_AT}{}", SimTime(at_ns))
    }

    /// Whether a measurement reports a violation instead of a value.
    pub fn is_violation(measured: &str) -> bool {
        measured.starts_with(VIOLATED_AT)
    }
}

/// A violation that occurred at a point in the run. Not a stable API.
#[derive(Clone, Copy, Debug)]
pub struct TimedViolation<'a> {
    /// The property's name.
    pub property: &'a str,
    /// A one-sentence description.
    pub message: &'a str,
    /// The simulated time.
    pub at_ns: u64,
    /// Whether the scenario expects the violation.
    pub is_expected: bool,
}

#[doc(hidden)]
impl RunSummary {
    /// The violations that have a time, expected or not, in order.
    pub fn timed_violations(&self) -> Vec<TimedViolation<'_>> {
        use ViolationKind::{Expectation, Nondeterminism};
        let timed =
            self.violations.iter().filter(|v| !matches!(v.kind, Expectation | Nondeterminism));
        let mut all = Vec::from_iter(timed.map(|violation| TimedViolation {
            property: &violation.property,
            message: &violation.message,
            at_ns: violation.at_ns,
            is_expected: false,
        }));
        all.extend(self.expectations.iter().enumerate().filter_map(|(index, one)| {
            let property = self.property_to_violate(index)?;
            let (time, message) = one.measured.strip_prefix(VIOLATED_AT)?.split_once(": ")?;
            // The text has whole microseconds. Round up, so that the violating event is included.
            let at_ns = Span::parse(time).ok()?.0.saturating_add(999).min(self.virtual_ns);
            Some(TimedViolation { property, message, at_ns, is_expected: true })
        }));
        all.sort_by_key(|violation| violation.at_ns);
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn qualifiers_do_not_change_what_an_expectation_is_about() {
        let condition = r#", where = { "a.b" = "1s", c = true }"#;
        for (expect, key, is_property, has_unit) in [
            ("one_leader = true", "one_leader", true, false),
            ("leaders_at_most = 1", "leaders_at_most", false, false),
            ("metric.wait_ns = { max = 5 }", "metric.wait_ns", false, false),
            (r#"metric.wait_ns = { max = 5, min = "1ns" }"#, "metric.wait_ns", false, true),
        ] {
            for expect in [expect.to_owned(), format!("{expect}{condition}")] {
                assert_eq!(Measured::key_of(&expect), key);
                assert_eq!(Measured::required_property(&expect), is_property.then_some(key));
                if Measured::bounded_metric(&expect).is_some() {
                    assert_eq!(Measured::has_duration_bound(&expect), has_unit, "{expect}");
                }
            }
        }
    }
}
