//! **rehearsal** is a deterministic simulator for distributed systems: the same scenario and seed
//! produce the same run, bit for bit.
//!
//! This crate combines the simulation engine ([`sim`]), the bundled protocols
//! ([`protocols`]), the scenario language ([`scenarios`]), the reports ([`reports`]), and the
//! command line ([`cli`]), which also works with your own protocols:
//!
//! ```no_run
//! use rehearsal::prelude::*;
//!
//! fn main() {
//!     // The full command line, with a custom catalog.
//!     rehearsal::cli::main(&[Entry::of::<rehearsal::protocols::ping::Ping>()])
//! }
//! ```
//!
//! In tests, [`check`] and [`check_file`] run a scenario with many seeds and report violations,
//! [`shrink`] minimizes a failing scenario, `prop` (a feature) generates scenarios, and
//! [`assert_linearizable!`] checks any history. `docs/tutorials/adding-a-protocol.md` walks through
//! a whole protocol. These items, [`authoring`] and the [`prelude`] come from [`rehearsal_experiments`],
//! which has a short example. With `default-features = false`, this crate builds only them, [`sim`] and
//! [`scenarios`].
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
#[cfg(feature = "prop")]
pub mod prop;

#[doc(inline)]
pub use rehearsal_experiments::{
    assert_linearizable, assertions, authoring, check, check_file, explore, prelude, shrink,
    shrink_loaded, try_check,
};

#[doc(inline)]
pub use rehearsal_experiments::exhaustive;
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
