//! Runs one seed of a scenario file exactly once, for `println!` and debuggers.

use rehearsal_scenarios::{Request, load};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::{Record, RunVerdict};

use crate::reproduce::Source;
use crate::violations::reasons;
use crate::{page, property};

/// Runs a scenario file (relative to the crate under test) or a bundled scenario with one seed, or with
/// the file's own seed for `None`. Returns the traced record.
///
/// The simulation runs exactly once, on the calling thread, so a `println!` or a breakpoint in the
/// protocol is reached once per step. An inconclusive run prints its reasons and returns.
///
/// # Panics
/// If the run fails, with the violation and its causal chain. Also if the scenario is invalid.
#[track_caller]
pub fn replay_file(source: &str, seed: impl Into<Option<u64>>, catalog: &[Entry]) -> Record {
    replay(&Request::of(source), seed.into(), catalog)
}

/// Like [`replay_file`], for one point of a scenario's matrix. Points are numbered from 1.
///
/// # Panics
/// As [`replay_file`] does.
#[track_caller]
pub fn replay_point(
    source: &str,
    point: u32,
    seed: impl Into<Option<u64>>,
    catalog: &[Entry],
) -> Record {
    replay(&Request { point: Some(point), ..Request::of(source) }, seed.into(), catalog)
}

#[track_caller]
fn replay(request: &Request<'_>, seed: Option<u64>, catalog: &[Entry]) -> Record {
    let run = load(request, catalog).and_then(|loaded| {
        let seed = seed.unwrap_or(loaded.plan.seed);
        Ok((loaded.entry.run)(&*loaded.plan_for(seed)?, seed, &RunOptions::TRACED))
    });
    let record = match run {
        Ok(record) => record,
        Err(report) => panic!("cannot replay {}:\n{report}", request.source),
    };
    let head = &record.head;
    match head.verdict {
        RunVerdict::Pass => {}
        RunVerdict::Inconclusive => {
            let reasons: String = reasons(head).map(|line| format!("\n  {line}")).collect();
            eprintln!("inconclusive: {}{reasons}", property::name(head));
        }
        RunVerdict::Fail => {
            let call = Source::File(request.source).call(head, request.point);
            let page = page::in_build_folder(&record, &call);
            panic!("{}{page}", property::describe(head, &record));
        }
    }
    record
}
