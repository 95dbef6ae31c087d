//! Consensus protocols for the rehearsal simulator, written to be read alongside their papers.
//!
//! | Module | Protocol |
//! |---|---|
//! | [`naive_broadcast`] | Majority acknowledgement without ordering, which shows why consensus is needed |
//! | [`paxos`] | Single-decree Paxos, with separate proposers, acceptors and learners |
//! | [`multi_paxos`] | A replicated log with one Paxos instance per slot |
//! | [`raft`] | Raft, with the extensions from Ongaro's dissertation |
//!
//! Each module starts with a guide that maps the protocol's rules to the code.
//!
//! # Notation
//!
//! A node is a state machine. The simulator calls its `step` function with one message, timer or
//! client call at a time. The node performs no I/O, and requests effects through `fx`:
//!
//! | Call | Effect |
//! |---|---|
//! | `fx.send(to, message)` | Sends a message, which may be lost, delayed, reordered or duplicated |
//! | `fx.append(record)` | Starts a disk write, which a crash can lose until it is synced |
//! | `fx.send_synced(to, message)` | Sends a message once all earlier writes are durable |
//! | `fx.arm(timer, delay)`, `fx.disarm(timer)` | Sets or cancels a timer; a range gives a random delay |
//! | `fx.emit(..)`, `fx.emit_synced(..)`, `fx.count(..)` | Reports to invariants and metrics, without affecting the algorithm |
//!
//! `mutant!(fx, Bug::Name, correct, wrong)` marks a *planted bug*: a deliberate mistake that a
//! scenario can enable to show what a rule is for. The macro evaluates `correct` unless that bug is
//! enabled. **To read the algorithm, read only the third argument.** For example, `mutant!(fx,
//! Bug::VoteNotPersisted, self.voted_for, None)` means `self.voted_for`.

mod ballots;
mod call_settings;
mod compat;
pub mod invariants;
pub mod multi_paxos;
pub mod naive_broadcast;
pub mod paxos;
pub mod raft;

// A catalog entry instantiates the engine, which is slow to compile and not needed by unit tests.
#[cfg(not(test))]
pub mod entries;
