//! Progress bars for runs, sweeps and shrinking. They are drawn on stderr if it is a terminal.

use std::cell::RefCell;
use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use rehearsal_experiments::progress::{Indicator, Task};
use rehearsal_scenarios::shrink::Size;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::time::{SimTime, Span};

use super::{debug_build, print};

/// The wall-clock time before a run's progress bar appears, so that short runs show none.
const DISPLAY_DELAY: Duration = Duration::from_secs(1);
/// The number of progress reports, at 16,384 events each, from which a run counts as long work.
const LONG_RUN_REPORTS: u64 = 16;
const SECOND: u64 = 1_000_000_000;

thread_local! {
    /// The progress bar of the run on this thread. It is thread-local because the simulation
    /// reports progress through a function pointer, which cannot capture state.
    static BAR: RefCell<Option<Bar>> = const { RefCell::new(None) };
}

struct Bar {
    started: Instant,
    length: Span,
    reports: u64,
    shown: Option<ProgressBar>,
}

/// A guard that removes this thread's progress bar when it is dropped.
pub(super) struct RunGuard;

/// Prepares a progress bar for a run on this thread. Returns its guard and the callback for
/// [`RunOptions::progress`], which is `None` if there would be nothing to show.
///
/// [`RunOptions::progress`]: rehearsal_sim::plan::RunOptions::progress
pub(super) fn for_run(plan: &Plan) -> (RunGuard, Option<fn(SimTime)>) {
    let is_shown = std::io::stderr().is_terminal() || debug_build::has_note();
    if is_shown {
        let bar = Bar {
            started: Instant::now(),
            length: rehearsal_nodes::run_length(plan),
            reports: 0,
            shown: None,
        };
        BAR.set(Some(bar));
    }
    (RunGuard, is_shown.then_some(update as fn(SimTime)))
}

impl Indicator for RunGuard {}

impl Drop for RunGuard {
    fn drop(&mut self) {
        if let Some(Bar { shown: Some(bar), .. }) = BAR.take() {
            bar.finish_and_clear();
        }
    }
}

/// Advances this thread's progress bar to the simulated time `now`.
fn update(now: SimTime) {
    BAR.with_borrow_mut(|bar| {
        let Some(Bar { started, length, reports, shown }) = bar else { return };
        *reports += 1;
        if now.0 / *reports < length.0 / LONG_RUN_REPORTS {
            shown.as_ref().map_or_else(debug_build::note, |bar| bar.suspend(debug_build::note));
        }
        let elapsed = started.elapsed();
        if elapsed < DISPLAY_DELAY {
            return;
        }
        let shown =
            shown.get_or_insert_with(|| new_bar(length.0, "{bar:14} {percent:>3}% {wide_msg}"));
        shown.set_message(message(now, *length, elapsed));
        shown.set_position(now.0);
    });
}

fn new_bar(length: u64, template: &str) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(length), ProgressDrawTarget::stderr_with_hz(4));
    let style = ProgressStyle::with_template(template);
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}

/// Shows a spinner while `--bin` opens a Go program, whose first build takes many seconds.
pub(super) fn while_building<R>(path: &str, build: impl FnOnce() -> R) -> R {
    let _spinner = super::bin::is_go(path).then(|| {
        let bar = new_bar(0, "{spinner} building for WASI, {elapsed}");
        bar.enable_steady_tick(Duration::from_millis(250));
        Runs(bar)
    });
    build()
}

/// Creates the progress bar of a task.
pub(super) fn start(task: Task<'_>) -> Box<dyn Indicator> {
    if !matches!(task, Task::Simulation(_)) {
        debug_build::note();
    }
    match task {
        Task::Simulation(plan) => Box::new(for_run(plan).0),
        Task::Runs(runs) => {
            Box::new(Runs(new_bar(runs, "{bar:14} {pos} of {len} runs, {eta} left")))
        }
        Task::Seeds { total, known, failed } => Box::new(Seeds::new(total, known, failed)),
        Task::Shrink(runs) => Box::new(Runs(new_bar(runs, "{bar:14} {pos} runs {wide_msg}"))),
    }
}

/// Counts the runs of a task whose total is unknown.
pub(super) fn open_ended(label: String) -> Box<dyn Indicator> {
    debug_build::note();
    let bar =
        new_bar(0, "{spinner} {prefix}: {pos} runs in {elapsed}{wide_msg}").with_prefix(label);
    bar.enable_steady_tick(Duration::from_millis(250));
    Box::new(Runs(bar))
}

/// Formats the progress of a run: `12.4s of 20s simulated, 3s left`.
fn message(now: SimTime, length: Span, elapsed: Duration) -> String {
    let so_far = u128::from(now.0.max(1));
    let left = elapsed.as_nanos() * u128::from(length.0.saturating_sub(now.0)) / so_far;
    let left = format_remaining(left);
    // Show whole seconds for a long run, so that the line does not flicker.
    let shown = if length >= Span::secs(100) { now.0 / SECOND * SECOND } else { now.0 };
    format!("{} of {length} simulated, {left} left", print::rounded(shown))
}

/// Formats the remaining time, rounded up to one unit: `3s`, `34m`, `5h`.
fn format_remaining(nanos: u128) -> String {
    let seconds = nanos.div_ceil(u128::from(SECOND));
    match seconds {
        0..120 => format!("{seconds}s"),
        120..7_200 => format!("{}m", seconds.div_ceil(60)),
        _ => format!("{}h", seconds.div_ceil(3_600)),
    }
}

