//! Recovery on a worker: fetches snapshots from the store, and creates the deployed tasks from
//! them.
//!
//! Normally, each task restores its own snapshot. After a savepoint the parallelism may differ, so
//! each task fetches all snapshots of its operator and keeps the keys or partitions that it owns.

use std::sync::Arc;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::Span;

use super::graph::{Action, group_of, task_of};
use super::large_state::{Purpose, sizes};
use super::message::{Deployment, Message, Snapshot};
use super::registry::Process;
use super::task::Task;
use super::worker::{Worker, node_for, send_to_coordinators};
use super::{Fx, Role};

/// A deployed task that is waiting for its snapshots to arrive from the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Restore {
    pub(super) deployment: Arc<Deployment>,
    checkpoint: u64,
    /// For a task with declared state, the time since the start of the run when its download began.
    download_start: Option<Span>,
    /// The required snapshots, by the task that took them. Each is `None` until it arrives.
    snapshots: SortedMap<usize, Option<Arc<Snapshot>>>,
}

impl Worker {
    /// Acknowledges a deployment, and sets up its tasks in place of the region's earlier ones.
    pub(super) fn on_deploy(
        &mut self,
        from: NodeId,
        deployment: &Arc<Deployment>,
        fx: &mut Fx<'_>,
    ) {
        fx.send(from, Message::Deploy(deployment.clone()));
        let is_new = self
            .deployments
            .get(&deployment.region)
            .is_none_or(|old| old.attempt < deployment.attempt);
        // Reject a deployment that was meant for an earlier process of this node.
        if deployment.uses(Process { node: fx.me(), process_id: self.session.process_id })
            && is_new
            && self.follow(from, deployment.attempt >> 32, fx)
        {
            self.set_up(deployment, fx);
        }
        if self.hosts(deployment.attempt) {
            self.report_ready(deployment.attempt, fx);
        } else {
            fx.send(from, Message::Lost { attempt: deployment.attempt, by_itself: false });
        }
    }

    /// Replaces the region's tasks with those of a new deployment, and starts fetching their
    /// snapshots.
    fn set_up(&mut self, deployment: &Arc<Deployment>, fx: &mut Fx<'_>) {
        // Each savepoint replaces the job graph, so ignore a deployment for an older graph.
        if self.deployments.values().any(|known| known.savepoints > deployment.savepoints) {
            return;
        }
        self.deployments.retain(|_, known| known.savepoints == deployment.savepoints);
        self.cancel_tasks(|known| known.savepoints < deployment.savepoints, fx);
        self.cancel_tasks(|known| known.region == deployment.region, fx);
        self.deployments.insert(deployment.region, deployment.clone());
        let tasks =
            fx.config().graph(deployment.savepoints).tasks.iter().zip(deployment.workers.iter());
        let local = tasks
            .enumerate()
            .filter(|(_, (task, worker))| task.region == deployment.region && **worker == fx.me());
        let local: Vec<usize> = local.map(|(id, _)| id).collect();
        for id in local {
            match deployment.restore {
                None => self.create_task(id, deployment.clone(), None, fx),
                Some((checkpoint, savepoints)) => {
                    let snapshots = required_snapshots(id, deployment, savepoints, fx);
                    let [old, new] =
                        [savepoints, deployment.savepoints].map(|it| fx.config().graph(it));
                    for &earlier in snapshots.keys() {
                        let bytes = sizes::download((new, id), (old, earlier), fx);
                        let store = node_for(Role::Store, earlier, fx);
                        self.transfers.start((id, Purpose::Restore), store, bytes, fx);
                    }
                    let download_start =
                        self.transfers.is_active(id, Purpose::Restore).then(|| fx.elapsed());
                    let restore = Restore {
                        deployment: deployment.clone(),
                        checkpoint,
                        download_start,
                        snapshots,
                    };
                    self.fetching.insert(id, restore);
                }
            }
        }
        self.fetch(fx);
    }

