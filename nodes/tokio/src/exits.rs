//! Tracks how servers exit, to recognize a restart loop.

use std::collections::BTreeMap;
use std::time::Duration;

/// A server is in a restart loop after this many exits in a row, each within `STARTUP` of its start.
const LOOP_EXITS: u32 = 3;
const STARTUP: Duration = Duration::from_secs(1);

/// The state of each server, by name.
#[derive(Default)]
pub(crate) struct Exits(BTreeMap<String, Server>);

#[derive(Default)]
pub(crate) struct Server {
    early_exits: u32,
    /// Whether it has not started since its last exit.
    pub(crate) is_down: bool,
    pub(crate) reason: &'static str,
    /// Whether its disk has rejected a write or returned damaged data, in any incarnation.
    pub(crate) has_disk_error: bool,
}

impl Exits {
    pub(crate) fn server(&mut self, name: &str) -> &mut Server {
        self.0.entry(name.to_owned()).or_default()
    }

    pub(crate) fn exit(&mut self, name: &str, uptime: Duration, reason: &'static str) -> &Server {
        let server = self.server(name);
        server.early_exits = if uptime < STARTUP { server.early_exits + 1 } else { 0 };
        (server.is_down, server.reason) = (true, reason);
        server
    }

    pub(crate) fn is_any_down(&self) -> bool {
        self.0.values().any(|server| server.is_down)
    }

    pub(crate) fn looping(&self) -> impl Iterator<Item = (&String, &Server)> {
        self.0.iter().filter(|(_, server)| server.early_exits >= LOOP_EXITS)
    }
}
