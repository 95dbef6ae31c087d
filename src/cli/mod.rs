//! The command line, with one module per subcommand.
//!
//! Results go to stdout, and everything else to stderr. The exit codes are stable: see [`Exit`].

mod bin;
mod check;
mod compare;
mod completions;
mod console;
mod curve;
mod debug_build;
mod exercise;
mod explore;
mod export;
mod gallery;
mod grade;
mod help;
mod hunt;
mod idle;
mod interrupt;
mod junit;
mod list;
mod maelstrom;
mod man;
mod new;
mod open;
mod options;
mod print;
mod progress;
mod redact;
mod replay;
mod report;
mod results;
mod run;
mod schema;
mod script;
mod search;
mod shrink;
mod sweep;
mod trace;
mod validate;
mod variants;
mod versions;

use std::ffi::OsString;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::exec;
use rehearsal_sim::catalog::Entry;
use rehearsal_store::{overwrite, record_file};

/// The exit code of a command. The numeric values are stable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The command succeeded, and every check passed.
    Held = 0,
    /// A property or expectation was violated, a protocol panicked, or runs were not deterministic.
    Violated = 1,
    /// The arguments or the input were invalid.
    Usage = 2,
    /// No violation was found, but some check could not be decided.
    Inconclusive = 3,
    /// Rehearsal itself panicked, which is a bug in rehearsal.
    OwnPanic = 101,
    /// The user interrupted the command with Ctrl-C.
    Interrupted = 130,
}

const AFTER_HELP: &str = "\
Getting started: `list` shows what is bundled, `run raft/leader-crash --open` simulates a scenario
and opens its report, and `help COMMAND` describes a command's options.

Exit codes: 0 passed; 1 a property or expectation was violated, or a protocol panicked;
2 invalid usage or input; 3 inconclusive; 101 a bug in rehearsal itself; 130 interrupted.";

/// A deterministic simulator for distributed systems, with fault injection and history checking
#[derive(Parser, Debug)]
#[command(name = "rehearsal", version, after_help = AFTER_HELP, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

// The order determines the groups in the help: see `help.rs`.
#[derive(Subcommand, Debug)]
enum Command {
    /// Run a scenario, or every point of its matrix, and write a report
    #[command(arg = bin::arg())]
    Run(run::Args),
    /// Run a scenario with many seeds in parallel and report the failures
    #[command(arg = bin::arg())]
    Sweep(sweep::Args),
    /// Compare two scenarios, or two configurations of one, using the same seeds
    #[command(arg = bin::arg())]
    Compare(compare::Args),
    /// List scenarios, protocols, properties, bugs, models and other built-in items
    List(list::Args),
    /// Write a starter scenario for a protocol, or import one from traces, HAProxy or nginx
    New(new::Args),
    /// Step forward and backward through a run and inspect the causes of events
    #[command(arg = bin::arg())]
    Replay(replay::Args),
    /// Print the event trace of a run, or export it for Perfetto or ShiViz
    #[command(arg = bin::arg())]
    Trace(trace::Args),
    /// Regenerate the report of a stored run, or write an index of a results folder
    Report(report::Args),
    /// Run a step-by-step script and compare its output with the expected output
    Script(script::Args),
    /// Search for a schedule of faults and messages that violates a property
    #[command(arg = bin::arg())]
    Explore(explore::Args),
    /// Reduce a failing run to a minimal scenario and explain the failure
    #[command(arg = bin::arg())]
    Shrink(shrink::Args),
    /// Check recorded histories for linearizability, serializability and other guarantees
    Check(check::Args),
    /// Measure how often each planted bug is detected, and by which property
    Hunt(hunt::Args),
    /// Find the value of a setting at which a criterion starts or stops holding
    #[command(arg = bin::arg())]
    Search(search::Args),
    /// Find the capacity of a scenario, and plot its latency against its throughput
    #[command(arg = bin::arg())]
    Curve(curve::Args),
    /// Combine the shards of a sweep into the result of the whole sweep
    #[command(arg = bin::arg())]
    Merge(sweep::merge::Args),
    /// Compare simulated results with theory, papers and real products
    Validate(validate::Args),
    /// Generate a static website of demonstration scenarios
    Gallery(gallery::Args),
    /// List the bundled exercises, or write the handout of one
    Exercise(exercise::Args),
    /// Grade one submission to an exercise, or a folder of submissions
    Grade(grade::Args),
    /// Test a node program with Maelstrom's command line: `maelstrom test -w echo --bin ...`
    Maelstrom(maelstrom::Args),
    /// Print the JSON Schema or the reference for scenario files
    Schema(schema::Args),
    /// Print a shell completion script
    Completions(completions::Args),
    /// Print the manual page, or write one for each subcommand
    Man(man::Args),
}

/// Runs the command line with a catalog of protocols, and exits the process.
///
/// `fn main() { rehearsal::cli::main(&[my::ENTRY]) }` makes every subcommand available for your own
/// protocol.
pub fn main(catalog: &[Entry]) -> ! {
    main_with_hook(catalog, |_, _| {})
}

