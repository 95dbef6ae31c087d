//! Runs one scenario with many seeds. The result depends neither on the number of threads nor on
//! interruptions: finished seeds are journaled, and aggregated in seed order.

mod aggregate;
mod baseline;
mod build;
mod campaign;
mod column;
mod journal;
mod measured;
mod merge;
mod pooled;
mod row;
mod shard;
mod shrink;
mod summary;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use rehearsal_scenarios::Loaded;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunSummary, RunVerdict};
use rehearsal_sim::simulation::Digest;

use self::build::Build;
use self::campaign::repeats;
use self::journal::{Header, RowLocation};
use crate::error::Failure;
use crate::exec;
use crate::host::Host;
use crate::runner::{Options, Runner, lock};

pub use aggregate::Hits;
pub use baseline::{BaselineDiff, Median, read_baseline};
pub use column::{Band, Distribution};
pub use journal::{JOURNAL, Journal, Reuse};
pub use merge::{Coverage, Merge};
pub use row::Unit;
pub use shard::Shard;
pub use summary::{Baseline, Outcome, PlotData, Summary};

/// The number of digits of the sweep's key that appear in its folder name.
const FOLDER_KEY_DIGITS: usize = 8;

/// The settings of a sweep.
pub struct Config {
    pub seeds: Range<u64>,
    /// Stop at the lowest failing seed.
    pub fail_fast: bool,
    /// Run only this part of the seeds.
    pub shard: Option<Shard>,
    pub reuse: Reuse,
    /// The maximum number of failures that the summary describes in detail.
    pub failures: usize,
    pub options: Options,
}

/// The contents of the journal at the time it was opened.
pub struct Recovered {
    pub seeds: u64,
    /// Whether the sweep reuses the seeds that it found in the journal. Otherwise they were
    /// discarded.
    pub is_kept: bool,
    pub damaged_lines: u64,
}

/// A sweep with an open journal.
pub struct Sweep<'a> {
    loaded: &'a Loaded,
    config: Config,
    header: Header,
    /// The first seed of the whole sweep, even in a shard.
    first_seed: u64,
    started: Instant,
    /// Journal positions of the reused rows and of the rows that did not pass.
    locations: BTreeMap<u64, RowLocation>,
    /// The folder that contains the journal.
    pub folder: PathBuf,
    /// The journal, which is shared so that an interrupt handler can sync it.
    pub journal: Arc<Mutex<Journal>>,
}

impl<'a> Sweep<'a> {
    /// Opens the journal in a subfolder of `parent`. The journal of a merge belongs to the build that
    /// ran the shards, so no other build can add rows to it.
    pub fn open(
        loaded: &'a Loaded,
        mut config: Config,
        parent: &Path,
        merge: Option<&Merge<'_>>,
    ) -> Result<(Sweep<'a>, Recovered), Failure> {
        let build = merge.and_then(|merge| merge.build.clone()).unwrap_or_else(Build::current);
        let header = header(loaded, config.options.check_budget, build);
        let first_seed = config.seeds.start;
        let mut name = format!("sweep-{}", &header.key[..FOLDER_KEY_DIGITS]);
        if let Some(shard) = config.shard {
            config.seeds = shard.seeds(&config.seeds);
            name += &format!("-shard-{}-of-{}", shard.index, shard.count);
        }
        let folder = parent.join(name);
        let started = Instant::now();
        let (journal, found) = Journal::open(&folder, &header, config.reuse)?;
        let mut locations = found.known;
        let seeds = if found.is_kept {
            // Reuse a row only if it had the determinism check exactly when this sweep requires
            // one. That depends on the first seed, which may have changed.
            locations.retain(|seed, location| {
                config.seeds.contains(seed) && location.repeated == repeats(*seed, first_seed)
            });
            locations.len()
        } else {
            std::mem::take(&mut locations).len()
        };
        let recovered =
            Recovered { seeds: seeds as u64, is_kept: found.is_kept, damaged_lines: found.damaged };
        let journal = Arc::new(Mutex::new(journal));
        Ok((
            Sweep { loaded, config, header, first_seed, started, locations, folder, journal },
            recovered,
        ))
    }

