//! `--export DIR`: writes plots as SVG and their data as CSV.

use std::fs;
use std::path::{Path, PathBuf};

use rehearsal_reports::export::{ExportedPlot, is_data_of, is_unmodified};
use rehearsal_scenarios::text;

use super::overwrite::Kind;
use super::results::{self, shown};
use super::{Failure, print, say};

/// Maximum size of an earlier export that can be recognized, in bytes.
const MAX_BYTES: u64 = 256 << 20;

#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Export {
    /// Also write every plot to this folder as SVG, with its data as CSV
    #[arg(id = "export", long = "export", value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub(crate) folder: Option<PathBuf>,
}

impl Export {
    pub(crate) fn is_requested(&self) -> bool {
        self.folder.is_some()
    }

    /// An export to a subfolder.
    pub(crate) fn join(&self, name: &str) -> Export {
        Export { folder: self.folder.as_ref().map(|folder| folder.join(name)) }
    }

    /// Checks that the folder is writable, before any simulation runs.
    pub(crate) fn probe(&self) -> Result<(), Failure> {
        let Some(folder) = &self.folder else { return Ok(()) };
        if results::is_stdout(folder) {
            return Err(unwritable(folder, "plots cannot be written to standard output"));
        }
        results::probe_folder(folder).map_err(|error| unwritable(folder, &say::why(&error)))
    }

    /// Writes the plots, and prints their location unless `quiet`. If any file must not be replaced,
    /// nothing is written.
    pub(crate) fn write(&self, plots: &[ExportedPlot], quiet: bool) -> Result<(), Failure> {
        let Some(folder) = &self.folder else { return Ok(()) };
        if plots.is_empty() {
            let folder = shown(folder);
            say::warn(&format!(
                "nothing was exported to {folder}: there is too little data to plot"
            ));
            return Ok(());
        }
        fs::create_dir_all(folder).map_err(|error| unwritable(folder, &say::why(&error)))?;
        let mut files = Vec::new();
        for plot in plots {
            let [svg, csv] =
                ["svg", "csv"].map(|kind| folder.join(format!("{}.{kind}", plot.name)));
            results::probe_output(&svg, Kind::Chart)?;
            if let Some(file) = edited_file(&csv, &svg, plot) {
                let why = format!("{} was edited, or was not written by rehearsal", shown(file));
                return Err(unwritable(folder, &why));
            }
            files.extend([(csv, &plot.csv), (svg, &plot.svg)]);
        }
        files.iter().try_for_each(|(path, text)| results::put_file(path, text))?;
        if quiet {
            return Ok(());
        }
        let count = print::counted(plots.len() as u64, "plot");
        say::out(&format!("export        {} ({count} as SVG and CSV)\n", shown(folder)))
    }
}

/// The file that must not be replaced, if any. The SVG holds the digests of both.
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
        format!("cannot export to {}: {why}", shown(folder)),
        "choose another folder with --export DIR",
    )
}
