//! `--bin`: selects the external program that the servers of a `maelstrom` scenario run. Only the
//! command line can name a program; a scenario file cannot.

use std::path::Path;
use std::sync::Mutex;

use clap::{Arg, ArgMatches, ValueHint};
use rehearsal_experiments::runner::lock;
use rehearsal_nodes::{ENTRY, Program};
use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::shrink::Budget;
use rehearsal_sim::simulation::Digest;

use super::{Failure, console, exec, options, progress};

/// Runs of an external program cost far more than those of a built-in protocol, so shrinking and
/// exploration get smaller budgets.
pub(super) const SWEEP_SHRINK_BUDGET: Budget = Budget { runs: 75, events: 100_000 };
pub(super) const SHRINK_RUNS: u64 = 2_000;
pub(super) const EXPLORE_RUNS: u64 = 200;

/// The value of `--bin`, as the user typed it.
static PATH: Mutex<Option<String>> = Mutex::new(None);

pub(super) fn arg() -> Arg {
    Arg::new("bin").long("bin").value_name("PROGRAM").value_hint(ValueHint::AnyPath).display_order(100).help(
        "The program that the servers of a Maelstrom scenario run: an executable, a WASI module, a Go \
         package, or a Go, Python or JavaScript file. Only Go and WASI are sandboxed",
    )
}

/// A guard that deselects the `--bin` program when it is dropped.
pub(super) struct Selection(());

pub(super) fn select(matches: &ArgMatches) -> Result<Option<Selection>, Failure> {
    let path = matches.subcommand().and_then(|(_, args)| args.try_get_one::<String>("bin").ok()?);
    let Some(path) = path else { return Ok(None) };
    let help = if Path::new(path).exists() {
        "docs/guides/any-language.md lists the kinds of program"
    } else {
        "--bin takes the path of a file or a Go package; use a wrapper script to pass arguments"
    };
    let program = progress::while_building(path, || Program::new(path))
        .map_err(|error| Failure::new(console::escape_controls(&error), help))?;
    Program::set_default(Some(program));
    *lock(&PATH) = Some(path.clone());
    Ok(Some(Selection(())))
}

impl Drop for Selection {
    fn drop(&mut self) {
        Program::set_default(None);
        *lock(&PATH) = None;
    }
}

pub(super) fn is_set() -> bool {
    lock(&PATH).is_some()
}

/// Whether a value of `--bin` names Go source code.
pub(super) fn is_go(path: &str) -> bool {
    path.ends_with(".go") || Path::new(path).is_dir()
}

/// The path of the selected program.
pub(super) fn path() -> Option<String> {
    lock(&PATH).clone()
}

/// Formats `--bin PROGRAM` for a printed command line, if a program is selected.
pub(super) fn option() -> Option<String> {
    lock(&PATH).as_ref().map(|path| options::option("--bin", path))
}

/// Checks that `--bin` is given if and only if the scenario needs a program. Also mixes the program
/// into each point's fingerprint, so that a sweep does not reuse the results of another program.
pub(super) fn attach(points: &mut [Loaded]) -> Result<(), Failure> {
    let name = console::escape_controls(&points[0].plan.scenario);
    match (Program::current(), points.iter().any(|point| point.entry.name == ENTRY.name)) {
        (None, false) => Ok(()),
        (None, true) => Err(Failure::new(
            format!("{name} needs a program to run as its servers"),
            "add --bin PROGRAM; see docs/guides/any-language.md",
        )),
        (Some(_), false) => Err(Failure::new(
            format!("--bin does not apply to {name}, which runs a built-in protocol"),
            "choose a Maelstrom scenario, such as maelstrom/broadcast",
        )),
        (Some(program), true) => {
            let (path, fingerprint) = (path().unwrap_or_default(), program.fingerprint());
            for point in points {
                program.check(&point.plan).map_err(|(cause, help)| {
                    let text = format!("cannot run {path}: {cause}").replace('\t', "  ");
                    let lines = Vec::from_iter(text.lines().map(console::escape_controls));
                    Failure::new(lines.join("\n  "), help)
                })?;
                let mut digest = Digest::default();
                digest.text(&point.fingerprint);
                digest.word(fingerprint);
                point.fingerprint = digest.to_string();
            }
            Ok(())
        }
    }
}

/// Rejects a program that needs the real clock. `feature` names the subcommand or flag that needs
/// repeatable runs.
pub(super) fn require_repeatable(feature: &str, loaded: &Loaded, seed: u64) -> Result<(), Failure> {
    let Some(program) = Program::current().filter(|_| is_set()) else { return Ok(()) };
    if let Some(reason) = program.needs_real_time(&*exec::plan(loaded, seed)?, seed) {
        return Err(Failure::new(
            format!("{feature} needs repeatable runs, but {}", console::escape_controls(&reason)),
            "use `run` or `sweep`, or see docs/guides/any-language.md for virtual time",
        ));
    }
    Program::set_default(Some(program.repeatable_only()));
    Ok(())
}
