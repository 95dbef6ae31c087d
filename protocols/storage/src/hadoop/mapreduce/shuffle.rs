//! A reduce task fetches its partition of every map's output.

use rehearsal_protocols_common::digest::mix;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::time::LocalTime;

use super::words::{self, Counts};
use super::{Attempt, MapLocations, TaskId};
use crate::hadoop::bugs::Bug;
use crate::hadoop::config::millis;
use crate::hadoop::{Fx, Message};

const MAX_MAPS_PER_FETCH: usize = 20;

#[derive(Debug)]
struct Fetch {
    host: NodeId,
    maps: Vec<TaskId>,
    deadline: LocalTime,
}

#[derive(Debug, Default)]
pub(super) struct Shuffle {
    pub(super) counts: Counts,
    is_merged: Vec<bool>,
    /// Outputs to fetch, grouped by host.
    queue: Vec<(TaskId, NodeId)>,
    fetches: Vec<Fetch>,
    /// Failures that are not yet reported to the master.
    pub(super) failures: Vec<(TaskId, NodeId)>,
}

impl Shuffle {
    pub(super) fn new(maps: u32) -> Shuffle {
        Shuffle { is_merged: vec![false; maps as usize], ..Shuffle::default() }
    }

    pub(super) fn is_complete(&self) -> bool {
        !self.is_merged.contains(&false)
    }

    /// Ends overdue fetches, and queues the outputs that are available.
    pub(super) fn update(&mut self, attempt: Attempt, locations: &MapLocations, fx: &Fx<'_>) {
        while let Some(fetch) = self.fetches.iter().find(|fetch| fetch.deadline <= fx.now()) {
            self.receive(fetch.host, &[], fx);
        }
        self.fetches
            .retain(|f| f.maps.iter().any(|map| locations.0[*map as usize] == Some(f.host)));
        let available =
            (0..).zip(locations.0.iter()).filter_map(|(map, host)| Some((map, (*host)?)));
        self.queue = available.filter(|(map, _)| !self.is_merged[*map as usize]).collect();
        // Each reduce task visits the hosts in a different order.
        let seed = mix(0, attempt.id) | 1;
        self.queue.compact_sort_by_key(|(_, host)| seed.wrapping_mul(u64::from(host.0) + 1));
    }

    /// Starts fetches, at most one for each host.
    pub(super) fn fetch(&mut self, attempt: Attempt, fx: &mut Fx<'_>) {
        while self.fetches.len() < fx.config().parallel_copies as usize {
            let is_idle = |host| self.fetches.iter().all(|fetch| fetch.host != host);
            let Some(last) = self.queue.iter().rposition(|(_, host)| is_idle(*host)) else {
                return;
            };
            let host = self.queue[last].1;
            let batch = self.queue[..=last].iter().rev().take_while(|output| output.1 == host);
            let first = last + 1 - batch.take(MAX_MAPS_PER_FETCH).count();
            let maps = self.queue.drain(first..=last).map(|(map, _)| map);
            let maps = Vec::from_iter(maps.filter(|map| !self.is_merged[*map as usize]));
            if !maps.is_empty() {
                fx.send(host, Message::Fetch { attempt, maps: maps.clone() });
                let deadline = fx.now() + millis(fx.config().fetch_timeout_ms);
                self.fetches.push(Fetch { host, maps, deadline });
            }
        }
    }

    pub(super) fn extend_deadline(&mut self, host: NodeId, fx: &Fx<'_>) {
        if let Some(fetch) = self.fetches.iter_mut().find(|fetch| fetch.host == host) {
            fetch.deadline = fx.now() + millis(fx.config().fetch_timeout_ms);
        }
    }

    /// Merges a host's response. Without any output, the fetch has failed.
    pub(super) fn receive(&mut self, host: NodeId, parts: &[(TaskId, Counts)], fx: &Fx<'_>) {
        for (map, pairs) in parts {
            let is_duplicate = std::mem::replace(&mut self.is_merged[*map as usize], true);
            if mutant!(fx, Bug::MapOutputMergedTwice, !is_duplicate, true) {
                words::reduce(&mut self.counts, pairs);
            }
        }
        let Some(at) = self.fetches.iter().position(|fetch| fetch.host == host) else { return };
        let fetch = self.fetches.swap_remove(at);
        for map in fetch.maps.into_iter().filter(|_| parts.is_empty()) {
            mutant!(
                fx,
                Bug::LostMapOutputSkipped,
                self.failures.push((map, host)),
                self.is_merged[map as usize] = true
            );
        }
    }
}
