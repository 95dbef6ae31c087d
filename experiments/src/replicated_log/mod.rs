//! Tests a Raft, Paxos or other log replication library that does no I/O itself.
//!
//! Implement [`Library`] to connect the library's tick, receive, propose and storage. [`ReplicatedLog`]
//! supplies the clients, a key-value state machine, the consensus invariants and the log view.
//! `docs/tutorials/testing-a-consensus-library.md` walks through an adapter.
//!
//! ```text
//!                         propose, tick, receive
//!   workload --> client ------------------------> your adapter <--> library
//!                  ^                                 |   |
//!                  '---- state machine <--- apply ---'   '--> disk, other servers
//! ```
//!
//! The test is `Scenarios::of::<ReplicatedLog<MyAdapter>>().check()`.

mod client;
mod command;
mod io;
mod library;
mod message;
mod server;
mod settings;
mod state_machine;

pub use command::Command;
pub use io::Io;
pub use library::{Feature, Library, Status};
pub use rehearsal_sim::protocol::NodeId;
pub use server::ReplicatedLog;
pub use settings::Setting;
pub use state_machine::Snapshot;

/// The size of the arrays in which lists of names are joined at compile time.
const MAX_NAMES: usize = 64;
