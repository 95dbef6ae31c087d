//! The coordinator's view of its workers: registrations, heartbeats and RPC connections.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::Fx;
use super::message::Message;
use super::retry::{Retry, TCP_RTO_MAX};

/// Identifies one process of a worker node. Each restart of the node creates a new process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Process {
    pub(super) node: NodeId,
    /// The worker's resource ID (Flink's ID for a task manager) in the upper 32 bits, and its
    /// incarnation number in the lower 32.
    pub(super) process_id: u64,
}

impl Process {
    /// Returns the incarnation number, which orders a node's processes. Resource IDs cannot do
    /// that, because a crash can lose the disk record that they are derived from.
    fn incarnation(self) -> u64 {
        self.process_id & u64::from(u32::MAX)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Registration {
    last_heartbeat: LocalTime,
    refused_heartbeats: u32,
}

/// The connection to a worker node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Connection {
    /// The ID of the node's newest process. RPCs to earlier processes are treated as refused.
    process_id: u64,
    awaits_heartbeat: bool,
    /// The retransmission timer, which is set while an RPC is unanswered.
    retry: Option<Retry>,
}

/// The registered workers. A dead process stays registered until its heartbeats fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Registry {
    processes: SortedMap<Process, Registration>,
    connections: SortedMap<NodeId, Connection>,
}

impl Registry {
    /// Whether a node has ever registered.
    pub(super) fn knows(&self, node: NodeId) -> bool {
        self.connections.contains_key(&node)
    }

    pub(super) fn newest(&self, node: NodeId) -> Option<Process> {
        self.connections
            .get(&node)
            .map(|connection| Process { node, process_id: connection.process_id })
    }

    /// Whether a newer process has registered on the same node.
    pub(super) fn is_superseded(&self, process: Process) -> bool {
        self.newest(process.node).is_some_and(|newest| newest.incarnation() > process.incarnation())
    }

    /// Returns the registered processes that no newer process has superseded.
    pub(super) fn current(&self) -> impl Iterator<Item = Process> + use<'_> {
        self.processes.keys().copied().filter(|process| !self.is_superseded(*process))
    }

    /// Returns the earlier registration with the same resource ID, which this process replaces.
    pub(super) fn predecessor(&self, process: Process) -> Option<Process> {
        let first = Process { process_id: process.process_id >> 32 << 32, ..process };
        self.processes.range(first..process).next().map(|(earlier, _)| *earlier)
    }

    /// Records a heartbeat, and returns whether the process was not registered before.
    pub(super) fn heartbeat(&mut self, process: Process, now: LocalTime) -> bool {
        let connection = Connection { process_id: process.process_id, ..Connection::default() };
        self.connections.insert(process.node, connection);
        let registration = Registration { last_heartbeat: now, refused_heartbeats: 0 };
        self.processes.insert(process, registration).is_none()
    }

    /// Unregisters a process, and returns whether it was registered.
    pub(super) fn remove(&mut self, process: Process) -> bool {
        if !self.is_superseded(process) {
            let idle = Connection { process_id: process.process_id, ..Connection::default() };
            self.connections.insert(process.node, idle);
        }
        self.processes.remove(&process).is_some()
    }

    /// Sends an RPC. If the connection is backing off after a timeout, the RPC is left for the next
    /// retransmission instead.
    pub(super) fn call(&mut self, node: NodeId, request: Message, fx: &mut Fx<'_>) {
        let Some(connection) = self.connections.get_mut(&node) else { return };
        if !connection.retry.get_or_insert(Retry::sent(fx.now())).has_timed_out() {
            fx.send(node, request);
        }
    }

    /// Resets a connection's backoff, because the node has answered or refused an RPC.
    pub(super) fn answered(&mut self, node: NodeId) {
        self.connections.entry(node).and_modify(|connection| connection.retry = None);
    }

    /// Sends the unanswered `requests` and heartbeat requests again, unless their connection is
    /// backing off.
    pub(super) fn retransmit(
        &mut self,
        mut requests: Vec<(NodeId, Message)>,
        term: u64,
        fx: &mut Fx<'_>,
    ) {
        let awaited = self.connections.iter().filter(|(_, to)| to.awaits_heartbeat);
        requests.extend(awaited.map(|(node, _)| (*node, Message::Here(term))));
        let (now, resend) = (fx.now(), fx.config().resend);
        for (node, connection) in &mut self.connections {
            let mut own = requests.iter().filter(|(to, _)| to == node).peekable();
            if own.peek().is_none() {
                connection.retry = connection.retry.filter(Retry::has_timed_out);
                continue;
            }
            let retry = connection.retry.as_mut();
            if retry.is_none_or(|retry| retry.fires(now, resend, TCP_RTO_MAX)) {
                connection.retry.get_or_insert(Retry::sent(now));
                own.for_each(|(_, request)| fx.send(*node, request.clone()));
            }
        }
    }

    /// Requests a heartbeat from every current process. Returns the superseded processes, whose
    /// requests count as refused.
    pub(super) fn request_heartbeats(&mut self, term: u64, fx: &mut Fx<'_>) -> Vec<Process> {
        let (refusing, current): (Vec<Process>, Vec<Process>) =
            self.processes.keys().partition(|process| self.is_superseded(**process));
        for Process { node, .. } in current {
            self.connections.entry(node).and_modify(|to| to.awaits_heartbeat = true);
            self.call(node, Message::Here(term), fx);
        }
        refusing
    }

    /// Stops waiting for a node's heartbeat. Returns its process if a heartbeat was outstanding.
    pub(super) fn end_heartbeat_wait(&mut self, node: NodeId) -> Option<Process> {
        let connection = self.connections.get_mut(&node)?;
        let process = Process { node, process_id: connection.process_id };
        std::mem::take(&mut connection.awaits_heartbeat).then_some(process)
    }

    /// Counts a refused heartbeat, and returns the number of consecutive refusals.
    pub(super) fn count_refusal(&mut self, process: Process) -> u32 {
        self.processes.get_mut(&process).map_or(0, |registration| {
            registration.refused_heartbeats += 1;
            registration.refused_heartbeats
        })
    }

    /// Returns the process whose last heartbeat is the oldest, and the age of that heartbeat.
    pub(super) fn oldest_heartbeat(&self, now: LocalTime) -> Option<(Process, Span)> {
        let oldest = self.processes.iter().min_by_key(|(_, known)| known.last_heartbeat);
        oldest.map(|(process, known)| (*process, now.since(known.last_heartbeat)))
    }
}
