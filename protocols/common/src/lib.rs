//! Components that the protocol families share: clients, retries, state machines, hashing and
//! queueing.

#[doc(hidden)]
pub mod acceptor;
pub mod append_log;
pub mod ballot;
mod compat;
pub mod configuration;
pub mod counter;
pub mod detector;
pub mod digest;
pub mod disk;
pub mod events;
pub mod gossiper;
pub mod hashing;
pub mod kv;
pub mod leader_client;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod processing_time;
pub mod quorum;
pub mod retry;
pub mod retrying_client;
pub mod roles;
pub mod session;
pub mod state_machine;
pub mod station;
pub mod swim;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use leader_client as seeker;
#[doc(hidden)]
pub use retry as patience;
#[doc(hidden)]
pub use retrying_client as clerk;
#[doc(hidden)]
pub use state_machine as machine;
