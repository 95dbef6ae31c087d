//! The applications of the `kafka` protocol, built on the public clients.

mod service;
mod sink;
mod source;

pub use service::SendRecords;
pub(super) use sink::Sink;
pub(super) use source::Source;

/// The plot of acknowledged and processed records.
const THROUGHPUT: &str = "Record throughput (records)";
