//! Object-safe interfaces to a simulation and its nodes, which hide the protocol's types.
//!
//! `Simulation` is compiled for each protocol, so it contains only the hot path. Code that runs
//! rarely is written as methods of `dyn Engine` and compiled once: faults, scripts, the verdict,
//! the accounting checks and the determinism check.

use super::clock::Clocks;
use super::disk::DynDisk;
use super::environment::Environment;
use super::event::UntypedEvent;
use super::host::{Checker, State};
use super::network::MessageId;
use super::processor::Cores;
use super::queue::Handle;
use super::step_recorder::Recorder;
use super::workload::NextOperation;
use super::{Faults, Simulation, StepCause};
use crate::assessment::Assessment;
use crate::distribution::Sampler;
use crate::plan::Plan;
use crate::protocol::{ConnectionEvent, NodeId, NodeStatus, StreamId};
use crate::time::{SimTime, Span};
use crate::view::View;
use std::sync::Arc;

/// The time, description and node of an event, without its payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventSummary {
    pub(super) at: SimTime,
    pub(super) what: &'static str,
    pub(super) node: Option<NodeId>,
}

/// A run of any protocol. [`Simulation`] is the only implementation.
pub(crate) trait Engine<'a> {
    fn plan(&self) -> &'a Plan;
    fn env(&self) -> &Environment;
    fn env_mut(&mut self) -> &mut Environment;
    fn node(&self, id: NodeId) -> &dyn DynNode;
    fn node_mut(&mut self, id: NodeId) -> &mut dyn DynNode;
    fn checker(&self) -> &dyn Checker;
    fn checker_mut(&mut self) -> &mut dyn Checker;
    /// Switches to script mode: messages, timers and syncs wait for commands, and there are no
    /// clock errors or processing delays.
    fn enter_script_mode(&mut self);
    /// Summarizes each step instead of tracing it.
    fn record_steps(&mut self, recorder: Recorder);

    fn schedule(&mut self, at: SimTime, event: UntypedEvent) -> Handle;
    fn cancel(&mut self, handle: Handle);
    /// Runs to the end of the plan, or to the first violation.
    fn run(&mut self);
    /// Dispatches the next event, and returns `false` if there is none. A summary of the event is
    /// stored in `seen` before the dispatch, so that the caller has it even after a panic.
    fn dispatch_next(
        &mut self,
        last: SimTime,
        at_this_instant: &mut u64,
        seen: &mut Option<EventSummary>,
    ) -> bool;
    /// Dispatches the events that are due now in a script, such as a node's messages to itself.
    fn drain_instant(&mut self);

    /// Starts or restarts a node's process.
    fn boot(&mut self, id: NodeId);
    /// Discards a process's memory and timers, and the effects that wait for its disk.
    fn discard_process(&mut self, id: NodeId);
    /// Passes the writes in [`Protocol::page_cache`](crate::protocol::Protocol::page_cache) to the disk.
    fn write_page_cache(&mut self, id: NodeId);
    /// Discards the writes that are not durable, and returns their number.
    fn lose_unsynced_writes(&mut self, id: NodeId) -> u64;
    /// Passes SIGTERM to a node.
    fn terminate(&mut self, id: NodeId);
    /// Ends a client node's pending calls with an unknown outcome.
    fn abandon_calls(&mut self, id: NodeId);
    /// Delivers the inputs that arrived while a node was paused, in order.
    fn drain_inbox(&mut self, id: NodeId);
    /// Schedules all armed timers of a node, using the current speed of its clock.
    fn schedule_timers(&mut self, id: NodeId);
    /// Removes a node's timers from the event queue. They stay armed.
    fn unschedule_timers(&mut self, id: NodeId);
    /// Fires the timer at index `nth` of [`DynNode::timers`]. Used by scripts.
    fn fire_nth(&mut self, id: NodeId, nth: usize);
    /// Fires a node's earliest timer of this kind. Returns `false` if it has none or is paused.
    fn fire_first(&mut self, id: NodeId, kind: usize) -> bool;
    /// Completes the sync in progress on a node's disk.
    fn synced(&mut self, id: NodeId);
    /// Applies the held effects whose writes are durable, and starts the next sync.
    fn resume_sync(&mut self, id: NodeId);
    /// Passes a failed sync to the node as `Input::WriteFailed`, if its process is up.
    fn notify_write_failure(&mut self, id: NodeId, lost: u64);
    /// Gives a node a processor if it has none, and moves its inbox into the processor's queue.
    fn ensure_processor(&mut self, id: NodeId);
    /// Starts queued inputs on the free cores of a node's processor.
    fn run_processor(&mut self, id: NodeId);
    /// Passes `Input::Refused` to the sender of a message.
    fn notify_refusal(&mut self, msg_id: MessageId, correlation_id: u64);
    /// Arms the sender's timer, if it has one, for a message whose receiver is unreachable.
    fn report_unreachable(&mut self, msg_id: MessageId, correlation_id: u64);
    /// Passes a connection event to a node.
    fn connection_event(&mut self, id: NodeId, peer: NodeId, event: ConnectionEvent);
    fn stream_event(&mut self, id: NodeId, peer: NodeId, stream: StreamId, event: ConnectionEvent);
    /// Invokes a workload operation on a client node.
    fn call(&mut self, client: NodeId, user: Option<u32>, next_operation: NextOperation);

    /// Moves a held message into the event queue, to arrive at the given time.
    fn schedule_held_arrival(&mut self, at: SimTime, number: u32, msg_id: MessageId, sent: SimTime);
    /// Discards the body of a held message, and returns its correlation ID.
    fn discard_held_message(&mut self, number: u32) -> u64;
    /// Delivers a held message immediately.
    fn deliver_held_message(&mut self, number: u32);
    /// The [correlation ID](crate::protocol::Message::quote) of a held message.
    fn held_correlation_id(&self, number: u32) -> u64;
    /// Cancels the arrival of a message, and returns its correlation ID.
    fn cancel_arrival(&mut self, handle: Handle) -> u64;

    /// The messages that wait for a script command, with their numbers, in send order.
    fn parked(&self) -> Vec<(u32, MessageId)>;
    /// The `Debug` text of a parked message.
    fn format_parked(&self, number: u32) -> String;
    /// Removes a parked message, and returns its ID, send time and correlation ID.
    fn unpark(&mut self, number: u32) -> (MessageId, SimTime, u64);
    fn deliver_parked(&mut self, number: u32);
    fn duplicate_parked(&mut self, number: u32);

    /// After a panic, discards the step's effects and returns its node and input. Returns `None` if
    /// the panic did not come from the protocol.
    fn take_panic_context(&mut self) -> Option<(NodeId, StepCause)>;
    /// Describes the quorum that the protocol lacks, counting the nodes in `without` as down.
    fn missing_quorum(&self, without: &[NodeId]) -> Option<String>;
    /// Lets the protocol add metrics and warnings to the verdict.
    fn assess(&mut self, run: &mut Assessment);
    /// The message arrivals in the event queue, with each message's ID and send time.
    fn scheduled_arrivals(&self) -> Vec<(Handle, MessageId, SimTime)>;
    /// Drops the nodes and the queue, and returns the state from which the record is built.
    fn into_env(self: Box<Self>) -> Environment;
}

