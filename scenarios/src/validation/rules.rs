//! Expectations and the rules that decide them.

use std::collections::BTreeMap;

use super::language::ExpectTable;
use super::points::{KnownMeasures, Reader};
use super::{Formula, LATENCIES};
use crate::diagnose;
use crate::path::Path;

/// An expectation about the runs of a point.
#[derive(Clone, Debug)]
pub struct Expect {
    /// Display name; defaults to the measure.
    pub name: String,
    /// A formula that gives one value per run, or [`LATENCIES`] for all latency samples.
    pub measure: Formula,
    /// If set, the tested value is the sum of `measure` over all runs, divided by the sum of this
    /// formula.
    pub per: Option<Formula>,
    /// Quantile to compare instead of the mean.
    pub quantile: Option<f64>,
    /// The pass criterion.
    pub rule: Rule,
}

/// How an expectation is decided. Intervals are 99 % confidence intervals.
#[derive(Clone, Debug)]
pub enum Rule {
    /// The confidence interval lies within `band` of the value, and its half-width is at most a
    /// third of `band`.
    Near {
        /// Expected value.
        value: f64,
        /// Tolerance, in the unit of the value.
        band: f64,
        /// Whether the tolerance was written as a fraction of the value.
        is_share: bool,
    },
    /// Every run has this value.
    Exactly(f64),
    /// The whole confidence interval satisfies a lower bound, an upper bound or both.
    Beyond {
        /// Lower bound.
        at_least: Option<f64>,
        /// Upper bound.
        at_most: Option<f64>,
        /// Whether the bounds apply to every run.
        is_exact: bool,
    },
    /// Every run outputs this text.
    Says(String),
    /// Every run matches the run with the same seed at the named point.
    SameAs(String),
    /// A Kolmogorov-Smirnov test accepts this CDF over `x`, with enough samples to detect a
    /// distance of [`RESOLUTION`].
    Law {
        /// The distribution function.
        cdf: Formula,
        /// Significance level.
        alpha: f64,
    },
    /// The empirical CDF is close to published quantiles.
    Curve {
        /// Probabilities and their quantiles.
        points: Vec<(f64, f64)>,
        /// Maximum difference in probability.
        distance: f64,
    },
}

/// The smallest CDF distance that a distribution test must detect.
pub const RESOLUTION: f64 = 0.025;

impl Rule {
    /// Returns a hint if the rule is defective, because it cannot distinguish correct from
    /// incorrect values.
    fn defect(&self) -> Option<&'static str> {
        match self {
            Rule::Near { band, .. } if !band.is_finite() => Some("use a finite value and band"),
            Rule::Law { alpha, .. } if *alpha <= 0.0 || *alpha >= 1.0 => {
                Some("use an `alpha` between 0 and 1")
            }
            Rule::Curve { points, distance } if points.is_empty() || *distance > 1.0 => {
                Some("give `curve` at least one quantile, and use a `distance` below 1")
            }
            _ => None,
        }
    }
}

