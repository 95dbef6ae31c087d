//! Names the resources that limit the runs at one load.

use rehearsal_sim::record::{ResourceKind, ResourceUsage, SteadyState};

/// The resources whose utilisation is proportional to their work. A disk's is not, because one sync
/// covers any number of writes.
const PROPORTIONAL: [ResourceKind; 3] =
    [ResourceKind::Processor, ResourceKind::Link, ResourceKind::Task];
/// A resource with this utilisation, in thousandths, is saturated.
const SATURATED: u64 = 900;
/// The utilisation from which a resource takes most of the time of a protocol that waits for it.
const DOMINANT: u64 = 500;
/// The most resources of one kind that are listed by name.
const LISTED: usize = 5;

/// The saturated processors, links and tasks, or else the workers with long queues.
pub(super) fn saturated(runs: &[SteadyState]) -> Option<String> {
    let queues = || select(runs, &[ResourceKind::Workers], |longest| (longest / 10).max(1000));
    select(runs, &PROPORTIONAL, |_| SATURATED).or_else(queues).map(|(names, _)| names)
}

/// Whether every processor, link and task could do a quarter more work.
pub(super) fn has_room(runs: &[SteadyState]) -> bool {
    busiest(runs).is_none_or(|(_, load)| load < 800)
}

/// The busiest disks, if they are syncing for most of the time.
pub(super) fn busy_disks(runs: &[SteadyState]) -> Option<String> {
    let found = select(runs, &[ResourceKind::Disk], |most| (most * 9 / 10).max(DOMINANT));
    found.map(|(names, _)| names)
}

/// The busiest processors, links and tasks, if they are busy for most of the time.
pub(super) fn dominant(runs: &[SteadyState]) -> Option<String> {
    let (names, load) = busiest(runs).filter(|(_, load)| *load >= DOMINANT)?;
    Some(format!("{names} ({}% busy), together with a limit of the protocol", load / 10))
}

/// The processors, links and tasks that are busiest at the highest sustained load, if they are busy
/// for most of the time, or if a higher load saturates any.
pub(super) fn at_capacity(runs: &[SteadyState], beyond: &[SteadyState]) -> Option<String> {
    let saturates = busiest(beyond).is_some_and(|(_, load)| load >= SATURATED);
    let (names, load) = busiest(runs).filter(|(_, load)| saturates || *load >= DOMINANT)?;
    Some(format!("{names} ({}% busy at the capacity)", load / 10))
}

/// The busiest processors, links and tasks, with their utilisation in thousandths.
pub(super) fn busiest(runs: &[SteadyState]) -> Option<(String, u64)> {
    select(runs, &PROPORTIONAL, |most| most * 9 / 10)
}

/// Finds the highest load on a resource of these kinds. Returns it with the resources of its run
/// that reach the `threshold` for it.
fn select(
    runs: &[SteadyState],
    kinds: &[ResourceKind],
    threshold: fn(u64) -> u64,
) -> Option<(String, u64)> {
    let all = runs.iter().flat_map(|run| run.resources.iter().map(move |usage| (run, usage)));
    let (run, highest) =
        all.filter(|(_, usage)| kinds.contains(&usage.kind)).max_by_key(|(_, usage)| usage.load)?;
    let groups = kinds.iter().filter_map(|kind| {
        let own = run.resources.iter().filter(|usage| usage.kind == *kind);
        describe(&Vec::from_iter(own.filter(|usage| usage.load >= threshold(highest.load))))
    });
    Some((groups.reduce(|all, next| format!("{all}, and {next}"))?, highest.load))
}

/// Lists resources of one kind: `the disks of n1, n2 and n3`.
fn describe(resources: &[&ResourceUsage]) -> Option<String> {
    let (one, several) = match resources.first()?.kind {
        ResourceKind::Processor => ("processor of", "processors of"),
        ResourceKind::Link => ("link from", "links from"),
        ResourceKind::Task => ("task", "tasks"),
        ResourceKind::Disk => ("disk of", "disks of"),
        ResourceKind::Workers => ("workers of", "workers of"),
    };
    let mut names = Vec::from_iter(resources.iter().take(LISTED).map(|usage| usage.name.clone()));
    // "The leader, n1 and n2" would read as if the leader were n1 and n2.
    names.sort_by_key(|name| name == "the leader");
    names.extend((resources.len() > LISTED).then(|| format!("{} more", resources.len() - LISTED)));
    Some(match names.split_last()? {
        (only, []) => format!("the {one} {only}"),
        (last, others) => format!("the {several} {} and {last}", others.join(", ")),
    })
}
