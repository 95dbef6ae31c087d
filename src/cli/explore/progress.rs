//! Saves each counterexample of a guided search as it is found, and reports the state of the search
//! while it runs and when it is interrupted.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rehearsal_experiments::explore::Exploration;
use rehearsal_experiments::runner::lock;

use super::save::save;
use crate::cli::Failure;
use crate::cli::console::{self, escape_controls};
use crate::cli::interrupt::{self, InterruptGuard};
use crate::cli::print::counted;
use crate::cli::results::{ResultsDir, display_path};

const REPORT_INTERVAL: Duration = Duration::from_secs(15);

pub(super) struct Progress {
    start: Instant,
    /// With a time budget, there is no progress bar, and a line is printed at intervals.
    budget: Option<Duration>,
    next_report: Duration,
    announces: bool,
    files: Vec<Result<PathBuf, Failure>>,
    /// The totals so far, followed by a line for each counterexample.
    lines: Arc<Mutex<Vec<String>>>,
    _interrupt: InterruptGuard,
}

impl Progress {
    /// With `announces`, each counterexample is named on stderr as soon as it is found.
    pub(super) fn start(budget: Option<Duration>, announces: bool) -> Progress {
        let lines = Arc::new(Mutex::new(vec![totals(&Exploration::default())]));
        let so_far = Arc::clone(&lines);
        let report = move || format!("interrupted after {}\n", lock(&so_far).join("\n"));
        Progress {
            start: Instant::now(),
            budget,
            next_report: REPORT_INTERVAL,
            announces,
            files: Vec::new(),
            lines,
            _interrupt: interrupt::on_interrupt(report),
        }
    }

    pub(super) fn update(&mut self, result: &Exploration, folder: &ResultsDir) {
        lock(&self.lines)[0] = totals(result);
        for found in result.counterexamples().skip(self.files.len()) {
            let file = save(folder, "guided", "toml", &found.scenario);
            let violation = &found.record.head.violations[0];
            let mut line =
                escape_controls(&format!("{}: {}", violation.property, violation.message));
            line.extend(file.iter().map(|file| format!("\n  saved as {}", display_path(file))));
            lock(&self.lines).push(line.clone());
            if self.announces {
                console::err(&format!("found {line}\n"));
            }
            self.files.push(file);
        }
        let elapsed = self.start.elapsed();
        if let Some(budget) = self.budget.filter(|_| elapsed >= self.next_report) {
            self.next_report = elapsed + REPORT_INTERVAL;
            let [elapsed, budget] = [elapsed, budget].map(|time| time.as_secs());
            console::err(&format!("{elapsed} of {budget} s: {}\n", totals(result)));
        }
    }

    /// The file of each counterexample, or why it could not be written.
    pub(super) fn into_files(self) -> Vec<Result<PathBuf, Failure>> {
        self.files
    }
}

fn totals(result: &Exploration) -> String {
    let failures = result.counterexamples().count() as u64;
    let (runs, states) = (counted(result.runs, "run"), counted(result.states, "abstract state"));
    format!("{runs}, with {states} and {}", counted(failures, "distinct failure"))
}
