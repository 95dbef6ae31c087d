//! Prevents an output from replacing an input, another output or a file of a different kind.
//!
//! The command line checks its path arguments before any work. Each write also checks the file that
//! it replaces, because some file names are known only once the results exist.

mod kind;

use std::path::{Path, PathBuf};
use std::{fs, io};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::display_path;

pub use self::kind::Kind;

/// Maximum length of a chain of symbolic links, as on Linux.
const MAX_LINKS: usize = 40;

/// Fails if writing an output of this kind to `path` would destroy data.
pub(crate) fn check(path: &Path, kind: Kind) -> io::Result<()> {
    if kind.may_replace(path)? { Ok(()) } else { Err(io::Error::other(kind.mismatch())) }
}

/// [`check`] for the kind of output that `bytes` contains.
pub(crate) fn check_content(path: &Path, bytes: &[u8]) -> io::Result<()> {
    Kind::of(bytes).map_or(Ok(()), |kind| check(path, kind))
}

/// Fails if the output `file` is also the output `other`, or one of its parent folders.
pub fn check_distinct(file: &Path, other: &Path) -> Result<(), Failure> {
    if !resolve(other).starts_with(resolve(file)) {
        return Ok(());
    }
    Err(Failure::new(
        format!("the outputs {} and {} use the same path", display_path(file), display_path(other)),
        "choose a different path for one of them",
    ))
}

/// Whether two paths refer to one existing file.
pub fn is_same_file(a: &Path, b: &Path) -> bool {
    #[cfg(unix)]
    let identity = |path: &Path| {
        use std::os::unix::fs::MetadataExt as _;
        path.metadata().ok().map(|found| (found.dev(), found.ino()))
    };
    // Outside Unix, hard links to one file are not detected. That loses no data: an output is
    // renamed into place, so the other link keeps the old content.
    #[cfg(not(unix))]
    let identity = |path: &Path| path.canonicalize().ok();
    identity(a).is_some_and(|a| Some(a) == identity(b))
}

/// The canonical form of a path that may not exist yet.
pub fn resolve(path: &Path) -> PathBuf {
    let mut resolved = PathBuf::new();
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    follow(&path, &mut resolved, &mut 0);
    resolved
}

fn follow(path: &Path, resolved: &mut PathBuf, links: &mut usize) {
    for part in path {
        if part == ".." {
            resolved.pop();
        } else if let Some(target) =
            fs::read_link(resolved.join(part)).ok().filter(|_| *links < MAX_LINKS)
        {
            *links += 1;
            follow(&target, resolved, links);
        } else {
            resolved.push(part);
        }
    }
}
