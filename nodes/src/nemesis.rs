//! The nemesis (Jepsen's term for a fault injector) replaces a recurring partition with individual
//! partitions. It either schedules them backwards from the end of the workload or mixes their
//! shapes as Maelstrom does. A scenario file can do neither.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::{Fault, FaultCheck, Plan, PlannedFault, Target, When};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::{Purpose, Seed, Stream};
use rehearsal_sim::record::FaultOccurrence;
use rehearsal_sim::time::{SimTime, Span, SpanRange};

use crate::config::Workload;

/// How long the last partition continues after the last request, so that a program that resends
/// each update only once, after a delay, does not converge.
const OVERHANG: Span = Span::secs(2);
const MIN_GAP: Span = Span::secs(1);
/// The shortest mean length of a random partition, which bounds the size of the schedule.
const MIN_MEAN_LENGTH: Span = Span::millis(10);
/// How many random schedules are tried to find one that ends in a partition.
const MAX_SCHEDULES: u32 = 20;

pub(crate) struct Partition {
    pub(crate) from: SimTime,
    pub(crate) to: SimTime,
    /// Empty for a ring, in which each server reaches a different majority.
    pub(crate) isolated: Vec<NodeId>,
}

pub(crate) struct Nemesis {
    /// The index of the scenario's fault that the partitions replace.
    fault: usize,
    /// The time at which the last partition heals.
    pub(crate) end: SimTime,
    /// In order of time.
    pub(crate) partitions: Vec<Partition>,
}

/// The start, period and length of an `isolate = "minority"` that recurs without a limit.
fn recurrence(planned: &PlannedFault) -> Option<(SimTime, Span, Span)> {
    let When::Every { first, gap: Distribution::Constant(every), times: None, until: None } =
        planned.when
    else {
        return None;
    };
    let minority = Fault::Partition(vec![vec![Target::Minority], vec![Target::Others]]);
    let start = first.unwrap_or(SimTime(every.0));
    (planned.fault == minority).then_some((start, every, planned.lasts?))
}

/// The start, interval and length of a recurring fault.
type Recurrence = (SimTime, Span, Span);

/// The index and the [`recurrence`] of the fault to replace, and the servers.
fn find(plan: &Plan) -> Option<(usize, Recurrence, Vec<NodeId>)> {
    let (fault, times) =
        plan.faults.iter().enumerate().find_map(|(at, one)| Some((at, recurrence(one)?)))?;
    let count = plan.nodes.iter().take_while(|node| node.role == 0).count();
    Some((fault, times, (0..).map(NodeId).take(count).collect()))
}

impl Nemesis {
    /// Schedules partitions as Jepsen's `partition-package` does. Each isolates one server, a third
    /// or half of them, or forms a ring. Returns `None` in the same cases as [`Nemesis::new`].
    pub(crate) fn random(plan: &Plan, workload: Workload, seed: u64) -> Option<Nemesis> {
        let (fault, (start, every, length), mut servers) = find(plan)?;
        let count = Some(servers.len()).filter(|count| *count > 1)?;
        let end = SimTime(plan.heal.map_or(u64::MAX, |heal| heal.0).min(plan.duration.0));
        let mut rng = Stream::new(Seed(seed), Purpose::Fault, 0);
        let [length, gap] = [length.max(MIN_MEAN_LENGTH).0, every.0.saturating_sub(length.0)]
            .map(|mean| SpanRange { lo: Span(1), hi: Span(mean.saturating_mul(2).max(2)) });
        let ring = usize::from(count < 3);
        let sizes = [1, ((count - 1) / 3).max(1), count / 2, ring];
        let mut partitions = Vec::new();
        for _ in 0..MAX_SCHEDULES {
            partitions.clear();
            let mut from = start;
            while from < end {
                let to = from.after(rng.span_in(length)).min(end);
                rng.shuffle(&mut servers);
                let mut isolated = servers[..sizes[rng.index(sizes.len())]].to_vec();
                isolated.sort_unstable();
                partitions.push(Partition { from, to, isolated });
                from = to.after(rng.span_in(gap));
            }
            // Requests after the last partition can repair a program that never retries, so choose
            // a schedule without them if the final reads are checked.
            if !workload.has_final_reads() || partitions.last().is_none_or(|last| last.to == end) {
                break;
            }
        }
        Some(Nemesis { fault, end, partitions })
    }

