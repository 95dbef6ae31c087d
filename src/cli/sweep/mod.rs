//! `rehearsal sweep`: runs one scenario with many seeds.

mod baseline;
mod junit;
mod manifest;
mod matrix;
pub(super) mod merge;
mod page;
mod short;
mod table;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use rehearsal_experiments::host::Host;
use rehearsal_experiments::runner::lock;
use rehearsal_experiments::sweep::{
    Baseline, Config, Journal, Merge, Recovered, Reuse, Shard, Summary, Sweep, read_baseline,
};
use rehearsal_reports::sweep::SweepReport;
use rehearsal_scenarios::{Loaded, Variants};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::record::RunVerdict;

use self::manifest::Manifest;
use super::export::Export;
use super::open::Open;
use super::overwrite::{self, Kind};
use super::results::{self, PAGE, ResultsDir};
use super::{
    Exit, Failure, bin, console, exec, idle, interrupt, options, print, record_file, run, shrink,
};

/// Arguments of `sweep`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Seed range, such as `0..200` (end exclusive), or one seed; at most 100000000 seeds without
    /// --fail-fast
    #[arg(long, value_name = "A..B", value_parser = options::seeds, allow_negative_numbers = true)]
    seeds: Range<u64>,
    /// Run only part I of N of the seeds, with I from 1; `merge` combines the parts
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Number of threads (1 to 1024); does not affect results [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Stop at the lowest failing seed
    #[arg(long)]
    fail_fast: bool,
    /// Resume an interrupted sweep, skipping the seeds in its journal
    #[arg(long)]
    resume: bool,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    scenario: options::Scenario,
}

impl Args {
    /// The seeds that this process runs.
    fn own_seeds(&self) -> Range<u64> {
        self.shard.map_or(self.seeds.clone(), |shard| shard.seeds(&self.seeds))
    }

    fn seed_count(&self) -> u64 {
        let Range { start, end } = self.own_seeds();
        end - start
    }
}

/// The options that `sweep` and `merge` share.
#[derive(clap::Args, Clone, Debug)]
struct Output {
    /// Compare with the sweep.json of an earlier sweep
    #[arg(long, value_name = "OLD.json")]
    against: Option<PathBuf>,
    /// Also write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Print every measure, metric, check and probe, and the causal chain of the first failure
    #[arg(long, short)]
    verbose: bool,
    #[command(flatten)]
    open: Open,
    /// Maximum number of failing seeds to describe [default: 1, or 5 with --verbose or --json]
    #[arg(long, value_name = "N")]
    failures: Option<usize>,
    /// Do not shrink the first failures to minimal scenarios
    #[arg(long)]
    no_shrink: bool,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    #[command(flatten)]
    export: Export,
}

/// A sweep to run, or to assemble from the journals of its shards if `merge` is set.
struct Job<'a> {
    catalog: &'a [Entry],
    args: &'a Args,
    variants: &'a Variants,
    merge: Option<&'a Merge<'a>>,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if !args.fail_fast {
        options::limit_seeds(&args.seeds, "--fail-fast")?;
    }
    options::warn_unused_seed(&args.scenario.set, args.seeds.start);
    args.output.export.probe()?;
    let variants = args.scenario.load_all(catalog)?;
    run_job(&Job { catalog, args, variants: &variants, merge: None })
}

