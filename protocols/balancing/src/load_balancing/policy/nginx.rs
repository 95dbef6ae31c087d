//! nginx's smooth weighted round robin, and `least_conn`, which uses it to break ties.
//!
//! Each server has a score, which nginx calls `current_weight`. A pick works as follows:
//!
//! ```text
//!   for each eligible server:  score += weight
//!   winner = the server with the highest score, or the first one on a tie
//!   winner.score -= sum of the eligible servers' weights
//! ```
//!
//! Weights 5, 1 and 1 give the sequence `aabacaa`, instead of five consecutive picks of `a`. A
//! failure reduces a server's effective weight by weight / `max_fails`, and each later pick
//! restores one unit. `least_conn` runs the same algorithm among the servers with the fewest
//! connections per unit of weight.
//!
//! nginx scans all servers for each pick, as `NginxByLoop` in `tests/linear.rs` does. Read that
//! version first. This file makes the same picks faster: servers that compete with each other form
//! a [`Group`], and those of equal weight are kept sorted by score. Their scores grow at the same
//! rate, so a pick examines only one server per distinct weight.
//!
//! Source: nginx 1.22, `ngx_http_upstream_round_robin.c` and
//! `ngx_http_upstream_least_conn_module.c`. Tested against recordings of 1.22.1.

use rehearsal_sim::sorted::SortedMap;

use super::pool::Pool;
use super::sorted_deque::SortedDeque;
use super::{Pick, PickContext};

/// The state of an nginx `upstream`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Nginx {
    /// Whether the policy is `least_conn`.
    by_load: bool,
    servers: Vec<Server>,
    /// The eligible servers. `least_conn` groups them by weighted load and picks from the first
    /// group. Round robin has a single group.
    groups: SortedMap<u64, Group>,
    /// The servers whose effective weight is below their configured weight.
    recovering: Vec<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    /// Determines the server's score, which is `weight * picks - deficit`. `picks` is the number of
    /// picks in the server's group, or 0 outside a group. Incrementing `picks` raises all scores in
    /// the group at once.
    deficit: i64,
    /// The effective weight.
    weight: i64,
    /// The key of the server's group, or `None` while the server is unusable or full.
    group: Option<u64>,
}

/// Servers that compete in the same picks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Group {
    picks: i64,
    /// The sum of the servers' effective weights.
    total_weight: i64,
    /// For each weight, the servers' deficits and indices, highest score first. No list is empty.
    classes: SortedMap<i64, SortedDeque<(i64, u32)>>,
}

impl Group {
    /// Picks the server with the highest score, and subtracts the total weight from that score.
    /// Returns the server's new deficit and its index.
    fn pick(&mut self) -> Option<(i64, u32)> {
        self.picks += 1;
        let best = |(weight, class): (&i64, &SortedDeque<(i64, u32)>)| {
            let (deficit, backend) = *class.first()?;
            Some((deficit - weight * self.picks, backend, *weight))
        };
        let (.., backend, weight) = self.classes.iter().filter_map(best).min()?;
        let class = self.classes.get_mut(&weight)?;
        let (deficit, _) = *class.first()?;
        class.remove(&(deficit, backend));
        class.insert((deficit + self.total_weight, backend));
        Some((deficit + self.total_weight, backend))
    }

    /// The group's server, if it has exactly one.
    fn sole_server(&self) -> Option<u32> {
        let (_, class) = self.classes.first_key_value()?;
        let is_alone = self.classes.len() == 1 && class.len() == 1;
        class.first().filter(|_| is_alone).map(|(_, backend)| *backend)
    }
}

impl Nginx {
    pub(super) fn new(pool: &Pool, by_load: bool) -> Nginx {
        let server = |member: &super::Member| Server {
            deficit: 0,
            weight: member.share.into(),
            group: None,
        };
        let servers = pool.members().iter().map(server).collect();
        let mut policy =
            Nginx { by_load, servers, groups: SortedMap::new(), recovering: Vec::new() };
        for backend in 0..pool.members().len() {
            policy.standing_changed(pool, backend);
        }
        policy
    }

