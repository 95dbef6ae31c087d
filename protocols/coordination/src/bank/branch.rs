//! A branch: owns a shard of the accounts, and retransmits their outgoing transfers until they are
//! acknowledged.

use rehearsal_protocols_common::retrying_client::{ClientRequestId, DedupStatus, Sessions};
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::branch_of;
use super::{
    ACCOUNTS, BalanceReport, Bug, Event, Fx, INITIAL_BALANCE, Message, Operation, Reply, Timer,
    Transfer,
};

/// A record in a branch's write-ahead log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// An account was debited for an outgoing transfer.
    Debit(Payment),
    /// A transfer was rejected for insufficient funds. Logged so that a retry gets the same
    /// response.
    Refusal {
        /// The client that requested the transfer.
        client: NodeId,
        /// Identifies the request among those of `client`.
        ticket: ClientRequestId,
    },
    /// An account was credited with an incoming transfer.
    Credit(Transfer),
    /// The receiving branch acknowledged an outgoing transfer.
    Settled {
        /// The source account of the transfer.
        from: u64,
    },
}

/// An outgoing transfer in flight, and the client request that started it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Payment {
    wire: Transfer,
    client: NodeId,
    ticket: ClientRequestId,
}

/// The state of a branch, which it rebuilds from its log after a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Branch {
    /// Balances by account.
    balances: SortedMap<u64, u64>,
    /// The number of log records applied. Auditors compare it to detect changes.
    version: u64,
    /// Unacknowledged outgoing transfers, by source account.
    outgoing: SortedMap<u64, Payment>,
    /// The sequence number of each account's last outgoing transfer.
    last_sent: SortedMap<u64, u64>,
    /// The sequence number of the last transfer credited from each source account.
    last_credited: SortedMap<u64, u64>,
    sessions: Sessions<Reply>,
}

impl Branch {
    pub(super) fn boot(records: &[&Record], fx: &mut Fx<'_>) -> Branch {
        let own = (0..ACCOUNTS).filter(|account| branch_of(*account, fx) == fx.me());
        let balances = own.map(|account| (account, INITIAL_BALANCE)).collect();
        let mut branch = Branch { balances, ..Branch::default() };
        for record in records {
            branch.apply(**record);
        }
        fx.count("transfer_resumed", u64::from(!branch.outgoing.is_empty()));
        let open: Vec<u64> = branch.outgoing.keys().copied().collect();
        branch.outgoing.values().for_each(|payment| fx.emit(Event::Resumed(payment.wire)));
        for account in mutant!(fx, Bug::TransferForgotten, open, Vec::new()) {
            branch.send_credit(account, fx);
        }
        branch
    }

    /// Applies a log record, both in normal operation and during recovery.
    fn apply(&mut self, record: Record) {
        self.version += 1;
        match record {
            Record::Debit(payment) => {
                let Transfer { from, number, amount, .. } = payment.wire;
                let balance = self.balances.entry(from).or_default();
                *balance = balance.saturating_sub(amount);
                self.last_sent.insert(from, number);
                self.outgoing.insert(from, payment);
            }
            Record::Refusal { client, ticket } => {
                self.sessions.record(client, ticket, Reply::Refused);
            }
            Record::Credit(Transfer { from, to, number, amount }) => {
                let balance = self.balances.entry(to).or_default();
                *balance = balance.saturating_add(amount);
                self.last_credited.insert(from, number);
            }
            Record::Settled { from } => {
                if let Some(Payment { client, ticket, .. }) = self.outgoing.remove(&from) {
                    self.sessions.record(client, ticket, Reply::Done);
                }
            }
        }
    }

