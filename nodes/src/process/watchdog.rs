//! Detects a step that does not end. On Linux, time spent waiting for a CPU does not count, so the
//! result does not depend on the machine's load.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::failure::Failure;

/// The unit of CPU time in `/proc`.
const TICK: Duration = Duration::from_millis(10);

pub(crate) struct Watchdog {
    pub(super) limit: Duration,
    /// `None` on WebAssembly, which has no clock. There the host enforces the limit.
    sampled: Option<Instant>,
    samples: u32,
    blocked_samples: u32,
    counts_blocked: bool,
    first_ticks: Option<u32>,
}

impl Watchdog {
    pub(super) const INTERVAL: Duration = Duration::from_millis(100);

    pub(crate) fn new(limit: Duration) -> Watchdog {
        Watchdog {
            limit,
            sampled: (!cfg!(target_family = "wasm")).then(Instant::now),
            samples: 0,
            blocked_samples: 0,
            counts_blocked: true,
            first_ticks: None,
        }
    }

    /// For a process that blocks only while it waits for the simulator to read its output.
    pub(crate) fn cpu_only(limit: Duration) -> Watchdog {
        Watchdog { counts_blocked: false, ..Watchdog::new(limit) }
    }

    pub(super) fn check(&mut self, group: u32) -> Result<(), Failure> {
        if self.sampled.is_none_or(|sampled| sampled.elapsed() < Self::INTERVAL) {
            return Ok(());
        }
        self.sampled = Some(Instant::now());
        self.samples += 1;
        let usage = usage(group);
        let mut cpu = Duration::ZERO;
        if let Some(Usage { ticks, is_runnable }) = usage {
            cpu = TICK * ticks.saturating_sub(*self.first_ticks.get_or_insert(ticks));
            self.blocked_samples += u32::from(self.counts_blocked && !is_runnable);
        }
        let backstop = self.limit * if usage.is_some() { 150 } else { 10 };
        let busy_or_blocked = cpu + Self::INTERVAL * self.blocked_samples;
        if busy_or_blocked > self.limit || Self::INTERVAL * self.samples > backstop {
            return Err(Self::expired());
        }
        Ok(())
    }

    pub(super) fn expired() -> Failure {
        Failure::Hung("looped or blocked for longer than maelstrom.step_limit".to_owned())
    }
}

#[derive(Clone, Copy, Default)]
struct Usage {
    ticks: u32,
    is_runnable: bool,
}

/// The CPU time of a process group and whether any of its threads is runnable, or `None` without
/// `/proc`.
fn usage(group: u32) -> Option<Usage> {
    let (group, mut total) = (group.to_string(), None::<Usage>);
    for process in entries(Path::new("/proc")) {
        let Some(fields) = stat(&process).filter(|fields| fields[2] == group) else { continue };
        let total = total.get_or_insert_default();
        // User and system time, including that of reaped children.
        total.ticks +=
            fields[11..].iter().filter_map(|ticks| ticks.parse::<u32>().ok()).sum::<u32>();
        let mut threads = entries(&process.join("task")).filter_map(|thread| stat(&thread));
        total.is_runnable |= threads.any(|fields| matches!(&*fields[0], "R" | "D"));
    }
    total
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// The fields from `state` to `cstime`; see proc_pid_stat(5).
fn stat(folder: &Path) -> Option<[String; 15]> {
    let text = fs::read_to_string(folder.join("stat")).ok()?;
    let fields = text.rsplit_once(')')?.1.split_whitespace().take(15);
    Vec::from_iter(fields.map(str::to_owned)).try_into().ok()
}
