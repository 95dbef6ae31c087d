//! Runs programs in any language as the nodes of a simulation, using Maelstrom's JSON protocol.
//!
//! Add [`ENTRY`] to a catalog, load a scenario whose protocol is `maelstrom`, and run it inside
//! [`Program::bind`]. A scenario cannot name a program. Only WASI modules are sandboxed.

// A module may use only those listed before it, which `tests/suite/module_order.rs` checks.
// - Data: config, failure, message, log_report, request, event
// - Processes: logs, interpreter, lag, process, wasi, program, driver
// - A run: nemesis, services, session, workload, protocol, entry

mod config;
mod driver;
mod entry;
mod event;
mod failure;
mod interpreter;
mod lag;
mod log_report;
mod logs;
mod message;
mod nemesis;
mod process;
mod program;
mod protocol;
mod request;
mod services;
mod session;
mod wasi;
mod workload;

pub use entry::ENTRY;
#[doc(hidden)]
pub use entry::run_length;
pub use failure::NOT_REPEATABLE;
#[doc(hidden)]
pub use logs::{NodeLogs, capture_stderr};
#[doc(hidden)]
pub use process::hosted::{HostedOutput, HostedProcess};
pub use program::Program;

/// Locks a mutex, ignoring poisoning.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