    /// Whether any server's effective weight is still reduced after a failure.
    pub(super) fn is_recovering(&self) -> bool {
        !self.recovering.is_empty()
    }

    /// The key of the group in which a server belongs, or `None` if it is unusable or full.
    fn group_key(&self, pool: &Pool, backend: usize) -> Option<u64> {
        let member = &pool.members()[backend];
        let can_take = member.is_usable && pool.has_room(backend);
        // Weights are at most 256, so 32 fractional bits keep different ratios distinct.
        let load = || (u64::from(pool.load(backend)) << 32) / u64::from(member.share);
        can_take.then(|| if self.by_load { load() } else { 0 })
    }

    fn enter(&mut self, backend: usize, key: u64) {
        let server = &mut self.servers[backend];
        let group = self.groups.entry(key).or_default();
        server.group = Some(key);
        server.deficit += server.weight * group.picks;
        group.total_weight += server.weight;
        group.classes.entry(server.weight).or_default().insert((server.deficit, backend as u32));
    }

    fn leave(&mut self, backend: usize) {
        let server = &mut self.servers[backend];
        let Some(key) = server.group.take() else { return };
        let group = self.groups.get_mut(&key).expect("the group exists");
        let class = group.classes.get_mut(&server.weight).expect("the weight class exists");
        class.remove(&(server.deficit, backend as u32));
        if class.first().is_none() {
            group.classes.remove(&server.weight);
        }
        server.deficit -= server.weight * group.picks;
        group.total_weight -= server.weight;
        if group.classes.is_empty() {
            self.groups.remove(&key);
        }
    }

    fn set_effective_weight(&mut self, backend: usize, weight: i64) {
        let group = self.servers[backend].group;
        self.leave(backend);
        self.servers[backend].weight = weight;
        if let Some(key) = group {
            self.enter(backend, key);
        }
    }

    /// Restores one unit of weight to each recovering server in the group that was just picked
    /// from.
    fn recover(&mut self, pool: &Pool, key: u64) {
        for backend in std::mem::take(&mut self.recovering) {
            let Server { weight, group, .. } = self.servers[backend as usize];
            let configured = i64::from(pool.members()[backend as usize].share);
            let gains = group == Some(key);
            if gains {
                self.set_effective_weight(backend as usize, weight + 1);
            }
            if weight + i64::from(gains) < configured {
                self.recovering.push(backend);
            }
        }
    }

    fn pick_any(&mut self, pool: &Pool) -> Option<usize> {
        let mut first = self.groups.first_entry()?;
        if let Some(sole_server) = first.get().sole_server().filter(|_| self.by_load) {
            return Some(sole_server as usize);
        }
        let (deficit, backend) = first.get_mut().pick()?;
        let key = *first.key();
        self.servers[backend as usize].deficit = deficit;
        if !self.recovering.is_empty() {
            self.recover(pool, key);
        }
        Some(backend as usize)
    }
}

impl Pick for Nginx {
    fn pick(&mut self, pool: &Pool, ctx: &mut PickContext<'_>) -> Option<usize> {
        // Servers that the request has already tried do not take part in this pick.
        ctx.tried.iter().for_each(|backend| self.leave(*backend as usize));
        let picked = self.pick_any(pool);
        ctx.tried.iter().for_each(|backend| self.standing_changed(pool, *backend as usize));
        picked
    }

    fn standing_changed(&mut self, pool: &Pool, backend: usize) {
        let group = self.group_key(pool, backend);
        if self.servers[backend].group != group {
            self.leave(backend);
            if let Some(key) = group {
                self.enter(backend, key);
            }
        }
    }

    fn load_changed(&mut self, pool: &Pool, backend: usize) {
        self.standing_changed(pool, backend);
    }

    fn failed(&mut self, pool: &Pool, backend: usize, max_fails: u32) {
        let share = u32::from(pool.members()[backend].share);
        let part = share.checked_div(max_fails).unwrap_or(0);
        if part > 0 {
            self.set_effective_weight(
                backend,
                (self.servers[backend].weight - i64::from(part)).max(0),
            );
            if !self.recovering.contains(&(backend as u32)) {
                self.recovering.push(backend as u32);
            }
        }
    }
}
