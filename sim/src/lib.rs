//! The simulation engine of rehearsal: time, randomness, network, disks, faults, workload, history,
//! checkers and run records. It does not use files, threads, the command line or the wall clock.

#![deny(missing_docs)]

pub mod assessment;
pub mod authoring;
pub mod bug;
pub mod catalog;
pub mod divergence;
pub mod effects;
pub mod embed;
pub mod extension;
pub mod invariant;
pub mod law;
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

pub mod simulation;

#[doc(inline)]
pub use rehearsal_check as check;
pub use rehearsal_core::{history, service, time};

#[doc(hidden)]
pub use rehearsal_core::{quantity, sort, sorted};
