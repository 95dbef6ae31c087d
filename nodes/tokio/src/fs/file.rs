//! An open file or directory.

use std::fmt;
use std::io::{self, SeekFrom};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};
use tokio::task::{coop, yield_now};

use super::calls::checked_len;
use super::errno::Errno;
use super::tree::{Change, Ino};
use super::{Metadata, OpenOptions};
use crate::host::Host;

/// The most bytes that tokio transfers in one read or write.
const MAX_BUF_SIZE: usize = 2 << 20;

/// What the clones of a file share.
struct Description {
    ino: Ino,
    options: OpenOptions,
    position: AtomicU64,
    /// How many of the inode's failed syncs this description need not report.
    failures_seen: AtomicU64,
}

/// An open file on the node's disk, like `tokio::fs::File`. Only [`File::sync_all`] and
/// [`File::sync_data`] make writes durable; flushing or dropping the file does not.
pub struct File {
    host: Host,
    open: Arc<Description>,
    /// tokio writes in the background, and reports an error at the next write or flush.
    write_error: Option<io::Error>,
    seek_error: Option<io::Error>,
}

impl File {
    pub(super) fn new(host: Host, ino: Ino, options: &OpenOptions) -> File {
        let reported = host.fs().failures.get(&ino).map_or(0, |failures| failures.reported);
        let (position, failures_seen) = (0.into(), reported.into());
        let open = Arc::new(Description { ino, options: options.clone(), position, failures_seen });
        File { host, open, write_error: None, seek_error: None }
    }

    /// Opens a file for reading, or a directory for syncing.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<File> {
        File::options().read(true).open(path).await
    }

    /// Creates or empties a file, and opens it for writing.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<File> {
        File::options().write(true).create(true).truncate(true).open(path).await
    }

    /// Creates a file that must not exist, and opens it for reading and writing.
    pub async fn create_new<P: AsRef<Path>>(path: P) -> io::Result<File> {
        File::options().read(true).write(true).create_new(true).open(path).await
    }

    /// Returns [`OpenOptions::new`].
    #[must_use]
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Waits until the file's creation, length and data are durable. For a directory, waits until
    /// the changes to its entries are.
    ///
    /// After an error the unsynced data is lost, although it stays readable until the next restart,
    /// and a second sync succeeds.
    pub async fn sync_all(&self) -> io::Result<()> {
        let sync = self.host.fs().sync(self.open.ino);
        let mut succeeded = sync.await == Ok(true);
        if let Some(failures) = self.host.fs().failures.get_mut(&self.open.ino) {
            succeeded &= self.open.failures_seen.swap(failures.count, Relaxed) == failures.count;
            failures.reported = failures.count;
        }
        if succeeded { Ok(()) } else { Err(Errno::Io.into()) }
    }

    /// The same as [`File::sync_all`], because files have no timestamps.
    pub async fn sync_data(&self) -> io::Result<()> {
        self.sync_all().await
    }

    /// Truncates the file, or extends it with zeros.
    pub async fn set_len(&self, size: u64) -> io::Result<()> {
        yield_now().await;
        if !self.open.options.may_write() || i64::try_from(size).is_err() {
            return Err(Errno::Invalid.into());
        }
        self.host.fs().change(self.open.ino, Change::Resize(checked_len(size)?));
        Ok(())
    }

    /// Returns the file's type and length.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        yield_now().await;
        Ok(Metadata::of(&self.host.fs(), self.open.ino))
    }

    /// Returns another handle that shares this one's position.
    pub async fn try_clone(&self) -> io::Result<File> {
        yield_now().await;
        let (host, open) = (self.host.clone(), Arc::clone(&self.open));
        Ok(File { host, open, write_error: None, seek_error: None })
    }

    fn read_into(&self, buf: &mut ReadBuf<'_>) -> io::Result<()> {
        let Description { ino, options, position, .. } = &*self.open;
        if !options.read {
            return Err(Errno::BadDescriptor.into());
        }
        let start = usize::try_from(position.load(Relaxed)).unwrap_or(usize::MAX);
        let fs = self.host.fs();
        let data = fs.read(*ino, start..start.saturating_add(buf.remaining().min(MAX_BUF_SIZE)))?;
        buf.put_slice(data);
        position.fetch_add(data.len() as u64, Relaxed);
        Ok(())
    }

    fn write_from(&self, data: &[u8]) -> io::Result<()> {
        let Description { ino, options, position, .. } = &*self.open;
        if !options.may_write() {
            return Err(Errno::BadDescriptor.into());
        }
        let mut fs = self.host.fs();
        let start = if options.append { fs.len(*ino) as u64 } else { position.load(Relaxed) };
        let end = checked_len(start + data.len() as u64)?;
        fs.write(*ino, end - data.len(), data);
        position.store(end as u64, Relaxed);
        Ok(())
    }
}

impl AsyncRead for File {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(coop::poll_proceed(cx)).made_progress();
        Poll::Ready(if buf.remaining() == 0 { Ok(()) } else { self.read_into(buf) })
    }
}

impl AsyncWrite for File {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(cx))?;
        let data = &data[..data.len().min(MAX_BUF_SIZE)];
        if !data.is_empty() {
            self.write_error = self.write_from(data).err();
        }
        Poll::Ready(Ok(data.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(coop::poll_proceed(cx)).made_progress();
        Poll::Ready(self.write_error.take().map_or(Ok(()), Err))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(cx)
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, target: SeekFrom) -> io::Result<()> {
        let Description { ino, position, .. } = &*self.open;
        let target = match target {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(offset) => position.load(Relaxed).checked_add_signed(offset),
            SeekFrom::End(offset) => (self.host.fs().len(*ino) as u64).checked_add_signed(offset),
        };
        match target.filter(|target| i64::try_from(*target).is_ok()) {
            Some(target) => position.store(target, Relaxed),
            None => self.seek_error = Some(Errno::Invalid.into()),
        }
        Ok(())
    }

    fn poll_complete(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(self.seek_error.take().map_or(Ok(self.open.position.load(Relaxed)), Err))
    }
}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = self.host.fs().tree.inodes[self.open.ino].label.clone();
        f.debug_struct("File").field("path", &path).finish_non_exhaustive()
    }
}
