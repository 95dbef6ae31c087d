//! A client's calls to the NameNodes, with their retries and failovers.

use rehearsal_sim::protocol::{ConnectionEvent, Input, Message as _, NodeId};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use crate::hadoop::config::millis;
use crate::hadoop::hdfs::ipc::{Caller, Connection, Failure, jitter};
use crate::hadoop::hdfs::{Response, pick_index};
use crate::hadoop::{Fx, Hadoop, Message, Timer};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Error {
    /// The NameNode is unreachable, gone or a standby.
    NotActive,
    Timeout,
    SafeMode,
}

#[derive(Debug)]
struct Call {
    operation: u64,
    message: Message,
    retries: u32,
    failovers: u32,
    /// The proxy's failover count at the last attempt. Concurrent calls fail over only once.
    attempted_at: usize,
    fails_over: bool,
}

#[derive(Debug)]
pub(super) struct Proxy {
    connections: Vec<Connection>,
    failovers: usize,
    calls: SortedMap<u64, Call>,
    /// The calls that have ended, by operation.
    pub(super) responses: Vec<(u64, Response)>,
}

impl Proxy {
    pub(super) fn new(mut namenodes: Vec<NodeId>, fx: &mut Fx<'_>) -> Proxy {
        let shuffled = if fx.config().random_order { namenodes.len() } else { 0 };
        for last in 1..shuffled {
            namenodes.swap(last, pick_index(last + 1, fx));
        }
        let caller = if namenodes.len() > 1 { Caller::FailoverProxy } else { Caller::Client };
        let connections = namenodes.into_iter().map(|peer| Connection::new(peer, caller)).collect();
        Proxy { connections, failovers: 0, calls: SortedMap::new(), responses: Vec::new() }
    }

    pub(super) fn call(&mut self, operation: u64, message: Message, fx: &mut Fx<'_>) {
        let id = message.quote();
        let call = Call {
            operation,
            message,
            retries: 0,
            failovers: 0,
            attempted_at: 0,
            fails_over: false,
        };
        self.calls.insert(id, call);
        self.attempt(id, fx);
    }

    fn attempt(&mut self, id: u64, fx: &mut Fx<'_>) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        self.failovers += usize::from(call.fails_over && call.attempted_at == self.failovers);
        call.attempted_at = self.failovers;
        let current = self.failovers % self.connections.len();
        self.connections[current].call(call.message.clone(), fx);
    }

    pub(super) fn step(&mut self, input: &Input<Hadoop>, fx: &mut Fx<'_>) {
        match *input {
            Input::Message { from, body: Message::Response { op, ref response } } => {
                let is_pending =
                    self.connections.iter_mut().any(|c| c.peer == from && c.answer(op, fx));
                match response {
                    _ if !is_pending => {}
                    Response::Standby => self.retry(op, Error::NotActive, fx),
                    Response::SafeMode => self.retry(op, Error::SafeMode, fx),
                    _ => self.end(op, response.clone()),
                }
            }
            Input::Timer(Timer::Retry(id)) => self.attempt(id, fx),
            Input::Timer(Timer::Ipc(_)) | Input::Refused { .. } => {
                let failure = self.connections.iter_mut().find_map(|c| c.step(input, fx));
                self.fail(failure, fx);
            }
            _ => {}
        }
    }

    pub(super) fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        let connection = self.connections.iter_mut().find(|connection| connection.peer == peer);
        let failure = connection.and_then(|connection| connection.event(event, fx));
        self.fail(failure, fx);
    }

    fn fail(&mut self, failure: Option<Failure>, fx: &mut Fx<'_>) {
        let Failure { calls, is_timeout } = failure.unwrap_or_default();
        for id in calls {
            self.retry(id, if is_timeout { Error::Timeout } else { Error::NotActive }, fx);
        }
    }

    fn retry(&mut self, id: u64, error: Error, fx: &mut Fx<'_>) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        let config = fx.config();
        let sleep = if self.connections.len() == 1 {
            config.retry_policy_sleep(call.retries)
        } else if call.failovers >= config.max_failovers
            || call.retries - call.failovers > config.max_retries
        {
            None
        } else {
            Some(match if error == Error::NotActive { call.failovers } else { call.retries } {
                0 => Span::ZERO,
                n => Span::millis(u64::from(config.backoff_ms) << n.min(16))
                    .min(millis(config.max_backoff_ms)),
            })
        };
        let Some(sleep) = sleep else { return self.end(id, Response::Failed) };
        call.fails_over = error != Error::SafeMode;
        call.failovers += u32::from(call.fails_over);
        call.retries += 1;
        fx.arm(Timer::Retry(id), jitter(sleep));
    }

    fn end(&mut self, id: u64, response: Response) {
        self.responses.extend(self.calls.remove(&id).map(|call| (call.operation, response)));
    }
}
