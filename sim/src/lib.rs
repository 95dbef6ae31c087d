//! The simulation engine of rehearsal: time, randomness, network, disks, faults, workload, history,
//! checkers and run records. It does not use files, threads, the command line or the wall clock.
//!
//! | To | See |
//! |---|---|
//! | Implement a protocol | [`protocol::Protocol`], [`effects::Effects`], and the ready-made parts in [`authoring`] |
//! | Define its client API and sequential model | [`service`] |
//! | Check its safety properties | [`authoring::Checks`], [`invariant`] |
//! | Show its state in traces | [`view`] |
//! | Describe a run: network, disks, workload and faults | [`plan`], [`distribution`] |
//! | Run it and read the results | [`catalog::Entry`], [`record`] |

#![deny(missing_docs)]
// Clippy permits no narrower exception. The lint on the type `LocalKey` still rejects other uses.
#![allow(clippy::disallowed_macros, reason = "`record::notation` has a thread-local")]

pub mod assessment;
pub mod authoring;
pub mod bug;
pub mod catalog;
#[doc(hidden)]
pub mod data_units;
pub mod distribution;
pub mod divergence;
pub mod effects;
pub mod embed;
pub mod extension;
pub mod invariant;
#[doc(hidden)]
pub mod log_facts;
pub mod metrics;
#[doc(hidden)]
pub mod observe;
#[doc(hidden)]
pub mod parse;
pub mod plan;
pub mod prefetch;
pub mod protocol;
pub mod random;
pub mod record;
pub mod script;
pub mod skew;
pub mod uses;
pub mod view;
#[doc(hidden)]
pub mod vocabulary;

pub mod simulation;

#[doc(inline)]
pub use rehearsal_check as check;
pub use rehearsal_core::{adt_operation, history, service, time};

#[doc(hidden)]
pub use rehearsal_core::{quantity, sort, sorted};

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::distribution as law;
