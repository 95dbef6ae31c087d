//! Records the message and location of a task's panic, which tokio catches and discards.

use std::any::Any;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::panic::{set_hook, take_hook};
use std::sync::Once;

use crate::host::Host;

/// Part of tokio's message when a program opens a real socket or installs a signal handler.
const NO_DRIVER: [&str; 2] = ["IO is disabled", "no signal driver running"];
const REAL_SOCKET: &str = "a task used a real socket or signal: replace `tokio::net` with \
    `rehearsal_tokio::net`, and `tokio::signal` with `Node::terminated`";

/// Installs a hook that reports panics of simulated nodes to their host, and passes others to the
/// previous hook.
pub(crate) fn install_hook() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        rehearsal_experiments::panics::install_hook();
        let previous = take_hook();
        set_hook(Box::new(move |info| {
            let Some(host) = Host::try_current() else { return previous(info) };
            let (message, is_first) = (text(info.payload()), !host.has_ended());
            let location = info.location().map(|at| format!(" (at {at})")).unwrap_or_default();
            if NO_DRIVER.iter().any(|part| message.contains(part)) {
                host.fail("unsupported", format!("{REAL_SOCKET}{location}"));
            } else {
                host.fail("panicked", format!("a task panicked: {message}{location}"));
            }
            // A search can panic in hundreds of runs, so only a traced one prints a backtrace.
            if is_first && crate::logs::is_traced() {
                let backtrace = Backtrace::capture();
                if backtrace.status() == BacktraceStatus::Captured {
                    eprintln!("{info}\n{backtrace}");
                }
            }
        }));
    });
}

/// The message of a panic.
pub(crate) fn text(payload: &(dyn Any + Send)) -> &str {
    let string = || payload.downcast_ref::<String>().map(String::as_str);
    payload.downcast_ref::<&str>().copied().or_else(string).unwrap_or("no message")
}
