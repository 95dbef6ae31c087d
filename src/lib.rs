//! **rehearsal** is a deterministic simulator for distributed systems: the same scenario and seed
//! produce the same run, bit for bit.
//!
//! # A protocol and its test
//!
//! A protocol is a state machine. It receives calls, messages and timers, and acts only through
//! [`Effects`](essentials::Effects), so the simulator controls the network, the disks and the clocks.
//! This is a complete replicated register (ABD: Attiya, Bar-Noy and Dolev), with its one-line test:
//!
//! ```
//! use rehearsal::essentials::*;
//!
//! /// A version and a value. Written values are unique, so they break ties between versions.
//! #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
//! struct State(u64, Option<u64>);
//! message!(State);
//!
//! /// Every operation queries a majority, then stores its result on a majority.
//! #[derive(Debug)]
//! enum Phase {
//!     Query(CallId, ReadWrite),
//!     Store(CallId, RegisterReply),
//! }
//!
//! #[derive(Debug)]
//! struct Replica {
//!     state: State,
//!     rpc: Requests<State, Phase>,
//! }
//!
//! impl Protocol for Replica {
//!     declare!(
//!         "abd",
//!         Service = RegisterService,
//!         Message = Rpc<State>,
//!         Timer = Retry,
//!         Record = State,
//!     );
//!
//!     // Runs at the start and after every crash. Only the disk survives a crash.
//!     fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
//!         let state = recover(boot.disk, fx).pop().unwrap_or_default();
//!         Replica { state, rpc: Requests::new() }
//!     }
//!
//!     fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
//!         match self.rpc.receive(input, fx) {
//!             Received::Call(id, op) => {
//!                 self.rpc.majority(Peer, self.state, Phase::Query(id, op), fx);
//!             }
//!             Received::Request(from, id, offered) => {
//!                 // Keep the newer state, and respond once it is durable.
//!                 self.state = self.state.max(offered);
//!                 fx.append(self.state);
//!                 fx.send_synced(from, Rpc::Response(id, self.state));
//!             }
//!             Received::Quorum(Phase::Query(id, op), states) => {
//!                 let State(version, old) = states.into_values().max().unwrap();
//!                 let (new, reply) = RegisterService::apply(&old, &op);
//!                 let version = if op == ReadWrite::Read { version } else { version + 1 };
//!                 self.rpc.majority(Peer, State(version, new), Phase::Store(id, reply), fx);
//!             }
//!             Received::Quorum(Phase::Store(id, reply), _) => fx.reply(id, reply),
//!             _ => {}
//!         }
//!     }
//! }
//!
//! // The whole test. Put this line in a `#[test]` function, and enable the feature `prop`.
//! # #[cfg(feature = "prop")]
//! Scenarios::of::<Replica>().role("peers", 1..=5).check();
//! ```
//!
//! The test generates clusters of one to five nodes, with client calls, crashes, partitions and
//! message loss, and checks that every history is linearizable. On a failure, it shrinks the scenario
//! and panics with an explanation. [`replay_file`] repeats that run for `println!` or a debugger.
//! `docs/tutorials/adding-a-protocol.md` explains this protocol step by step.
//!
//! # Features
//!
//! | Feature | Adds |
//! |---|---|
//! | `prop` (default) | `Scenarios` and the other generators |
//! | `consensus` | Raft and Paxos in [`consensus`], without the rest of `full` |
//! | `html` | A page that replays the run of a failed test |
//! | `full` (default) | The bundled [`protocols`], the [`reports`] and the command line. A protocol test needs none of them. |
//!
//! # Command line
//!
//! The command line ([`cli`]) also works with your own protocols:
//!
//! ```no_run
//! use rehearsal::essentials::*;
//!
//! fn main() {
//!     rehearsal::cli::main(&[CatalogEntry::of::<rehearsal::protocols::ping::Ping>()])
//! }
//! ```
//!
//! # Fixed scenarios
//!
//! [`check`] and [`check_file`] run a fixed scenario with many seeds, [`shrink`] minimizes a failing
//! scenario, and [`assert_linearizable!`] checks any history.
//!
//! ```
//! let scenario = r#"
//!     title = "Requests succeed over a lossy network"
//!     protocol = "ping"
//!     duration = "2s"
//!
//!     [network]
//!     loss = 0.1
//!
//!     [workload]
//!     rate = "50/s"
//!
//!     [[expect]]
//!     linearizable = true
//! "#;
//! rehearsal::check(scenario, 0..10, rehearsal::protocols::catalog::CATALOG);
//! ```
//!
//! ```
//! use rehearsal::scenarios::shrink::Budget;
//!
//! let scenario = r#"
//!     protocol = "ping"
//!     bug = "stale-answer"
//!     duration = "2s"
//!
//!     [network]
//!     loss = 0.1
//!
//!     [workload]
//!     rate = "50/s"
//! "#;
//! let catalog = rehearsal::protocols::catalog::CATALOG;
//! let small = rehearsal::shrink(scenario, 7, catalog, Budget::default()).expect("seed 7 fails");
//! assert_eq!(small.violation.property, "answers_match");
//! assert!(small.after.clients < small.before.clients);
//! ```

#![deny(missing_docs)]

#[cfg(feature = "full")]
pub mod cli;
#[cfg(feature = "consensus")]
pub mod consensus;
#[cfg(feature = "prop")]
pub mod prop;

#[doc(inline)]
pub use rehearsal_experiments::{
    assert_linearizable, assertions, authoring, check, check_file, essentials, exhaustive, guided,
    prelude, replay_file, replay_point, replicated_log, script, shrink, shrink_loaded, try_check,
};

#[doc(hidden)]
pub use rehearsal_experiments::explore;
#[cfg(feature = "full")]
pub use rehearsal_formats as formats;
#[cfg(feature = "full")]
pub use rehearsal_nodes as nodes;
#[cfg(feature = "full")]
pub use rehearsal_protocols as protocols;
#[cfg(feature = "full")]
pub use rehearsal_reports as reports;
pub use rehearsal_scenarios as scenarios;
pub use rehearsal_sim as sim;
#[cfg(feature = "full")]
pub use rehearsal_trials as trials;

#[cfg(test)]
mod tests;
