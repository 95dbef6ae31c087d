//! `rehearsal trace`: prints the event trace of a run, or exports it for other tools.

use std::fs::DirEntry;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use rehearsal_reports::trace::{self, Selection};
use rehearsal_scenarios::nearest;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RowKind};
use rehearsal_sim::time::Span;

use super::results::{display_path, is_stdout, put_file};
use super::{Exit, Failure, console, exec, options, print, progress, record_file};

/// Arguments of `trace`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Random seed [default: the scenario's seed]
    #[arg(long, value_name = "N", value_parser = options::seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Columns)]
    format: Format,
    /// Output file [default: stdout]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    /// Show only events on these nodes and network-wide events (repeatable, or `n1,n2`)
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    node: Vec<String>,
    /// Show only these event kinds: send, deliver, note, view, fault, ... (repeatable, or `send,drop`)
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = kind)]
    kind: Vec<RowKind>,
    /// Start of the time window, inclusive
    #[arg(long, value_name = "TIME", value_parser = Span::parse)]
    from: Option<Span>,
    /// End of the time window, exclusive
    #[arg(long, value_name = "TIME", value_parser = Span::parse)]
    to: Option<Span>,
    #[command(flatten)]
    scenario: options::Scenario,
}

/// The output formats of a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    /// Text, 120 characters wide, with one column per node
    Columns,
    /// One JSON object per line
    Jsonl,
    /// For Perfetto and chrome://tracing
    Chrome,
    /// For ShiViz, with vector clocks
    Shiviz,
}

impl Format {
    fn to_report_format(self) -> trace::Format {
        match self {
            Format::Columns => trace::Format::Columns,
            Format::Jsonl => trace::Format::Jsonl,
            Format::Chrome => trace::Format::Chrome,
            Format::Shiviz => trace::Format::Shiviz,
        }
    }
}

/// Parses an event kind for `--kind`.
fn kind(text: &str) -> Result<RowKind, String> {
    let plain = text.trim().to_lowercase().replace('-', "_");
    RowKind::ALL.into_iter().find(|kind| kind.name() == plain).ok_or_else(|| {
        let names = RowKind::ALL.map(RowKind::name);
        match nearest(&plain, names) {
            Some(near) => format!("unknown event kind; did you mean `{near}`?"),
            None => format!("unknown event kind; the kinds are {}", names.join(", ")),
        }
    })
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if let (Some(from), Some(to)) = (args.from, args.to)
        && from >= to
    {
        return Err(Failure::new(
            format!("empty time window: --from {from} is not before --to {to}"),
            "give --from the earlier time",
        ));
    }
    let record = record(catalog, &args.scenario, args.seed, "trace")?;
    let selection = Selection {
        nodes: args.node.iter().map(|name| find_node(&record, name)).collect::<Result<_, _>>()?,
        kinds: args.kind.clone(),
        from_ns: args.from.map_or(0, |from| from.0),
        to_ns: args.to.map(|to| to.0),
    };
    if !record.trace.rows().any(|row| selection.has(&row)) {
        console::warn("no trace row matches the filters");
    }
    let text = trace::export(&record, args.format.to_report_format(), &selection);
    if record.trace.omitted > 0 {
        let rows = print::counted(record.trace.omitted, "row");
        console::err(&format!("{rows} omitted; kept: {}\n", record.trace.window));
    }
    match args.out.as_ref().filter(|file| !is_stdout(file)) {
        None => console::out(&text)?,
        Some(file) => {
            put_file(file, &text)?;
            console::out(&format!("trace         {}\n", display_path(file)))?;
        }
    }
    Ok(Exit::Held)
}

/// Runs a scenario with tracing, or reads a stored run if the argument names one. `subcommand` is
/// the calling subcommand, for use in suggested command lines.
pub(super) fn record(
    catalog: &[Entry],
    scenario: &options::Scenario,
    seed: Option<u64>,
    subcommand: &str,
) -> Result<Record, Failure> {
    match stored_results(Path::new(&scenario.source)) {
        Some(folder) => read(&folder, scenario, seed, subcommand),
        None => run(catalog, scenario, seed),
    }
}

/// Returns the path if it names stored results and not a scenario: a folder, a record file or a
/// `latest` link.
fn stored_results(named: &Path) -> Option<PathBuf> {
    let is_record = named.file_name().is_some_and(|name| name == record_file::NAME);
    let is_link = named.file_name().is_some_and(|name| name == "latest");
    (named.is_dir() || is_record || (is_link && named.exists())).then(|| named.to_owned())
}

/// Runs the scenario with tracing enabled.
fn run(
    catalog: &[Entry],
    scenario: &options::Scenario,
    seed: Option<u64>,
) -> Result<Record, Failure> {
    let loaded = scenario.load(catalog)?;
    let seed = seed.unwrap_or(loaded.plan.seed);
    options::warn_unused_seed(&scenario.set, seed);
    let plan = exec::plan(&loaded, seed)?;
    let (_progress_guard, progress) = progress::for_run(&plan);
    let watch = RunOptions { check_budget: scenario.check_budget, progress, ..RunOptions::TRACED };
    let record = exec::run(&loaded.entry, &plan, seed, &watch)?;
    if !rehearsal_experiments::determinism::is_repeatable(&record.head) {
        console::warn("this run is not repeatable, and may differ from others with the same seed");
    }
    let folder = Path::new("results").join(super::results::folder_name(&loaded.name));
    super::versions::warn_if_changed(
        &folder,
        &loaded,
        &record.head,
        &scenario.reproduce(&record.head),
    );
    Ok(record)
}

