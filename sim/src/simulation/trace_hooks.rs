//! The tracing state and hooks that depend on the protocol's types: the causes of timers and queued
//! inputs, and each node's last view.

use std::collections::VecDeque;

use rehearsal_core::sorted::SortedMap;

use super::host::State;
use super::step_recorder::Recorder;
use super::{Simulation, StepCause};
use crate::effects::{BufferedEffect, Effect, SeriesUpdate};
use crate::protocol::{Kinds as _, NodeId};
use crate::record::{Countdown, Detail, RowKind};
use crate::view::{PackedFields, View};
use rehearsal_core::hash::Map;

/// The largest cluster whose timers the replay draws.
const MAX_COUNTDOWN_NODES: usize = 24;

/// The typed state of a traced run. Each `u64` is the ID of a trace row.
pub(super) struct TraceState<P: State> {
    /// For each node and timer, the step that last armed it.
    armed: Vec<Map<P::Timer, Option<u64>>>,
    /// For each node, the rows of the inputs in its inbox.
    inboxes: SortedMap<NodeId, VecDeque<Option<u64>>>,
    /// Each node's view after its latest step.
    shown: Vec<PackedFields>,
    /// A reusable buffer.
    view: View,
    /// If set, steps are summarized instead of traced.
    pub(super) recorder: Option<Recorder>,
}

impl<P: State> TraceState<P> {
    pub(super) fn new(nodes: usize) -> TraceState<P> {
        TraceState {
            armed: (0..nodes).map(|_| Map::default()).collect(),
            inboxes: SortedMap::new(),
            shown: vec![PackedFields::default(); nodes],
            view: View::for_trace(),
            recorder: None,
        }
    }
}

impl<P: State> Simulation<'_, P> {
    /// The row of the input that is being handled, or `None` if the run is not traced.
    pub(super) fn row(&self) -> Option<u64> {
        self.env.tracer.as_ref().and_then(|tracer| tracer.causes.current())
    }

    /// Forgets the timers, inbox and view of a node's previous process when it boots.
    #[cold]
    pub(super) fn trace_boot(&mut self, id: NodeId) {
        let Some(traced) = &mut self.traced else { return };
        traced.armed[id.index()].clear();
        traced.inboxes.remove(&id);
        traced.shown[id.index()].clear();
        self.env.causes(|causes| causes.on_boot(id));
    }

    /// Traces a step after the protocol has returned and before its effects are applied.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_step(&mut self, id: NodeId, step_cause: StepCause) {
        let row = self.row();
        let Some(traced) = &mut self.traced else { return };
        if traced.recorder.is_some() {
            return self.record_step(id, step_cause);
        }
        for recorded in self.buffer.iter().filter(|_| self.env.tracer.is_some()) {
            match recorded {
                BufferedEffect { effect: Effect::Arm { timer, .. }, held: false } => {
                    traced.armed[id.index()].insert(timer.clone(), row);
                }
                BufferedEffect { effect: Effect::Disarm(timer), .. } => {
                    traced.armed[id.index()].swap_remove(timer);
                }
                _ => {}
            }
        }
        self.trace_logs(id);
        // A script prints views only on request.
        if !self.env.is_scripted {
            self.trace_view(id, step_cause);
        }
    }

    /// Traces the lines that the current step has logged.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_logs(&mut self, id: NodeId) {
        for recorded in &self.buffer {
            if let Effect::Tell { of: line, told: SeriesUpdate::Log } = &recorded.effect {
                self.env.trace(RowKind::Note, Some(id), Detail::Plain, line);
            }
        }
    }

    /// Records a node's next timer, after effects that may have changed it.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_countdown(&mut self, id: NodeId) {
        let Some(tracer) = &mut self.env.tracer else { return };
        if self.nodes.len() > MAX_COUNTDOWN_NODES || tracer.countdowns.is_full() {
            return;
        }
        let (node, now) = (&self.nodes[id.index()], self.env.now);
        let timer = node.timers.earliest().map(|(timer, armed)| {
            let remaining = armed.deadline.0.saturating_sub(node.clock(now).0);
            (self.env.metadata.timers[timer.kind()], now.0.saturating_add(remaining))
        });
        tracer.countdowns.add(Countdown { node: id.0, at_ns: now.0, timer });
    }

    /// Traces the fields of a node's view that have changed since its previous step.
    fn trace_view(&mut self, id: NodeId, step_cause: StepCause) {
        let Some(traced) = &mut self.traced else { return };
        let Some(state) = &self.nodes[id.index()].state else { return };
        traced.view.packed_fields().clear();
        self.current_step = Some((id, step_cause));
        state.view(&mut traced.view);
        self.current_step = None;
        let (now, before) = (traced.view.packed_fields(), &mut traced.shown[id.index()]);
        if let Some(checksum) = &mut self.env.checksum {
            checksum.add(now.text());
        } else if now != before {
            self.env.trace_changes(id, now, before);
            std::mem::swap(now, before);
        }
    }

    /// Records the cause of a write, or of a timer that `trace_step` skipped because it waited for
    /// a sync.
    #[cold]
    pub(super) fn trace_effect(&mut self, id: NodeId, effect: &Effect<P>) {
        match effect {
            Effect::Arm { timer, .. } => {
                let row = self.row();
                let traced = self.traced.as_mut().expect("the run is traced");
                traced.armed[id.index()].insert(timer.clone(), row);
            }
            Effect::Append(_) | Effect::Truncate { .. } | Effect::Rewrite(_) => {
                self.env.causes(|causes| causes.on_write(id));
            }
            _ => {}
        }
    }

    /// Attributes a sender's `unreachable_timer` to the drop that was just traced.
    pub(super) fn trace_armed_by_drop(&mut self, id: NodeId, timer: &P::Timer) {
        if let (Some(traced), Some(tracer)) = (&mut self.traced, &self.env.tracer) {
            traced.armed[id.index()].insert(timer.clone(), tracer.causes.latest);
        }
    }

    /// Adds the row of a timer that fires, caused by the step that armed it.
    #[cold]
    #[inline(never)]
    pub(super) fn trace_timer(&mut self, id: NodeId, timer: &P::Timer) {
        let traced = self.traced.as_mut().expect("the run is traced");
        let cause = traced.armed[id.index()].swap_remove(timer).flatten();
        self.env.causes(|causes| causes.set_next_cause(cause));
        self.env.trace_value(RowKind::Timer, id, Detail::Timer, &timer);
    }

    /// Remembers the row of an input that is queued at a paused node.
    #[cold]
    pub(super) fn trace_wait(&mut self, id: NodeId) {
        let row = self.row();
        if let Some(traced) = &mut self.traced {
            traced.inboxes.entry(id).or_default().push_back(row);
        }
    }

    /// Makes the next queued input of a resumed node the cause of the following effects.
    pub(super) fn trace_take(&mut self, id: NodeId) {
        let row = self.pop_inbox_row(id);
        self.env.causes(|causes| causes.set_current(row));
    }

    /// Removes and returns the row of the oldest input in a node's inbox.
    pub(super) fn pop_inbox_row(&mut self, id: NodeId) -> Option<u64> {
        self.traced.as_mut()?.inboxes.get_mut(&id)?.pop_front().flatten()
    }
}
