//! The interface through which script files drive a cluster one step at a time.
//!
//! In a script, nothing happens automatically: commands deliver messages, fire timers, sync disks
//! and advance the clock. The protocol code, invariants and counters are the same as in a normal
//! run.
//!
//! Commands select messages in flight by link, kind and number, and accept several selectors:
//!
//! | Selector | Messages |
//! |---|---|
//! | `n1->n2 AppendEntries#3` | The third `AppendEntries` from `n1` to `n2` |
//! | `n1->n2 AppendEntries` | All of that kind on the link |
//! | `n1->n2` | All on the link |
//! | `*->n3` | All from any node to `n3` |

use crate::observe::ObservedRun;
use crate::record::Violation;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::ScriptDriver as Stage;

/// The name, arguments and description of each script command.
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

/// A simulated cluster that advances only in response to script commands.
pub trait ScriptDriver {
    /// Executes one command and returns its output lines.
    ///
    /// # Errors
    /// Returns a one-sentence message if the command is invalid in the current state, for example
    /// if it names an unknown node or a message that is not in flight.
    fn command(&mut self, words: &[&str]) -> Result<Vec<String>, String>;
    /// Returns the violations found so far.
    fn violations(&self) -> &[Violation];
    /// The function that runs this protocol and records its steps. Unstable.
    #[doc(hidden)]
    fn observed_run(&self) -> Option<ObservedRun> {
        None
    }
    /// Runs a plan and returns the subtypes of its messages, for a protocol that has any. Unstable.
    #[doc(hidden)]
    fn subtypes_in(&self, _plan: &crate::plan::Plan) -> Vec<String> {
        Vec::new()
    }
}
