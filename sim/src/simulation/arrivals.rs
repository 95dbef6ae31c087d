//! The arrival times of an open-loop workload, which do not depend on how operations complete.
//!
//! A varying rate is handled by time rescaling. Arrivals are sampled for a rate of one, and each is
//! placed at the time when the integral of the rate (the *area*) reaches it. Different rates
//! therefore use the same random numbers, and rounding errors do not accumulate.

use std::sync::Arc;

use crate::distribution::{Distribution, Sampler};
use crate::plan::{ArrivalProcess, Curve, Frequency, Load, Phase};
use crate::random::{Purpose, Seed, Stream};
use crate::time::{SimTime, Span};

/// The integral of the rate (the area) that corresponds to one arrival. Rates are in nanohertz, and
/// times in nanoseconds.
const UNIT_AREA: u128 = 1_000_000_000_000_000_000;
/// The mean of the sampled gaps between arrivals. Samples are multiplied by 1000, so that the mean
/// gap is `UNIT_AREA`.
const MEAN_SAMPLE: u64 = 1_000_000_000_000_000;

/// An arrival process, compiled once and shared by every seed.
#[derive(Debug)]
pub(super) enum CompiledArrivals {
    Gaps(Sampler),
    /// A piecewise linear rate, which may repeat.
    Curve {
        spread: Option<Sampler>,
        segments: Vec<Segment>,
        repeats: bool,
    },
    /// A rate that switches between phases at random. Each phase has a rate and a distribution of
    /// durations.
    Phases {
        spread: Option<Sampler>,
        phases: Vec<(Frequency, Sampler)>,
    },
    Recorded(Arc<[Span]>),
}

/// An interval in which the rate changes linearly from `from` to `to`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Segment {
    /// The duration in nanoseconds. `None` means that a constant rate continues forever.
    lasts: Option<u64>,
    from: u64,
    to: u64,
}

impl Segment {
    fn constant(lasts: Option<u64>, rate: Frequency) -> Segment {
        Segment { lasts, from: rate.0, to: rate.0 }
    }

    /// The integral of the rate over the segment's first `nanos` nanoseconds.
    fn area(&self, nanos: u64) -> u128 {
        let half = |difference: u64| {
            let length = 2 * u128::from(self.lasts.unwrap_or(u64::MAX).max(1));
            u128::from(difference) * u128::from(nanos) / length
        };
        let mean = match self.to.checked_sub(self.from) {
            Some(rise) => u128::from(self.from) + half(rise),
            None => u128::from(self.from) - half(self.from - self.to),
        };
        mean * u128::from(nanos)
    }

    /// The inverse of `area`: the nanoseconds until the integral reaches a value within this
    /// segment. Returns `None` if it never does.
    fn time_to_reach(&self, area: u128) -> Option<u64> {
        if self.from == self.to {
            let nanos = area.div_ceil(Some(u128::from(self.from)).filter(|rate| *rate > 0)?);
            return u64::try_from(nanos).ok();
        }
        let (mut low, mut high) = (0, self.lasts?);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.area(middle) < area {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Some(high)
    }
}

impl CompiledArrivals {
    /// Returns `None` for a closed loop.
    pub(super) fn compile(load: &Load) -> Option<CompiledArrivals> {
        let spread = |spread: &ArrivalProcess| {
            (*spread == ArrivalProcess::Poisson)
                .then(|| Distribution::Exponential { mean: Span(MEAN_SAMPLE) }.compile())
        };
        Some(match load {
            Load::Closed { .. } => return None,
            Load::Open { gap } => CompiledArrivals::Gaps(gap.compile()),
            Load::Curve { rate, spread: how } => CompiledArrivals::Curve {
                spread: spread(how),
                segments: segments(rate),
                repeats: rate.period.is_some(),
            },
            Load::Phases { phases, spread: how } => {
                let phase = |phase: &Phase| {
                    (phase.rate, Distribution::Exponential { mean: phase.lasts }.compile())
                };
                CompiledArrivals::Phases {
                    spread: spread(how),
                    phases: phases.iter().map(phase).collect(),
                }
            }
            Load::Recorded(arrivals) => CompiledArrivals::Recorded(arrivals.clone()),
        })
    }
}

fn segments(curve: &Curve) -> Vec<Segment> {
    let between = |pair: &[(Span, Frequency)]| {
        let [(at, from), (next, to)] = pair else { unreachable!("windows of two") };
        let lasts = next.0 - at.0;
        (lasts > 0).then_some(Segment { lasts: Some(lasts), from: from.0, to: to.0 })
    };
    let mut segments: Vec<Segment> = curve.points.windows(2).filter_map(between).collect();
    let (last, rate) = *curve.points.last().expect("a curve has a point");
    segments.push(Segment::constant(curve.period.map(|period| period.0 - last.0), rate));
    segments
}

/// Generates the arrival times of one run.
#[derive(Debug)]
pub(super) struct Arrivals {
    rng: Stream,
    phases: Stream,
    start: SimTime,
    /// The end of the workload, which bounds the search for the next arrival.
    stop: SimTime,
    /// The index of the next recorded arrival, or of the current segment or phase.
    index: usize,
    /// For a varying rate, the current segment.
    segment: Segment,
    /// The start of `segment`.
    began: SimTime,
    /// The integral of the rate from `began` to the latest arrival.
    area: u128,
}

impl Arrivals {
    pub(super) fn new(
        compiled: &CompiledArrivals,
        seed: Seed,
        (start, stop): (SimTime, SimTime),
    ) -> Arrivals {
        let mut arrivals = Arrivals {
            rng: Stream::new(seed, Purpose::Arrival, 0),
            phases: Stream::new(seed, Purpose::Phase, 0),
            start,
            stop,
            index: 0,
            segment: Segment::constant(Some(0), Frequency(0)),
            began: start,
            area: 0,
        };
        match compiled {
            CompiledArrivals::Curve { segments, .. } => arrivals.segment = segments[0],
            CompiledArrivals::Phases { phases, .. } => arrivals.enter(phases),
            CompiledArrivals::Gaps(_) | CompiledArrivals::Recorded(_) => {}
        }
        arrivals
    }

