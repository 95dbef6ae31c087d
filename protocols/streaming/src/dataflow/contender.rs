//! High availability: one coordinator leads, and any others stand by.
//!
//! **Problem.** A coordinator that is down starts nothing again, and two that both believe to lead start everything
//! twice. **Idea.** Whoever leads holds a *lease*, which runs out unless it is renewed. A store keeps it, and beside
//! it what the next leader has to know: which checkpoint is the newest. Nobody but the holder may change that.
//!
//! ```text
//!   n4  leads  ----- renews --- renews --x
//!   n5  stands by  . . . . . . . . . . . . . . . . | leads, from the newest checkpoint
//!                                 <--- lease --->
//! ```
//!
//! **What breaks without it.** A leader that was only slow comes back and writes down its own newest checkpoint: the
//! job goes back to one whose transactions the world outside has given up. So each lease has a number, and the store
//! hears only the newest. After Gray & Cheriton, *Leases*, 1989, and the high availability of Flink 2.3, which keeps
//! the lease in `ZooKeeper` or Kubernetes.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::{NodeId, Standing};
use rehearsal_sim::time::{LocalTime, Span};

use super::coordinator::Coordinator;
use super::message::{Done, Message, Put};
use super::options::Options;
use super::worker::one_of;
use super::{Bug, Fx, Kept, Role, Timer};

/// A coordinator that needs a lease to lead.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Contender {
    /// The job, while it leads.
    pub(super) leads: Option<Coordinator>,
    /// Until when, by its own clock.
    until: LocalTime,
    /// Since when it did not lead, or was not there: answers to what it asked before are about a lease that it has
    /// given up, and nobody leads twice with the same.
    since: LocalTime,
}

/// What a leader has to know, and must not forget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Known {
    /// What makes this run's logs other than those of other seeds.
    pub salt: u64,
    /// The newest complete checkpoint, and how many savepoints were behind the job when it was taken.
    pub complete: Option<(u64, usize)>,
    /// How many are behind it now.
    pub savepoints: usize,
}

/// Stored in place of a checkpoint number when the job fails permanently.
pub(super) const JOB_FAILED: u64 = u64::MAX;

/// Stored in place of a checkpoint number when the job finishes.
pub(super) const JOB_FINISHED: u64 = u64::MAX - 1;

/// Fires when a coordinator renews or requests the lease.
const CLAIM: Timer = Timer::Resend;

impl Known {
    pub(super) fn has_ended(&self) -> bool {
        matches!(self.complete, Some((JOB_FAILED | JOB_FINISHED, _)))
    }

    /// A checkpoint is complete.
    pub(super) fn complete(&mut self, checkpoint: u64, savepoints: usize, is_savepoint: bool) {
        if self.has_ended() {
            return;
        }
        self.complete = Some((checkpoint, savepoints));
        self.savepoints = savepoints + usize::from(is_savepoint);
    }
}

impl Contender {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Contender {
        let contender = Contender { leads: None, until: LocalTime(0), since: fx.now() };
        if Options::is_highly_available(fx) {
            contender.claim(fx);
        }
        contender
    }

    /// Asks for the lease, or for a longer one.
    fn claim(&self, fx: &mut Fx<'_>) {
        let (asked, leads) = (fx.now(), self.leads.as_ref().and_then(|leads| leads.lease));
        fx.send(one_of(Role::Store, 0, fx), Message::Put(Put::Lease { asked, leads }));
        fx.arm(CLAIM, Span(fx.config().lease.0 / 3));
    }

    pub(super) fn on_message(&mut self, from: NodeId, body: &Message, fx: &mut Fx<'_>) {
        self.look(fx);
        if let Message::Kept(Done::Lease { asked, epoch, known }) = *body {
            // It counts from when it was asked for: the store counts from later.
            let until = asked + fx.config().lease;
            let leads = self.leads.as_ref().and_then(|leads| leads.lease);
            if asked < self.since || until <= fx.now().max(self.until) || leads > Some(epoch) {
                return; // it took too long, or is an old answer
            }
            self.until = until;
            if leads != Some(epoch) {
                self.step_down(fx);
                let nothing = Known { salt: known.salt, ..Known::default() };
                let known = mutant!(fx, Bug::SuccessorBeginsAnew, known, nothing);
                self.leads = Some(Coordinator::begin(known, epoch - 1, Some(epoch), fx));
                self.claim(fx);
            }
        } else if let Some(leads) = &mut self.leads {
            leads.on_message(from, body, fx);
            // Any request renews a ZooKeeper session, and the client pings only when it is idle.
            if matches!(body, Message::Kept(Done::Newest(_))) {
                self.claim(fx);
            }
        }
    }

    /// Whoever leads looks at the clock before everything he does: when his lease has run out somebody else may have
    /// it.
    fn look(&mut self, fx: &mut Fx<'_>) {
        if self.until <= fx.now() {
            self.step_down(fx);
        }
    }

    fn step_down(&mut self, fx: &mut Fx<'_>) {
        if let Some(mut leads) = self.leads.take() {
            leads.stop(fx);
            self.since = fx.now();
        }
    }

    pub(super) fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        self.look(fx);
        match (timer, &mut self.leads) {
            (CLAIM, _) => self.claim(fx),
            (_, Some(leads)) => leads.on_timer(timer, fx),
            _ => {}
        }
    }

    pub(super) fn on_refused(&mut self, to: NodeId, kind: usize, quote: u64, fx: &mut Fx<'_>) {
        self.look(fx);
        if let Some(leads) = &mut self.leads {
            leads.on_refused(to, kind, quote, fx);
        }
    }

    /// Releases the lease at a shutdown, so that a standby need not wait for it to expire.
    pub(super) fn stop(&mut self, fx: &mut Fx<'_>) {
        if let Some(epoch) = self.leads.as_ref().and_then(|leads| leads.lease) {
            self.step_down(fx);
            fx.send(one_of(Role::Store, 0, fx), Message::Cancel(epoch));
        }
    }

    pub(super) fn standing(&self) -> Standing {
        let standing = self.leads.as_ref().map(Coordinator::standing);
        standing.unwrap_or(Standing { rank: "idle", epoch: 0 })
    }
}