/// A node of any protocol. [`Node`](super::Node) is the only implementation.
pub(crate) trait DynNode {
    fn is_up(&self) -> bool;
    /// Whether the process is in its startup delay.
    fn is_starting(&self) -> bool;
    /// The number of the node's processes that have ended so far.
    fn incarnation(&self) -> u64;
    fn status(&self) -> NodeStatus;
    /// Whether the process is running and the protocol reports that it has recovered.
    fn is_healthy(&self) -> bool;
    /// The start of the current pause, if the node is paused.
    fn paused(&self) -> Option<SimTime>;
    /// Pauses the node, or resumes it if `since` is `None`.
    fn pause(&mut self, since: Option<SimTime>, now: SimTime);
    /// Sets whether the monotonic clock of a paused node runs from now on.
    fn keep_clock_running(&mut self, runs: bool, now: SimTime);
    /// Why a new input would be queued, or `None` if it would be handled immediately.
    fn wait_reason(&self) -> Option<crate::record::Wait>;
    /// Simulated time minus the time for which the node's monotonic clock was paused.
    fn running_time(&self, now: SimTime) -> SimTime;
    /// The node's clocks, for a fault to modify. Creates them on first use.
    fn clocks(&mut self) -> &mut Clocks;
    fn disk(&self) -> &dyn DynDisk;
    fn disk_mut(&mut self) -> &mut dyn DynDisk;
    /// The state that the protocol displays for this node, or `None` while it is down.
    fn view(&self) -> Option<View>;
    /// The kind and `Debug` text of each armed timer, sorted by timer.
    fn timers(&self) -> Vec<(usize, String)>;
    /// Samples the process's startup delay. `None` means that it starts immediately.
    fn cold_start(&mut self) -> Option<Span>;
    /// Sets the index of the `FaultBand` for a startup in progress, or clears it. Returns the
    /// previous index.
    fn set_starting(&mut self, band: Option<usize>) -> Option<usize>;
    /// Overrides the processing time until the given fault occurrence ends.
    fn slow_down(&mut self, occurrence: usize, sampler: Arc<Sampler>);
    fn speed_up(&mut self, occurrence: usize);
    /// The cores of the node's processor, if it has one.
    fn cores(&mut self) -> Option<&mut Cores>;
    /// Asserts the accounting identities of the disk and the processor at the end of a run.
    /// Returns the processor's busy time.
    fn close(&mut self, name: &str, now: SimTime) -> Span;
}

impl<'a, P: State> Simulation<'a, P> {
    /// Returns this simulation as a trait object, to call the code that is compiled once.
    #[inline]
    pub(super) fn engine(&mut self) -> &mut (dyn Engine<'a> + '_) {
        self
    }
}

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn now(&self) -> SimTime {
        self.env().now
    }

    pub(super) fn faults(&self) -> &Faults {
        &self.env().faults
    }

    pub(super) fn faults_mut(&mut self) -> &mut Faults {
        &mut self.env_mut().faults
    }

    /// How long an operation may be pending before it counts as stalled.
    pub(super) fn longest_wait(&self) -> Span {
        let wait = self.checker().longest_wait();
        let backoff = self.plan().settings().connections.max_retransmit_timeout;
        if self.env().transport.is_some() { Span(wait.0.saturating_add(backoff.0)) } else { wait }
    }

    /// Applies the plan's disk capacities.
    pub(super) fn limit_disks(&mut self) {
        for id in self.all() {
            if let Some(records) = self.plan().disk_of(id).capacity {
                self.node_mut(id).disk_mut().faults_mut().limit(records);
            }
        }
    }

    /// Cancels the event, if there is one.
    pub(super) fn unschedule(&mut self, scheduled: Option<Handle>) {
        if let Some(handle) = scheduled {
            self.cancel(handle);
        }
    }
}
