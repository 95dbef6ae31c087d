//! Heartbeat failure detectors: a fixed timeout, and phi accrual (Hayashibara et al., SRDS 2004).
//!
//! Phi is `-log10` of the probability that a live peer stays silent for this long. Cassandra and
//! Akka assume different distributions, so the same threshold gives very different timeouts.

use std::collections::VecDeque;
use std::f64::consts::{LN_10, SQRT_2};

use rehearsal_sim::time::{LocalTime, Span};

/// The number of intervals that Cassandra and Akka remember.
const WINDOW: usize = 1000;

/// Monitors one peer. Construction counts as the first heartbeat.
#[derive(Clone, Debug)]
pub struct Detector {
    model: Model,
    last: LocalTime,
    /// Recent intervals in microseconds, a unit in which the sums are exact and cannot overflow.
    intervals: VecDeque<u64>,
    sum: u128,
    sum_of_squares: u128,
    timeout: Span,
}

#[derive(Clone, Copy, Debug)]
enum Model {
    Timeout,
    Exponential {
        threshold: f64,
        max_interval: Span,
    },
    /// Phi reaches the threshold at `score` standard deviations above the mean.
    Normal {
        is_exact: bool,
        score: f64,
        min_deviation: Span,
        pause: Span,
    },
}

impl Detector {
    /// Suspects the peer after a fixed silence.
    pub fn timeout(timeout: Span, now: LocalTime) -> Detector {
        let intervals = VecDeque::new();
        Detector { model: Model::Timeout, last: now, intervals, sum: 0, sum_of_squares: 0, timeout }
    }

    /// Creates Cassandra's detector, which assumes exponentially distributed heartbeat intervals.
    /// It starts with a mean of twice `interval`, and ignores any gap longer than that.
    pub fn exponential(threshold: f64, interval: Span, now: LocalTime) -> Detector {
        let max_interval = Span(interval.0.saturating_mul(2));
        Detector::accrual(Model::Exponential { threshold, max_interval }, &[max_interval], now)
    }

    /// Creates Akka's detector, which uses a logistic approximation of the normal distribution and
    /// adds `pause` to the mean interval. It ignores any gap that was long enough for the peer to
    /// be suspected.
    pub fn normal(
        threshold: f64,
        interval: Span,
        min_deviation: Span,
        pause: Span,
        now: LocalTime,
    ) -> Detector {
        let score = score_at(threshold, false);
        let model = Model::Normal { is_exact: false, score, min_deviation, pause };
        let (mean, deviation) = (interval.0, interval.0 / 4);
        Detector::accrual(model, &[mean - deviation, mean.saturating_add(deviation)].map(Span), now)
    }

    /// Makes a detector from `Detector::normal` use the exact normal distribution and sample every
    /// gap, as Hayashibara et al. do.
    #[must_use]
    pub fn exact(mut self) -> Detector {
        if let Model::Normal { is_exact, score, .. } = &mut self.model {
            (*score, *is_exact) = (score_at(normal_phi(*score, *is_exact), true), true);
        }
        self.update_timeout();
        self
    }

    fn accrual(model: Model, estimates: &[Span], now: LocalTime) -> Detector {
        let mut detector = Detector { model, ..Detector::timeout(Span::ZERO, now) };
        for interval in estimates {
            detector.sample(*interval);
        }
        detector
    }

    /// Records a heartbeat.
    pub fn heartbeat(&mut self, now: LocalTime) {
        let interval = now.since(self.last);
        match self.model {
            Model::Exponential { max_interval, .. } if interval <= max_interval => {
                self.sample(interval);
            }
            Model::Normal { is_exact, .. } if is_exact || self.is_available(now) => {
                self.sample(interval);
            }
            _ => {}
        }
        self.last = now;
    }

    /// The time at which the peer becomes unavailable unless a heartbeat arrives.
    pub fn deadline(&self) -> LocalTime {
        LocalTime(self.last.0.saturating_add(self.timeout.0))
    }

    /// Whether the peer is considered alive.
    pub fn is_available(&self, now: LocalTime) -> bool {
        now < self.deadline()
    }

