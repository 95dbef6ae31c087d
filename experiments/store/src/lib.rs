//! The results folder of rehearsal: writing, reading, indexing and overwrite protection.
//!
//! **Unstable.** This crate serves the `rehearsal` command, and its API may change in any release.
//! The files that it writes stay readable by later versions. It returns data and never prints.

#![deny(missing_docs)]

pub mod export;
pub mod files;
pub mod folder;
mod latest;
pub mod overwrite;
pub mod record_file;
pub mod results;
pub mod scan;
