//! Files on the node's simulated disk, with the API of `tokio::fs`.
//!
//! Each node starts with an empty root directory, which is also its working directory. A crash loses
//! what was not synced. [`File::sync_all`] makes a file durable; a rename or a removal is durable
//! once its directory is synced:
//!
//! ```
//! use rehearsal_tokio::fs::{self, File};
//! use tokio::io::AsyncWriteExt;
//!
//! async fn replace(state: &[u8]) -> std::io::Result<()> {
//!     let mut file = File::create("data/state.tmp").await?;
//!     file.write_all(state).await?;
//!     file.flush().await?;
//!     file.sync_all().await?;
//!     fs::rename("data/state.tmp", "data/state").await?;
//!     File::open("data").await?.sync_all().await
//! }
//! ```
//!
//! Operations fail with the same errors as on Linux. There are no symbolic links, permissions or
//! timestamps.

mod cache;
mod calls;
mod dir;
mod errno;
mod file;
mod losses;
mod metadata;
mod open_options;
mod record;
mod tree;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

pub(crate) use self::cache::Fs;
pub use self::dir::{DirBuilder, DirEntry, ReadDir, read_dir};
pub use self::file::File;
pub(crate) use self::losses::Losses;
pub use self::metadata::{FileType, Metadata};
pub use self::open_options::OpenOptions;
pub(crate) use self::record::Record;
use crate::host::Host;

/// Runs system calls on the current node. Other tasks run first, as they would while tokio waits for
/// its blocking pool.
async fn call<T>(calls: impl FnOnce(&mut Fs) -> io::Result<T>) -> io::Result<T> {
    let host = Host::current()?;
    tokio::task::yield_now().await;
    calls(&mut host.fs())
}

/// Creates or empties a file, and writes to it.
fn overwrite(
    fs: &mut Fs,
    path: &Path,
    data: impl FnOnce(&Fs) -> io::Result<Vec<u8>>,
) -> io::Result<u64> {
    let ino = fs.open(path, OpenOptions::new().write(true).create(true).truncate(true))?;
    let data = data(fs)?;
    calls::checked_len(data.len() as u64)?;
    fs.write(ino, 0, &data);
    Ok(data.len() as u64)
}

/// Reads a whole file.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let path = path.as_ref().to_owned();
    call(|fs| Ok(fs.read(fs.tree.find(&path)?, 0..usize::MAX)?.to_vec())).await
}

/// Reads a whole file as UTF-8.
pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?)
        .map_err(|_| io::Error::new(ErrorKind::InvalidData, "stream did not contain valid UTF-8"))
}

/// Creates or empties a file, and writes to it without a sync. A crash can leave the file empty.
pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let (path, contents) = (path.as_ref().to_owned(), contents.as_ref().to_owned());
    call(|fs| overwrite(fs, &path, |_| Ok(contents)).map(drop)).await
}

/// Copies a file without a sync, and returns its length.
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let (from, to) = (from.as_ref().to_owned(), to.as_ref().to_owned());
    call(|fs| {
        let source = fs.tree.find(&from)?;
        if fs.is_dir(source) {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                "the source is not a regular file",
            ));
        }
        overwrite(fs, &to, |fs| Ok(fs.read(source, 0..usize::MAX)?.to_vec()))
    })
    .await
}

/// Renames a file or a directory atomically, replacing `to`. This syncs neither the data nor the new
/// name.
pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let (from, to) = (from.as_ref().to_owned(), to.as_ref().to_owned());
    call(|fs| fs.rename(&from, &to)).await
}

/// Gives a file another name.
pub async fn hard_link(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let (original, link) = (original.as_ref().to_owned(), link.as_ref().to_owned());
    call(|fs| fs.link(&original, &link)).await
}

/// Removes a file's name. Open handles keep working.
pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref().to_owned();
    call(|fs| fs.unlink(&path)).await
}

/// Creates a directory whose parent exists.
pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref().to_owned();
    call(|fs| fs.mkdir(&path)).await
}

/// Creates a directory and its parents, unless they exist.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref().to_owned();
    call(|fs| fs.mkdir_all(&path)).await
}

/// Removes an empty directory.
pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref().to_owned();
    call(|fs| fs.rmdir(&path)).await
}

/// Removes a directory and its contents.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref().to_owned();
    call(|fs| fs.rmdir_all(&path)).await
}

/// Returns the type and length of a file or a directory.
pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    let path = path.as_ref().to_owned();
    call(|fs| Ok(Metadata::of(fs, fs.tree.find(&path)?))).await
}

/// The same as [`metadata()`], because there are no symbolic links.
pub async fn symlink_metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    metadata(path).await
}

/// Returns whether a path exists.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        result => result.map(|_| true),
    }
}

/// Returns the absolute form of a path that exists.
pub async fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let path = path.as_ref().to_owned();
    call(|fs| {
        let text = match fs.tree.find(&path)? {
            dir if fs.is_dir(dir) => fs.tree.directory_path(dir),
            _ => fs.tree.path(&fs.tree.locate(&path)?.link),
        };
        Ok(if text.is_empty() { "/".into() } else { text.into() })
    })
    .await
}