/// The progress bar of a sweep.
struct Seeds {
    bar: ProgressBar,
    started: Instant,
    total: u64,
    known: u64,
    finished: u64,
    failed: u64,
}

impl Seeds {
    /// Creates a bar for `total` seeds. `known` of them were completed earlier, including `failed`
    /// failures, and do not count towards the rate.
    fn new(total: u64, known: u64, failed: u64) -> Seeds {
        let bar = new_bar(total, "{bar:14} {percent:>3}% {wide_msg}");
        Seeds { bar, started: Instant::now(), total, known, finished: 0, failed }
    }

    /// Formats the progress of the sweep: `120 of 1 000 seeds, 64.2/s, 2 failed, 14s left`.
    fn message(&self, elapsed: Duration) -> String {
        let (done, elapsed) = (self.known + self.finished, elapsed.as_nanos().max(1));
        let tenths = u128::from(self.finished) * u128::from(10 * SECOND) / elapsed;
        let rate = match tenths {
            0..1_000 => format!("{}.{}", tenths / 10, tenths % 10),
            _ => (tenths / 10).to_string(),
        };
        let open = u128::from(self.total.saturating_sub(done));
        let (total, failed) = (print::counted(self.total, "seed"), print::grouped(self.failed));
        let done = print::grouped(done);
        match u128::from(self.finished) {
            0 => format!("{done} of {total}, {failed} failed"),
            finished => {
                let left = format_remaining(elapsed.saturating_mul(open) / finished);
                format!("{done} of {total}, {rate}/s, {failed} failed, {left} left")
            }
        }
    }
}

impl Indicator for Seeds {
    fn finished(&mut self, failed: bool) {
        self.finished += 1;
        self.failed += u64::from(failed);
    }

    fn refresh(&self) {
        if !self.bar.is_hidden() {
            self.bar.set_position(self.known + self.finished);
            self.bar.set_message(self.message(self.started.elapsed()));
        }
    }
}

/// A bar that counts runs.
struct Runs(ProgressBar);

impl Indicator for Runs {
    fn finished(&mut self, _: bool) {
        self.0.inc(1);
    }

    fn suspend(&self, print: &mut dyn FnMut()) {
        self.0.suspend(print);
    }

    fn load(&self, rate: f64) {
        self.0.set_message(format!(", now at {rate}/s"));
    }

    fn smaller(&self, size: &Size) {
        if !self.0.is_hidden() {
            let operations = print::counted(size.fault_operations, "fault operation");
            let nodes = print::counted(size.servers + size.clients, "node");
            let length = Span(size.duration_ns);
            self.0.set_message(format!("{operations}, {nodes}, {length} left"));
        }
    }
}

impl Drop for Runs {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

impl Drop for Seeds {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use rehearsal_scenarios::{Request, load_text};
    use rehearsal_sim::plan::RunOptions;

    use super::*;

    #[test]
    fn remaining_time_is_extrapolated() {
        let at = |seconds: u64| SimTime(seconds * 1_000_000_000);
        let elapsed = Duration::from_secs(2);
        assert_eq!(message(at(5), Span::secs(20), elapsed), "5s of 20s simulated, 6s left");
        assert_eq!(message(at(1), Span::secs(1000), elapsed), "1s of 1000s simulated, 34m left");
        assert_eq!(message(at(20), Span::secs(20), elapsed), "20s of 20s simulated, 0s left");
        message(at(0), Span::secs(u64::MAX / 1_000_000_000), elapsed);
    }

    #[test]
    fn sweep_progress_shows_rate_failures_and_remaining_time() {
        let mut seeds = Seeds::new(1_000, 100, 1);
        assert_eq!(seeds.message(Duration::ZERO), "100 of 1 000 seeds, 1 failed");
        (0..20).for_each(|seed| seeds.finished(seed < 2));
        assert_eq!(
            seeds.message(Duration::from_secs(2)),
            "120 of 1 000 seeds, 10.0/s, 3 failed, 88s left"
        );
    }

    #[test]
    #[ignore = "full tier"]
    fn a_progress_callback_does_not_change_the_run() {
        thread_local! { static LATEST: Cell<u64> = const { Cell::new(0) } }
        let text = "protocol = \"ping\"\nduration = \"2m\"\n[workload]\nrate = \"500/s\"\n\
                    [[expect]]\nlinearizable = true\n";
        let catalog = rehearsal_protocols::catalog::CATALOG;
        let loaded = load_text(text.as_bytes(), &Request::of("watched"), catalog)
            .unwrap_or_else(|report| panic!("{}", report.render(false)));
        let update: fn(SimTime) = |now| {
            LATEST.with(|latest| {
                assert!(now.0 > latest.get(), "time must increase");
                latest.set(now.0);
            });
        };
        let quiet = (loaded.entry.run)(&loaded.plan, 7, &RunOptions::QUIET);
        let watch = RunOptions { progress: Some(update), ..RunOptions::QUIET };
        assert_eq!((loaded.entry.run)(&loaded.plan, 7, &watch), quiet);
        assert!(LATEST.get() > 0);
    }
}
