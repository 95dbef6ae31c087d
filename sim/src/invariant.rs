//! Online invariants: monitors that check a run's events in order, at constant cost per event.

use std::any::Any;
use std::cell::{Ref, RefCell};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;
use std::sync::Arc;

use crate::assessment::Assessment;
pub use crate::evidence::Evidence;
use crate::node_id::NodeId;
use crate::time::SimTime;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{InvariantViolation as Breach, ObservedEvent as Note};

/// A safety property of a protocol. It reads only events, so it can check any implementation that
/// emits the same events.
pub struct Invariant<E: 'static> {
    /// The name used in `[[expect]]` and in reports: `election_safety`.
    pub name: &'static str,
    /// The property, stated in one sentence.
    pub sentence: &'static str,
    /// The property's source, such as a paper and section.
    pub citation: &'static str,
    /// Creates a monitor for one run.
    pub new: fn(&Cluster) -> Box<dyn Monitor<E>>,
}

/// Checks an invariant during one run.
pub trait Monitor<E> {
    /// The event kinds to subscribe to. Other kinds are skipped at no cost. An empty list means all
    /// kinds.
    fn kinds(&self) -> &'static [&'static str] {
        &[]
    }

    /// The event kinds after which [`Monitor::kinds`] is evaluated again. This lets a monitor stay
    /// inactive until its property applies.
    fn wakes_with(&self) -> &'static [&'static str] {
        &[]
    }

    /// Reads one event.
    ///
    /// # Errors
    /// If this event violates the property.
    fn read(&mut self, observed: &ObservedEvent<'_, E>) -> Result<(), InvariantViolation>;

    /// Returns the earlier events that contributed to the violation that [`Monitor::read`] or
    /// [`Monitor::finish`] has just reported, such as the first of two conflicting votes. The
    /// causal chain shows them with their causes, in addition to the violating event.
    ///
    /// If no event is cited, the chain shows the earlier events that are closest to the violating
    /// one.
    fn cited_events(&self) -> Vec<EventRef> {
        Vec::new()
    }

    /// Called when a node's process stops, for measurements such as detection time. Exhaustive
    /// search does not call it, so violations must not depend on it.
    fn crashed(&mut self, _node: NodeId, _at: SimTime) {}

    /// Returns how often the property has been tested so far. By default, every event that the
    /// monitor reads counts. A monitor that reads some events only for bookkeeping should exclude
    /// those, either here or with [`counted`].
    fn examined(&self) -> Option<Evidence> {
        None
    }

    /// Reports what only a global observer knows, such as the number of lost records. Called when
    /// the run ends, before [`Protocol::assess`](crate::protocol::Protocol::assess).
    ///
    /// # Errors
    /// If the final state violates the property. The error is ignored after another safety
    /// violation.
    fn finish(&mut self, _run: &mut Assessment) -> Result<(), InvariantViolation> {
        Ok(())
    }

    /// Hashes everything that can affect whether later events violate the property, including ghost
    /// state, and returns true. Exhaustive search merges executions that hash the same data, so
    /// omit evidence counts. [`hashed`] does both steps.
    ///
    /// The default returns false. The search then distinguishes all sequences of events, which is
    /// correct but visits many more states.
    fn hash_state(&self, _hasher: &mut dyn Hasher) -> bool {
        false
    }
}

/// Implements [`Monitor::hash_state`]: `hashed((&self.leaders, self.term), hasher)`.
pub fn hashed(state: impl Hash, mut hasher: &mut dyn Hasher) -> bool {
    state.hash(&mut hasher);
    true
}

/// Boxes a monitor so that its [`Evidence`] counts only the events for which `is_tested` returns
/// true.
pub fn counted<E>(
    unit: &'static str,
    is_tested: impl Fn(&E) -> bool + 'static,
    monitor: impl Monitor<E> + 'static,
) -> Box<dyn Monitor<E>> {
    Box::new(Counted { evidence: Evidence::new(0, unit), is_tested, monitor })
}

struct Counted<F, M> {
    evidence: Evidence,
    is_tested: F,
    monitor: M,
}

impl<E, F: Fn(&E) -> bool, M: Monitor<E>> Monitor<E> for Counted<F, M> {
    fn kinds(&self) -> &'static [&'static str] {
        self.monitor.kinds()
    }

    fn wakes_with(&self) -> &'static [&'static str] {
        self.monitor.wakes_with()
    }

    fn read(&mut self, observed: &ObservedEvent<'_, E>) -> Result<(), InvariantViolation> {
        self.evidence.count += u64::from((self.is_tested)(observed.event));
        self.monitor.read(observed)
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.monitor.cited_events()
    }

    fn crashed(&mut self, node: NodeId, at: SimTime) {
        self.monitor.crashed(node, at);
    }

    fn examined(&self) -> Option<Evidence> {
        Some(self.evidence.clone())
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        self.monitor.finish(run)
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) -> bool {
        self.monitor.hash_state(hasher)
    }
}

/// An event as a [`Monitor`] receives it, with its time and the node that emitted it.
#[derive(Debug)]
pub struct ObservedEvent<'a, E> {
    /// The event's sequence number in the run, starting at 1.
    pub nth: u64,
    /// The simulated time.
    pub at: SimTime,
    /// The node that emitted the event.
    pub node: NodeId,
    /// The event.
    pub event: &'a E,
}

