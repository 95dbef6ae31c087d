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
                ("server span", "longer than the client span: shortened to match")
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
                ("gap", "between traces covers most of their time range: check `workload.rate`")
            }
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

/// Whether one gap between start times covers most of their range, as a wrong clock or two separate
/// recordings cause. The arrival rate is then too low. A few traces can have such a gap by chance.
pub(crate) fn has_dominant_gap(mut starts: Vec<u64>) -> bool {
    starts.sort_unstable();
    let longest = starts.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0);
    starts.len() >= 20 && longest > (starts[starts.len() - 1] - starts[0]) / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_outlying_start_time_is_a_dominant_gap() {
        let even = || (1_000..1_030).rev();
        assert!(!has_dominant_gap(even().collect()) && !has_dominant_gap(Vec::new()));
        assert!(has_dominant_gap(even().chain([0]).collect()));
    }
}
