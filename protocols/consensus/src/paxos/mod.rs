//! Single-decree Paxos: agreement on one value (Lamport, *Paxos Made Simple*, 2001).
//!
//! # The idea
//!
//! Several proposers suggest values, and all nodes must learn the same one despite crashes and
//! message loss. A value is *chosen* when a quorum of acceptors accepts it in one numbered
//! *ballot*; that is phase 2. A ballot can stall, so any proposer may start a higher one, which
//! must not choose a different value. Phase 1 ensures this. A quorum promises to reject lower
//! ballots and reports what it has accepted, and the proposer adopts the reported value with the
//! highest ballot. It may use its own value only if none is reported. Quorums intersect, so a
//! chosen value is always reported.
//!
//! ```text
//!  proposer1 (7)  -- Prepare 1 --.          .--*-- Accept 1, 7 --.             .--*-- 7 is chosen
//!  n1             ...............*-- fsync -'                    *-- fsync ----|--'
//!  n2             ...............*-- fsync -'                    *-- fsync ----'
//!  n3             ...............x                               x
//!  proposer2 (9)                   Prepare 2 --*-- fsync --*-- sees 7@1: proposes 7 -- Accept 2, 7
//! ```
//!
//! Duelling proposers can preempt each other indefinitely (see Fischer, Lynch & Paterson 1985).
//! Randomised backoff makes that unlikely ([`Config::backoff`]).
//!
//! Each key is an independent Paxos instance. `propose` submits a value and returns the chosen one;
//! `read` returns the chosen value, if any. Proposers do not cache decisions: a call runs both
//! phases even after a value is chosen.
//!
//! # Reading order
//!
//! Read [`Message`], then `acceptor.rs`, `proposer.rs` and `learner.rs` in `paxos/`. The acceptor's
//! two comparisons are in [`AcceptorState`](rehearsal_protocols_common::acceptor::AcceptorState),
//! which other protocols share. Read `mutant!(fx, bug, correct, wrong)` as `correct`; the [crate
//! documentation](crate#notation) explains it and `fx`.
//!
//! # The paper in the code
//!
//! The paper's *proposal number* is a ballot here: a round, with the proposer's ID to break ties.
//!
//! | Rule | Section | File | Function |
//! |---|---|---|---|
//! | Phase 1a: pick a new proposal number and send Prepare | 2.2 | `proposer.rs` | `send_prepare` |
//! | Phase 1b: promise, and report the highest accepted proposal | 2.2 | `acceptor.rs` | `handle_prepare` |
//! | Wait for a quorum of promises | 2.2 | `proposer.rs` | `handle_promise` |
//! | Adopt the reported value with the highest number (P2c) | 2.2 | `proposer.rs` | `highest_ballot_value`, `complete_phase_1` |
//! | Phase 2a: send Accept | 2.2 | `proposer.rs` | `send_accept` |
//! | Phase 2b: accept unless a higher number was promised (P1a) | 2.2 | `acceptor.rs` | `handle_accept` |
//! | Abandon a preempted proposal, and retry after a random delay | 2.2, 2.4 | `proposer.rs` | `handle_reject`, `retry` |
//! | Learn a value that a quorum has accepted | 2.3 | `learner.rs`, `proposer.rs` | `handle_accepted` |
//! | Ask the acceptors after message loss | 2.3 | `learner.rs` | `query_acceptors` |
//! | Recover promises, acceptances and used numbers from stable storage | 2.5 | `acceptor.rs`, `proposer.rs` | `boot` |
//!
//! Quorums are majorities by default. The two phases may use other sizes, as long as they intersect
//! (Howard, Malkhi & Spiegelman, *Flexible Paxos*, 2016).
//!
//! # What breaks without each rule
//!
//! Every run checks the paper's [invariants](crate::invariants). Safety is violated if a proposer
//! ignores accepted values ([`Bug::ProposerIgnoresValues`]), an acceptor loses a promise
//! ([`Bug::AcceptorForgetsPromise`]) or an acceptance ([`Bug::AcceptorAnswersEarly`]), a read skips
//! phase 2 ([`Bug::ReadUnfinished`]), or quorums do not intersect (`unsafe_quorums`).

mod acceptor;
mod bugs;
mod config;
mod learner;
mod proposer;
mod service;
mod vocabulary;

use std::fmt;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, Kinds as _, NodeStatus, Probe, Protocol, Reachability, RoleInfo, explorable,
};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

pub use acceptor::Acceptor;
pub use bugs::Bug;
pub use config::Config;
pub use learner::Learner;
pub use proposer::Proposer;
pub use service::{Operation, Register, RegisterModel, Reply};

use crate::invariants::PAXOS;
use rehearsal_protocols_common::ballot::Ballot;
use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::quorum;

/// A node of a Paxos cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Paxos {
    /// An acceptor, which votes on proposals.
    Acceptor(Acceptor),
    /// A proposer, which runs ballots for client operations.
    Proposer(Proposer),
    /// A learner, which finds out which value was chosen.
    Learner(Learner),
    /// A node that found a corrupt record on its disk. It may have lost a promise, so it has
    /// stopped participating.
    Damaged,
}
const _: () = explorable::<Paxos>();

