//! The flags for opening a file.

use std::io;
use std::path::Path;

use super::{File, call};
use crate::host::Host;

/// Options for opening a file, like `tokio::fs::OpenOptions`.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    pub(super) read: bool,
    write: bool,
    pub(super) append: bool,
    pub(super) truncate: bool,
    pub(super) create: bool,
    pub(super) create_new: bool,
}

impl OpenOptions {
    /// Creates options that are all `false`.
    pub fn new() -> OpenOptions {
        OpenOptions::default()
    }

    /// Allows reads.
    pub fn read(&mut self, read: bool) -> &mut OpenOptions {
        self.read = read;
        self
    }

    /// Allows writes.
    pub fn write(&mut self, write: bool) -> &mut OpenOptions {
        self.write = write;
        self
    }

    /// Allows writes, and makes each one go to the end of the file.
    pub fn append(&mut self, append: bool) -> &mut OpenOptions {
        self.append = append;
        self
    }

    /// Empties the file if it exists.
    pub fn truncate(&mut self, truncate: bool) -> &mut OpenOptions {
        self.truncate = truncate;
        self
    }

    /// Creates the file if it does not exist.
    pub fn create(&mut self, create: bool) -> &mut OpenOptions {
        self.create = create;
        self
    }

    /// Creates the file, and fails if it exists.
    pub fn create_new(&mut self, create_new: bool) -> &mut OpenOptions {
        self.create_new = create_new;
        self
    }

    /// Opens a file with these options.
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref().to_owned();
        let ino = call(|fs| fs.open(&path, self)).await?;
        Ok(File::new(Host::current()?, ino, self))
    }

    pub(super) fn may_write(&self) -> bool {
        self.write || self.append
    }

    pub(super) fn check(&self) -> io::Result<()> {
        let problem = if !self.may_write() && (self.truncate || self.create || self.create_new) {
            "creating or truncating a file requires `write` or `append`"
        } else if !self.may_write() && !self.read {
            "opening a file requires `read`, `write` or `append`"
        } else if self.append && self.truncate && !self.create_new {
            "`append` and `truncate` cannot be combined"
        } else {
            return Ok(());
        };
        Err(io::Error::new(io::ErrorKind::InvalidInput, problem))
    }
}
