//! The HDFS client, used by the workload and by tasks: reads, write pipelines and NameNode failover.

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::{Block, PACKETS, Packet, Request, Response};
use crate::hadoop::config::millis;
use crate::hadoop::{Event, Fx, Hadoop, Message, Timer, plot_transfer};

/// `dfs.client.max.block.acquire.failures`: how often a reader asks for new locations.
const MAX_ACQUIRE_FAILURES: u32 = 3;

#[derive(Debug)]
enum State {
    Requesting,
    Backoff,
    /// The remaining replicas; the first is being read.
    Reading(Block, Vec<NodeId>),
    /// The block including the packet in flight, and the pipeline.
    Writing(Block, Vec<NodeId>),
}

/// The read or write of one block.
#[derive(Debug)]
struct Operation {
    id: u64,
    caller: u64,
    state: State,
    /// The latest NameNode request, and its destination.
    request: Request,
    namenode: NodeId,
    retries: u32,
    acquire_failures: u32,
    failed_nodes: Vec<NodeId>,
    /// The acknowledged part of the block being written.
    written: Option<Block>,
    /// For an append, the file and the bytes that follow this block.
    rest: Option<(u64, u64)>,
}

#[derive(Debug)]
pub(crate) struct Client {
    /// The first is presumed active.
    namenodes: Vec<NodeId>,
    operations: SortedMap<u64, Operation>,
    started: u64,
}

/// The outcome of an operation, if it has ended.
type Ended = Option<Outcome<()>>;

impl Client {
    pub(crate) fn new(namenodes: Vec<NodeId>) -> Client {
        Client { namenodes, operations: SortedMap::new(), started: 0 }
    }

    pub(crate) fn read(&mut self, caller: u64, locate: Request, fx: &mut Fx<'_>) {
        self.start(caller, locate, None, fx);
    }

    pub(crate) fn append(&mut self, caller: u64, file: u64, total: u64, fx: &mut Fx<'_>) {
        let bytes = u32::try_from(total).unwrap_or(u32::MAX).min(fx.config().block_size);
        let rest = (file, total - u64::from(bytes));
        self.start(caller, Request::AddBlock { file, bytes }, Some(rest), fx);
    }

    pub(crate) fn cancel(&mut self, caller: u64) {
        self.operations.retain(|_, operation| operation.caller != caller);
    }

    fn start(&mut self, caller: u64, request: Request, rest: Option<(u64, u64)>, fx: &mut Fx<'_>) {
        self.started += 1;
        let mut operation = Operation {
            id: [fx.me().0.into(), fx.incarnation(), self.started].into_iter().fold(0, mix),
            caller,
            state: State::Requesting,
            request,
            namenode: self.namenodes[0],
            retries: 0,
            acquire_failures: 0,
            failed_nodes: Vec::new(),
            written: None,
            rest,
        };
        if let Request::LocateFile(file) = operation.request {
            fx.note(Event::ReadStarted { op: operation.id, file });
        }
        operation.send_request(fx);
        self.operations.insert(operation.id, operation);
    }

    /// Returns the caller and the outcome when a read or append ends.
    pub(crate) fn step(
        &mut self,
        input: &Input<Hadoop>,
        fx: &mut Fx<'_>,
    ) -> Option<(u64, Outcome<()>)> {
        use Message::{BlockData, PacketAck, Streaming};
        let (id, peer, message) = match *input {
            Input::Message { from, ref body } => match *body {
                Message::Response { op, .. }
                | BlockData { op, .. }
                | PacketAck { op, .. }
                | Streaming(op) => (op, Some(from), Some(body)),
                _ => return None,
            },
            Input::Refused { to, quote, .. } => (quote, Some(to), None),
            Input::Timer(Timer::Operation(op)) => (op, None, None),
            Input::Timer(Timer::RenewLease(op)) => {
                let block = self.operations.get(&op)?.written?;
                self.namenodes.iter().for_each(|to| fx.send(*to, Message::RenewLease(block.id)));
                schedule_renewal(op, fx);
                return None;
            }
            _ => return None,
        };
        let operation =
            self.operations.get_mut(&id).filter(|op| peer.is_none() || peer == op.peer())?;
        let outcome = match message {
            None => operation.peer_failed(&mut self.namenodes, fx),
            Some(Message::Response { response: Response::Standby, .. }) => {
                operation.peer_failed(&mut self.namenodes, fx)
            }
            Some(message) => operation.receive(message, fx),
        }?;
        fx.disarm(Timer::Operation(id));
        fx.disarm(Timer::RenewLease(id));
        let Operation { caller, rest, .. } = self.operations.remove(&id)?;
        match (outcome, rest) {
            (Outcome::Ok(()), Some((file, bytes @ 1..))) => {
                self.append(caller, file, bytes, fx);
                None
            }
            // A failed append may have written part of its data.
            (Outcome::Failed, Some(_)) => Some((caller, Outcome::Unknown)),
            (outcome, _) => Some((caller, outcome)),
        }
    }
}

fn schedule_renewal(op: u64, fx: &mut Fx<'_>) {
    fx.arm(Timer::RenewLease(op), Span(fx.config().lease_soft_limit().0 / 2));
}

impl Operation {
    /// The node whose response is awaited.
    fn peer(&self) -> Option<NodeId> {
        match &self.state {
            State::Requesting => Some(self.namenode),
            State::Backoff => None,
            State::Reading(_, nodes) | State::Writing(_, nodes) => nodes.first().copied(),
        }
    }

