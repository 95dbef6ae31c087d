//! A child process with pipes that never block the simulation indefinitely.

use std::io;
use std::process::{Command, Stdio};
use std::sync::mpsc::RecvTimeoutError;
use std::thread;
use std::time::Duration;

use super::Watchdog;
use super::group::Group;
use super::pipes::{self, Pipes};
use super::stderr::Stderr;
use crate::failure::Failure;
use crate::logs::Log;

pub(super) struct Child {
    pub(super) group: Group,
    pub(super) pipes: Box<dyn Pipes>,
    pub(super) stderr: Stderr,
}

impl Child {
    pub(super) fn spawn(
        mut command: Command,
        is_launcher: bool,
        log: Option<Log>,
    ) -> io::Result<Child> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut group = Group::spawn(command)?;
        let stdin = group.child.stdin.take().expect("stdin is piped");
        let stdout = group.child.stdout.take().expect("stdout is piped");
        let stderr = Stderr::collect(group.child.stderr.take().expect("stderr is piped"), log)?;
        Ok(Child { group, pipes: pipes::connect(stdin, stdout, is_launcher)?, stderr })
    }

    /// Returns more of stdout, which may be nothing yet. Without a watchdog, it returns `None`
    /// instead of waiting.
    pub(super) fn receive(
        &mut self,
        watchdog: Option<&mut Watchdog>,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let wait = if watchdog.is_some() { Watchdog::INTERVAL } else { Duration::ZERO };
        let mut output = Vec::new();
        match self.pipes.read(wait) {
            Ok(chunk) => output = chunk,
            Err(RecvTimeoutError::Disconnected) => return Err(self.exit()),
            // The program has exited, but one of its children may still hold the pipe open.
            Err(_) if self.group.has_exited() => self.group.kill(),
            Err(_) if watchdog.is_none() => return Ok(None),
            Err(_) => {}
        }
        if let Some(watchdog) = watchdog {
            watchdog.check(self.group.id())?;
        }
        Ok(Some(output))
    }

    /// Determines why stdout has closed. Waits briefly for the process to exit, to report its
    /// status.
    fn exit(&mut self) -> Failure {
        let mut watchdog = Watchdog::new(Duration::from_secs(1));
        while watchdog.check(self.group.id()).is_ok() {
            if let Ok(Some(status)) = self.group.child.try_wait() {
                return Failure::Exited(match status.code() {
                    Some(code) => format!("exited with code {code}"),
                    None => format!("was killed by {status}"),
                });
            }
            thread::sleep(Duration::from_millis(1));
        }
        Failure::Exited("closed its stdout".to_owned())
    }
}
