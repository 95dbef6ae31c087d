//! Coordinates reads and writes. In each phase of a request, the coordinator sends one message to a
//! set of replicas and waits until their responses meet a consistency level.

use rehearsal_sim::history::CallId;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::Span;

use super::config::ReadRepair;
use super::consistency::{Level, Tally};
use super::lwt::Transaction;
use super::row::{Cell, Row};
use super::server::plot_repairs;
use super::service::{Kind, Operation, Reply, Table};
use super::{Bug, Event, Fx, Message, Server, Timer};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Read,
    ReadRepair,
    /// A plain write or a Paxos commit. It outlasts the reply, until every replica has the row or a hint.
    Write,
    Prepare,
    Propose,
    Backoff,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Down,
    /// Up, but not needed for the consistency level.
    Spare,
    Waiting,
    /// It responded; to a read, with a row that has this digest.
    Responded(u64),
}

#[derive(Clone, Copy, Debug)]
struct Target {
    replica: NodeId,
    /// The replica itself, or its substitute in a sloppy quorum.
    node: NodeId,
    status: Status,
}

#[derive(Debug)]
pub(super) struct Request {
    client: NodeId,
    call: CallId,
    pub(super) operation: Operation,
    pub(super) phase: Phase,
    targets: Vec<Target>,
    tally: Tally,
    /// The row to write, or the merge of the rows read so far.
    pub(super) row: Row,
    pub(super) reply: Reply,
    /// Whether the update has been sent, so that an error leaves the outcome unknown.
    pub(super) may_take_effect: bool,
    pub(super) transaction: Option<Box<Transaction>>,
}

impl Request {
    fn message(&self, id: u64, replica: NodeId) -> Message {
        let key = self.operation.key;
        match (self.phase, self.transaction.as_deref()) {
            (Phase::Prepare, Some(&Transaction { ballot, .. })) => {
                Message::Prepare { id, key, ballot }
            }
            (Phase::Propose, Some(&Transaction { ballot, proposal: cell, .. })) => {
                Message::Propose { id, key, ballot, cell }
            }
            (Phase::Read, _) => Message::Read { id, replica, key },
            _ => Message::Write { id, replica, key, row: self.row.clone() },
        }
    }

    fn has(&self, status: Status) -> bool {
        self.targets.iter().any(|target| target.status == status)
    }

    pub(super) fn succeed(&self, fx: &mut Fx<'_>) {
        let (call, operation) = (self.call, self.operation);
        if operation.is_read() {
            fx.note(Event::Read { call, key: operation.key, row: self.row.clone() });
        } else if self.reply == Reply::Applied {
            fx.note(Event::Acknowledged { call, key: operation.key, row: self.row.clone() });
        }
        fx.send(self.client, Message::Result { call, outcome: Outcome::Ok(self.reply) });
    }

    pub(super) fn fail(&self, metric: &'static str, fx: &mut Fx<'_>) {
        fx.count(metric, 1);
        fx.sum_of(&metric.into(), "Coordinator errors (requests)", 1);
        let outcome = if self.may_take_effect { Outcome::Unknown } else { Outcome::Failed };
        fx.send(self.client, Message::Result { call: self.call, outcome });
    }
}

impl Server {
    pub(super) fn on_query(
        &mut self,
        client: NodeId,
        call: CallId,
        generation: u64,
        operation: Operation,
        fx: &mut Fx<'_>,
    ) {
        if generation != fx.incarnation() {
            fx.send(client, Message::Ready { generation: fx.incarnation() });
            // A connection reset: the previous process may have executed a copy of this update.
            if !operation.is_read() {
                return fx.send(client, Message::Result { call, outcome: Outcome::Unknown });
            }
        }
        if self.is_duplicate(call) {
            return;
        }
        fx.note(Event::Started { call, operation });
        let request = Box::new(Request {
            client,
            call,
            operation,
            phase: Phase::Read,
            targets: Vec::new(),
            tally: Tally::default(),
            row: Row::Empty,
            reply: Reply::Applied,
            may_take_effect: false,
            transaction: None,
        });
        let (read, write) = (fx.config().read_consistency, fx.config().write_consistency);
        match operation.kind {
            Kind::Cas => self.prepare(request, fx),
            Kind::Get if read == Level::Serial => self.prepare(request, fx),
            Kind::Put | Kind::Delete if write == Level::Serial => self.prepare(request, fx),
            Kind::Get | Kind::Count | Kind::Members | Kind::Remove => {
                self.start_phase(request, Phase::Read, read, fx);
            }
            _ => self.start_phase(request, Phase::Write, write, fx),
        }
    }

