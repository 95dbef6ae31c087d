//! The state that a process's tasks share with the simulator: sockets, files and pending output.

use std::cell::RefCell;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use rehearsal_sim::kinds;
use rehearsal_sim::log_facts::Fact;
use rehearsal_sim::protocol::{NodeStatus, Protocol};
use rehearsal_tokio_overrides::{Clocks, set_clocks};
use tokio::sync::watch;

use crate::{fs, net};

/// Identifies one of a process's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    /// The next deadline of tokio's timers.
    Wake,
    /// The arrival of what the node has sent to itself.
    Loopback,
    /// The file syncs up to this serial number have completed.
    Synced(u64),
    /// The file system's journal is due.
    Commit,
    /// The data of the file with this inode number is due.
    Writeback(usize),
}
kinds!(Timer { Wake, Loopback, Synced, Commit, Writeback });

/// The protocol of any [`App`](crate::App).
pub(crate) trait Engine:
    Protocol<Message = net::Frame, Timer = Timer, Record = fs::Record>
{
}

/// What a process has reported since its last step, apart from packets and disk writes.
#[derive(Default)]
pub(crate) struct Output {
    pub(crate) logs: Vec<String>,
    pub(crate) counts: Vec<(&'static str, u64)>,
    pub(crate) status: Option<NodeStatus>,
    pub(crate) facts: Vec<Fact>,
    /// The property and the description of the first violation, as the engine expects them.
    pub(crate) violation: Option<(&'static str, String)>,
    pub(crate) exit: Option<&'static str>,
}

/// A handle to one process, which lives from a boot to the next crash.
///
/// Only one thread runs at a time. The locks exist because sockets and files must be `Send`.
#[derive(Clone)]
pub(crate) struct Host(Arc<Shared>);

struct Shared {
    net: Mutex<net::Net>,
    fs: Mutex<fs::Fs>,
    has_used_fs: AtomicBool,
    output: Mutex<Output>,
    has_output: AtomicBool,
    /// Set once the program handles SIGTERM.
    sigterm: OnceLock<watch::Sender<bool>>,
}

thread_local! {
    static CURRENT: RefCell<Option<Host>> = const { RefCell::new(None) };
}

/// Locks a mutex, even after a panic: destructors still run when a panic has ended the run.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Host {
    pub(crate) fn new(net: net::Net, fs: fs::Fs) -> Host {
        let (net, fs, has_used_fs) = (net.into(), fs.into(), true.into());
        let (output, has_output, sigterm) = Default::default();
        Host(Arc::new(Shared { net, fs, has_used_fs, output, has_output, sigterm }))
    }

    /// The process whose code is running on this thread.
    pub(crate) fn current() -> io::Result<Host> {
        Host::try_current().ok_or_else(|| {
            io::Error::other(
                "rehearsal_tokio's sockets and files work only in the tasks of a simulated node",
            )
        })
    }

    pub(crate) fn try_current() -> Option<Host> {
        CURRENT.try_with(|current| current.borrow().clone()).ok()?
    }

    /// Makes this the thread's current process, and sets the thread's clocks.
    pub(crate) fn enter(&self, clocks: Clocks) -> Entered {
        CURRENT.set(Some(self.clone()));
        set_clocks(Some(clocks));
        Entered
    }

    /// A value that differs between any two processes that exist at the same time.
    pub(crate) fn id(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }

    pub(crate) fn net(&self) -> MutexGuard<'_, net::Net> {
        lock(&self.0.net)
    }

    pub(crate) fn fs(&self) -> MutexGuard<'_, fs::Fs> {
        self.0.has_used_fs.store(true, Relaxed);
        lock(&self.0.fs)
    }

    /// The files, if anything has used them since the last call. Most steps do not.
    pub(crate) fn fs_if_used(&self) -> Option<MutexGuard<'_, fs::Fs>> {
        self.0.has_used_fs.load(Relaxed).then(|| {
            self.0.has_used_fs.store(false, Relaxed);
            lock(&self.0.fs)
        })
    }

    pub(crate) fn sigterm(&self) -> &OnceLock<watch::Sender<bool>> {
        &self.0.sigterm
    }

    pub(crate) fn report(&self, change: impl FnOnce(&mut Output)) {
        change(&mut lock(&self.0.output));
        self.0.has_output.store(true, Relaxed);
    }

    /// Ends the run with a violation after this step, unless an earlier one does.
    pub(crate) fn fail(&self, property: &'static str, description: String) {
        self.report(|output| _ = output.violation.get_or_insert((property, description)));
    }

    /// Whether the process has exited or failed in this step.
    pub(crate) fn has_ended(&self) -> bool {
        self.0.has_output.load(Relaxed) && {
            let output = lock(&self.0.output);
            output.exit.is_some() || output.violation.is_some()
        }
    }

    pub(crate) fn take_output(&self) -> Option<Output> {
        self.0.has_output.load(Relaxed).then(|| {
            self.0.has_output.store(false, Relaxed);
            std::mem::take(&mut *lock(&self.0.output))
        })
    }
}

/// Undoes [`Host::enter`] when dropped.
#[must_use]
pub(crate) struct Entered;

impl Drop for Entered {
    fn drop(&mut self) {
        leave();
    }
}

pub(crate) fn leave() {
    CURRENT.set(None);
    set_clocks(None);
}
