//! A protocol as a finite transition system, for bounded model checking.
//!
//! Node states, messages, invariant states and histories are interned, so a global state is a short
//! list of integers. The protocol runs once for each distinct pair of node state and input. The results
//! are cached in [`Transitions`], which threads can share and which has no type parameter.
//!
//! This module is unstable: use `rehearsal::exhaustive`.

mod commands;
mod history;
mod intern;
mod monitors;
mod node;
mod state;
mod transitions;
mod typed;
mod visited;

use std::hash::Hash;
use std::sync::Arc;

use serde_json::Value;

pub use transitions::{Successors, Transitions};
pub use visited::{Candidates, SHARDS, Shard, StateRef};

use self::history::Histories;
use self::node::Nodes;
use self::state::State;
use self::transitions::Miss;
use self::typed::{Host, Typed};
use super::verdict::LINEARIZABLE;
use crate::catalog::Entry;
use crate::config_error::ConfigError;
use crate::plan::{ErasedConfig, Plan};
use crate::protocol::Protocol;

/// The limits on one execution: the `[exhaustive]` table of a scenario, with its defaults applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Bounds {
    /// The number of client operations.
    pub calls: u8,
    /// The number of operations pending on one client at a time.
    pub concurrency: u8,
    /// The number of distinct keys in operations.
    pub keys: u8,
    /// The number of timers that fire.
    pub timers: u8,
    /// The number of crashes, plus restarts of processes that exited.
    pub crashes: u8,
    /// The number of duplicate deliveries.
    pub duplicates: u8,
    /// The number of messages dropped from FIFO links. Other links can lose any number.
    pub drops: u8,
}

/// Builds the model of a plan. The last argument is the linearizability checker's budget.
pub type Explorer = for<'a> fn(&'a Plan, Bounds, u64) -> Model<'a>;

/// The string for which [`Entry::configure`] returns the [`Explorer`].
const EXPLORER: &str = "explorer";

impl Entry {
    /// Like [`Entry::of`], and also enables `explore --strategy exhaustive`. That search needs
    /// threads, so WebAssembly builds omit its code.
    ///
    /// Node states, messages, records and events that compare equal must behave alike, and their
    /// clones must not share mutable state.
    pub const fn explorable<P>() -> Entry
    where
        P: Protocol<Message: Eq + Hash, Record: Eq + Hash, Event: Eq + Hash> + Clone + Eq + Hash,
    {
        Entry::of::<P>().with_explorer::<P>()
    }

    /// Enables exhaustive search for an entry of the protocol `P`. Not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_explorer<P>(self) -> Entry
    where
        P: Protocol<Message: Eq + Hash, Record: Eq + Hash, Event: Eq + Hash> + Clone + Eq + Hash,
    {
        if cfg!(target_family = "wasm") {
            self
        } else {
            Entry { configure: configure::<P>, ..self }
        }
    }

    /// Returns `None` unless the entry was created by [`Entry::explorable`].
    #[doc(hidden)]
    pub fn explorer(&self) -> Option<Explorer> {
        (self.configure)(&EXPLORER.into()).ok()?.0.downcast_ref().copied()
    }
}

#[inline(never)]
fn configure<P: typed::Hashable>(table: &Value) -> Result<ErasedConfig, ConfigError> {
    if table != EXPLORER {
        return (const { Entry::shared::<P>().configure })(table);
    }
    let explorer: Explorer =
        |plan, bounds, budget| Model::new(plan, bounds, Box::new(Typed::<P>::new(plan, budget)));
    Ok(ErasedConfig(Arc::new(explorer)))
}

/// The name of a violated property.
type Property = &'static str;
/// The result of advancing the monitors, the invariants declared with `Checks`, or the history: the
/// ID of their next state, or the name of the violated property.
type Observed = Result<u32, Property>;

/// The properties and code that the transitions computed so far have exercised.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Coverage {
    /// Each property, and whether it examined anything.
    pub properties: Vec<(&'static str, bool)>,
    /// Whether a node drew a random number.
    pub is_random: bool,
    /// Whether an enabled bug's code never ran.
    pub misses_bug: bool,
    /// Why the linearizability of some history is unknown.
    pub undecided: Option<String>,
}

/// Runs the protocol and its checks to fill [`Transitions`].
pub struct Model<'a> {
    host: Box<dyn Host + 'a>,
    nodes: Nodes<'a>,
    histories: Histories<'a>,
    transitions: Transitions,
    initial: Vec<u8>,
}

impl<'a> Model<'a> {
    fn new(plan: &'a Plan, bounds: Bounds, host: Box<dyn Host + 'a>) -> Model<'a> {
        let mut nodes = Nodes::new(plan);
        let mut transitions = Transitions::new(plan.nodes.len(), bounds);
        nodes.publish(&mut transitions);
        let mut initial = Vec::new();
        State { nodes: (0..).take(plan.nodes.len()).collect(), ..State::default() }
            .encode(&mut initial);
        Model { host, nodes, histories: Histories::new(plan, bounds), transitions, initial }
    }

    /// Whether the plan enables connections. If so, the model does not apply, because it supports
    /// only datagrams.
    pub fn uses_connections(&self) -> bool {
        self.host.env().transport.is_some()
    }

    /// The state before the nodes boot.
    pub fn initial(&self) -> &[u8] {
        &self.initial
    }

    /// The transitions computed so far.
    pub fn transitions(&self) -> &Transitions {
        &self.transitions
    }

    /// Like [`Transitions::expand`], but computes missing transitions.
    pub fn expand(&mut self, state: &[u8], out: &mut Successors) {
        while !self.transitions.expand(state, out) {
            out.misses.drain(..).for_each(|miss| self.compute(miss));
        }
    }

    fn compute(&mut self, miss: Miss) {
        let (host, cache) = (&mut *self.host, &mut self.transitions);
        match miss {
            Miss::Step(node, input) => {
                cache.steps.insert((node, input), self.nodes.step(host, node, input));
                self.nodes.publish(cache);
            }
            Miss::Monitors(monitors, event) => {
                cache.monitors.insert((monitors, event), host.monitor(monitors, event));
            }
            Miss::Checks(checks, event, memories) => {
                let (next, reads_nodes) = host.check(checks, event, &memories);
                let entry = cache.checks.entry((checks, event)).or_default();
                if reads_nodes {
                    cache.check_bytes += 96 + size_of_val(&*memories);
                    entry.by_memories.insert(memories, next);
                } else {
                    entry.always = Some(next);
                }
            }
            Miss::Calls(history) => {
                cache.calls.insert(history, self.histories.calls(host, history));
            }
            Miss::Completion(history, id) => {
                let next = self.histories.complete(host, history, &self.nodes.completions[id]);
                cache.completions.insert((history, id), next);
            }
        }
    }

    /// Evicts the cached results of the invariants declared with `Checks`. Results that depend on
    /// node states can be as numerous as the global states, and are seldom reused at another search
    /// depth.
    pub fn evict_checks(&mut self) {
        self.transitions.checks.clear();
        self.transitions.check_bytes = 0;
    }

    /// Returns the coverage of the transitions computed so far.
    pub fn coverage(&self) -> Coverage {
        let mut coverage = self.host.coverage();
        if self.histories.is_checked {
            coverage.properties.push((LINEARIZABLE, self.histories.has_success));
        }
        Coverage { undecided: self.histories.undecided.clone(), ..coverage }
    }

    /// An estimate of the memory in use.
    pub fn bytes(&self) -> usize {
        self.host.bytes() + self.nodes.bytes() + self.histories.bytes() + self.transitions.bytes()
    }
}
