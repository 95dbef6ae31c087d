//! The operator: an administrator that submits membership changes and leadership transfers. It runs
//! on the first client.
//!
//! ```text
//!   client1  at 5s --ChangeMembers--.                .--ChangeMembers--.            .--> next step
//!   n1       ......................*--AdminRedirect--'                 |            |
//!   n2 (leader) .......................................................*--commit, AdminDone
//! ```
//!
//! The operator runs the steps of the `plan` in order. It retries each until a leader reports
//! completion or the next step is due. Steps are idempotent, because they name the desired state.
//! After a crash, the operator therefore resubmits the last step that was due.

use rehearsal_protocols_common::configuration::Members;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::time::Span;
use rehearsal_sim::view::View;

use super::client::server_after;
use crate::raft::admin_plan::{AdminRequest, Step};
use crate::raft::{Fx, Message, Raft, Role, Timer, probes};

/// The operator's progress through the plan.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Operator {
    /// The index of the current step, which is either scheduled or in progress.
    step: u64,
    /// The presumed leader, which receives the next request.
    leader: NodeId,
    /// Whether a request to `leader` is unanswered.
    awaiting_reply: bool,
}

impl Operator {
    /// Returns an operator if this node is the first client and the plan is not empty.
    pub(super) fn boot<M: Machine>(leader: NodeId, fx: &mut Fx<'_, M>) -> Option<Operator> {
        let is_first = fx.all(Role::Client).next() == Some(fx.me());
        if fx.config().plan.is_empty() || !is_first {
            return None;
        }
        let mut operator = Operator { step: 0, leader, awaiting_reply: false };
        operator.skip_overdue(fx);
        operator.schedule_step(fx);
        Some(operator)
    }

    /// Handles the operator's timer and replies, and ignores any other input.
    pub(super) fn step<M: Machine>(&mut self, input: &Input<Raft<M>>, fx: &mut Fx<'_, M>) {
        match *input {
            Input::Timer(Timer::Plan) => self.on_timer(fx),
            Input::Message { from, body: Message::AdminDone { step } } => {
                self.on_done(from, step, fx);
            }
            Input::Message { from, body: Message::AdminRedirect { step, leader } } => {
                self.on_redirect(from, step, leader, fx);
            }
            _ => {}
        }
    }

    /// Skips to the latest step that is due, abandoning earlier ones.
    fn skip_overdue<M: Machine>(&mut self, fx: &Fx<'_, M>) {
        let due = (0u64..).zip(&fx.config().plan).filter(|(_, step)| step.at.0 <= fx.now().0);
        let latest = due.map(|(number, _)| number).max().unwrap_or(0);
        if latest > self.step {
            (self.step, self.awaiting_reply) = (latest, false);
        }
    }

    /// Sets the timer to fire when the current step is due.
    fn schedule_step<M: Machine>(&self, fx: &mut Fx<'_, M>) {
        if let Some(step) = position(self.step).and_then(|position| fx.config().plan.get(position))
        {
            fx.arm(Timer::Plan, Span(step.at.0.saturating_sub(fx.now().0)));
        }
    }

    /// Submits the current step. If the previous request timed out, tries the next server.
    fn on_timer<M: Machine>(&mut self, fx: &mut Fx<'_, M>) {
        self.skip_overdue(fx);
        let Some(step) = position(self.step).and_then(|position| fx.config().plan.get(position))
        else {
            return;
        };
        let exists = |node: NodeId| fx.all(Role::Server).any(|server| server == node);
        let Some(request) = step.request(exists) else { return self.next_step(fx) };
        if self.awaiting_reply {
            self.leader = server_after(self.leader, fx);
        }
        self.awaiting_reply = true;
        let step = self.step;
        let message = match request {
            AdminRequest::Members(nodes) => {
                Message::ChangeMembers { step, members: Members::of(nodes) }
            }
            AdminRequest::Transfer(to) => Message::TransferLeadership { step, to },
        };
        fx.send(self.leader, message);
        fx.arm(Timer::Plan, fx.config().request_timeout);
    }

    /// Schedules a retry at the suggested leader, or at the next server if none is suggested.
    fn on_redirect<M: Machine>(
        &mut self,
        from: NodeId,
        step: u64,
        leader: Option<NodeId>,
        fx: &mut Fx<'_, M>,
    ) {
        if step != self.step || from != self.leader || !self.awaiting_reply {
            return; // The reply is stale.
        }
        self.awaiting_reply = false;
        self.leader = leader.unwrap_or_else(|| server_after(from, fx));
        fx.arm(Timer::Plan, fx.config().redirect_backoff);
    }

    /// Moves on to the next step if the leader has completed the current one.
    fn on_done<M: Machine>(&mut self, from: NodeId, step: u64, fx: &mut Fx<'_, M>) {
        if step == self.step {
            // Only its target completes a transfer. Any other server has aborted it.
            let target = position(step).and_then(|at| fx.config().plan.get(at)?.transfer);
            if target.is_none_or(|target| target.node() == from) {
                fx.count("plan_steps_finished", 1);
            }
            self.leader = from;
            self.next_step(fx);
        }
    }

    fn next_step<M: Machine>(&mut self, fx: &mut Fx<'_, M>) {
        self.step += 1;
        self.awaiting_reply = false;
        fx.disarm(Timer::Plan);
        self.schedule_step(fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("plan_steps_done", self.step);
    }
}

/// Warns about the steps that were due and did not finish.
pub(super) fn assess(plan: &[Step], run: &mut Assessment) {
    run.scheduled("plan steps", plan.iter().map(|step| step.at));
    let due = plan.iter().filter(|step| step.at < run.elapsed().min(run.duration())).count() as u64;
    let text = match due.saturating_sub(run.metric("plan_steps_finished").unsigned_abs()) {
        0 => return,
        _ if plan.len() == 1 => "the plan's step did not finish".to_owned(),
        unfinished => format!("{unfinished} of {} plan steps did not finish", plan.len()),
    };
    let was_aborted = run.metric(probes::TRANSFER_GIVEN_UP.name) > 0;
    let cause = if was_aborted { " (a leadership transfer timed out)" } else { "" };
    run.warn_as(WarningKind::Fault, &(text + cause));
}

fn position(step: u64) -> Option<usize> {
    usize::try_from(step).ok()
}
