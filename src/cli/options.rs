//! Options that several subcommands share.

use std::ffi::OsStr;
use std::ops::Range;
use std::path::Path;
use std::sync::{Once, OnceLock};

use rehearsal_experiments::runner::Options;
pub(crate) use rehearsal_experiments::text::path_argument as file;
use rehearsal_experiments::text::{quote, shorten};
use rehearsal_import::balancer;
use rehearsal_scenarios::{Loaded, MAX_POINTS, Report, Request, Severity, Variants};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{RunSummary, ViolationKind};

use super::{Failure, bin, console, progress};

/// Maximum number of seeds in a sweep or hunt that does not stop at the first failure.
const MAX_SEEDS: u64 = 100_000_000;

/// The arguments that select a scenario and override its settings.
#[derive(clap::Args, Debug, Clone, serde::Serialize, serde::Deserialize)]
pub(crate) struct Scenario {
    /// A bundled scenario (see `list scenarios`) or the path of a scenario file
    #[arg(value_name = "SCENARIO", value_hint = clap::ValueHint::FilePath)]
    pub(crate) source: String,
    /// Override a setting: `--set network.loss=0.05`, `--set duration=5s` (repeatable)
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Enable a planted bug by name or ID; see `list bugs` (repeatable)
    #[arg(long, value_name = "BUG")]
    pub(crate) bug: Vec<String>,
    /// Add or replace a matrix axis: a list, `network.loss=0,0.01`, or a range that includes both
    /// ends, `cluster.servers=3..7` or `workload.rate=100/s..900/s:100/s` (repeatable)
    #[arg(long, value_name = "KEY=A,B")]
    pub(crate) matrix: Vec<String>,
    /// Select one point of the matrix (1 to 1000)
    #[arg(long, value_name = "N", value_parser = point, allow_negative_numbers = true)]
    pub(crate) point: Option<u32>,
    /// Maximum number of configurations that a history checker explores per object before the run is
    /// inconclusive
    #[arg(long, value_name = "N", default_value_t = RunOptions::QUIET.check_budget,
          value_parser = number, allow_negative_numbers = true)]
    pub(crate) check_budget: u64,
}

impl Scenario {
    /// Loads the scenario; prints its warnings and notes.
    pub(crate) fn load(&self, catalog: &[Entry]) -> Result<Loaded, Failure> {
        let mut loaded = rehearsal_scenarios::load(&self.request(), catalog)
            .map_err(|report| self.failure(report))?;
        bin::attach(std::slice::from_mut(&mut loaded))?;
        print_diagnostics(&loaded.remarks);
        Ok(loaded)
    }

    /// Loads every point of the scenario's matrix, or only that of `--point`. Prints warnings and
    /// notes.
    pub(crate) fn load_all(&self, catalog: &[Entry]) -> Result<Variants, Failure> {
        let variants = self.load_all_quietly(catalog)?;
        print_diagnostics(&variants.remarks);
        Ok(variants)
    }

    /// Like [`Scenario::load_all`], but does not print warnings and notes.
    pub(crate) fn load_all_quietly(&self, catalog: &[Entry]) -> Result<Variants, Failure> {
        let mut variants = rehearsal_scenarios::load_all(&self.request(), catalog)
            .map_err(|report| self.failure(report))?;
        bin::attach(&mut variants.points)?;
        Ok(variants)
    }

    /// Replaces the syntax error for a load balancer's configuration, which could quote a secret.
    fn failure(&self, report: Report) -> Failure {
        if !balancer::is_configuration(Path::new(&self.source)) {
            return report.into();
        }
        let name = console::escape_controls(&file(&self.source));
        Failure::new(
            format!("{name} is a load balancer's configuration, not a scenario"),
            format!("import it: {} new {} --from {name}", program(), balancer::PROTOCOL),
        )
    }

