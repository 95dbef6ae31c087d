//! `rehearsal shrink`: reduces a failing run to a minimal scenario that violates the same property,
//! and explains the failure.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rehearsal_experiments::runner::lock;
use rehearsal_experiments::shrinker::{PartialResult, Shrinker};
use rehearsal_experiments::table::{self, Column};
use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::shrink::{Budget, ShrinkCost, ShrinkError, Shrunk, Size, StopReason};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::{Glossary, RunSummary, RunVerdict, Violation};
use rehearsal_sim::time::Span;
use rehearsal_sim::vocabulary::labelled;
use serde::Serialize;

use super::results::{self, ResultsDir};
use super::{Exit, Failure, bin, console, interrupt, options, print};

/// Arguments of `shrink`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// The failing seed [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Maximum number of runs; the original scenario always runs [default: 10000, or 2000 with --bin]
    #[arg(long, value_name = "N", value_parser = options::number, allow_negative_numbers = true)]
    runs: Option<u64>,
    /// Wall-clock limit. Keeps the smallest scenario found so far, so the result
    /// depends on the machine
    #[arg(long, value_name = "TIME", value_parser = Span::parse)]
    budget: Option<Span>,
    /// Output file, or `-` for stdout [default: `minimal.toml` in the run's results folder]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    scenario: options::Scenario,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let loaded = args.scenario.load(catalog)?;
    let seed = args.seed.unwrap_or(loaded.plan.seed);
    options::warn_unused_seed(&args.scenario.set, seed);
    let shelf = match &args.out {
        Some(_) => None,
        None => Some(ResultsDir::new(Path::new("results"), &loaded.name)?),
    };
    bin::require_repeatable("shrink", &loaded, seed)?;
    let runs = if bin::is_set() { bin::SHRINK_RUNS } else { Budget::default().runs };
    let budget = Budget { runs: args.runs.unwrap_or(runs), ..Budget::default() };
    let time = args.budget.map(|time| Duration::from_nanos(time.0));
    let shrinker =
        Shrinker::new(&loaded, options::runner(None, args.scenario.check_budget), budget, time);
    let so_far = Arc::clone(&shrinker.partial);
    let place = (shelf, args.out.clone());
    let partial = Arc::clone(&so_far);
    let _interrupt_guard = interrupt::on_interrupt(move || save_partial_result(&partial, &place));
    let found = shrinker.shrink(seed, catalog)?;
    let shrunk = match found {
        Ok(shrunk) => shrunk,
        Err(refused) => return report_nothing_to_shrink(args, seed, &refused),
    };
    let shelf = match &args.out {
        Some(_) => None,
        None => Some(ResultsDir::new(Path::new("results"), &loaded.name)?),
    };
    let file = file(&shelf, args.out.as_deref(), lock(&so_far).head.as_ref());
    put(&file, &shrunk.text)?;
    let lines =
        Commands { reproduce: reproduce(&args.scenario, seed), minimal: results::run_line(&file) };
    let text = if args.json {
        json(&loaded, seed, &shrunk, &file, &lines)
    } else {
        text(&loaded, seed, &shrunk, &lines)
    };
    console::out(&text)?;
    Ok(Exit::Violated)
}

/// Chooses the path of the minimal scenario: `--out`, or else a file in the run's results folder.
fn file(shelf: &Option<ResultsDir>, out: Option<&Path>, head: Option<&RunSummary>) -> PathBuf {
    match (out, shelf.as_ref().zip(head)) {
        (Some(out), _) => out.to_owned(),
        (None, Some((shelf, head))) => shelf.minimal(head),
        (None, None) => PathBuf::from(results::MINIMAL),
    }
}

/// Writes a file, creating its parent folders if needed.
pub(crate) fn put(file: &Path, text: &str) -> Result<(), Failure> {
    if let Some(folder) = file.parent() {
        interrupt::with_write_lock(|| std::fs::create_dir_all(folder)).map_err(|error| {
            Failure::new(
                format!(
                    "cannot create the folder {}: {}",
                    results::display_path(folder),
                    console::describe_io_error(&error)
                ),
                "choose another path with --out FILE",
            )
        })?;
    }
    results::put_file(file, text)
}

/// Handles Ctrl-C: saves the smallest scenario found so far, and returns the message to print.
fn save_partial_result(
    so_far: &Mutex<PartialResult>,
    (shelf, out): &(Option<ResultsDir>, Option<PathBuf>),
) -> String {
    let found = lock(so_far);
    let (Some(head), Some(text)) = (&found.head, &found.text) else {
        return "interrupted; no smaller scenario was found\n".to_owned();
    };
    let file = file(shelf, out.as_deref(), Some(head));
    let text = format!("# The smallest scenario found before the search was interrupted.\n{text}");
    let folder = file.parent().map_or(Ok(()), std::fs::create_dir_all);
    match folder.and_then(|()| results::write_file(&file, text.as_bytes())) {
        Ok(()) => {
            format!(
                "interrupted; saved the smallest scenario so far\nminimal: {}\n",
                results::run_line(&file)
            )
        }
        Err(error) => {
            format!("interrupted; {} cannot be written: {error}\n", results::display_path(&file))
        }
    }
}

