//! Scenario generation with proptest (feature `prop`).
//!
//! Prefer [`Scenarios`](crate::authoring::Scenarios), which injects faults into every role.
//! [`FirstRoleScenarios`] targets only the protocol's first role. Both describe the scenarios to generate
//! and check a protocol against them. `docs/guides/property-tests.md` has examples.
//!
//! A [`FirstRoleScenario`] consists of node counts, a [`Network`], a [`Workload`] and some [`Fault`]s. It
//! prints as a scenario file. The strategies [`network`], [`workload`] and [`fault`] can also be used alone.
//!
//! Values shrink towards one node, constant latency, no loss, no faults and a low request rate.

mod campaign;
mod counterexample;
pub(crate) mod coverage;
pub(crate) mod failure;
pub(crate) mod faults;
mod first_role;
mod generated_scenario;
mod model_check;
mod pace;
mod regressions;
mod run;
pub(crate) mod scenarios;
mod search;
mod settings;
mod strategies;

pub use failure::{FailureKind, TestFailure};
pub use first_role::FirstRoleScenarios;
pub use generated_scenario::{Fault, FaultAction, FirstRoleScenario, Latency, Network, Workload};
pub use strategies::{fault, latency, network, workload};

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{FaultAction as Trouble, FirstRoleScenario as Day, FirstRoleScenarios as Days};
