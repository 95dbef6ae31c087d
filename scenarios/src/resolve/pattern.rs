//! Resolves `workload.pattern`, which varies the arrival rate over time.

use rehearsal_sim::plan::{ArrivalProcess, Curve, Frequency, Load, Phase};
use rehearsal_sim::time::Span;

use crate::diagnose;
use crate::language::{Arrivals, BurstPhase, DailyTable, PatternTable, PointTable, SpikeTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::values::Rate;

/// The highest arrival rate, one per nanosecond, in the unit of [`Frequency`].
const MAX_RATE: u64 = 1_000_000_000_000_000_000;
/// The shortest period of a daily cycle. The segments of its curve must have nonzero length.
const MIN_DAY: Span = Span::micros(1);

pub(super) fn arrival_process(arrivals: Option<Arrivals>) -> ArrivalProcess {
    match arrivals {
        None | Some(Arrivals::Poisson) => ArrivalProcess::Poisson,
        Some(Arrivals::Constant) => ArrivalProcess::Even,
    }
}

pub(super) fn load(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    table: &PatternTable,
    rate: Rate,
    spread: ArrivalProcess,
) -> Option<Load> {
    let mut pattern = Pattern { ctx, rate, is_valid: true };
    let PatternTable { steps, ramp, spike, daily, bursts } = table;
    let kinds =
        [steps.is_some(), ramp.is_some(), spike.is_some(), daily.is_some(), bursts.is_some()];
    if kinds.iter().filter(|is_set| **is_set).count() != 1 {
        pattern.ctx.report(diagnose::expected_one_pattern(pattern.ctx.site(path)));
        return None;
    }
    let points = if let Some(steps) = steps {
        pattern.steps(&path.key("steps"), steps)
    } else if let Some(ramp) = ramp {
        pattern.ramp(&path.key("ramp"), ramp)
    } else if let Some(spike) = spike {
        pattern.spike(&path.key("spike"), spike)
    } else {
        Vec::new()
    };
    let load = match (daily, bursts) {
        (Some(daily), _) => {
            let rate = pattern.daily(&path.key("daily"), daily);
            Load::Curve { rate, spread }
        }
        (None, Some(bursts)) => {
            let phases = pattern.bursts(&path.key("bursts"), bursts);
            Load::Phases { phases, spread }
        }
        (None, None) => Load::Curve { rate: Curve { points, period: None }, spread },
    };
    let is_silent = match &load {
        Load::Curve { rate, .. } => rate.points.iter().all(|(_, rate)| rate.0 == 0),
        Load::Phases { phases, .. } => phases.iter().all(|phase| phase.rate.0 == 0),
        _ => false,
    };
    if pattern.is_valid && is_silent {
        pattern.reject(path, diagnose::pattern_without_arrivals);
    }
    pattern.is_valid.then_some(load)
}

/// Validates a rate pattern and converts its multipliers to rates.
struct Pattern<'a, 'b> {
    ctx: &'a mut LoadContext<'b>,
    rate: Rate,
    is_valid: bool,
}

impl Pattern<'_, '_> {
    fn reject(&mut self, path: &Path, finding: fn(crate::source::Site) -> crate::report::Finding) {
        let site = self.ctx.site(path);
        self.ctx.report(finding(site));
        self.is_valid = false;
    }

    /// Returns the base rate multiplied by `times`, or reports that it is out of range.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "in range")]
    #[expect(clippy::cast_precision_loss, reason = "15 significant digits suffice for a rate")]
    fn times(&mut self, path: &Path, times: f64) -> Frequency {
        if !(0.0..=1e6).contains(&times) {
            self.reject(&path.key("times"), diagnose::times_out_of_range);
            return Frequency(0);
        }
        let Rate { count, per } = self.rate;
        let base = u128::from(count) * u128::from(MAX_RATE) / u128::from(per.0);
        let rate = base as f64 * times;
        if rate > MAX_RATE as f64 {
            self.reject(path, diagnose::rate_too_high);
            return Frequency(0);
        }
        Frequency(rate.round() as u64)
    }

    /// Converts the points of a pattern to rates. Prepends the base rate unless the first point is
    /// at time zero.
    fn points(&mut self, path: &Path, points: &[PointTable]) -> Vec<(Span, Frequency)> {
        if points.is_empty() {
            self.reject(path, diagnose::pattern_without_points);
        }
        let mut all = Vec::new();
        if points.first().is_some_and(|point| point.at > Span::ZERO) {
            all.push((Span::ZERO, self.times(path, 1.0)));
        }
        for (index, point) in points.iter().enumerate() {
            let path = path.item(index);
            if all.last().is_some_and(|(last, _)| *last >= point.at) {
                self.reject(&path.key("at"), diagnose::points_out_of_order);
            }
            all.push((point.at, self.times(&path, point.times)));
        }
        all
    }

    fn steps(&mut self, path: &Path, steps: &[PointTable]) -> Vec<(Span, Frequency)> {
        let points = self.points(path, steps);
        let mut steps: Vec<_> = points.first().copied().into_iter().collect();
        for pair in points.windows(2) {
            // Each rate holds until the next point, and then jumps.
            steps.extend([(pair[1].0, pair[0].1), pair[1]]);
        }
        steps
    }

    fn ramp(&mut self, path: &Path, ramp: &[PointTable]) -> Vec<(Span, Frequency)> {
        self.points(path, ramp)
    }

    fn spike(&mut self, path: &Path, spike: &SpikeTable) -> Vec<(Span, Frequency)> {
        if spike.lasts == Span::ZERO {
            self.reject(&path.key("for"), diagnose::zero_length);
        }
        let (base, high) = (self.times(path, 1.0), self.times(path, spike.times));
        let end = Span(spike.at.0.saturating_add(spike.lasts.0));
        vec![(Span::ZERO, base), (spike.at, base), (spike.at, high), (end, high), (end, base)]
    }

    fn daily(&mut self, path: &Path, daily: &DailyTable) -> Curve {
        if daily.day < MIN_DAY {
            self.reject(&path.key("day"), diagnose::day_too_short);
        }
        if daily.low > daily.high {
            self.reject(&path.key("low"), diagnose::low_above_high);
        }
        let (low, high) = (self.times(path, daily.low), self.times(path, daily.high));
        Curve::wave(low, high, daily.day)
    }

    fn bursts(&mut self, path: &Path, bursts: &[BurstPhase]) -> Vec<Phase> {
        if bursts.len() < 2 {
            self.reject(path, diagnose::too_few_phases);
        }
        let mut phases = Vec::new();
        for (index, burst) in bursts.iter().enumerate() {
            let path = path.item(index);
            // The limit of one year keeps the longest samples of the exponential distribution from
            // overflowing.
            if burst.lasts == Span::ZERO || burst.lasts > Span::secs(365 * 24 * 3600) {
                self.reject(&path.key("lasts"), diagnose::phase_out_of_range);
            }
            phases.push(Phase { rate: self.times(&path, burst.times), lasts: burst.lasts });
        }
        phases
    }
}
