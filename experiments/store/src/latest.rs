//! `latest`, the link to the newest results of a scenario.
//!
//! It is a symbolic link on Unix and a junction on Windows, where symbolic links need a privilege. On
//! volumes without junctions, and in older Windows results, it is a file containing the folder name.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// Points `folder/latest` at `folder/leaf`. `temporary` is an unused name in `folder`.
pub(crate) fn update(folder: &Path, leaf: &str, temporary: &str) -> io::Result<()> {
    let temporary = folder.join(temporary);
    link(leaf, &temporary, &folder.join("latest")).inspect_err(|_| remove(&temporary))
}

#[cfg(unix)]
fn link(leaf: &str, temporary: &Path, latest: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(leaf, temporary)?;
    fs::rename(temporary, latest)
}

#[cfg(windows)]
fn link(leaf: &str, temporary: &Path, latest: &Path) -> io::Result<()> {
    const ATTEMPTS: usize = 100;
    if junction::create(latest.with_file_name(leaf), temporary).is_err() {
        remove(temporary);
        fs::write(temporary, leaf)?;
    }
    // Remove the old link and retry if the rename fails, because it may refuse to replace a
    // junction. A concurrent run may recreate the link in between, so this can take several
    // attempts.
    for _ in 1..ATTEMPTS {
        if fs::rename(temporary, latest).is_ok() {
            return Ok(());
        }
        remove(latest);
    }
    fs::rename(temporary, latest)
}

/// Removes a symbolic link, junction or plain-file link, but never its target.
fn remove(link: &Path) {
    let _ = fs::remove_file(link).or_else(|_| fs::remove_dir(link));
}

/// Whether the path `latest` is taken by a file or folder that rehearsal did not create.
pub(crate) fn is_foreign(latest: &Path) -> bool {
    let is_digest = |part: &str| part.len() == 8 && part.chars().all(|c| c.is_ascii_hexdigit());
    let is_leaf = |leaf: PathBuf| {
        let leaf = leaf.to_string_lossy();
        !leaf.contains(char::is_whitespace) && leaf.split('-').skip(1).any(is_digest)
    };
    latest.symlink_metadata().is_ok_and(|found| {
        found.is_dir()
            || (found.is_file() && found.len() > 0 && !read_file(latest).is_some_and(is_leaf))
    })
}

/// Whether the `latest` beside a folder points to it.
pub(crate) fn points_to(folder: &Path) -> bool {
    let latest = folder.with_file_name("latest");
    let Some(target) = fs::read_link(&latest).ok().or_else(|| read_file(&latest)) else {
        return false;
    };
    // A junction stores an absolute path.
    let leaf = if cfg!(windows) { target.file_name() } else { Some(target.as_os_str()) };
    leaf == folder.file_name()
}

/// Reads the target of a `latest` that is a plain file.
pub(crate) fn read_file(latest: &Path) -> Option<PathBuf> {
    let is_small = fs::metadata(latest).is_ok_and(|found| found.is_file() && found.len() < 4_096);
    let leaf = is_small.then(|| fs::read_to_string(latest).ok()).flatten()?;
    (!leaf.is_empty()).then(|| PathBuf::from(leaf))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_replaces_the_file_form_and_is_usable_in_a_path() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::write(path("latest"), "old").unwrap();
        assert!(points_to(&path("old")));
        for (previous, leaf) in [("old", "one"), ("one", "two")] {
            fs::create_dir(path(leaf)).unwrap();
            fs::write(path(leaf).join("report.html"), leaf).unwrap();
            update(folder.path(), leaf, ".tmp").unwrap();
            assert_eq!(fs::read_to_string(path("latest/report.html")).unwrap(), leaf);
            assert!(points_to(&path(leaf)) && !points_to(&path(previous)));
        }
        assert!(path("one/report.html").exists() && !path(".tmp").exists());
    }
}
