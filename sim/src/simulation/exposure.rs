//! Decides whether a run's operations put its faults to the test.

use super::engine::Engine;
use super::expectations::Results;
use super::operation_log::Status;
use super::progress::UNANSWERED;
use crate::history::History;
use crate::record::Health;
use crate::service::{Operation as _, Outcome, Sequential as _, Service};
use crate::time::SimTime;

impl<'a> dyn Engine<'a> + '_ {
    /// Whether the run has faults and operations, but no successful operation was in progress at
    /// any time from the start of the first fault to the end of the last.
    pub(super) fn was_idle_under_faults(&self) -> bool {
        let env = self.env();
        let (Some(first), rows @ [_, ..]) = (env.bands.first(), &env.operation_log.rows[..]) else {
            return false;
        };
        let end = if self.has_lasting_fault() { env.now } else { env.last_fault_end };
        let mut exposed = rows.iter().take_while(|row| row.called <= end);
        !exposed.any(|row| row.status == Status::Ok && row.ended.0 >= first.from_ns)
    }

    /// The start of a scripted fault that began after all operations had ended, if it is the first
    /// fault or never ends. A job or a consumer can observe a fault without operations.
    pub(super) fn fault_after_operations(&self, results: &Results) -> Option<SimTime> {
        let env = self.env();
        if self.plan().fault_check().is_generated
            || results.output.is_some()
            || results.assessment.job.is_some()
            || env.operation_log.open().next().is_some()
        {
            return None;
        }
        let last = env.operation_log.rows.iter().map(|row| row.ended).max()?;
        let lasting = env.bands.iter().filter(|band| band.to_ns.is_none());
        let mut starts = env.bands.first().into_iter().chain(lasting).map(|it| SimTime(it.from_ns));
        starts.find(|at| *at > last && env.now.since(*at) >= UNANSWERED)
    }

    pub(super) fn has_lasting_fault(&self) -> bool {
        self.env().bands.iter().any(|band| band.to_ns.is_none())
    }

    /// When a server last restarted, not counting restarts too close to the end for a reply.
    pub(super) fn last_restart(&self) -> Option<SimTime> {
        let env = self.env();
        let clients = &env.compiled.clients;
        let has_servers = clients.contains(&0);
        let (mut is_down, mut last) = (vec![false; clients.len()], None);
        for change in &env.status_changes {
            let (node, at) = (change.node as usize, SimTime(change.at_ns));
            let was_down = std::mem::replace(&mut is_down[node], change.health == Health::Down);
            let is_server = clients[node] == 0 || !has_servers;
            if was_down && !is_down[node] && is_server && env.now.since(at) >= UNANSWERED {
                last = Some(at);
            }
        }
        last
    }
}

/// Whether an object that was written before `restart` was read after it. `None` if no write was
/// acknowledged by then.
pub(super) fn is_read_back<S: Service>(
    history: &History<S::Operation, S::Reply>,
    restart: SimTime,
) -> Option<bool> {
    let initial = S::Model::initial();
    let successes = |is_after: bool| {
        let calls = history.calls.iter().filter(|call| matches!(call.outcome, Outcome::Ok(_)));
        let calls = calls.filter(move |call| (call.ended > Some(restart)) == is_after);
        calls.map(|call| &call.operation)
    };
    let writes = successes(false).filter(|it| S::Model::apply(&initial, it).0 != initial);
    let mut written = std::collections::BTreeSet::new();
    written.extend(writes.map(|write| write.object()));
    let mut reads = successes(true).filter(|operation| !S::Model::is_always_legal(operation));
    (!written.is_empty()).then(|| reads.any(|read| written.contains(&read.object())))
}
