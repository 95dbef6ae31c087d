//! The `[exhaustive]` table.

use schemars::JsonSchema;
use serde::Deserialize;

/// Bounds on each execution of `rehearsal explore --strategy exhaustive`, summed over all nodes. Other
/// subcommands do not use this table.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExhaustiveTable {
    /// Maximum number of client operations. Each can be of any kind in the workload's `mix`, on any
    /// client. There are none without a `[workload]`.
    #[schemars(extend("default" = 2))]
    pub(crate) calls: Option<u8>,
    /// Maximum number of operations pending on one client.
    #[schemars(extend("default" = 1))]
    pub(crate) concurrency: Option<u8>,
    /// Number of keys that operations choose from.
    #[schemars(extend("default" = 1))]
    pub(crate) keys: Option<u8>,
    /// Maximum number of timers that fire.
    #[schemars(extend("default" = 1))]
    pub(crate) timers: Option<u8>,
    /// Maximum number of crashes. A crashed node can restart at any later step. Restarting a process
    /// that exited on its own also counts as a crash.
    #[schemars(extend("default" = 1))]
    pub(crate) crashes: Option<u8>,
    /// Maximum number of additional deliveries of messages. Defaults to 1 if the network duplicates
    /// messages, and to 0 otherwise.
    pub(crate) duplicates: Option<u8>,
    /// Maximum number of messages dropped from FIFO links; other links can lose any number. Defaults to
    /// 1 if the network sets `loss`, and to 0 otherwise.
    pub(crate) drops: Option<u8>,
}
