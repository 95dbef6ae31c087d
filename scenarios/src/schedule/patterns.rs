//! Combines faults into schedules.
//!
//! A pattern is one kind of fault that is applied throughout a period, repeatedly or on a trigger.
//! A schedule has a few patterns instead of mixing all kinds of fault, because a deep bug usually
//! needs the same fault several times and little else (Groce et al. 2012, "Swarm testing").

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::observe::{Cause, Step};
use rehearsal_sim::plan::{Change, LinkSelector, Occurrence, Scope, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::time::Span;

use super::{Action, Generator, Injection, Kind, Site, Space, mixture, network};

/// A schedule that lasts until `heal` gets up to this many more patterns than a short one.
const EXTRA_PATTERNS: u64 = 12;

impl Generator<'_> {
    /// Adds patterns between two times: more of them, the longer the period.
    pub fn fill(&mut self, from: u64, to: u64) {
        // Many bugs need one of the following kinds together with another fault, so each is added
        // with an independent probability.
        let is_unlimited = self.schedule.budget.is_none();
        let common = [
            (Kind::Loss, 40),
            (Kind::Jitter, 40),
            (Kind::PermanentCrash, 20),
            (Kind::CrashOfMany, if is_unlimited { 50 } else { 0 }),
        ];
        for (kind, percent) in common {
            if self.space.kinds.contains(&kind) && self.rng.percent(percent) {
                self.pattern_of(kind, from, to);
            }
        }
        let has_churn = self.rng.percent(40) && self.churn(from, to).is_some();
        let extra = to.saturating_sub(from) / (self.space.heal / EXTRA_PATTERNS).max(1);
        let count = if has_churn { self.rng.below(4) } else { 2 + self.rng.below(5) };
        for _ in 0..count + self.rng.below(extra) {
            self.pattern(from, to);
        }
    }

    /// Adds a triggered fault that crashes or cuts off each node soon after it takes a role such as
    /// leader, so that its successor inherits unfinished work.
    fn churn(&mut self, from: u64, to: u64) -> Option<()> {
        let rank = self.rank()?;
        let deposes = |(kind, _): &(Kind, u64)| {
            matches!(kind, Kind::Crash | Kind::Partition | Kind::OneWay | Kind::Clog | Kind::Drop)
        };
        let kind = self.rng.weighted(Kind::weighted(&self.space.kinds).filter(deposes))?;
        self.on(kind, Occurrence::Rank { rank: rank.to_owned(), on: Vec::new() }, from, to)?;
        let latency = self.space.latency;
        let delay = self.rng.log_uniform(latency / 2, latency * 12);
        if let Action::Triggered { nth, times, after, .. } =
            &mut self.schedule.injections.last_mut()?.action
        {
            (*nth, *times, *after) =
                (1, self.space.max_times, if self.rng.percent(30) { 0 } else { delay });
        }
        Some(())
    }

    /// Delays copies of the messages to one node, then cuts that node off or restarts it while the
    /// copies arrive. It then acts on old messages after the others have moved on.
    pub fn late_copies(&mut self) -> Option<()> {
        let Space { heal, latency, ref kinds, .. } = *self.space;
        let faults = [(Kind::Partition, 6), (Kind::OneWay, 1), (Kind::Crash, 2)];
        let kind =
            self.rng.weighted(faults.into_iter().filter(|(kind, _)| kinds.contains(kind)))?;
        let node = self.permitted_node(kind).filter(|_| kinds.contains(&Kind::Jitter))?;
        let (start, window) = (self.rng.below(heal / 3), self.rng.log_uniform(heal / 16, heal / 4));
        let mut site = Site::new(start + window, node);
        if self.space.has_leader() && self.may_hit_any(kind) && self.rng.percent(70) {
            site.target = Target::Leader;
        }
        let longest = self.rng.log_uniform((heal - site.at) / 3, heal - site.at);
        let usual =
            Distribution::Uniform { from: Span(latency / 2), to: Span(latency * 3 / 2 + 1) };
        let late = Distribution::Uniform { from: Span(window), to: Span(longest.max(window)) };
        let duplicate =
            kinds.contains(&Kind::Duplicate).then_some(Change::Duplicate(Probability::ALWAYS));
        for change in duplicate.into_iter().chain([Change::Latency(mixture(usual, late, 6))]) {
            let ends = LinkSelector::Directed { from: Vec::new(), to: vec![site.target.clone()] };
            let action = Action::Period(network(change, Scope { ends, messages: Vec::new() }));
            self.schedule.injections.push(Injection { start, end: site.at, action, signal: None });
        }
        let length = if kind == Kind::Crash { self.length(kind, window) } else { heal - site.at };
        self.inject(kind, &site, length)
    }

    /// Chooses one of the roles that nodes report at run time, usually `leader`.
    fn rank(&mut self) -> Option<&'static str> {
        if self.space.has_leader() && self.rng.percent(70) {
            Some("leader")
        } else {
            self.rng.pick(self.space.entry.ranks).copied()
        }
    }

    /// Adds one kind of fault between two times: throughout, repeatedly or on a trigger.
    pub fn pattern(&mut self, from: u64, to: u64) -> Option<()> {
        let kind = self.rng.weighted(Kind::weighted(&self.space.kinds))?;
        self.pattern_of(kind, from, to)
    }

    fn pattern_of(&mut self, kind: Kind, from: u64, to: u64) -> Option<()> {
        let span = to.checked_sub(from).filter(|span| *span > 0)?;
        let may_trigger = self.space.max_times > 0;
        match kind {
            _ if kind.is_background() => {
                let start = if self.rng.percent(70) { from } else { from + self.rng.below(span) };
                let node = self.node()?;
                self.inject(kind, &Site::new(start, node), to - start)
            }
            // Crash the server near the end of the period, so that the remaining servers must
            // recover from the earlier faults without it.
            Kind::PermanentCrash => {
                let site = Site::new(
                    to.saturating_sub(self.rng.log_uniform(self.space.latency, span) + 2),
                    self.permitted_node(kind)?,
                );
                self.inject(kind, &site, 0)
            }
            Kind::CrashAfterSend | Kind::CrashDuringSync => self.on_any(kind, from, to),
            _ if may_trigger && self.rng.percent(35) => self.on_any(kind, from, to),
            _ => self.repeat(kind, from, to),
        }
    }

    /// Chooses a permitted kind of fault that needs no trigger, and so can be injected at a fixed
    /// time.
    pub fn timed_kind(&mut self) -> Option<Kind> {
        let weight = |(kind, weight): (Kind, u64)| match kind {
            Kind::CrashAfterSend | Kind::CrashDuringSync => (kind, 0),
            _ if kind.is_background() => (kind, weight / 4),
            _ => (kind, weight),
        };
        self.rng.weighted(Kind::weighted(&self.space.kinds).map(weight))
    }

    /// Chooses a fault's duration, normally at most `longest`. Crashes are often very short,
    /// because many bugs need a restart before any peer notices the crash.
    pub fn length(&mut self, kind: Kind, longest: u64) -> u64 {
        let latency = self.space.latency;
        let is_crash = !kind.is_network() && !matches!(kind, Kind::Pause | Kind::DiskStall);
        match self.rng.below(10) {
            0..4 if is_crash => self.rng.log_uniform(latency / 16, latency),
            0..6 if is_crash => self.rng.log_uniform(latency, longest),
            0..2 => self.rng.log_uniform(latency, longest),
            _ => self.rng.log_uniform(longest / 10, longest),
        }
    }

    fn repeat(&mut self, kind: Kind, from: u64, to: u64) -> Option<()> {
        let count = match kind {
            Kind::RollingRestart => 1,
            _ => self.rng.log_uniform(1, 16),
        };
        let gap = (to - from) / count;
        let typical = self.length(kind, (gap * 2).min(to - from));
        let first = self.permitted_node(kind)?;
        let (is_same_node, on_leader) = (self.rng.percent(25), self.rng.percent(45));
        let on_leader = on_leader && self.space.has_leader() && self.may_hit_any(kind);
        for index in 0..count {
            let at = from + index * gap + self.rng.below(gap);
            let node = if is_same_node { first } else { self.permitted_node(kind)? };
            let mut site = Site::new(at, node);
            if on_leader {
                site.target = Target::Leader;
            }
            let length = (typical / 2 + self.rng.below(typical)).min(to - at);
            self.inject(kind, &site, length);
        }
        Some(())
    }

    fn permitted_node(&mut self, kind: Kind) -> Option<NodeId> {
        let space = self.space;
        (0..4).filter_map(|_| self.node()).find(|node| space.permits(kind, *node))
    }

    /// Whether every node may get this kind of fault, so that a dynamic target cannot select an
    /// exempt node.
    fn may_hit_any(&self, kind: Kind) -> bool {
        self.space.all().all(|node| self.space.permits(kind, node))
    }

    /// Adds a fault with a random trigger: a node sends or receives a kind of message, emits a kind
    /// of event, takes a role or starts a disk sync.
    fn on_any(&mut self, kind: Kind, from: u64, to: u64) -> Option<()> {
        let entry = &self.space.entry;
        let (message, nodes) = (self.rng.index(entry.messages.len()), Vec::new);
        let sent = message.map(|kind| Occurrence::Sent { kind, from: nodes(), to: nodes() });
        let rank = self.rank();
        let choices = [
            // Crashes do not use the send trigger, because `Kind::CrashAfterSend` covers that case
            // and is enabled separately.
            (sent.clone().filter(|_| !matches!(kind, Kind::Crash | Kind::CrashOfMany)), 2),
            (message.map(|kind| Occurrence::Delivered { kind, from: nodes(), to: nodes() }), 3),
            (
                self.rng
                    .index(entry.events.len())
                    .map(|kind| Occurrence::Noted { kind, on: nodes() }),
                2,
            ),
            (rank.map(|rank| Occurrence::Rank { rank: rank.to_owned(), on: nodes() }), 3),
        ];
        let possible = choices.iter().filter_map(|(on, weight)| Some((on.as_ref()?, *weight)));
        let on = match kind {
            Kind::CrashAfterSend => sent?,
            Kind::CrashDuringSync => Occurrence::SyncBegins { on: nodes() },
            _ => self.rng.weighted(possible)?.clone(),
        };
        let start =
            if self.rng.percent(40) { from } else { from + self.rng.below((to - from) / 4 * 3) };
        self.on(kind, on, start, to)
    }

    /// Adds a fault that is triggered by one kind of message or event that `step` receives, sends
    /// or emits.
    pub fn after_steps_like(&mut self, step: &Step, to: u64) -> Option<()> {
        let (entry, nodes) = (&self.space.entry, Vec::new);
        let received = if let Cause::Message(_, kind) = step.cause { Some(kind) } else { None };
        let choices = [
            received.map(|kind| Occurrence::Delivered { kind, from: nodes(), to: nodes() }),
            self.rng.kind(entry.messages.len(), step.sent).map(|kind| Occurrence::Sent {
                kind,
                from: nodes(),
                to: nodes(),
            }),
            self.rng
                .kind(entry.events.len(), step.events)
                .map(|kind| Occurrence::Noted { kind, on: nodes() }),
        ];
        let on = self.rng.weighted(choices.iter().flatten().map(|on| (on, 1)))?;
        let kind = match self.timed_kind()? {
            Kind::Crash | Kind::CrashOfMany if matches!(on, Occurrence::Sent { .. }) => {
                Some(Kind::CrashAfterSend).filter(|kind| self.space.kinds.contains(kind))?
            }
            kind => kind,
        };
        self.on(kind, on.clone(), 0, to)
    }

    /// Adds a fault that is triggered by `on` between `start` and `end`.
    fn on(&mut self, kind: Kind, mut on: Occurrence, start: u64, end: u64) -> Option<()> {
        let space = self.space;
        if !self.may_hit_any(kind) {
            let (Occurrence::Noted { on: nodes, .. }
            | Occurrence::Sent { from: nodes, .. }
            | Occurrence::Delivered { to: nodes, .. }
            | Occurrence::Rank { on: nodes, .. }
            | Occurrence::SyncBegins { on: nodes }) = &mut on;
            *nodes = space.all().filter(|node| space.permits(kind, *node)).collect();
        }
        let mut site = Site::new(start, self.permitted_node(kind)?);
        // Usually target the node that triggered the fault. One time in five, target a fixed random
        // node instead.
        if self.rng.percent(80) || matches!(kind, Kind::CrashAfterSend | Kind::CrashDuringSync) {
            site.target = Target::It;
        }
        let times = u32::try_from(self.rng.log_uniform(1, space.max_times.into())).ok()?;
        let length = self.length(kind, end.saturating_sub(start) / 2);
        let (fault, lasts, signal) = match self.action(kind, &site, length)? {
            _ if space.max_times == 0 || kind == Kind::PermanentCrash => return None,
            (Action::Period(fault), signal) => (fault, Some(length), signal),
            (Action::Once(fault), signal) => (fault, None, signal),
            _ => return self.repeat(kind, start, end.max(start + 1)),
        };
        let is_exact = matches!(kind, Kind::CrashAfterSend | Kind::CrashDuringSync);
        let after = if is_exact { 0 } else { self.offset() };
        let nth = if self.rng.percent(60) {
            1
        } else {
            u32::try_from(self.rng.log_uniform(2, 8)).ok()?
        };
        let action = Action::Triggered { on, nth, times, after, lasts, fault };
        self.schedule.injections.push(Injection { start, end, action, signal });
        Some(())
    }

    /// The delay between a step and its fault: none, or up to a few round trips.
    pub fn offset(&mut self) -> u64 {
        let latency = self.space.latency;
        if self.rng.percent(60) { 0 } else { self.rng.log_uniform(latency / 4, latency * 6) }
    }
}