    /// Returns the time of the next arrival, if any. `now` is the previous arrival or the
    /// workload's start.
    pub(super) fn next(&mut self, compiled: &CompiledArrivals, now: SimTime) -> Option<SimTime> {
        let spread = match compiled {
            CompiledArrivals::Gaps(gap) => {
                return Some(now.after(Span(gap.draw(self.rng.next_u64()))));
            }
            CompiledArrivals::Recorded(arrivals) => {
                self.index += 1;
                return arrivals.get(self.index - 1).map(|at| self.start.after(*at));
            }
            CompiledArrivals::Curve { spread, .. } | CompiledArrivals::Phases { spread, .. } => {
                spread
            }
        };
        self.area += match spread {
            Some(sampler) => {
                u128::from(sampler.draw(self.rng.next_u64()))
                    * (UNIT_AREA / u128::from(MEAN_SAMPLE))
            }
            None => UNIT_AREA,
        };
        while let Some(lasts) = self.segment.lasts {
            let all = self.segment.area(lasts);
            if self.area <= all {
                break;
            }
            self.area -= all;
            self.began = self.began.after(Span(lasts));
            if self.began >= self.stop {
                return None;
            }
            self.next_segment(compiled);
        }
        self.segment.time_to_reach(self.area).map(|nanos| self.began.after(Span(nanos)))
    }

    /// Moves to the next segment or phase.
    fn next_segment(&mut self, compiled: &CompiledArrivals) {
        self.index += 1;
        match compiled {
            CompiledArrivals::Curve { segments, repeats, .. } => {
                self.index %= if *repeats { segments.len() } else { usize::MAX };
                self.segment = segments[self.index];
            }
            CompiledArrivals::Phases { phases, .. } => {
                // Choose uniformly among the other phases.
                let others = phases.len() as u64 - 1;
                let ahead = usize::try_from(self.phases.below(others.max(1))).expect("few phases");
                self.index = (self.index + ahead) % phases.len();
                self.enter(phases);
            }
            CompiledArrivals::Gaps(_) | CompiledArrivals::Recorded(_) => {}
        }
    }

