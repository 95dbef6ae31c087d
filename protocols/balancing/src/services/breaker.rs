//! A circuit breaker for failed and slow calls, as in Resilience4j 2.4.

use std::collections::VecDeque;

use rehearsal_sim::time::{LocalTime, Span};

use super::after;
use super::config::{CircuitBreaker, WindowType};

/// The numbers of all attempts, of failed ones and of slow ones.
type Counts = [u32; 3];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum State {
    #[default]
    Closed,
    Open {
        until: LocalTime,
    },
    HalfOpen {
        permits: u32,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Breaker {
    state: State,
    /// A bucket for each recent attempt or second, with its number.
    window: VecDeque<(u64, Counts)>,
    totals: Counts,
}

impl Breaker {
    pub(super) fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    pub(super) fn is_open(&self) -> bool {
        matches!(self.state, State::Open { .. })
    }

    pub(super) fn allows(&mut self, config: &CircuitBreaker, now: LocalTime) -> bool {
        if matches!(self.state, State::Open { until } if until < now) {
            let permits = config.permitted_number_of_calls_in_half_open_state;
            self.enter(State::HalfOpen { permits });
        }
        matches!(self.state, State::Closed | State::HalfOpen { permits: 1.. })
    }

    /// Records the start of an attempt. In the half-open state, this uses up one trial permit.
    pub(super) fn acquire(&mut self) {
        if let State::HalfOpen { permits } = &mut self.state {
            *permits = permits.saturating_sub(1);
        }
    }

    /// Returns the permit of an attempt that was not sent after all.
    pub(super) fn release(&mut self) {
        if let State::HalfOpen { permits } = &mut self.state {
            *permits += 1;
        }
    }

    /// Records an attempt's outcome in the breaker's current state, even if the attempt began in an
    /// earlier state. If the breaker opens as a result, returns the time until which it stays open.
    pub(super) fn record(
        &mut self,
        config: &CircuitBreaker,
        now: LocalTime,
        has_failed: bool,
        duration: Span,
    ) -> Option<LocalTime> {
        let (size, unit) = match self.state {
            State::Closed => (config.sliding_window_size, config.sliding_window_type),
            State::HalfOpen { .. } => {
                (config.permitted_number_of_calls_in_half_open_state, WindowType::CountBased)
            }
            State::Open { .. } => return None,
        };
        let (position, minimum) = match unit {
            WindowType::CountBased => {
                let next = self.window.back().map_or(0, |(last, _)| last + 1);
                (next, size.min(config.minimum_number_of_calls))
            }
            WindowType::TimeBased => (now.0 / Span::secs(1).0, config.minimum_number_of_calls),
        };
        let is_slow = config.slow_after().is_some_and(|threshold| duration > threshold);
        self.slide(position, size, [1, has_failed.into(), is_slow.into()]);
        let [calls, failed, slow] = self.totals.map(u64::from);
        if calls < minimum.into() {
            return None;
        }
        let reaches = |count: u64, percent: u32| count * 100 >= u64::from(percent) * calls;
        if reaches(failed, config.failure_rate_threshold)
            || reaches(slow, config.slow_call_rate_threshold.unwrap_or(100))
        {
            let until = after(now, config.wait_duration_in_open_state);
            self.enter(State::Open { until });
            return Some(until);
        }
        if !self.is_closed() {
            self.enter(State::Closed);
        }
        None
    }

    /// Adds counts at a position, and drops the buckets that are `size` or more positions older.
    fn slide(&mut self, position: u64, size: u32, counts: Counts) {
        while let Some(&(oldest, expired)) = self.window.front()
            && oldest + u64::from(size) <= position
        {
            self.window.pop_front();
            self.totals.iter_mut().zip(expired).for_each(|(total, count)| *total -= count);
        }
        let add =
            |sums: &mut Counts| sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
        add(&mut self.totals);
        match self.window.back_mut().filter(|(newest, _)| *newest == position) {
            Some((_, bucket)) => add(bucket),
            None => self.window.push_back((position, counts)),
        }
    }

    fn enter(&mut self, state: State) {
        *self = Breaker { state, ..Breaker::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of failures after which the breaker opens.
    fn failures_to_open(breaker: &mut Breaker, config: &CircuitBreaker) -> Option<u32> {
        (1..2000).find(|_| breaker.record(config, LocalTime(0), true, Span::ZERO).is_some())
    }

    #[test]
    fn the_minimum_is_capped_by_the_window_and_by_the_trials() {
        for (window, trials, closed, half_open) in [(20, 5, 20, 5), (1000, 500, 100, 100)] {
            let config = CircuitBreaker {
                sliding_window_size: window,
                permitted_number_of_calls_in_half_open_state: trials,
                ..CircuitBreaker::default()
            };
            let mut breaker = Breaker::default();
            assert_eq!(failures_to_open(&mut breaker, &config), Some(closed));
            assert_eq!(failures_to_open(&mut breaker, &config), None);
            assert!(breaker.allows(&config, LocalTime(u64::MAX)));
            assert_eq!(failures_to_open(&mut breaker, &config), Some(half_open));
        }
    }

    #[test]
    fn the_rate_covers_the_calls_so_far_and_then_the_window() {
        let config = CircuitBreaker { sliding_window_size: 1000, ..CircuitBreaker::default() };
        for (successes, failures) in [(200, 200), (3000, 500)] {
            let mut breaker = Breaker::default();
            assert!(
                (0..successes)
                    .all(|_| breaker.record(&config, LocalTime(0), false, Span::ZERO).is_none())
            );
            assert_eq!(failures_to_open(&mut breaker, &config), Some(failures));
        }
    }

    /// Replays one line of the recording. Returns the number of state changes, or the first event
    /// that differs from Resilience4j's.
    fn replay(line: &str, change: impl Fn(&mut CircuitBreaker)) -> Result<usize, String> {
        let (settings, events) = line.split_once(' ').unwrap();
        let mut config = serde_json::from_str(settings).unwrap();
        change(&mut config);
        let (mut breaker, mut states) = (Breaker::default(), vec!["C"]);
        let millis = |text: &str| Span::millis(text.parse().unwrap());
        for event in events.split(' ') {
            let [time, action, expected] = event.split(':').collect::<Vec<_>>()[..] else {
                panic!("{event}")
            };
            let now = LocalTime(millis(time).0);
            match action.split_at(1) {
                (sign, "") if breaker.allows(&config, now) != (sign == "+") => {
                    return Err(format!("{settings}: {event}"));
                }
                ("+", _) => breaker.acquire(),
                ("-", _) => {}
                (outcome, duration) => {
                    breaker.record(&config, now, outcome == "f", millis(duration));
                }
            }
            states.push(match breaker.state {
                State::Closed => "C",
                State::Open { .. } => "O",
                State::HalfOpen { .. } => "H",
            });
            if states.last() != Some(&expected) {
                return Err(format!("{settings}: {event}"));
            }
        }
        states.dedup();
        Ok(states.len() - 1)
    }

    const RECORDING: &str = include_str!("../../tests/golden/resilience4j-2.4.0/calls.txt");

    #[test]
    fn every_state_change_matches_resilience4j() {
        let changes: usize = RECORDING.lines().map(|line| replay(line, |_| ()).unwrap()).sum();
        assert!(changes > 1000, "{changes}");
    }

    #[test]
    fn the_recording_rejects_wrong_breakers() {
        let wrong: [fn(&mut CircuitBreaker); 7] = [
            // Slow calls are ignored.
            |config| config.slow_call_duration_threshold = Some(Span::secs(1000)),
            // A call is slow exactly at the threshold.
            |config| {
                config.slow_call_duration_threshold = config.slow_after().map(|at| at - Span(1));
            },
            // The open state ends exactly after the wait.
            |config| config.wait_duration_in_open_state.0 -= 1,
            |config| config.sliding_window_type = WindowType::CountBased,
            |config| config.sliding_window_size += 1,
            |config| config.minimum_number_of_calls += 1,
            |config| config.failure_rate_threshold += 1,
        ];
        for (index, change) in wrong.into_iter().enumerate() {
            assert!(RECORDING.lines().any(|line| replay(line, change).is_err()), "{index}");
        }
    }
}
