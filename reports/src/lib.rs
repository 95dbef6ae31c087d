//! Plots and HTML pages, generated from [`Record`]s.
//!
//! Every page is one file that works offline in light and dark mode. Equal input gives equal bytes.
//! Nothing in this crate depends on a protocol.
//!
//! | item | output |
//! |---|---|
//! | [`report`] | the page of one run, with its [`plot`]s and replay |
//! | [`comparison`], [`sweep`] | pages for a matrix or two candidates, and for many seeds |
//! | [`export`] | the plots of a page as SVG and CSV |
//! | [`history_diagram`] | a diagram of a non-linearizable history |
//! | [`trace::export`] | a trace as text or for other tools |
//! | [`index::index`], [`gallery::index`] | overviews of stored results and of demonstrations |
//! | [`agreement`], [`distribution`] | measurements plotted against theory |
//!
//! [`Record`]: rehearsal_sim::record::Record

#![deny(missing_docs)]

// A module may use only those listed before it, which `tests/suite/module_order.rs` checks.
// - Parts: format, trace, chart, measure, plot, html, export, agreement, distribution, grid,
//   history_diagram, replay
// - Pages: page, comparison, sweep, curve, recordings, index, gallery, course, compat

pub mod agreement;
mod chart;
pub mod comparison;
mod compat;
#[doc(hidden)]
pub mod course;
#[doc(hidden)]
pub mod curve;
pub mod distribution;
pub mod export;
mod format;
pub mod gallery;
mod grid;
pub mod history_diagram;
mod html;
pub mod index;
mod measure;
mod page;
pub mod plot;
#[doc(hidden)]
pub mod recordings;
mod replay;
pub mod sweep;
pub mod trace;

pub use html::is_page;
pub use page::{Reproduce, report, report_with, with_introduction};
pub use replay::{Replay, Side, side_by_side};

// A former name, kept for compatibility.
#[doc(hidden)]
pub use self::history_diagram as order;
