//! The time budget and the progress reports of a long test. The clock decides only how many scenarios
//! run, and not what happens in them.

use std::io::Write as _;
use std::time::{Duration, Instant};

const REPORT_INTERVAL: Duration = Duration::from_secs(15);

pub(super) struct Pace {
    start: Instant,
    budget: Option<Duration>,
    next_report: Duration,
}

impl Pace {
    /// A test without a budget reports its progress only once it has run for a minute.
    pub(super) fn start(budget: Option<Duration>) -> Pace {
        let next_report = REPORT_INTERVAL * if budget.is_some() { 1 } else { 4 };
        Pace { start: Instant::now(), budget, next_report }
    }

    pub(super) fn is_over(&self) -> bool {
        self.budget.is_some_and(|budget| self.start.elapsed() >= budget)
    }

    /// Prints the state of the test if a report is due.
    pub(super) fn report(&mut self, state: impl FnOnce() -> String) {
        let elapsed = self.start.elapsed();
        if elapsed >= self.next_report {
            self.next_report = elapsed + REPORT_INTERVAL;
            let of = self.budget.map_or(String::new(), |all| format!(" of {}", all.as_secs()));
            print(&format!("{} after {}{of} s", state(), elapsed.as_secs()));
        }
    }
}

/// Writes to stderr directly, because the test harness hides the output of `eprintln!` until a test
/// fails.
pub(super) fn print(text: &str) {
    _ = writeln!(std::io::stderr(), "{text}");
}
