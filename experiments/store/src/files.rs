//! Writes single files atomically, and checks output paths in advance.

use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::files::sync_folder_of;
use rehearsal_experiments::text::{self, display_path};

use crate::overwrite::{self, Kind};

/// Runs `work` under the process-wide write lock, which is not reentrant. An interrupt handler exits
/// while it holds this lock, so every write is either complete or not started. Keep `work` short.
pub fn with_write_lock<T>(work: impl FnOnce() -> T) -> T {
    static WRITING: Mutex<()> = Mutex::new(());
    let _held = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    work()
}

/// Writes a file atomically and durably, unless that would replace a file of another kind.
pub fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if is_stdout(path) {
        return Err(io::Error::other("standard output is not a file"));
    }
    let Some(path) = replaced_file(path) else {
        let through = std::fs::OpenOptions::new().append(true).create(true).open(path);
        return through?.write_all(bytes);
    };
    overwrite::check_content(&path, bytes)?;
    let temporary = temporary_path(&path);
    let write = || {
        let mut file = std::fs::File::create_new(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        std::fs::rename(&temporary, &path)
    };
    write().inspect_err(|_| {
        let _ = std::fs::remove_file(&temporary);
    })?;
    sync_folder_of(&path)
}

/// [`write_file`] under the [write lock](with_write_lock), with an error message for the user.
pub fn put_file(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let write = || write_file(path, bytes);
    // A write to a pipe can block indefinitely, so it must not hold the lock that the interrupt
    // handler needs.
    let written = if replaced_file(path).is_some() { with_write_lock(write) } else { write() };
    written.map_err(|error| unwritable_file(path, &error))
}

/// Checks that a folder can be created or written to, without creating it.
pub fn probe_folder(folder: &Path) -> io::Result<()> {
    let existing = folder.ancestors().find(|folder| folder.symlink_metadata().is_ok());
    let probe = existing.unwrap_or(Path::new(".")).join(format!(".probe.tmp-{}", unique_suffix()));
    with_write_lock(|| std::fs::create_dir(&probe).and_then(|()| std::fs::remove_dir(&probe)))
}

/// Checks in advance that an output of this kind can be written to `path`.
pub fn probe_output(path: &Path, kind: Kind) -> Result<(), Failure> {
    if !is_stdout(path) {
        overwrite::check(path, kind).map_err(|error| unwritable_file(path, &error))?;
    }
    probe_file(path, &[])
}

/// Fails if writing to `path` would replace one of the inputs.
pub fn check_not_input(path: &Path, inputs: &[&Path]) -> Result<(), Failure> {
    if replaced_file(path).is_some()
        && inputs.iter().any(|input| overwrite::is_same_file(input, path))
    {
        return Err(Failure::new(
            format!("{} is an input and would be overwritten", display_path(path)),
            "choose another output path",
        ));
    }
    Ok(())
}

/// Checks in advance that `path` is writable and is not one of the inputs.
pub fn probe_file(path: &Path, inputs: &[&Path]) -> Result<(), Failure> {
    if path.is_dir() {
        return Err(unwritable_file(path, &ErrorKind::IsADirectory.into()));
    }
    let Some(file) = replaced_file(path) else { return Ok(()) };
    check_not_input(path, inputs)?;
    let temporary = temporary_path(&file);
    let probe = || {
        std::fs::File::create_new(&temporary)?;
        std::fs::remove_file(&temporary)
    };
    with_write_lock(probe).map_err(|error| unwritable_file(path, &error))
}

/// Whether `path` is `-`, `/dev/stdout` or a link to it. Standard output may be redirected to a
/// file that other processes also write to, so it is never replaced.
pub fn is_stdout(path: &Path) -> bool {
    let stdout = Path::new("/dev/stdout");
    path.as_os_str() == "-"
        || path == stdout
        || path.read_link().is_ok_and(|target| target == stdout)
}

/// Returns the regular file that a write to `path` replaces, following symbolic links. Returns
/// `None` for paths that are written in place: devices, pipes and dangling links.
fn replaced_file(path: &Path) -> Option<PathBuf> {
    match path.symlink_metadata() {
        _ if is_stdout(path) => None,
        Ok(found) if !found.is_file() => path.canonicalize().ok().filter(|file| file.is_file()),
        _ => Some(path.to_owned()),
    }
}

fn temporary_path(path: &Path) -> PathBuf {
    path.with_file_name(format!(".file.tmp-{}", unique_suffix()))
}

/// The error for a file that cannot be written.
pub fn unwritable_file(path: &Path, error: &io::Error) -> Failure {
    let (why, help) = match error.kind() {
        ErrorKind::NotFound => ("its folder does not exist".to_owned(), "create the folder first"),
        _ => (text::describe_io_error(error), "choose another output path"),
    };
    Failure::new(format!("cannot write {}: {why}", display_path(path)), help)
}

/// Returns a suffix for temporary names that is unique among all running processes on this machine.
pub(crate) fn unique_suffix() -> String {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    format!("{}-{}", std::process::id(), CALLS.fetch_add(1, Ordering::Relaxed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_output_is_left_to_the_caller() {
        let error = write_file(Path::new("-"), b"text").unwrap_err();
        assert_eq!(error.to_string(), "standard output is not a file");
    }

    #[test]
    fn an_output_replaces_only_its_own_kind() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("junit.xml");
        let report = |name| format!("<?xml?>\n<testsuites name=\"rehearsal {name}\"/>");
        for name in ["sweep", "grade"] {
            put_file(&path, report(name).as_bytes()).unwrap();
            assert_eq!(std::fs::read_to_string(&path).unwrap(), report(name));
        }
        std::fs::write(&path, "notes").unwrap();
        let failure = put_file(&path, report("sweep").as_bytes()).unwrap_err();
        assert!(format!("{failure:?}").contains("it is not a JUnit report"), "{failure:?}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "notes");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
