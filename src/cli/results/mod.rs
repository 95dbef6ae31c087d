//! Connects [`rehearsal_store`] to the command line: path arguments, standard output, and the
//! commands that reproduce a run.

mod arguments;

use std::io::{self, Write as _};
use std::path::Path;

use rehearsal_experiments::host::Host;
pub(crate) use rehearsal_experiments::text::display_path;
use rehearsal_reports::Reproduce;
use rehearsal_scenarios::SwarmScenario;
use rehearsal_sim::record::Record;
use rehearsal_store::files;
pub(crate) use rehearsal_store::files::{is_stdout, probe_file, probe_folder, probe_output};
pub(crate) use rehearsal_store::results::{
    GENERATED, MINIMAL, NODE_LOGS, PAGE, Results, ResultsDir, folder_name,
};

pub(super) use self::arguments::check_arguments;
use super::{Failure, console, options, trace};

/// Stores the results of a run. `run` is the command line that reproduces it.
pub(crate) fn put_run(
    shelf: &ResultsDir,
    record: &Record,
    drawn: Option<&SwarmScenario>,
    host: Host,
    run: &str,
) -> Result<Results, Failure> {
    shelf.write_run(record, drawn, host, |minimal| Reproduce {
        run: run.to_owned(),
        minimal: minimal.map(run_line),
        replay: trace::with_subcommand(run, "replay"),
    })
}

/// [`files::put_file`], which also accepts standard output.
pub(crate) fn put_file(path: &Path, text: impl AsRef<[u8]>) -> Result<(), Failure> {
    if is_stdout(path) {
        return console::out(&String::from_utf8_lossy(text.as_ref()));
    }
    files::put_file(path, text.as_ref())
}

/// [`files::write_file`], which also accepts standard output.
pub(crate) fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if is_stdout(path) { io::stdout().write_all(bytes) } else { files::write_file(path, bytes) }
}

/// The command line that runs a scenario file.
pub(crate) fn run_line(file: &Path) -> String {
    let bin = super::bin::option().map_or_else(String::new, |option| format!(" {option}"));
    format!("{} run {}{bin}", options::program(), options::file(&file.display().to_string()))
}
