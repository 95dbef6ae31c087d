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

// A module may use only those listed before it, which `tests/suite/module_order.rs` checks.
// - Text: source, text, path, report, syntax, tree, suggest, placeholder
// - Bundled files: library, gallery, exercise_files, places
// - Language: values, formula, language, toml_text, diagnose, read
// - Command line: assign, matrix, overrides
// - Included files: files, schema, properties, schema_cursor, data_file, arrivals_csv,
//   distribution_files, round_trips
// - Plans: aliases, durations, conditional, generated, sizes, resolve, hints, table_form,
//   narration, schedule, swarm, load
// - Derived scenarios: control, constant_load, exhaustive, search_space, shrink, validation,
//   exercise
// - Documentation: published_schema, reference, faults_page, starter, compat

mod aliases;
mod arrivals_csv;
mod assign;
mod compat;
mod conditional;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod constant_load;
#[doc(hidden)]
pub mod control;
#[cfg(feature = "full")]
mod data_file;
mod diagnose;
mod distribution_files;
mod durations;
#[cfg(feature = "full")]
#[doc(hidden)]
pub mod exercise;
#[cfg(feature = "full")]
mod exercise_files;
#[doc(hidden)]
pub mod exhaustive;
#[cfg(feature = "full")]
mod faults_page;
mod files;
mod formula;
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
mod path;
mod placeholder;
mod places;
mod properties;
mod published_schema;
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
mod search_space;
pub mod shrink;
#[doc(hidden)]
pub mod sizes;
mod source;
#[cfg(feature = "full")]
mod starter;
mod suggest;
mod swarm;
mod syntax;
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
pub use published_schema::schema;
#[cfg(feature = "full")]
pub use reference::{reference, reference_pages};
pub use report::{Finding, Report, Severity, SourceLocation};
#[doc(hidden)]
pub use search_space::SearchSpace;
#[cfg(feature = "full")]
pub use starter::starter;
pub use suggest::nearest;
#[doc(hidden)]
pub use suggest::{did_you_mean, similar};
pub use swarm::{Swarm, SwarmScenario};

// Names from earlier releases, kept for compatibility.
#[doc(hidden)]
pub use matrix::MAX_POINTS as MOST_POINTS;
#[doc(hidden)]
pub use report::SourceLocation as Place;
#[doc(hidden)]
pub use swarm::SwarmScenario as Drawn;
