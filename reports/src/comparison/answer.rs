//! The sentence that opens a comparison of two candidates.

use rehearsal_core::sort::CompactSort;

use super::{Difference, Verdict};
use crate::format::{self, plural};
use crate::grid::Grid;

/// The number of measures that the sentence gives for the better side.
const MAX_MEASURES: usize = 2;
/// A smaller ratio does not count against a side that is better in other measures.
const SLIGHT: f64 = 1.02;

pub(super) fn sentence(differences: &[Difference], grid: &Grid<'_>) -> String {
    let [a, b] = &grid.points[..] else { return String::new() };
    let keys = grid.decisive();
    let main: Vec<&Difference> =
        differences.iter().filter(|one| keys.contains(&one.key())).collect();
    // Speed does not make a candidate better if it is also less correct, or lacks a result.
    let mut caveats = Vec::new();
    for (point, other) in [(a, b), (b, a)] {
        let (name, [passed, failed, undecided]) = (&point.label, point.outcomes.verdicts);
        if failed > other.outcomes.verdicts[1] {
            let runs = plural(passed + failed + undecided, "run");
            let others = other.outcomes.verdicts[1];
            caveats.push(format!(
                "{name} fails {failed} of {runs}, and {} fails {others}.",
                other.label
            ));
        }
        if point.expected_violations() != other.expected_violations() {
            caveats.extend(point.expected_violations().map(|what| format!("{name} {what}.")));
        }
        let lacks =
            |key: &&&str| other.spreads.contains_key(**key) && !point.spreads.contains_key(**key);
        let lacking = keys.iter().find(lacks).map(|key| grid.definitions.get(key).label);
        caveats.extend(lacking.map(|label| format!("{name} has no data for {label}.")));
    }
    // A side that fails can look fast, because its figures omit the work that it never did.
    let mut sides = advantages(&main, grid);
    let failed = [a, b].map(|point| point.outcomes.verdicts[1]);
    if failed[0] != failed[1] && sides.iter().all(|side| !side.is_empty()) {
        sides[usize::from(failed[1] > failed[0])].clear();
    }
    let result = match sides {
        [for_a, for_b] if for_a.is_empty() && for_b.is_empty() => tie(&main, differences, grid),
        [for_a, for_b] if for_a.is_empty() || for_b.is_empty() => {
            let (name, all) = if for_b.is_empty() { (&a.label, for_a) } else { (&b.label, for_b) };
            let is_slight = |one: &&Difference| !one.is_significant() || size(one, grid) < SLIGHT;
            let verb = match main.iter().all(is_slight) {
                _ if !caveats.is_empty() => "leads in",
                true => "is slightly better:",
                false => "is better:",
            };
            format!("{name} {verb} {}.", all.join(", and "))
        }
        [for_a, for_b] => format!(
            "{}{} leads in {}, and {} in {}.",
            if caveats.is_empty() { "Neither is better overall: " } else { "" },
            a.label,
            for_a[0],
            b.label,
            for_b[0]
        ),
    };
    caveats.push(result);
    caveats.join(" ")
}

fn size(one: &Difference, grid: &Grid<'_>) -> f64 {
    grid.ratio(one.key(), [one.mean_a, one.mean_b])
}

/// Describes the largest significant differences in favour of A, and of B.
fn advantages(main: &[&Difference], grid: &Grid<'_>) -> [Vec<String>; 2] {
    let mut significant: Vec<_> = main.iter().filter(|one| one.is_significant()).collect();
    significant.compact_sort_by(|a, b| size(b, grid).total_cmp(&size(a, grid)));
    let mut sides = [Vec::new(), Vec::new()];
    for (index, one) in significant.into_iter().enumerate() {
        let is_lower_better = grid.definitions.get(one.key()).is_lower_better;
        let side = usize::from(is_lower_better == Some(one.verdict == Verdict::Lower));
        if sides[side].len() < MAX_MEASURES && (index == 0 || size(one, grid) >= SLIGHT) {
            sides[side].push(describe(one, side, grid));
        }
    }
    sides
}

/// One side's mean against the other's: `p99 latency 5 ms against 20 ms (75 % lower)`.
fn describe(one: &Difference, side: usize, grid: &Grid<'_>) -> String {
    let (metric, means) = (grid.definitions.get(one.key()), [one.mean_a, one.mean_b]);
    let (own, other) = (means[side], means[1 - side]);
    let [first, second] = [own, other].map(|mean| format::scaled(&metric, mean));
    format!("{} {first} against {second}{}", metric.label, format::relative(own, other))
}

fn tie(main: &[&Difference], all: &[Difference], grid: &Grid<'_>) -> String {
    if all.iter().all(|one| one.pairs < 2) {
        return "One seed cannot show whether the difference is significant.".to_owned();
    }
    if all.iter().all(|one| one.verdict == Verdict::Same) {
        return "The measures that both have are the same in every seed.".to_owned();
    }
    let labels = main.iter().take(4).map(|one| grid.definitions.get(one.key()).label);
    let labels = format::list(&labels.collect::<Vec<_>>(), "or");
    let other = all.iter().find(|one| one.is_significant() && grid.is_key_figure(one.key()));
    let other = other.map(|one| format!("; B has {}", describe(one, 1, grid))).unwrap_or_default();
    match labels.as_str() {
        "" => format!("No measure ranks these candidates{other}."),
        labels => format!("The difference is not significant in {labels}{other}."),
    }
}