impl Reader<'_> {
    /// Reads one expectation, or reports its errors and returns `None`.
    pub(super) fn expect(
        &mut self,
        path: &Path,
        written: &ExpectTable,
        with: &BTreeMap<String, f64>,
        known: &KnownMeasures,
    ) -> Option<Expect> {
        let names: Vec<&str> = match written.says {
            Some(_) => known.words.iter().map(String::as_str).collect(),
            None => known.numbers.iter().chain(with.keys()).map(String::as_str).collect(),
        };
        let is_samples = written.measure.text() == LATENCIES;
        let is_known =
            is_samples || self.names_are_known(&path.key("measure"), &written.measure, &names);
        let per = written.per.as_ref();
        let is_known =
            is_known & per.is_none_or(|per| self.names_are_known(&path.key("per"), per, &names));
        let rule = self.rule(path, written, with)?;
        if let Some(help) = rule.defect() {
            self.error(path, "this expectation tests nothing", help);
            return None;
        }
        let is_distribution = matches!(rule, Rule::Law { .. } | Rule::Curve { .. });
        let needs_numbers = is_samples && !is_distribution;
        let has_invalid_per = per.is_some() && (written.quantile.is_some() || is_distribution);
        let has_invalid_quantile = written.quantile.is_some_and(|q| !(q > 0.0 && q < 1.0))
            || written.quantile.is_some() && !matches!(rule, Rule::Near { .. });
        for (is_wrong, key, finding) in [
            (needs_numbers, "measure", diagnose::samples_used_as_number as fn(_) -> _),
            (has_invalid_per, "per", diagnose::per_with_distribution),
            (has_invalid_quantile, "quantile", diagnose::invalid_quantile),
        ] {
            if is_wrong {
                self.ctx.report(finding(self.ctx.site(&path.key(key))));
                return None;
            }
        }
        let measure = match per {
            Some(per) => format!("{} per {}", written.measure.text(), per.text()),
            None => written.measure.text().to_owned(),
        };
        is_known.then(|| Expect {
            name: written.name.clone().unwrap_or(measure),
            measure: written.measure.clone(),
            per: written.per.clone(),
            quantile: written.quantile,
            rule,
        })
    }

    fn rule(
        &mut self,
        path: &Path,
        written: &ExpectTable,
        with: &BTreeMap<String, f64>,
    ) -> Option<Rule> {
        let ExpectTable { value, within, plus_minus, exact, at_least, at_most, .. } = written;
        let is_exact = exact.unwrap_or(false);
        let is_bounded = at_least.is_some() || at_most.is_some();
        let mut number = |key: &str, formula: &Option<Formula>| {
            let found = self.number(&path.key(key), formula.as_ref(), with);
            // `self.number` has already reported why a formula could not be evaluated.
            if formula.is_some() && found.is_none() { Err(()) } else { Ok(found) }
        };
        let numbers = (
            number("value", value).ok()?,
            number("within", within).ok()?,
            number("plus_minus", plus_minus).ok()?,
            number("at_least", at_least).ok()?,
            number("at_most", at_most).ok()?,
        );
        let texts = [written.says.is_some(), written.same_as.is_some()];
        let curves = [written.cdf.is_some(), written.curve.is_some()];
        let forms = [[value.is_some(), is_bounded], texts, curves];
        let forms = forms.into_iter().flatten().filter(|is_set| *is_set).count();
        let rule = match numbers {
            _ if forms != 1 => None,
            (Some(value), Some(share), None, ..) if !is_exact && share > 0.0 => {
                Some(Rule::Near { value, band: (value * share).abs(), is_share: true })
            }
            (Some(value), None, Some(band), ..) if !is_exact && band > 0.0 => {
                Some(Rule::Near { value, band, is_share: false })
            }
            (Some(value), None, None, ..) if is_exact => Some(Rule::Exactly(value)),
            (None, None, None, at_least, at_most) if is_bounded => {
                Some(Rule::Beyond { at_least, at_most, is_exact })
            }
            (None, None, None, None, None) => self.distribution(path, written, with)?,
            _ => None,
        };
        if rule.is_none() {
            self.ctx.report(diagnose::expected_one_rule(self.ctx.site(path)));
        }
        rule
    }

    /// Reads a non-numeric rule. The outer `None` means that an error was reported.
    #[allow(clippy::option_option, reason = "distinguishes an error from an absent rule")]
    fn distribution(
        &mut self,
        path: &Path,
        written: &ExpectTable,
        with: &BTreeMap<String, f64>,
    ) -> Option<Option<Rule>> {
        if let Some(text) = &written.says {
            return Some(Some(Rule::Says(text.clone())));
        }
        if let Some(other) = &written.same_as {
            return Some(Some(Rule::SameAs(other.clone())));
        }
        if let Some(cdf) = &written.cdf {
            let names: Vec<&str> = with.keys().map(String::as_str).chain(["x"]).collect();
            let is_known = self.names_are_known(&path.key("cdf"), cdf, &names);
            let alpha = written.alpha.unwrap_or(1e-5);
            return is_known.then(|| Some(Rule::Law { cdf: cdf.clone(), alpha }));
        }
        let (Some(curve), Some(distance)) = (&written.curve, written.distance) else {
            return Some(None);
        };
        let mut points = Vec::new();
        for (at, (share, value)) in curve.iter().enumerate() {
            let at = path.key("curve").item(at).item(1);
            points.push((*share, self.number(&at, Some(value), with)?));
        }
        Some(Some(Rule::Curve { points, distance }))
    }
}
