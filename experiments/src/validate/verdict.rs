//! Compares measured values with expectations.
//!
//! Each expectation has a tolerance band. The 99 % confidence interval must lie inside the band,
//! and its half-width must be at most a third of the tolerance. A correct model then fails with
//! probability 2e-7, and one whose bias equals the tolerance passes with probability 0.005.

use std::collections::BTreeSet;

use rehearsal_scenarios::validation::{
    CheckFile, Expect, Formula, LATENCIES, MIN_RUNS, Point, RESOLUTION, Rule,
};
use rehearsal_sim::sort::CompactSort;
use serde::Serialize;

use super::Method;
use super::figures::{figure, percentage};
use super::runs::{PointSamples, key};
use crate::statistics::{self, Estimate};
use crate::text::{counted, grouped};

const NOTHING: &str = "nothing was measured";
const ZERO_DENOMINATOR: &str = "nothing was measured: `per` is zero";

/// The result of a check.
#[derive(Serialize)]
pub struct Verdict {
    pub check: String,
    pub topic: String,
    pub name: String,
    pub title: String,
    pub source: String,
    pub conventions: String,
    /// The sources of the check's measured values.
    pub methods: BTreeSet<Method>,
    pub band_reason: Option<String>,
    pub difference: Option<String>,
    /// The deliberately wrong setting that the check must reject, in `--set` syntax; empty if it
    /// declares none.
    pub wrong_setting: Vec<String>,
    /// Whether any measurement is outside its tolerance band.
    pub rejected: bool,
    pub holds: bool,
    pub points: Vec<PointVerdict>,
}

/// The result of one point.
#[derive(Serialize)]
pub struct PointVerdict {
    pub name: String,
    pub set: Vec<String>,
    pub runs: u64,
    pub events: u64,
    /// The number of runs that violated a property or an expectation of the scenario.
    pub failed_runs: u64,
    /// The first failed run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failed>,
    pub expects: Vec<Row>,
}

/// A failed run.
#[derive(Clone, Serialize)]
pub struct Failed {
    pub what: String,
    pub reproduce: String,
}

/// The result of one expectation, as display text and as numbers.
#[derive(Serialize)]
pub struct Row {
    pub name: String,
    pub method: Method,
    pub expected: String,
    pub measured: String,
    pub band: String,
    pub holds: bool,
    /// Whether the measurement contradicts the expectation. Missing or imprecise data does not.
    pub outside_band: bool,
    /// The reason for a failure.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// Expected value, if numeric.
    pub value: Option<f64>,
    /// The measured value. `low` and `high` are the ends of its 99 % confidence interval.
    pub estimate: Option<f64>,
    pub low: Option<f64>,
    pub high: Option<f64>,
    /// Points that compare two CDFs, each as (expected probability, value, empirical probability).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub curve: Vec<(f64, f64, f64)>,
    /// The empirical CDF in about 100 steps.
    #[serde(skip)]
    pub empirical_cdf: Vec<(f64, f64)>,
    /// Whether the samples are durations in nanoseconds.
    #[serde(skip)]
    pub is_span: bool,
}

