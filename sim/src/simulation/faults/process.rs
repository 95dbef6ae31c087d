//! The life cycle of a process: crash, exit, restart, pause and resume.

use super::InjectedFault;
use crate::plan::{Fault, ProcessFault, Target};
use crate::protocol::NodeId;
use crate::record::{FaultBand, Health, NodeFault, UnsyncedWrites};
use crate::simulation::causes::Causes;
use crate::simulation::disk::CrashOutcome;
use crate::simulation::engine::Engine;
use crate::simulation::environment::Tag;
use crate::simulation::event::UntypedEvent;

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn crash_all(
        &mut self,
        occurrence: usize,
        target: &Target,
        kind: &'static str,
    ) -> Option<InjectedFault> {
        let hit = self.resolve_up(target, occurrence);
        if let Fault::PowerOff(_) =
            self.plan().faults[self.faults().occurrences[occurrence].fault].fault
        {
            for id in &hit {
                self.lose_sockets(*id);
            }
        }
        for id in &hit {
            self.crash(*id);
        }
        self.hold(occurrence, &hit);
        self.injected_on(kind, hit)
    }

    /// Whether a node's host is powered off, as opposed to only its process being down.
    pub(in crate::simulation) fn is_off(&self, id: NodeId) -> bool {
        let faults = self.faults();
        faults.held.iter().any(|(occurrence, held)| {
            let fault = &self.plan().faults[faults.occurrences[*occurrence].fault].fault;
            matches!(fault, Fault::PowerOff(_)) && held.contains(&id)
        })
    }

    /// Restarts the processes that a fault has kept down.
    pub(super) fn restart_held(&mut self, held: Vec<NodeId>) {
        for id in held {
            self.restart(id);
        }
    }

    pub(super) fn restart_all(
        &mut self,
        occurrence: usize,
        target: &Target,
    ) -> Option<InjectedFault> {
        let mut rng = self.choices(occurrence);
        let found = self.resolve(target, occurrence, &mut rng);
        let hit: Vec<NodeId> = found.into_iter().filter(|id| self.restart(*id)).collect();
        let injected = self.injected_on("restart", hit)?;
        Some(InjectedFault { is_instant: true, ..injected })
    }

    pub(super) fn pause_all(
        &mut self,
        occurrence: usize,
        target: &Target,
    ) -> Option<InjectedFault> {
        let hit = self.resolve_up(target, occurrence);
        let is_freeze = self.process_fault(occurrence) == Some(ProcessFault::Freeze);
        self.hold(occurrence, &hit);
        for id in &hit {
            // A node that is already paused stays paused until the last of its pauses ends.
            if self.node(*id).paused().is_none() {
                self.pause(*id, if is_freeze { NodeFault::Freeze } else { NodeFault::Pause });
            }
            self.update_paused_clock(*id);
        }
        self.injected_on(if is_freeze { "freeze" } else { "pause" }, hit)
    }

    /// Sets whether a paused node's monotonic clock runs. It runs only if all the faults that pause
    /// the node are `freeze` faults.
    fn update_paused_clock(&mut self, id: NodeId) {
        let mut holders = self.faults().held.iter().filter(|(_, held)| held.contains(&id));
        let runs = holders
            .all(|(occurrence, _)| self.process_fault(*occurrence) == Some(ProcessFault::Freeze));
        let now = self.now();
        self.node_mut(id).keep_clock_running(runs, now);
    }

    /// Resumes the nodes of a pause that has ended, unless another pause still holds them.
    pub(super) fn resume_held(&mut self, held: Vec<NodeId>) {
        for node in held {
            if self.faults().held.values().any(|held| held.contains(&node)) {
                self.update_paused_clock(node);
            } else {
                self.resume(node);
            }
        }
    }

    /// Resolves a target, and keeps the nodes that are up.
    pub(super) fn resolve_up(&self, target: &Target, occurrence: usize) -> Vec<NodeId> {
        let found = self.resolve(target, occurrence, &mut self.choices(occurrence));
        found.into_iter().filter(|id| self.node(*id).is_up()).collect()
    }

    pub(super) fn injected_on(
        &self,
        kind: &'static str,
        hit: Vec<NodeId>,
    ) -> Option<InjectedFault> {
        (!hit.is_empty()).then(|| InjectedFault::nodes(kind, self.label(&hit), hit))
    }

    /// Crashes a process, which loses its memory, timers and unsynced writes. Messages that it has
    /// sent stay in flight, and its pending calls end with an unknown outcome.
    pub(in crate::simulation) fn crash(&mut self, id: NodeId) {
        let writes = self.drop_process_state(id);
        let env = self.env_mut();
        env.digest(Tag::Crash, u64::from(id.0), writes.lost, 0);
        env.count("crashes", 1);
        env.trace_fault(id, NodeFault::Crash(writes), "");
        self.report_node_down(id);
    }

    /// Discards a process's memory, timers and unsynced writes. Returns the counts of lost and
    /// surviving writes.
    fn drop_process_state(&mut self, id: NodeId) -> UnsyncedWrites {
        assert!(self.node(id).is_up(), "only a running process can end");
        self.release_node(id);
        let may_keep_writes = self.plan().disk_of(id).may_keep_unsynced();
        let outcome =
            if may_keep_writes { self.crash_outcome(id) } else { CrashOutcome::default() };
        let lost = self.lose_unsynced_writes(id);
        self.end_process(id);
        UnsyncedWrites { lost, kept: outcome.kept, is_torn: outcome.torn }
    }

    /// Discards a process's state, and leaves its disk as it is.
    pub(super) fn end_process(&mut self, id: NodeId) {
        let env = self.env_mut();
        env.node_metrics.on_process_end(env.now, id);
        self.discard_process(id);
    }

    /// Records that a node is down, ends its pending calls and closes its sockets.
    pub(super) fn report_node_down(&mut self, id: NodeId) {
        let status = self.node(id).status();
        let env = self.env_mut();
        env.causes(|causes| causes.on_crash_or_pause(id));
        env.record_status(id, Health::Down, status);
        self.abandon_calls(id);
        self.close_sockets(id);
    }

    /// Ends a process that asked to exit. Unless it is handling SIGTERM, the supervisor may restart
    /// it.
    #[cold]
    pub(in crate::simulation) fn exit(&mut self, id: NodeId, reason: &'static str) {
        if self.faults().stopping.contains_key(&id) {
            self.env_mut().causes(Causes::follow_current_step);
            return self.finish_stop(id, NodeFault::Stop);
        }
        let writes = self.drop_process_state(id);
        let env = self.env_mut();
        env.digest(Tag::Exit, u64::from(id.0), writes.lost, 0);
        env.count("exits", 1);
        *env.faults.exits.entry(id).or_default() += 1;
        env.causes(Causes::follow_current_step);
        env.trace_fault(id, NodeFault::Exit(writes), reason);
        self.report_node_down(id);
        if let (Some(after), false) = (self.plan().supervisor.restart_after, self.env().is_scripted)
        {
            let incarnation = self.node(id).incarnation();
            self.schedule(
                self.now().after(after),
                UntypedEvent::SupervisorRestart(id, incarnation),
            );
        }
    }

    /// Restarts a process that exited, unless a fault has restarted it in the meantime.
    pub(in crate::simulation) fn supervisor_restart(&mut self, id: NodeId, incarnation: u64) {
        let node = self.node(id);
        if !node.is_up() && node.incarnation() == incarnation {
            self.restart(id);
        }
    }

    /// Restarts a process. Returns `false` if it is already up or starting.
    pub(in crate::simulation) fn restart(&mut self, id: NodeId) -> bool {
        let node = self.node(id);
        if node.is_up() || node.is_starting() {
            return false;
        }
        self.release_node(id);
        self.env_mut().count("restarts", 1);
        self.start(id);
        true
    }

    /// Boots a process, after its startup delay if it has one.
    fn start(&mut self, id: NodeId) {
        let Some(delay) = self.node_mut(id).cold_start() else { return self.reboot(id) };
        let env = self.env_mut();
        env.trace_fault(id, NodeFault::ColdStart, &delay.to_string());
        let (at, band) = (env.now.after(delay), env.bands.len());
        let name = env.name(id).to_owned();
        env.bands.push(FaultBand {
            kind: "cold-start".to_owned(),
            label: name.clone(),
            from_ns: env.now.0,
            to_ns: None,
            nodes: vec![name],
        });
        self.node_mut(id).set_starting(Some(band));
        self.schedule(at, UntypedEvent::Started(id));
    }

    /// Boots a process whose startup delay has ended.
    pub(in crate::simulation) fn started(&mut self, id: NodeId) {
        if let Some(band) = self.node_mut(id).set_starting(None) {
            let env = self.env_mut();
            env.bands[band].to_ns = Some(env.now.0);
        }
        self.reboot(id);
    }

    fn reboot(&mut self, id: NodeId) {
        self.faults_mut().killed.remove(&id);
        self.observe_boot(id);
        self.boot(id);
    }

    /// Pauses a process and its monotonic clock.
    pub(super) fn pause(&mut self, id: NodeId, fault: NodeFault) {
        let now = self.now();
        self.node_mut(id).pause(Some(now), now);
        self.unschedule_timers(id);
        let events = self.node_mut(id).cores().map(|cores| cores.suspend(now));
        events.into_iter().flatten().for_each(|event| self.cancel(event));
        let status = self.node(id).status();
        let env = self.env_mut();
        env.digest(Tag::Pause, u64::from(id.0), 0, 0);
        env.count("pauses", 1);
        env.trace_fault(id, fault, "");
        env.causes(|causes| causes.on_crash_or_pause(id));
        if matches!(fault, NodeFault::Freeze) {
            env.signals.push((env.status_changes.len(), id.0));
        }
        env.record_status(id, Health::Paused, status);
    }

    /// Resumes a paused process. It applies the effects whose syncs have completed, then handles
    /// its queued inputs in order. Timers keep their deadlines on the node's monotonic clock.
    pub(in crate::simulation) fn resume(&mut self, id: NodeId) {
        if self.node(id).paused().is_none() {
            return;
        }
        let now = self.now();
        self.node_mut(id).pause(None, now);
        let status = self.node(id).status();
        let env = self.env_mut();
        env.digest(Tag::Resume, u64::from(id.0), 0, 0);
        env.causes(|causes| causes.on_resume(id));
        env.trace_fault(id, NodeFault::Resume, "");
        env.record_status(id, Health::Up, status);
        self.schedule_timers(id);
        self.run_processor(id);
        self.resume_sync(id);
        self.drain_inbox(id);
    }
}
