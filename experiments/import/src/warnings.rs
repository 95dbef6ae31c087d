//! Counts what the importer repairs, approximates or omits.

use std::collections::BTreeMap;

use rehearsal_experiments::text::counted;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Warning {
    EmptyFile,
    TruncatedFile,
    Unnamed,
    Untimed,
    Duplicate,
    Orphan,
    OrphanAsRoot,
    Skew,
    OutlivesClient,
    NoServerSpan,
    Async,
    AllFailed,
    PooledNames,
    Overlap,
    HiddenErrors,
    Gap,
    NoCallee,
    Retried,
    LateError,
    Epoch,
}

impl Warning {
    /// The noun that is counted, and the rest of the line.
    fn text(self) -> (&'static str, &'static str) {
        match self {
            Warning::EmptyFile => ("file", "without spans: skipped"),
            Warning::TruncatedFile => ("file", "with an incomplete last line: line skipped"),
            Warning::Unnamed => ("span", "without a service name: assigned to `unknown`"),
            Warning::Untimed => ("span", "without a valid start and duration: skipped"),
            Warning::Duplicate => ("span", "with the ID of another span: skipped"),
            Warning::Orphan => ("span", "below a missing parent: skipped"),
            Warning::OrphanAsRoot => ("span", "with a missing parent: used as the root of a trace"),
            Warning::Skew => ("span", "outside the caller's span: corrected for clock skew"),
            Warning::OutlivesClient => {
                ("server span", "longer than the client span: shortened, so its load is too low")
            }
            Warning::NoServerSpan => {
                ("client span", "without a server span: the callee's time includes the network")
            }
            Warning::Async => ("asynchronous call", "found: they add load, but no latency"),
            Warning::AllFailed => ("failed trace", "and no successful one: treated as successful"),
            Warning::PooledNames => ("request", "with a rare operation name: pooled as `(other)`"),
            Warning::Overlap => {
                ("request", "with irregularly overlapping calls: own time absorbs the difference")
            }
            Warning::Gap => {
                ("gap", "between traces, covering most of their time range: check `workload.rate`")
            }
            Warning::NoCallee => (
                "call",
                "to an unnamed callee: assigned to `CALLER-external`, even if its span was lost",
            ),
            Warning::Retried => (
                "failed call",
                "made again: imported as `optional`; use `retries` instead to simulate an outage",
            ),
            Warning::LateError => (
                "request",
                "with an error after its calls: simulated without them, so their load is too low",
            ),
            Warning::Epoch => ("trace", "from January 1970: check the unit of the times"),
            Warning::HiddenErrors => {
                ("failed request", "whose operation never succeeded: treated as successful")
            }
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Warnings(BTreeMap<Warning, u64>);

impl Warnings {
    pub(crate) fn add(&mut self, warning: Warning, count: usize) {
        if count > 0 {
            *self.0.entry(warning).or_default() += count as u64;
        }
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        let line = |(warning, count): (&Warning, &u64)| {
            let (noun, rest) = warning.text();
            format!("{} {rest}", counted(*count, noun))
        };
        self.0.iter().map(line).collect()
    }
}

/// The number of unusually long gaps between start times, if together they cover most of the range.
/// A wrong clock or separate recordings cause them, and the arrival rate is then too low. A few
/// traces can have such a gap by chance.
pub(crate) fn dominant_gaps(mut starts: Vec<u64>) -> usize {
    if starts.len() < 20 {
        return 0;
    }
    starts.sort_unstable();
    let half = (starts[starts.len() - 1] - starts[0]) / 2;
    let mut gaps: Vec<u64> = starts.windows(2).map(|pair| pair[1] - pair[0]).collect();
    gaps.sort_unstable();
    let usual = gaps[gaps.len() * 9 / 10].saturating_mul(100);
    gaps.retain(|gap| *gap > half.min(usual));
    if gaps.iter().sum::<u64>() > half { gaps.len() } else { 0 }
}

/// Whether a start time would be a date after 2001 in a unit 1,000 or 1,000,000 times as long.
pub(crate) fn suggests_wrong_unit(start: u64) -> bool {
    [1_000, 1_000_000].iter().any(|factor| (1..4).contains(&(start / (10_u64.pow(18) / factor))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outlying_start_times_are_dominant_gaps() {
        let even = || (100_000..100_300).rev();
        assert_eq!([dominant_gaps(even().collect()), dominant_gaps(Vec::new())], [0, 0]);
        assert_eq!(dominant_gaps(even().chain([0]).collect()), 1);
        assert_eq!(dominant_gaps(even().chain([10_000, 40_000, 70_000]).collect()), 3);
    }

    #[test]
    fn a_date_in_a_longer_unit_is_recognized() {
        let now = 1_700_000_000_000_000_000;
        assert_eq!(
            [now, now / 1_000, now / 1_000_000, 0].map(suggests_wrong_unit),
            [false, true, true, false]
        );
    }
}
