//! The stage on which single steps are driven by hand: what script files command.
//!
//! Nothing on a stage happens by itself: messages wait to be delivered, timers to be fired, disks
//! to be synced, and the clock moves on command. Everything else is as in a timed run: the same
//! protocol code, the same invariants, the same books.
//!
//! Messages in flight are named by link, kind and number: `n1->n2 AppendEntries#3` is one,
//! `n1->n2 AppendEntries` all of a kind on a link, `n1->n2` all on a link, and `*` stands for any
//! node: `*->n3`. Several may stand in a row.

use crate::observe::ObservedRun;
use crate::record::Violation;

/// The commands of a stage, with what they take and do.
pub const COMMANDS: &[(&str, &str, &str)] = &[
    ("boot", "[NODE ..]", "boots nodes for the first time (default: all nodes)"),
    ("call", "NODE OPERATION KEY", "calls an operation on a client node"),
    ("fire", "NODE TIMER", "fires a pending timer"),
    ("advance", "DURATION", "advances the clock without firing timers"),
    ("sync", "NODE ..|all", "completes pending disk writes"),
    ("sync-once", "NODE", "completes only the sync in progress; later writes stay pending"),
    ("fail", "NODE ..", "fails pending disk writes"),
    ("deliver", "MESSAGES ..|all", "delivers messages in the order they were sent"),
    ("drop", "MESSAGES ..|all", "drops messages in flight"),
    ("refuse", "MESSAGES ..", "refuses messages and notifies their senders"),
    ("duplicate", "MESSAGES ..", "duplicates messages in flight"),
    ("settle", "", "syncs and delivers until nothing is left to do"),
    ("cut", "NODE .. | NODE ..", "partitions the network; `cut A -> B` cuts one direction"),
    ("heal", "", "heals all partitions"),
    ("crash", "NODE ..", "crashes nodes; unsynced writes are lost"),
    ("restart", "NODE ..", "restarts crashed nodes from their disks"),
    ("rot", "NODE RECORD", "corrupts a disk record, numbered from 1"),
    ("wipe", "NODE ..", "empties the disks of crashed nodes"),
    ("show", "NODE ..", "prints the state of nodes"),
    ("logs", "[NODE ..]", "prints logs; a bar marks the commit index"),
    ("terms", "[NODE ..]", "prints the term of each log entry"),
    ("disk", "NODE ..", "lists durable and unsynced records"),
    ("in-flight", "", "lists the messages in flight"),
    ("check", "linearizable", "checks the calls so far, taking each command to last one second"),
    ("quietly", "COMMAND ..", "runs a command and prints only violations"),
];

/// A cluster whose messages, timers and disks wait for commands.
pub trait Stage {
    /// Carries out one command and returns the reaction, a line each.
    ///
    /// # Errors
    /// The command makes no sense now (no such message in flight, unknown node); a sentence.
    fn command(&mut self, words: &[&str]) -> Result<Vec<String>, String>;
    /// What has been violated so far.
    fn violations(&self) -> &[Violation];
    /// The function that runs this protocol and records its steps. Unstable.
    #[doc(hidden)]
    fn observed_run(&self) -> Option<ObservedRun> {
        None
    }
}
