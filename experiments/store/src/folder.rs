//! Finds and identifies the result folder that a path refers to.

use std::path::{Path, PathBuf};
use std::{fs, io};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, display_path};
use rehearsal_reports::export::{self, ExportedPlot};

use crate::{latest, record_file};

/// Resolves a path argument to a result folder. A record file resolves to its parent, and a
/// `latest` that is a plain file resolves to the folder it names.
pub fn resolve(named: &Path) -> Result<PathBuf, Failure> {
    let found = match named.metadata() {
        Ok(found) => found,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(match fs::read_link(named) {
                Ok(target) => Failure::new(
                    format!(
                        "{} points to {}, which does not exist",
                        display_path(named),
                        display_path(&target)
                    ),
                    "pass another run folder",
                ),
                Err(_) => Failure::new(
                    format!("there is no folder {}", display_path(named)),
                    "pass a run folder, like results/raft-leader-crash/latest, or a parent folder",
                ),
            });
        }
        Err(error) => {
            return Err(Failure::new(
                format!("cannot read {}: {}", display_path(named), describe_io_error(&error)),
                "pass another folder",
            ));
        }
    };
    if found.is_dir() {
        return Ok(named.to_owned());
    }
    if named.file_name().is_some_and(|name| name == record_file::NAME) {
        let parent = named.parent().filter(|parent| !parent.as_os_str().is_empty());
        return Ok(parent.unwrap_or(Path::new(".")).to_owned());
    }
    if named.file_name().is_some_and(|name| name == "latest") {
        let folder = latest::read_file(named).map(|leaf| named.with_file_name(leaf));
        if let Some(folder) = folder.filter(|folder| folder.is_dir()) {
            return Ok(folder);
        }
    }
    Err(Failure::new(
        format!("{} is a file", display_path(named)),
        "pass a run folder, or a parent folder",
    ))
}

/// If `folder` holds a matrix, comparison or sweep, returns a description of it. Such folders have
/// no records, so their pages cannot be regenerated.
pub fn multi_run_kind(folder: &Path) -> Option<&'static str> {
    let kinds = [
        ("matrix.json", "the results of a matrix"),
        ("compare.json", "a comparison"),
        ("curve.json", "a capacity curve"),
        ("sweep.json", "a sweep"),
    ];
    kinds.into_iter().find(|(file, _)| folder.join(file).is_file()).map(|(_, kind)| kind)
}

/// The plots of one result folder.
pub fn plots(folder: &Path) -> Result<Vec<ExportedPlot>, Failure> {
    let [record, plots] = [record_file::NAME, record_file::PLOTS].map(|name| folder.join(name));
    if multi_run_kind(folder).is_some() {
        return record_file::read_plots(&plots).map_err(|error| error.into_failure(&plots));
    }
    Ok(export::run(
        &record_file::read(&record).map_err(|error| error.into_failure(&record))?.record,
    ))
}
