//! Deterministic simulation testing of tokio programs.
//!
//! Each node of a simulated cluster runs an async function on its own tokio runtime. The program
//! imports [`net`] and [`fs`] in place of tokio's modules, and uses the rest of tokio unchanged. An
//! [`App`] connects it to the simulator, which generates faults and client operations, checks the
//! history and minimizes the first failure.
//!
//! ```
//! use rehearsal_tokio::prelude::*;
//! use std::{io, time::Duration};
//!
//! struct Sleeper;
//!
//! impl App for Sleeper {
//!     const NAME: &str = "sleeper";
//!     type Service = NoService;
//!     type Config = NoConfig;
//!
//!     async fn server(node: Node) -> io::Result<()> {
//!         tokio::time::sleep(Duration::from_secs(3600)).await;
//!         node.count("woke", 1);
//!         std::future::pending().await
//!     }
//! }
//!
//! let record = run::<Sleeper>("duration = '2h'", 1);
//! assert_eq!(record.head.metrics["woke"], 3);
//! ```
//!
//! The build needs `--cfg tokio_unstable`. `docs/guides/tokio.md` in the repository is the guide.

#![forbid(unsafe_code)]

mod app;
mod blocking;
mod calls;
mod entry;
mod event_loop;
mod exits;
pub mod fs;
mod host;
mod logs;
mod map_service;
pub mod net;
mod panics;
mod preempt;
mod process;
mod programs;
mod repeat;
mod session;
mod spin;
mod tally;

pub use app::{App, Node};
pub use calls::{Call, Calls};
pub use entry::{entry, run};
pub use map_service::{MapOp, MapService};
/// The rest of the simulator: guided search, shrinking, scenario loading and the engine's types.
pub use rehearsal_experiments as experiments;
pub use rehearsal_experiments::{replay_file, replay_point};
// Not in the prelude, where they would shadow crates with the same names.
pub use rehearsal_sim::authoring::{append_log, kv, set};

/// What most tests need.
pub mod prelude {
    pub use rehearsal_experiments::authoring::{FaultKind, Scenarios};
    pub use rehearsal_experiments::{check, check_file, replay_file, try_check};
    pub use rehearsal_sim::authoring::{
        AppendLogService, CounterOp, CounterReply, CounterService, KeyValueService, Keyed,
        NoService, QueueOp, QueueReply, QueueService, ReadWrite, RegisterReply, RegisterService,
        SetService,
    };
    pub use rehearsal_sim::protocol::{self, NoConfig};
    pub use rehearsal_sim::record::RunVerdict;
    pub use rehearsal_sim::service::Outcome;
    pub use rehearsal_sim::time::Span;

    pub use crate::{App, Call, Calls, MapOp, MapService, Node, entry, run};
}
