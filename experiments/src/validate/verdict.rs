//! Whether what was measured is what was expected.
//!
//! A band wants the whole 99 % interval inside, and an interval of at most a third of it: correct code
//! then fails once in five million, and code that is off by the band passes once in two hundred. A run
//! that is too short fails; it does not pass by being vague.

use rehearsal_scenarios::validation::{
    Check, Expect, FEWEST_RUNS, Formula, LATENCIES, Point, RESOLUTION, Rule,
};
use serde::Serialize;

use super::figures::{figure, share};
use super::runs::{Found, key};
use crate::statistics::{self, Estimate};
use crate::text::{counted, grouped};

/// The result of a check.
#[derive(Serialize)]
pub struct Verdict {
    pub check: String,
    pub topic: String,
    pub name: String,
    pub title: String,
    pub source: String,
    pub conventions: String,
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
    /// Runs that broke a property or an expectation of the scenario.
    pub failed_runs: u64,
    /// The first of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failed>,
    pub expects: Vec<Row>,
}

/// A run that broke something.
#[derive(Clone, Serialize)]
pub struct Failed {
    pub what: String,
    pub reproduce: String,
}

/// One expectation beside what was measured. The texts are for people, the numbers for programs.
#[derive(Serialize)]
pub struct Row {
    pub name: String,
    pub expected: String,
    pub measured: String,
    pub band: String,
    pub holds: bool,
    /// Why it does not hold.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// What was expected, where that is a number.
    pub value: Option<f64>,
    /// What was measured, with its 99 % interval.
    pub estimate: Option<f64>,
    pub low: Option<f64>,
    pub high: Option<f64>,
    /// Of a distribution: shares, where they are expected, and the share of samples up to there.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub curve: Vec<(f64, f64, f64)>,
    /// The distribution itself, in a hundred steps: values, and the share of samples up to there.
    #[serde(skip)]
    pub drawn: Vec<(f64, f64)>,
    /// Whether it is one of times in nanoseconds.
    #[serde(skip)]
    pub is_span: bool,
}

