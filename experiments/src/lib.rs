//! Property tests and multi-seed experiments for protocols simulated with rehearsal.
//!
//! [`authoring`] is enough to write and test a protocol. The `rehearsal` crate adds the bundled
//! protocols, the reports and the command line.
//!
//! [`check`] and [`check_file`] run a scenario with many seeds, [`shrink`] minimizes a failing
//! scenario, `prop` (a feature) generates scenarios, and [`assert_linearizable!`] checks a history.
//!
//! Modules hidden from this documentation exist for the `rehearsal` command. They are unstable, may
//! change in any release, and mostly need the default feature `full`.
//!
//! ```
//! use rehearsal_experiments::authoring::*;
//!
//! /// A register that each node keeps in its own memory.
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
//!
//! // Run a scenario with one seed.
//! static OWN: &[Entry] = &[Entry::of::<Local>()];
//! let quiet = "protocol = \"local\"\ncluster.peers = 1\nduration = \"2s\"\nworkload.rate = \"50/s\"\n";
//! let loaded = load_text(quiet.as_bytes(), &Request::of("quiet"), OWN).unwrap();
//! let record = (loaded.entry.run)(&loaded.plan, 7, &RunOptions::QUIET);
//! assert_eq!(record.head.verdict, Judgement::Pass);
//! assert!(record.head.operations.ok > 80);
//!
//! // Check many seeds. A crash loses the in-memory value, which violates linearizability.
//! rehearsal_experiments::check(&format!("{quiet}[[expect]]\nlinearizable = true\n"), 0..20, OWN);
//! let crash = "[[fault]]\nat = \"1s\"\ncrash = \"n1\"\nrestart_after = \"100ms\"\n";
//! let with_crash = format!("{quiet}{crash}[[expect]]\nlinearizable = true\n");
//! let failure = rehearsal_experiments::try_check(&with_crash, 0..20, OWN).unwrap_err();
//! assert!(failure.contains("violated: linearizable"), "{failure}");
//! ```

#![deny(missing_docs)]
#![cfg_attr(not(feature = "full"), allow(dead_code, reason = "the full build uses it"))]

pub mod assertions;
mod case;
pub mod exhaustive;
pub mod explore;
mod planted;
#[cfg(feature = "prop")]
pub mod prop;
mod property;

// Unstable: public only for the `rehearsal` command.
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod compare;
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
pub mod grade;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod host;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod hunt;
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

/// The [`prelude`], ready-made parts for protocols and, with the feature `prop`, a scenario generator.
///
/// `docs/tutorials/adding-a-protocol.md` introduces them.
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

/// The types, traits and macros needed to write and test a protocol.
///
/// The traits `Role`, `Config` and `Message` are imported anonymously, because most protocols define
/// types with those names. Implement them by path: `impl protocol::Role for Role`.
///
/// These types have two interchangeable names:
///
/// | Standard name | Name in signatures |
/// |---|---|
/// | `ConfigDiagnostic` | `Remark` |
/// | `Distribution` | `Law` |
/// | `HistoryOp` | `Told` |
/// | `HistoryValue` | `Said` |
/// | `NodeStatus` | `Standing` |
/// | `Probability` | `Chance` |
/// | `RecoveredRecord` | `Survivor` |
/// | `RunOptions` | `Watch` |
///
/// Your own definitions and explicit imports take precedence over the prelude. If another glob
/// import provides the same name, import that name explicitly.
pub mod prelude {
    pub use rehearsal_scenarios::{Loaded, Report, Request, load, load_text};
    pub use rehearsal_sim::bug::{BugInfo, NoBugs, PlantedBug};
    pub use rehearsal_sim::catalog::Entry;
    pub use rehearsal_sim::check::Act;
    pub use rehearsal_sim::check::check_promises;
    pub use rehearsal_sim::effects::Effects;
    pub use rehearsal_sim::history::{CallId, History};
    pub use rehearsal_sim::invariant::{Breach, Cluster, EventRef, Invariant, Monitor, Note};
    pub use rehearsal_sim::law::{Law, Sampler};
    pub use rehearsal_sim::plan::{Plan, Watch};
    pub use rehearsal_sim::protocol::{
        self, Boot, ConnectionEvent, Explorable, Input, Kinds, NoConfig, NodeId, Probe, Protocol,
        Reach, Remark, RoleInfo, Standing, Survivor, explorable,
    };
    // For their methods.
    pub use rehearsal_sim::protocol::{Config as _, Message as _, Role as _};
    pub use rehearsal_sim::random::Chance;
    pub use rehearsal_sim::record::{Judgement, Record, Violation, ViolationKind};
    pub use rehearsal_sim::service::{
        Accepts, Ask, Operation, Outcome, Said, Sequential, Service, Told,
    };
    pub use rehearsal_sim::simulation::Digest;
    pub use rehearsal_sim::time::{LocalTime, SimTime, Span, SpanRange};
    pub use rehearsal_sim::view::View;
    pub use rehearsal_sim::{kinds, mutant};

    pub use rehearsal_sim::law::Law as Distribution;
    pub use rehearsal_sim::plan::Watch as RunOptions;
    pub use rehearsal_sim::protocol::{
        Remark as ConfigDiagnostic, Standing as NodeStatus, Survivor as RecoveredRecord,
    };
    pub use rehearsal_sim::random::Chance as Probability;
    pub use rehearsal_sim::service::{Said as HistoryValue, Told as HistoryOp};
}