    /// Requests the snapshots that restoring tasks are still missing, once they have their
    /// declared state.
    pub(super) fn fetch(&self, fx: &mut Fx<'_>) {
        for (id, restore) in &self.fetching {
            let report_duration = |gauge, fx: &mut Fx<'_>| {
                if let Some(start) = restore.download_start {
                    fx.gauge(gauge, ((fx.elapsed() - start).0 / 1_000_000).cast_signed());
                }
            };
            report_duration("restore_ms", fx);
            if self.transfers.is_active(*id, Purpose::Restore) {
                continue;
            }
            report_duration("ended_restore_ms", fx);
            let missing = restore.snapshots.iter().filter(|(_, snapshot)| snapshot.is_none());
            for (task, _) in missing {
                let store = node_for(Role::Store, *task, fx);
                fx.send(store, Message::Get { checkpoint: restore.checkpoint, task: *task });
            }
        }
    }

    /// Handles a snapshot from the store, and creates each task that has all of its snapshots.
    pub(super) fn on_snapshot_fetched(
        &mut self,
        checkpoint: u64,
        task: usize,
        snapshot: &Arc<Snapshot>,
        fx: &mut Fx<'_>,
    ) {
        let mut complete = Vec::new();
        let waiting = self.fetching.iter_mut().filter(|(id, restore)| {
            restore.checkpoint == checkpoint && !self.transfers.is_active(**id, Purpose::Restore)
        });
        for (id, restore) in waiting {
            if let Some(slot) = restore.snapshots.get_mut(&task) {
                *slot = Some(snapshot.clone());
                if restore.snapshots.values().all(Option::is_some) {
                    complete.push(*id);
                }
            }
        }
        for id in &complete {
            let Some(Restore { deployment, snapshots, .. }) = self.fetching.remove(id) else {
                continue;
            };
            let snapshots: Vec<Arc<Snapshot>> = snapshots.into_values().flatten().collect();
            let mut snapshot = initial_snapshot(*id, &deployment, &snapshots, fx);
            // `stale_watermarks` is empty unless the planted bug `LateAfterRestore` is enabled.
            if let Some(watermark) = self.stale_watermarks.remove(id) {
                snapshot.state.set_watermark(watermark);
            }
            let attempt = deployment.attempt;
            self.create_task(*id, deployment, Some(snapshot), fx);
            self.report_ready(attempt, fx);
        }
    }

    fn create_task(
        &mut self,
        id: usize,
        deployment: Arc<Deployment>,
        from: Option<Snapshot>,
        fx: &mut Fx<'_>,
    ) {
        self.tasks.insert(id, Task::new(id, deployment, from, fx));
    }

    /// Reports to the coordinator once all of this worker's tasks of an attempt are restored.
    fn report_ready(&self, attempt: u64, fx: &mut Fx<'_>) {
        if self.fetching.values().all(|restore| restore.deployment.attempt != attempt) {
            send_to_coordinators(&Message::Ready(attempt), fx);
        }
    }
}

/// Returns a map with a `None` entry for each snapshot that a task must fetch: its own or, after a
/// savepoint, those of all previous tasks of its operator.
fn required_snapshots(
    id: usize,
    deployment: &Deployment,
    savepoints: usize,
    fx: &Fx<'_>,
) -> SortedMap<usize, Option<Arc<Snapshot>>> {
    if savepoints == deployment.savepoints {
        return SortedMap::from_iter([(id, None)]);
    }
    let operator = fx.config().graph(deployment.savepoints).tasks[id].operator;
    fx.config().graph(savepoints).tasks_of(operator).map(|task| (task, None)).collect()
}

/// Returns the snapshot from which a task starts. After a savepoint, this merges the operator's
/// snapshots and keeps the keys or partitions that the task owns.
fn initial_snapshot(
    id: usize,
    deployment: &Deployment,
    snapshots: &[Arc<Snapshot>],
    fx: &Fx<'_>,
) -> Snapshot {
    let [first, others @ ..] = snapshots else { unreachable!("every operator has tasks") };
    if deployment.restore.is_some_and(|(_, savepoints)| savepoints == deployment.savepoints) {
        return (**first).clone();
    }
    let mut state = first.state.clone();
    for other in others {
        state.absorb(other.state.clone());
    }
    let graph = fx.config().graph(deployment.savepoints);
    let (plan, vertex) = (&graph.tasks[id], graph.vertex_of(id));
    let is_log = matches!(vertex.action, Action::Source(_));
    let parallelism = vertex.parallelism;
    state.retain(plan.part == 0, |key| {
        if is_log {
            key % parallelism as u64 == plan.part as u64
        } else {
            task_of(group_of(key, vertex.groups), vertex.groups, parallelism) == plan.part
        }
    });
    let outputs = plan.outputs.iter().map(|output| output.channels.len()).sum();
    Snapshot::of(state, plan.inputs.len(), outputs)
}
