//! Loads rehearsal's TOML scenario files into simulation plans, with precise diagnostics for
//! invalid input.
//!
//! The loader merges a scenario's sources (the file, the files that it `extends` and each `--set`)
//! into one tree, in which every key and value keeps its source location. It deserializes the
//! sections of that tree with serde and resolves names to produce a
//! [`Plan`](rehearsal_sim::plan::Plan). It does not stop at the first error: a [`Report`] holds all
//! diagnostics and underlines the text that caused each one.
//!
//! A scenario with a `[matrix]` describes several plans, one per matrix point. [`load_all`]
//! resolves all of them, and [`load()`] only the requested one.
//!
//! This crate has no built-in protocols. The caller passes a catalog of
//! [`Entry`](rehearsal_sim::catalog::Entry) values, which can include its own.

#![deny(missing_docs)]
#![cfg_attr(not(feature = "full"), allow(dead_code, reason = "the full build uses it"))]

mod aliases;
mod arrivals_csv;
mod conditional;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod constant_load;
#[doc(hidden)]
pub mod control;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod course;
#[cfg(feature = "full")]
mod data_file;
mod diagnose;
mod distribution_files;
mod durations;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod exercise;
#[doc(hidden)]
pub mod exhaustive;
#[cfg(feature = "full")]
mod faults_page;
mod files;
#[cfg(feature = "full")]
pub mod gallery;
mod generated;
mod hints;
mod language;
pub mod library;
mod load;
mod matrix;
mod narration;
mod overrides;
mod properties;
mod read;
#[cfg(feature = "full")]
mod reference;
mod report;
mod resolve;
mod round_trips;
#[doc(hidden)]
pub mod schedule;
mod schema;
mod schema_cursor;
pub mod shrink;
#[doc(hidden)]
pub mod sizes;
mod source;
#[cfg(feature = "full")]
mod starter;
mod suggest;
mod swarm;
mod table_form;
#[doc(hidden)]
pub mod text;
mod toml_text;
mod tree;
pub mod validation;
mod values;

use rehearsal_sim::data_units;

#[doc(hidden)]
pub use durations::metric_bound;
#[cfg(feature = "full")]
pub use faults_page::faults;
pub use load::{
    Loaded, Request, Variants, load, load_all, load_all_text, load_edited, load_snapshot, load_text,
};
pub use matrix::{Axis, MAX_POINTS, Point, Setting};
#[doc(hidden)]
pub use properties::Redactor;
#[cfg(feature = "full")]
pub use reference::reference;
pub use report::{Finding, Report, Severity, SourceLocation};
pub use schema::schema;
#[cfg(feature = "full")]
pub use starter::starter;
pub use suggest::nearest;
#[doc(hidden)]
pub use suggest::{did_you_mean, similar};
#[doc(hidden)]
pub use swarm::SearchSpace;
pub use swarm::{Swarm, SwarmScenario};

// Names from earlier releases, kept for compatibility.
#[doc(hidden)]
pub use matrix::MAX_POINTS as MOST_POINTS;
#[doc(hidden)]
pub use report::SourceLocation as Place;
#[doc(hidden)]
pub use swarm::SwarmScenario as Drawn;
