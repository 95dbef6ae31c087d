//! Reads configuration files. The limits apply to a whole import, and count a file each time that
//! it is included.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use glob::{MatchOptions, Pattern};
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, escape_controls};
use rehearsal_scenarios::text::decode;

use super::directive::Site;

const MAX_BYTES: u64 = 4 << 20;
/// The limit on the paths that are looked up, including the entries of folders.
const MAX_PATHS: u32 = 20_000;

pub(super) struct File {
    pub(super) path: PathBuf,
    pub(super) text: String,
    name: Rc<str>,
}

impl File {
    pub(super) fn site(&self, line: usize) -> Site {
        Site { file: self.name.clone(), line }
    }
}

/// Counts what has been read.
#[derive(Default)]
pub(super) struct Files {
    bytes: u64,
    paths: u32,
}

impl Files {
    /// A folder stands for its `nginx.conf`, or for its `.cfg` files as with `haproxy -f`.
    pub(super) fn read_arguments(&mut self, paths: &[PathBuf]) -> Result<Vec<File>, Failure> {
        let mut all = Vec::new();
        for path in paths {
            if path.join("nginx.conf").is_file() {
                all.push(path.join("nginx.conf"));
            } else if path.is_dir() {
                all.extend(
                    self.find(path, Path::new("*.cfg"))?.into_iter().filter(|one| one.is_file()),
                );
            } else {
                all.push(path.clone());
            }
        }
        all.iter().map(|path| self.read(path)).collect()
    }

    pub(super) fn read(&mut self, path: &Path) -> Result<File, Failure> {
        let (mut bytes, limit) = (Vec::new(), MAX_BYTES - self.bytes + 1);
        let length = if path == Path::new("-") {
            io::stdin().take(limit).read_to_end(&mut bytes)
        } else {
            std::fs::File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes))
        };
        self.bytes += length.map_err(|error| unreadable(path, &error))? as u64;
        if self.bytes > MAX_BYTES {
            return Err(exceeds(path, &format!("{} MiB", MAX_BYTES >> 20)));
        }
        // Both products accept comments in any 8-bit encoding.
        let text = decode(bytes.clone())
            .or_else(|_| decode(String::from_utf8_lossy(&bytes).into_owned().into_bytes()))
            .map_err(|error| unreadable(path, &error))?;
        Ok(File { path: path.to_owned(), text, name: display(path).into() })
    }

    /// Returns the existing paths that match `pattern` from `root`, sorted. `glob::glob` would have
    /// no limit on the folders that it visits.
    pub(super) fn find(&mut self, root: &Path, pattern: &Path) -> Result<Vec<PathBuf>, Failure> {
        self.count(root)?;
        let mut found = vec![root.to_owned()];
        for part in pattern {
            let wildcard = part.to_str().filter(|part| has_wildcard(part));
            match wildcard.and_then(|part| Pattern::new(part).ok()) {
                Some(pattern) => found = self.entries(&found, &pattern)?,
                None => found.iter_mut().for_each(|path| path.push(part)),
            }
            found.retain(|path| path.symlink_metadata().is_ok());
        }
        found.sort();
        Ok(found)
    }

    fn entries(&mut self, folders: &[PathBuf], pattern: &Pattern) -> Result<Vec<PathBuf>, Failure> {
        let options = MatchOptions { require_literal_leading_dot: true, ..MatchOptions::new() };
        let mut found = Vec::new();
        for folder in folders.iter().filter(|folder| folder.is_dir()) {
            for entry in folder.read_dir().map_err(|error| unreadable(folder, &error))? {
                self.count(folder)?;
                let name = entry.map_err(|error| unreadable(folder, &error))?.file_name();
                if pattern.matches_with(&name.to_string_lossy(), options) {
                    found.push(folder.join(name));
                }
            }
        }
        Ok(found)
    }

    fn count(&mut self, folder: &Path) -> Result<(), Failure> {
        self.paths += 1;
        if self.paths > MAX_PATHS {
            return Err(exceeds(folder, &format!("{MAX_PATHS} included files")));
        }
        Ok(())
    }
}

pub(super) fn has_wildcard(pattern: &str) -> bool {
    pattern.contains(['*', '?', '['])
}

fn display(path: &Path) -> String {
    escape_controls(path.to_string_lossy().trim_start_matches("./"))
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    let what = format!("cannot read `{}`: {}", display(path), describe_io_error(error));
    Failure::new(what, "check the path and its permissions")
}

fn exceeds(path: &Path, limit: &str) -> Failure {
    let what = format!("the configuration exceeds the limit of {limit} in `{}`", display(path));
    Failure::new(
        what,
        "remove repeated includes, or import a file with only the backend that you need",
    )
}