/// Called with the scenario argument and the number of nodes before `run` produces any output for a
/// single scenario.
type BeforeRun = fn(&str, usize);

/// [`main`] with a hook. Unstable: kept for programs that already call it.
#[doc(hidden)]
pub fn main_with_hook(catalog: &[Entry], before_run: BeforeRun) -> ! {
    let exit = execute(catalog, std::env::args_os().collect(), before_run);
    std::process::exit(i32::from(exit as u8))
}

/// Runs the command line with the given arguments, and returns the exit code. The first argument is
/// the program's name.
pub fn run_args(catalog: &[Entry], args: impl IntoIterator<Item = OsString>) -> Exit {
    execute(catalog, args.into_iter().collect(), |_, _| {})
}

fn execute(catalog: &[Entry], args: Vec<OsString>, before_run: BeforeRun) -> Exit {
    exec::install_panic_hook();
    if let Some(called) = args.first() {
        options::remember_program(called);
    }
    let args = maelstrom::normalize(args);
    let parser = help::grouped(Cli::command());
    let matches = match parser.try_get_matches_from(redact::arguments(args, catalog)) {
        Ok(matches) => matches,
        Err(error) => {
            let failed = error.use_stderr();
            // Ignore write errors, such as a closed pipe in `--help | head`.
            let _ = error.print();
            return if failed { Exit::Usage } else { Exit::Held };
        }
    };
    let cli = match Cli::from_arg_matches(&matches) {
        Ok(cli) => cli,
        Err(error) => {
            let _ = error.print();
            return Exit::Usage;
        }
    };
    interrupt::install();
    exec::catch_panic(|| {
        results::check_arguments(&matches)?;
        let _program = bin::select(&matches)?;
        dispatch(catalog, &cli.command, before_run)
    })
    .unwrap_or_else(|failure| print_failure(&failure))
}

/// Builds the clap command for completions and manual pages, named after the running program.
fn command() -> clap::Command {
    let name = options::program();
    Cli::command().name(name).bin_name(name).disable_help_subcommand(true)
}

fn dispatch(catalog: &[Entry], command: &Command, before_run: BeforeRun) -> Result<Exit, Failure> {
    match command {
        Command::Run(args) => run::main(catalog, args, before_run),
        Command::Sweep(args) => sweep::main(catalog, args),
        Command::Merge(args) => sweep::merge::main(catalog, args),
        Command::Explore(args) => explore::main(catalog, args),
        Command::Shrink(args) => shrink::main(catalog, args),
        Command::Compare(args) => compare::main(catalog, args),
        Command::Curve(args) => curve::main(catalog, args),
        Command::Search(args) => search::main(catalog, args),
        Command::Hunt(args) => hunt::main(catalog, args),
        Command::Validate(args) => validate::main(catalog, args),
        Command::Gallery(args) => gallery::main(catalog, args),
        Command::Exercise(args) => exercise::main(catalog, args),
        Command::Grade(args) => grade::main(catalog, args),
        Command::Maelstrom(args) => maelstrom::main(catalog, args, before_run),
        Command::Check(args) => check::main(args),
        Command::Script(args) => script::main(catalog, args),
        Command::Trace(args) => trace::main(catalog, args),
        Command::Replay(args) => replay::main(catalog, args),
        Command::Report(args) => report::main(args),
        Command::List(args) => list::main(catalog, args),
        Command::New(args) => new::main(catalog, args),
        Command::Schema(args) => schema::main(catalog, args),
        Command::Completions(args) => completions::main(args),
        Command::Man(args) => man::main(args),
    }
}

/// Prints an error and returns its exit code.
fn print_failure(failure: &Failure) -> Exit {
    let (red, cyan, plain) = (print::RED, print::CYAN, print::PLAIN);
    match failure {
        Failure::Diagnosed(text) => console::err(&format!("{}\n", text.trim_end())),
        Failure::Message { what, help } => {
            console::err(&format!("{red}error{plain}: {what}\n"));
            if !help.is_empty() {
                console::err(&format!("{cyan}help{plain}: {help}\n"));
            }
        }
        Failure::OwnPanic(message) => {
            console::err(&format!(
                "{red}error{plain}: rehearsal itself panicked; this is a bug in rehearsal\n\
                 {message}\n\
                 {cyan}help{plain}: please report it with the command line, the scenario and the seed\n"
            ));
            return Exit::OwnPanic;
        }
        other => console::err(&format!("{red}error{plain}: {other}\n")),
    }
    Exit::Usage
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_internal_panic_keeps_its_message_and_exits_with_101() {
        exec::install_panic_hook();
        let failure = exec::catch_panic::<()>(|| panic!("a broken identity")).unwrap_err();
        // Restore the default hook, so that failing tests print their messages.
        let _ = std::panic::take_hook();
        assert!(format!("{failure:?}").contains("a broken identity"), "{failure:?}");
        assert_eq!(print_failure(&failure) as u8, 101);
        assert_eq!(Exit::OwnPanic as u8, 101);
    }
}
