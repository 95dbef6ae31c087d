//! Keeps the panics of a protocol under test off the terminal. A search can panic in hundreds of runs,
//! and its failure message shows the one that matters.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind, set_hook, take_hook};
use std::sync::Once;

use rehearsal_sim::record::{Violation, ViolationKind};

thread_local! {
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
    static LAST: RefCell<Option<Panic>> = const { RefCell::new(None) };
}

/// A panic that was not printed.
pub(crate) struct Panic {
    /// The source location, such as `src/log.rs:52:17`.
    pub(crate) location: String,
    text: String,
    backtrace: Backtrace,
}

impl Panic {
    /// Whether a violation reports this panic.
    pub(crate) fn is(&self, violation: &Violation) -> bool {
        let message = self.text.split_once('\n').map_or("", |(_, message)| message);
        violation.kind == ViolationKind::Panic && violation.message.ends_with(message)
    }

    /// The backtrace with a heading, or nothing unless `RUST_BACKTRACE` is set.
    pub(crate) fn backtrace(&self) -> String {
        match self.backtrace.status() {
            BacktraceStatus::Captured => format!("\nstack backtrace:\n{}\n", self.backtrace),
            _ => String::new(),
        }
    }
}

/// Installs the hook that records panics. A harness that must see every panic calls this before it
/// installs its own.
pub fn install_hook() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let previous = take_hook();
        set_hook(Box::new(move |info| {
            if !IS_QUIET.get() {
                return previous(info);
            }
            let location = info.location().map_or_else(String::new, ToString::to_string);
            LAST.set(Some(Panic {
                location,
                text: info.to_string(),
                backtrace: Backtrace::capture(),
            }));
        }));
    });
}

/// Runs `work`, and prints only a panic that ends it. Other threads are not affected.
pub(crate) fn quietly<T>(work: impl FnOnce() -> T) -> T {
    install_hook();
    let was_quiet = IS_QUIET.replace(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    IS_QUIET.set(was_quiet);
    result.unwrap_or_else(|payload| {
        if let Some(panic) = take_last() {
            eprintln!("{}{}", panic.text, panic.backtrace());
        }
        resume_unwind(payload)
    })
}

/// Removes and returns this thread's last panic inside [`quietly`].
pub(crate) fn take_last() -> Option<Panic> {
    LAST.take()
}
