//! Listing and creating directories.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::task::{Context, Poll};

use super::errno::Errno;
use super::{FileType, Metadata, call, create_dir, create_dir_all, metadata};

/// Lists a directory. Linux promises no order, so the order varies with the seed.
pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let path = path.as_ref().to_owned();
    call(|fs| {
        let dir = &fs.tree.inodes[fs.tree.find(&path)?];
        if !dir.is_dir {
            return Err(Errno::NotADirectory.into());
        }
        let mut entries = Vec::from_iter(&dir.entries);
        entries.sort_by_key(|(name, _)| fs.random(name.as_bytes()));
        let entries = entries.into_iter().map(|(name, ino)| DirEntry {
            path: path.join(name),
            name: name.into(),
            file_type: Metadata::of(fs, *ino).file_type(),
        });
        Ok(ReadDir(entries.collect()))
    })
    .await
}

/// The entries that a directory had when [`read_dir`] opened it.
#[derive(Debug)]
#[must_use = "streams do nothing unless polled"]
pub struct ReadDir(Vec<DirEntry>);

impl ReadDir {
    /// Returns the next entry, or `None` after the last.
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        std::future::poll_fn(|cx| self.poll_next_entry(cx)).await
    }

    /// Polls for the next entry.
    pub fn poll_next_entry(&mut self, _: &mut Context<'_>) -> Poll<io::Result<Option<DirEntry>>> {
        Poll::Ready(Ok(self.0.pop()))
    }
}

/// An entry of a directory, like `tokio::fs::DirEntry`.
#[derive(Debug)]
pub struct DirEntry {
    path: PathBuf,
    name: OsString,
    file_type: FileType,
}

impl DirEntry {
    /// The path that was passed to [`read_dir`], joined with the entry's name.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// The entry's name.
    pub fn file_name(&self) -> OsString {
        self.name.clone()
    }

    /// Returns the entry's current type and length.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        metadata(&self.path).await
    }

    /// Returns the entry's type.
    pub async fn file_type(&self) -> io::Result<FileType> {
        Ok(self.file_type)
    }
}

/// Options for creating a directory, like `tokio::fs::DirBuilder`.
#[derive(Debug, Default)]
pub struct DirBuilder {
    recursive: bool,
}

impl DirBuilder {
    /// Creates options that are not recursive.
    pub fn new() -> DirBuilder {
        DirBuilder::default()
    }

    /// Also creates missing parents, and accepts a directory that exists.
    pub fn recursive(&mut self, recursive: bool) -> &mut DirBuilder {
        self.recursive = recursive;
        self
    }

    /// Creates a directory with these options.
    pub async fn create(&self, path: impl AsRef<Path>) -> io::Result<()> {
        if self.recursive { create_dir_all(path).await } else { create_dir(path).await }
    }
}
