//! Creates the next schedule: a new one, or a mutation of one in the corpus.

use rehearsal_scenarios::schedule::{Generator, Kind, Rng, Schedule, Site};
use rehearsal_sim::observe::{Cause, Step};

use super::corpus::{Corpus, Parent};
use super::{Candidate, SEEDS, Setup};

/// The percentage of random schedules that consist mainly of [`Generator::late_copies`].
const LATE_COPIES_PERCENT: u64 = 15;

/// Generates a schedule with many faults, which usually continue until `heal`.
pub(crate) fn random_schedule(setup: &Setup, is_beyond_budget: bool, rng: &mut Rng) -> Schedule {
    let budget = (!is_beyond_budget).then_some(setup.budget);
    let mut schedule = Schedule { injections: Vec::new(), budget };
    let heal = setup.space.heal;
    let end = match rng.below(100) {
        // Sometimes stop the faults early, because some protocols do all their work at startup.
        0..5 => rng.log_uniform(setup.space.latency * 16, heal),
        5..15 => rng.log_uniform(heal / 6, heal),
        // Usually continue until `heal`, because snapshots and retries occur only after a while.
        _ => heal,
    };
    let mut generator = Generator { space: &setup.space, rng, schedule: &mut schedule };
    // That pattern has three faults.
    let is_late = setup.space.max_faults >= 3 && generator.rng.percent(LATE_COPIES_PERCENT);
    if is_late && generator.late_copies().is_some() {
        for _ in 0..generator.rng.below(3) {
            generator.pattern(0, end);
        }
    } else {
        generator.fill(0, end);
    }
    schedule
}

/// The ways to vary a run, given a step that reached a rare state.
#[derive(Clone, Copy)]
enum Operator {
    Crash,
    RestartBefore,
    Branch,
    Redeliver,
    Continue,
    /// Injects a fault whenever a node sends, receives or emits the same kind of message or event
    /// as in the step, and changes the seed.
    RepeatWithNewSeed,
    /// Keeps the settings and most faults, adds a pattern and changes the seed.
    NewSeed,
}

const OPERATORS: [(Operator, u64); 7] = [
    (Operator::Crash, 20),
    (Operator::RestartBefore, 8),
    (Operator::Branch, 30),
    (Operator::Redeliver, 12),
    (Operator::Continue, 25),
    (Operator::RepeatWithNewSeed, 20),
    (Operator::NewSeed, 12),
];

pub(super) fn next(corpus: &mut Corpus, beyond_percent: u64, rng: &mut Rng) -> Option<Candidate> {
    let ((parent, step), operator) = match rng.percent(35).then(|| corpus.crash_point()).flatten() {
        Some((point, true)) => (point, Operator::RestartBefore),
        Some((point, false)) => (point, Operator::Crash),
        None => (corpus.select(rng)?, rng.weighted(OPERATORS.into_iter())?),
    };
    let Candidate { setup, mut seed, mut schedule } = parent.candidate.clone();
    if matches!(operator, Operator::RepeatWithNewSeed | Operator::NewSeed) {
        seed = rng.below(SEEDS);
    }
    // Remove the budget only rarely: that enables the faults that it skipped, so the run may no
    // longer reach the selected state.
    if rng.percent(beyond_percent / 10) {
        schedule.budget = None;
    }
    let generator = Generator { space: &setup.space, rng, schedule: &mut schedule };
    let mut mutation = Mutation { generator, parent: &parent, step: &step };
    match operator {
        Operator::Crash => mutation.crash(),
        Operator::RestartBefore => mutation.restart_before(),
        Operator::Branch => mutation.branch(),
        Operator::Redeliver => mutation.redeliver(),
        Operator::Continue => mutation.continue_differently(),
        Operator::RepeatWithNewSeed => mutation.repeat_at_step(),
        Operator::NewSeed => mutation.add_pattern(),
    }
    Some(Candidate { setup, seed, schedule })
}

/// Edits the schedule of a run around one of its steps.
struct Mutation<'a> {
    generator: Generator<'a>,
    parent: &'a Parent,
    step: &'a Step,
}

