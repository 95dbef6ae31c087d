//! A count-based circuit breaker.

use std::collections::VecDeque;

use rehearsal_sim::time::LocalTime;

use super::after;
use super::config::CircuitBreaker;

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
    /// Counts state changes. The outcome of an attempt from an earlier state is ignored.
    generation: u32,
    /// Whether each recent attempt failed.
    window: VecDeque<bool>,
    failures: u32,
}

impl Breaker {
    pub(super) fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    pub(super) fn allows(&mut self, config: &CircuitBreaker, now: LocalTime) -> bool {
        if matches!(self.state, State::Open { until } if until <= now) {
            let permits = config.permitted_number_of_calls_in_half_open_state;
            self.enter(State::HalfOpen { permits });
        }
        matches!(self.state, State::Closed | State::HalfOpen { permits: 1.. })
    }

    /// Registers an attempt, and returns the generation to pass to [`Breaker::record`].
    pub(super) fn acquire(&mut self) -> u32 {
        if let State::HalfOpen { permits } = &mut self.state {
            *permits = permits.saturating_sub(1);
        }
        self.generation
    }

    /// Records an outcome. If that opens the breaker, returns the end of the open state.
    pub(super) fn record(
        &mut self,
        config: &CircuitBreaker,
        now: LocalTime,
        generation: u32,
        has_failed: bool,
    ) -> Option<LocalTime> {
        let size = match self.state {
            _ if generation != self.generation => return None,
            State::Closed => config.sliding_window_size,
            _ => config.permitted_number_of_calls_in_half_open_state,
        };
        self.window.push_back(has_failed);
        self.failures += u32::from(has_failed);
        if self.window.len() < size as usize {
            return None;
        }
        if self.failures * 100 >= config.failure_rate_threshold * size {
            let until = after(now, config.wait_duration_in_open_state);
            self.enter(State::Open { until });
            return Some(until);
        }
        self.failures -= u32::from(self.window.pop_front() == Some(true));
        if !self.is_closed() {
            self.enter(State::Closed);
        }
        None
    }

    fn enter(&mut self, state: State) {
        *self =
            Breaker { state, generation: self.generation.wrapping_add(1), ..Breaker::default() };
    }
}
