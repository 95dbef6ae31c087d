//! Tracks the roles, faults, messages and invariants that a property test never exercised.

use std::fmt;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{Record, RowKind};

use super::faults::FaultKind;
use crate::evidence::{Totals, is_useful};
use crate::text::counted;

pub(super) const NONDETERMINISM: &str = "two runs of one scenario differ. Look for a real clock, an \
    unseeded random number, the order of a `HashMap`, or state that outlives a run";

/// What the generated scenarios of a passing test never exercised, as observed in their runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Coverage {
    /// The number of generated scenarios, excluding replayed regression files.
    pub cases: u32,
    /// The number of runs. [`Scenarios`](super::scenarios::Scenarios) makes several for each scenario.
    pub runs: u64,
    /// The runs that did useful work: an operation succeeded under the faults, if any was called,
    /// and the run did not end stalled.
    pub useful_runs: u64,
    /// The roles, by key in `[cluster]`, of which no node had a crash, a pause or a disk stall.
    pub missed_roles: Vec<&'static str>,
    /// The fault kinds that were never injected.
    pub missed_faults: Vec<FaultKind>,
    /// The message kinds that were never delivered.
    pub missed_messages: Vec<&'static str>,
    /// The invariants that examined nothing.
    pub missed_invariants: Vec<&'static str>,
    /// The indexes of the `[[fault]]` tables that the test supplied and that never occurred in any
    /// run.
    pub(super) missed_tables: Vec<usize>,
    /// The probes that no run reached. They do not count against [`Coverage::is_complete`].
    pub missed_probes: Vec<&'static str>,
    /// Each [accepted](super::scenarios::Scenarios::accept) failure, with the number of runs that had it.
    pub accepted: Vec<(String, u64)>,
    /// Whether two runs of one scenario differed.
    pub(super) is_nondeterministic: bool,
    has_no_invariants: bool,
    protocol: &'static str,
    pub(super) is_harness: bool,
    /// Whether any run read data back after a restart, if any had data to lose.
    is_read_back: Option<bool>,
    pub(super) evidence: Totals,
}

impl Coverage {
    pub(super) fn new(entry: &Entry) -> Coverage {
        Coverage {
            missed_roles: (entry.roles)().iter().map(|role| role.plural).collect(),
            missed_faults: FaultKind::ALL.to_vec(),
            missed_messages: entry.messages.to_vec(),
            missed_invariants: (entry.invariants)().iter().map(|info| info.name).collect(),
            missed_probes: entry.probes.iter().map(|probe| probe.name).collect(),
            has_no_invariants: (entry.invariants)().is_empty(),
            protocol: entry.name,
            ..Coverage::default()
        }
    }

    /// Whether nothing was missed.
    pub fn is_complete(&self) -> bool {
        self.gaps().next().is_none()
    }

    /// The warnings of a harness's runs, each after a line break.
    pub(super) fn warnings(&self) -> String {
        if self.is_harness { self.evidence.test_warnings(self.runs, true) } else { String::new() }
    }

    /// What a reader of a pass should know besides the gaps, each after a line break.
    pub(super) fn notes(&self) -> String {
        let mut notes = String::new();
        if self.has_no_invariants {
            notes += "\n  no invariants: only replies were checked, not state such as leaders and \
                      logs. For a consensus library, use `rehearsal::replicated_log`";
        }
        if !self.missed_probes.is_empty() {
            notes += &format!("\n  never reached: {}", self.missed_probes.join(", "));
        }
        for (name, runs) in &self.accepted {
            notes += &match runs {
                0 => format!("\n  accepted, but never occurred: {name}"),
                _ => format!("\n  accepted: {name}, which ended {}", counted(*runs, "run")),
            };
        }
        notes + &self.warnings()
    }

    /// The number of scenarios and runs so far.
    pub(super) fn progress(&self) -> String {
        let cases = counted(self.cases.into(), "generated scenario");
        format!("{}: {} of {cases}", self.protocol, counted(self.runs, "run"))
    }

    fn gaps(&self) -> impl Iterator<Item = (&'static str, String)> {
        let faults: Vec<_> = self.missed_faults.iter().map(|kind| format!("{kind:?}")).collect();
        let tables: Vec<_> =
            self.missed_tables.iter().map(|index| format!("#{}", index + 1)).collect();
        let unread = if self.is_read_back == Some(false) {
            "nothing was read back after a restart"
        } else {
            ""
        };
        let differs = if self.is_nondeterministic { NONDETERMINISM } else { "" };
        let gaps = [
            ("not deterministic", differs.to_owned()),
            ("roles without a node fault", self.missed_roles.join(", ")),
            ("fault kinds never injected", faults.join(", ")),
            ("faults in `tables` that never occurred", tables.join(", ")),
            ("message kinds never delivered", self.missed_messages.join(", ")),
            ("invariants never exercised", self.missed_invariants.join(", ")),
            ("durability never examined", unread.to_owned()),
        ];
        gaps.into_iter().filter(|(_, names)| !names.is_empty())
    }

    /// Adds a run. Message kinds are read from its trace, if it has one.
    pub(super) fn add(&mut self, entry: &Entry, plan: &Plan, record: &Record) {
        self.runs += 1;
        self.is_read_back = self.is_read_back.max(record.head.is_read_back());
        self.useful_runs += u64::from(is_useful(&record.head));
        self.evidence.add(&Totals::of(&record.head));
        let examined = &self.evidence.properties;
        self.missed_invariants.retain(|name| examined.get(*name).is_none_or(|all| all.runs == 0));
        self.missed_probes.retain(|name| record.head.metrics.get(*name).is_none_or(|it| *it == 0));
        let roles = (entry.roles)();
        for occurrence in &record.strikes {
            self.missed_tables.retain(|missed| *missed != occurrence.fault);
            let Some(kind) = FaultKind::of(&plan.faults[occurrence.fault]) else { continue };
            self.missed_faults.retain(|missed| *missed != kind);
            for node in occurrence.groups.iter().flatten().filter(|_| kind.is_node_fault()) {
                let role = roles[plan.nodes[*node as usize].role];
                self.missed_roles.retain(|missed| *missed != role.plural);
            }
        }
        // The message kinds of a harness are its own packets, which the program need not all use.
        if record.head.harness().is_some() {
            self.missed_messages.clear();
            self.is_harness = true;
        }
        for row in record.trace.rows() {
            let kind = match row.kind {
                RowKind::Deliver => Some(row.message().0),
                // The trace has no kind for a message that a node sends to itself, so look for the
                // kind's name in the message's `Debug` text.
                RowKind::SelfMessage => {
                    let mut words = row.payload().split(|c: char| !c.is_alphanumeric() && c != '_');
                    words.find(|word| entry.messages.contains(word))
                }
                _ => continue,
            };
            self.missed_messages.retain(|missed| Some(*missed) != kind);
        }
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.cases == 1 { "" } else { "s" };
        write!(f, "{}: {} generated scenario{plural} passed", self.protocol, self.cases)?;
        let share = (100 * self.useful_runs).checked_div(self.runs).unwrap_or(0);
        write!(f, " in {}, of which {share} % did useful work", counted(self.runs, "run"))?;
        self.gaps().try_for_each(|(label, names)| write!(f, "\n  {label}: {names}"))?;
        f.write_str(&self.notes())
    }
}