    pub(crate) fn request(&self) -> Request<'_> {
        let Scenario { source, set, bug, matrix, point, .. } = self;
        Request { source, set, bug, matrix, point: *point }
    }

    /// Returns the same arguments with `--point` replaced.
    pub(crate) fn at(&self, point: Option<u32>) -> Scenario {
        Scenario { point, ..self.clone() }
    }

    /// Formats the overrides as a suffix for the scenario's title: ` (with network.loss=0.1)`.
    pub(crate) fn overrides(&self) -> String {
        let set =
            self.set.iter().filter(|set| setting(std::slice::from_ref(set), "title").is_none());
        let bugs = self.bug.iter().map(|bug| format!("bug {bug}"));
        let all: Vec<_> = set
            .cloned()
            .chain(bugs)
            .map(|one| shorten(&console::escape_controls(&one), 60))
            .collect();
        if all.is_empty() { String::new() } else { format!(" (with {})", all.join(", ")) }
    }

    /// The command line that reproduces a run: `rehearsal run raft/leader-crash --seed 7`.
    pub(crate) fn reproduce(&self, head: &RunSummary) -> String {
        let mut words = self.words("run");
        words.insert(3, format!("--seed {}", head.seed));
        if head.violations.iter().any(|found| found.kind == ViolationKind::Nondeterminism) {
            words.push("--twice".to_owned());
        }
        words.join(" ")
    }

    /// Builds a command line for this scenario: the program, the subcommand, the scenario and then
    /// the options. Callers insert further options at index 3.
    pub(crate) fn words(&self, subcommand: &str) -> Vec<String> {
        let mut words = vec![program().to_owned(), subcommand.to_owned(), file(&self.source)];
        words.extend(bin::option());
        words.extend(self.set.iter().map(|set| option("--set", set)));
        words.extend(self.matrix.iter().map(|axis| option("--matrix", axis)));
        words.extend(self.point.map(|point| format!("--point {point}")));
        words.extend(self.bug.iter().map(|bug| option("--bug", bug)));
        if self.check_budget != RunOptions::QUIET.check_budget {
            words.push(format!("--check-budget {}", self.check_budget));
        }
        words
    }

    /// The command line that repeats a subcommand with these seeds.
    pub(crate) fn repeat_command(&self, subcommand: &str, seeds: &Range<u64>) -> String {
        let mut words = self.words(subcommand);
        words.insert(3, format!("--seeds {}..{}", seeds.start, seeds.end));
        words.join(" ")
    }
}

/// Builds the runner's options, with a progress bar on the terminal.
pub(crate) fn runner(jobs: Option<u16>, check_budget: u64) -> Options {
    Options { jobs: jobs.map(cap_threads), check_budget, progress: progress::start }
}

/// Limits `--jobs` to twice the number of cores, or to 64 if that is more. Each thread holds a
/// simulation in memory, and further threads gain nothing.
fn cap_threads(jobs: u16) -> u16 {
    static WARNING: Once = Once::new();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let limit = u16::try_from(cores * 2).unwrap_or(u16::MAX).max(64);
    if jobs > limit {
        WARNING.call_once(|| {
            console::warn(&format!("--jobs {jobs} is reduced to {limit} on this machine"));
        });
    }
    jobs.min(limit)
}

/// Rejects more than [`MAX_SEEDS`] seeds. `stop_flag` is the option that lifts the limit.
pub(crate) fn limit_seeds(seeds: &Range<u64>, stop_flag: &str) -> Result<(), Failure> {
    match seeds.end - seeds.start {
        ..=MAX_SEEDS => Ok(()),
        count => Err(Failure::new(
            format!("--seeds selects {count} seeds, and the limit is {MAX_SEEDS}"),
            format!("split the range, or add {stop_flag} to stop at the first failure"),
        )),
    }
}

/// The last value that `--set` gives to a key.
pub(crate) fn setting<'a>(set: &'a [String], key: &str) -> Option<&'a str> {
    let mut pairs = set.iter().filter_map(|set| set.split_once('='));
    pairs.rfind(|(name, _)| name.trim() == key).map(|(_, value)| value.trim())
}

/// Warns if `--seed` or `--seeds` overrides `--set seed=N`. `first` is the first seed that runs.
pub(crate) fn warn_unused_seed(set: &[String], first: u64) {
    if setting(set, "seed").and_then(|seed| number(seed).ok()).is_some_and(|seed| seed != first) {
        console::warn("--set seed has no effect with --seed or --seeds");
    }
}

/// Prints the warnings and notes from loading a scenario to stderr.
pub(super) fn print_diagnostics(remarks: &Report) {
    if !remarks.is_empty() {
        console::err(&format!("{}\n", remarks.render(true).trim_end()));
    }
}

/// Adds the warnings from loading a scenario, if there are any, to the object that `--json` prints.
pub(super) fn with_load_warnings(object: &str, remarks: &[&Report]) -> String {
    let findings = remarks.iter().flat_map(|report| report.findings());
    let warnings = findings.filter(|finding| finding.severity() == Severity::Warning);
    let messages: Vec<&str> = warnings.map(|finding| finding.message()).collect();
    match object.strip_prefix('{').filter(|_| !messages.is_empty()) {
        Some(fields) => format!("{{\"load_warnings\":{},{fields}", serde_json::json!(messages)),
        None => object.to_owned(),
    }
}

static PROGRAM: OnceLock<String> = OnceLock::new();

