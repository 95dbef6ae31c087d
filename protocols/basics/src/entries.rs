//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `ping` protocol.
pub static PING: Entry = Entry::shared::<crate::ping::Ping>();
/// The `clock-sync` protocol.
pub static CLOCK_SYNC: Entry = Entry::shared::<crate::clock_sync::ClockSync>();
/// The `transfer` protocol.
pub static TRANSFER: Entry = Entry::shared::<crate::transfer::Transfer>();
/// The `rpc` protocol.
pub static RPC: Entry = Entry::shared::<crate::lessons::rpc::Rpc>();
/// The `clocks` protocol.
pub static CLOCKS: Entry = Entry::shared::<crate::lessons::clocks::Clocks>();
/// The `heartbeat` protocol.
pub static HEARTBEAT: Entry = Entry::shared::<crate::lessons::heartbeat::Heartbeat>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[PING, CLOCK_SYNC, TRANSFER, RPC, CLOCKS, HEARTBEAT];
