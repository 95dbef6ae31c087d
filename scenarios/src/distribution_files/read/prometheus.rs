//! Reads a classic Prometheus histogram. As in `histogram_quantile`, the observations in a bucket are
//! uniform, and the first bucket starts at zero.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::sort::CompactSort;
use rehearsal_sim::time::Span;

use super::exposition::{self, Labels, Sample};
use super::options::{Options, unit_in};
use super::{File, Measured, counted, quantiles};
use crate::report::Finding;
use crate::source::Site;
use crate::suggest;

/// The limit on distinct bucket bounds. Each can become two rows of an inline distribution.
const MAX_BOUNDS: usize = 4000;

struct Bucket {
    bound: f64,
    /// The number of observations up to the bound.
    count: f64,
    site: Site,
}

/// The buckets of one label set.
type Series = (Labels, Vec<Bucket>);
/// Pairs of nanoseconds and a cumulative count, in ascending order.
type Curve = Vec<(f64, f64)>;

pub(super) fn read(
    file: File<'_>,
    options: &Options<'_>,
    findings: &mut Vec<Finding>,
) -> Result<Measured, Finding> {
    let (metric, all) = select_metric(histograms(file)?, options)?;
    let mut selected = select_series(all, options)?;
    let unit = unit(file, &metric, &selected[0].1[0].site, options)?;
    let (mut curves, mut overflow) = (Vec::new(), 0.0);
    for (_, buckets) in &mut selected {
        let (curve, beyond) = curve(buckets, unit, options)?;
        overflow += beyond;
        curves.push(curve);
    }
    let total: f64 = curves.iter().map(|curve| count_below(curve, f64::INFINITY, true)).sum();
    if total == 0.0 {
        return Err(options
            .error(&format!("has no observations of `{metric}`"))
            .help("scrape the metrics after the program has served some requests"));
    }
    findings.extend(check_tail(overflow, total, options)?);
    let distribution = quantiles::of_points(&merge(&curves, total, options)?);
    let mut description = format!("{} of `{metric}`", counted(total, "observation"));
    if selected.len() > 1 {
        description +=
            &format!(" in {} series, which differ in {}", selected.len(), varying(&selected));
    }
    let mean = sum(file, &metric, &selected).map(|sum| sum * unit / total);
    Ok(Measured { distribution, description, mean })
}

/// Returns the buckets of every histogram, by metric name and label set.
fn histograms(file: File<'_>) -> Result<BTreeMap<String, BTreeMap<Labels, Vec<Bucket>>>, Finding> {
    let mut all = BTreeMap::<String, BTreeMap<Labels, Vec<Bucket>>>::new();
    for (line, site) in file.lines().filter(|(line, _)| exposition::is_bucket(line)) {
        let invalid = || {
            Finding::error(site.clone(), "this bucket is malformed")
                .help("write it like latency_seconds_bucket{le=\"0.5\"} 24")
        };
        let Sample { name, mut labels, value } = exposition::sample(line).ok_or_else(invalid)?;
        let Some(bound) = labels.remove("le") else { continue };
        let bound = bound.parse().ok().filter(|bound: &f64| !bound.is_nan()).ok_or_else(invalid)?;
        let metric = name.strip_suffix("_bucket").ok_or_else(invalid)?.to_owned();
        let buckets = all.entry(metric).or_default().entry(labels).or_default();
        buckets.push(Bucket { bound, count: value, site });
    }
    Ok(all)
}

fn select_metric(
    mut all: BTreeMap<String, BTreeMap<Labels, Vec<Bucket>>>,
    options: &Options<'_>,
) -> Result<(String, Vec<Series>), Finding> {
    if all.is_empty() {
        return Err(options
            .error("has no histogram buckets with an `le` label")
            .help("write a summary's quantiles in the scenario, like { empirical = [[0.5, \"1ms\"], [1.0, \"9ms\"]] }"));
    }
    let mut names: Vec<&str> = all.keys().map(String::as_str).collect();
    names.compact_sort_by_key(|name| unit_in(name).is_none());
    let known = format!("its histograms are {}", suggest::list(names.iter().copied()));
    let metric = match options.metric {
        None if names.len() == 1 => names[0],
        None => {
            let error = options.error(&format!("has {} histograms", names.len()));
            return Err(error.help("select one with `metric`").help(known));
        }
        Some((name, _)) if all.contains_key(name) => name,
        Some((name, site)) => name
            .strip_suffix("_bucket")
            .filter(|name| all.contains_key(*name))
            .ok_or_else(|| {
            let near = suggest::nearest(name, names.iter().copied());
            Finding::error(site.clone(), format!("`{}` has no histogram `{name}`", options.file))
                .help_if(near.map(|near| format!("did you mean `{near}`?")))
                .help(known)
        })?,
    };
    let metric = metric.to_owned();
    let series = all.remove(&metric).unwrap_or_default();
    Ok((metric, series.into_iter().collect()))
}