/// Evaluates a check against the samples of its points.
pub(super) fn evaluate(file: &CheckFile, found: &[PointSamples]) -> Verdict {
    let check = &file.check;
    let names: Vec<&str> = check.points.iter().map(|point| point.name.as_str()).collect();
    let other = |name: &str| names.iter().position(|known| *known == name).map(|at| &found[at]);
    let points: Vec<PointVerdict> = check
        .points
        .iter()
        .zip(found)
        .map(|(point, found)| {
            let evaluator = Evaluator { point, found, other: &other };
            let failed = |(what, reproduce): &(String, String)| Failed {
                what: what.clone(),
                reproduce: reproduce.clone(),
            };
            PointVerdict {
                name: point.name.clone(),
                set: point.set.clone(),
                runs: if found.is_formula { 0 } else { found.runs },
                events: found.events,
                failed_runs: found.failed,
                failure: found.failure.as_ref().map(failed),
                expects: point.expects.iter().map(|expect| evaluator.row(expect)).collect(),
            }
        })
        .collect();
    let holds = points
        .iter()
        .all(|point| point.failed_runs == 0 && point.expects.iter().all(|row| row.holds));
    let rows = || points.iter().flat_map(|point| &point.expects);
    Verdict {
        check: check.id.clone(),
        topic: check.topic.clone(),
        name: check.name.clone(),
        title: check.title.clone(),
        source: check.source.clone(),
        conventions: check.conventions.clone(),
        methods: rows().map(|row| row.method).collect(),
        band_reason: file.band_reason.clone(),
        difference: file.difference.clone(),
        wrong_setting: file.wrong.iter().flat_map(|wrong| wrong.set.clone()).collect(),
        rejected: rows().any(|row| row.outside_band),
        holds,
        points,
    }
}

/// Evaluates expectations against the samples of one point.
struct Evaluator<'a> {
    point: &'a Point,
    found: &'a PointSamples,
    other: &'a dyn Fn(&str) -> Option<&'a PointSamples>,
}

/// An estimate and its confidence interval.
type Interval = (f64, [f64; 2]);

