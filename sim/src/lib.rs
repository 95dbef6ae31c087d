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
#![allow(clippy::disallowed_macros, reason = "`node_id` has a thread-local")]

// A module may use only those listed before it, which `tests/suite/module_order.rs` checks.
// - Values: bug, data_units, parse, prefetch, random, skew, distribution, vocabulary, node_id
// - Input: config_error, plan
// - Results: evidence, field_change, view, metrics, record, divergence, assessment
// - Protocols: property_info, invariant, protocol, extension, uses, effects, embed, authoring,
//   log_facts
// - Engine: observe, script, catalog, simulation, compat
//
// Released signatures force these exceptions:
// protocol -> effects: `Protocol::step` takes `Effects`, which is generic over the protocol.
// protocol -> extension: `Config::extension` returns an `Extension` of that `Config`.
// protocol -> uses: `Protocol::uses` returns `Uses`, whose methods take a `Role`.
// protocol -> authoring: `Protocol::CHECKS` takes `Checks`, which is generic over the protocol.
// protocol -> catalog: `Protocol::WRAPPER` is an `Entry`, which is built from a protocol.
// catalog -> simulation: `Entry::of` instantiates the engine, which adds `Entry::explorable`.

pub mod assessment;
pub mod authoring;
pub mod bug;
pub mod catalog;
mod compat;
mod config_error;
#[doc(hidden)]
pub mod data_units;
pub mod distribution;
pub mod divergence;
pub mod effects;
pub mod embed;
mod evidence;
pub mod extension;
mod field_change;
pub mod invariant;
#[doc(hidden)]
pub mod log_facts;
pub mod metrics;
mod node_id;
#[doc(hidden)]
pub mod observe;
#[doc(hidden)]
pub mod parse;
pub mod plan;
pub mod prefetch;
mod property_info;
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