/// Records the name under which this program was invoked, for use in printed command lines. A
/// user's crate that calls [`super::main`] has a binary of another name.
pub(super) fn remember_program(called: &OsStr) {
    let stem = Path::new(called).file_stem().map(|stem| stem.to_string_lossy().into_owned());
    PROGRAM.get_or_init(|| quote(&stem.unwrap_or_else(|| "rehearsal".to_owned())));
}

/// The name under which this program was invoked, quoted for a shell.
pub(crate) fn program() -> &'static str {
    PROGRAM.get().map_or("rehearsal", String::as_str)
}

/// Formats an option and its value for a shell. A value that starts with `-` is attached with `=`.
pub(crate) fn option(name: &str, value: &str) -> String {
    let between = if value.starts_with('-') { '=' } else { ' ' };
    format!("{name}{between}{}", quote(value))
}

/// Parses an unsigned integer: `2000000` or `2_000_000`.
pub(crate) fn number(text: &str) -> Result<u64, String> {
    let plain = text.replace('_', "");
    let is_number = !plain.is_empty() && plain.bytes().all(|byte| byte.is_ascii_digit());
    plain
        .parse()
        .ok()
        .filter(|_| is_number)
        .ok_or_else(|| format!("expected a whole number from 0 to {}, like 42 or 10_000", u64::MAX))
}

/// Parses a seed range: `0..200`, `5..=7` or a single seed.
pub(crate) fn seeds(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| {
        number(text).map_err(|_| {
            format!("`{text}` is not a seed; write --seeds 0..200, with both ends below 2^64")
        })
    };
    let range = match text.split_once("..") {
        None => single_seed(number(text)?)?,
        Some((first, last)) => match last.strip_prefix('=') {
            Some(last) => number(first)?..single_seed(number(last)?)?.end,
            None => number(first)?..number(last)?,
        },
    };
    if range.start == range.end {
        return Err(format!("the range {text} has no seeds: the end is exclusive"));
    }
    if range.is_empty() {
        return Err(format!("the range {text} has no seeds; write the smaller number first"));
    }
    Ok(range)
}

/// Converts a seed into a range of length one. Fails for `u64::MAX`, because the exclusive end
/// would overflow.
pub(crate) fn single_seed(seed: u64) -> Result<Range<u64>, String> {
    let end = seed.checked_add(1);
    end.map(|end| seed..end).ok_or_else(|| {
        format!(
            "seed {seed} is the largest seed and cannot be part of a range; `run --seed {seed}` runs it alone"
        )
    })
}

/// Parses a seed.
pub(crate) fn seed(text: &str) -> Result<u64, String> {
    number(text).map_err(|_| {
        format!("not a seed; write a whole number from 0 to {}, like 42 or 10_000", u64::MAX)
    })
}

/// Parses the number of a matrix point.
pub(crate) fn point(text: &str) -> Result<u32, String> {
    let number = number(text).ok().and_then(|number| u32::try_from(number).ok());
    number.ok_or_else(|| format!("expected a point number from 1 to {MAX_POINTS}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_for_the_shell_when_needed() {
        assert_eq!(quote("network.loss=0.05"), "network.loss=0.05");
        assert_eq!(quote("title=it's"), r"'title=it'\''s'");
        assert_eq!(quote(""), "''");
        assert_eq!(quote("a b"), "'a b'");
        assert_eq!(file("-x.toml"), "./-x.toml");
        assert_eq!(option("--set", "-a=1"), "--set=-a=1");
    }

    #[test]
    fn seed_ranges_parse_and_reject_empty_or_overflowing_ranges() {
        assert_eq!(seeds("0..200"), Ok(0..200));
        assert_eq!(seeds("5..=7"), Ok(5..8));
        assert_eq!(seeds("41"), Ok(41..42));
        for wrong in ["", "7..7", "9..3", "a..b", "-1..3", "1.."] {
            assert!(seeds(wrong).is_err(), "{wrong}");
        }
        let last = u64::MAX;
        assert_eq!(seeds(&format!("{}..{last}", last - 2)), Ok(last - 2..last));
        for none in [last.to_string(), format!("{}..={last}", last - 2), format!("0..={last}")] {
            assert!(seeds(&none).unwrap_err().contains("is the largest seed"), "{none}");
        }
        assert_eq!(seed("18446744073709551615"), Ok(last));
        assert!(seed("18446744073709551616").is_err());
    }

    #[test]
    fn numbers_must_be_unsigned_integers() {
        assert_eq!(number("10_000"), Ok(10_000));
        assert_eq!(number("18446744073709551615"), Ok(u64::MAX));
        for wrong in ["", "_", "abc", "-1", "+1", "1.5", "18446744073709551616"] {
            assert!(number(wrong).is_err(), "{wrong}");
        }
    }
}
