//! Generates one fault of a given kind, at a given node and time.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{
    Burst, Change, DiskFault, Fault, LinkSelector, ProcessFault, Scope, Target,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::skew::{Drift, Offset};
use rehearsal_sim::time::Span;

use super::{Action, Injection, Kind, Rng, Schedule, Space, fraction, mixture, network};

/// Where and when to inject a fault.
#[derive(Clone, Debug)]
pub struct Site {
    /// The injection time, in nanoseconds.
    pub at: u64,
    /// The node to target. If the fault has a dynamic target such as `leader`, this node only
    /// determines which kinds of fault are permitted.
    pub node: NodeId,
    /// A node that `node` is communicating with, if one is known.
    pub peer: Option<NodeId>,
    /// A bit for each kind of message that the node is sending; 0 if that is unknown.
    pub sent: u64,
    pub(super) target: Target,
}

impl Site {
    /// A node at some time.
    pub fn new(at: u64, node: NodeId) -> Site {
        Site { at, node, peer: None, sent: 0, target: one(node) }
    }

    fn is_dynamic(&self) -> bool {
        !matches!(self.target, Target::Nodes(_))
    }
}

/// Adds random faults to a schedule.
pub struct Generator<'a> {
    /// The permitted faults and targets.
    pub space: &'a Space,
    /// The random number generator.
    pub rng: &'a mut Rng,
    /// The schedule that faults are added to.
    pub schedule: &'a mut Schedule,
}

fn one(node: NodeId) -> Target {
    Target::Nodes(vec![node])
}

