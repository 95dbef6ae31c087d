//! The system calls. Each checks its arguments in the order that Linux does, so that it fails with
//! the same error.

use std::io;
use std::ops::Range;
use std::path::Path;

use super::cache::Fs;
use super::errno::Errno;
use super::open_options::OpenOptions;
use super::tree::{Change, Ino, Link, text};

/// Files are held in memory, without holes.
const MAX_LEN: u64 = 1 << 30;

/// Checks that a file may have this length.
pub(super) fn checked_len(len: u64) -> io::Result<usize> {
    usize::try_from(len).ok().filter(|_| len <= MAX_LEN).ok_or_else(|| {
        let message = format!("a simulated file is limited to 1 GiB, and cannot have {len} bytes");
        io::Error::new(io::ErrorKind::FileTooLarge, message)
    })
}

fn require(condition: bool, otherwise: Errno) -> io::Result<()> {
    if condition { Ok(()) } else { Err(otherwise.into()) }
}

impl Fs {
    pub(super) fn is_dir(&self, ino: Ino) -> bool {
        self.tree.inodes[ino].is_dir
    }

    pub(super) fn len(&self, ino: Ino) -> usize {
        self.tree.inodes[ino].data.len()
    }

    fn create(&mut self, at: Link, is_dir: bool) -> Ino {
        let ino = self.tree.inodes.len();
        self.change(ino, Change::Create { at, is_dir });
        ino
    }

    pub(super) fn open(&mut self, path: &Path, options: &OpenOptions) -> io::Result<Ino> {
        options.check()?;
        let ino = if options.create || options.create_new {
            let location = self.tree.locate(path)?;
            require(location.is_special() || !location.has_trailing_slash, Errno::IsADirectory)?;
            let Some(ino) = location.found()? else { return Ok(self.create(location.link, false)) };
            require(!options.create_new, Errno::Exists)?;
            ino
        } else {
            self.tree.find(path)?
        };
        require(!(self.is_dir(ino) && options.may_write()), Errno::IsADirectory)?;
        if options.truncate && self.len(ino) > 0 {
            self.change(ino, Change::Resize(0));
        }
        Ok(ino)
    }

    /// Returns the part of a range that lies within the file.
    pub(super) fn read(&self, ino: Ino, range: Range<usize>) -> io::Result<&[u8]> {
        let inode = &self.tree.inodes[ino];
        require(!inode.is_dir, Errno::IsADirectory)?;
        require(!inode.unreadable.iter().any(|offset| range.contains(offset)), Errno::Io)?;
        Ok(inode.data.get(range.start..range.end.min(inode.data.len())).unwrap_or_default())
    }

    pub(super) fn mkdir(&mut self, path: &Path) -> io::Result<()> {
        let location = self.tree.locate(path)?;
        require(location.found()?.is_none(), Errno::Exists)?;
        self.create(location.link, true);
        Ok(())
    }

    pub(super) fn mkdir_all(&mut self, path: &Path) -> io::Result<()> {
        let Some(parent) = path.parent() else { return Ok(()) };
        let result = match self.mkdir(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.mkdir_all(parent)?;
                self.mkdir(path)
            }
            result => result,
        };
        if self.tree.find(path).is_ok_and(|ino| self.is_dir(ino)) { Ok(()) } else { result }
    }

    pub(super) fn unlink(&mut self, path: &Path) -> io::Result<()> {
        let ino = self.tree.find(path)?;
        require(!self.is_dir(ino), Errno::IsADirectory)?;
        self.change(ino, Change::Unlink(self.tree.locate(path)?.link));
        Ok(())
    }

    pub(super) fn rmdir(&mut self, path: &Path) -> io::Result<()> {
        let (ino, link) = (self.tree.find(path)?, self.tree.locate(path)?.link);
        require(self.is_dir(ino), Errno::NotADirectory)?;
        require(!link.name.is_empty(), Errno::Busy)?;
        require(link.name != ".", Errno::Invalid)?;
        require(link.name != ".." && self.tree.inodes[ino].entries.is_empty(), Errno::NotEmpty)?;
        self.change(ino, Change::Unlink(link));
        Ok(())
    }

    pub(super) fn rmdir_all(&mut self, path: &Path) -> io::Result<()> {
        self.clear(self.tree.find(path)?);
        // A path with `..` may have passed through a directory that is now gone.
        match self.rmdir(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    fn clear(&mut self, dir: Ino) {
        for (name, ino) in self.tree.inodes[dir].entries.clone() {
            self.clear(ino);
            self.change(ino, Change::Unlink(Link { dir, name }));
        }
    }

    pub(super) fn link(&mut self, original: &Path, link: &Path) -> io::Result<()> {
        text(link)?;
        let (ino, location) = (self.tree.find(original)?, self.tree.locate(link)?);
        require(location.found()?.is_none(), Errno::Exists)?;
        require(!location.has_trailing_slash, Errno::NotFound)?;
        require(!self.is_dir(ino), Errno::NotPermitted)?;
        self.change(ino, Change::Link(location.link));
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        text(to)?;
        let (from, to) = (self.tree.locate(from)?, self.tree.locate(to)?);
        require(!from.is_special() && !to.is_special(), Errno::Busy)?;
        let (ino, replaced) = (from.found()?.ok_or(Errno::NotFound)?, to.found()?);
        let has_slash = from.has_trailing_slash || to.has_trailing_slash;
        require(!self.tree.is_within(to.link.dir, ino), Errno::Invalid)?;
        let replaces_ancestor = replaced.is_some_and(|dir| self.tree.is_within(from.link.dir, dir));
        require(!replaces_ancestor, Errno::NotEmpty)?;
        require(self.is_dir(ino) || !has_slash, Errno::NotADirectory)?;
        if let Some(replaced) = replaced {
            if replaced == ino {
                return Ok(());
            }
            require(self.is_dir(replaced) || !self.is_dir(ino), Errno::NotADirectory)?;
            require(self.is_dir(ino) || !self.is_dir(replaced), Errno::IsADirectory)?;
            require(self.tree.inodes[replaced].entries.is_empty(), Errno::NotEmpty)?;
        }
        self.change(ino, Change::Rename { from: from.link, to: to.link });
        Ok(())
    }
}