impl Evaluator<'_> {
    fn row(&self, expect: &Expect) -> Row {
        let is_span = is_span(expect);
        let mut row = Row {
            name: expect.name.clone(),
            expected: String::new(),
            measured: "nothing".to_owned(),
            band: String::new(),
            holds: false,
            outside_band: false,
            method: Method::of(self.point, expect),
            why: String::new(),
            value: None,
            estimate: None,
            low: None,
            high: None,
            curve: Vec::new(),
            empirical_cdf: Vec::new(),
            is_span: false,
        };
        let result = match &expect.rule {
            Rule::Near { value, band, is_share } => {
                row.expected = figure(*value, is_span);
                row.value = Some(*value);
                let size =
                    if *is_share { percentage(band / value.abs()) } else { figure(*band, is_span) };
                row.band = format!("± {size}");
                self.near(expect, (*value, *band), &mut row, is_span)
            }
            Rule::Exactly(value) => {
                row.expected = figure(*value, is_span);
                row.value = Some(*value);
                row.band = "exactly".to_owned();
                self.every(expect, &mut row, &|found| (*value..=*value).contains(&found))
            }
            Rule::Beyond { at_least, at_most, is_exact } => {
                let words = [("at least", at_least), ("at most", at_most)];
                let words = words.into_iter().filter_map(|(word, bound)| {
                    bound.as_ref().map(|bound| format!("{word} {}", figure(*bound, is_span)))
                });
                row.expected = words.collect::<Vec<_>>().join(", ");
                let (low, high) =
                    (at_least.unwrap_or(f64::NEG_INFINITY), at_most.unwrap_or(f64::INFINITY));
                if *is_exact {
                    row.band = "every run".to_owned();
                    self.every(expect, &mut row, &|found| low <= found && found <= high)
                } else {
                    row.band = "whole interval".to_owned();
                    self.beyond(expect, [low, high], &mut row, is_span)
                }
            }
            Rule::Says(text) => {
                row.expected.clone_from(text);
                row.band = "exactly".to_owned();
                self.expect_text(expect, text, &mut row)
            }
            Rule::SameAs(name) => {
                row.expected = format!("same as {name}");
                row.band = "seed by seed".to_owned();
                self.same_as(expect, name, &mut row)
            }
            Rule::Law { cdf, alpha } => self.distribution(expect, (cdf, *alpha), &mut row),
            Rule::Curve { points, distance } => {
                self.curve(expect, (points, *distance), &mut row, is_span)
            }
        };
        row.holds = result.is_ok();
        row.why = result.err().unwrap_or_default();
        row
    }

    /// Returns the numerator and denominator of each run. Fails if any run lacks them.
    fn numbers(&self, expect: &Expect) -> Result<Vec<(f64, f64)>, String> {
        let all = self.found.numbers.get(&key(expect)).map_or(&[][..], Vec::as_slice);
        let lacking = all.iter().filter(|number| number.is_none()).count() as u64;
        require(lacking == 0, || format!("{NOTHING} in {}", runs(lacking)))?;
        require(!all.is_empty(), || NOTHING.to_owned())?;
        let is_idle = self.found.events == 0 && Method::of(self.point, expect) == Method::Simulator;
        require(!is_idle, || format!("{NOTHING}: the runs had no events"))?;
        Ok(all.iter().copied().flatten().collect())
    }

    /// The value of each run, divided by its denominator.
    fn values(&self, expect: &Expect) -> Result<Vec<f64>, String> {
        let values: Vec<f64> = self.numbers(expect)?.iter().map(|(a, b)| a / b).collect();
        require(values.iter().all(|value| value.is_finite()), || ZERO_DENOMINATOR.to_owned())?;
        Ok(values)
    }

    fn interval(&self, expect: &Expect) -> Result<Interval, String> {
        let numbers = self.numbers(expect)?;
        if Method::of(self.point, expect) == Method::Formula {
            let value = self.values(expect)?[0];
            return Ok((value, [value; 2]));
        }
        self.require_runs(self.point.runs.clamp(2, MIN_RUNS))?;
        let around = |found: Estimate| {
            (found.mean, [found.mean - found.half_width, found.mean + found.half_width])
        };
        if let Some(share) = expect.quantile {
            let mut sorted: Vec<f64> = numbers.iter().map(|(number, _)| *number).collect();
            sorted.compact_sort_by(f64::total_cmp);
            let found = statistics::quantile(&sorted, share);
            return found.ok_or_else(|| {
                format!("{} are too few for this quantile", runs(sorted.len() as u64))
            });
        }
        if expect.per.is_some() {
            let found = statistics::ratio(&numbers).map(around);
            return found.ok_or_else(|| ZERO_DENOMINATOR.to_owned());
        }
        let numerators: Vec<f64> = numbers.iter().map(|(number, _)| *number).collect();
        Ok(statistics::mean(&numerators).map(around).expect("there are at least two runs"))
    }

    fn near(
        &self,
        expect: &Expect,
        (value, band): (f64, f64),
        row: &mut Row,
        is_span: bool,
    ) -> Result<(), String> {
        self.beyond(expect, [value - band, value + band], row, is_span)?;
        let half_width = row.high.zip(row.low).map_or(0.0, |(high, low)| (high - low) / 2.0);
        require(half_width <= band / 3.0, || {
            format!(
                "too few runs: the interval's half-width is {}, above a third of the band ({})",
                figure(half_width, is_span),
                figure(band / 3.0, is_span)
            )
        })
    }

    fn beyond(
        &self,
        expect: &Expect,
        [least, most]: [f64; 2],
        row: &mut Row,
        is_span: bool,
    ) -> Result<(), String> {
        let (estimate, [low, high]) = self.interval(expect)?;
        set_interval(row, (estimate, [low, high]), is_span);
        reject_if(row, high < least || most < low, "outside the band")?;
        require(least <= low && high <= most, || "the interval extends beyond the band".to_owned())
    }

    /// Evaluates a rule that every run must satisfy.
    fn every(
        &self,
        expect: &Expect,
        row: &mut Row,
        holds: &dyn Fn(f64) -> bool,
    ) -> Result<(), String> {
        let values = self.values(expect)?;
        let (low, high) = range(&values).ok_or(NOTHING)?;
        set_interval(row, (low, [low, high]), is_span(expect));
        let failed = values.iter().filter(|value| !holds(**value)).count() as u64;
        if row.method == Method::Formula {
            return reject_if(row, failed > 0, "outside the band");
        }
        reject_if(row, failed > 0, &format!("outside the band in {}", runs(failed)))?;
        self.require_runs(self.point.runs)
    }

    fn require_runs(&self, required: u64) -> Result<(), String> {
        require(self.found.runs >= required, || {
            format!(
                "too few runs: {} of the required {}",
                grouped(self.found.runs),
                grouped(required)
            )
        })
    }

    fn expect_text(&self, expect: &Expect, text: &str, row: &mut Row) -> Result<(), String> {
        let all = self.found.words.get(expect.measure.text()).ok_or(NOTHING)?;
        let other = all.iter().find(|output| output.as_deref() != Some(text));
        row.measured = other.or(all.first()).cloned().flatten().ok_or(NOTHING)?;
        reject_if(row, other.is_some(), "the output differs")?;
        self.require_runs(self.point.runs)
    }

    fn same_as(&self, expect: &Expect, name: &str, row: &mut Row) -> Result<(), String> {
        let ours = self.numbers(expect)?;
        require(ours.iter().any(|(_, per)| *per != 0.0), || ZERO_DENOMINATOR.to_owned())?;
        let theirs =
            Evaluator { found: (self.other)(name).ok_or(NOTHING)?, ..*self }.numbers(expect)?;
        let same = ours.iter().zip(&theirs).filter(|(ours, theirs)| ours == theirs).count();
        let all = ours.len().max(theirs.len());
        row.measured = format!("{} of {} the same", grouped(same as u64), grouped(all as u64));
        reject_if(row, same < ours.len().min(theirs.len()), "some runs differ")?;
        require(same == all, || "the points have different numbers of runs".to_owned())?;
        self.require_runs(self.point.runs)
    }

    /// Sorted samples with their counts.
    fn samples(&self, expect: &Expect) -> Result<Vec<(f64, u64)>, String> {
        if expect.measure.text() == LATENCIES {
            return Ok(self
                .found
                .latencies
                .iter()
                .map(|(ns, count)| (*ns as f64, *count))
                .collect());
        }
        let mut numbers: Vec<f64> =
            self.numbers(expect)?.iter().map(|(number, _)| *number).collect();
        numbers.compact_sort_by(f64::total_cmp);
        let mut samples: Vec<(f64, u64)> = Vec::new();
        for number in numbers {
            match samples.last_mut() {
                Some((last, count)) if last.total_cmp(&number).is_eq() => *count += 1,
                _ => samples.push((number, 1)),
            }
        }
        Ok(samples)
    }

    fn distribution(
        &self,
        expect: &Expect,
        (cdf, alpha): (&Formula, f64),
        row: &mut Row,
    ) -> Result<(), String> {
        row.expected = cdf.text().to_owned();
        let samples = self.samples(expect)?;
        let n: u64 = samples.iter().map(|(_, count)| count).sum();
        require(n > 0, || NOTHING.to_owned())?;
        (row.empirical_cdf, row.is_span) = (steps(&samples, n), is_span(expect));
        // Latencies are bucketed, so the CDF is known only at the upper edge of a bucket.
        let is_stepped = expect.measure.text() == LATENCIES;
        let (mut below, mut distance) = (0u64, 0.0_f64);
        let every = (samples.len() / 40).max(1);
        for (at, (x, count)) in samples.iter().enumerate() {
            let of = |name: &str| {
                if name == "x" { Some(*x) } else { self.point.with.get(name).copied() }
            };
            let Some(expected) = cdf.value(&of).map(|share| share.clamp(0.0, 1.0)) else {
                return Err(format!("the distribution function has no value at {x}"));
            };
            let before = below as f64 / n as f64;
            below += count;
            let share = below as f64 / n as f64;
            distance = distance.max((share - expected).abs());
            if !is_stepped {
                distance = distance.max((before - expected).abs());
            }
            if at % every == 0 {
                row.curve.push((expected, *x, share));
            }
        }
        let noise = statistics::dkw_bound(n, alpha);
        row.measured = format!("distance {distance:.4}");
        row.band = format!("KS: below {noise:.4} for {} samples", grouped(n));
        row.estimate = Some(distance);
        reject_if(row, distance >= noise, &format!("the distribution differs (alpha {alpha})"))?;
        require(noise <= RESOLUTION, || {
            format!("too few samples to detect a distance of {RESOLUTION}")
        })
    }

    fn curve(
        &self,
        expect: &Expect,
        (points, most): (&[(f64, f64)], f64),
        row: &mut Row,
        is_span: bool,
    ) -> Result<(), String> {
        let ends = [points.first().ok_or(NOTHING)?, points.last().ok_or(NOTHING)?]
            .map(|(_, value)| figure(*value, is_span));
        row.expected = format!("{} published quantiles, {}", points.len(), ends.join(" .. "));
        let samples = self.samples(expect)?;
        let n: u64 = samples.iter().map(|(_, count)| count).sum();
        require(n > 0, || NOTHING.to_owned())?;
        (row.empirical_cdf, row.is_span) = (steps(&samples, n), is_span);
        let up_to = |value: f64| -> u64 {
            samples.iter().take_while(|(x, _)| *x <= value).map(|(_, count)| count).sum()
        };
        row.curve =
            points.iter().map(|(p, value)| (*p, *value, up_to(*value) as f64 / n as f64)).collect();
        let distance = row.curve.iter().map(|(p, _, share)| (p - share).abs()).fold(0.0, f64::max);
        row.measured = format!("distance {distance:.3}");
        row.band = format!("below {most}");
        row.estimate = Some(distance);
        let noise = statistics::dkw_bound(n, 0.01);
        row.outside_band = distance - noise >= most;
        require(distance < most, || "the distribution differs".to_owned())?;
        require(noise <= most / 3.0, || {
            format!("too few samples: the sampling error is {noise:.3}, above a third of {most}")
        })
    }
}