impl Generator<'_> {
    /// Adds a fault that lasts `length` nanoseconds. Returns `None` if this kind of fault is not
    /// possible at the site.
    pub fn inject(&mut self, kind: Kind, site: &Site, length: u64) -> Option<()> {
        // The engine applies a fault before any step of the same instant. A network fault needs
        // that order to affect the step's messages. Other faults start 1 ns later, after the step.
        let start = site.at.saturating_add(u64::from(!kind.is_network()));
        let end = start.saturating_add(length);
        let (action, signal) = self.action(kind, site, length)?;
        let Space { latency, kinds, .. } = self.space;
        let is_over_link = matches!(&action, Action::Period(Fault::Weather(_) | Fault::Latency(_)));
        self.schedule.injections.push(Injection { start, end, action, signal });
        let mut add = |start, end, action| {
            self.schedule.injections.push(Injection { start, end, action, signal: None });
        };
        match kind {
            // A process may exit after a failed write, so restart it when the fault ends.
            Kind::WriteError if !site.is_dynamic() => {
                add(end, end, Action::Once(Fault::Restart(site.target.clone())));
            }
            // Nodes read their disks only when they start, so add a crash and restart to expose the
            // damage.
            Kind::Damage if kinds.contains(&Kind::Crash) => {
                let crash = start + length / 2;
                add(crash, crash + latency, Action::Period(Fault::Crash(site.target.clone())));
            }
            Kind::Duplicate if is_over_link && kinds.contains(&Kind::Jitter) => {
                self.delay_copies(length);
            }
            _ => {}
        }
        Some(())
    }

    /// Delays a message that was sent at `sent_at` until `arrival`. If duplicates are permitted,
    /// the message is also duplicated, and each copy arrives either then or at its original time.
    /// Does nothing unless delays are permitted.
    pub fn redeliver(&mut self, (from, to, kind): (NodeId, NodeId, usize), times: [u64; 3]) {
        let [sent_at, delivered_at, arrival] = times;
        let ends = LinkSelector::Directed { from: vec![one(from)], to: vec![one(to)] };
        let may_duplicate = self.space.kinds.contains(&Kind::Duplicate);
        let on_time = may_duplicate.then_some(delivered_at - sent_at);
        if self.space.kinds.contains(&Kind::Delay) {
            let action =
                Action::Delay { scope: Scope { ends, messages: vec![kind] }, window: 1, on_time };
            self.schedule.injections.push(Injection {
                start: sent_at,
                end: arrival,
                action,
                signal: None,
            });
        }
    }

    /// Adds a latency fault on the same links as the duplication fault that was just added, so that
    /// some duplicates arrive much later.
    fn delay_copies(&mut self, length: u64) {
        let mut injection = self.schedule.injections.last().expect("it was just added").clone();
        if let Action::Period(Fault::Weather(weather)) = &injection.action {
            let scope = weather.scope.clone();
            injection.action = Action::Period(network(Change::Latency(self.tail(length)), scope));
            self.schedule.injections.push(injection);
        }
    }

    pub(super) fn action(
        &mut self,
        kind: Kind,
        site: &Site,
        length: u64,
    ) -> Option<(Action, Option<ProcessFault>)> {
        if !self.space.permits(kind, site.node) {
            return None;
        }
        let grace = Span(length);
        let signal = match kind {
            Kind::Kill => Some(ProcessFault::Kill),
            Kind::Stop => Some(ProcessFault::Stop { grace }),
            Kind::Freeze => Some(ProcessFault::Freeze),
            Kind::RollingRestart => {
                Some(ProcessFault::RollingRestart { grace, waits_for_health: true })
            }
            _ => None,
        };
        let action = match kind {
            Kind::Delay => {
                let window = self.rng.log_uniform(self.space.latency, self.space.latency * 8);
                Action::Delay { scope: self.scope(site, false), window, on_time: None }
            }
            _ if kind.is_network() => Action::Period(self.network_fault(kind, site, length)?),
            _ => self.node_fault(kind, site, length)?,
        };
        Some((action, signal))
    }

    fn node_fault(&mut self, kind: Kind, site: &Site, length: u64) -> Option<Action> {
        let Space { entry, latency, heal, .. } = self.space;
        let nodes = site.target.clone();
        let disk = |fault| Fault::Disk { target: site.target.clone(), fault };
        let servers = Target::Nodes(self.space.servers().to_vec());
        let sign = if self.rng.percent(50) { -1 } else { 1 };
        let lost = self.schedule.injections.iter().filter_map(Injection::removes).count();
        Some(Action::Period(match kind {
            Kind::CrashOfMany => Fault::Crash(Target::Nodes(self.many(site.node))),
            Kind::PermanentCrash => {
                // Require a surviving majority and no disk damage, which could permanently disable
                // another server.
                let is_possible = 2 * (lost + 1) < self.space.servers().len()
                    && self.space.has_leader()
                    && !self.schedule.injections.iter().any(Injection::damages_disk);
                return is_possible.then(|| Action::Once(Fault::Crash(one(site.node))));
            }
            Kind::RollingRestart => {
                let (up, down) = (Span::ZERO.into(), Span(length / 16 + 1).into());
                Fault::CrashLoop { nodes: servers, up, down }
            }
            Kind::Pause | Kind::Freeze => Fault::Pause(nodes),
            Kind::Slow => {
                Fault::Slow { nodes, step: Span(self.rng.log_uniform(20_000, 10_000_000)).into() }
            }
            Kind::Wipe | Kind::Damage if lost > 0 => return None,
            Kind::Wipe => disk(DiskFault::Wipe),
            Kind::DiskStall => disk(DiskFault::Stall),
            Kind::DiskSlow => {
                disk(DiskFault::Slow(Span(self.rng.log_uniform(*latency, heal / 8)).into()))
            }
            Kind::WriteError if self.rng.percent(70) => disk(DiskFault::WriteError),
            Kind::WriteError => disk(DiskFault::Full),
            Kind::Damage => match self.rng.below(5) {
                0 => disk(DiskFault::ReadError),
                1 => return Some(Action::Once(disk(DiskFault::MisdirectedWrite))),
                _ => {
                    let records = self.rng.log_uniform(1, 20);
                    return Some(Action::Once(disk(DiskFault::BitRot { records })));
                }
            },
            Kind::Fire => {
                let nodes = if self.rng.percent(15) { servers } else { nodes };
                let timer = self.rng.index(entry.timers.len())?;
                return Some(Action::Once(Fault::Fire { nodes, timer }));
            }
            Kind::ClockDrift => {
                let ppm = i32::try_from(self.rng.log_uniform(1_000, 100_000)).ok()?;
                Fault::ClockDrift { nodes, by: Drift(sign * ppm) }
            }
            Kind::ClockJump if self.rng.percent(25) => Fault::ClockFreeze(nodes),
            Kind::ClockJump => {
                let millis = i64::try_from(self.rng.log_uniform(1, 300_000)).ok()?;
                Fault::ClockOffset { nodes, by: Offset(i64::from(sign) * millis * 1_000_000) }
            }
            _ => Fault::Crash(nodes),
        }))
    }

    fn network_fault(&mut self, kind: Kind, site: &Site, length: u64) -> Option<Fault> {
        let latency = self.space.latency;
        let change = match kind {
            Kind::Partition | Kind::Bridge => {
                return Some(Fault::Partition(self.sides(site, kind == Kind::Bridge)?.into()));
            }
            Kind::Ring => return (self.space.servers().len() > 3).then_some(Fault::Ring),
            Kind::OneWay => {
                let [mut own, mut other] = self.sides(site, true)?;
                let [own, mut other] = [own.pop()?, other.swap_remove(0)];
                if other == Target::Others {
                    other = Target::Nodes(self.space.all().collect());
                }
                let [from, to] = if self.rng.percent(50) { [own, other] } else { [other, own] };
                return Some(Fault::OneWay { from, to });
            }
            Kind::Swizzle => {
                let ends = LinkSelector::At(vec![site.target.clone()]);
                return Some(network(Change::Clog, Scope { ends, messages: Vec::new() }));
            }
            Kind::Clog => return Some(network(Change::Clog, self.scope(site, true))),
            Kind::Drop => {
                return Some(network(Change::Loss(Probability::ALWAYS), self.scope(site, false)));
            }
            Kind::Bandwidth => {
                let rate = self.rng.log_uniform(200, 20_000) * 1_000;
                return Some(network(Change::Bandwidth(rate), Scope::default()));
            }
            Kind::Loss => Change::Loss(fraction(self.rng.log_uniform(4, 60), 100)),
            Kind::Corrupt => Change::Corrupt(fraction(self.rng.log_uniform(1, 20), 100)),
            Kind::Duplicate => Change::Duplicate(fraction(1 + self.rng.below(4), 4)),
            Kind::Burst => Change::Burst(Burst {
                begins: fraction(self.rng.log_uniform(1, 10), 100),
                ends: fraction(self.rng.log_uniform(2, 50), 100),
                loss: fraction(self.rng.log_uniform(30, 100), 100),
            }),
            _ if self.rng.percent(60) => Change::Latency(self.tail(length)),
            _ => {
                let to = Span(self.rng.log_uniform(latency * 4, length / 4).max(1));
                Change::Latency(Distribution::Uniform { from: Span::ZERO, to })
            }
        };
        if self.rng.percent(50) {
            return Some(network(change, Scope::default()));
        }
        let percent = if self.rng.percent(50) { 100 } else { 35 };
        let messages = if self.rng.percent(65) { self.messages(percent) } else { Vec::new() };
        let (own, everyone) = (vec![site.target.clone()], Vec::new());
        let ends = match self.rng.below(6) {
            0 => LinkSelector::Directed { from: own, to: everyone },
            1 => LinkSelector::Directed { from: everyone, to: own },
            _ => LinkSelector::All,
        };
        Some(network(change, Scope { ends, messages }))
    }

    /// A long-tailed latency distribution: most messages get about the median latency, and the
    /// others a much longer one that scales with `length`.
    fn tail(&mut self, length: u64) -> Distribution {
        let latency = self.space.latency;
        let longest = self.rng.log_uniform(latency * 16, length.min(self.space.heal / 2));
        let usual =
            Distribution::Uniform { from: Span(latency / 2), to: Span(latency + latency / 2 + 1) };
        let slow = Distribution::Uniform { from: Span::ZERO, to: Span(longest) };
        mixture(usual, slow, self.rng.log_uniform(2, 8))
    }

    /// Chooses message kinds: exactly one if `percent` is 100, and otherwise each kind with a
    /// probability of `percent` %.
    fn messages(&mut self, percent: u64) -> Vec<usize> {
        let count = self.space.entry.messages.len();
        match percent {
            100 => Vec::from_iter(self.rng.index(count)),
            _ => (0..count).filter(|_| self.rng.percent(percent)).collect(),
        }
    }

    /// Chooses the links and message kinds that a fault affects, usually from or to the site's
    /// node. A clog has no notation for "any node", so with `is_clog` all nodes are listed
    /// explicitly.
    fn scope(&mut self, site: &Site, is_clog: bool) -> Scope {
        let own = vec![site.target.clone()];
        let everyone = Vec::from_iter(is_clog.then(|| Target::Nodes(self.space.all().collect())));
        let is_sending = site.sent != 0 && self.rng.percent(80);
        let kinds = if is_sending { site.sent } else { u64::MAX };
        let kind =
            self.rng.kind(self.space.entry.messages.len(), kinds).filter(|_| self.rng.percent(60));
        let others = match self.rng.below(10) {
            0..3 => self.peer(site).map(|peer| vec![one(peer)]),
            3 | 4 => Some(self.subset(site.node, 60))
                .filter(|some| !some.is_empty())
                .map(|some| vec![Target::Nodes(some)]),
            _ => None,
        };
        let others = others.unwrap_or_else(|| everyone.clone());
        let ends = match self.rng.below(10) {
            _ if is_sending => LinkSelector::Directed { from: own, to: others },
            0..3 if kind.is_some() && is_clog => LinkSelector::At(everyone),
            0..3 if kind.is_some() => LinkSelector::All,
            0..3 if is_clog => LinkSelector::At(own),
            0..7 => LinkSelector::Directed { from: own, to: others },
            _ => LinkSelector::Directed { from: others, to: own },
        };
        Scope { ends, messages: Vec::from_iter(kind.filter(|_| !is_clog || self.space.reorders)) }
    }

    /// Chooses the two sides of a partition. The first contains the site's node. With `is_partial`,
    /// the sides more often omit some nodes, which can then reach both.
    fn sides(&mut self, site: &Site, is_partial: bool) -> Option<[Vec<Target>; 2]> {
        let servers = self.space.servers();
        let is_server = servers.contains(&site.node);
        let mut own = vec![site.node];
        let mut other: Vec<NodeId> = self.space.all().filter(|node| *node != site.node).collect();
        // The dynamic target may resolve to any node, so list all nodes on the other side. A node
        // that is on both sides belongs to the first.
        if site.is_dynamic() {
            other.push(site.node);
        }
        if is_partial && self.rng.percent(60) {
            other = if self.rng.percent(50) {
                Vec::from_iter(self.peer(site))
            } else {
                self.subset(site.node, 60)
            };
        } else if is_server && servers.len() > 1 && self.rng.percent(50) {
            other.retain(|node| servers.contains(node));
        }
        if site.is_dynamic() {
            return (!other.is_empty())
                .then(|| [vec![site.target.clone()], vec![Target::Nodes(other)]]);
        }
        // With a fault budget, move nodes to the first side less often, because the budget would
        // skip most partitions that have several nodes on both sides.
        let percent = if self.schedule.budget.is_none() { 70 } else { 40 };
        if other.len() > 1 && self.rng.percent(percent) {
            own.extend(other.extract_if(1.., |_| self.rng.percent(30)));
        }
        (!other.is_empty()).then(|| [own, other].map(|nodes| vec![Target::Nodes(nodes)]))
    }

    /// Chooses the site's peer or a random node. Returns `None` if the choice is the site's own
    /// node.
    fn peer(&mut self, site: &Site) -> Option<NodeId> {
        let known = site.peer.filter(|_| self.rng.percent(50));
        known.or_else(|| self.node()).or(site.peer).filter(|peer| *peer != site.node)
    }

    /// Selects each node other than `except` with a probability of `percent` %.
    fn subset(&mut self, except: NodeId, percent: u64) -> Vec<NodeId> {
        self.space.all().filter(|node| *node != except && self.rng.percent(percent)).collect()
    }

    /// Chooses nodes to crash together: `node` and some or all others of its role, or all nodes
    /// that may crash.
    fn many(&mut self, node: NodeId) -> Vec<NodeId> {
        let (space, choice) = (self.space, self.rng.below(8));
        let has_role = |other: NodeId| space.nodes[other.index()].1 == space.nodes[node.index()].1;
        let is_hit = |other: &NodeId| match choice {
            0 => space.permits(Kind::CrashOfMany, *other),
            1..5 => has_role(*other),
            _ => *other == node || (has_role(*other) && self.rng.percent(60)),
        };
        space.all().filter(is_hit).collect()
    }

    /// Chooses a random node. The role is chosen first, so that a role with one node, such as a
    /// coordinator, is still targeted often.
    pub fn node(&mut self) -> Option<NodeId> {
        let role = if self.rng.percent(55) {
            self.space.roles.first()
        } else {
            self.rng.pick(&self.space.roles)
        };
        self.rng.pick(role?).copied()
    }
}
