//! Recognizes the format of a distribution file, and summarizes what was read.

mod exposition;
mod hdr;
mod options;
mod prometheus;
mod quantiles;
mod sample_column;
mod samples;

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::time::Span;
use serde_json::Value;

use self::options::Options;
use crate::data_file::{self, MAX_LINES};
use crate::files::Origin;
use crate::report::Finding;
use crate::source::{Site, Sources};
use crate::tree::Tree;

/// Larger values are timestamps, or have the wrong unit.
const MAX_DURATION: Span = Span::secs(365 * 86_400);
/// How far a histogram's interpolated mean may be from its recorded mean without a warning.
const MEAN_TOLERANCE: f64 = 0.1;

/// The decoded text of a file.
#[derive(Clone, Copy)]
struct File<'a> {
    text: &'a str,
    source: usize,
}

impl<'a> File<'a> {
    /// The lines that are not blank, without their padding.
    fn lines(self) -> impl Iterator<Item = (&'a str, Site)> + Clone {
        let is_padding = |c: char| c.is_whitespace() || c == '\u{feff}';
        let lines = self.text.split_inclusive('\n').scan(0, move |end, line| {
            *end += line.len();
            let rest = line.trim_start_matches(is_padding);
            let (start, line) = (*end - rest.len(), rest.trim_end());
            Some((line, Site::new(self.source, start..start + line.len())))
        });
        lines.filter(|(line, _)| !line.is_empty())
    }
}

/// The distribution in a file.
struct Measured {
    distribution: Distribution,
    /// What was read, such as "1200 samples of `latency_ms`".
    description: String,
    /// The exact mean in nanoseconds, if a histogram records it.
    mean: Option<f64>,
}

/// Reads the file that `table` names, and returns its distribution in the scenario's notation. The
/// path is relative to the scenario file that sets it, or to the main file for `--set`.
pub(super) fn distribution(
    table: &Tree,
    texts: &[(usize, Origin)],
    sources: &mut Sources,
    findings: &mut Vec<Finding>,
) -> Result<Value, Finding> {
    let options = Options::parse(table)?;
    let (name, site) = (options.file, options.site);
    let (_, origin) = texts.iter().find(|(source, _)| *source == site.source).unwrap_or(&texts[0]);
    let (found, text) = data_file::open(origin, name, site, MAX_LINES)?;
    let known = sources.0.iter().position(|it| it.name == found.shown && it.text == text);
    let source = known.unwrap_or_else(|| sources.add(found.shown, text));
    let file = File { text: sources.text(source), source };
    let measured = if exposition::is_exposition(file) {
        options.accept("a Prometheus histogram", &["metric", "where", "max"])?;
        prometheus::read(file, &options, findings)?
    } else if hdr::is_output(file) {
        options.accept("HdrHistogram output", &[])?;
        hdr::read(file, &options)?
    } else {
        options.accept("a CSV file", &["column", "where"])?;
        samples::read(file, &options, findings)?
    };
    summarize(&measured, &options, findings)?;
    Ok(serde_json::to_value(measured.distribution).expect("a distribution is plain data"))
}

/// Checks that the distribution is plausible, and describes it in a note.
fn summarize(
    measured: &Measured,
    options: &Options<'_>,
    findings: &mut Vec<Finding>,
) -> Result<(), Finding> {
    let Measured { distribution, description, mean: recorded } = measured;
    let too_long = || {
        options
            .error(&format!("has durations of more than a year in {description}"))
            .help("check the unit, and that the values are not timestamps")
    };
    let longest = match distribution {
        Distribution::Samples(samples) => samples.last().copied(),
        Distribution::Empirical(rows) => rows.last().map(|row| row.span),
        _ => None,
    };
    let longest = longest.filter(|longest| *longest <= MAX_DURATION).ok_or_else(too_long)?;
    distribution.check().map_err(|cause| options.error(&format!("is unsuitable: {cause}")))?;
    let sampler = distribution.compile();
    let mean = sampler.mean().unwrap_or_default().0;
    let [median, p99] = [1 << 63, u64::MAX / 100 * 99].map(|bits| rounded(sampler.draw(bits)));
    let (shown_mean, longest) = (rounded(mean), rounded(longest.0));
    findings.push(Finding::note(
        options.site.clone(),
        format!("read {description}: median {median}, mean {shown_mean}, p99 {p99}, max {longest}"),
    ));
    if let Some(exact) = recorded.filter(|it| (mean as f64 - it).abs() > MEAN_TOLERANCE * it) {
        let exact = rounded(quantiles::span(exact).0);
        let message = format!(
            "the histogram is too coarse: its mean is {shown_mean}, but the recorded mean is {exact}"
        );
        let help = "utilisation depends on the mean; use finer buckets or raw samples";
        findings.push(Finding::warning(options.site.clone(), message).help(help));
    }
    Ok(())
}

/// Rounds nanoseconds to three significant digits.
fn rounded(nanos: u64) -> Span {
    let step = 10_u64.pow(nanos.checked_ilog10().unwrap_or(0).saturating_sub(2));
    Span(nanos.saturating_add(step / 2) / step * step)
}

fn counted(count: impl ToString + Copy, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}