impl<E> ObservedEvent<'_, E> {
    /// A reference to this event, which an invariant can store and cite later.
    #[inline]
    pub fn reference(&self) -> EventRef {
        EventRef(self.nth)
    }
}

/// Refers to an event of a run, for [`Monitor::cited_events`] and
/// [`Checked::citing`](crate::authoring::Checked::citing). The default refers to no event.
///
/// All references compare equal and hash nothing. They can therefore be part of an invariant's
/// state without keeping exhaustive search from merging equal states. To distinguish two
/// references, compare their [`EventRef::nth`].
#[derive(Clone, Copy, Debug, Default)]
pub struct EventRef(u64);

impl EventRef {
    /// The event's [`ObservedEvent::nth`], or 0 for no event.
    pub fn nth(self) -> u64 {
        self.0
    }
}

impl PartialEq for EventRef {
    fn eq(&self, _: &EventRef) -> bool {
        true
    }
}

impl Eq for EventRef {}

impl PartialOrd for EventRef {
    fn partial_cmp(&self, other: &EventRef) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for EventRef {
    fn cmp(&self, _: &EventRef) -> Ordering {
        Ordering::Equal
    }
}

impl Hash for EventRef {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// An invariant violation reported by a [`Monitor`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvariantViolation {
    /// A one-sentence description. Use [`Cluster::name`] to refer to nodes.
    pub message: String,
    /// The nodes involved.
    pub nodes: Vec<NodeId>,
}

/// The cluster information available to a monitor.
#[derive(Clone)]
pub struct Cluster {
    /// The nodes' names, in the order of their ids.
    pub names: Arc<[String]>,
    /// The number of nodes of the protocol's first role: the voters of a consensus protocol.
    pub voters: usize,
    ghosts: Rc<RefCell<Vec<Box<dyn Any>>>>,
}

impl Cluster {
    /// Creates a cluster with no ghost state.
    pub fn new(names: Arc<[String]>, voters: usize) -> Cluster {
        Cluster { names, voters, ghosts: Rc::default() }
    }

    /// Returns the run's shared ghost state of type `G`, creating it on first use.
    pub fn ghost<G: 'static>(&self, new: impl FnOnce(&Cluster) -> G) -> Shared<G> {
        let known = self.ghosts.borrow().iter().find_map(|one| one.downcast_ref().cloned());
        known.unwrap_or_else(|| {
            let shared = Shared(Rc::new(RefCell::new((0, new(self)))));
            self.ghosts.borrow_mut().push(Box::new(shared.clone()));
            shared
        })
    }

    /// A node's name.
    pub fn name(&self, node: NodeId) -> &str {
        &self.names[node.index()]
    }
    /// The size of a majority of the voters.
    pub fn majority(&self) -> usize {
        self.voters / 2 + 1
    }
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster")
            .field("names", &self.names)
            .field("voters", &self.voters)
            .finish_non_exhaustive()
    }
}

/// Ghost state: data derived from events only for checking, such as a copy of every node's log.
pub trait Ghost<E>: 'static {
    /// Applies one event.
    fn read(&mut self, observed: &ObservedEvent<'_, E>);
}

/// Ghost state shared by several monitors. The first monitor to read an event applies it.
///
/// Each of these monitors must subscribe to every event kind that the state tracks, or it may see
/// stale state.
pub struct Shared<G>(Rc<RefCell<(u64, G)>>);

impl<G> Shared<G> {
    /// Applies an event, unless another monitor already has, and borrows the state.
    #[inline]
    pub fn read<E>(&self, observed: &ObservedEvent<'_, E>) -> Ref<'_, G>
    where
        G: Ghost<E>,
    {
        if self.0.borrow().0 != observed.nth {
            let (seen, ghost) = &mut *self.0.borrow_mut();
            *seen = observed.nth;
            ghost.read(observed);
        }
        self.get()
    }

    /// Borrows the state.
    #[inline]
    pub fn get(&self) -> Ref<'_, G> {
        Ref::map(self.0.borrow(), |(_, ghost)| ghost)
    }
}

impl<G> Clone for Shared<G> {
    fn clone(&self) -> Shared<G> {
        Shared(Rc::clone(&self.0))
    }
}

impl<G: Hash> Hash for Shared<G> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.get().hash(hasher);
    }
}

impl<G: fmt::Debug> fmt::Debug for Shared<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Count(u32);

    impl Ghost<()> for Count {
        fn read(&mut self, _: &ObservedEvent<'_, ()>) {
            self.0 += 1;
        }
    }

    #[test]
    fn shared_ghost_state_applies_each_event_once() {
        let cluster = Cluster::new(Arc::new([]), 0);
        let [one, other] = [(); 2].map(|()| cluster.ghost(|_| Count::default()));
        let text = cluster.ghost(|_| String::new());
        for nth in 1..=3 {
            let observed = ObservedEvent { nth, at: SimTime::ZERO, node: NodeId(0), event: &() };
            assert_eq!(
                [&one, &other].map(|ghost| ghost.read(&observed).0),
                [u32::try_from(nth).unwrap(); 2]
            );
        }
        assert!(text.get().is_empty());
    }
}
