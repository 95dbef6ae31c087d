//! Property tests for distributed protocols. One line checks a protocol under generated crashes,
//! partitions and message loss, and minimizes the first failure (feature `prop`):
//!
//! ```
//! use rehearsal_experiments::essentials::*;
//!
//! # #[cfg(feature = "prop")] {
//! # let test = || {
//! Scenarios::of::<Local>().regressions(None).check(); // panics with "violated: linearizable"
//! # };
//! # let message = std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
//! # assert!(message.contains("violated: linearizable"), "{message}");
//! # }
//!
//! /// A broken register: each node keeps its own value in memory.
//! #[derive(Debug)]
//! struct Local(Option<u64>);
//!
//! #[derive(Clone, Debug)]
//! struct Unused;
//! message!(Unused);
//!
//! impl Protocol for Local {
//!     declare!("local", Service = RegisterService, Message = Unused);
//!
//!     fn boot(_: Boot<'_, Self>, _: &mut Effects<'_, Self>) -> Self {
//!         Local(None)
//!     }
//!
//!     fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
//!         if let Input::Call { id, operation } = input {
//!             let (value, reply) = RegisterService::apply(&self.0, &operation);
//!             self.0 = value;
//!             fx.reply(id, reply);
//!         }
//!     }
//! }
//! ```
//!
//! Without `regressions(None)`, the failing scenario is also saved, and later runs replay it first.
//!
//! | To | Use |
//! |---|---|
//! | Write and test a protocol | [`essentials`] |
//! | Test a Raft or Paxos library | [`replicated_log`] |
//! | Run a fixed scenario with many seeds | [`check`], [`check_file`] |
//! | Debug one run | [`replay_file`], and the feature `html` for a page that replays a failure |
//! | Choose every step of a run | [`script`] |
//! | Search for deep bugs, or check every execution | [`guided`], [`exhaustive`] |
//! | Minimize a failing scenario | [`shrink`] |
//! | Check a history from any source | [`assert_linearizable!`] |
//!
//! The `rehearsal` crate re-exports these, and adds the bundled protocols and the command line. Modules
//! hidden from this documentation exist for that command. They are unstable, may change in any release,
//! and mostly need the default feature `full`.

#![deny(missing_docs)]
#![cfg_attr(not(feature = "full"), allow(dead_code, reason = "the full build uses it"))]

// A module may use only those listed before it, which `tests/suite/module_order.rs` checks.
// - Support: text, table, error, files, host, panics, progress, statistics
// - One run: exec, evidence, violations, findings, planted, determinism, overtime, case, reproduce,
//   page, script
// - Many runs: runner, shrinker, compare, curve, search, sweep, validate, exhaustive, explore, hunt
// - Tests: assertions, replicated_log, property, replay, prop, essentials

pub mod assertions;
mod case;
pub mod essentials;
pub mod exhaustive;
// The former name of `guided`, which is stable too.
#[doc(hidden)]
pub mod explore;
mod findings;
mod overtime;
mod page;
mod planted;
#[cfg(feature = "prop")]
pub mod prop;
mod property;
mod replay;
pub mod replicated_log;
mod reproduce;
pub mod script;

// Unstable: public only for the `rehearsal` command.
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod compare;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod curve;
#[doc(hidden)]
pub mod determinism;
#[doc(hidden)]
pub mod error;
#[doc(hidden)]
pub mod evidence;
#[doc(hidden)]
pub mod exec;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod files;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod host;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod hunt;
#[doc(hidden)]
pub mod panics;
#[doc(hidden)]
pub mod progress;
#[doc(hidden)]
pub mod runner;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod search;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod shrinker;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod statistics;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod sweep;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod text;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod validate;
#[doc(hidden)]
pub mod violations;

pub use property::{check, check_file, shrink, shrink_loaded, try_check};
pub use rehearsal_scenarios as scenarios;
pub use rehearsal_sim as sim;
pub use replay::{replay_file, replay_point};

/// Coverage-guided search for violations. `docs/guides/explore.md` describes the algorithm.
pub mod guided {
    #[doc(inline)]
    pub use crate::error::Failure as SearchError;
    #[doc(inline)]
    pub use crate::explore::*;
}

/// The [`prelude`], ready-made parts for protocols and, with the feature `prop`, a scenario generator.
///
/// Prefer [`essentials`] for a glob import, and take further names from here.
pub mod authoring {
    pub use rehearsal_sim::authoring::*;

    pub use crate::prelude::*;
    #[cfg(feature = "prop")]
    pub use crate::prop::{
        coverage::Coverage,
        faults::FaultKind,
        scenarios::{Scenario, Scenarios},
    };
}

/// The types, traits and macros for writing and testing a protocol. [`essentials`] is a smaller set.
///
/// The traits `Role`, `Config` and `Message` are imported anonymously, because most protocols define
/// types with those names. Implement them by path: `impl protocol::Role for Role`.
///
/// Names from earlier releases, such as `Law` for `Distribution`, still work as hidden aliases.
///
/// Your own definitions and explicit imports take precedence over the prelude. If another glob
/// import provides the same name, import that name explicitly.
pub mod prelude {
    pub use rehearsal_scenarios::{Loaded, Report, Request, load, load_text};
    pub use rehearsal_sim::adt_operation::AdtOperation;
    pub use rehearsal_sim::bug::{BugInfo, NoBugs, PlantedBug};
    pub use rehearsal_sim::catalog::Entry;
    pub use rehearsal_sim::check::check_model_hints;
    pub use rehearsal_sim::distribution::{Distribution, Sampler};
    pub use rehearsal_sim::effects::Effects;
    pub use rehearsal_sim::history::{CallId, History};
    pub use rehearsal_sim::invariant::{
        Cluster, EventRef, Invariant, InvariantViolation, Monitor, ObservedEvent,
    };
    pub use rehearsal_sim::plan::{Plan, RunOptions};
    pub use rehearsal_sim::protocol::{
        self, Boot, ConfigDiagnostic, ConnectionEvent, Explorable, Input, Kinds, NoConfig, NodeId,
        NodeStatus, Probe, Protocol, Reachability, RecoveredRecord, RoleInfo, explorable,
    };
    // Imported anonymously, so that their methods are in scope.
    pub use rehearsal_sim::protocol::{Config as _, Message as _, Role as _};
    pub use rehearsal_sim::random::Probability;
    pub use rehearsal_sim::record::{Record, RunVerdict, Violation, ViolationKind};
    pub use rehearsal_sim::service::{
        Accepts, HistoryOp, HistoryValue, Operation, OperationParams, Outcome, Sequential, Service,
    };
    pub use rehearsal_sim::simulation::Digest;
    pub use rehearsal_sim::time::{LocalTime, SimTime, Span, SpanRange};
    pub use rehearsal_sim::view::View;
    pub use rehearsal_sim::{kinds, mutant};

    // Former names, kept for compatibility.
    #[doc(hidden)]
    pub use self::{
        AdtOperation as Act, ConfigDiagnostic as Remark, Distribution as Law, HistoryOp as Told,
        HistoryValue as Said, InvariantViolation as Breach, NodeStatus as Standing,
        ObservedEvent as Note, OperationParams as Ask, Probability as Chance,
        Reachability as Reach, RecoveredRecord as Survivor, RunOptions as Watch,
        RunVerdict as Judgement, check_model_hints as check_promises,
    };
}
