//! Bank: transfers between sharded accounts, with consistent audits.
//!
//! **Problem.** Each account belongs to one branch. Transfers must conserve money despite message
//! loss and crashes, and audits must read a consistent total while transfers continue.
//!
//! **Idea.** The paying branch logs the debit and retransmits the credit until it is acknowledged,
//! blocking the account meanwhile. The receiving branch logs and deduplicates credits. This is the
//! outbox pattern (Helland 2007, *Life beyond Distributed Transactions*). An audit reads all
//! balances twice. If nothing changed and no transfer was in flight, the result is an atomic
//! snapshot (Afek et al. 1993).
//!
//! ```text
//!   client1  transfer --.                                                     .--> ok
//!   n1 (a1)             '*-- debit logged --Credit--.           settled, logged
//!   n2 (a2)                                         '*-- logged --Taken--'
//! ```
//!
//! **What breaks without it.** Money is duplicated if a crash loses a debit whose credit was sent
//! ([`Bug::CreditBeforeDebit`]), or if credits are not deduplicated ([`Bug::CreditedTwice`]). A
//! single-pass audit suffers read skew ([`Bug::AuditReadsOnce`]). Money is lost if a transfer is
//! not resumed after a restart ([`Bug::TransferForgotten`]).
//!
//! Not modelled: accounts that move between branches, transfers of more than two accounts.

mod audit;
mod branch;
mod bugs;
mod invariants;
mod service;

use std::fmt;

use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, explorable,
};
use rehearsal_sim::service::Service as _;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

#[doc(hidden)]
pub use audit::Auditor;
#[doc(hidden)]
pub use branch::Branch;
pub use branch::Record;
pub use bugs::Bug;
pub use service::{ACCOUNTS, BankModel, BankService, INITIAL_BALANCE, Operation, Reply};

use rehearsal_protocols_common::disk;
use rehearsal_protocols_common::retry::RetryConfig;
use rehearsal_protocols_common::retrying_client::{
    ClientRequestId, RetryingClient, RetryingProtocol,
};
use rehearsal_protocols_common::roles::{Role, home};

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{BalanceReport as Sheet, INITIAL_BALANCE as INITIAL, Transfer as Wire};

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Bank {
    /// A server that owns a shard of the accounts.
    Branch(Branch),
    /// A client that runs transfers and audits.
    Client {
        /// Sends and retries transfer requests.
        clerk: RetryingClient<Operation>,
        /// Runs audits.
        auditor: Auditor,
    },
    /// A branch that found its disk corrupted at startup and ignores all input.
    Damaged,
}
const _: () = explorable::<Bank>();

/// A transfer between two accounts, identified by its source account and sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Transfer {
    /// The source account.
    pub from: u64,
    /// The destination account.
    pub to: u64,
    /// The sequence number among the source account's transfers, starting at 1.
    pub number: u64,
    /// The amount to transfer.
    pub amount: u64,
}

// Prints the former name `Wire`, to keep traces and the expected output of script files valid.
impl fmt::Debug for Transfer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wire")
            .field("from", &self.from)
            .field("to", &self.to)
            .field("number", &self.number)
            .field("amount", &self.amount)
            .finish()
    }
}

/// Messages between nodes. A client sends `Request` and receives `Answer`. The source branch sends
/// `Credit`, which the destination branch acknowledges with `Taken`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Request {
        ticket: ClientRequestId,
        operation: Operation,
    },
    Credit(Transfer),
    Taken(Transfer),
    Answer {
        number: u64,
        reply: Reply,
    },
    /// An auditor requests a branch's balances. `number` identifies the audit.
    Collect {
        number: u64,
        round: u64,
    },
    /// A branch's response to `Collect`.
    Collected {
        number: u64,
        round: u64,
        sheet: BalanceReport,
    },
}
kinds!(Message { Request, Credit, Taken, Answer, Collect, Collected });

/// A branch's balances, as reported to an auditor.
#[derive(Clone, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct BalanceReport {
    /// The number of records in the branch's log, which grows with every change.
    version: u64,
    /// Whether the branch has an unacknowledged outgoing transfer.
    is_busy: bool,
    /// Pairs of account and balance.
    balances: Vec<(u64, u64)>,
}

// Prints the former name `Sheet`, to keep traces and the expected output of script files valid.
impl fmt::Debug for BalanceReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sheet")
            .field("version", &self.version)
            .field("is_busy", &self.is_busy)
            .field("balances", &self.balances)
            .finish()
    }
}

impl protocol::Message for Message {
    fn digest(&self, digest: &mut Digest) {
        match self {
            Message::Request { ticket, .. } => ticket.digest(digest),
            Message::Credit(transfer) | Message::Taken(transfer) => {
                let Transfer { from, to, number, amount } = *transfer;
                for word in [from, to, number, amount] {
                    digest.word(word);
                }
            }
            Message::Answer { number, reply } => {
                digest.word(*number);
                BankService::digest(reply, digest);
            }
            Message::Collect { number, round } => {
                digest.word(*number);
                digest.word(*round);
            }
            Message::Collected { number, round, sheet } => {
                digest.word(*number);
                digest.word(*round);
                digest.word(sheet.version);
            }
        }
    }
}

/// Identifies one of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retries the transfer request with this number.
    Again(u64),
    /// Starts another round of the audit with this number.
    CollectAgain(u64),
    /// Retransmits the credit for this account's outgoing transfer.
    PayAgain(u64),
}
kinds!(Timer { Again, CollectAgain, PayAgain });

