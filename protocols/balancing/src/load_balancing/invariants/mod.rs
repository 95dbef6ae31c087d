//! What balancers are held to, by what they tell.
//!
//! | property | breaks when |
//! |---|---|
//! | `requests_add_up` | a request is forgotten, or counted twice |
//! | `none_to_the_down` | a backend that is known to be down gets a request |
//! | `none_to_the_draining` | one that wants no new requests gets one |
//! | `turns_are_even` | with a policy of turns somebody gets more than its part |
//! | `least_is_least` | with a policy of least load somebody else had less |
//! | `none_to_the_full` | a backend gets more requests at a time than it may have |
//! | `never_the_fullest` | with the power of d choices the busiest backend of all gets more |

mod least_is_least;
mod never_the_fullest;
mod none_to_the_down;
mod none_to_the_draining;
mod none_to_the_full;
mod pairs;
mod requests_add_up;
mod turns_are_even;

use rehearsal_sim::invariant::{Cluster, Invariant};
use rehearsal_sim::protocol::NodeId;

use super::message::Event;
use pairs::Pairs;

/// All of them.
pub(super) const ALL: &[Invariant<Event>] = &[
    requests_add_up::INVARIANT,
    none_to_the_down::INVARIANT,
    none_to_the_draining::INVARIANT,
    turns_are_even::INVARIANT,
    least_is_least::INVARIANT,
    none_to_the_full::INVARIANT,
    never_the_fullest::INVARIANT,
];

/// Something for each node, made when it is first asked for.
#[derive(Debug)]
struct ByNode<T>(Vec<T>);

impl<T: Default> ByNode<T> {
    const fn new() -> ByNode<T> {
        ByNode(Vec::new())
    }

    fn of(&mut self, node: NodeId) -> &mut T {
        let place = node.index();
        if self.0.len() <= place {
            self.0.resize_with(place + 1, T::default);
        }
        &mut self.0[place]
    }

    fn get(&self, node: NodeId) -> T
    where
        T: Copy,
    {
        self.0.get(node.index()).copied().unwrap_or_default()
    }
}

/// What is known of each balancer that made a promise. Where nobody did, nothing has to be looked up.
#[derive(Debug)]
struct Promised<T>(Vec<Option<T>>);

impl<T> Promised<T> {
    const fn new() -> Promised<T> {
        Promised(Vec::new())
    }

    /// A balancer begins anew, with a promise or without.
    fn begins(&mut self, balancer: NodeId, known: Option<T>) {
        let place = balancer.index();
        if self.0.len() <= place && known.is_some() {
            self.0.resize_with(place + 1, || None);
        }
        if let Some(kept) = self.0.get_mut(place) {
            *kept = known;
        }
    }

    /// The kinds of events that matter: all, once anybody has promised it.
    fn kinds(&self) -> &'static [&'static str] {
        if self.0.is_empty() { &["Began"] } else { &[] }
    }

    fn of(&mut self, balancer: NodeId) -> Option<&mut T> {
        self.0.get_mut(balancer.index())?.as_mut()
    }
}

/// `balancer1 sent n2 a request`.
fn sent(cluster: &Cluster, balancer: NodeId, backend: NodeId) -> String {
    format!("{} sent {} a request", cluster.name(balancer), cluster.name(backend))
}
