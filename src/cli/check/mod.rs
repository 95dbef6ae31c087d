//! `rehearsal check`: checks history files.

mod files;
mod output;
mod timeline;

use std::path::{Path, PathBuf};

use rehearsal_scenarios::nearest;
use rehearsal_sim::check::{Budget, Verdict};

use self::output::Checked;
use super::options;
use super::print::counted;
use super::results::{display_path, probe_file, put_file};
use super::{Exit, Failure, console, print};
use crate::formats::checker::internal::{self, EVENTUAL_COUNTERS, Extras};
use crate::formats::checker::{
    CheckOptions, Consistency, Dialect, Level, MODELS, Model, ModelInfo,
};
use crate::formats::{self, Format, ReadError, Value};

/// The arguments of `check`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// History files or folders; `-` reads standard input
    #[arg(value_name = "FILE", required = true, value_hint = clap::ValueHint::AnyPath)]
    files: Vec<PathBuf>,
    /// Data model; see `list models` [default: inferred from the history]
    #[arg(long, value_name = "MODEL", value_parser = model)]
    model: Option<ModelInfo>,
    /// Input format; see `list formats` [default: detected from the content]
    #[arg(long, value_name = "FORMAT", value_parser = format)]
    format: Option<Format>,
    /// Consistency model: `linearizable`, `sequential` or `session` [default: linearizable]
    #[arg(long, value_name = "NAME", value_parser = consistency)]
    consistency: Option<Consistency>,
    /// Transaction isolation level [default: strict-serializable, or strong-session-serializable
    /// without real-time order]
    #[arg(long, value_name = "LEVEL", value_parser = level)]
    level: Option<Level>,
    /// Meaning of a failed compare-and-set and of a nil read: `jepsen` ignores both, `porcupine`
    /// checks both, `rehearsal` checks nil reads [default: depends on the format]
    #[arg(long, value_name = "NAME", value_parser = dialect)]
    dialect: Option<Dialect>,
    /// Initial value of every object or key, in EDN: a number, a quoted string or a list
    #[arg(long, value_name = "VALUE", value_parser = value, allow_negative_numbers = true)]
    initial: Option<Value>,
    /// Read values as [key value] pairs and check each key separately, like jepsen.independent
    #[arg(long)]
    independent: bool,
    /// Expected sum of the balances in the bank model [default: the sum in the first read]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    total: Option<i64>,
    /// Allow negative balances in the bank model
    #[arg(long)]
    negative_balances: bool,
    /// Maximum number of configurations to search per object [default: 2000000]
    #[arg(long, value_name = "N", value_parser = options::number, allow_negative_numbers = true)]
    budget: Option<u64>,
    /// Print one JSON object per history
    #[arg(long)]
    json: bool,
    /// Write an HTML report with a timeline of the violation
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    html: Option<PathBuf>,
    #[command(flatten)]
    open: super::open::Open,
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    if args.open.is_requested && args.html.is_none() {
        return Err(Failure::new("--open needs a report to open", "add --html FILE"));
    }
    let files = files::expand(&args.files)?;
    if let Some(page) = &args.html {
        probe_file(page, &files.iter().map(PathBuf::as_path).collect::<Vec<_>>())?;
    }
    if args.html.is_some() && files.len() != 1 {
        return Err(Failure::new(
            format!("--html needs one history, but {} were given", files.len()),
            "name one file",
        ));
    }
    let check_options = CheckOptions {
        model: args.model.map(|info| info.model),
        consistency: args.consistency.unwrap_or(Consistency::Linearizable),
        level: args.level,
        dialect: args.dialect,
        initial: args.initial.clone(),
        independent: args.independent.then_some(true),
        total: args.total,
        may_be_negative: args.negative_balances,
        budget: args.budget.map(|configurations| Budget { configurations }).unwrap_or_default(),
    };
    match &files[..] {
        [file] => check_one(args, file, &check_options),
        _ => check_many(args, &files, &check_options),
    }
}

/// Checks one history and prints the full report.
fn check_one(args: &Args, file: &Path, check_options: &CheckOptions) -> Result<Exit, Failure> {
    let checked = check(args, file, check_options)?;
    if let Some(page) = &args.html {
        put_file(page, checked.page())?;
    }
    if args.json {
        console::out(&format!("{}\n", checked.json()))?;
    } else {
        let mut text = checked.text();
        if let Some(page) = &args.html {
            text += &format!("picture       {}\n", display_path(page));
        }
        console::out(&text)?;
    }
    if let Some(page) = &args.html {
        args.open.page(page);
    }
    Ok(checked.exit())
}

/// Checks several histories and prints a line for each, then the totals.
fn check_many(
    args: &Args,
    files: &[PathBuf],
    check_options: &CheckOptions,
) -> Result<Exit, Failure> {
    let (mut passed, mut violated, mut inconclusive, mut unreadable) = (0, 0, 0, 0);
    let width =
        files.iter().map(|file| display_path(file).chars().count()).max().unwrap_or(0).min(60);
    for file in files {
        match check(args, file, check_options) {
            Ok(checked) => {
                match checked.report.finding.verdict {
                    Verdict::Pass => passed += 1,
                    Verdict::Fail(_) => violated += 1,
                    Verdict::Inconclusive(_) => inconclusive += 1,
                }
                if args.json {
                    console::out(&format!("{}\n", checked.json()))?;
                } else {
                    console::out(&checked.line(width))?;
                }
            }
            Err(failure) => {
                unreadable += 1;
                super::print_failure(&failure);
            }
        }
    }
    if !args.json {
        let mut parts = vec![format!("{passed} held"), format!("{violated} violated")];
        parts.extend((inconclusive > 0).then(|| format!("{inconclusive} inconclusive")));
        parts.extend((unreadable > 0).then(|| format!("{unreadable} could not be read")));
        let histories = counted(files.len() as u64, "file");
        console::out(&format!("\n{histories}: {}\n", parts.join(", ")))?;
    }
    Ok(match (unreadable, violated, inconclusive) {
        (1.., _, _) => Exit::Usage,
        (0, 1.., _) => Exit::Violated,
        (0, 0, 1..) => Exit::Inconclusive,
        _ => Exit::Held,
    })
}

