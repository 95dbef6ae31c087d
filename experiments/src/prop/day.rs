//! A generated scenario and its TOML form.

use std::fmt::{self, Write as _};
use std::sync::Arc;

use rehearsal_scenarios::sizes::Sizes;
use rehearsal_sim::sort::CompactSort;

use crate::case::names_bug;

/// A generated scenario. Both `Display` and `Debug` print a runnable scenario file.
#[derive(Clone)]
pub struct Day {
    pub(super) frame: Arc<Frame>,
    /// Whether a crash can leave part of an unfinished sync on disk.
    pub(super) tears_writes: bool,
    /// The generated node count of each role, by its key in `[cluster]`.
    pub roles: Vec<(String, u32)>,
    /// The network.
    pub network: Network,
    /// The disk sync latency.
    pub sync_latency: Latency,
    /// The client workload.
    pub workload: Workload,
    /// The fault schedule.
    pub faults: Vec<Fault>,
    /// The seed of the run.
    pub seed: u64,
}

/// What all days of a test have in common.
#[derive(Clone, Debug)]
pub(super) struct Frame {
    pub(super) protocol: String,
    /// The first role's nodes are hit by faults on nodes; their number where it is not drawn.
    pub(super) hit: u32,
    /// Which of the drawn roles is the first of the protocol.
    pub(super) first_role: Option<usize>,
    /// Faults begin before this, in milliseconds, and as long again there is to recover.
    pub(super) half_ms: u64,
    pub(super) has_workload: bool,
    /// The number of users, if the workload is a closed loop.
    pub(super) users: Option<u32>,
    pub(super) bug: Option<String>,
    /// Tables of the test's own.
    pub(super) tables: String,
    pub(super) expectations: Vec<String>,
    pub(super) sizes: Sizes,
}

impl Frame {
    /// Whether the test plants a bug, in all nodes or through its own tables.
    pub(super) fn has_bug(&self) -> bool {
        self.bug.is_some() || names_bug(&self.tables)
    }
}

/// The network conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The one-way message latency.
    pub latency: Latency,
    /// The percentage of messages lost, below 100.
    pub loss: u32,
    /// The percentage of messages duplicated, below 100.
    pub duplicate: u32,
    /// Whether each link delivers messages in order.
    pub is_fifo: bool,
}

impl Network {
    /// Sets the percentage of messages lost.
    #[must_use]
    pub fn losing(self, percent: u32) -> Network {
        Network { loss: percent.min(99), ..self }
    }
}

/// A latency distribution, in microseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Latency {
    /// A constant duration.
    Constant(u64),
    /// Uniform between two bounds.
    Uniform(u64, u64),
    /// Log-normal, with the given median and 99th percentile.
    Lognormal { median: u64, p99: u64 },
}

/// An open-loop workload. All operation kinds are equally likely, unless the test's own tables set
/// a mix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workload {
    /// Operations per second.
    pub rate: u32,
    /// The number of keys, at least 1.
    pub keys: u32,
}

/// A temporary fault. Node numbers refer to the protocol's first role, modulo its node count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The start time, in milliseconds.
    pub at_ms: u64,
    /// The duration, in milliseconds; above zero.
    pub lasts_ms: u64,
    /// The kind of fault and its target.
    pub trouble: Trouble,
}

/// The kind of fault and its target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// A node crashes, and restarts when the fault ends.
    Crash(u32),
    /// A node is paused.
    Pause(u32),
    /// A node is partitioned from all others.
    Isolate(u32),
    /// Messages from the first node to the second are dropped.
    OneWay(u32, u32),
    /// A partition separates the nodes in this bit mask from the others.
    Partition(u32),
    /// Every link loses this percentage of messages.
    Loss(u32),
    /// Every message has this latency, in milliseconds.
    Slow(u64),
}

impl fmt::Display for Latency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Latency::Constant(span) => write!(f, "\"{span}us\""),
            Latency::Uniform(from, to) => write!(f, "\"{from}us..{to}us\""),
            Latency::Lognormal { median, p99 } => {
                write!(f, "{{ lognormal = {{ median = \"{median}us\", p99 = \"{p99}us\" }} }}")
            }
        }
    }
}