    /// The suspicion level. For a fixed timeout, it is the elapsed fraction of the timeout.
    pub fn phi(&self, now: LocalTime) -> f64 {
        let silence = now.since(self.last).0 as f64;
        match self.model {
            Model::Timeout => silence / self.timeout.0.max(1) as f64,
            Model::Exponential { .. } => silence / (self.mean() * LN_10),
            Model::Normal { is_exact, min_deviation, pause, .. } => {
                let excess = silence - self.mean() - pause.0 as f64;
                normal_phi(excess / self.deviation(min_deviation), is_exact)
            }
        }
    }

    fn sample(&mut self, interval: Span) {
        let new = (interval.0 / 1000).max(1);
        self.intervals.push_back(new);
        let old = if self.intervals.len() > WINDOW { self.intervals.pop_front() } else { None };
        let (new, old) = (u128::from(new), u128::from(old.unwrap_or(0)));
        self.sum = self.sum + new - old;
        self.sum_of_squares = self.sum_of_squares + new * new - old * old;
        self.update_timeout();
    }

    #[allow(clippy::cast_possible_truncation)] // The cast saturates.
    fn update_timeout(&mut self) {
        self.timeout = Span(match self.model {
            Model::Timeout => return,
            Model::Exponential { threshold, .. } => threshold * self.mean() * LN_10,
            Model::Normal { score, min_deviation, pause, .. } => {
                self.mean() + pause.0 as f64 + score * self.deviation(min_deviation)
            }
        } as u64);
    }

    fn mean(&self) -> f64 {
        self.sum as f64 * 1e3 / self.intervals.len() as f64
    }

    fn deviation(&self, minimum: Span) -> f64 {
        let mean_square = self.sum_of_squares as f64 * 1e6 / self.intervals.len() as f64;
        (mean_square - self.mean() * self.mean()).max(1.0).sqrt().max(minimum.0 as f64)
    }
}

/// Phi at `score` standard deviations above the mean.
fn normal_phi(score: f64, is_exact: bool) -> f64 {
    if is_exact {
        -libm::log10(libm::erfc(score / SQRT_2) / 2.0)
    } else {
        libm::log10(1.0 + libm::exp(score * (1.5976 + 0.070_566 * score * score)))
    }
}

/// Inverts [`normal_phi`] by bisection.
fn score_at(phi: f64, is_exact: bool) -> f64 {
    let (mut low, mut high) = (-40.0, 40.0);
    for _ in 0..32 {
        let middle = (low + high) / 2.0;
        if normal_phi(middle, is_exact) < phi { low = middle } else { high = middle }
    }
    high
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Span = Span::secs(1);
    const START: LocalTime = LocalTime(0);

    /// Fills the detector's window with intervals of 1 s plus or minus `deviation` milliseconds,
    /// and returns the resulting timeout in milliseconds.
    fn learn(mut detector: Detector, deviation: u64, threshold: f64) -> u64 {
        for beat in 0..WINDOW as u64 {
            detector.sample(Span::millis(1000 - deviation + beat % 2 * 2 * deviation));
        }
        assert!((detector.phi(detector.deadline()) - threshold).abs() < 1e-4);
        (detector.deadline().0 + 500_000) / 1_000_000
    }

    #[test]
    fn thresholds_give_the_known_timeouts() {
        let akka = |phi| Detector::normal(phi, SECOND, Span::ZERO, Span::ZERO, START);
        let exact = [1.0, 2.0, 3.0, 8.0].map(|phi| learn(akka(phi).exact(), 100, phi));
        assert_eq!(exact, [1128, 1233, 1309, 1561]);
        assert_eq!([1.0, 3.0, 8.0].map(|phi| learn(akka(phi), 300, phi)), [1385, 1918, 2568]);
        let cassandra = |phi| learn(Detector::exponential(phi, SECOND, START), 100, phi);
        assert_eq!([1.0, 2.0, 3.0, 8.0].map(cassandra), [2303, 4605, 6908, 18421]);
    }

    #[test]
    fn an_outage_does_not_change_the_timeout() {
        let later = START + Span::secs(600);
        for mut detector in [
            Detector::timeout(SECOND, START),
            Detector::exponential(8.0, SECOND, START),
            Detector::normal(8.0, SECOND, SECOND, SECOND, START),
        ] {
            let timeout = detector.deadline().since(START);
            assert!(!detector.is_available(later));
            detector.heartbeat(later);
            assert_eq!(detector.deadline(), later + timeout);
        }
    }
}