    fn write(&mut self, record: Record, fx: &mut Fx<'_>) {
        self.apply(record);
        fx.append(record);
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: &Message, fx: &mut Fx<'_>) {
        match *body {
            Message::Request { ticket, operation } => self.on_request(from, ticket, operation, fx),
            Message::Credit(transfer) => self.on_credit(from, transfer, fx),
            Message::Taken(transfer) => self.on_credit_ack(transfer, fx),
            Message::Collect { number, round } => {
                let balances = self.balances.iter().map(|(account, own)| (*account, *own));
                let sheet = BalanceReport {
                    version: self.version,
                    is_busy: !self.outgoing.is_empty(),
                    balances: balances.collect(),
                };
                // Report only durable state. Otherwise a crash could undo it, and the same version
                // number could later describe different balances.
                fx.send_synced(from, Message::Collected { number, round, sheet });
            }
            Message::Answer { .. } | Message::Collected { .. } => {} // only clients handle these
        }
    }

    fn on_request(
        &mut self,
        client: NodeId,
        ticket: ClientRequestId,
        operation: Operation,
        fx: &mut Fx<'_>,
    ) {
        let Operation::Transfer { from, to, amount } = operation else { return };
        match self.sessions.lookup(client, ticket) {
            DedupStatus::New => {}
            DedupStatus::Done(reply) => {
                fx.count("retry_known", 1);
                fx.send_synced(client, Message::Answer { number: ticket.number, reply });
                return;
            }
            DedupStatus::Over => return,
        }
        if self.outgoing.contains_key(&from) {
            return; // one transfer per account at a time; the client retries
        }
        if self.balances.get(&from).is_none_or(|own| *own < amount) {
            fx.count("refused", 1);
            self.write(Record::Refusal { client, ticket }, fx);
            let reply = Reply::Refused;
            fx.send_synced(client, Message::Answer { number: ticket.number, reply });
            return;
        }
        fx.count("transfers", 1);
        let number = self.last_sent.get(&from).copied().unwrap_or(0) + 1;
        let transfer = Transfer { from, to, number, amount };
        self.write(Record::Debit(Payment { wire: transfer, client, ticket }), fx);
        fx.emit_synced(Event::Debited(transfer));
        self.send_credit(from, fx);
    }

    /// Sends the credit for the account's unacknowledged transfer, if it has one, and arms the
    /// retransmission timer.
    pub(super) fn send_credit(&mut self, account: u64, fx: &mut Fx<'_>) {
        let Some(Payment { wire: transfer, .. }) = self.outgoing.get(&account).copied() else {
            return;
        };
        let branch = branch_of(transfer.to, fx);
        let credit = Message::Credit(transfer);
        mutant!(
            fx,
            Bug::CreditBeforeDebit,
            fx.send_synced(branch, credit),
            fx.send(branch, credit)
        );
        fx.arm(Timer::PayAgain(account), fx.config().timeout);
    }

    /// Credits a transfer unless it is a duplicate. An account has one transfer in flight at a
    /// time, so its last sequence number is enough to detect duplicates.
    fn on_credit(&mut self, from: NodeId, transfer: Transfer, fx: &mut Fx<'_>) {
        let is_duplicate =
            self.last_credited.get(&transfer.from).is_some_and(|last| transfer.number <= *last);
        if mutant!(fx, Bug::CreditedTwice, is_duplicate, false) {
            fx.count("credit_known", 1);
        } else {
            self.write(Record::Credit(transfer), fx);
            fx.emit_synced(Event::Credited(transfer));
        }
        fx.send_synced(from, Message::Taken(transfer));
    }

    fn on_credit_ack(&mut self, transfer: Transfer, fx: &mut Fx<'_>) {
        let Some(payment) = self.outgoing.get(&transfer.from).copied() else { return };
        if payment.wire.number != transfer.number {
            return; // acknowledges an earlier transfer
        }
        fx.disarm(Timer::PayAgain(transfer.from));
        self.write(Record::Settled { from: transfer.from }, fx);
        fx.emit_synced(Event::Settled(transfer));
        let number = payment.ticket.number;
        fx.send_synced(payment.client, Message::Answer { number, reply: Reply::Done });
    }

    pub(super) fn view(&self, view: &mut View) {
        view.map("balances", self.balances.iter());
        view.field("paying", self.outgoing.len());
        view.field("version", self.version);
    }
}