fn select_series(mut all: Vec<Series>, options: &Options<'_>) -> Result<Vec<Series>, Finding> {
    for condition in &options.conditions {
        let (name, wanted) = (condition.name, &condition.value);
        let matches = |(labels, _): &Series| labels.get(name).map_or("", String::as_str) == wanted;
        if !all.iter().any(matches) {
            let labels = all.iter().flat_map(|(labels, _)| labels);
            let values = labels.clone().filter(|(key, _)| *key == name).map(|(_, it)| it.as_str());
            let help = match BTreeSet::from_iter(values) {
                values if values.is_empty() => {
                    let keys = BTreeSet::from_iter(labels.map(|(key, _)| key.as_str()));
                    format!("labels of this histogram: {}", suggest::list(keys))
                }
                values => format!("values of `{name}`: {}", suggest::list(values)),
            };
            let message = format!("no selected series has the label {name}=\"{wanted}\"");
            return Err(Finding::error(condition.tree.site.clone(), message).help(help));
        }
        all.retain(matches);
    }
    Ok(all)
}

/// Lists the labels whose values differ between the series.
fn varying(series: &[Series]) -> String {
    let keys = BTreeSet::from_iter(series.iter().flat_map(|(labels, _)| labels.keys()));
    let differs =
        |key: &&String| series.iter().any(|(it, _)| it.get(*key) != series[0].0.get(*key));
    suggest::list(keys.into_iter().filter(differs).map(String::as_str))
}

/// Returns the nanoseconds per unit, which `# UNIT`, the metric's name or `unit` gives.
fn unit(file: File<'_>, metric: &str, site: &Site, options: &Options<'_>) -> Result<f64, Finding> {
    let other = ["bytes", "ratio", "percent"].into_iter().find(|unit| metric.ends_with(unit));
    if let Some(other) = other {
        return Err(Finding::error(site.clone(), format!("`{metric}` measures {other}, not time"))
            .help("select a histogram of durations with `metric`"));
    }
    let declared = file.lines().find_map(|(line, site)| {
        let (_, unit) = exposition::metadata(line, "UNIT").filter(|(name, _)| *name == metric)?;
        Some((unit_in(unit), site))
    });
    let (stated, site) = declared.unwrap_or_else(|| (unit_in(metric), site.clone()));
    Ok(options.unit(stated, &site)?.ok_or_else(|| options.no_unit(&site))? as f64)
}

/// Validates the buckets of one series. Returns its curve, and the number of observations beyond the
/// last finite bound.
fn curve(
    buckets: &mut [Bucket],
    unit: f64,
    options: &Options<'_>,
) -> Result<(Curve, f64), Finding> {
    // Sorting is stable, so a repeated bucket is reported at its second line.
    buckets.compact_sort_by(|a, b| a.bound.total_cmp(&b.bound));
    let mut previous = (f64::NAN, 0.0);
    for Bucket { bound, count, site } in &*buckets {
        let error =
            |message: &str, help: &str| Err(Finding::error(site.clone(), message).help(help));
        if *bound == previous.0 {
            return error(
                "this bucket appears twice",
                "keep one scrape of one process in the file",
            );
        } else if !(previous.1..=u64::MAX as f64).contains(count) {
            let help = "each bucket must include the observations of all lower buckets";
            return error("this count is invalid or less than that of a lower bucket", help);
        } else if *bound < 0.0 && *count > 0.0 {
            return error("this bucket has negative durations", "select a histogram of durations");
        }
        previous = (*bound, *count);
    }
    let (last, finite) = buckets.split_last().expect("a series has a bucket");
    let site = last.site.clone();
    if last.bound != f64::INFINITY {
        return Err(Finding::error(site, "this series has no bucket with le=\"+Inf\"")
            .help("check that the file is complete"));
    }
    let mut curve = vec![(0.0, 0.0)];
    curve.extend(finite.iter().map(|it| ((it.bound * unit).clamp(0.0, f64::MAX), it.count)));
    let (end, below) = curve[curve.len() - 1];
    match options.max {
        _ if last.count == below => {}
        _ if finite.is_empty() => {
            return Err(Finding::error(site, "this series has no bucket with a finite bound")
                .help(
                    "configure classic buckets; the text format omits those of a native histogram",
                ));
        }
        Some((max, key)) if (max.0 as f64) < end.round() => {
            let message = format!("`max` is below the last finite bound, {}", quantiles::span(end));
            return Err(
                Finding::error(key.clone(), message).help("use the longest possible duration")
            );
        }
        Some((max, _)) => curve.push((end.max(max.0 as f64), last.count)),
        None => curve.push((end, last.count)),
    }
    Ok((curve, last.count - below))
}