fn run_job(job: &Job<'_>) -> Result<Exit, Failure> {
    let Job { args, variants, .. } = job;
    if let Some(shard) = args.shard.filter(|_| args.seed_count() == 0) {
        return empty_shard(job, shard);
    }
    if !variants.axes.is_empty() && args.scenario.point.is_none() {
        return matrix::main(job);
    }
    let loaded = &variants.points[0];
    let of = (loaded.plan.scenario.as_str(), loaded.entry.name);
    let old = args.output.against.as_deref().map(|path| read_baseline(path, of, &args.own_seeds()));
    let old = old.transpose()?;
    let shelf = ResultsDir::new(&args.output.out, &loaded.name)?;
    let mut finished = execute(job, loaded, &shelf, old.as_ref())?;
    let suite = (loaded.plan.scenario.clone(), std::mem::take(&mut finished.test_cases));
    let written = junit::save(args.output.junit.as_deref(), "sweep", &[suite])
        .and_then(|()| finished.store());
    // Print the results even if they could not be stored.
    console::out(&if args.output.json {
        options::with_load_warnings(&finished.json(), &[&variants.remarks])
    } else {
        finished.text(args, written.is_ok())?
    })?;
    if args.output.json
        && let Some(note) = baseline::version_note(&finished.summary)
    {
        console::warn(&format!("the results differ from those of --against\n{note}"));
    }
    written?;
    if args.output.export.is_requested() {
        args.output.export.write(&finished.report.plots(), args.output.json)?;
    }
    args.output.open.page(&finished.sweep.folder.join(PAGE));
    Ok(run::exit(finished.summary.verdict()))
}

/// Handles a shard without seeds, which occurs if there are more shards than seeds. It still writes
/// the folder that `merge` expects.
fn empty_shard(job: &Job<'_>, shard: Shard) -> Result<Exit, Failure> {
    let (args, loaded) = (job.args, &job.variants.points[0]);
    open(job, loaded, &ResultsDir::new(&args.output.out, &loaded.name)?)?;
    junit::save(args.output.junit.as_deref(), "sweep", &[])?;
    let object = serde_json::json!({
        "scenario": loaded.plan.scenario,
        "seeds": [args.seeds.end, args.seeds.end],
        "passed": 0,
        "failed": 0,
        "inconclusive": 0,
        "digests": [],
    });
    args.output.open.warn_unused("an empty shard has no report");
    let text = format!("shard {shard} of seeds {:?} is empty\n", args.seeds);
    console::out(&if args.output.json { format!("{object}\n") } else { text })?;
    Ok(Exit::Held)
}

/// The results of sweeping one scenario or matrix point.
struct Finished<'a> {
    sweep: Sweep<'a>,
    summary: Summary,
    report: SweepReport,
    introduction: rehearsal_sim::record::Narration,
    /// The JUnit test cases; empty without `--junit`.
    test_cases: Vec<junit::Case>,
    /// The path of the JSON summary.
    file: PathBuf,
    is_idle: bool,
    /// The number of seeds that were read from the journal.
    known: u64,
}

impl Finished<'_> {
    fn json(&self) -> String {
        serde_json::to_string(&self.summary).expect("a summary is plain data") + "\n"
    }

    fn store(&self) -> Result<(), Failure> {
        let folder = &self.sweep.folder;
        results::put_file(&self.file, self.json())?;
        let page = rehearsal_reports::with_introduction(&self.report.page(), &self.introduction);
        results::put_file(&folder.join(PAGE), page)?;
        results::put_file(
            &folder.join(record_file::PLOTS),
            record_file::encode_plots(&self.report.plots()),
        )
    }

    fn text(&self, args: &Args, is_stored: bool) -> Result<String, Failure> {
        let mut first = self.sweep.trace_first(&self.summary)?;
        let code = exec::take_last_panic().map(|panic| panic.location);
        let (summary, code, overrides) =
            (&self.summary, code.as_deref(), args.scenario.overrides());
        let mut text = String::new();
        let written =
            table::head(&mut text, summary, &overrides, &self.report.answer()).and_then(|()| {
                if args.output.verbose {
                    table::details(&mut text, summary, self.is_idle, first.as_ref(), code)
                } else {
                    short::details(&mut text, self, args.output.failures, first.as_mut(), code)
                }
            });
        written.expect("writing to a String cannot fail");
        text.push('\n');
        if summary.failures.is_empty() {
            text += &format!("reproduce:    {}\n", self.report.command);
        }
        if !args.output.verbose {
            let failures = if first.is_some() { "details of the failures, " } else { "" };
            text += &print::verbose_hint(&format!("{failures}all metrics, checks and probes"));
        }
        if is_stored {
            text += &format!(
                "report        {}\n",
                results::display_path(&self.sweep.folder.join(PAGE))
            );
            text += &format!("results       {}\n", results::display_path(&self.file));
        }
        Ok(text
            + &timing_line(&self.summary.host, lock(&self.sweep.journal).synced_rows, self.known))
    }
}

