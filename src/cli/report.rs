//! `rehearsal report`: regenerates the report of a stored run, or writes an index of a results
//! folder.

use std::path::{Path, PathBuf};

use rehearsal_reports::export;
use rehearsal_reports::index::{Index, ScenarioResults};
use rehearsal_store::folder::{multi_run_kind, plots, resolve};
use rehearsal_store::scan;

use super::export::Export;
use super::results::{PAGE, display_path, is_stdout, put_file};
use super::{Exit, Failure, console, print, record_file};

/// Arguments of `report`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// A run folder or a folder of runs: `results/raft-leader-crash/latest`, `results`
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    folder: PathBuf,
    /// Output file, or `-` for stdout [default: DIR/report.html for one run, otherwise DIR/index.html]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    #[command(flatten)]
    export: Export,
    #[command(flatten)]
    open: super::open::Open,
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let folder = resolve(&args.folder)?;
    args.export.probe()?;
    if let Some(kind) = multi_run_kind(&folder) {
        let opens = args.open.is_requested && folder.join(PAGE).is_file();
        if (args.export.is_requested() || opens) && args.out.is_none() {
            if args.export.is_requested() {
                args.export.write(&plots(&folder)?, false)?;
            }
            if opens {
                args.open.page(&folder.join(PAGE));
            } else {
                args.open.warn_unused("this folder has no page");
            }
            return Ok(Exit::Held);
        }
        let file = if folder.join(PAGE).is_file() { PAGE } else { "sweep.json" };
        return Err(Failure::new(
            format!("{} contains {kind} and has no run record", display_path(&folder)),
            format!(
                "open its {file}, use --export DIR without --out, or pass the parent folder to write an index"
            ),
        ));
    }
    let record = folder.join(record_file::NAME);
    if record.symlink_metadata().is_ok() {
        let stored = record_file::read(&record).map_err(|flaw| flaw.into_failure(&record))?;
        let page = stored.page();
        let file = args.out.clone().unwrap_or_else(|| folder.join(PAGE));
        let exit = put(&file, &page, "report", "")?;
        if args.export.is_requested() {
            args.export.write(&export::run(&stored.record), is_stdout(&file))?;
        }
        args.open.page(&file);
        return Ok(exit);
    }
    if folder.join("run.json").is_file() {
        return Err(Failure::new(
            format!("{} has no {}", display_path(&folder), record_file::NAME),
            "the report is generated from that file; run the scenario again",
        ));
    }
    index(&folder, args)
}

/// Exports each result to its own subfolder, and warns about those that cannot be exported.
fn export_all(folder: &Path, found: &Index, export: &Export, quiet: bool) -> Result<(), Failure> {
    for shelf in &found.shelves {
        let runs = shelf.runs.iter().map(|run| &run.folder);
        let sweeps = shelf.sweeps.iter().map(|sweep| &sweep.folder);
        for name in runs.chain(sweeps).chain(shelf.pages.iter().map(|page| &page.folder)) {
            match plots(&folder.join(name)) {
                Ok(plots) => export.join(name).write(&plots, quiet)?,
                Err(_) => console::warn(&format!(
                    "skipping {}: it has no readable record or plots",
                    console::escape_controls(name)
                )),
            }
        }
    }
    Ok(())
}

/// Writes an index page that links to all results below a folder.
fn index(folder: &Path, args: &Args) -> Result<Exit, Failure> {
    let file = args.out.clone().unwrap_or_else(|| folder.join("index.html"));
    let base = if args.out.is_some() { scan::link_prefix(&file, folder)? } else { String::new() };
    let found = scan::build_index(folder, &base)?;
    if found.shelves.is_empty() {
        return Err(match found.unreadable.as_slice() {
            [] => Failure::new(
                format!("there are no results in {}", display_path(folder)),
                "`run` writes them to `results`; pass that folder or a subfolder",
            ),
            [first, ..] => Failure::new(
                format!(
                    "no result in {} can be read; {}: {}",
                    display_path(folder),
                    console::escape_controls(&first.file),
                    first.why
                ),
                "run the scenario again to regenerate it",
            ),
        });
    }
    let exit = put(
        &file,
        &rehearsal_reports::index::index(&found),
        "index",
        &format!(" ({})", contents(&found)),
    )?;
    if let Some(first) = found.unreadable.first() {
        console::err(&format!(
            "{} could not be read (listed in the index); {}: {}\n",
            print::counted(found.unreadable.len() as u64, "file"),
            console::escape_controls(&first.file),
            first.why
        ));
    }
    if args.export.is_requested() {
        export_all(folder, &found, &args.export, is_stdout(&file))?;
    }
    args.open.page(&file);
    Ok(exit)
}

/// Counts the results in an index: `4 runs, 1 sweep`.
fn contents(found: &Index) -> String {
    let all = |of: fn(&ScenarioResults) -> usize| {
        found.shelves.iter().map(|shelf| of(shelf) as u64).sum()
    };
    let names = found
        .shelves
        .iter()
        .flat_map(|shelf| &shelf.pages)
        .filter_map(|page| page.folder.rsplit(['/', '\\']).next());
    let [matrices, curves] = ["matrix-", "curve-"]
        .map(|kind| names.clone().filter(|name| name.starts_with(kind)).count() as u64);
    let pages: u64 = all(|shelf| shelf.pages.len());
    let kinds = [
        (all(|shelf| shelf.runs.len()), "run", "runs"),
        (all(|shelf| shelf.sweeps.len()), "sweep", "sweeps"),
        (matrices, "matrix", "matrices"),
        (pages - matrices - curves, "comparison", "comparisons"),
        (curves, "curve", "curves"),
    ];
    let some = kinds.into_iter().filter(|(count, ..)| *count > 0);
    let counted = some.map(|(count, one, many)| {
        format!("{} {}", print::grouped(count), if count == 1 { one } else { many })
    });
    counted.collect::<Vec<_>>().join(", ")
}

/// Writes a page to `file` and prints its path. If `file` is `-`, prints the page instead.
fn put(file: &Path, page: &str, what: &str, more: &str) -> Result<Exit, Failure> {
    if is_stdout(file) {
        console::out(page)?;
        return Ok(Exit::Held);
    }
    put_file(file, page)?;
    console::out(&format!("{what:<13} {}{more}\n", display_path(file)))?;
    Ok(Exit::Held)
}
