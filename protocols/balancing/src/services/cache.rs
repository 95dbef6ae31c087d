//! One replica's cache, with a TTL, LRU eviction and leases.

use rehearsal_sim::mutant;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};

use super::config::CacheConfig;
use super::message::{Event, Value};
use super::{Bug, Fx, after, uniform};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Cache {
    entries: SortedMap<u64, Entry>,
    /// Keys by the sequence number of their last use.
    recency: SortedMap<u64, u64>,
    /// For each key that is being fetched, the ID of the request that missed first. If leases are
    /// enabled, only that request may cache its result.
    fetches: SortedMap<u64, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    value: Option<Value>,
    expires: LocalTime,
    last_use: u64,
}

pub(super) enum Lookup {
    Hit(Option<Value>),
    Fetch,
    /// The request with this ID is already fetching the key, so wait for its result.
    Join(u64),
}

impl Cache {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Loads the `warm_keys` as they are at the start of a run, when every version is 0.
    pub(super) fn warm_up(&mut self, config: &CacheConfig, service: usize, fx: &mut Fx<'_>) {
        if config.warm_keys == 0 {
            return;
        }
        let graph = &fx.config().graph;
        let shards =
            Vec::from_iter(graph.backing_store(service).into_iter().flat_map(|at| graph.nodes(at)));
        // Low keys are the most popular in a skewed workload, so they count as the most recent.
        for key in (0..config.warm_keys as usize).rev() {
            let store = key.checked_rem(shards.len()).map(|shard| shards[shard]);
            let value = store.map(|store| Value { store, version: 0, is_cached: true });
            let ttl = uniform(config.ttl.lo, config.ttl.hi, fx);
            self.insert(key as u64, value, after(fx.now(), uniform(Span::ZERO, ttl, fx)));
        }
        fx.emit(Event::CacheWarmed { expires: after(fx.now(), config.ttl.hi) });
    }

    pub(super) fn lookup(
        &mut self,
        config: &CacheConfig,
        key: u64,
        request: u64,
        fx: &mut Fx<'_>,
    ) -> Lookup {
        let now = fx.now();
        if let Some(entry) = self.remove(key).filter(|entry| now < entry.expires) {
            fx.count("cache_hits", 1);
            fx.emit(Event::CacheHit { key, at: now });
            let expires = mutant!(fx, Bug::HitExtendsTtl, entry.expires, after(now, config.ttl.hi));
            self.insert(key, entry.value, expires);
            return Lookup::Hit(entry.value);
        }
        fx.count("cache_misses", 1);
        let first = *self.fetches.entry(key).or_insert(request);
        if config.coalesce && first != request {
            fx.count("coalesced", 1);
            return Lookup::Join(first);
        }
        Lookup::Fetch
    }

    /// Ends a fetch, and returns whether its result may be cached.
    pub(super) fn end_fetch(&mut self, config: &CacheConfig, key: u64, request: u64) -> bool {
        let has_lease = self.fetches.get(&key) == Some(&request);
        if has_lease {
            self.fetches.remove(&key);
        }
        has_lease || !config.leases
    }

    pub(super) fn fill(
        &mut self,
        config: &CacheConfig,
        key: u64,
        value: Option<Value>,
        missed: LocalTime,
        fx: &mut Fx<'_>,
    ) {
        let expires = after(fx.now(), uniform(config.ttl.lo, config.ttl.hi, fx));
        fx.emit(Event::CacheFilled { key, expires, leased: config.leases.then_some(missed) });
        self.remove(key);
        self.insert(key, value, expires);
        if self.len() > config.capacity as usize
            && let Some((_, oldest)) = self.recency.pop_first()
        {
            self.entries.remove(&oldest);
            fx.count("cache_evictions", 1);
        }
    }

    pub(super) fn invalidate(&mut self, config: &CacheConfig, key: u64, fx: &mut Fx<'_>) {
        fx.count("cache_invalidations", 1);
        fx.emit(Event::Invalidated { key, at: fx.now() });
        self.remove(key);
        if config.leases && mutant!(fx, Bug::LeaseSurvivesInvalidation, true, false) {
            self.fetches.remove(&key);
        }
    }

    fn insert(&mut self, key: u64, value: Option<Value>, expires: LocalTime) {
        let last_use = self.recency.last_key_value().map_or(0, |(newest, _)| newest + 1);
        self.recency.insert(last_use, key);
        self.entries.insert(key, Entry { value, expires, last_use });
    }

    fn remove(&mut self, key: u64) -> Option<Entry> {
        let entry = self.entries.remove(&key)?;
        self.recency.remove(&entry.last_use);
        Some(entry)
    }
}
