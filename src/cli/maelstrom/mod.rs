//! `rehearsal maelstrom test`: translates Maelstrom's command line to a `run` or `sweep`, prints
//! that command and executes it.

mod arguments;
mod settings;

use std::ffi::OsString;

use clap::Args as _;
use rehearsal_experiments::text::quote;
use rehearsal_sim::catalog::Entry;

use self::arguments::Test;
use super::{BeforeRun, Exit, Failure, console, options};

/// The scenario that holds the settings common to all tests.
const BASE: &str = "glomers/base";
/// The hyphen, and the characters that web pages and editors put in its place.
const DASHES: [char; 5] = ['-', '\u{2010}', '\u{2013}', '\u{2014}', '\u{2212}'];

/// Arguments of `maelstrom`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Debug)]
enum Command {
    /// Run a workload against a program, with Maelstrom's options and defaults
    Test(Box<Test>),
    #[command(external_subcommand)]
    Other(Vec<String>),
}

pub(crate) fn main(catalog: &[Entry], args: &Args, before_run: BeforeRun) -> Result<Exit, Failure> {
    let test = match &args.command {
        Command::Test(test) => test,
        Command::Other(words) => {
            let help = match words[0].as_str() {
                "serve" => "`report results --open` shows an index of all results",
                _ => "use `maelstrom test`; `maelstrom test --help` lists its options",
            };
            let name = console::escape_controls(&words[0]);
            return Err(Failure::new(format!("`maelstrom {name}` is not supported"), help));
        }
    };
    let words = command(test)?;
    let quoted = Vec::from_iter(words.iter().map(|word| quote(word))).join(" ");
    let line = format!("equivalent:   {} {quoted}\n", options::program());
    if test.json {
        console::err(&line);
    } else {
        console::out(&line)?;
    }
    let words = [options::program().to_owned()].into_iter().chain(words);
    Ok(super::execute(catalog, words.map(OsString::from).collect(), before_run))
}

/// The arguments of the equivalent command.
fn command(test: &Test) -> Result<Vec<String>, Failure> {
    test.reject_unsupported()?;
    let is_sweep = test.test_count > 1;
    let mut words = vec![if is_sweep { "sweep" } else { "run" }.to_owned(), BASE.to_owned()];
    let mut add = |name: &str, value: String| {
        if value.starts_with('-') {
            words.push(format!("{name}={value}"));
        } else {
            words.extend([name.to_owned(), value]);
        }
    };
    if is_sweep {
        let first = test.seed.unwrap_or(1);
        add("--seeds", format!("{first}..{}", first.saturating_add(test.test_count)));
    } else if let Some(seed) = test.seed {
        add("--seed", seed.to_string());
    }
    add("--bin", test.bin.clone());
    settings::of(test)?.into_iter().for_each(|setting| add("--set", setting));
    test.out.iter().for_each(|folder| add("--out", folder.clone()));
    let flags = [
        ("--twice", test.twice),
        ("--json", test.json),
        ("--verbose", test.verbose),
        ("--open", test.open),
    ];
    words.extend(flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| (*flag).to_owned()));
    Ok(words)
}

/// Expands `test` to `maelstrom test`, so that this program can replace Maelstrom's in a script.
/// Also repairs options that were pasted with a typographic dash, as in `–-nemesis`. Maelstrom
/// passes such words to the program, and so runs without the option.
pub(super) fn normalize(mut args: Vec<OsString>) -> Vec<OsString> {
    if args.get(1).is_some_and(|subcommand| subcommand == "test") {
        args.insert(1, "maelstrom".into());
    }
    if args.get(1).is_none_or(|subcommand| subcommand != "maelstrom") {
        return args;
    }
    let known = Test::augment_args(clap::Command::new("test"));
    for arg in &mut args {
        let Some(text) = arg.to_str() else { continue };
        let rest = text.trim_start_matches(DASHES);
        let name = rest.split('=').next().unwrap_or_default();
        let is_known = known.get_arguments().any(|option| option.get_long() == Some(name));
        if (is_known || name == "w") && !text[..text.len() - rest.len()].is_ascii() {
            let dashes = if is_known { "--" } else { "-" };
            console::warn(&format!("read a typographic dash as a hyphen in `{dashes}{name}`"));
            *arg = format!("{dashes}{rest}").into();
        }
    }
    args
}