/// Reports observations beyond the last finite bound if `max` is missing, and a needless `max`.
fn check_tail(
    overflow: f64,
    total: f64,
    options: &Options<'_>,
) -> Result<Option<Finding>, Finding> {
    let help = "set `max` beside `file` to spread them up to that duration, such as the timeout";
    match options.max {
        Some((_, site)) if overflow == 0.0 => {
            let message =
                "`max` has no effect, because no observation exceeds the last finite bound";
            Ok(Some(Finding::warning(site.clone(), message)))
        }
        None if overflow == total => {
            Err(options.error("has all its observations beyond the last finite bound").help(help))
        }
        None if overflow > 0.0 => {
            let message = format!(
                "the tail is cut off: {overflow} of {total} observations exceed the last finite bound, \
                 and count as equal to it"
            );
            Ok(Some(Finding::warning(options.site.clone(), message).help(help)))
        }
        _ => Ok(None),
    }
}

/// The number of observations below `nanos`, or up to it if `inclusive`.
fn count_below(curve: &Curve, nanos: f64, inclusive: bool) -> f64 {
    let next = curve.partition_point(|(bound, _)| *bound < nanos || inclusive && *bound == nanos);
    match (curve[..next].last(), curve.get(next)) {
        (None, _) => 0.0,
        (Some(_), Some(&(to, high))) if to == nanos => high,
        (Some(&(from, low)), Some(&(to, high))) => {
            low + (high - low) * ((nanos - from) / (to - from))
        }
        (Some(&(_, all)), None) => all,
    }
}

/// Adds up the curves, whose bounds may differ, and returns the cumulative probabilities.
fn merge(curves: &[Curve], total: f64, options: &Options<'_>) -> Result<Vec<(f64, Span)>, Finding> {
    let mut bounds: Vec<f64> = curves.iter().flatten().map(|(bound, _)| *bound).collect();
    bounds.compact_sort_by(f64::total_cmp);
    bounds.dedup();
    if bounds.len() > MAX_BOUNDS {
        let error = options.error(&format!("exceeds the limit of {MAX_BOUNDS} bucket bounds"));
        return Err(error.help("select fewer series with `where`"));
    }
    let mut points = Vec::new();
    for (bound, inclusive) in bounds.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let count: f64 = curves.iter().map(|curve| count_below(curve, bound, inclusive)).sum();
        if count == 0.0 {
            points.clear();
        }
        points.push((count / total, quantiles::span(bound)));
        if count >= total {
            break;
        }
    }
    Ok(points)
}

/// Adds up the `_sum` of the series, if each has one. Some exporters leave it at zero.
fn sum(file: File<'_>, metric: &str, series: &[Series]) -> Option<f64> {
    let name = format!("{metric}_sum");
    let lines = file.lines().filter(|(line, _)| line.contains(&name));
    let samples = lines.filter_map(|(line, _)| exposition::sample(line));
    let sums: BTreeMap<Labels, f64> =
        samples.filter(|it| it.name == name).map(|it| (it.labels, it.value)).collect();
    series.iter().map(|(labels, _)| sums.get(labels)).sum::<Option<f64>>().filter(|sum| *sum > 0.0)
}