/// Reads the trace that was stored with a run.
fn read(
    named: &Path,
    scenario: &options::Scenario,
    seed: Option<u64>,
    subcommand: &str,
) -> Result<Record, Failure> {
    let options::Scenario { set, bug, matrix, point, .. } = scenario;
    let changes = !set.is_empty() || !bug.is_empty() || !matrix.is_empty() || point.is_some();
    if changes || seed.is_some() {
        return Err(Failure::new(
            format!(
                "{} contains stored results, whose settings cannot be changed",
                display_path(named)
            ),
            "pass the scenario instead, or omit --seed, --set, --bug, --matrix and --point",
        ));
    }
    if super::bin::is_set() {
        console::warn("--bin has no effect on stored results");
    }
    if scenario.check_budget != RunOptions::QUIET.check_budget {
        console::warn("--check-budget has no effect on stored results");
    }
    let folder = rehearsal_store::folder::resolve(named)?;
    let file = folder.join(record_file::NAME);
    if !file.is_file() {
        let like = newest_sibling_run(&folder)
            .map_or(String::new(), |run| format!(", like {},", display_path(&run)));
        return Err(Failure::new(
            format!(
                "{} is not a run folder: it has no {}",
                display_path(&folder),
                record_file::NAME
            ),
            format!("pass a run folder{like} or a scenario"),
        ));
    }
    let stored = record_file::read(&file).map_err(|flaw| flaw.into_failure(&file))?;
    let (head, is_partial) = (&stored.record.head, stored.rows_left_out > 0);
    if let Some(note) = super::versions::note(&head.version, &head.scenario)
        && (is_partial || stored.record.trace.is_empty())
    {
        console::warn(&format!("a regenerated trace may differ from this run\n{note}"));
    }
    if stored.record.trace.is_empty() {
        return Err(Failure::new(
            format!("no trace is stored in {}", display_path(&folder)),
            with_subcommand(&stored.reproduce.run, subcommand).map_or_else(
                || "pass the scenario instead".to_owned(),
                |line| format!("regenerate it with: {line}"),
            ),
        ));
    }
    if stored.rows_left_out > 0 {
        let rows = print::counted(stored.rows_left_out, "row");
        let whole = with_subcommand(&stored.reproduce.run, subcommand);
        let whole = whole.map_or_else(String::new, |line| format!("; full trace: {line}"));
        let kept = console::escape_controls(&stored.rows_kept);
        console::err(&format!("{rows} not stored; kept: {kept}{whole}\n"));
    }
    Ok(stored.record)
}

/// Finds the newest run folder next to `folder`. It is suggested when, for example, `latest` points
/// to a comparison.
fn newest_sibling_run(folder: &Path) -> Option<PathBuf> {
    let entries = folder.parent()?.read_dir().ok()?.flatten();
    let is_run = |entry: &DirEntry| {
        entry.file_type().is_ok_and(|kind| kind.is_dir())
            && entry.path().join(record_file::NAME).is_file()
    };
    let made = |entry: &DirEntry| entry.metadata().and_then(|found| found.modified()).ok();
    entries.filter(is_run).max_by_key(made).map(|entry| entry.path())
}

/// Rewrites a `run` command line to use `subcommand`, such as `trace` or `replay`. Returns `None`
/// for any other command line.
pub(super) fn with_subcommand(run: &str, subcommand: &str) -> Option<String> {
    let (program, rest) = run.split_once(" run ")?;
    Some(console::escape_controls(&format!(
        "{program} {subcommand} {}",
        rest.replace(" --twice", "")
    )))
}

/// Finds a node by its name, or by the default name for its position. A protocol may rename nodes,
/// as `maelstrom` calls `client1` `c1`.
pub(crate) fn find_node(record: &Record, wanted: &str) -> Result<u32, Failure> {
    let names = || record.nodes.iter().map(|node| node.name.as_str());
    let by_default_name = || {
        let prefix = wanted.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let role = if prefix == "n" { &record.nodes.first()?.role } else { prefix };
        let mut of_role = (0..).zip(&*record.nodes).filter(|(_, node)| node.role == role);
        Some(of_role.nth(wanted[prefix.len()..].parse::<usize>().ok()?.checked_sub(1)?)?.0)
    };
    let found = (0..).zip(names()).find(|(_, name)| *name == wanted).map(|(index, _)| index);
    found.or_else(by_default_name).ok_or_else(|| {
        let help = match nearest(wanted, names()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("the nodes are {}", names().collect::<Vec<_>>().join(", ")),
        };
        Failure::new(
            format!("unknown node `{}`", console::escape_controls(wanted)),
            console::escape_controls(&help),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_command_is_rewritten_as_a_trace_command() {
        let line = with_subcommand("rehearsal run 'my run .toml' --seed 7 --twice", "trace")
            .expect("a run command");
        assert_eq!(line, "rehearsal trace 'my run .toml' --seed 7");
        assert_eq!(with_subcommand("rehearsal sweep x.toml", "trace"), None);
    }

    #[test]
    fn event_kinds_parse_or_suggest_a_name() {
        assert_eq!(kind("self-message"), Ok(RowKind::SelfMessage));
        assert_eq!(kind("deliver"), Ok(RowKind::Deliver));
        assert!(kind("delivr").unwrap_err().contains("did you mean `deliver`?"));
        assert!(kind("xyzzy").unwrap_err().contains("the kinds are boot, send"));
    }
}