/// Who leads, as the store has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Lease {
    holder: Option<NodeId>,
    /// When it asked last, by its clock.
    asked: LocalTime,
    /// Its number: nobody leads twice with the same.
    epoch: u64,
    /// When it was renewed last; after a restart of the store nobody knows.
    since: Option<LocalTime>,
    known: Known,
    /// Whether the holder has yet to renew it. It may not have received the grant.
    is_unconfirmed: bool,
    /// Whether it has expired or was released.
    is_free: bool,
    /// The latest candidate, the time of its request by its clock, and by the store's.
    candidate: Option<(NodeId, LocalTime, LocalTime)>,
    /// Whether a failed write has left the disk behind.
    pub(super) is_dirty: bool,
}

impl Lease {
    /// What the disk kept.
    pub(super) fn restore(&mut self, record: &Kept) {
        match record {
            Kept::Lease { holder, epoch, known } => {
                (self.holder, self.epoch, self.known) = (Some(*holder), *epoch, *known);
            }
            Kept::Complete { checkpoint, savepoints, is_savepoint } => {
                self.known.complete(*checkpoint, *savepoints, *is_savepoint);
            }
            _ => {}
        }
    }

    /// The same as one record, if there is anything to keep.
    pub(super) fn kept(&self) -> Option<Kept> {
        let (epoch, known) = (self.epoch, self.known);
        self.holder.map(|holder| Kept::Lease { holder, epoch, known })
    }

    /// Handles a coordinator's request.
    pub(super) fn put(&mut self, from: NodeId, what: &Put, fx: &mut Fx<'_>) {
        if std::mem::take(&mut self.is_dirty) {
            self.kept().into_iter().for_each(|record| fx.append(record));
        }
        match *what {
            Put::Lease { asked, leads } => self.claim(from, asked, leads, fx),
            _ => self.write(from, what, fx),
        }
    }

    /// Renews or grants the lease. A restarted holder is a new candidate, and waits like any other.
    fn claim(&mut self, from: NodeId, asked: LocalTime, leads: Option<u64>, fx: &mut Fx<'_>) {
        let is_holder = self.holder == Some(from);
        if is_holder && asked <= self.asked {
            return; // a duplicate, or a delayed request
        }
        if is_holder && leads == Some(self.epoch) && !self.is_free {
            self.is_unconfirmed = false;
            self.extend(from, asked, fx);
        } else if self.holder.is_none() || self.is_free || is_holder && self.is_unconfirmed {
            self.grant(from, asked, fx);
        } else {
            self.candidate = Some((from, asked, fx.now()));
            if self.since.is_none() {
                self.since = Some(fx.now());
                fx.arm(Timer::Beat, fx.config().lease);
            }
        }
    }

    fn grant(&mut self, to: NodeId, asked: LocalTime, fx: &mut Fx<'_>) {
        if self.holder.is_none() {
            self.known.salt = fx.pick(u64::MAX);
        }
        (self.holder, self.epoch) = (Some(to), self.epoch + 1);
        (self.is_unconfirmed, self.is_free, self.candidate) = (true, false, None);
        self.kept().into_iter().for_each(|record| fx.append(record));
        self.extend(to, asked, fx);
    }

    fn extend(&mut self, holder: NodeId, asked: LocalTime, fx: &mut Fx<'_>) {
        (self.since, self.asked) = (Some(fx.now()), asked);
        let (epoch, known) = (self.epoch, self.known);
        fx.send_synced(holder, Message::Kept(Done::Lease { asked, epoch, known }));
        fx.arm(Timer::Beat, fx.config().lease);
    }

    /// The holder of the lease `epoch` has shut down.
    pub(super) fn release(&mut self, epoch: u64, fx: &mut Fx<'_>) {
        if epoch == self.epoch && !self.is_free {
            self.expire(fx);
        }
    }

    /// Passes the lease to a waiting candidate, as a watch in `ZooKeeper` does. Without one, the
    /// workers learn that there is no leader.
    pub(super) fn expire(&mut self, fx: &mut Fx<'_>) {
        match self.candidate.take() {
            Some((to, asked, at)) if fx.now().since(at).0 < fx.config().lease.0 / 2 => {
                self.grant(to, asked, fx);
            }
            _ => {
                self.is_free = true;
                fx.disarm(Timer::Beat);
                for worker in fx.all(Role::Worker) {
                    fx.send(worker, Message::Cancel(Message::EVERYTHING));
                }
            }
        }
    }

    /// A leader has a new checkpoint. One that leads no more is not heard.
    fn write(&mut self, from: NodeId, body: &Put, fx: &mut Fx<'_>) {
        let Put::Newest { epoch, checkpoint, savepoints, is_savepoint } = *body else { return };
        if epoch != self.epoch {
            return;
        }
        // A delayed request must not bring back a checkpoint whose snapshots are discarded.
        if self.known.complete.is_none_or(|(newest, _)| newest < checkpoint) {
            self.known.complete(checkpoint, savepoints, is_savepoint);
            fx.append(Kept::Complete { checkpoint, savepoints, is_savepoint });
        }
        fx.send_synced(from, Message::Kept(Done::Newest(checkpoint)));
    }
}
