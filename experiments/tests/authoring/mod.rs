//! Tests the API for writing protocols, and the scenario generators.

mod chains;
mod citations;
#[cfg(feature = "prop")]
mod generators;
mod helpers;
#[cfg(feature = "prop")]
mod outages;
mod poll;
mod replay;
mod scripts;
#[cfg(feature = "prop")]
mod search;
mod services;
mod stale_reads;
mod stall;
