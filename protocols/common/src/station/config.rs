//! The scenario settings of a queueing station.

use rehearsal_sim::protocol::ConfigDiagnostic;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A queueing station: one or more servers that share a queue.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StationConfig {
    /// Number of jobs that can run concurrently at full speed, such as the number of cores, threads
    /// or connections. At least 1. Default 1.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-alias" = "concurrency"))]
    pub servers: u32,
    /// Queue discipline. Default "fcfs".
    pub discipline: Discipline,
    /// Capacity in jobs, both queued and in service. A full station rejects new jobs. At least
    /// `servers`. Default: unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1), extend("x-range" = "at least `servers`"))]
    #[schemars(extend("x-alias" = "capacity"))]
    pub room: Option<u32>,
}

/// The order in which a station serves jobs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Discipline {
    /// First come, first served.
    #[default]
    Fcfs,
    /// All jobs run concurrently: with n jobs and k servers, each gets k/n of a server, up to a
    /// whole one. Approximates threads on a CPU or transfers on a link.
    ProcessorSharing,
    /// Last in, first out, without preemption.
    Lifo,
    /// Non-preemptive priority: class 0 goes before class 1, and each class is served in arrival
    /// order.
    Priority,
}

impl Default for StationConfig {
    fn default() -> StationConfig {
        StationConfig { servers: 1, discipline: Discipline::Fcfs, room: None }
    }
}

impl StationConfig {
    /// Validates the settings. Every diagnostic is an error, with a key relative to this table.
    #[must_use]
    pub fn review(&self) -> Vec<ConfigDiagnostic> {
        let remark = |key, message: String, help: String| {
            vec![ConfigDiagnostic { is_error: true, key, message, help }]
        };
        if self.servers == 0 {
            let message = "a station needs at least one server".to_owned();
            return remark("servers", message, "use 1 or more".to_owned());
        }
        match self.room {
            Some(room) if room < self.servers => {
                let servers = self.servers;
                let message =
                    format!("a capacity of {room} is less than the number of servers ({servers})");
                let help = format!("`room` includes jobs in service: use {servers} or more");
                remark("room", message, help)
            }
            _ => Vec::new(),
        }
    }
}
