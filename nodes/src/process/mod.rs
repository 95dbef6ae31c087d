//! A running program, with line-based input and output.

mod child;
mod group;
pub(crate) mod hosted;
mod pipes;
mod stderr;
mod watchdog;

use std::collections::VecDeque;
use std::io::{self, BufRead};
use std::process::Command;
use std::thread;

use self::child::Child;
use self::hosted::HostedProcess;
pub(crate) use self::stderr::{Log as StderrLog, TAIL_LINES};
pub(crate) use self::watchdog::Watchdog;
use crate::failure::Failure;
use crate::logs::Log;

const MAX_STEP_BYTES: usize = 16 << 20;
const CHUNK_BYTES: usize = 1 << 16;

pub(crate) struct Process {
    backend: Backend,
    unread: VecDeque<u8>,
    partial_line: Vec<u8>,
    pub(crate) step_bytes: usize,
}

enum Backend {
    Child(Child),
    Hosted(Box<dyn HostedProcess>),
}

impl Process {
    pub(crate) fn hosted(process: Box<dyn HostedProcess>) -> Process {
        Process::new(Backend::Hosted(process))
    }

    pub(crate) fn of_command(
        command: Command,
        is_launcher: bool,
        log: Option<Log>,
    ) -> io::Result<Process> {
        Ok(Process::new(Backend::Child(Child::spawn(command, is_launcher, log)?)))
    }

    fn new(backend: Backend) -> Process {
        Process { backend, unread: VecDeque::new(), partial_line: Vec::new(), step_bytes: 0 }
    }

    /// Whether this is a launcher that forks each node, and can therefore run another.
    pub(crate) fn forks(&self) -> bool {
        matches!(&self.backend, Backend::Child(child) if child.group.forks)
    }

    pub(crate) fn set_forks(&mut self, forks: bool) {
        if let Backend::Child(child) = &mut self.backend {
            child.group.forks = forks;
        }
    }

    /// Copies the stderr of a child process to the simulator's, prefixed with `name`.
    pub(crate) fn echo_stderr_as(&self, name: &str) {
        if let Backend::Child(child) = &self.backend {
            child.stderr.echo_as(name);
        }
    }

    pub(crate) fn write(&mut self, line: String) {
        self.write_bytes((line + "\n").into_bytes());
    }

    pub(crate) fn write_bytes(&mut self, bytes: Vec<u8>) {
        match &mut self.backend {
            Backend::Child(child) => child.pipes.write(bytes),
            Backend::Hosted(process) => process.write(&String::from_utf8_lossy(&bytes)),
        }
    }

    /// Returns the next line that is not blank. Without a watchdog, it does not wait for one.
    pub(crate) fn read(
        &mut self,
        mut watchdog: Option<&mut Watchdog>,
    ) -> Result<Option<String>, Failure> {
        loop {
            self.step_bytes += self.unread.read_until(b'\n', &mut self.partial_line).unwrap_or(0);
            if self.step_bytes.max(self.partial_line.len()) > MAX_STEP_BYTES {
                let limit = MAX_STEP_BYTES >> 20;
                return Err(Failure::Flooded(format!("printed over {limit} MiB in one step")));
            }
            if self.partial_line.ends_with(b"\n") {
                let line = String::from_utf8_lossy(self.partial_line.trim_ascii()).into_owned();
                self.partial_line.clear();
                if line.is_empty() {
                    continue;
                }
                return Ok(Some(line));
            }
            let chunk = match (&mut self.backend, watchdog.as_deref_mut()) {
                (Backend::Child(child), watchdog) => child.receive(watchdog)?,
                (Backend::Hosted(process), watchdog) => watchdog
                    .map(|watchdog| hosted::receive(&mut **process, watchdog))
                    .transpose()?,
            };
            let Some(chunk) = chunk else { return Ok(None) };
            self.unread = chunk.into();
        }
    }

    /// Kills the process and returns the last lines of its stderr.
    pub(crate) fn kill(self) -> Vec<String> {
        match self.backend {
            Backend::Child(mut child) => {
                child.group.kill();
                child.stderr.tail()
            }
            Backend::Hosted(process) => stderr::tail_of(&process.stderr()),
        }
    }
}

fn background(work: Box<dyn FnOnce() + Send>) -> io::Result<thread::JoinHandle<()>> {
    thread::Builder::new().stack_size(128 << 10).spawn(work)
}