pub(crate) type Fx<'a> = Effects<'a, Paxos>;

/// The kind of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// An acceptor, which votes on proposals.
    Acceptor,
    /// A proposer, which runs ballots for client operations.
    Proposer,
    /// A learner, which finds out which value was chosen.
    Learner,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Acceptor, RoleInfo::new("acceptor", "acceptors", 3)),
        (Role::Proposer, RoleInfo::new("proposer", "proposers", 2).called()),
        (Role::Learner, RoleInfo::new("learner", "learners", 1)),
    ];
}

/// A Paxos message. Each key is an independent Paxos instance.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Message {
    /// Phase 1a: a proposer requests a promise.
    Prepare {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The proposer's new ballot.
        ballot: Ballot,
    },
    /// Phase 1b: an acceptor promises to reject lower ballots.
    Promise {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The promised ballot.
        ballot: Ballot,
        /// The ballot and value of the highest proposal that the acceptor has accepted, if any.
        accepted: Option<(Ballot, u64)>,
    },
    /// Rejects a `Prepare` or `Accept` because of an earlier promise.
    Reject {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The rejected ballot.
        ballot: Ballot,
        /// The ballot that the acceptor has promised.
        promised: Ballot,
    },
    /// Phase 2a: a proposer asks the acceptors to accept a value.
    Accept {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The proposer's ballot.
        ballot: Ballot,
        /// The proposed value.
        value: u64,
    },
    /// Phase 2b: an acceptor reports an acceptance to the proposer and the learners.
    Accepted {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The ballot of the accepted proposal.
        ballot: Ballot,
        /// The accepted value.
        value: u64,
    },
    /// Sent by a learner to make an acceptor repeat its latest `Accepted`.
    Query {
        /// The key that identifies the Paxos instance.
        key: u64,
    },
}
kinds!(Message { Prepare, Promise, Reject, Accept, Accepted, Query });
impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        let mut words = |words: &[u64]| words.iter().for_each(|word| digest.word(*word));
        match *self {
            Message::Prepare { key, ballot } => {
                words(&[key]);
                words(&ballot.digest_fields());
            }
            Message::Promise { key, ballot, accepted } => {
                words(&[key]);
                words(&ballot.digest_fields());
                if let Some((ballot, value)) = accepted {
                    words(&ballot.digest_fields());
                    words(&[value]);
                }
            }
            Message::Reject { key, ballot, promised } => {
                words(&[key]);
                words(&ballot.digest_fields());
                words(&promised.digest_fields());
            }
            Message::Accept { key, ballot, value } | Message::Accepted { key, ballot, value } => {
                words(&[key, value]);
                words(&ballot.digest_fields());
            }
            Message::Query { key } => words(&[key]),
        }
    }

    /// Puts the value first, and omits key 0: `Accept value 7, ballot 1.proposer1`.
    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Message::Prepare { key, .. }
        | Message::Promise { key, .. }
        | Message::Reject { key, .. }
        | Message::Accept { key, .. }
        | Message::Accepted { key, .. }
        | Message::Query { key }) = *self;
        f.write_str(Self::KINDS[self.kind()])?;
        if key != 0 {
            write!(f, " k{key}")?;
        }
        match *self {
            Message::Prepare { ballot, .. } => write!(f, " ballot {ballot:?}"),
            Message::Promise { ballot, accepted: Some((earlier, value)), .. } => {
                write!(f, " {ballot:?}, has value {value} from {earlier:?}")
            }
            Message::Promise { ballot, accepted: None, .. } => {
                write!(f, " {ballot:?}, has no value")
            }
            Message::Reject { ballot, promised, .. } => {
                write!(f, " {ballot:?}, promised {promised:?}")
            }
            Message::Accept { ballot, value, .. } | Message::Accepted { ballot, value, .. } => {
                write!(f, " value {value}, ballot {ballot:?}")
            }
            Message::Query { .. } => Ok(()),
        }
    }
}

/// Formats a message for traces: `Promise k1 2.proposer2 accepted=7@1.proposer1`.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Message::Prepare { key, ballot } => write!(f, "Prepare k{key} {ballot:?}"),
            Message::Promise { key, ballot, accepted: Some((earlier, value)) } => {
                write!(f, "Promise k{key} {ballot:?} accepted={value}@{earlier:?}")
            }
            Message::Promise { key, ballot, accepted: None } => {
                write!(f, "Promise k{key} {ballot:?} accepted=nothing")
            }
            Message::Reject { key, ballot, promised } => {
                write!(f, "Reject k{key} {ballot:?} promised={promised:?}")
            }
            Message::Accept { key, ballot, value } => write!(f, "Accept k{key} {value}@{ballot:?}"),
            Message::Accepted { key, ballot, value } => {
                write!(f, "Accepted k{key} {value}@{ballot:?}")
            }
            Message::Query { key } => write!(f, "Query k{key}"),
        }
    }
}

