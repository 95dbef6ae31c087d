//! Finds history files in folders, and reads them.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use rehearsal_scenarios::text;
use rehearsal_sim::sort::CompactSort;

use crate::cli::results::display_path;
use crate::cli::{Failure, console, record_file};

const MAX_BYTES: u64 = 4 << 30;
/// The size limit for a pipe or standard input. It is lower than that of a file, because the size
/// is unknown until the whole stream is in memory.
const MAX_STREAM_BYTES: u64 = 512 << 20;
/// Estimated bytes of memory for each byte and each line of a history.
const MEMORY_PER_BYTE: usize = 16;
const MEMORY_PER_LINE: usize = 300;
const EXTENSIONS: [&str; 8] = ["edn", "json", "jsonl", "log", "txt", "hist", "history", "dbcop"];
/// Files that identify a folder of rehearsal's results.
const RESULT_FILES: [&str; 5] =
    [record_file::NAME, "curve.json", "sweep.json", "matrix.json", "compare.json"];
/// Files that identify a run in a Jepsen or Maelstrom store.
const STORE_FILES: [&str; 4] = ["results.edn", "jepsen.log", "test.jepsen", "test.fressian"];
/// The file names under which a run stores its history, in order of preference.
const HISTORIES: [&str; 4] = ["history.edn", "history.json", "history.jsonl", "history.txt"];

fn is_stdin(file: &Path) -> bool {
    file.as_os_str() == "-"
}

pub(super) fn display_name(file: &Path) -> String {
    if is_stdin(file) { "standard input".to_owned() } else { display_path(file) }
}

/// Extracts the workload's name from a path of the form `store/WORKLOAD/TIME/history.txt`.
pub(super) fn store_workload(file: &Path) -> Option<String> {
    let name = file.file_name()?.to_str()?;
    if !HISTORIES.contains(&name) && !STORE_FILES.contains(&name) {
        return None;
    }
    Some(file.canonicalize().ok()?.ancestors().nth(2)?.file_name()?.to_str()?.to_owned())
}

pub(super) fn read(file: &Path) -> Result<String, Failure> {
    read_within_limits(file).map_err(|error| {
        let (why, help) = match error.kind() {
            io::ErrorKind::FileTooLarge => {
                (error.to_string(), "split the history by key, or record a shorter one")
            }
            io::ErrorKind::InvalidData => (error.to_string(), "a history must be a text file"),
            _ => (console::describe_io_error(&error), "give the path of a history file"),
        };
        Failure::new(format!("cannot read {}: {why}", display_name(file)), help)
    })
}

fn read_within_limits(file: &Path) -> io::Result<String> {
    let text = if is_stdin(file) {
        text::read(io::stdin().lock(), MAX_STREAM_BYTES)?
    } else {
        let size = file.metadata()?.len();
        if size <= MAX_BYTES {
            require_memory(usize::try_from(size).unwrap_or(usize::MAX), 0)?;
        }
        text::read_file(file, if file.is_file() { MAX_BYTES } else { MAX_STREAM_BYTES })?
    };
    require_memory(text.len(), text.lines().count())?;
    Ok(text)
}

/// Tries to reserve the memory that checking needs, since a later allocation failure would abort.
fn require_memory(bytes: usize, lines: usize) -> io::Result<()> {
    let needed =
        bytes.saturating_mul(MEMORY_PER_BYTE).saturating_add(lines.saturating_mul(MEMORY_PER_LINE));
    std::hint::black_box(&mut Vec::<u8>::new()).try_reserve_exact(needed).map_err(|_| {
        let why = format!("it needs about {} MiB, which exceeds the memory limit", needed >> 20);
        io::Error::new(io::ErrorKind::FileTooLarge, why)
    })
}

/// Replaces each folder in `paths` with the history files below it. A file that is reachable twice,
/// such as through a `latest` link, is listed once.
pub(super) fn expand(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let (mut files, mut seen) = (Vec::new(), BTreeSet::new());
    for path in paths {
        if !path.is_dir() || is_stdin(path) {
            files.push(path.clone());
            continue;
        }
        let mut found = walk(path, false).map_err(|error| {
            let what = format!(
                "cannot list {}: {}",
                display_path(path),
                console::describe_io_error(&error)
            );
            Failure::new(what, "give the paths of the files instead")
        })?;
        if found.is_empty() {
            let help = format!(
                "folders are searched for *.{}; `run --history` adds a history to a run's results",
                EXTENSIONS.join(", *.")
            );
            return Err(Failure::new(
                format!("there are no histories in {}", display_path(path)),
                help,
            ));
        }
        found.retain(|file| file.canonicalize().map_or(true, |file| seen.insert(file)));
        files.extend(found);
    }
    Ok(files)
}

/// Lists the history files below a folder, without following links to folders. A run's folder holds
/// one history in several formats, next to results and node logs; only one copy is listed.
fn walk(folder: &Path, is_inside_run: bool) -> io::Result<Vec<PathBuf>> {
    let has = |name: &&str| folder.join(name).is_file();
    let is_run = is_inside_run
        || RESULT_FILES.iter().chain(&STORE_FILES).any(has)
        || ["history.edn", "history.txt"].iter().all(has);
    let history = HISTORIES.into_iter().find(has).filter(|_| is_run);
    let mut entries: Vec<PathBuf> =
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    entries.compact_sort();
    let mut files: Vec<PathBuf> = history.iter().map(|name| folder.join(name)).collect();
    for path in entries {
        if path.is_dir() {
            let is_copy = history.is_some() && path.ends_with("independent");
            if !is_copy && !path.is_symlink() {
                files.extend(walk(&path, is_run)?);
            }
        } else if has_history_extension(&path) && (!is_run || is_extra_history(&path)?) {
            files.push(path);
        }
    }
    // An interrupted Jepsen run leaves only its log, which contains the history so far.
    if files.is_empty() && has(&"jepsen.log") {
        files.push(folder.join("jepsen.log"));
    }
    Ok(files)
}

fn has_history_extension(file: &Path) -> bool {
    let extension = file.extension().unwrap_or_default();
    EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
}

/// Whether a file in a run's folder is a separate history: it is not a standard output of the run,
/// and its first lines parse as a history.
fn is_extra_history(file: &Path) -> io::Result<bool> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let is_copy = HISTORIES.contains(&&*name) || name.starts_with("history.key-");
    if is_copy || STORE_FILES.contains(&&*name) || !file.is_file() {
        return Ok(false);
    }
    let mut start = Vec::new();
    fs::File::open(file)?.take(4096).read_to_end(&mut start)?;
    Ok(crate::formats::starts_like_history(&String::from_utf8_lossy(&start)))
}
