//! Tests the API for writing protocols, and the scenario generators.

#[cfg(feature = "prop")]
mod campaigns;
mod chains;
mod citations;
#[cfg(feature = "prop")]
mod generators;
mod helpers;
#[cfg(feature = "prop")]
mod outages;
mod poll;
mod replay;
#[cfg(feature = "prop")]
mod replicated_log;
mod scripts;
#[cfg(feature = "prop")]
mod search;
mod services;
mod stale_reads;
mod stall;
