//! The type and length of a file. std's types for these have no public constructors.

use super::cache::Fs;
use super::tree::Ino;

/// The length that ext4 reports for a small directory.
const DIRECTORY_LEN: u64 = 4096;

/// Whether an entry is a file or a directory, like `std::fs::FileType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FileType {
    is_dir: bool,
}

impl FileType {
    /// Whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.is_dir
    }

    /// Whether this is a regular file.
    pub fn is_file(&self) -> bool {
        !self.is_dir
    }

    /// Returns `false`, because the simulated disk has no symbolic links.
    pub fn is_symlink(&self) -> bool {
        false
    }
}

/// A file's type and length, like `std::fs::Metadata`.
#[derive(Clone, Debug)]
pub struct Metadata {
    file_type: FileType,
    len: u64,
}

impl Metadata {
    pub(super) fn of(fs: &Fs, ino: Ino) -> Metadata {
        let is_dir = fs.is_dir(ino);
        let len = if is_dir { DIRECTORY_LEN } else { fs.len(ino) as u64 };
        Metadata { file_type: FileType { is_dir }, len }
    }

    /// The file's type.
    pub fn file_type(&self) -> FileType {
        self.file_type
    }

    /// Whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.file_type.is_dir()
    }

    /// Whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.file_type.is_file()
    }

    /// Returns `false`, because the simulated disk has no symbolic links.
    pub fn is_symlink(&self) -> bool {
        self.file_type.is_symlink()
    }

    /// The length in bytes.
    #[allow(clippy::len_without_is_empty, reason = "it mirrors std")]
    pub fn len(&self) -> u64 {
        self.len
    }
}