/// Identifies one of a node's timers. Each key has its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A proposer's timeout or backoff, after which it starts a new ballot.
    Again(u64),
    /// A learner's timeout, after which it queries the acceptors.
    Ask(u64),
}
kinds!(Timer { Again, Ask });

/// A record on the disk of an acceptor or proposer.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Record {
    /// An acceptor's promise to reject lower ballots.
    Promised {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The promised ballot.
        ballot: Ballot,
    },
    /// A proposal that an acceptor has accepted.
    Accepted {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The ballot of the proposal.
        ballot: Ballot,
        /// The accepted value.
        value: u64,
    },
    /// The latest round that a proposer has used, so that it never reuses a ballot after a crash.
    Tried {
        /// The key that identifies the Paxos instance.
        key: u64,
        /// The round of the ballot.
        round: u64,
    },
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Record::Promised { key, ballot } => write!(f, "Promised k{key} {ballot:?}"),
            Record::Accepted { key, ballot, value } => {
                write!(f, "Accepted k{key} {value}@{ballot:?}")
            }
            Record::Tried { key, round } => write!(f, "Tried k{key} round {round}"),
        }
    }
}

impl Protocol for Paxos {
    const NAME: &'static str = "paxos";
    const VOCABULARY: Vocabulary = vocabulary::VOCABULARY;
    const SUMMARY: &'static str = "proposers and acceptors agree on one value for each key";
    const INVARIANTS: &'static [Invariant<Event>] = &PAXOS;
    const METRICS: &'static [&'static str] =
        &["ballots", "decisions", "outbid", "timeouts", "values_decided"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("values_decided", "values decided"),
        ("ballots", "ballots"),
        ("decisions", "successful ballots"),
        ("outbid", "ballots preempted"),
    ];
    const PROBES: &'static [Probe] = &[
        Probe {
            name: "value_adopted",
            sentence: "a proposer adopted a previously accepted value instead of its own",
        },
        Probe {
            name: "values_differed",
            sentence: "promises reported different accepted values for one slot",
        },
        Probe {
            name: "old_proposal_refused",
            sentence: "an acceptor rejected a proposal below its promised ballot",
        },
        Probe { name: "read_nothing", sentence: "a read found that no value was chosen" },
        Probe {
            name: "learner_asked",
            sentence: "a learner timed out without a quorum of acceptances and queried the acceptors",
        },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Register;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Acceptor, Role::Proposer])
                .with(Feature::Keys),
        )
    }

    fn boot(boot: Boot<'_, Paxos>, fx: &mut Fx<'_>) -> Paxos {
        let Some(records) = disk::restore(boot.disk, fx) else {
            fx.emit(Event::FoundDamage { records: disk::damage(boot.disk) });
            return Paxos::Damaged;
        };
        fx.emit(Event::started(0));
        match boot.role {
            Role::Acceptor => Paxos::Acceptor(Acceptor::boot(&records, fx)),
            Role::Proposer => Paxos::Proposer(Proposer::boot(&records)),
            Role::Learner => Paxos::Learner(Learner::default()),
        }
    }

    fn step(&mut self, input: Input<Paxos>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Paxos::Acceptor(acceptor), Input::Message { from, body }) => {
                acceptor.handle_message(from, body, fx);
            }
            (Paxos::Proposer(proposer), Input::Message { from, body }) => {
                proposer.handle_message(from, body, fx);
            }
            (Paxos::Learner(learner), Input::Message { from, body }) => {
                learner.handle_message(from, body, fx);
            }
            (Paxos::Proposer(proposer), Input::Call { id, operation }) => {
                proposer.handle_call(id, operation, fx);
            }
            (Paxos::Proposer(proposer), Input::Timer(Timer::Again(key))) => {
                proposer.retry(key, fx);
            }
            (Paxos::Learner(learner), Input::Timer(Timer::Ask(key))) => {
                learner.query_acceptors(key, fx);
            }
            (_, Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            // A refused connection is treated like a lost message, and retried on timeout. The
            // other combinations of role and input do not occur.
            (
                _,
                Input::Refused { .. }
                | Input::Call { .. }
                | Input::Timer(_)
                | Input::Message { .. },
            ) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Paxos::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
        }
    }

    fn fmt_event(event: &Self::Event, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        crate::ballots::fmt_event(event, f)
    }

    fn view(&self, view: &mut View) {
        match self {
            Paxos::Acceptor(acceptor) => acceptor.view(view),
            Paxos::Proposer(proposer) => proposer.view(view),
            Paxos::Learner(learner) => learner.view(view),
            Paxos::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Paxos>) -> Option<String> {
        let acceptors = reach.roles.iter().filter(|role| **role == Role::Acceptor).count();
        let needed = reach.config.quorums(acceptors).larger();
        quorum::missing(reach, (Role::Acceptor, disk::DAMAGED), Role::Proposer, needed)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