impl fmt::Debug for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let frame = &self.frame;
        writeln!(f, "title = \"A generated scenario for {}\"", frame.protocol)?;
        writeln!(f, "protocol = \"{}\"", frame.protocol)?;
        writeln!(f, "duration = \"{}ms\"\nseed = {}", 2 * frame.half_ms, self.seed)?;
        if let Some(bug) = &frame.bug {
            writeln!(f, "bug = \"{bug}\"")?;
        }
        writeln!(f, "{}", frame.sizes)?;
        if !self.roles.is_empty() {
            writeln!(f, "\n[cluster]")?;
            for (role, count) in &self.roles {
                writeln!(f, "{role} = {count}")?;
            }
        }
        let Network { latency, loss, duplicate, is_fifo } = &self.network;
        writeln!(f, "\n[network]\nlatency = {latency}")?;
        for (key, percent) in [("loss", loss), ("duplicate", duplicate)] {
            if *percent > 0 {
                writeln!(f, "{key} = 0.{:02}", percent.min(&99))?;
            }
        }
        if *is_fifo {
            writeln!(f, "order = \"fifo\"")?;
        }
        writeln!(f, "\n[disk]\nsync_latency = {}", self.sync_latency)?;
        if self.tears_writes {
            writeln!(f, "survives = 0.5\ntorn = 0.5")?;
        }
        if frame.has_workload {
            let Workload { rate, keys } = self.workload;
            let load = match frame.users {
                Some(users) => {
                    let longest = (2_000_000 * users / rate.max(1)).max(2);
                    format!("users = {users}\nthink = \"1us..{longest}us\"")
                }
                None => format!("rate = \"{rate}/s\""),
            };
            writeln!(f, "\n[workload]\n{load}\nkeys = {keys}")?;
        }
        f.write_str(&self.fault_tables())?;
        if !frame.tables.is_empty() {
            writeln!(f, "\n{}", frame.tables.trim())?;
        }
        for expectation in &frame.expectations {
            writeln!(f, "\n[[expect]]\n{expectation}")?;
        }
        Ok(())
    }
}

impl Day {
    /// The scenario file.
    #[must_use]
    pub fn toml(&self) -> String {
        self.to_string()
    }

    /// How many nodes may be hit.
    fn nodes(&self) -> u32 {
        let drawn = self.frame.first_role.map(|first| self.roles[first].1);
        drawn.unwrap_or(self.frame.hit).max(1)
    }

    /// The faults in the order of time. Faults on named nodes may not contradict each other: who is
    /// down or paused is left alone until it is back.
    fn fault_tables(&self) -> String {
        let mut faults: Vec<&Fault> = self.faults.iter().collect();
        faults.compact_sort_by_key(|fault| fault.at_ms);
        let mut busy_until = vec![0; self.nodes() as usize];
        let mut text = String::new();
        for Fault { at_ms, lasts_ms, trouble } in faults {
            let lasts_ms = lasts_ms.max(&1);
            if let Trouble::Crash(node) | Trouble::Pause(node) = trouble {
                let until = &mut busy_until[(node % self.nodes()) as usize];
                if *at_ms < *until {
                    continue;
                }
                *until = at_ms + lasts_ms + 1;
            }
            let Some(kind) = self.kind(trouble) else { continue };
            let ends = match trouble {
                Trouble::Crash(_) => "restart_after",
                _ => "for",
            };
            write!(text, "\n[[fault]]\nat = \"{at_ms}ms\"\n{kind}\n{ends} = \"{lasts_ms}ms\"\n")
                .expect("a string takes text");
        }
        text
    }

    /// Key and value of a fault; nothing where there are too few nodes for it.
    fn kind(&self, trouble: &Trouble) -> Option<String> {
        let name = |node: u32| format!("\"n{}\"", node % self.nodes() + 1);
        Some(match *trouble {
            Trouble::Crash(node) => format!("crash = {}", name(node)),
            Trouble::Pause(node) => format!("pause = {}", name(node)),
            Trouble::Isolate(_) if self.nodes() == 1 => return None,
            Trouble::Isolate(node) => format!("isolate = {}", name(node)),
            Trouble::OneWay(from, to) if name(from) == name(to) => return None,
            Trouble::OneWay(from, to) => {
                format!("one_way = {{ from = {}, to = {} }}", name(from), name(to))
            }
            Trouble::Partition(mask) => {
                let group = |bit: u32| {
                    let members = (0..self.nodes()).filter(|n| mask >> (n % 32) & 1 == bit);
                    members.map(name).collect::<Vec<_>>().join(", ")
                };
                let (one, other) = (group(1), group(0));
                if one.is_empty() || other.is_empty() {
                    return None;
                }
                format!("partition = [[{one}], [{other}]]")
            }
            Trouble::Loss(percent) => format!("loss = 0.{:02}", percent.min(99)),
            Trouble::Slow(span) => format!("latency = \"{span}ms\""),
        })
    }
}
