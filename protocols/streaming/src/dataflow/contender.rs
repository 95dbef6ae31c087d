//! Several coordinators: one leads, and the others stand by.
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
use super::worker::one_of;
use super::{Bug, Fx, Kept, Role, Timer};

/// A coordinator that is not the only one.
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

impl Known {
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.complete, Some((JOB_FAILED, _)))
    }

    /// A checkpoint is complete.
    pub(super) fn complete(&mut self, checkpoint: u64, savepoints: usize, is_savepoint: bool) {
        if self.has_failed() {
            return;
        }
        self.complete = Some((checkpoint, savepoints));
        self.savepoints = savepoints + usize::from(is_savepoint);
    }
}

impl Contender {
    pub(super) fn boot(fx: &mut Fx<'_>) -> Contender {
        let contender = Contender { leads: None, until: LocalTime(0), since: fx.now() };
        contender.claim(fx);
        contender
    }

    /// Asks for the lease, or for a longer one.
    fn claim(&self, fx: &mut Fx<'_>) {
        let (asked, leads) = (fx.now(), self.leads.as_ref().and_then(|leads| leads.lease));
        fx.send(one_of(Role::Store, 0, fx), Message::Put(Put::Lease { asked, leads }));
        fx.arm(Timer::Beat, Span(fx.config().lease.0 / 3));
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
            }
        } else if let Some(leads) = &mut self.leads {
            leads.on_message(from, body, fx);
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
            (Timer::Beat, _) => self.claim(fx),
            (_, Some(leads)) => leads.on_timer(timer, fx),
            _ => {}
        }
    }

    pub(super) fn on_refused(&mut self, to: NodeId, fx: &mut Fx<'_>) {
        self.look(fx);
        if let Some(leads) = &mut self.leads {
            leads.on_refused(to, fx);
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

    /// Keeps what coordinators ask for.
    pub(super) fn put(&mut self, from: NodeId, what: &Put, fx: &mut Fx<'_>) {
        match *what {
            Put::Lease { asked, leads } => self.claim(from, asked, leads, fx),
            _ => self.write(from, what, fx),
        }
    }

    /// Somebody wants to lead.
    fn claim(&mut self, from: NodeId, asked: LocalTime, leads: Option<u64>, fx: &mut Fx<'_>) {
        let (now, is_holder) = (fx.now(), self.holder == Some(from));
        if is_holder && asked <= self.asked {
            return; // the network doubled it, or held it up
        }
        if !is_holder || leads != Some(self.epoch) {
            // The holder itself may begin anew at once: it says that it leads no more.
            let since = *self.since.get_or_insert(now);
            if self.holder.is_some() && !is_holder && now.since(since) < fx.config().lease {
                return;
            }
            if self.holder.is_none() {
                self.known.salt = fx.pick(u64::MAX);
            }
            (self.holder, self.epoch) = (Some(from), self.epoch + 1);
            self.kept().into_iter().for_each(|record| fx.append(record));
        }
        (self.since, self.asked) = (Some(now), asked);
        let (epoch, known) = (self.epoch, self.known);
        fx.send_synced(from, Message::Kept(Done::Lease { asked, epoch, known }));
    }

    /// A leader has a new checkpoint. One that leads no more is not heard.
    fn write(&mut self, from: NodeId, body: &Put, fx: &mut Fx<'_>) {
        let Put::Newest { epoch, checkpoint, savepoints, is_savepoint } = *body else { return };
        if epoch != self.epoch {
            return;
        }
        if self.known.complete != Some((checkpoint, savepoints)) {
            self.known.complete(checkpoint, savepoints, is_savepoint);
            fx.append(Kept::Complete { checkpoint, savepoints, is_savepoint });
        }
        fx.send_synced(from, Message::Kept(Done::Newest(checkpoint)));
    }
}