/// Reports why there is nothing to shrink, such as a seed that passes.
fn report_nothing_to_shrink(
    args: &Args,
    seed: u64,
    refused: &ShrinkError,
) -> Result<Exit, Failure> {
    let (exit, verdict, what) = match refused {
        ShrinkError::NoScenario(report) => return Err(Failure::Diagnosed(report.render(true))),
        ShrinkError::Stopped => {
            return Err(Failure::new(
                "the time limit expired before the first run finished",
                "increase --budget",
            ));
        }
        ShrinkError::Passes => {
            let what = format!(
                "nothing to shrink: seed {seed} passes\n`{} sweep` finds seeds that fail\n",
                options::program()
            );
            (Exit::Held, RunVerdict::Pass, what)
        }
        ShrinkError::Inconclusive(why) => {
            let why: Vec<String> =
                why.iter().map(|why| format!("  {}\n", console::escape_controls(why))).collect();
            let what = format!("nothing to shrink: seed {seed} is inconclusive\n{}", why.concat());
            (Exit::Inconclusive, RunVerdict::Inconclusive, what)
        }
    };
    if args.json {
        let value = serde_json::json!({ "seed": seed, "verdict": verdict, "minimal": null });
        console::out(&format!("{value}\n"))?;
    } else {
        console::out(&what)?;
    }
    Ok(exit)
}

/// The commands that run the original and the minimal scenario.
struct Commands {
    reproduce: String,
    minimal: String,
}

/// The command line that runs the original scenario with `seed`.
fn reproduce(scenario: &options::Scenario, seed: u64) -> String {
    let mut words = scenario.words("run");
    words.insert(3, format!("--seed {seed}"));
    words.join(" ")
}

/// The object that `--json` prints.
#[derive(Serialize)]
struct Output<'a> {
    scenario: &'a str,
    protocol: &'a str,
    seed: u64,
    verdict: RunVerdict,
    violation: &'a Violation,
    minimal_seed: u64,
    before: Size,
    after: Size,
    spent: ShrinkCost,
    ended: StopReason,
    story: &'a [String],
    file: String,
    reproduce: &'a str,
    minimal: &'a str,
}

fn json(loaded: &Loaded, seed: u64, shrunk: &Shrunk, file: &Path, lines: &Commands) -> String {
    let output = Output {
        scenario: &loaded.plan.scenario,
        protocol: loaded.entry.name,
        seed,
        verdict: RunVerdict::Fail,
        violation: &shrunk.violation,
        minimal_seed: shrunk.seed,
        before: shrunk.before,
        after: shrunk.after,
        spent: shrunk.spent,
        ended: shrunk.ended,
        story: &shrunk.story,
        file: file.display().to_string(),
        reproduce: &lines.reproduce,
        minimal: &lines.minimal,
    };
    serde_json::to_string(&output).expect("the output serializes to JSON") + "\n"
}

fn text(loaded: &Loaded, seed: u64, shrunk: &Shrunk, lines: &Commands) -> String {
    let (bold, dim, plain) = (print::BOLD, print::DIM, print::PLAIN);
    let mut out = String::new();
    let mut line = |text: String| writeln!(out, "{text}").expect("writing to a String cannot fail");
    let vocabulary = loaded.entry.vocabulary();
    let glossary = Glossary::new(&vocabulary, &[]);
    let label = |text: &str| labelled(vocabulary.properties, &glossary.labelled(text));
    line(format!("{bold}{}{plain} is violated", label(&shrunk.violation.property)));
    line(format!(
        "{dim}{} · seed {seed}{plain}\n",
        console::escape_controls(&loaded.plan.scenario)
    ));
    table(shrunk).into_iter().for_each(&mut line);
    let ended = match shrunk.ended {
        StopReason::Smallest => "no further reduction found",
        StopReason::Budget => "budget exhausted; a smaller scenario may exist",
        StopReason::Stopped => "time limit reached; a smaller scenario may exist",
    };
    let (runs, events) =
        (print::counted(shrunk.spent.runs, "run"), print::counted(shrunk.spent.events, "event"));
    line(format!("\nspent         {runs}, {events}: {ended}"));
    if shrunk.seed != seed {
        line(format!(
            "seed          {}: gives a smaller failure than the original seed",
            shrunk.seed
        ));
    }
    line("\nexplanation".to_owned());
    shrunk
        .story
        .iter()
        .for_each(|sentence| line(format!("  {}", console::escape_controls(&label(sentence)))));
    line(format!("\nreproduce:    {}", lines.reproduce));
    line(format!("minimal:      {}", lines.minimal));
    out
}

/// Formats a table of the scenario's size before and after shrinking.
fn table(shrunk: &Shrunk) -> Vec<String> {
    let (before, after) = (&shrunk.before, &shrunk.after);
    let number = |size: fn(&Size) -> u64| [size(before), size(after)].map(print::grouped);
    let rows = [
        ("fault operations", number(|size| size.fault_operations)),
        ("faults", number(|size| size.faults)),
        ("servers", number(|size| size.servers)),
        ("clients", number(|size| size.clients)),
        ("operations", number(|size| size.operations)),
        ("duration", [before, after].map(|size| Span(size.duration_ns).to_string())),
        ("events", number(|size| size.events)),
    ];
    let columns = [Column::left(0, 18), Column::right(0, 10), Column::right(0, 10)];
    let mut lines = vec![table::line(&columns, &["", "before", "after"])];
    lines.extend(
        rows.map(|(name, [before, after])| table::line(&columns, &[name, &before, &after])),
    );
    lines
}