/// Evaluates a check. `runs` is the overridden number of runs per point, if any.
pub(super) fn evaluate(check: &Check, found: &[Found], runs: Option<u64>) -> Verdict {
    let names: Vec<&str> = check.points.iter().map(|point| point.name.as_str()).collect();
    let other = |name: &str| names.iter().position(|known| *known == name).map(|at| &found[at]);
    let points: Vec<PointVerdict> = check
        .points
        .iter()
        .zip(found)
        .map(|(point, found)| {
            let evaluator = Evaluator {
                point,
                found,
                other: &other,
                is_whole: runs.is_none_or(|runs| runs >= point.runs),
            };
            let failed = |(what, reproduce): &(String, String)| Failed {
                what: what.clone(),
                reproduce: reproduce.clone(),
            };
            PointVerdict {
                name: point.name.clone(),
                set: point.set.clone(),
                runs: found.runs,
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
    Verdict {
        check: check.id.clone(),
        topic: check.topic.clone(),
        name: check.name.clone(),
        title: check.title.clone(),
        source: check.source.clone(),
        conventions: check.conventions.clone(),
        holds,
        points,
    }
}

/// Evaluates expectations against the samples of one point.
struct Evaluator<'a> {
    point: &'a Point,
    found: &'a Found,
    other: &'a dyn Fn(&str) -> Option<&'a Found>,
    /// Whether as many runs were made as the file demands.
    is_whole: bool,
}

/// The interval of a measure: its middle, and both ends.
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
            why: String::new(),
            value: None,
            estimate: None,
            low: None,
            high: None,
            curve: Vec::new(),
            drawn: Vec::new(),
            is_span: false,
        };
        let why = match &expect.rule {
            Rule::Near { value, band, is_share } => {
                row.expected = figure(*value, is_span);
                row.value = Some(*value);
                let size =
                    if *is_share { share(band / value.abs()) } else { figure(*band, is_span) };
                row.band = format!("± {size}");
                self.near(expect, (*value, *band), &mut row, is_span)
            }
            Rule::Exactly(value) => {
                row.expected = figure(*value, is_span);
                row.value = Some(*value);
                row.band = "exactly".to_owned();
                self.every(expect, &mut row, &|found| found.total_cmp(value).is_eq())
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
                    row.band = "all of it".to_owned();
                    self.beyond(expect, [low, high], &mut row, is_span)
                }
            }
            Rule::Says(text) => {
                row.expected.clone_from(text);
                row.band = "exactly".to_owned();
                self.says(expect, text, &mut row)
            }
            Rule::SameAs(name) => {
                row.expected = format!("as with {name}");
                row.band = "seed by seed".to_owned();
                self.same_as(expect, name, &mut row)
            }
            Rule::Law { cdf, alpha } => self.distribution(expect, (cdf, *alpha), &mut row),
            Rule::Curve { points, distance } => {
                self.curve(expect, (points, *distance), &mut row, is_span)
            }
        };
        row.holds = why.is_none();
        row.why = why.unwrap_or_default();
        row
    }

    /// What each run has; the error tells of those that lack it.
    fn numbers(&self, expect: &Expect) -> Result<Vec<(f64, f64)>, String> {
        let all = self.found.numbers.get(&key(expect)).map_or(&[][..], Vec::as_slice);
        let lacking = all.iter().filter(|number| number.is_none()).count() as u64;
        match lacking {
            0 => Ok(all.iter().copied().flatten().collect()),
            1 => Err("1 run has no such number".to_owned()),
            _ => Err(format!("{} runs have no such number", grouped(lacking))),
        }
    }

    fn interval(&self, expect: &Expect) -> Result<Interval, String> {
        let numbers = self.numbers(expect)?;
        if (numbers.len() as u64) < FEWEST_RUNS {
            return Err(format!(
                "{} are too few: it takes {FEWEST_RUNS}",
                runs(numbers.len() as u64)
            ));
        }
        let around =
            |found: Estimate| (found.mean, [found.mean - found.reach, found.mean + found.reach]);
        if let Some(share) = expect.quantile {
            let mut sorted: Vec<f64> = numbers.iter().map(|(number, _)| *number).collect();
            sorted.sort_by(f64::total_cmp);
            let found = statistics::quantile(&sorted, share);
            return found.ok_or_else(|| {
                format!("{} are too few for this quantile", runs(sorted.len() as u64))
            });
        }
        if expect.per.is_some() {
            let found = statistics::ratio(&numbers).map(around);
            return found.ok_or_else(|| "there was nothing to divide by".to_owned());
        }
        let alone: Vec<f64> = numbers.iter().map(|(number, _)| *number).collect();
        Ok(statistics::mean(&alone).map(around).expect("there are several"))
    }

    fn near(
        &self,
        expect: &Expect,
        (value, band): (f64, f64),
        row: &mut Row,
        is_span: bool,
    ) -> Option<String> {
        let (estimate, [low, high]) = match self.interval(expect) {
            Ok(interval) => interval,
            Err(why) => return Some(why),
        };
        set_interval(row, (estimate, [low, high]), is_span);
        let reach = (high - low) / 2.0;
        if low < value - band || high > value + band {
            let is_off = (estimate - value).abs() > band;
            return Some(
                if is_off { "it is off" } else { "its interval leaves the band" }.to_owned(),
            );
        }
        (reach > band / 3.0).then(|| {
            format!(
                "too few runs: the interval reaches {} to either side, and a third of the band is {}",
                figure(reach, is_span),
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
    ) -> Option<String> {
        let (estimate, [low, high]) = match self.interval(expect) {
            Ok(interval) => interval,
            Err(why) => return Some(why),
        };
        set_interval(row, (estimate, [low, high]), is_span);
        let is_inside = least <= low && high <= most;
        (!is_inside).then(|| "not all of the interval lies there".to_owned())
    }

    /// For rules about every single run: all that the file demands have to be there.
    fn every(&self, expect: &Expect, row: &mut Row, holds: &dyn Fn(f64) -> bool) -> Option<String> {
        let numbers = match self.numbers(expect) {
            Ok(numbers) => numbers,
            Err(why) => return Some(why),
        };
        let values: Vec<f64> = numbers.iter().map(|(a, b)| a / b).collect();
        let (low, high) = range(&values)?;
        let is_span = is_span(expect);
        row.measured = match low.total_cmp(&high).is_eq() {
            true => figure(low, is_span),
            false => format!("{} .. {}", figure(low, is_span), figure(high, is_span)),
        };
        (row.estimate, row.low, row.high) = (Some(low), Some(low), Some(high));
        let off = values.iter().filter(|value| !holds(**value)).count() as u64;
        match off {
            0 => self.too_few(),
            _ => Some(format!("not so in {}", runs(off))),
        }
    }

    fn too_few(&self) -> Option<String> {
        (!self.is_whole).then(|| {
            format!("{}, and it is expected of {}", runs(self.found.runs), grouped(self.point.runs))
        })
    }

    fn says(&self, expect: &Expect, text: &str, row: &mut Row) -> Option<String> {
        let all = self.found.words.get(expect.measure.text())?;
        let other = all.iter().find(|said| said.as_deref() != Some(text));
        let shown = other.or(all.first())?.as_deref();
        row.measured = shown.unwrap_or("nothing").to_owned();
        match other {
            Some(_) => Some("it says something else".to_owned()),
            None => self.too_few(),
        }
    }

    fn same_as(&self, expect: &Expect, name: &str, row: &mut Row) -> Option<String> {
        let theirs = (self.other)(name)?.numbers.get(&key(expect))?;
        let ours = self.found.numbers.get(&key(expect))?;
        let same = ours.iter().zip(theirs).filter(|(ours, theirs)| ours == theirs).count() as u64;
        let all = ours.len().max(theirs.len()) as u64;
        row.measured = format!("{} of {} the same", grouped(same), grouped(all));
        match same == all {
            true => self.too_few(),
            false => Some("some differ".to_owned()),
        }
    }

    /// The samples, sorted, and how often each was found.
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
        numbers.sort_by(f64::total_cmp);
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
    ) -> Option<String> {
        row.expected = cdf.text().to_owned();
        let samples = match self.samples(expect) {
            Ok(samples) => samples,
            Err(why) => return Some(why),
        };
        let n: u64 = samples.iter().map(|(_, count)| count).sum();
        if n == 0 {
            return Some("there are no samples".to_owned());
        }
        (row.drawn, row.is_span) = (steps(&samples, n), is_span(expect));
        // Latencies come in steps of a thousandth: what lies below a step is known at its end only.
        let is_stepped = expect.measure.text() == LATENCIES;
        let (mut below, mut distance) = (0u64, 0.0_f64);
        let every = (samples.len() / 40).max(1);
        for (at, (x, count)) in samples.iter().enumerate() {
            let of = |name: &str| {
                if name == "x" { Some(*x) } else { self.point.with.get(name).copied() }
            };
            let Some(expected) = cdf.value(&of).map(|share| share.clamp(0.0, 1.0)) else {
                return Some(format!("the distribution function has no value at {x}"));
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
        let noise = statistics::noise(n, alpha);
        row.measured = format!("{distance:.4} off");
        row.band = format!("KS: below {noise:.4} for {} samples", grouped(n));
        row.estimate = Some(distance);
        if distance >= noise {
            return Some(format!("another distribution (alpha {alpha})"));
        }
        (noise > RESOLUTION).then(|| {
            format!("too few samples: they would not show shares that are {RESOLUTION} off")
        })
    }

    fn curve(
        &self,
        expect: &Expect,
        (points, most): (&[(f64, f64)], f64),
        row: &mut Row,
        is_span: bool,
    ) -> Option<String> {
        let ends = [points.first()?, points.last()?].map(|(_, value)| figure(*value, is_span));
        row.expected = format!("{} published quantiles, {}", points.len(), ends.join(" .. "));
        let samples = match self.samples(expect) {
            Ok(samples) => samples,
            Err(why) => return Some(why),
        };
        let n: u64 = samples.iter().map(|(_, count)| count).sum();
        if n == 0 {
            return Some("there are no samples".to_owned());
        }
        (row.drawn, row.is_span) = (steps(&samples, n), is_span);
        let up_to = |value: f64| -> u64 {
            samples.iter().take_while(|(x, _)| *x <= value).map(|(_, count)| count).sum()
        };
        row.curve =
            points.iter().map(|(p, value)| (*p, *value, up_to(*value) as f64 / n as f64)).collect();
        let distance = row.curve.iter().map(|(p, _, share)| (p - share).abs()).fold(0.0, f64::max);
        row.measured = format!("{distance:.3} off");
        row.band = format!("largest distance at them: below {most}");
        row.estimate = Some(distance);
        if distance >= most {
            return Some("another distribution".to_owned());
        }
        let noise = statistics::noise(n, 0.01);
        (noise > most / 3.0).then(|| {
            format!("too few samples: chance alone may be {noise:.3}, a third of {most} is allowed")
        })
    }
}

/// A distribution in about a hundred steps of equal height, the least and the largest value included.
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

/// `1 run`, `20 runs`.
fn runs(count: u64) -> String {
    counted(count, "run")
}

/// Whether what is measured is a time in nanoseconds.
fn is_span(expect: &Expect) -> bool {
    expect.measure.time() - expect.per.as_ref().map_or(0, Formula::time) == 1
}

fn range(values: &[f64]) -> Option<(f64, f64)> {
    let low = values.iter().copied().reduce(f64::min)?;
    Some((low, values.iter().copied().reduce(f64::max)?))
}

fn set_interval(row: &mut Row, (estimate, [low, high]): Interval, is_span: bool) {
    row.measured = format!("{} .. {}", figure(low, is_span), figure(high, is_span));
    (row.estimate, row.low, row.high) = (Some(estimate), Some(low), Some(high));
}