impl Mutation<'_> {
    fn site(&self) -> Site {
        let mut site = Site::new(self.step.at.0, self.step.node);
        site.sent = self.step.sent;
        if let Cause::Message(from, _) = self.step.cause {
            site.peer = Some(from);
        }
        site
    }

    /// Chooses the time by which the faults after the step must end: usually `heal`, sometimes
    /// earlier.
    fn horizon(&mut self) -> u64 {
        let (now, heal) = (self.step.at.0, self.generator.space.heal);
        if self.generator.rng.percent(75) {
            return heal;
        }
        now + self.generator.rng.log_uniform(heal / 12, heal / 2).min(heal - now)
    }

    /// Usually removes the faults that start after the step. Each fault that is active at the step
    /// is made to end right after it, or by `horizon`.
    ///
    /// Ending a fault right after the step restarts a node, or delivers delayed messages, while the
    /// cluster is in the selected state.
    fn cut(&mut self, horizon: u64) {
        let now = self.step.at.0;
        let Generator { schedule, rng, space } = &mut self.generator;
        if rng.percent(70) {
            schedule.injections.retain(|fault| fault.start <= now);
        }
        let end_percent = 35 * rng.below(3);
        for fault in schedule.injections.iter_mut().filter(|fault| fault.is_active(now)) {
            fault.end = match rng.below(4) {
                _ if rng.percent(end_percent) => now + 1,
                0 => now + rng.log_uniform(space.latency, horizon - now),
                _ => fault.end.min(horizon),
            };
        }
    }

    /// Crashes the step's node right after the step. It restarts either almost at once, or late
    /// enough for other nodes to take over.
    fn crash(&mut self) {
        let horizon = self.horizon();
        self.cut(horizon);
        let kinds = &self.generator.space.kinds;
        let kinds: Vec<_> = [Kind::Crash, Kind::CrashOfMany]
            .into_iter()
            .filter(|kind| kinds.contains(kind))
            .collect();
        if let Some(kind) = self.generator.rng.pick(&kinds) {
            let length = if self.generator.rng.percent(60) {
                self.generator.length(*kind, self.generator.space.latency * 4)
            } else {
                horizon - self.step.at.0
            };
            self.generator.inject(*kind, &self.site(), length);
        }
        self.generator.pattern(self.step.at.0 + 1, horizon);
    }

    /// Restarts the step's node while the step's message is in flight. The node then handles that
    /// message without the state that it had only in memory.
    fn restart_before(&mut self) {
        let (sent, now) = (self.step.sent_at.0, self.step.at.0);
        if now < sent + 4 || !self.generator.space.kinds.contains(&Kind::Crash) {
            return self.crash();
        }
        let horizon = self.horizon();
        self.cut(horizon);
        // The crash starts 1 ns after its site.
        self.generator.inject(Kind::Crash, &Site::new(now - 3, self.step.node), 1);
    }

    /// Keeps the run up to the step, and injects faults there and soon after.
    fn branch(&mut self) {
        let (now, horizon) = (self.step.at.0, self.horizon());
        self.cut(horizon);
        for _ in 0..1 + self.generator.rng.below(3) {
            let mut site = self.site();
            site.at += self.generator.offset();
            self.inject(site, horizon);
        }
        for _ in 0..self.generator.rng.below(4) {
            self.generator.pattern(now + 1, horizon);
        }
    }

    /// Keeps the run up to the step, and follows it with new patterns.
    fn continue_differently(&mut self) {
        let horizon = self.horizon();
        self.cut(horizon);
        self.generator.fill(self.step.at.0 + 1, horizon);
    }

    /// Delivers old messages to the node just before or after the step.
    fn redeliver(&mut self) {
        let (now, node) = (self.step.at.0, self.step.node);
        let horizon = self.horizon();
        if self.generator.rng.percent(50) {
            self.cut(horizon);
        }
        let Generator { rng, space, .. } = &mut self.generator;
        let arrival = match rng.below(4) {
            0 => now.saturating_sub(1),
            1 => now + rng.log_uniform(1_000, space.latency * 2),
            _ => now + 1,
        };
        let deliveries = self.parent.deliveries.iter();
        let older: Vec<_> =
            deliveries.filter(|one| one.link.1 == node && one.at < arrival).collect();
        let count = rng.log_uniform(1, 12);
        for _ in 0..count {
            let Some(old) = self.generator.rng.pick(&older) else { return self.branch() };
            self.generator.redeliver(old.link, [old.sent_at, old.at, arrival]);
        }
    }

    /// Adds a triggered fault for one kind of message or event that the step receives, sends or
    /// emits.
    fn repeat_at_step(&mut self) {
        let end = self.horizon().max(self.generator.schedule.end()).min(self.generator.space.heal);
        self.generator.after_steps_like(self.step, end);
    }

    /// Adds a pattern, after thinning out a schedule that has grown large.
    fn add_pattern(&mut self) {
        let end = self.generator.schedule.end().max(self.step.at.0).min(self.generator.space.heal);
        let Generator { schedule, rng, .. } = &mut self.generator;
        let percent = if schedule.injections.len() > 24 { 30 } else { 0 };
        schedule.injections.retain(|_| !rng.percent(percent));
        self.generator.pattern(0, end);
    }

    /// Adds a fault at a site, or at the same time on its peer or another node.
    fn inject(&mut self, mut site: Site, horizon: u64) -> Option<()> {
        if self.generator.rng.percent(30) {
            let peer = site.peer.filter(|_| self.generator.rng.percent(50));
            let own = site.node;
            site = Site::new(site.at, peer.or_else(|| self.generator.node())?);
            site.peer = Some(own);
        }
        let kind = self.generator.timed_kind()?;
        let length = self.generator.length(kind, horizon.saturating_sub(site.at));
        self.generator.inject(kind, &site, length)
    }
}
