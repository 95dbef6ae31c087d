//! nginx's smooth weighted round robin, and the `least_conn` that falls back on it.
//!
//! Every server has a score. At each pick all scores grow by their weights, the highest wins (of equals
//! the one that was declared first) and pays the sum of the weights. So `5 1 1` is `aabacaa`, and never
//! five times `a` in a row.
//!
//! A server that failed loses weight, all of it after `max_fails` failures, and gains one back at each
//! pick. `least_conn` plays the same among those alone that have the least requests for their weight.
//!
//! nginx goes through all servers at each pick. Here those that play together stand in a [`Round`], and
//! those of one weight in the order of their scores, which does not change while they grow alike. So a pick
//! looks at one server of each weight, and `tests.rs` holds it to what going through all would pick.
//!
//! Source: nginx 1.22, `ngx_http_upstream_round_robin.c` and `..._least_conn_module.c`; compared with
//! recordings of 1.22.1.

use rehearsal_sim::sorted::SortedMap;

use super::ranking::Ranking;
use super::view::View;
use super::{Ask, Pick};

/// The state of an nginx `upstream`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Nginx {
    /// Whether it has `least_conn`.
    by_load: bool,
    servers: Vec<Server>,
    /// By load where that counts, so that the first round has those with the least.
    rounds: SortedMap<u64, Round>,
    /// Those with less than their whole weight.
    recovering: Vec<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Server {
    /// How far its score lies behind its weight times the turns of its round; in no round, behind zero.
    behind: i64,
    /// The weight that counts now.
    weight: i64,
    /// The round that it plays in; none while it can not take a request.
    round: Option<u64>,
}

/// Servers whose scores grow together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Round {
    turns: i64,
    /// The sum of all weights.
    weights: i64,
    /// By weight: how far each is behind, and its number. None is empty.
    classes: SortedMap<i64, Ranking<(i64, u32)>>,
}

impl Round {
    /// The highest score, of equals the first server. It pays the sum of the weights.
    fn turn(&mut self) -> Option<(i64, u32)> {
        self.turns += 1;
        let best = |(weight, class): (&i64, &Ranking<(i64, u32)>)| {
            let (behind, number) = *class.first()?;
            Some((behind - weight * self.turns, number, *weight))
        };
        let (.., number, weight) = self.classes.iter().filter_map(best).min()?;
        let class = self.classes.get_mut(&weight)?;
        let (behind, _) = *class.first()?;
        class.remove(&(behind, number));
        class.insert((behind + self.weights, number));
        Some((behind + self.weights, number))
    }

    /// The server that plays alone.
    fn only(&self) -> Option<u32> {
        let (_, class) = self.classes.first_key_value()?;
        let is_alone = self.classes.len() == 1 && class.len() == 1;
        class.first().filter(|_| is_alone).map(|(_, number)| *number)
    }
}

impl Nginx {
    pub(super) fn new(view: &View, by_load: bool) -> Nginx {
        let server =
            |member: &super::Member| Server { behind: 0, weight: member.share.into(), round: None };
        let servers = view.members().iter().map(server).collect();
        let mut policy =
            Nginx { by_load, servers, rounds: SortedMap::new(), recovering: Vec::new() };
        for number in 0..view.members().len() {
            policy.standing_changed(view, number);
        }
        policy
    }

    /// Whether a server has less than its whole weight.
    pub(super) fn is_recovering(&self) -> bool {
        !self.recovering.is_empty()
    }

    /// The round where a server belongs.
    fn round(&self, view: &View, number: usize) -> Option<u64> {
        let member = &view.members()[number];
        let can_take = member.is_usable && view.has_room(number);
        // Shares are at most 256, so that fractions that differ differ here, too.
        let load = || (u64::from(view.load(number)) << 32) / u64::from(member.share);
        can_take.then(|| if self.by_load { load() } else { 0 })
    }

    fn enter(&mut self, number: usize, key: u64) {
        let server = &mut self.servers[number];
        let round = self.rounds.entry(key).or_default();
        server.round = Some(key);
        server.behind += server.weight * round.turns;
        round.weights += server.weight;
        round.classes.entry(server.weight).or_default().insert((server.behind, number as u32));
    }

    fn leave(&mut self, number: usize) {
        let server = &mut self.servers[number];
        let Some(key) = server.round.take() else { return };
        let round = self.rounds.get_mut(&key).expect("it plays there");
        let class = round.classes.get_mut(&server.weight).expect("it has this weight");
        class.remove(&(server.behind, number as u32));
        if class.first().is_none() {
            round.classes.remove(&server.weight);
        }
        server.behind -= server.weight * round.turns;
        round.weights -= server.weight;
        if round.classes.is_empty() {
            self.rounds.remove(&key);
        }
    }

    fn weigh(&mut self, number: usize, weight: i64) {
        let round = self.servers[number].round;
        self.leave(number);
        self.servers[number].weight = weight;
        round.into_iter().for_each(|key| self.enter(number, key));
    }

    /// Who failed gains weight with each turn that it plays in.
    fn recover(&mut self, view: &View, key: u64) {
        for number in std::mem::take(&mut self.recovering) {
            let Server { weight, round, .. } = self.servers[number as usize];
            let whole = i64::from(view.members()[number as usize].share);
            let gains = round == Some(key);
            if gains {
                self.weigh(number as usize, weight + 1);
            }
            if weight + i64::from(gains) < whole {
                self.recovering.push(number);
            }
        }
    }

    fn pick_any(&mut self, view: &View) -> Option<usize> {
        let mut first = self.rounds.first_entry()?;
        if let Some(only) = first.get().only().filter(|_| self.by_load) {
            return Some(only as usize);
        }
        let (behind, number) = first.get_mut().turn()?;
        let key = *first.key();
        self.servers[number as usize].behind = behind;
        if !self.recovering.is_empty() {
            self.recover(view, key);
        }
        Some(number as usize)
    }
}

impl Pick for Nginx {
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize> {
        ask.tried.iter().for_each(|number| self.leave(*number as usize));
        let picked = self.pick_any(view);
        ask.tried.iter().for_each(|number| self.standing_changed(view, *number as usize));
        picked
    }

    fn standing_changed(&mut self, view: &View, number: usize) {
        let round = self.round(view, number);
        if self.servers[number].round != round {
            self.leave(number);
            round.into_iter().for_each(|key| self.enter(number, key));
        }
    }

    fn load_changed(&mut self, view: &View, number: usize) {
        self.standing_changed(view, number);
    }

    fn failed(&mut self, view: &View, number: usize, most_fails: u32) {
        let share = u32::from(view.members()[number].share);
        let part = share.checked_div(most_fails).unwrap_or(0);
        if part > 0 {
            self.weigh(number, (self.servers[number].weight - i64::from(part)).max(0));
            if !self.recovering.contains(&(number as u32)) {
                self.recovering.push(number as u32);
            }
        }
    }
}
