//! The positions of the kafka workload's consumers.

use rehearsal_sim::check::log::Batch;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use super::{Reply, Request};
use crate::config::Config;

/// The number of keys in a final poll if keys are replaced. A run then has hundreds, and a reply for
/// all of them could exceed a client's timeout, or the 64 KiB that Maelstrom's Go library reads.
const PAGE_SIZE: usize = 50;

pub(crate) fn last_offset(batch: &Batch) -> Option<u64> {
    batch.records.last()?.0
}

/// A client's position in each log.
#[derive(Default)]
pub(crate) struct Consumer {
    next: SortedMap<u64, u64>,
    last_polled: SortedMap<u64, u64>,
}

impl Consumer {
    /// Fills in the offsets of a poll or commit. A commit becomes a poll if there is nothing to commit.
    pub(crate) fn prepare(&self, request: &mut Request) {
        let (Request::Commit(keys) | Request::Poll(keys)) = &*request else { return };
        let polled = |&(key, _): &(u64, u64)| Some((key, *self.last_polled.get(&key)?));
        let next = |&(key, _): &(u64, u64)| (key, self.next.get(&key).copied().unwrap_or(0));
        let commits = Vec::from_iter(keys.iter().filter_map(polled));
        *request = match &*request {
            Request::Commit(_) if !commits.is_empty() => Request::Commit(commits),
            _ => Request::Poll(keys.iter().map(next).collect()),
        };
    }

    pub(crate) fn update(&mut self, reply: &Reply) {
        match reply {
            Reply::Committed(offsets) => {
                self.next.extend(offsets.iter().map(|(key, at)| (*key, at.unwrap_or(0))));
            }
            Reply::Records(batches) => {
                for batch in batches {
                    let Some(offset) = last_offset(batch) else { continue };
                    self.next.insert(batch.key, offset.saturating_add(1));
                    self.last_polled.insert(batch.key, offset);
                }
            }
            _ => {}
        }
    }
}

/// Where each server's final polls continue.
pub(crate) struct FinalPolls {
    /// The next offset of each server, for each key that a client has sent to.
    offsets: SortedMap<u64, SortedMap<NodeId, u64>>,
    /// The maximum number of keys in a poll.
    page_size: usize,
    /// The position of the first key in each server's next poll.
    pages: SortedMap<NodeId, usize>,
}

impl FinalPolls {
    pub(crate) fn new(config: &Config) -> FinalPolls {
        let page_size = config.max_writes_per_key.map_or(usize::MAX, |_| PAGE_SIZE);
        FinalPolls { offsets: SortedMap::new(), page_size, pages: SortedMap::new() }
    }

    /// Moves a server's polls on to the next keys. Returns `false` if that starts a new round.
    pub(crate) fn turn_page(&mut self, server: NodeId) -> bool {
        let first = self.pages.entry(server).or_default();
        let next = first.saturating_add(self.page_size);
        *first = if next < self.offsets.len() { next } else { 0 };
        *first > 0
    }

    pub(crate) fn add_key(&mut self, key: u64) {
        self.offsets.entry(key).or_default();
    }

    /// Returns whether the reply reaches further than the server's earlier ones.
    pub(crate) fn advance(&mut self, server: NodeId, reply: &Reply) -> bool {
        let Reply::Records(batches) = reply else { return false };
        let mut has_advanced = false;
        for batch in batches {
            let Some(last) = last_offset(batch) else { continue };
            let next = self.offsets.entry(batch.key).or_default().entry(server).or_default();
            has_advanced |= last.saturating_add(1) > *next;
            *next = last.saturating_add(1).max(*next);
        }
        has_advanced
    }

    pub(crate) fn rewind(&mut self) {
        self.offsets.values_mut().for_each(SortedMap::clear);
    }

    pub(crate) fn request(&self, server: NodeId) -> Option<Request> {
        let first = self.pages.get(&server).copied().unwrap_or(0);
        let page = self.offsets.iter().skip(first).take(self.page_size);
        let offsets = page.map(|(key, next)| (*key, *next.get(&server).unwrap_or(&0)));
        (!self.offsets.is_empty()).then(|| Request::Poll(offsets.collect()))
    }
}
