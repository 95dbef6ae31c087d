//! Runs the seeds of a sweep. Rows are journaled as they finish and aggregated in seed order.

use std::collections::BTreeMap;

use rehearsal_sim::plan::Watch;
use rehearsal_sim::record::{Judgement, Record};

use super::Sweep;
use super::journal::{self, Place};
use super::row::Row;
use super::tally::Tally;
use crate::determinism::{self, REPEAT};
use crate::error::Failure;
use crate::exec;
use crate::planted::{self, UNRELATED};
use crate::progress::Task;
use crate::runner::{Event, Runner, lock};

/// Whether this seed gets the determinism check in a sweep that starts at `first`.
pub(super) fn repeats(seed: u64, first: u64) -> bool {
    (seed - first).is_multiple_of(REPEAT)
}

/// A row, and its journal line if it is not in the journal yet.
type Finished = (Row, Option<String>);

impl Sweep<'_> {
    /// Aggregates all seeds. Also returns the journal positions of the new rows that did not pass.
    pub(super) fn tally(
        &self,
        mut runner: Runner,
    ) -> Result<(Tally, BTreeMap<u64, Place>), Failure> {
        let config = &self.config;
        let mut failed = self.places.iter().filter(|(_, place)| place.verdict == Judgement::Fail);
        let mut indicator = (config.options.progress)(Task::Seeds {
            total: config.seeds.end - config.seeds.start,
            known: self.places.len() as u64,
            failed: failed.clone().count() as u64,
        });
        if let Some((seed, _)) = failed.next().filter(|_| config.fail_fast) {
            runner.seeds.end = seed + 1;
        }
        let (mut tally, mut places) = (Tally::default(), BTreeMap::new());
        let handle = |event: Event<'_, Finished>| {
            match event {
                Event::Finished((row, line)) => {
                    let Some(line) = line.take() else { return Ok(()) };
                    let place = lock(&self.journal).append(row, &line)?;
                    if row.verdict != Judgement::Pass {
                        places.insert(row.seed, place);
                    }
                    indicator.finished(row.verdict == Judgement::Fail);
                }
                Event::Next(_, (row, _)) => tally.take(&row),
                Event::Tick => {
                    lock(&self.journal).keep()?;
                    indicator.refresh();
                }
            }
            Ok(())
        };
        let is_last = |(row, _): &Finished| config.fail_fast && row.verdict == Judgement::Fail;
        let outcome = runner.run(|seed| self.row(seed), is_last, handle);
        // Sync the finished rows even after an error, so that the sweep can be resumed.
        outcome.and(lock(&self.journal).keep())?;
        Ok((tally, places))
    }

    /// Reads the row of a seed from the journal, or runs the seed.
    fn row(&self, seed: u64) -> Result<Finished, Failure> {
        if let Some(place) = self.places.get(&seed) {
            return Ok((lock(&self.journal).read(place)?, None));
        }
        let entry = &self.loaded.entry;
        let plan = exec::plan(self.loaded, seed)?;
        let repeated = repeats(seed, self.first_seed);
        let (watch, run) =
            (self.config.options.watch(), |watch: &Watch| exec::run(entry, &plan, seed, watch));
        let record = if repeated { determinism::run_twice(&watch, run) } else { run(&watch) }?;
        let active = record.active_throughput(&plan);
        let is_unrelated = planted::is_bug_search(&plan)
            && planted::is_unrelated(entry, &plan, &record.head, &watch)?;
        let mut row = Row::of(record.head, &record.latencies, &record.series, repeated);
        row.metrics.extend(active.map(|rate| (Record::ACTIVE_THROUGHPUT.to_owned(), rate)));
        row.evidence.warnings.extend(is_unrelated.then(|| (format!("the run {UNRELATED}"), 1)));
        let line = journal::text(&row);
        Ok((row, Some(line)))
    }
}
