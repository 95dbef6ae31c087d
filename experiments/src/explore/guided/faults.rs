//! Generates single faults: at a given step, at a random time, or triggered by a state change.

use std::sync::Arc;

use rehearsal_sim::observe::{Cause, Step};
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

use super::random::Rng;
use super::schedule::{EndKey, Fault, Setup};
use super::space::Space;

/// Where and when to inject a fault.
#[derive(Clone, Copy)]
pub(super) struct Site {
    pub(super) at: u64,
    node: usize,
    /// The sender of the message that the node is handling.
    peer: Option<usize>,
    /// A bit for each kind of message that the node is sending.
    sent: u64,
}

impl Site {
    pub(super) fn of(step: &Step) -> Site {
        let peer = if let Cause::Message(from, _) = step.cause { Some(from.index()) } else { None };
        Site { at: step.at.0, node: step.node.index(), peer, sent: step.sent }
    }
}

/// The current role that the engine knows as a fault target.
const LEADER: &str = "leader";

/// Fault families by their `[swarm]` names, with relative weights.
const FAMILIES: [(&str, usize); 13] = [
    ("crash", 8),
    ("crash-of-many", 1),
    ("partition", 8),
    ("one-way", 2),
    ("clog", 6),
    ("latency", 6),
    ("loss", 4),
    ("duplicate", 1),
    ("pause", 2),
    ("disk-stall", 2),
    ("fire", 6),
    ("write-error", 1),
    ("clock-jump", 1),
];

pub(super) struct Generator<'a> {
    pub(super) space: &'a Space<'a>,
    pub(super) setup: &'a Setup,
    pub(super) rng: &'a mut Rng,
}

