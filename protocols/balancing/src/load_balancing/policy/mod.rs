//! Who gets the next request: one file for each policy.
//!
//! A policy sees a [`View`], what its balancer knows, and picks a backend by its number. It is plain data
//! and a function of its inputs, so that the same code is compared with real products request by request
//! (`tests.rs`) and run in the simulation.

mod block;
pub(super) mod choices;
mod first;
mod haproxy_leastconn;
mod haproxy_roundrobin;
mod hash;
mod idle_queue;
mod latency;
mod levels;
mod lines;
mod nginx;
mod nginx_hash;
pub(super) mod random;
mod ranking;
mod static_rr;
#[cfg(test)]
mod tests;
pub mod view;

use rehearsal_sim::time::{LocalTime, Span};

use super::config::{Config, Policy};
use super::options::Options;

pub use view::{Member, View};

/// What a request brings with it when a backend is picked.
pub struct Ask<'a> {
    /// What the request is about: a URI, a user, a source address.
    pub key: u64,
    /// The backends that this request failed at before, in order.
    pub tried: &'a [u32],
    /// The balancer's clock.
    pub now: LocalTime,
    /// Draws a number below another.
    pub dice: &'a mut dyn FnMut(u64) -> u64,
}

impl Ask<'_> {
    /// Whether this request failed there before.
    pub fn avoids(&self, number: usize) -> bool {
        self.tried.iter().any(|tried| *tried as usize == number)
    }

    /// One of so many places.
    fn draw(&mut self, count: usize) -> usize {
        (self.dice)(count as u64) as usize
    }
}

/// A policy: it hears what changes, and picks.
pub trait Pick {
    /// The backend that gets a request; `None` where nobody can take it now.
    fn pick(&mut self, view: &View, ask: &mut Ask<'_>) -> Option<usize>;
    /// A backend came, went, or has another weight.
    fn standing_changed(&mut self, _view: &View, _number: usize) {}
    /// A backend has more requests than before, or fewer.
    fn load_changed(&mut self, _view: &View, _number: usize) {}
    /// A request failed at a backend, which `most_fails` of them put aside.
    fn failed(&mut self, _view: &View, _number: usize, _most_fails: u32) {}
    /// A backend answered.
    fn answered(&mut self, _number: usize, _took: Span, _now: LocalTime) {}
    /// A backend says that it has nothing to do.
    fn idles(&mut self, _number: usize) {}
}

/// The policy of one balancer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Picker {
    /// See `haproxy_roundrobin.rs`.
    HaproxyRoundRobin(haproxy_roundrobin::HaproxyRoundRobin),
    /// See `static_rr.rs`.
    StaticRoundRobin(static_rr::StaticRoundRobin),
    /// See `nginx.rs`.
    NginxRoundRobin(nginx::Nginx),
    /// See `block.rs`.
    BlockRoundRobin(block::BlockRoundRobin),
    /// See `random.rs`.
    Random(random::Random),
    /// See `random.rs`.
    WeightedRandom(random::WeightedRandom),
    /// See `haproxy_leastconn.rs`.
    HaproxyLeastConnections(haproxy_leastconn::HaproxyLeastConnections),
    /// See `nginx.rs`.
    NginxLeastConnections(nginx::Nginx),
    /// See `levels.rs`.
    ShortestQueue(levels::ShortestQueue),
    /// See `idle_queue.rs`.
    IdleQueue(idle_queue::IdleQueue),
    /// See `choices.rs`.
    Choices(choices::Choices),
    /// See `latency.rs`.
    Latency(latency::Latency),
    /// See `first.rs`.
    First(first::First),
    /// See `hash.rs`.
    ByKey(hash::ByKey),
    /// See `hash.rs`.
    HaproxyRandom(hash::HaproxyRandom),
}

impl Picker {
    /// The policy that a scenario asks for, at its beginning.
    pub fn new(config: &Config, view: &View) -> Picker {
        Picker::with_options(config, Options::UNSET, view)
    }

    pub(super) fn with_options(config: &Config, options: &Options, view: &View) -> Picker {
        let d = config.choices as usize;
        let by_key = |kind| Picker::ByKey(hash::ByKey::new(view, kind, config, options));
        match config.profile.policy(config.policy) {
            Policy::RoundRobin | Policy::HaproxyRoundrobin => {
                Picker::HaproxyRoundRobin(haproxy_roundrobin::HaproxyRoundRobin::new(view))
            }
            Policy::HaproxyStaticRr => {
                Picker::StaticRoundRobin(static_rr::StaticRoundRobin::new(view))
            }
            Policy::NginxRoundRobin => Picker::NginxRoundRobin(nginx::Nginx::new(view, false)),
            Policy::BlockRoundRobin => Picker::BlockRoundRobin(block::BlockRoundRobin::default()),
            Policy::Random => Picker::Random(random::Random),
            Policy::WeightedRandom => Picker::WeightedRandom(random::WeightedRandom::new(view)),
            Policy::LeastConnections | Policy::HaproxyLeastconn => {
                let policy = haproxy_leastconn::HaproxyLeastConnections::new(view);
                Picker::HaproxyLeastConnections(policy)
            }
            Policy::NginxLeastConn => Picker::NginxLeastConnections(nginx::Nginx::new(view, true)),
            Policy::ShortestQueue => Picker::ShortestQueue(levels::ShortestQueue::new(view)),
            Policy::IdleQueue => Picker::IdleQueue(idle_queue::IdleQueue::default()),
            Policy::PowerOfD => Picker::Choices(choices::Choices { d, may_repeat: false }),
            Policy::Ewma => Picker::Latency(latency::Latency::new(view, d, config.decay, false)),
            Policy::PeakEwma => Picker::Latency(latency::Latency::new(view, d, config.decay, true)),
            Policy::First => Picker::First(first::First),
            Policy::HashModulo => by_key(hash::Kind::Modulo),
            Policy::HashRing => by_key(hash::Kind::Ring),
            Policy::HashRendezvous => by_key(hash::Kind::Rendezvous),
            Policy::HashMaglev => by_key(hash::Kind::Maglev),
            Policy::HaproxyRandom => {
                Picker::HaproxyRandom(hash::HaproxyRandom::new(view, config.choices))
            }
        }
    }

    /// Whether a backend that failed gets less than its part for now.
    pub fn is_recovering(&self) -> bool {
        matches!(self, Picker::NginxRoundRobin(policy) if policy.is_recovering())
    }

    /// The policy, whichever it is.
    pub fn policy(&mut self) -> &mut dyn Pick {
        match self {
            Picker::HaproxyRoundRobin(policy) => policy,
            Picker::StaticRoundRobin(policy) => policy,
            Picker::NginxRoundRobin(policy) => policy,
            Picker::BlockRoundRobin(policy) => policy,
            Picker::Random(policy) => policy,
            Picker::WeightedRandom(policy) => policy,
            Picker::HaproxyLeastConnections(policy) => policy,
            Picker::NginxLeastConnections(policy) => policy,
            Picker::ShortestQueue(policy) => policy,
            Picker::IdleQueue(policy) => policy,
            Picker::Choices(policy) => policy,
            Picker::Latency(policy) => policy,
            Picker::First(policy) => policy,
            Picker::ByKey(policy) => policy,
            Picker::HaproxyRandom(policy) => policy,
        }
    }
}
