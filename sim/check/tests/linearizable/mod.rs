//! Tests the linearizability checker on example histories, against exhaustive search, and on long
//! or highly concurrent histories.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "tests print how long they took, and may be asked for more cases by the environment"
)]

mod engines;
mod examples;
mod failed_compare;
mod generate;
mod long;
mod model;
mod online;
mod oracle;
mod outage;
mod porcupine;
mod random;
mod recorded;