impl Generator<'_> {
    /// A fault at a step, usually on the node that takes it.
    pub(super) fn at(&mut self, mut site: Site) -> Option<Fault> {
        if self.rng.percent(25) {
            let peer = site.peer.filter(|_| self.rng.percent(50));
            let node = peer.or_else(|| self.node())?;
            site = Site { node, peer: Some(site.node), sent: 0, ..site };
        }
        let family = self.family()?;
        let on_leader = site.sent == 0 && self.has_leader() && self.rng.percent(30);
        let target = if on_leader { LEADER } else { &self.setup.nodes[site.node] };
        let (table, end_key) = self.table(family, target, site)?;
        // A fault precedes a step of the same instant. Network faults must, to affect its messages.
        let is_network =
            ["partition", "one-way", "clog", "latency", "loss", "duplicate"].contains(&family);
        let start = site.at.saturating_add(u64::from(!is_network) + self.offset());
        let end = start.saturating_add(self.duration(end_key));
        Some(Fault { table: Arc::new(table), start, end, end_key })
    }

    /// A fault at some time after `now`.
    pub(super) fn after(&mut self, now: u64) -> Option<Fault> {
        let left = self.space.heal.saturating_sub(now);
        let wait = if now == 0 {
            self.rng.below(left)
        } else {
            self.rng.log_uniform(self.setup.latency, left)
        };
        let site = Site { at: now + wait, node: self.node()?, peer: None, sent: 0 };
        match self.rng.below(10) {
            0..4 => self.triggered(Site { at: now, ..site }),
            4 | 5 => self.reordering(now),
            _ => self.at(site),
        }
    }

    /// A fault on whichever nodes next change their role, emit an event or receive a message.
    fn triggered(&mut self, site: Site) -> Option<Fault> {
        let entry = self.space.entry();
        let triggers =
            [("rank", entry.ranks), ("event", entry.events), ("delivered", entry.messages)];
        let on_election = self.has_leader() && self.rng.percent(45);
        let (key, names) =
            if on_election { ("rank", &[LEADER][..]) } else { *self.rng.pick(&triggers)? };
        let name = self.rng.pick(names)?;
        let family = self.family()?;
        let (mut table, end_key) = self.table(family, "it", site)?;
        // Unlike other faults, these could outlast `heal` and shorten the time left for recovery.
        let duration = self.duration(end_key).min(self.space.heal / 4);
        end_key.set(&mut table, 0, duration);
        table["on"] = json!({ key: name });
        table["after"] = json!(Span(self.offset()));
        table["times"] = json!(self.rng.log_uniform(1, 7));
        let end = self.space.heal.saturating_sub(duration);
        (site.at < end).then(|| Fault {
            table: Arc::new(table),
            start: site.at,
            end,
            end_key: EndKey::Until,
        })
    }

    /// Jitter, or occasional long delays, for one kind of message or for all.
    fn reordering(&mut self, start: u64) -> Option<Fault> {
        let max = self.rng.log_uniform(self.setup.latency * 4, self.space.heal / 8);
        let mut table = json!({ "latency": format!("0ns..{max}ns") });
        if self.rng.percent(55) {
            let (fast, slow) =
                (Span(self.setup.latency), format!("0ns..{}ns", self.space.heal / 2));
            let late = self.rng.log_uniform(1, 8) as f64 / 16.0;
            table["latency"] = json!({ "mixture": [{ "law": fast, "share": 1.0 - late }, { "law": slow, "share": late }] });
        }
        table["messages"] =
            json!(self.rng.pick(self.space.entry().messages).filter(|_| self.rng.percent(70)));
        let fault =
            Fault { table: Arc::new(table), start, end: self.space.heal, end_key: EndKey::For };
        self.space.families.contains(&"latency").then_some(fault)
    }

    /// A fault's table without its timing. Null values are omitted from the scenario.
    fn table(&mut self, family: &str, target: &str, site: Site) -> Option<(Value, EndKey)> {
        let Setup { nodes, servers, latency, .. } = self.setup;
        let entry = self.space.entry();
        // As in `[swarm]`, only the first role must tolerate failing disks, timers and clocks.
        let is_own = site.node < *servers && self.rng.percent(50);
        let server = if is_own { &nodes[site.node] } else { self.rng.pick(&nodes[..*servers])? };
        let peer = site.peer.filter(|_| self.rng.percent(50)).or_else(|| self.node());
        let peer = peer.filter(|peer| *peer != site.node).map(|peer| &nodes[peer]);
        let to = peer.filter(|_| self.rng.percent(50));
        let kinds = if site.sent == 0 { u64::MAX } else { site.sent };
        let kind = self.rng.kind(entry.messages, kinds).filter(|_| self.rng.percent(60));
        let all = (entry.roles)()[0].plural;
        let other = to.map_or(all, String::as_str);
        let link = match self.rng.percent(65) {
            true => json!({ "from": target, "to": other }),
            false => json!({ "from": other, "to": target }),
        };
        let table = match family {
            // A protocol that elects a leader must make progress without a minority of its servers.
            "crash" if self.has_leader() && target != "it" && self.rng.percent(20) => {
                return Some((json!({ "crash": server }), EndKey::None));
            }
            "crash" => return Some((json!({ "crash": target }), EndKey::RestartAfter)),
            "crash-of-many" => return Some((json!({ "crash": all }), EndKey::RestartAfter)),
            "fire" => {
                let timer = self.rng.pick(entry.timers)?;
                let nodes = if self.rng.percent(15) { all } else { server };
                return Some((json!({ "fire": { "nodes": nodes, "timer": timer } }), EndKey::None));
            }
            // Like a priority change point in PCT: a few messages wait while all others proceed.
            "latency" => {
                let window = Span(self.rng.log_uniform(*latency, latency * 4));
                let table = json!({ "from": target, "to": to, "messages": kind, "for": window });
                return Some((table, EndKey::Latency));
            }
            "pause" => json!({ "pause": target }),
            "disk-stall" => json!({ "disk_stall": target }),
            "write-error" => json!({ "write_error": server }),
            "clock-jump" => {
                let sign = if self.rng.percent(50) { "-" } else { "" };
                let by = format!("{sign}{}ms", self.rng.log_uniform(1, 300_000));
                json!({ "clock_offset": { "nodes": server, "by": by } })
            }
            "loss" => json!({ "loss": 1.0, "from": target, "to": to, "messages": kind }),
            "duplicate" => json!({ "duplicate": 1.0, "from": target, "messages": kind }),
            "clog" if *servers < 2 || self.rng.percent(40) => json!({ "clog": target }),
            "clog" => json!({ "clog": link, "messages": kind }),
            _ if *servers < 2 => return None,
            "one-way" => json!({ "one_way": link }),
            _ => match to.filter(|_| *servers > 3) {
                Some(peer) => json!({ "partition": [[target, peer], ["others"]] }),
                None => json!({ "isolate": target }),
            },
        };
        Some((table, EndKey::For))
    }

    fn has_leader(&self) -> bool {
        self.space.entry().ranks.contains(&LEADER)
    }

    fn family(&mut self) -> Option<&'static str> {
        let permitted = FAMILIES.iter().filter(|(name, _)| self.space.families.contains(name));
        self.rng.weighted(permitted.copied())
    }

    /// A node of any role, but usually of the first.
    fn node(&mut self) -> Option<usize> {
        let count = if self.rng.percent(70) { self.setup.servers } else { self.setup.nodes.len() };
        self.rng.index(count)
    }

    /// The delay between a step and its fault: none, or up to a few round trips.
    fn offset(&mut self) -> u64 {
        let latency = self.setup.latency;
        if self.rng.percent(60) { 0 } else { self.rng.log_uniform(latency / 4, latency * 6) }
    }

    fn duration(&mut self, end_key: EndKey) -> u64 {
        let (latency, heal) = (self.setup.latency, self.space.heal);
        match self.rng.below(10) {
            0..3 if end_key == EndKey::RestartAfter => self.rng.log_uniform(latency / 16, latency),
            0..5 => self.rng.log_uniform(latency, heal),
            _ => self.rng.log_uniform(heal / 16, heal),
        }
    }
}
