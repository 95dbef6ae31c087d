//! The files and directories that a process sees, and the changes that build them.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, is_separator};
use std::sync::Arc;

use super::errno::Errno;

/// An inode number. Inodes are numbered in the order of their creation.
pub(crate) type Ino = usize;

const ROOT: Ino = 0;
const NAME_MAX: usize = 255;

/// A name in a directory.
#[derive(Clone)]
pub(super) struct Link {
    pub(super) dir: Ino,
    pub(super) name: String,
}

/// Bytes at a position in a file.
#[derive(Clone)]
pub(super) struct Extent {
    pub(super) offset: usize,
    pub(super) data: Vec<u8>,
}

impl Extent {
    pub(super) fn end(&self) -> usize {
        self.offset + self.data.len()
    }
}

/// A change to one inode.
#[derive(Clone)]
pub(super) enum Change {
    Create {
        at: Link,
        is_dir: bool,
    },
    Link(Link),
    Unlink(Link),
    Rename {
        from: Link,
        to: Link,
    },
    Resize(usize),
    Write(Extent),
    /// Bit rot in the byte at this offset.
    Corrupt(usize),
}

#[derive(Default)]
pub(super) struct Inode {
    pub(super) is_dir: bool,
    pub(super) data: Vec<u8>,
    pub(super) entries: BTreeMap<String, Ino>,
    /// The directory and the path of the latest link. Only traces use the path.
    parent: Ino,
    pub(super) label: Arc<str>,
    pub(super) links: u32,
    /// The offsets that fail to read until they are overwritten.
    pub(super) unreadable: Vec<usize>,
}

impl Inode {
    pub(super) fn write(&mut self, offset: usize, data: &[u8]) {
        let end = offset + data.len();
        self.data.resize(self.data.len().max(end), 0);
        self.data[offset..end].copy_from_slice(data);
        self.unreadable.retain(|at| !(offset..end).contains(at));
    }
}

/// A path that is resolved up to its last component.
pub(super) struct Location {
    pub(super) link: Link,
    found: Option<Ino>,
    pub(super) has_trailing_slash: bool,
}

impl Location {
    /// The inode of the last component, if it exists.
    pub(super) fn found(&self) -> io::Result<Option<Ino>> {
        if self.link.name.len() > NAME_MAX {
            Err(Errno::NameTooLong.into())
        } else {
            Ok(self.found)
        }
    }

    /// Whether the path ends in `.` or `..`, or is the root.
    pub(super) fn is_special(&self) -> bool {
        matches!(self.link.name.as_str(), "" | "." | "..")
    }
}

pub(super) struct Tree {
    pub(super) inodes: Vec<Inode>,
}

impl Tree {
    pub(super) fn new() -> Tree {
        Tree { inodes: vec![Inode { is_dir: true, links: 1, ..Inode::default() }] }
    }

    pub(super) fn apply(&mut self, ino: Ino, change: &Change) {
        match change {
            Change::Create { at, is_dir } => {
                self.inodes.push(Inode { is_dir: *is_dir, ..Inode::default() });
                self.link(at, ino);
            }
            Change::Link(at) => self.link(at, ino),
            Change::Unlink(at) => self.unlink(at),
            Change::Rename { from, to } => {
                self.unlink(from);
                self.link(to, ino);
            }
            Change::Resize(len) => {
                self.inodes[ino].data.resize(*len, 0);
                self.inodes[ino].unreadable.retain(|at| at < len);
            }
            Change::Write(extent) => self.inodes[ino].write(extent.offset, &extent.data),
            Change::Corrupt(offset) => {
                if let Some(byte) = self.inodes[ino].data.get_mut(*offset) {
                    *byte = byte.wrapping_add(1);
                }
            }
        }
    }

    fn link(&mut self, at: &Link, ino: Ino) {
        self.unlink(at);
        self.inodes[at.dir].entries.insert(at.name.clone(), ino);
        let label = self.path(at).into();
        let inode = &mut self.inodes[ino];
        (inode.parent, inode.label, inode.links) = (at.dir, label, inode.links + 1);
    }

    fn unlink(&mut self, at: &Link) {
        if let Some(ino) = self.inodes[at.dir].entries.remove(&at.name) {
            self.inodes[ino].links -= 1;
        }
    }

    /// The absolute path of a name.
    pub(super) fn path(&self, link: &Link) -> String {
        format!("{}/{}", self.directory_path(link.dir), link.name)
    }

    /// The absolute path of a directory, which is empty for the root.
    pub(super) fn directory_path(&self, dir: Ino) -> String {
        let parent = self.inodes[dir].parent;
        let entry = self.inodes[parent].entries.iter().find(|(_, ino)| **ino == dir);
        entry
            .map_or_else(String::new, |(name, _)| format!("{}/{name}", self.directory_path(parent)))
    }

    /// Whether `dir` is `ancestor` or lies below it.
    pub(super) fn is_within(&self, dir: Ino, ancestor: Ino) -> bool {
        dir == ancestor || (dir != ROOT && self.is_within(self.inodes[dir].parent, ancestor))
    }

    /// Resolves a path whose last component need not exist. The working directory is the root.
    pub(super) fn locate(&self, path: &Path) -> io::Result<Location> {
        let text = text(path)?;
        if text.is_empty() {
            return Err(Errno::NotFound.into());
        }
        let link = Link { dir: ROOT, name: String::new() };
        let has_trailing_slash = text.ends_with(is_separator);
        let mut location = Location { link, found: Some(ROOT), has_trailing_slash };
        for name in text.split(is_separator).filter(|name| !name.is_empty()) {
            let dir = location.found()?.ok_or(Errno::NotFound)?;
            location.link = Link { dir, name: name.to_owned() };
            location.found = match name {
                _ if !self.inodes[dir].is_dir => return Err(Errno::NotADirectory.into()),
                "." => Some(dir),
                ".." => Some(self.inodes[dir].parent),
                _ => self.inodes[dir].entries.get(name).copied(),
            };
        }
        Ok(location)
    }

    /// Resolves a path that must exist.
    pub(super) fn find(&self, path: &Path) -> io::Result<Ino> {
        let location = self.locate(path)?;
        let ino = location.found()?.ok_or(Errno::NotFound)?;
        if location.has_trailing_slash && !self.inodes[ino].is_dir {
            return Err(Errno::NotADirectory.into());
        }
        Ok(ino)
    }

    /// The inode and offset of one byte among those of all files, selected by a random number.
    pub(super) fn random_byte(&self, random: u64) -> Option<(Ino, usize)> {
        let files = || self.inodes.iter().enumerate().filter(|(_, inode)| inode.links > 0);
        let mut offset = below(random, files().map(|(_, inode)| inode.data.len()).sum());
        for (ino, inode) in files() {
            match offset.checked_sub(inode.data.len()) {
                Some(rest) => offset = rest,
                None => return Some((ino, offset)),
            }
        }
        None
    }
}

/// Checks a path as std does before it makes a system call.
pub(super) fn text(path: &Path) -> io::Result<&str> {
    path.to_str().filter(|text| !text.contains('\0')).ok_or_else(|| {
        let message = format!("the path {path:?} is not UTF-8, or contains a NUL byte");
        io::Error::new(io::ErrorKind::InvalidInput, message)
    })
}

/// Maps a random number to `0..n`.
pub(super) fn below(random: u64, n: usize) -> usize {
    usize::try_from(rehearsal_sim::random::scale(random, n as u64))
        .expect("it is less than a usize")
}
