//! Evaluates a protocol's invariants.

use super::bit;
use super::environment::Environment;
use crate::invariant::{Cluster, Invariant, Monitor, ObservedEvent};
use crate::property_info::PropertyInfo;
use crate::protocol::{Kinds, NodeId};
use crate::record::ViolationKind;

/// A running monitor and the invariant that it checks.
pub(super) struct ActiveMonitor<E: 'static> {
    pub(super) invariant: &'static Invariant<E>,
    pub(super) monitor: Box<dyn Monitor<E>>,
    /// The event kinds that the monitor subscribes to, as a set of [`bit`]s.
    pub(super) kinds: u64,
    /// The event kinds after which the monitor's subscriptions may change.
    pub(super) wakes_with: u64,
    /// The number of events that the monitor has read.
    pub(super) events: u64,
}

impl<E: Kinds> ActiveMonitor<E> {
    pub(super) fn new(invariant: &'static Invariant<E>, cluster: &Cluster) -> ActiveMonitor<E> {
        let monitor = (invariant.new)(cluster);
        let mut active = ActiveMonitor { invariant, monitor, kinds: 0, wakes_with: 0, events: 0 };
        active.wakes_with = active.bits(active.monitor.wakes_with());
        active.refresh_subscriptions();
        active
    }

    /// Asks the monitor which event kinds it currently subscribes to.
    pub(super) fn refresh_subscriptions(&mut self) {
        self.kinds = match self.monitor.kinds() {
            [] => u64::MAX,
            names => self.bits(names) | self.wakes_with,
        };
    }

    fn bits(&self, names: &[&str]) -> u64 {
        let bit_of = |name: &&str| {
            let kind = E::KINDS.iter().position(|kind| kind == name);
            let name_of = self.invariant.name;
            bit(kind.unwrap_or_else(|| {
                panic!("{name_of} subscribes to {name}, which is not an event kind")
            }))
        };
        names.iter().map(bit_of).fold(0, |all, bit| all | bit)
    }
}

/// Passes an event to the monitors that subscribe to its kind.
#[inline]
pub(super) fn monitor<E: Kinds>(
    monitors: &mut [ActiveMonitor<E>],
    env: &mut Environment,
    observed: &ObservedEvent<'_, E>,
) {
    let bit = bit(observed.event.kind());
    for active in monitors.iter_mut().filter(|active| active.kinds & bit != 0) {
        active.events += 1;
        if let Err(breach) = active.monitor.read(observed) {
            let (name, citation) = (active.invariant.name, active.invariant.citation);
            env.violate(name, ViolationKind::Safety, &breach.nodes, breach.message, citation);
            env.cite(&active.monitor.cited_events());
            env.stopped = true;
        }
        if active.wakes_with & bit != 0 {
            active.refresh_subscriptions();
        }
    }
}

/// Ends the run with a violation that involves `node` and the nodes in the message.
pub(super) fn report(
    env: &mut Environment,
    node: NodeId,
    property: PropertyInfo,
    mut message: String,
) {
    let mut nodes = vec![node];
    for (id, name) in (0..).map(NodeId).zip(env.compiled.names.iter()) {
        let debug = format!("{id:?}");
        if id != node && message.contains(&debug) {
            nodes.push(id);
        }
        message = message.replace(&debug, name);
    }
    env.violate(property.name, ViolationKind::Safety, &nodes, message, property.citation);
    env.stopped = true;
}
