//! Runs one program step by step: as a WASI module, through a launcher, by the lockstep extension, or
//! in real time.

use std::cell::RefCell;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rehearsal_sim::time::Span;

use crate::config::Config;
use crate::failure::{Failure, MAX_STEP_LINES};
use crate::lag::Pacer;
use crate::message::{Envelope, Line, Step};
use crate::process::{Process, StderrLog, Watchdog};
use crate::wasi::{Host, Instance};
use crate::{Program, lock, logs};

/// How often the output of a real-time program is collected.
const POLL: Span = Span::millis(2);
const STARTUP_FACTOR: u32 = 3;

/// What the drivers of one run share.
pub(crate) struct Runtime<'a> {
    pub(crate) config: &'a Config,
    pub(crate) is_real_time: bool,
    pub(crate) pacer: &'a Pacer,
    pub(crate) wasi_host: &'a RefCell<Option<Host>>,
}

pub(crate) struct Driver {
    program: Program,
    /// `None` before the first step and after a failure.
    process: Option<Process>,
    /// Takes the place of the process if the program runs as a WASI module.
    instance: Option<Instance>,
    name: String,
    /// The program's random seed, until it is sent with the first step.
    seed: Option<u64>,
    is_lockstep: bool,
    is_reusable: bool,
    delivered: u64,
}

impl Driver {
    pub(crate) fn new(program: Program, name: String, seed: u64) -> Driver {
        let seed = Some(seed);
        Driver {
            program,
            process: None,
            instance: None,
            name,
            seed,
            is_lockstep: true,
            is_reusable: false,
            delivered: 0,
        }
    }

    /// Runs a step. The first one starts the process, and must deliver `init`.
    pub(crate) fn step(
        &mut self,
        step: &mut Step<'_>,
        runtime: &Runtime<'_>,
    ) -> Result<(), Failure> {
        let limit = Duration::from_nanos(runtime.config.step_limit.0);
        if self.program.shared.wasi.is_some() && !runtime.is_real_time {
            return self.step_module(step, runtime, limit);
        }
        if self.process.is_none() {
            return self.start(step, runtime, limit * STARTUP_FACTOR);
        }
        if self.is_lockstep {
            return self.lockstep(step, limit);
        }
        runtime.pacer.pace(step.now);
        self.write_message(step);
        step.wake = Some(step.now + POLL);
        let result = self.collect(step, None);
        // Measure the lag again: if the simulator stalled while collecting, the accumulated output
        // may end the run before the next step measures it.
        runtime.pacer.pace(step.now);
        result
    }

    /// Kills the process and returns the last lines of its stderr.
    pub(crate) fn kill(&mut self) -> Vec<String> {
        let of_instance = self.instance.take().map(Instance::into_stderr);
        self.process.take().map(Process::kill).or(of_instance).unwrap_or_default()
    }

    fn step_module(
        &mut self,
        step: &mut Step<'_>,
        runtime: &Runtime<'_>,
        limit: Duration,
    ) -> Result<(), Failure> {
        let host = &mut *runtime.wasi_host.borrow_mut();
        let mut instance = match self.instance.take() {
            Some(instance) => instance,
            None if runtime.config.real_time => return Err(Failure::forced_real_time()),
            None => {
                let wasi = self.program.shared.wasi.as_ref().expect("the program is a module");
                let log = StderrLog::new(&self.name, runtime.config.log_stderr);
                Instance::new(wasi, &self.name, log, host)?
            }
        };
        let mut result = Ok(());
        let is_first = self.delivered == 0;
        if !instance.speaks_lockstep() {
            let input = self.encode(step).unwrap_or_default();
            let limit = if is_first { limit * STARTUP_FACTOR } else { limit };
            result = instance.step(step, (self.seed.filter(|_| is_first), &input), limit, host);
            step.message = None;
        }
        if instance.speaks_lockstep() && result.is_ok() {
            let input = self.lockstep_line(step);
            result = instance.step(step, (None, &input), limit, host);
        }
        self.instance = Some(instance);
        result
    }

    fn process(&mut self) -> &mut Process {
        self.process.as_mut().expect("the process is running")
    }