/// The empirical CDF in about 100 steps of equal height, including the minimum and the maximum.
fn steps(samples: &[(f64, u64)], n: u64) -> Vec<(f64, f64)> {
    let height = n.div_ceil(100);
    let (mut below, mut last) = (0, 0);
    let mut steps = Vec::new();
    for (value, count) in samples {
        below += count;
        if steps.is_empty() || below - last >= height || below == n {
            last = below;
            steps.push((*value, below as f64 / n as f64));
        }
    }
    steps
}

fn require(condition: bool, reason: impl FnOnce() -> String) -> Result<(), String> {
    if condition { Ok(()) } else { Err(reason()) }
}

/// Fails a row whose measurement contradicts the expectation.
fn reject_if(row: &mut Row, is_outside: bool, reason: &str) -> Result<(), String> {
    row.outside_band = is_outside;
    require(!is_outside, || reason.to_owned())
}

/// Formats a number of runs, such as `1 run` or `20 runs`.
fn runs(count: u64) -> String {
    counted(count, "run")
}

/// Whether the measure is a duration in nanoseconds.
fn is_span(expect: &Expect) -> bool {
    expect.measure.time_dimension() - expect.per.as_ref().map_or(0, Formula::time_dimension) == 1
}

fn range(values: &[f64]) -> Option<(f64, f64)> {
    let low = values.iter().copied().reduce(f64::min)?;
    Some((low, values.iter().copied().reduce(f64::max)?))
}

fn set_interval(row: &mut Row, (estimate, [low, high]): Interval, is_span: bool) {
    row.measured = if low.total_cmp(&high).is_eq() {
        figure(low, is_span)
    } else {
        format!("{} .. {}", figure(low, is_span), figure(high, is_span))
    };
    (row.estimate, row.low, row.high) = (Some(estimate), Some(low), Some(high));
}