    fn send_request(&mut self, fx: &mut Fx<'_>) -> Ended {
        self.state = State::Requesting;
        fx.send(self.namenode, Message::Request { op: self.id, request: self.request.clone() });
        fx.arm(Timer::Operation(self.id), millis(fx.config().socket_timeout_ms));
        None
    }

    /// The first retry is immediate.
    fn retry(&mut self, fx: &mut Fx<'_>) -> Ended {
        let factor = if self.retries == 0 { 0 } else { (1 << self.retries.min(5)).min(30) };
        let half = Span(millis(fx.config().backoff_ms).0 * factor / 2);
        fx.arm(Timer::Operation(self.id), half..half * 3);
        (self.state, self.retries) = (State::Backoff, self.retries + 1);
        (self.retries > fx.config().max_retries).then_some(Outcome::Failed)
    }

    /// Handles a timeout or a refusal.
    fn peer_failed(&mut self, namenodes: &mut [NodeId], fx: &mut Fx<'_>) -> Ended {
        match &self.state {
            State::Requesting => {
                namenodes.rotate_left(usize::from(namenodes[0] == self.namenode));
                self.retry(fx)
            }
            State::Backoff => {
                self.namenode = namenodes[0];
                self.send_request(fx)
            }
            State::Reading(block, nodes) => self.read_next(*block, nodes.clone(), fx),
            State::Writing(_, pipeline) => self.recover_pipeline(pipeline[0], fx),
        }
    }

    fn receive(&mut self, message: &Message, fx: &mut Fx<'_>) -> Ended {
        match (&self.state, message) {
            (_, Message::Response { response, .. }) => match response {
                Response::Located { epoch, block, nodes } => {
                    let last = block.map(|block| block.id);
                    fx.note(Event::BlockLocated { op: self.id, epoch: *epoch, last });
                    block.map_or(Some(Outcome::Ok(())), |block| self.read(block, nodes.clone(), fx))
                }
                Response::Pipeline(block, pipeline) => {
                    let packets = match self.written {
                        Some(written) if written.stamp >= block.stamp => return None,
                        Some(written) => written.packets,
                        None => {
                            schedule_renewal(self.id, fx);
                            0
                        }
                    };
                    self.write(Block { packets, ..*block }, pipeline.clone(), fx)
                }
                Response::Completed => {
                    fx.count("blocks_written", 1);
                    Some(Outcome::Ok(()))
                }
                Response::Standby | Response::RetryLater => self.retry(fx),
                Response::Denied => Some(Outcome::Failed),
            },
            (State::Reading(..), Message::Streaming(_)) => {
                fx.arm(Timer::Operation(self.id), millis(fx.config().socket_timeout_ms));
                None
            }
            (State::Writing(_, pipeline), Message::Streaming(_)) => {
                fx.arm(Timer::Operation(self.id), fx.config().pipeline_timeout(pipeline.len()));
                None
            }
            (State::Reading(block, nodes), Message::BlockData { replica, .. }) => {
                let Some(replica) = replica.filter(|replica| replica.id == block.id) else {
                    return self.read_next(*block, nodes.clone(), fx);
                };
                fx.note(Event::BlockRead { block: *block, replica });
                fx.count("blocks_read", 1);
                plot_transfer("reads", block.size(), fx);
                Some(Outcome::Ok(()))
            }
            (State::Writing(sent, pipeline), Message::PacketAck { block, failed, .. })
                if sent == block =>
            {
                if let Some(node) = failed {
                    return self.recover_pipeline(*node, fx);
                }
                fx.note(Event::PacketAcknowledged { block: *block, pipeline: pipeline.clone() });
                plot_transfer("writes", (block.bytes / PACKETS).into(), fx);
                self.write(*block, pipeline.clone(), fx)
            }
            _ => None,
        }
    }

    fn read(&mut self, block: Block, nodes: Vec<NodeId>, fx: &mut Fx<'_>) -> Ended {
        let Some(node) = nodes.first() else {
            self.acquire_failures += 1;
            let gives_up = self.acquire_failures > MAX_ACQUIRE_FAILURES;
            return if gives_up { Some(Outcome::Failed) } else { self.retry(fx) };
        };
        fx.send(*node, Message::ReadBlock { op: self.id, block });
        fx.arm(Timer::Operation(self.id), millis(fx.config().socket_timeout_ms));
        self.state = State::Reading(block, nodes);
        None
    }

    fn read_next(&mut self, block: Block, mut nodes: Vec<NodeId>, fx: &mut Fx<'_>) -> Ended {
        fx.count("read_retries", 1);
        nodes.remove(0);
        self.read(block, nodes, fx)
    }

    /// Sends the packet after `written`, or completes the block.
    fn write(&mut self, written: Block, pipeline: Vec<NodeId>, fx: &mut Fx<'_>) -> Ended {
        self.written = Some(written);
        if written.packets == PACKETS {
            self.request = Request::Complete(written);
            return self.send_request(fx);
        }
        let block = Block { packets: written.packets + 1, ..written };
        let packet = Packet { op: self.id, block, downstream: pipeline[1..].to_vec() };
        fx.send(pipeline[0], Message::Packet(packet));
        fx.arm(Timer::Operation(self.id), fx.config().pipeline_timeout(pipeline.len()));
        self.state = State::Writing(block, pipeline);
        None
    }

    fn recover_pipeline(&mut self, failed: NodeId, fx: &mut Fx<'_>) -> Ended {
        self.failed_nodes.push(failed);
        self.request =
            Request::UpdatePipeline { block: self.written?, failed: self.failed_nodes.clone() };
        self.send_request(fx)
    }
}
