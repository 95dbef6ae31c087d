//! What a scenario says about a station.

use rehearsal_sim::protocol::Remark;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Servers with a queue in front of them. A table that a protocol puts into its own.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StationConfig {
    /// How many jobs are worked on at the same time, each at full speed: cores, threads, connections.
    /// At least 1, which is the default.
    pub servers: u32,
    /// Who is served next. Default "fcfs".
    pub discipline: Discipline,
    /// How many jobs may be inside, those in service included; whoever comes when it is full is turned
    /// away. At least as many as there are servers. Default: any number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<u32>,
}

/// Who is served next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Discipline {
    /// First come, first served.
    #[default]
    Fcfs,
    /// Everybody at once, in equal parts: n jobs on k servers get k/n of a server each, and never more
    /// than one. What threads on a processor and transfers on a link come close to.
    ProcessorSharing,
    /// Who came last is served next; a job that is in service stays there.
    Lifo,
    /// The most urgent class is served next, 0 before 1, and within a class who came first; a job that
    /// is in service stays there.
    Priority,
}

impl Default for StationConfig {
    fn default() -> StationConfig {
        StationConfig { servers: 1, discipline: Discipline::Fcfs, room: None }
    }
}

impl StationConfig {
    /// What is wrong with it, each remark on the key of this table; nothing is only a warning.
    #[must_use]
    pub fn review(&self) -> Vec<Remark> {
        let remark = |key, message: String, help: String| {
            vec![Remark { is_error: true, key, message, help }]
        };
        if self.servers == 0 {
            let message = "without servers nothing is ever done".to_owned();
            return remark("servers", message, "write 1 or more".to_owned());
        }
        match self.room {
            Some(room) if room < self.servers => {
                let servers = self.servers;
                let message =
                    format!("room for {room} leaves some of {servers} servers idle for ever");
                let help = format!("those in service need room too: write {servers} or more");
                remark("room", message, help)
            }
            _ => Vec::new(),
        }
    }
}
