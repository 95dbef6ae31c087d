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
