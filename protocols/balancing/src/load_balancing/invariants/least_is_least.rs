//! Checks that a least-load policy picks a backend with the lowest load.

use rehearsal_sim::invariant::{
    Cluster, Invariant, InvariantViolation, Monitor, ObservedEvent, Shared, counted,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;

use super::backend_state::{BackendState, Row};
use super::{BackendTable, ByBalancer, ByNode, sent};
use crate::load_balancing::{Event, LoadMetric, PolicyGuarantee};

/// The `least_is_least` invariant. It compares the loads that the balancer knew, even if they came
/// from stale load reports.
pub(super) const INVARIANT: Invariant<Event> = Invariant {
    name: "least_is_least",
    sentence: "a least-load policy picks the least loaded eligible backend in the balancer's view",
    citation: "HAProxy 2.6, `balance leastconn`; nginx 1.22, `least_conn`; Winston 1977",
    new: |cluster| {
        let (cluster, table) = (cluster.clone(), BackendTable::of(cluster));
        counted(
            "picks",
            |event| matches!(event, Event::Dispatched { is_picked: true, .. }),
            LeastLoadMonitor { cluster, table, balancers: ByBalancer::new() },
        )
    },
};

struct LeastLoadMonitor {
    cluster: Cluster,
    table: Shared<BackendTable>,
    balancers: ByBalancer<Loads>,
}

/// The monitor's state for one balancer. The per-backend state is in the balancer's [`Row`].
struct Loads {
    measure: LoadMetric,
    /// The last load that each backend reported, if the balancer uses reports.
    reported: Option<ByNode<u32>>,
    /// The number of eligible backends at each load.
    eligible: SortedMap<u64, u32>,
}

impl Loads {
    /// A backend's comparable load, or `None` if the backend is unusable or full.
    fn key(&self, row: &Row, backend: NodeId) -> Option<u64> {
        let state = row.of(backend);
        let weight = state.weight.get();
        let count =
            || self.reported.as_ref().map_or(state.count.get(), |reported| reported.get(backend));
        let can_take = weight > 0 && !state.is_full.get();
        can_take.then(|| key(self.measure, count(), weight.into()))
    }

    /// Applies `change` to a backend's state, and updates the counts of eligible backends.
    fn change(
        &mut self,
        row: &Row,
        backend: NodeId,
        change: impl FnOnce(&mut Loads, &BackendState),
    ) {
        let before = self.key(row, backend);
        let state = row.of(backend);
        change(self, state);
        state.is_full.set(state.count.get() >= state.limit.get());
        let now = self.key(row, backend);
        if now == before {
            return;
        }
        if let Some(before) = before {
            let as_loaded = self.eligible.get_mut(&before).expect("the old load was counted");
            *as_loaded -= 1;
            if *as_loaded == 0 {
                self.eligible.remove(&before);
            }
        }
        if let Some(now) = now {
            *self.eligible.entry(now).or_default() += 1;
        }
    }

    /// The first eligible backend with exactly this load.
    fn first_with(&self, row: &Row, load: u64) -> Option<NodeId> {
        row.all().map(|(node, _)| node).find(|node| self.key(row, *node) == Some(load))
    }
}

/// Maps a request count and a weight to a comparable load. Weights are at most 4096, so 32
/// fractional bits keep different ratios distinct.
fn key(measure: LoadMetric, count: u32, weight: u32) -> u64 {
    let by_weight = |count: u64| (count << 32) / u64::from(weight);
    match measure {
        LoadMetric::Plain => count.into(),
        LoadMetric::Weighted => by_weight(count.into()),
        LoadMetric::WeightedUnlessIdle if count == 0 => 0,
        // HAProxy truncates this ratio, so backends with nearly equal ratios tie.
        LoadMetric::WeightedUnlessIdle => (u64::from(count) + 1) * 4096 / u64::from(weight),
    }
}

impl Monitor<Event> for LeastLoadMonitor {
    fn kinds(&self) -> &'static [&'static str] {
        self.balancers.kinds()
    }

    fn wakes_with(&self) -> &'static [&'static str] {
        &["Began"]
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        if let Event::Began { promise, by_reports } = *note.event {
            let reported = by_reports.then(ByNode::new);
            let loads = match promise {
                PolicyGuarantee::Least(measure) => {
                    Some(Loads { measure, reported, eligible: SortedMap::new() })
                }
                _ => None,
            };
            self.balancers.restart(note.node, loads);
        }
        let Some(loads) = self.balancers.of(note.node) else { return Ok(()) };
        let table = self.table.get();
        let row = table.row(note.node);
        match *note.event {
            Event::Began { .. } => row.reset(),
            Event::Up { backend, weight, most } => loads.change(row, backend, |_, state| {
                state.set_weight(weight);
                state.limit.set(most);
            }),
            Event::Down { backend } | Event::Drains { backend } => {
                loads.change(row, backend, |_, state| state.set_weight(0));
            }
            Event::Heard { backend, load } => loads.change(row, backend, |loads, _| {
                loads.reported.iter_mut().for_each(|reported| *reported.of(backend) = load);
            }),
            Event::Dispatched { backend, in_flight, is_picked } => {
                let least = loads.eligible.first_key_value().map(|(least, _)| *least);
                if let Some(least) = least.filter(|_| is_picked)
                    && loads.key(row, backend).is_none_or(|key| key > least)
                {
                    let other = loads.first_with(row, least).expect("a backend has this load");
                    let sent = sent(&self.cluster, note.node, backend);
                    let message =
                        format!("{sent}, although {} had a lower load", self.cluster.name(other));
                    return Err(InvariantViolation {
                        message,
                        nodes: vec![note.node, backend, other],
                    });
                }
                loads.change(row, backend, |_, state| state.count.set(in_flight));
            }
            Event::Ended { backend, in_flight } => {
                loads.change(row, backend, |_, state| state.count.set(in_flight));
            }
        }
        Ok(())
    }
}