    /// Runs the missing seeds and summarizes all of them, in comparison with `old` if given.
    /// `reproduce` returns the command that repeats a run.
    pub fn run(
        &mut self,
        old: Option<&Baseline>,
        reproduce: &dyn Fn(&RunSummary) -> String,
    ) -> Result<Summary, Failure> {
        let (loaded, config) = (self.loaded, &self.config);
        let runner = Runner::new(config.seeds.clone(), config.options.jobs);
        let threads = runner.threads;
        let (mut aggregate, locations) = self.aggregate(runner)?;
        self.locations.extend(locations);
        let wall_ns = u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX);
        let host = Host::new(wall_ns, threads);
        let (first, end) = (config.seeds.start, config.seeds.start + aggregate.runs);
        let mut unexercised_seeds = std::mem::take(&mut aggregate.unexercised);
        if loaded.swarm.is_none() || aggregate.evidence.unexercised().is_some() {
            unexercised_seeds.clear();
        }
        // If any seed passed, every scripted fault had an effect at least once. Seeds in which a
        // fault had no effect then do not make the sweep inconclusive.
        if aggregate.runs > (aggregate.failed.len() + aggregate.inconclusive.len()) as u64 {
            unexercised_seeds.append(&mut aggregate.missed_faults);
        }
        let not_passed = self.locations.range(..end).filter(|(seed, location)| {
            location.verdict != RunVerdict::Pass && unexercised_seeds.binary_search(seed).is_err()
        });
        // List failed runs first, so that inconclusive runs cannot fill the limited list.
        let with =
            |verdict| not_passed.clone().filter(move |(_, location)| location.verdict == verdict);
        let described = with(RunVerdict::Fail).chain(with(RunVerdict::Inconclusive));
        let mut failures = Vec::new();
        for (seed, _) in described.take(config.failures) {
            let head = self.head(*seed)?;
            failures.push(Outcome { reproduce: reproduce(&head), head, minimal: None });
        }
        let numbers = aggregate.numbers(&loaded.entry);
        let facts = Baseline {
            scenario: loaded.plan.scenario.clone(),
            protocol: loaded.entry.name.to_owned(),
            version: self.header.version.clone(),
            fingerprint: loaded.fingerprint.clone(),
            seeds: [first, end],
            asked: (end != config.seeds.end).then_some([first, config.seeds.end]),
            measures: numbers.measures,
            metrics: numbers.metrics,
            measured: numbers.measured,
            digests: aggregate.digests.iter().map(|digest| format!("{digest:016x}")).collect(),
            failed_seeds: std::mem::take(&mut aggregate.failed),
            inconclusive_seeds: std::mem::take(&mut aggregate.inconclusive),
        };
        let (failed, inconclusive) =
            (facts.failed_seeds.len() as u64, facts.inconclusive_seeds.len() as u64);
        let hit = |name: &String| {
            let probe = numbers.probes.iter().any(|hits| hits.name == *name && hits.seeds > 0);
            probe || facts.metrics.iter().any(|band| band.name == *name && band.most > 0)
        };
        // Coverage goals apply to the whole sweep, so a single shard does not check them.
        let swarm = loaded.swarm.iter().filter(|_| config.shard.is_none());
        let goals = swarm.flat_map(|swarm| swarm.coverage_goals(aggregate.runs));
        let unreached = goals.filter(|name| !hit(name)).cloned().collect();
        Ok(Summary {
            passed: aggregate.runs - failed - inconclusive,
            failed,
            inconclusive,
            legally_stuck: aggregate.stalled,
            repeated: aggregate.repeated,
            latency_ns: aggregate.latencies.summary(),
            probes: numbers.probes,
            unreached,
            digest: aggregate.digest(),
            evidence: aggregate.evidence,
            unexercised_seeds,
            failures,
            against: old.map(|old| baseline::compare(old, &facts)),
            host,
            definitions: loaded.entry.metric_definitions(),
            labels: loaded.entry.vocabulary().properties,
            plot_data: aggregate.plot_data,
            facts,
        })
    }

    /// Reads the result of a seed that did not pass from the journal.
    pub fn head(&self, seed: u64) -> Result<RunSummary, Failure> {
        let row = lock(&self.journal).read(&self.locations[&seed])?;
        Ok(*row.head.expect("the row of a run that did not pass stores its summary"))
    }

    /// Reruns the first failing seed with a trace.
    pub fn trace_first(&self, summary: &Summary) -> Result<Option<Record>, Failure> {
        let Some(first) = summary.failures.first() else { return Ok(None) };
        let run_options =
            RunOptions { check_budget: self.config.options.check_budget, ..RunOptions::TRACED };
        let mut record = exec::run(
            &self.loaded.entry,
            &*exec::plan(self.loaded, first.head.seed)?,
            first.head.seed,
            &run_options,
        )?;
        // The trace of a nondeterministic run may not show the reported failure.
        if record.head.digest != first.head.digest {
            record.trace = Default::default();
        }
        Ok(Some(record))
    }
}

/// Builds the journal header, which identifies everything that determines the results except the
/// seeds.
fn header(loaded: &Loaded, check_budget: u64, Build { version, id }: Build) -> Header {
    let mut digest = Digest::default();
    for text in [&version, loaded.entry.name, &loaded.fingerprint] {
        digest.text(text);
    }
    digest.word(check_budget);
    Header { key: digest.to_string(), scenario: loaded.plan.scenario.clone(), version, build: id }
}