    /// Schedules the partitions. Returns `None` if the plan has no fault that `recurrence` accepts,
    /// or too few servers to partition.
    pub(crate) fn new(plan: &Plan, workload: Workload, seed: u64) -> Option<Nemesis> {
        let (fault, (start, every, length), mut servers) = find(plan)?;
        let count = servers.len();
        let needs_majority = workload == Workload::LinKv;
        if count < 2 + usize::from(needs_majority) {
            return None;
        }
        let end = match plan.heal {
            Some(heal) if heal.0 < plan.duration.0 => heal,
            // Heal early, to leave time for checking that requests succeed again afterwards.
            _ if needs_majority => SimTime(plan.duration.0.saturating_sub(length.0)),
            _ if workload.has_final_reads() => SimTime(plan.duration.0).after(OVERHANG),
            _ => SimTime(plan.duration.0),
        };
        let mut rng = Stream::new(Seed(seed), Purpose::Fault, 0);
        rng.shuffle(&mut servers);
        let size = ((count - 1) / 2).max(1);
        let gap = Span(every.0.saturating_sub(length.0)).max(MIN_GAP);
        let range = |lo: Span| SpanRange { lo, hi: Span(lo.0.saturating_add(lo.0 / 2)) };
        let (mut partitions, mut to) = (Vec::new(), end);
        while to > start {
            let is_long = partitions.len().is_multiple_of(2);
            let span = rng.span_in(range(if is_long { length } else { Span(length.0 / 8 + 1) }));
            let from = SimTime(to.0.saturating_sub(span.0)).max(start);
            // Long partitions isolate each server in turn.
            let first = if is_long { partitions.len() / 2 * size } else { rng.index(count) };
            let mut isolated = Vec::from_iter((0..size).map(|at| servers[(first + at) % count]));
            isolated.sort_unstable();
            partitions.push(Partition { from, to, isolated });
            to = SimTime(from.0.saturating_sub(rng.span_in(range(gap)).0));
        }
        partitions.reverse();
        Some(Nemesis { fault, end, partitions })
    }

    /// Replaces the recurring fault with the partitions.
    pub(crate) fn apply(&self, plan: &mut Plan) {
        let faults = self.partitions.iter().map(|Partition { from, to, isolated }| {
            let groups = vec![vec![Target::Nodes(isolated.clone())], vec![Target::Others]];
            let fault = if isolated.is_empty() { Fault::Ring } else { Fault::Partition(groups) };
            PlannedFault::once(*from, Some(to.since(*from)), fault)
        });
        plan.faults.splice(self.fault..=self.fault, faults);
        let shift =
            |index| if index > self.fault { index + self.partitions.len() - 1 } else { index };
        let refined = &mut plan.settings_mut().process_faults;
        *refined = std::mem::take(refined)
            .into_iter()
            .map(|(index, fault)| (shift(index), fault))
            .collect();
        let FaultCheck { scripted, optional, .. } = plan.fault_check_mut();
        if *scripted > self.fault {
            *scripted = *scripted + self.partitions.len() - 1;
        }
        optional.retain(|fault| *fault != self.fault);
        for later in optional.iter_mut().filter(|fault| **fault > self.fault) {
            *later = *later + self.partitions.len() - 1;
        }
    }

    /// Makes a fault occurrence refer to the scenario's faults again, as the shrinker requires.
    pub(crate) fn restore(&self, strike: &mut FaultOccurrence) {
        if strike.fault >= self.fault {
            strike.fault = (strike.fault + 1).saturating_sub(self.partitions.len()).max(self.fault);
        }
    }
}