fn open<'a>(
    job: &Job<'_>,
    loaded: &'a Loaded,
    shelf: &ResultsDir,
) -> Result<(Sweep<'a>, Recovered), Failure> {
    let args = job.args;
    let config = Config {
        seeds: args.seeds.clone(),
        shard: args.shard,
        fail_fast: args.fail_fast,
        reuse: match job.merge {
            Some(_) => Reuse::IfCompatible,
            None if args.resume => Reuse::Always,
            None => Reuse::Never,
        },
        failures: args.output.failures.unwrap_or(5),
        options: options::runner(args.jobs, args.scenario.check_budget),
    };
    let (sweep, recovered) = Sweep::open(loaded, config, shelf.folder(), job.merge)?;
    Manifest::write(args, job.variants, &sweep.folder)?;
    Ok((sweep, recovered))
}

fn execute<'a>(
    job: &Job<'_>,
    loaded: &'a Loaded,
    shelf: &ResultsDir,
    old: Option<&Baseline>,
) -> Result<Finished<'a>, Failure> {
    let Job { catalog, args, merge, .. } = *job;
    let scenario = args.scenario.at(loaded.point.as_ref().map(|point| point.number));
    let (mut sweep, recovered) = open(job, loaded, shelf)?;
    let file = probe_outputs(args, &sweep.folder)?;
    print_recovered(args, &recovered, lock(&sweep.journal).path());
    if let Some(merge) = merge {
        sweep.import(merge)?;
    }
    let known = if recovered.is_kept { recovered.seeds } else { 0 };
    let _interrupt_guard =
        merge.is_none().then(|| save_journal_on_interrupt(args, Arc::clone(&sweep.journal), known));
    let mut summary = sweep.run(old, &|head| scenario.reproduce(head))?;
    let is_idle = summary.verdict() == RunVerdict::Pass
        && idle::sweep(&summary, !loaded.plan.expectations.is_empty());
    if is_idle {
        console::warn(idle::REASON);
        summary.inconclusive += std::mem::take(&mut summary.passed);
        summary.unexercised_seeds.clear();
        summary.facts.inconclusive_seeds = args.own_seeds().collect();
        summary.legally_stuck = 0;
    }
    if !args.output.no_shrink {
        let budget = bin::is_set().then_some(bin::SWEEP_SHRINK_BUDGET);
        sweep.shrink_failures(&mut summary, catalog, budget, &|seed, text| {
            let file = sweep.folder.join(format!("minimal-{seed}.toml"));
            let written = shrink::put(&file, text).inspect_err(|failure| {
                super::print_failure(failure);
            });
            written.ok().map(|()| results::run_line(&file))
        })?;
    }
    let mut describe = |seed: u64| {
        let head = sweep.head(seed)?;
        let reproduce = scenario.reproduce(&head);
        Ok((head, reproduce))
    };
    let test_cases = match args.output.junit {
        Some(_) => junit::cases(&summary, is_idle, &mut describe)?,
        None => Vec::new(),
    };
    let [first, end] = summary.facts.seeds;
    let mut report =
        page::report(loaded, &mut summary, scenario.repeat_command("sweep", &(first..end)));
    if is_idle {
        report.outcomes.warnings.insert(idle::REASON.to_owned(), summary.inconclusive);
    }
    let introduction = loaded.introduction();
    Ok(Finished { sweep, summary, report, introduction, test_cases, file, is_idle, known })
}

/// Checks that the output files may be written, and returns the path of the summary. That is
/// `sweep.json`, or `sweep-new.json` if `sweep.json` is the baseline of `--against`.
fn probe_outputs(args: &Args, folder: &Path) -> Result<PathBuf, Failure> {
    let mut file = folder.join("sweep.json");
    if args.output.against.as_ref().is_some_and(|baseline| overwrite::is_same_file(baseline, &file))
    {
        file.set_file_name("sweep-new.json");
        console::warn(&format!(
            "keeping the --against file; writing {}",
            results::display_path(&file)
        ));
    }
    let (page, plots) = (folder.join(PAGE), folder.join(record_file::PLOTS));
    for (output, kind) in [(&file, Kind::Sweep), (&page, Kind::Page), (&plots, Kind::Record)] {
        if let Some(junit) = &args.output.junit {
            overwrite::check_distinct(junit, output)?;
        }
        results::probe_output(output, kind)?;
    }
    Ok(file)
}

