//! Writes the HTML replay of a failed test (feature `html`).
//!
//! Each function returns a line to append to the failure message. Without the feature, it returns
//! an empty string.

use std::io;
use std::path::Path;

use rehearsal_sim::record::Record;

use crate::text::{describe_io_error, display_path};

/// Writes the HTML replay of a saved scenario next to its file. This runs the scenario once more.
#[cfg(feature = "prop")]
pub(crate) fn beside(file: &Path, text: &str, catalog: &[rehearsal_sim::catalog::Entry]) -> String {
    if !cfg!(feature = "html") {
        return String::new();
    }
    match crate::case::load_case(text, catalog) {
        Ok((entry, mut plan, seed)) => {
            let name = file.display().to_string();
            plan.scenario.clone_from(&name);
            let record = (entry.run)(&plan, seed, &rehearsal_sim::plan::RunOptions::TRACED);
            let call = crate::reproduce::Source::File(&name).call(&record.head, None);
            save(&file.with_extension("html"), &record, &call)
        }
        Err(why) => format!("\nCould not write the replay: {why}\n"),
    }
}

/// Writes the HTML replay of a traced run into a folder next to the test executable. `call` is the
/// Rust expression that reproduces the run.
pub(crate) fn in_build_folder(record: &Record, call: &str) -> String {
    if !cfg!(feature = "html") {
        return String::new();
    }
    let name = format!("{}-{}.html", record.head.protocol, record.head.digest);
    match std::env::current_exe() {
        Ok(test) => save(&test.with_file_name("replays").join(name), record, call),
        Err(error) => format!("\nCould not find the build folder: {}\n", describe_io_error(&error)),
    }
}

fn save(path: &Path, record: &Record, call: &str) -> String {
    match write(path, record, call) {
        Ok(()) => format!("\nreplay:    {}\n", display_path(path)),
        Err(error) => format!(
            "\nCould not write the replay {}: {}\n",
            display_path(path),
            describe_io_error(&error)
        ),
    }
}

#[cfg(feature = "html")]
fn write(path: &Path, record: &Record, call: &str) -> io::Result<()> {
    use rehearsal_reports::{Reproduce, is_page, report};

    if std::fs::read(path).is_ok_and(|old| !old.is_empty() && !is_page(&old)) {
        return Err(io::Error::other("the file exists and is not a page of rehearsal"));
    }
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let reproduce = Reproduce { run: call.to_owned(), ..Reproduce::default() };
    std::fs::write(path, report(record, &reproduce))
}

#[cfg(not(feature = "html"))]
fn write(_: &Path, _: &Record, _: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
