//! Writes plots as SVG and their data as CSV, without replacing files that the user has edited.

use std::fs;
use std::path::Path;

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, display_path};
use rehearsal_reports::export::{ExportedPlot, is_data_of, is_unmodified};
use rehearsal_scenarios::text;

use crate::files::{is_stdout, probe_folder, probe_output, put_file};
use crate::overwrite::Kind;

/// Maximum size of an earlier export that can be recognized, in bytes.
const MAX_BYTES: u64 = 256 << 20;

/// Checks in advance that `folder` is writable.
pub fn probe(folder: &Path) -> Result<(), Failure> {
    if is_stdout(folder) {
        return Err(unwritable(folder, "plots cannot be written to standard output"));
    }
    probe_folder(folder).map_err(|error| unwritable(folder, &describe_io_error(&error)))
}

/// Writes the plots. If any file must not be replaced, nothing is written.
pub fn write(folder: &Path, plots: &[ExportedPlot]) -> Result<(), Failure> {
    fs::create_dir_all(folder).map_err(|error| unwritable(folder, &describe_io_error(&error)))?;
    let mut files = Vec::new();
    for plot in plots {
        let [svg, csv] = ["svg", "csv"].map(|kind| folder.join(format!("{}.{kind}", plot.name)));
        probe_output(&svg, Kind::Chart)?;
        if let Some(file) = edited_file(&csv, &svg, plot) {
            let why = format!("{} was edited, or was not written by rehearsal", display_path(file));
            return Err(unwritable(folder, &why));
        }
        files.extend([(csv, &plot.csv), (svg, &plot.svg)]);
    }
    files.iter().try_for_each(|(path, text)| put_file(path, text.as_bytes()))
}

/// Returns the file that the user edited or created, if any. An exported SVG contains the digests
/// of both files.
fn edited_file<'a>(csv: &'a Path, svg: &'a Path, plot: &ExportedPlot) -> Option<&'a Path> {
    let read = |path: &Path| path.is_file().then(|| text::read_file(path, MAX_BYTES).ok())?;
    let edited = |path: &'a Path, new: &str, is_export: &dyn Fn(&str) -> bool| {
        let is_ours = |old: String| old.is_empty() || old == new || is_export(&old);
        (path.exists() && !read(path).is_some_and(is_ours)).then_some(path)
    };
    edited(svg, &plot.svg, &is_unmodified).or_else(|| {
        edited(csv, &plot.csv, &|old| read(svg).is_some_and(|svg| is_data_of(old, &svg)))
    })
}

fn unwritable(folder: &Path, why: &str) -> Failure {
    Failure::new(
        format!("cannot export to {}: {why}", display_path(folder)),
        "choose another folder with --export DIR",
    )
}
