//! The errors of Linux's file system calls.

use std::io::{self, ErrorKind};

/// An error number, with its value on Linux.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Errno {
    NotPermitted = 1,
    NotFound = 2,
    Io = 5,
    BadDescriptor = 9,
    Busy = 16,
    Exists = 17,
    NotADirectory = 20,
    IsADirectory = 21,
    Invalid = 22,
    NameTooLong = 36,
    NotEmpty = 39,
}

impl From<Errno> for io::Error {
    fn from(errno: Errno) -> io::Error {
        if cfg!(target_os = "linux") {
            return io::Error::from_raw_os_error(errno as i32);
        }
        match errno {
            Errno::NotPermitted => ErrorKind::PermissionDenied.into(),
            Errno::NotFound => ErrorKind::NotFound.into(),
            Errno::Io => io::Error::other("input/output error"),
            Errno::BadDescriptor => io::Error::other("bad file descriptor"),
            Errno::Busy => ErrorKind::ResourceBusy.into(),
            Errno::Exists => ErrorKind::AlreadyExists.into(),
            Errno::NotADirectory => ErrorKind::NotADirectory.into(),
            Errno::IsADirectory => ErrorKind::IsADirectory.into(),
            Errno::Invalid => ErrorKind::InvalidInput.into(),
            Errno::NameTooLong => ErrorKind::InvalidFilename.into(),
            Errno::NotEmpty => ErrorKind::DirectoryNotEmpty.into(),
        }
    }
}
