//! Compares a sweep with a baseline, which is the stored summary of an earlier sweep (`--against`).

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use rehearsal_scenarios::text::read_file;
use rehearsal_sim::metrics::MetricDefinitions;
use serde::Serialize;

use super::column::Band;
use super::row::Unit;
use super::summary::Baseline;
use crate::error::Failure;
use crate::text;

/// The size limit of a baseline file. It is enough for the digests of 20 million seeds.
const MAX_BYTES: u64 = 512 << 20;

/// The differences between a sweep and its baseline. Verdicts and digests are compared for the
/// seeds that both ran. Each median covers all seeds of its own sweep.
#[derive(Clone, Debug, Serialize)]
pub struct BaselineDiff {
    /// The simulator version that ran the baseline.
    pub version: String,
    /// The half-open seed range of the baseline.
    pub seeds: [u64; 2],
    /// Whether both sweeps have the same seed range.
    pub same_seeds: bool,
    /// Whether scenario, settings or planted bugs differ.
    pub changed_scenario: bool,
    /// The number of seeds that both sweeps ran.
    pub compared: u64,
    /// The number of common seeds whose digests differ.
    pub behave_differently: u64,
    /// The seeds that fail in this sweep but not in the baseline.
    pub newly_failing: Vec<u64>,
    /// The seeds that fail in the baseline and pass in this sweep.
    pub newly_passing: Vec<u64>,
    /// The number of seeds that are inconclusive in exactly one of the sweeps.
    pub changed_inconclusive: u64,
    /// The medians of the measures and metrics that have a value in both sweeps.
    pub medians: Vec<Median>,
    /// The medians of [`Baseline::shown`].
    #[serde(skip)]
    pub shown: Vec<Median>,
}

/// The median of one measure in the baseline (`old`) and in this sweep (`new`).
#[derive(Clone, Debug, Serialize)]
pub struct Median {
    pub name: String,
    pub unit: Unit,
    pub old: i64,
    pub new: i64,
    pub difference: i64,
}

/// Reads a baseline, and checks that it is comparable with the requested scenario, protocol and
/// seeds.
pub fn read_baseline(
    path: &Path,
    (scenario, protocol): (&str, &str),
    seeds: &Range<u64>,
) -> Result<Baseline, Failure> {
    let shown = text::display_path(path);
    let text = read_file(path, MAX_BYTES).map_err(|error| {
        Failure::new(
            format!("cannot read {shown}: {}", text::describe_io_error(&error)),
            "--against takes the sweep.json of an earlier sweep",
        )
    })?;
    let old: Baseline = serde_json::from_str(&text).map_err(|error| {
        let why = match error.classify() {
            serde_json::error::Category::Data => "the JSON is not a sweep summary",
            serde_json::error::Category::Eof => "unexpected end of file",
            _ => "invalid JSON",
        };
        Failure::new(
            format!("{shown} is not a valid sweep.json: {why}"),
            "--against takes the sweep.json from the results folder of an earlier sweep",
        )
    })?;
    let [first, end] = old.seeds;
    let is_complete = end.checked_sub(first).is_some_and(|count| count == old.digests.len() as u64);
    if !is_complete || end == first {
        return Err(Failure::new(
            format!("{shown} is an incomplete sweep.json: its seeds and digests do not match"),
            "run that sweep again",
        ));
    }
    if (stem(&old.scenario), old.protocol.as_str()) != (stem(scenario), protocol) {
        return Err(Failure::new(
            format!(
                "{shown} is a sweep of {} ({}), but this sweep runs {} ({protocol})",
                text::escape_controls(&old.scenario),
                text::escape_controls(&old.protocol),
                text::escape_controls(scenario)
            ),
            "compare with a sweep of the same scenario",
        ));
    }
    if common(&old, seeds).is_empty() {
        return Err(Failure::new(
            format!(
                "{shown} covers seeds {first}..{end}, which do not overlap {}..{}",
                seeds.start, seeds.end
            ),
            format!("use --seeds {first}..{end}"),
        ));
    }
    Ok(old)
}

/// The scenario's name without its directory and extension, such as `leader-crash`.
fn stem(scenario: &str) -> &str {
    let name = scenario.rsplit(['/', '\\']).next().unwrap_or_default();
    name.strip_suffix(".toml").unwrap_or(name)
}

fn common(old: &Baseline, seeds: &Range<u64>) -> Range<u64> {
    old.seeds[0].max(seeds.start)..old.seeds[1].min(seeds.end)
}