    fn enter(&mut self, phases: &[(Frequency, Sampler)]) {
        let (rate, lasts) = &phases[self.index];
        let lasts = lasts.draw(self.phases.next_u64());
        self.segment = Segment::constant(Some(lasts), *rate);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn rate(per_second: u64) -> Frequency {
        Frequency(per_second * 1_000_000_000)
    }

    fn arrivals(load: &Load, seed: u64, seconds: u64) -> Vec<u64> {
        let compiled = CompiledArrivals::compile(load).expect("an open loop");
        let times = (SimTime::ZERO, SimTime(seconds * SECOND));
        let mut arrivals = Arrivals::new(&compiled, Seed(seed), times);
        let mut all = Vec::new();
        let mut now = SimTime::ZERO;
        while let Some(next) = arrivals.next(&compiled, now).filter(|next| *next < times.1) {
            assert!(next >= now, "{next} after {now}");
            now = next;
            all.push(now.0);
        }
        all
    }

    fn curve(points: &[(u64, u64)], spread: ArrivalProcess) -> Load {
        let point = |(at, per_second): &(u64, u64)| (Span::secs(*at), rate(*per_second));
        let rate = Curve { points: points.iter().map(point).collect(), period: None };
        Load::Curve { rate, spread }
    }

    #[test]
    fn even_arrivals_follow_the_curve_exactly() {
        // The rate steps from 2/s to 4/s at 3 s.
        let steps = arrivals(&curve(&[(0, 2), (3, 2), (3, 4)], ArrivalProcess::Even), 1, 4);
        let expected = [500, 1000, 1500, 2000, 2500, 3000, 3250, 3500, 3750];
        assert_eq!(steps, expected.map(|ms| ms * 1_000_000));
        // The rate rises from 0 to 8/s in 4 s, so arrival n is at sqrt(n) seconds. After that, the
        // gap is 125 ms.
        let ramp = arrivals(&curve(&[(0, 0), (4, 8)], ArrivalProcess::Even), 1, 6);
        assert_eq!(ramp.len(), 16 + 15);
        for (n, at) in (1_u64..).zip(&ramp[..16]) {
            let area = u128::from(*at) * u128::from(*at);
            let exact = u128::from(n) * u128::from(SECOND) * u128::from(SECOND);
            assert!(area.abs_diff(exact) <= 10 * u128::from(*at), "{n}: {at}");
        }
        assert_eq!(ramp[16], 4_125_000_000);
        let falling = arrivals(&curve(&[(0, 8), (4, 0)], ArrivalProcess::Even), 1, 9);
        assert_eq!(falling.len(), 16, "nothing arrives at a rate of zero");
    }

    #[test]
    fn fractional_gaps_accumulate_no_rounding_error() {
        let third = arrivals(&curve(&[(0, 3)], ArrivalProcess::Even), 1, 1_001);
        assert_eq!(third[2_999], 1_000 * SECOND);
    }

    #[test]
    fn poisson_arrivals_follow_the_rate() {
        let ramp = curve(&[(0, 0), (100, 200)], ArrivalProcess::Poisson);
        let all = arrivals(&ramp, 1, 100);
        assert!((9_700..10_300).contains(&all.len()), "{}", all.len());
        let early = all.iter().filter(|at| **at < 50 * SECOND).count();
        assert!((2_350..2_650).contains(&early), "a quarter in the first half: {early}");
        assert_ne!(all, arrivals(&ramp, 2, 100));
        // Both rates use the same random numbers, so doubling the rate halves each arrival time.
        let [slow, fast] =
            [10, 20].map(|rate| arrivals(&curve(&[(0, rate)], ArrivalProcess::Poisson), 1, 10));
        assert!(slow.iter().zip(&fast).all(|(slow, fast)| slow.abs_diff(2 * fast) <= 2));
    }

    #[test]
    fn bursts_have_the_mean_of_their_phases() {
        let phase = |per_second, ms| Phase { rate: rate(per_second), lasts: Span::millis(ms) };
        // 10/s for 90 % of the time and 910/s for the rest gives a mean of 100/s.
        let phases = vec![phase(10, 900), phase(910, 100)];
        let all = arrivals(&Load::Phases { phases, spread: ArrivalProcess::Poisson }, 1, 2_000);
        assert!((190_000..210_000).contains(&all.len()), "{}", all.len());
        // The counts are much burstier than those of a Poisson process, whose variance equals its
        // mean.
        let mut counts = vec![0.0; 2_000];
        for at in all.iter() {
            counts[(at / SECOND) as usize] += 1.0;
        }
        let mean = all.len() as f64 / 2_000.0;
        let variance = counts.iter().map(|n| (n - mean) * (n - mean)).sum::<f64>() / 2_000.0;
        assert!(variance > 50.0 * mean, "{variance} and {mean}");
    }

    #[test]
    fn a_periodic_rate_repeats() {
        let wave = Curve::wave(rate(0), rate(200), Span::secs(10));
        let all = arrivals(&Load::Curve { rate: wave, spread: ArrivalProcess::Even }, 1, 30);
        assert!((2_990..=3_000).contains(&all.len()), "{}", all.len());
        let in_second = |second| all.iter().filter(|at| **at / SECOND == second).count();
        assert!(in_second(5) > 190 && in_second(15) > 190 && in_second(10) < 10);
    }

    #[test]
    fn recorded_arrivals_are_replayed() {
        let load = Load::Recorded([1, 1, 5].map(Span::secs).into());
        assert_eq!(arrivals(&load, 1, 9), [SECOND, SECOND, 5 * SECOND]);
    }
}