/// Events for the invariant check. A branch emits each one once its log record is durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Event {
    Debited(Transfer),
    /// A restarted branch found an unsettled debit in its log. It may have crashed before emitting
    /// `Debited`.
    Resumed(Transfer),
    Credited(Transfer),
    Settled(Transfer),
}
kinds!(Event { Debited, Resumed, Credited, Settled });

pub(crate) type Fx<'a> = Effects<'a, Bank>;

impl RetryingProtocol for Bank {
    fn server(operation: &Operation, fx: &mut Fx<'_>) -> NodeId {
        match *operation {
            Operation::Transfer { from, .. } => branch_of(from, fx),
            Operation::Audit => branch_of(0, fx), // unused: `Auditor` sends its own requests
        }
    }
    fn request(ticket: ClientRequestId, operation: &Operation) -> Message {
        Message::Request { ticket, operation: *operation }
    }
    fn again(number: u64) -> Timer {
        Timer::Again(number)
    }
    fn timeout(config: &RetryConfig) -> Span {
        config.timeout
    }
}

/// Returns the branch that owns `account`.
pub(crate) fn branch_of(account: u64, fx: &Fx<'_>) -> NodeId {
    home(Role::Server, account, fx)
}

impl Protocol for Bank {
    const NAME: &'static str = "bank";
    const VOCABULARY: Vocabulary = Vocabulary {
        timers: &[
            ("Again", "Retry"),
            ("CollectAgain", "RetryCollect"),
            ("PayAgain", "RetryCredit"),
        ],
        ..Vocabulary::NONE
    };
    const SUMMARY: &'static str = "transfers between sharded bank accounts, with consistent audits";
    const INVARIANTS: &'static [Invariant<Event>] = &[invariants::money_is_conserved::INVARIANT];
    const METRICS: &'static [&'static str] = &["audit_rounds", "paid_again", "transfers"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("transfers", "transfers"), ("audit_rounds", "audit rounds")];
    const PROBES: &'static [Probe] = &[
        Probe { name: "retry_known", sentence: "a completed transfer was retried" },
        Probe { name: "credit_known", sentence: "a duplicate credit arrived" },
        Probe { name: "refused", sentence: "an account had insufficient funds" },
        Probe {
            name: "audit_disturbed",
            sentence: "an audit detected a concurrent change and retried",
        },
        Probe {
            name: "transfer_resumed",
            sentence: "a branch restarted with a transfer in flight",
        },
    ];
    const RANKS: &'static [&'static str] = &[disk::DAMAGED];
    type Bug = Bug;
    type Config = RetryConfig;
    type Role = Role;
    type Service = BankService;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().on(Feature::Disk, &[Role::Server]).with(Feature::Keys))
    }

    fn boot(boot: Boot<'_, Bank>, fx: &mut Fx<'_>) -> Bank {
        if boot.role == Role::Client {
            return Bank::Client { clerk: RetryingClient::boot(fx), auditor: Auditor::default() };
        }
        match disk::restore(boot.disk, fx) {
            Some(records) => Bank::Branch(Branch::boot(&records, fx)),
            None => Bank::Damaged,
        }
    }

    fn step(&mut self, input: Input<Bank>, fx: &mut Fx<'_>) {
        match (self, input) {
            (Bank::Branch(branch), Input::Message { from, body }) => {
                branch.on_message(from, &body, fx);
            }
            (Bank::Branch(branch), Input::Timer(Timer::PayAgain(account))) => {
                fx.count("paid_again", 1);
                branch.send_credit(account, fx);
            }
            (Bank::Branch(_), Input::WriteFailed { .. }) => fx.exit("the disk refused a write"),
            (Bank::Client { clerk, auditor }, Input::Call { id, operation }) => match operation {
                Operation::Audit => auditor.begin(clerk.next_number(), id, fx),
                Operation::Transfer { .. } => clerk.call(id, operation, fx),
            },
            (Bank::Client { clerk, .. }, Input::Timer(Timer::Again(number))) => {
                clerk.send_request(number, fx);
            }
            (Bank::Client { auditor, .. }, Input::Timer(Timer::CollectAgain(number))) => {
                auditor.collect(number, fx);
            }
            (Bank::Client { clerk, auditor }, Input::Message { from, body }) => match body {
                Message::Answer { number, reply } => clerk.on_response(number, reply, fx),
                Message::Collected { number, round, sheet } => {
                    auditor.on_report(from, (number, round), sheet, fx);
                }
                // Only branches handle these messages.
                Message::Request { .. }
                | Message::Credit(_)
                | Message::Taken(_)
                | Message::Collect { .. } => {}
            },
            // Clients have no disk writes or credit timers, and branches receive no calls. A
            // refused connection is handled by the retry timers.
            (Bank::Damaged, _)
            | (Bank::Client { .. }, Input::WriteFailed { .. } | Input::Timer(Timer::PayAgain(_)))
            | (Bank::Branch(_), Input::Call { .. } | Input::Timer(_))
            | (_, Input::Refused { .. }) => {}
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Bank::Damaged => disk::DAMAGED_STATUS,
            _ => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Bank::Branch(branch) => branch.view(view),
            Bank::Client { clerk, auditor } => {
                view.field("transfers", clerk.waiting());
                view.field("audits", auditor.waiting());
            }
            Bank::Damaged => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Bank>) -> Option<String> {
        disk::missing_server(reach, Role::Server)
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}
