//! The `[paxos]` table of a scenario: settings, their validation, and their randomisation for swarm
//! testing.

use rehearsal_protocols_common::quorum::Quorums;
use rehearsal_protocols_common::{limits, retry};
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Single-decree Paxos settings. Lamport's paper specifies no timeouts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Time that a proposer waits for a quorum before it retries with a higher ballot, and that a
    /// learner waits before it polls for the result. Must be positive, and should exceed the
    /// round-trip time plus one disk write. Default 100ms.
    #[schemars(transform = limits::period)]
    pub timeout: Span,
    /// Delay before a preempted proposer retries with a higher ballot. A range is sampled for each
    /// retry, and its width doubles each time, up to `widest_backoff`. A single duration stays
    /// fixed, so duelling proposers can livelock (Lamport 2001, section 2.4). Default 10ms..50ms.
    pub backoff: SpanRange,
    /// Maximum factor by which the width of the `backoff` range grows. Both 0 and 1 disable
    /// growth. Default 16.
    #[schemars(extend("x-alias" = "max_backoff_factor"))]
    pub widest_backoff: u32,
    /// Make acceptors reject a Prepare whose ballot equals the promised ballot: a duplicate, or one
    /// that arrives after its own Accept. The proposer then abandons a ballot that could have
    /// succeeded. The paper requires a response only to higher ballots (Lamport 2001, section 2.2).
    /// Default false.
    pub refuse_repeated: bool,
    /// Phase 1 quorum: the number of promises that a proposer needs before it sends Accept. From 1
    /// to the number of acceptors. Default: a majority (Lamport 2001, section 2.2).
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of acceptors"))]
    pub prepare_quorum: Option<u32>,
    /// Phase 2 quorum: the number of acceptors that must accept a value to choose it. From 1 to the
    /// number of acceptors. The sum of both quorums must exceed the number of acceptors (Howard,
    /// Malkhi & Spiegelman 2016). Default: a majority (Lamport 2001, section 2.2).
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of acceptors"))]
    pub accept_quorum: Option<u32>,
    /// Allow non-intersecting quorums, to demonstrate that two values can be chosen. Default false.
    #[schemars(extend("x-requires" = { "prepare_quorum": true, "accept_quorum": true }))]
    pub unsafe_quorums: bool,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            timeout: Span::millis(100),
            backoff: SpanRange { lo: Span::millis(10), hi: Span::millis(50) },
            widest_backoff: 16,
            refuse_repeated: false,
            prepare_quorum: None,
            accept_quorum: None,
            unsafe_quorums: false,
        }
    }
}

impl protocol::Config for Config {
    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks = retry::review(self.timeout, round_trip);
        let spread = self.backoff.hi.0.saturating_sub(self.backoff.lo.0);
        // Do not warn about a fixed backoff, which scenarios use on purpose to show livelock.
        if spread > 0 && spread < round_trip.0 {
            remarks.push(ConfigDiagnostic {
                is_error: false,
                key: "backoff",
                message: format!(
                    "the range is {} wide, less than the round-trip time of {round_trip}",
                    Span(spread)
                ),
                help: "widen the range to several round trips, or proposers will \
                     often preempt each other"
                    .to_owned(),
            });
        }
        if spread == 0 && self.widest_backoff != Config::default().widest_backoff {
            remarks.push(ConfigDiagnostic {
                is_error: false,
                key: "widest_backoff",
                message: "`widest_backoff` has no effect on a single duration".to_owned(),
                help: "set `backoff` to a range".to_owned(),
            });
        }
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let acceptors = counts.first().copied().unwrap_or(0);
        let quorums = Quorums::of(self.prepare_quorum, self.accept_quorum, acceptors);
        quorums.review(acceptors, self.unsafe_quorums)
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let sizes = |config: &Config| [config.prepare_quorum, config.accept_quorum];
        Quorums::review_beside((&sizes(self), &sizes(common)), self.unsafe_quorums)
    }

    /// Allows for one timeout and two backoffs. A proposer's first retry may use a round that is
    /// already too low, and then needs a second retry.
    fn longest_wait(&self) -> Span {
        Span(self.timeout.0.saturating_add(self.backoff_after(u32::MAX).hi.0.saturating_mul(2)))
    }

    /// Randomises the timeout and the backoff in proportion to the round-trip time.
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        let trip = round_trip.0.max(1_000_000);
        let lo = rng.below(trip);
        let spread = retry::log_uniform(rng, trip * 2, trip * 16);
        let millis = |span: u64| Span(span.div_ceil(1_000_000) * 1_000_000);
        let backoff = SpanRange { lo: millis(lo), hi: millis(lo + spread) };
        let timeout = Span(retry::vary(rng, round_trip).0.saturating_mul(2));
        Config { timeout, backoff, ..self }
    }

    fn vary_cluster(self, rng: &mut Stream, count: u32) -> Config {
        let (prepare_quorum, accept_quorum) = Quorums::vary(rng, count);
        Config { prepare_quorum, accept_quorum, ..self }
    }
}

impl Config {
    /// Returns the quorum sizes for a cluster with this number of acceptors.
    pub(crate) fn quorums(&self, acceptors: usize) -> Quorums {
        let count = u32::try_from(acceptors).expect("a cluster is small");
        Quorums::of(self.prepare_quorum, self.accept_quorum, count)
    }

    /// Returns the backoff range for a proposer that has already been preempted `preemptions`
    /// times.
    pub(crate) fn backoff_after(&self, preemptions: u32) -> SpanRange {
        let SpanRange { lo, hi } = self.backoff;
        let times = (1 << preemptions.min(31)).min(self.widest_backoff.max(1));
        let spread = hi.0.saturating_sub(lo.0).saturating_mul(u64::from(times));
        SpanRange { lo, hi: Span(lo.0.saturating_add(spread)) }
    }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::protocol::Config as _;

    use super::*;

    #[test]
    fn a_backoff_range_widens_and_a_fixed_backoff_does_not() {
        let config = Config::default();
        let waits = [0, 1, 4, 99].map(|preemptions| config.backoff_after(preemptions).to_string());
        assert_eq!(waits, ["10ms..50ms", "10ms..90ms", "10ms..650ms", "10ms..650ms"]);
        let narrow = Config { widest_backoff: 1, ..config.clone() };
        assert_eq!(narrow.backoff_after(9).to_string(), "10ms..50ms");
        let fixed = Config { backoff: Span::millis(5).into(), ..config };
        assert_eq!(fixed.backoff_after(9).to_string(), "5ms");
        let keys = |config: &Config| {
            let remarks = config.review(Span::millis(20));
            remarks.iter().map(|remark| (remark.is_error, remark.key)).collect::<Vec<_>>()
        };
        assert_eq!(keys(&fixed), []);
        let narrow = SpanRange { lo: Span::millis(5), hi: Span::millis(6) };
        assert_eq!(keys(&Config { backoff: narrow, ..fixed }), [(false, "backoff")]);
    }
}
