//! The cases of the benchmark, and how they are measured. `docs/guides/performance.md` has the
//! results.
//!
//! Both simulators use the release profile and the same tokio, and must deliver the same number of
//! messages, within 1%. A figure is the CPU time of all threads, including setup. turmoil runs in
//! its own executable, so that rehearsal's clock overrides cannot slow it down.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// What the nodes do.
#[derive(Clone, Copy)]
pub enum Traffic {
    /// Each node starts this many datagrams.
    Udp(usize),
    /// Each node has one connection to the next.
    Tcp,
    /// Each node wakes once an hour.
    Idle,
}

/// One simulation.
#[derive(Clone, Copy)]
pub struct Case {
    /// What the nodes do.
    pub traffic: Traffic,
    /// The size of the cluster.
    pub nodes: usize,
    /// The latency of every message.
    pub latency_ms: u64,
    /// The simulated duration.
    pub seconds: u64,
}

const fn case(traffic: Traffic, nodes: usize, latency_ms: u64, seconds: u64) -> Case {
    Case { traffic, nodes, latency_ms, seconds }
}

/// All cases.
pub const CASES: [Case; 9] = [
    case(Traffic::Udp(1), 5, 5, 60),
    case(Traffic::Udp(1), 100, 5, 2),
    case(Traffic::Tcp, 5, 5, 60),
    case(Traffic::Tcp, 100, 5, 2),
    case(Traffic::Udp(1), 5, 1, 30),
    case(Traffic::Udp(1), 100, 1, 2),
    case(Traffic::Udp(32), 5, 5, 10),
    case(Traffic::Udp(32), 100, 5, 2),
    case(Traffic::Idle, 5, 5, 3600),
];

/// The messages that all nodes have received.
pub static RECEIVED: AtomicU64 = AtomicU64::new(0);

/// Runs a simulation. Returns its messages, and the user and system seconds of all threads.
pub fn measure(simulate: impl FnOnce()) -> (f64, f64) {
    let cpu =
        || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).expect("it is positive");
    let start = cpu();
    simulate();
    (RECEIVED.swap(0, Relaxed) as f64, (cpu() - start).as_secs_f64())
}
