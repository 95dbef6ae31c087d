//! Tracks how servers exit, to recognize a restart loop.

use std::collections::BTreeMap;
use std::time::Duration;

/// A server is in a restart loop after this many exits in a row, each within `STARTUP` of its start.
const LOOP_EXITS: u32 = 3;
const STARTUP: Duration = Duration::from_secs(1);

/// The servers that have exited by themselves, by name.
#[derive(Default)]
pub(crate) struct Exits(BTreeMap<String, Server>);

#[derive(Default)]
pub(crate) struct Server {
    early_exits: u32,
    /// Whether it has not started since its last exit.
    pub(crate) is_down: bool,
    pub(crate) reason: &'static str,
}

impl Exits {
    pub(crate) fn start(&mut self, name: &str) {
        self.0.get_mut(name).into_iter().for_each(|server| server.is_down = false);
    }

    pub(crate) fn exit(&mut self, name: &str, uptime: Duration, reason: &'static str) {
        let server = self.0.entry(name.to_owned()).or_default();
        let early_exits = if uptime < STARTUP { server.early_exits + 1 } else { 0 };
        *server = Server { early_exits, is_down: true, reason };
    }

    pub(crate) fn looping(&self) -> impl Iterator<Item = (&String, &Server)> {
        self.0.iter().filter(|(_, server)| server.early_exits >= LOOP_EXITS)
    }
}