fn print_recovered(args: &Args, recovered: &Recovered, journal: &Path) {
    let path = results::display_path(journal);
    if args.resume {
        let [known, all] = [recovered.seeds, args.seed_count()].map(print::grouped);
        console::err(&format!("resuming: {known} of {all} seeds already completed\n"));
        if recovered.damaged_lines > 0 {
            let damaged = print::counted(recovered.damaged_lines, "damaged line");
            console::err(&format!("skipping {damaged} of {path}\n"));
        }
    } else if recovered.seeds > 0 && !recovered.is_kept {
        let known = print::counted(recovered.seeds, "seed");
        console::err(&format!(
            "restarting and discarding the {known} in {path}; use --resume to continue a sweep\n"
        ));
    }
}

/// Registers the Ctrl-C callback, which flushes the journal and prints the command that resumes the
/// sweep.
fn save_journal_on_interrupt(
    args: &Args,
    journal: Arc<Mutex<Journal>>,
    known: u64,
) -> interrupt::InterruptGuard {
    let total = print::grouped(args.seed_count());
    let resume = resume_command(args);
    interrupt::on_interrupt(move || {
        let mut journal = lock(&journal);
        let kept = journal.flush();
        let message = match kept {
            Ok(()) => format!(
                "interrupted; {} of {total} seeds saved\nresume with: {resume}\n",
                print::grouped(known + journal.synced_rows)
            ),
            Err(_) => {
                format!(
                    "interrupted; {} cannot be written\n",
                    results::display_path(journal.path())
                )
            }
        };
        // Leak the lock, so that no other thread writes to the journal before the process exits.
        std::mem::forget(journal);
        message
    })
}

/// The command line that resumes this sweep.
fn resume_command(args: &Args) -> String {
    let mut words = args.scenario.words("sweep");
    let mut add = |name: &str, value: &str| words.push(options::option(name, value));
    add("--seeds", &format!("{}..{}", args.seeds.start, args.seeds.end));
    if let Some(jobs) = args.jobs {
        add("--jobs", &jobs.to_string());
    }
    if let Some(shard) = args.shard {
        add("--shard", &shard.to_string());
    }
    if let Some(failures) = args.output.failures {
        add("--failures", &failures.to_string());
    }
    if args.output.out != Path::new("results") {
        add("--out", &args.output.out.display().to_string());
    }
    if let Some(file) = &args.output.against {
        add("--against", &file.display().to_string());
    }
    if let Some(file) = &args.output.junit {
        add("--junit", &file.display().to_string());
    }
    if let Some(folder) = &args.output.export.folder {
        add("--export", &folder.display().to_string());
    }
    let flags = [
        (args.fail_fast, "--fail-fast"),
        (args.output.no_shrink, "--no-shrink"),
        (args.output.json, "--json"),
        (args.output.verbose, "--verbose"),
        (args.output.open.is_requested, "--open"),
        (true, "--resume"),
    ];
    words.extend(flags.iter().filter(|(is_on, _)| *is_on).map(|(_, flag)| (*flag).to_owned()));
    words.join(" ")
}

/// Formats the timing line, for `ran` seeds that were simulated and `known` seeds from the journal.
/// It is the only line of the output that depends on the machine or on resumption.
fn timing_line(host: &Host, ran: u64, known: u64) -> String {
    let rate = u128::from(ran) * 10_000_000_000 / u128::from(host.wall_ns.max(1));
    let threads = print::counted(host.threads as u64, "thread");
    let known = if known > 0 {
        format!(", {} from the journal", print::grouped(known))
    } else {
        String::new()
    };
    let took = print::rounded(host.wall_ns);
    format!("took          {took} on {threads}, {}.{} seeds/s{known}\n", rate / 10, rate % 10)
}