/// Compares a sweep with its baseline. They may have no seeds in common if the new sweep stopped
/// early.
pub(super) fn compare(old: &Baseline, new: &Baseline) -> BaselineDiff {
    let seeds = common(old, &(new.seeds[0]..new.seeds[1]));
    let set = |seeds: &[u64]| seeds.iter().copied().collect::<BTreeSet<u64>>();
    let (failed, fails, inconclusive) =
        (set(&old.failed_seeds), set(&new.failed_seeds), set(&new.inconclusive_seeds));
    let both = |seed: &u64| seeds.contains(seed);
    let newly_failing = fails.difference(&failed).copied().filter(both).collect();
    let newly_passing =
        failed.iter().copied().filter(|seed| !fails.contains(seed) && !inconclusive.contains(seed));
    let digest = |facts: &Baseline, seed: u64| {
        let at = usize::try_from(seed - facts.seeds[0]).ok();
        at.and_then(|at| facts.digests.get(at)).cloned()
    };
    let differs = |seed: &u64| digest(old, *seed) != digest(new, *seed);
    let was_inconclusive = set(&old.inconclusive_seeds);
    let changed = was_inconclusive.symmetric_difference(&inconclusive).copied().filter(both);
    BaselineDiff {
        version: old.version.clone(),
        seeds: old.seeds,
        same_seeds: old.seeds == new.seeds,
        changed_scenario: old.fingerprint != new.fingerprint,
        compared: seeds.end.saturating_sub(seeds.start),
        behave_differently: seeds.clone().filter(differs).count() as u64,
        newly_failing,
        newly_passing: newly_passing.filter(both).collect(),
        changed_inconclusive: changed.count() as u64,
        medians: medians(&old.measures, &new.measures, false)
            .into_iter()
            .chain(medians(&old.metrics, &new.metrics, true))
            .collect(),
        shown: shown_medians(old, new),
    }
}

fn shown_medians(old: &Baseline, new: &Baseline) -> Vec<Median> {
    // An older version's baseline has no `measured`, so compare what both sweeps have.
    let measured = if old.measured.is_empty() { &[][..] } else { &new.measured };
    let sides = [old.shown(), new.replaced_by(measured)];
    let mut all = medians(&sides[0], &sides[1], true);
    all.retain(|Median { name, .. }| {
        MetricDefinitions::measures().all(|measure| measure != name)
            || sides.iter().all(|side| side.iter().any(|band| band.name == *name))
    });
    all
}

/// Pairs the medians of both sweeps by name. A name that one sweep lacks is skipped, unless
/// `missing_is_zero` is set: a sweep omits metrics that are zero in every run.
fn medians(old: &[Band], new: &[Band], missing_is_zero: bool) -> Vec<Median> {
    fn find<'a>(bands: &'a [Band], name: &str) -> Option<&'a Band> {
        bands.iter().rfind(|band| band.name == name)
    }
    let mut names: Vec<&str> = new.iter().map(|band| band.name.as_str()).collect();
    names
        .extend(old.iter().map(|band| band.name.as_str()).filter(|name| find(new, name).is_none()));
    let median = |name: &str| {
        let (old, new) = (find(old, name), find(new, name));
        let unit = new.or(old)?.unit;
        let value = |band: Option<&Band>| match band {
            Some(band) => (band.runs > 0).then_some(band.median),
            None => missing_is_zero.then_some(0),
        };
        let (old, new) = (value(old)?, value(new)?);
        Some(Median { name: name.to_owned(), unit, old, new, difference: new.saturating_sub(old) })
    };
    names.into_iter().filter_map(median).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(seeds: [u64; 2], digests: &str, failed: &[u64]) -> Baseline {
        let own = str::to_owned;
        let band = |name: &str, median| Band {
            name: own(name),
            unit: Unit::Count,
            runs: seeds[1] - seeds[0],
            p5: 0,
            median,
            p95: 9,
            least: 0,
            most: 9,
            most_seed: None,
        };
        Baseline {
            measured: Vec::new(),
            scenario: own("s"),
            protocol: own("p"),
            version: own("1"),
            fingerprint: own("f"),
            seeds,
            asked: None,
            measures: vec![band("events", seeds[1].try_into().unwrap())],
            metrics: vec![band(&format!("m{}", seeds[0]), 4)],
            failed_seeds: failed.to_vec(),
            inconclusive_seeds: Vec::new(),
            digests: digests.chars().map(String::from).collect(),
        }
    }

    #[test]
    fn only_common_seeds_are_compared() {
        let old = facts([0, 6], "abcdef", &[0, 2, 4]);
        let new = facts([2, 9], "cXefghi", &[3, 4, 8]);
        let found = compare(&old, &new);
        assert_eq!((found.compared, found.behave_differently), (4, 1));
        assert_eq!((found.newly_failing, found.newly_passing), (vec![3], vec![2]));
        let medians: Vec<(&str, i64)> =
            found.medians.iter().map(|one| (one.name.as_str(), one.difference)).collect();
        assert_eq!(medians, [("events", 3), ("m2", 4), ("m0", -4)]);
    }

    #[test]
    fn a_scenario_name_ignores_directory_and_extension() {
        for path in
            ["raft/leader-crash", "leader-crash.toml", "./a/leader-crash.toml", "C:\\leader-crash"]
        {
            assert_eq!(stem(path), "leader-crash");
        }
    }

    #[test]
    fn a_sweep_does_not_differ_from_itself() {
        let one = facts([3, 6], "abc", &[4]);
        let found = compare(&one, &one);
        assert_eq!((found.compared, found.behave_differently), (3, 0));
        assert!(found.newly_failing.is_empty() && found.newly_passing.is_empty());
        assert!(found.medians.iter().all(|median| median.difference == 0));
    }
}
