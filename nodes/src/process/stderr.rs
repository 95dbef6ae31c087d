//! Drains a program's stderr and keeps its last lines.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::ChildStderr;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::{CHUNK_BYTES, background};
use crate::failure::excerpt;
use crate::{lock, logs};

pub(crate) const TAIL_LINES: usize = 20;

pub(super) struct Stderr {
    log: Arc<Mutex<Log>>,
    reader: JoinHandle<()>,
}

#[derive(Default)]
pub(crate) struct Log {
    tail: VecDeque<String>,
    echo_as: Option<String>,
    capture: Option<logs::Log>,
}

impl Log {
    /// The log of a node that has no pipe of its own.
    pub(crate) fn new(name: &str, echoes: bool) -> Log {
        let echo_as = echoes.then(|| name.to_owned());
        Log { tail: VecDeque::new(), echo_as, capture: logs::of(name) }
    }

    pub(crate) fn into_tail(self) -> Vec<String> {
        self.tail.into()
    }

    pub(crate) fn push(&mut self, mut line: &str) {
        // A reused launcher writes this marker when it starts another node. Earlier lines belong to
        // the previous node.
        if let Some((_, rest)) = line.rsplit_once("\0next node\0") {
            self.tail.clear();
            line = rest;
        }
        if line.is_empty() {
            return;
        }
        self.echo(line);
        self.capture.iter().for_each(|capture| capture.push(line));
        if self.tail.len() == TAIL_LINES {
            self.tail.pop_front();
        }
        self.tail.push_back(excerpt(line));
    }

    fn echo(&self, line: &str) {
        if let Some(name) = &self.echo_as {
            let _ = writeln!(io::stderr(), "{name}: {}", line.replace(char::is_control, " "));
        }
    }
}

/// The last lines of a hosted program's stderr.
pub(super) fn tail_of(text: &str) -> Vec<String> {
    let mut log = Log::default();
    text.lines().for_each(|line| log.push(line.trim_end()));
    log.tail.into()
}

impl Stderr {
    pub(super) fn collect(pipe: ChildStderr, capture: Option<logs::Log>) -> io::Result<Stderr> {
        let log = Arc::new(Mutex::new(Log { capture, ..Log::default() }));
        let shared = Arc::clone(&log);
        let reader = background(Box::new(move || {
            let (mut pipe, mut line) = (BufReader::new(pipe), Vec::new());
            while let Ok(1..) = pipe.by_ref().take(CHUNK_BYTES as u64).read_until(b'\n', &mut line)
            {
                lock(&shared).push(String::from_utf8_lossy(&line).trim_end());
                line.clear();
            }
        }))?;
        Ok(Stderr { log, reader })
    }

    /// Copies the retained lines and all later ones to the simulator's stderr, prefixed with
    /// `name`.
    pub(super) fn echo_as(&self, name: &str) {
        let mut log = lock(&self.log);
        log.echo_as = Some(name.to_owned());
        log.tail.iter().for_each(|line| log.echo(line));
    }

    /// Returns the last lines. Waits about 3 s at most for the pipe to close, because a detached
    /// process may have inherited it.
    pub(super) fn tail(self) -> Vec<String> {
        for _ in (0..3000).take_while(|_| !self.reader.is_finished()) {
            thread::sleep(Duration::from_millis(1));
        }
        std::mem::take(&mut lock(&self.log).tail).into()
    }
}