fn check(args: &Args, file: &Path, check_options: &CheckOptions) -> Result<Checked, Failure> {
    let text = files::read(file)?;
    let history =
        formats::read(&text, args.format).map_err(|error| malformed(file, &text, &error))?;
    let name = files::display_name(file);
    if history.operations.is_empty() {
        let (format, skipped) = (history.format.info().name, history.skipped);
        return Err(Failure::new(
            format!(
                "{name}: no operations found in {format} format (lines or events skipped: {skipped})"
            ),
            "`list formats` shows each format; in Jepsen's, a client's process is a number",
        ));
    }
    let counter = |name: &str| Some(eventual_counter(name)?.name);
    let mut extras = Extras::default();
    extras.eventual_counter = args.model.and_then(|info| counter(info.name));
    extras.store_counter = files::store_workload(file).and_then(|name| counter(&name));
    extras.has_consistency = args.consistency.is_some();
    extras.has_budget = args.budget.is_some();
    let start = std::time::Instant::now();
    let report = internal::check(&text, &history, check_options, extras)
        .map_err(|error| malformed(file, &text, &error))?;
    Ok(Checked {
        file: name,
        format: history.format,
        has_real_time: history.has_real_time,
        clock: history.clock,
        skipped: history.skipped,
        report,
        wall_ns: u64::try_from(start.elapsed().as_nanos()).unwrap_or(u64::MAX),
    })
}

/// Formats a parse error with its position and an excerpt of the offending line.
fn malformed(file: &Path, text: &str, error: &ReadError) -> Failure {
    let name = files::display_name(file);
    // An error about an option has no position in the file.
    if error.what.starts_with("--") && error.line == 1 {
        return Failure::new(format!("{name}: {}", error.what), error.help.clone());
    }
    let line = text.lines().nth(error.line as usize - 1).unwrap_or_default();
    let mut what = format!("{name}:{}:{}: {}", error.line, error.column, error.what);
    // For a long line, show only the text around the error's column.
    let from = (error.column as usize).saturating_sub(60);
    let near: String = line.chars().skip(from).take(90).collect();
    if !near.trim().is_empty() {
        let at = error.column as usize - 1 - from;
        what += &format!(
            "\n  | {}\n  | {}^",
            console::escape_controls(&near.replace('\t', " ")),
            " ".repeat(at)
        );
    }
    Failure::new(what, error.help.clone())
}

/// Unwraps the result of a lookup by name. If it failed, the error suggests the closest name in
/// `all`, or lists them.
fn or_suggest<T>(found: Option<T>, what: &str, name: &str, all: &[&str]) -> Result<T, String> {
    found.ok_or_else(|| match nearest(name, all.iter().copied()) {
        Some(near) => format!("unknown {what}; did you mean `{near}`?"),
        None => format!("unknown {what}; choose from {}", all.join(", ")),
    })
}

fn eventual_counter(name: &str) -> Option<&'static ModelInfo> {
    EVENTUAL_COUNTERS.iter().find(|info| info.name == name)
}

fn model(name: &str) -> Result<ModelInfo, String> {
    let all: Vec<&str> = MODELS.iter().chain(EVENTUAL_COUNTERS).map(|info| info.name).collect();
    let found = Model::named(name).map(Model::info).or_else(|| eventual_counter(name));
    or_suggest(found.copied(), "model", name, &all)
}

fn format(name: &str) -> Result<Format, String> {
    let all: Vec<&str> = formats::ALL.iter().map(|info| info.name).collect();
    or_suggest(Format::named(name), "format", name, &all)
}

fn dialect(name: &str) -> Result<Dialect, String> {
    or_suggest(Dialect::named(name), "dialect", name, Dialect::NAMES)
}

fn level(name: &str) -> Result<Level, String> {
    or_suggest(Level::named(name), "level", name, &Level::ALL.map(Level::name))
}

fn consistency(name: &str) -> Result<Consistency, String> {
    or_suggest(Consistency::named(name), "consistency", name, Consistency::NAMES)
}

/// Parses an option's value as EDN.
fn value(text: &str) -> Result<Value, String> {
    formats::value(text).map_err(|error| format!("{}; write 0 or '\"text\"'", error.what))
}

/// Formats a verdict as a coloured `PASS`, `FAIL` or `INCONCLUSIVE`.
fn badge(verdict: &Verdict) -> String {
    use rehearsal_sim::record::RunVerdict;
    print::badge(match verdict {
        Verdict::Pass => RunVerdict::Pass,
        Verdict::Fail(_) => RunVerdict::Fail,
        Verdict::Inconclusive(_) => RunVerdict::Inconclusive,
    })
}