    fn is_duplicate(&mut self, call: CallId) -> bool {
        let index = usize::try_from(call.0 / 64).expect("calls fit in memory");
        if index >= self.seen_calls.len() {
            self.seen_calls.resize(index + 1, 0);
        }
        let before = self.seen_calls[index];
        self.seen_calls[index] |= 1 << (call.0 % 64);
        self.seen_calls[index] == before
    }

    /// Starts a phase, or fails the request at once if too many replicas are marked down.
    pub(super) fn start_phase(
        &mut self,
        mut request: Box<Request>,
        phase: Phase,
        level: Level,
        fx: &mut Fx<'_>,
    ) {
        let config = fx.config();
        let is_plain = request.transaction.is_none();
        request.phase = phase;
        request.tally = Tally::new(level, fx.me(), config);
        request.targets = self.targets(&request, level, fx);
        let is_minimal = is_plain
            && (config.random_quorums
                || phase == Phase::Read && config.speculative_retry > Span::ZERO);
        let mut live = request.tally.clone();
        for target in request.targets.iter_mut().filter(|target| target.status != Status::Down) {
            if !live.add(target.replica, config) && is_minimal {
                target.status = Status::Spare;
            }
        }
        if live.missing > 0 && level != Level::Any {
            return request.fail("unavailables", fx);
        }
        if phase == Phase::Write {
            if is_plain {
                request.row = self.mutation(&request, fx);
                request.may_take_effect = true;
            }
            self.hint_targets(&mut request, Status::Down, fx);
        }
        self.send_phase(request, fx);
    }

    /// The replicas of a request, with the preferred ones first.
    fn targets(&mut self, request: &Request, level: Level, fx: &mut Fx<'_>) -> Vec<Target> {
        let (config, me) = (fx.config(), self.membership.position(fx.me()));
        let partition = self.storage.partition(request.operation.key, fx);
        let token = partition.token;
        let mut targets = Vec::with_capacity(partition.replicas.len());
        for &replica in &partition.replicas {
            let status =
                if self.membership.is_up(replica) { Status::Waiting } else { Status::Down };
            targets.push(Target { replica, node: replica, status });
        }
        if config.sloppy_quorum && request.transaction.is_none() {
            self.substitute(&mut targets, token, fx);
        }
        if request.phase == Phase::Read {
            let is_remote =
                |target: &Target| config.datacenter(target.node) != config.datacenter(me);
            targets.retain(|target| !(level.is_local() && is_remote(target)));
            targets.sort_by_key(|target| {
                (target.node != target.replica, is_remote(target), target.node != me)
            });
        }
        if config.random_quorums {
            for last in 1..targets.len() {
                targets.swap(last, usize::try_from(fx.pick(last as u64 + 1)).unwrap_or(last));
            }
        }
        targets
    }

    /// Replaces each replica that is marked down by the next live server of its datacenter.
    fn substitute(&self, targets: &mut [Target], token: u64, fx: &Fx<'_>) {
        for index in 0..targets.len() {
            let Target { replica, status: Status::Down, .. } = targets[index] else { continue };
            let substitute = self.storage.ring.find(token, &mut |node| {
                self.membership.is_up(node)
                    && fx.config().datacenter(node) == fx.config().datacenter(replica)
                    && targets.iter().all(|target| target.node != node)
            });
            if let Some(node) = substitute {
                targets[index] = Target { replica, node, status: Status::Waiting };
            }
        }
    }

    /// The cells that a plain write stores.
    fn mutation(&mut self, request: &Request, fx: &mut Fx<'_>) -> Row {
        let Operation { kind, key, value, .. } = request.operation;
        let timestamp = self.timestamp(fx);
        match key.table() {
            Table::Registers => Row::One(Cell { column: 0, timestamp, value }),
            Table::Counters => {
                let process = fx.incarnation() << 32 | u64::from(fx.me().0);
                let column = mutant!(fx, Bug::CounterSharesOneShard, process, 0);
                let shard = &mut self.storage.partition(key, fx).shard;
                *shard += 1;
                Row::One(Cell { column, timestamp: *shard, value: *shard })
            }
            Table::Sets if kind == Kind::Add => {
                let (column, timestamp) =
                    mutant!(fx, Bug::SetAddsUntagged, (request.call.0, timestamp), (value, 1));
                Row::One(Cell { column, timestamp, value })
            }
            // A removal deletes only the additions that its read observed.
            Table::Sets => request.row.filter_map(&|cell| {
                let timestamp = timestamp.max(cell.timestamp);
                (cell.value == value).then_some(Cell { timestamp, value: 0, ..cell })
            }),
        }
    }

