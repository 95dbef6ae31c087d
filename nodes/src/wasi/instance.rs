//! One node: an instance of the module, in the run's launcher process.

use std::time::Duration;

use rehearsal_sim::time::LocalTime;

use super::Wasi;
use super::host::{Host, MEMORY_LIMIT_MIB};
use crate::failure::{Failure, MAX_STEP_LINES, excerpt};
use crate::message::{Line, Step};
use crate::process::{Process, StderrLog, TAIL_LINES, Watchdog};

/// How the runtimes of Go and Rust start to report a crash on stderr.
const CRASH_PREFIXES: [&str; 4] =
    ["panic: ", "fatal error: ", "thread 'main'", "memory allocation of "];

pub(crate) struct Instance {
    slot: usize,
    is_go_source: bool,
    /// Whether the module has asked for the lockstep extension, and so ends its own steps.
    speaks_lockstep: bool,
    log: StderrLog,
    /// The start of a crash report since the last message. Its end would not show the cause.
    crash: Vec<String>,
}

impl Instance {
    pub(crate) fn new(
        wasi: &Wasi,
        name: &str,
        log: StderrLog,
        host: &mut Option<Host>,
    ) -> Result<Instance, Failure> {
        let host = match host {
            Some(host) => host,
            none => none.insert(Host::new(wasi.module().map_err(Failure::not_started)?)?),
        };
        Ok(Instance {
            slot: host.slot(name),
            is_go_source: wasi.source.is_some(),
            speaks_lockstep: false,
            log,
            crash: Vec::new(),
        })
    }

    pub(crate) fn speaks_lockstep(&self) -> bool {
        self.speaks_lockstep
    }

    /// Runs a step with a line of input. A seed starts the module.
    pub(crate) fn step(
        &mut self,
        step: &mut Step<'_>,
        (seed, input): (Option<u64>, &str),
        limit: Duration,
        host: &mut Option<Host>,
    ) -> Result<(), Failure> {
        let process = &mut host.as_mut().expect("the instance has a host").process;
        let mut running =
            process.take().ok_or_else(|| Failure::not_started("Node.js has ended"))?;
        let (slot, now, wall) = (self.slot, step.now.0, step.wall.0);
        let start = seed.map_or_else(|| "-".to_owned(), |seed| seed.to_string());
        running.write(format!("{slot} {now} {wall} {start} {input}"));
        let result = self.collect(step, &mut running, limit).map_err(|failure| match failure {
            Failure::Hung(text) => self.spinning(&text),
            Failure::Exited(text) => Failure::Exited(format!("stopped, because Node.js {text}")),
            other => other,
        })?;
        *process = Some(running);
        self.speaks_lockstep |=
            seed.is_some() && step.sent.first().is_some_and(|first| first.requests_lockstep());
        result
    }

    /// Reads the output of a step. The outer error means that the step did not end.
    fn collect(
        &mut self,
        step: &mut Step<'_>,
        process: &mut Process,
        limit: Duration,
    ) -> Result<Result<(), Failure>, Failure> {
        let (mut watchdog, mut result) = (Watchdog::cpu_only(limit), Ok(()));
        let (mut lines, mut bytes) = (0, 0);
        while lines < MAX_STEP_LINES {
            // Logs do not count towards the limit on a step's output.
            process.step_bytes = bytes;
            let line = process.read(Some(&mut watchdog))?.unwrap_or_default();
            match line.split_once(' ').unwrap_or((&line, "")) {
                ("stderr", text) => self.record(text),
                ("stdout", "") => {}
                ("stdout", text) => {
                    self.crash.clear();
                    (lines, bytes) = (lines + 1, process.step_bytes);
                    result = result.and(self.accept(text, step));
                }
                ("idle", _) if self.speaks_lockstep => return Ok(result),
                ("idle", wake) => {
                    step.wake = wake.parse().ok().map(LocalTime);
                    return Ok(result);
                }
                ("spin", text) => return Ok(result.and(Err(self.spinning(text)))),
                (_, text) => return Ok(result.and(Err(self.exited(text)))),
            }
        }
        Err(Failure::too_many_lines())
    }

    fn accept(&self, line: &str, step: &mut Step<'_>) -> Result<(), Failure> {
        match Line::parse(line)? {
            Line::Message(message) => step.sent.push(message),
            Line::Idle(wake) if self.speaks_lockstep => step.wake = wake,
            _ => return Err(Failure::not_negotiated()),
        }
        Ok(())
    }

    fn record(&mut self, line: &str) {
        self.log.push(line);
        let starts_crash = || CRASH_PREFIXES.iter().any(|prefix| line.starts_with(prefix));
        if (1..TAIL_LINES).contains(&self.crash.len()) || (self.crash.is_empty() && starts_crash())
        {
            self.crash.extend((!line.is_empty()).then(|| excerpt(line)));
        }
    }

    fn exited(&self, how: &str) -> Failure {
        Failure::Exited(match self.crash.first() {
            Some(cause) if cause.contains("out of memory") || cause.starts_with("memory") => {
                format!("ran out of memory; a WASI module may use {MEMORY_LIMIT_MIB} MiB")
            }
            Some(cause) => format!("{how}: {}", cause.trim_end_matches(':')),
            None => how.to_owned(),
        })
    }

    fn spinning(&self, how: &str) -> Failure {
        let or = if self.is_go_source { ", or set maelstrom.real_time=true" } else { "" };
        Failure::Hung(format!(
            "{how}. WASI has no preemption, so a loop that never blocks, such as a `select` with a \
             `default`, stops the whole node. Add a sleep to the loop{or}"
        ))
    }

    /// The lines of stderr to show with a failure.
    pub(crate) fn into_stderr(self) -> Vec<String> {
        if self.crash.is_empty() { self.log.into_tail() } else { self.crash }
    }
}