    fn start(
        &mut self,
        step: &mut Step<'_>,
        runtime: &Runtime<'_>,
        limit: Duration,
    ) -> Result<(), Failure> {
        let (shared, seed) = (self.program.shared.clone(), self.seed);
        let is_direct = runtime.is_real_time || shared.speaks_lockstep.load(Ordering::Relaxed);
        if (shared.interpreter.is_some() || shared.host.is_some()) && !is_direct {
            if runtime.config.real_time {
                return Err(Failure::forced_real_time());
            }
            self.spawn(true, runtime)?;
            let is_reusable =
                matches!(self.first_line(limit)?, Line::Launched { is_reusable: true });
            self.process().set_forks(is_reusable);
            let result = self.lockstep(step, limit);
            if !step.sent.first().is_some_and(Envelope::requests_lockstep) {
                self.is_reusable = !runtime.config.log_stderr && logs::of(&self.name).is_none();
                return result;
            }
            shared.speaks_lockstep.store(true, Ordering::Relaxed);
            (self.seed, self.delivered) = (seed, 0);
            step.sent.clear();
        }
        self.spawn(false, runtime)?;
        self.write_message(step);
        let Line::Message(first) = self.first_line(limit)? else {
            return Err(Failure::not_negotiated());
        };
        self.is_lockstep = first.requests_lockstep();
        step.sent.push(first);
        if self.is_lockstep {
            step.message = None;
            return self.lockstep(step, limit);
        }
        if !runtime.is_real_time {
            return Err(Failure::NeedsRealTime("does not use the lockstep extension".to_owned()));
        }
        step.wake = Some(step.now + POLL);
        Ok(())
    }

    fn spawn(&mut self, with_launcher: bool, runtime: &Runtime<'_>) -> Result<(), Failure> {
        let log = logs::of(&self.name);
        let may_reuse = with_launcher && log.is_none();
        let idle = may_reuse.then(|| lock(&self.program.shared.idle_launchers).pop()).flatten();
        let process = idle
            .map_or_else(|| self.program.spawn(with_launcher, log), Ok)
            .map_err(Failure::not_started)?;
        if runtime.config.log_stderr {
            process.echo_stderr_as(&self.name);
        }
        self.process = Some(process);
        Ok(())
    }

    fn first_line(&mut self, limit: Duration) -> Result<Line, Failure> {
        match self.process().read(Some(&mut Watchdog::new(limit))) {
            Err(Failure::Hung(_)) => Err(Failure::Hung(
                "did not reply to init; end each message with a newline and flush stdout"
                    .to_owned(),
            )),
            line => Line::parse(&line?.unwrap_or_default()),
        }
    }

    fn encode(&mut self, step: &Step<'_>) -> Option<String> {
        let line = step.message?.line(self.delivered);
        self.delivered += 1;
        Some(line)
    }

    fn write_message(&mut self, step: &Step<'_>) {
        if let Some(line) = self.encode(step) {
            self.process().write(line);
        }
    }

    fn lockstep_line(&mut self, step: &Step<'_>) -> String {
        let seed = self.seed.take().map_or_else(String::new, |seed| format!(r#","seed":{seed}"#));
        let message = self.encode(step).unwrap_or_else(|| "null".to_owned());
        let (now, wall) = (step.now.0, step.wall.0);
        // The launchers rely on the order of the fields.
        format!(r#"{{"now":{now},"wall":{wall}{seed},"msg":{message}}}"#)
    }

    fn lockstep(&mut self, step: &mut Step<'_>, limit: Duration) -> Result<(), Failure> {
        let line = self.lockstep_line(step);
        self.process().write(line);
        self.collect(step, Some(Watchdog::new(limit)))
    }

    /// Reads the output of a step. An invalid line is reported only when the step ends, so that the
    /// stderr shown with it is the same in every run.
    fn collect(
        &mut self,
        step: &mut Step<'_>,
        mut watchdog: Option<Watchdog>,
    ) -> Result<(), Failure> {
        self.process().step_bytes = 0;
        let mut result = Ok(());
        for _ in 0..MAX_STEP_LINES {
            let line = match self.process().read(watchdog.as_mut()) {
                Ok(Some(line)) => line,
                Ok(None) => return result,
                Err(exit @ Failure::Exited(_)) => return result.and(Err(exit)),
                Err(Failure::Hung(text)) => {
                    let Err(Failure::Invalid(cause)) = result else {
                        return Err(Failure::Hung(text));
                    };
                    return Err(Failure::Hung(format!("{text}, after it {cause}")));
                }
                Err(failure) => return Err(failure),
            };
            match Line::parse(&line) {
                Ok(Line::Message(message)) => step.sent.push(message),
                Ok(Line::Idle(wake)) if self.is_lockstep => {
                    step.wake = wake;
                    return result;
                }
                Ok(Line::Unsupported(feature)) => {
                    return Err(Failure::NeedsRealTime(format!("uses {feature}")));
                }
                Ok(_) => return Err(Failure::not_negotiated()),
                Err(failure) => result = result.and(Err(failure)),
            }
        }
        Err(Failure::too_many_lines())
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        if let Some(mut process) =
            self.process.take_if(|process| process.forks() && self.is_reusable)
        {
            process.write("reset".to_owned());
            lock(&self.program.shared.idle_launchers).push(process);
        }
        self.kill();
    }
}
