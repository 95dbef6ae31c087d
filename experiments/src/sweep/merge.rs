//! Combines the journals of shards. Their rows are copied into the journal of the whole sweep, which
//! then aggregates them as it does after `--resume`.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::path::{Path, PathBuf};

use rehearsal_scenarios::Loaded;
use rehearsal_sim::record::Judgement;

use super::campaign::repeats;
use super::journal::{self, Owner, Place};
use super::{Sweep, owner};
use crate::error::Failure;
use crate::runner::lock;
use crate::text::{clean, shown, why};

/// An index of the rows in the shards' journals, which it only reads.
pub struct Merge {
    seeds: Range<u64>,
    journals: Vec<PathBuf>,
    /// The build that wrote them, which may be an earlier one than this.
    build: Option<String>,
    points: Vec<Point>,
}

/// The rows of one matrix point, or of a scenario without a matrix.
struct Point {
    number: Option<u32>,
    owner: Owner,
    /// For each seed, the index of a journal and the position in it.
    rows: BTreeMap<u64, (usize, Place)>,
}

/// What the shards have of one point.
#[non_exhaustive]
pub struct Coverage {
    pub point: Option<u32>,
    pub missing: Vec<Range<u64>>,
    pub failed: Vec<u64>,
}

impl Merge {
    pub fn new(points: &[Loaded], seeds: Range<u64>, check_budget: u64) -> Merge {
        let point = |loaded: &Loaded| Point {
            number: loaded.point.as_ref().map(|point| point.number),
            owner: owner(loaded, check_budget),
            rows: BTreeMap::new(),
        };
        Merge {
            seeds,
            journals: Vec::new(),
            build: None,
            points: points.iter().map(point).collect(),
        }
    }

    /// Indexes the intact rows of a journal, and returns whether all of it was intact.
    pub fn add(&mut self, path: &Path) -> Result<bool, Failure> {
        let read = File::open(path).and_then(|file| Ok((journal::scan(&file)?, file.metadata()?)));
        let (found, metadata) = read.map_err(|error| unreadable(path, &error))?;
        let Some(theirs) = found.owner else { return Ok(false) };
        let ours = &self.points[0].owner;
        let build = self.build.get_or_insert_with(|| theirs.build.clone());
        if theirs.version != ours.version || theirs.build != *build {
            let version = clean(&theirs.version);
            return Err(Failure::new(
                format!("{} was written by another build (version {version})", shown(path)),
                "run every shard with copies of one executable",
            ));
        }
        let Some(point) = self.points.iter_mut().find(|point| point.owner.key == theirs.key) else {
            return Err(Failure::new(
                format!("{} belongs to another sweep, of {}", shown(path), clean(&theirs.scenario)),
                "its scenario or options differ from those of the shards; leave it out",
            ));
        };
        self.journals.push(path.to_owned());
        let rows = found.known.range(self.seeds.clone());
        for (seed, place) in
            rows.filter(|(seed, it)| it.repeated == repeats(**seed, self.seeds.start))
        {
            let (other, known) =
                point.rows.entry(*seed).or_insert((self.journals.len() - 1, *place));
            if known.crc != place.crc {
                let (one, other) = (shown(path), shown(&self.journals[*other]));
                return Err(Failure::new(
                    format!("seed {seed} has different results in {other} and {one}"),
                    format!(
                        "the protocol may be nondeterministic; try `run --seed {seed} --twice`"
                    ),
                ));
            }
        }
        Ok(found.damaged == 0 && found.end == metadata.len())
    }

    /// Whether the shards were run by another executable than this one.
    pub fn is_of_another_build(&self) -> bool {
        self.build.as_ref().is_some_and(|build| *build != self.points[0].owner.build)
    }

    /// The missing and failed seeds of each point. With `fail_fast`, nothing after the first failure
    /// is needed.
    pub fn coverage(&self, fail_fast: bool) -> Vec<Coverage> {
        let mut all = Vec::new();
        for point in &self.points {
            let failed = point.rows.iter().filter(|(_, (_, row))| row.verdict == Judgement::Fail);
            let failed: Vec<u64> = failed.map(|(seed, _)| *seed).collect();
            let stop = failed.first().copied().filter(|_| fail_fast);
            let end = stop.unwrap_or(self.seeds.end);
            let present = point.rows.range(..end).map(|(seed, _)| *seed);
            let starts = [self.seeds.start].into_iter().chain(present.clone().map(|seed| seed + 1));
            let gaps = starts.zip(present.chain([end])).map(|(start, end)| start..end);
            let missing = gaps.filter(|gap| !gap.is_empty()).collect();
            all.push(Coverage { point: point.number, missing, failed });
            if stop.is_some() {
                break;
            }
        }
        all
    }
}

impl Sweep<'_> {
    /// Copies the shards' rows into the journal, unless it has them already.
    pub fn import(&mut self, merge: &Merge) -> Result<(), Failure> {
        let owner = owner(self.loaded, self.config.options.check_budget);
        let points = merge.points.iter().filter(|point| point.owner == owner);
        let mut journal = lock(&self.journal);
        // There may be more shards than file descriptors.
        let mut open: Option<(usize, File)> = None;
        for (seed, (index, place)) in points.flat_map(|point| &point.rows) {
            if self.places.get(seed).is_some_and(|known| known.crc == place.crc) {
                continue;
            }
            let path = &merge.journals[*index];
            let file = match open.take() {
                Some((current, file)) if current == *index => file,
                _ => File::open(path).map_err(|error| unreadable(path, &error))?,
            };
            let row = place.read(&file, path)?;
            self.places.insert(*seed, journal.append(&row, &journal::text(&row))?);
            open = Some((*index, file));
        }
        journal.keep()
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(format!("cannot read {}: {}", shown(path), why(error)), "copy the shard again")
}
