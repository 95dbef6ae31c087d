//! Creates the next schedule: a new one, or a mutation of one in the corpus.

use std::sync::Arc;

use rehearsal_sim::observe::Step;

use super::corpus::Corpus;
use super::faults::{Generator, Site};
use super::random::Rng;
use super::schedule::Schedule;
use super::space::{Generated, Space};

/// The percentage of schedules that start from scratch.
const NEW_PERCENT: u64 = 25;
/// The maximum number of faults that the search adds to one run.
const MAX_FAULTS: usize = 32;
/// Run seeds are below this, so that they are short and fit a TOML integer.
const SEEDS: u64 = 1_000_000_000;

pub(super) fn next(space: &Space<'_>, corpus: &mut Corpus, rng: &mut Rng) -> Arc<Schedule> {
    let parent = if rng.percent(NEW_PERCENT) { None } else { corpus.select(space.heal, rng) };
    let mut schedule = match parent {
        None => generate(space, rng),
        Some((parent, step)) if rng.percent(85) => branch(space, parent, &step, rng),
        Some((parent, step)) => perturb(space, parent, &step, rng),
    };
    schedule.faults.truncate(MAX_FAULTS);
    Arc::new(schedule)
}

fn generate(space: &Space<'_>, rng: &mut Rng) -> Schedule {
    let generated = match rng.below(16) {
        0 => Generated::Nothing,
        1..=5 => Generated::SettingsAndFaults,
        _ => Generated::Settings,
    };
    let seed = rng.below(SEEDS);
    let setup = Arc::new(space.setup(seed, generated));
    let count = rng.below(if generated == Generated::SettingsAndFaults { 2 } else { 8 });
    let mut generator = Generator { space, setup: &setup, rng };
    let faults = (0..count).filter_map(|_| generator.after(0)).collect();
    Schedule { seed, setup, faults }
}

/// Keeps the run up to `step`, and changes what happens next.
fn branch(space: &Space<'_>, mut schedule: Schedule, step: &Step, rng: &mut Rng) -> Schedule {
    let now = step.at.0;
    if rng.percent(70) {
        schedule.faults.retain(|fault| fault.start <= now);
    }
    // Ending a fault here restarts a node or delivers old messages in the state just reached.
    let end_percent = 50 * rng.below(3);
    for fault in schedule.faults.iter_mut().filter(|fault| fault.start <= now && now < fault.end) {
        if rng.percent(end_percent) {
            fault.end = now + 1;
        } else if rng.percent(25) {
            fault.end = now.saturating_add(rng.log_uniform(schedule.setup.latency, space.heal));
        }
    }
    let (here, later) = (1 + rng.below(4) / 3, rng.below(3));
    let mut generator = Generator { space, setup: &schedule.setup, rng };
    schedule.faults.extend((0..here).filter_map(|_| generator.at(Site::of(step))));
    schedule.faults.extend((0..later).filter_map(|_| generator.after(now + 1)));
    schedule
}

/// Changes how the run gets to `step`: its settings, its seed or an earlier fault.
fn perturb(space: &Space<'_>, mut schedule: Schedule, step: &Step, rng: &mut Rng) -> Schedule {
    match (rng.below(6), rng.index(schedule.faults.len())) {
        (0, _) => {
            schedule.seed = rng.below(SEEDS);
            let setup = space.setup(schedule.seed, Generated::Settings);
            // The faults refer to nodes by name.
            if setup.servers >= schedule.setup.servers {
                schedule.setup = Arc::new(setup);
            }
        }
        (1, Some(index)) => drop(schedule.faults.remove(index)),
        _ => {
            let mut site = Site::of(step);
            site.at = site.at.saturating_sub(rng.log_uniform(schedule.setup.latency, site.at));
            schedule.faults.extend(Generator { space, setup: &schedule.setup, rng }.at(site));
        }
    }
    schedule
}