    /// Each phase has a new ID, so late responses to an earlier phase are ignored.
    fn send_phase(&mut self, request: Box<Request>, fx: &mut Fx<'_>) {
        let (id, config) = (self.next_id(), fx.config());
        // A local write that does not wait for the disk needs no message.
        let writes_inline =
            request.phase == Phase::Write && !config.is_batch() && self.membership.is_replica;
        let mut is_applied = false;
        for target in request.targets.iter().filter(|target| target.status == Status::Waiting) {
            if writes_inline && target.replica == fx.me() {
                self.apply(request.operation.key, &request.row, fx);
                is_applied = true;
            } else {
                fx.send(self.membership.address(target.node), request.message(id, target.replica));
            }
        }
        if request.phase == Phase::Read && request.has(Status::Spare) {
            fx.arm(Timer::SpeculativeRetry(id), config.speculative_retry);
        }
        let timeout = match request.phase {
            Phase::Read | Phase::ReadRepair => config.read_request_timeout,
            _ => config.write_request_timeout,
        };
        fx.arm(Timer::RequestTimeout(id), timeout);
        self.requests.insert(id, request);
        if is_applied {
            self.on_response(fx.me(), id, &Message::WriteAck { id }, fx);
        }
    }

    pub(super) fn speculate(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        fx.count("speculative_retries", 1);
        for target in request.targets.iter_mut().filter(|target| target.status == Status::Spare) {
            target.status = Status::Waiting;
            let read = Message::Read { id, replica: target.replica, key: request.operation.key };
            fx.send(self.membership.address(target.node), read);
        }
    }

    pub(super) fn on_response(
        &mut self,
        from: NodeId,
        id: u64,
        response: &Message,
        fx: &mut Fx<'_>,
    ) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        let is_sender =
            |target: &&mut Target| target.node == from && target.status == Status::Waiting;
        let Some(target) = request.targets.iter_mut().find(is_sender) else { return };
        target.status = Status::Responded(0);
        let is_met = request.tally.add(target.replica, fx.config()) && request.tally.missing == 0;
        if let Message::ReadResponse { row, .. } = response {
            target.status = Status::Responded(row.digest());
            request.row.merge(row);
        } else if let Some(transaction) = &mut request.transaction {
            transaction.record(response);
        }
        let is_rejected = matches!(response, Message::Reject { .. });
        let is_over = if request.phase == Phase::Write {
            if is_met {
                request.succeed(fx);
            }
            !request.has(Status::Waiting)
        } else {
            is_met || is_rejected
        };
        if is_over && let Some(request) = self.requests.remove(&id) {
            fx.disarm(Timer::RequestTimeout(id));
            match request.phase {
                Phase::Write => {}
                _ if is_rejected => self.back_off(request, fx),
                _ if request.transaction.is_some() => self.advance_transaction(request, fx),
                _ => {
                    fx.disarm(Timer::SpeculativeRetry(id));
                    self.finish_read(request, fx);
                }
            }
        }
    }

    /// Repairs the stale replicas among those that responded, and then uses the row.
    fn finish_read(&mut self, mut request: Box<Request>, fx: &mut Fx<'_>) {
        self.observe(&request.row, fx);
        if request.phase == Phase::Read && fx.config().read_repair == ReadRepair::Blocking {
            let merged = request.row.digest();
            request.tally = Tally::default();
            for target in &mut request.targets {
                let is_stale =
                    matches!(target.status, Status::Responded(digest) if digest != merged);
                target.status = if is_stale { Status::Waiting } else { Status::Spare };
                request.tally.missing += u32::from(is_stale);
            }
            if request.tally.missing > 0 {
                fx.count("read_repairs", 1);
                plot_repairs("read repair", request.tally.missing.into(), fx);
                request.phase = Phase::ReadRepair;
                return self.send_phase(request, fx);
            }
        }
        if request.operation.kind == Kind::Remove {
            return self.start_phase(request, Phase::Write, fx.config().write_consistency, fx);
        }
        let table = request.operation.key.table();
        request.reply = table.reply(request.row.value(table));
        request.succeed(fx);
    }

    /// A write that times out is not rolled back: hints spread it to the remaining replicas.
    pub(super) fn on_timeout(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(mut request) = self.requests.remove(&id) else { return };
        match request.phase {
            Phase::Backoff => return self.prepare(request, fx),
            Phase::Write => self.hint_targets(&mut request, Status::Waiting, fx),
            _ => {}
        }
        if request.tally.missing > 0 {
            request.fail("timeouts", fx);
        }
    }

    fn hint_targets(&mut self, request: &mut Request, status: Status, fx: &mut Fx<'_>) {
        for target in request.targets.iter().filter(|target| target.status == status) {
            if self.try_hint(target.replica, request.operation.key, &request.row, fx)
                && fx.config().write_consistency == Level::Any
                && request.tally.add(target.replica, fx.config())
            {
                request.succeed(fx);
            }
        }
    }
}
