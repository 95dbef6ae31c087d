//! A child's stdin and stdout. Writing never blocks, and reading has a timeout.

use std::io::{self, Read, Write};
use std::process::{ChildStdin, ChildStdout};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;

use super::{CHUNK_BYTES, background};

pub(super) trait Pipes: Send {
    /// Ignores errors: if the process has exited, `read` reports it.
    fn write(&mut self, bytes: Vec<u8>);
    /// Returns more of stdout, which may be nothing yet.
    fn read(&mut self, wait: Duration) -> Result<Vec<u8>, RecvTimeoutError>;
}

/// Connects to a process. `is_launcher` means that it runs only while the caller waits in `read`.
pub(super) fn connect(
    stdin: ChildStdin,
    stdout: ChildStdout,
    is_launcher: bool,
) -> io::Result<Box<dyn Pipes>> {
    match is_launcher {
        #[cfg(unix)]
        true => Ok(Box::new(polled::Polled::new(stdin, stdout)?)),
        _ => Ok(Box::new(Threaded::new(stdin, stdout)?)),
    }
}

/// A thread for each pipe, so that a program can read and write at any time.
struct Threaded {
    stdin: Sender<Vec<u8>>,
    stdout: Receiver<Vec<u8>>,
}

impl Threaded {
    fn new(mut input: ChildStdin, mut output: ChildStdout) -> io::Result<Threaded> {
        let (stdin, lines) = mpsc::channel::<Vec<u8>>();
        background(Box::new(move || {
            let _ = lines.iter().try_for_each(|line| input.write_all(&line));
        }))?;
        let (chunks, stdout) = mpsc::sync_channel(256);
        background(Box::new(move || {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(size @ 1..) = output.read(&mut buffer)
                && chunks.send(buffer[..size].to_vec()).is_ok()
            {}
        }))?;
        Ok(Threaded { stdin, stdout })
    }
}

impl Pipes for Threaded {
    fn write(&mut self, bytes: Vec<u8>) {
        let _ = self.stdin.send(bytes);
    }

    fn read(&mut self, wait: Duration) -> Result<Vec<u8>, RecvTimeoutError> {
        self.stdout.recv_timeout(wait)
    }
}

#[cfg(unix)]
mod polled {
    use std::collections::VecDeque;

    use rustix::event::{PollFd, PollFlags, poll};

    use super::*;

    /// Uses the pipes on the caller's thread, which halves the context switches of a step.
    pub(super) struct Polled {
        stdin: ChildStdin,
        stdout: ChildStdout,
        unwritten: VecDeque<u8>,
        buffer: Vec<u8>,
    }

    impl Polled {
        pub(super) fn new(stdin: ChildStdin, stdout: ChildStdout) -> io::Result<Polled> {
            rustix::io::ioctl_fionbio(&stdin, true)?;
            Ok(Polled { stdin, stdout, unwritten: VecDeque::new(), buffer: vec![0; CHUNK_BYTES] })
        }

        fn flush(&mut self) {
            match self.stdin.write(self.unwritten.as_slices().0) {
                Ok(size) => drop(self.unwritten.drain(..size)),
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.unwritten.clear(),
                Err(_) => {}
            }
        }
    }

    impl Pipes for Polled {
        fn write(&mut self, bytes: Vec<u8>) {
            self.unwritten.extend(&bytes);
            self.flush();
        }

        fn read(&mut self, wait: Duration) -> Result<Vec<u8>, RecvTimeoutError> {
            let mut pipes = [
                PollFd::new(&self.stdout, PollFlags::IN),
                PollFd::new(&self.stdin, PollFlags::OUT),
            ];
            let count = 1 + usize::from(!self.unwritten.is_empty());
            if poll(&mut pipes[..count], wait.try_into().ok().as_ref()) == Ok(0) {
                return Err(RecvTimeoutError::Timeout);
            }
            let [can_read, can_write] = pipes.map(|pipe| !pipe.revents().is_empty());
            if can_write {
                self.flush();
            }
            match can_read.then(|| self.stdout.read(&mut self.buffer)) {
                Some(Ok(0)) => Err(RecvTimeoutError::Disconnected),
                Some(Ok(size)) => Ok(self.buffer[..size].to_vec()),
                _ => Ok(Vec::new()),
            }
        }
    }
}
