//! Tests the transaction checkers on example histories, against exhaustive search, and on simulated
//! stores.

#![allow(
    clippy::disallowed_methods,
    reason = "tests may be asked for more cases by the environment"
)]

mod anomalies;
mod axioms;
mod history;
mod lists;
mod logs;
mod oracle;
mod registers;
mod search;
mod store;
mod workloads;
