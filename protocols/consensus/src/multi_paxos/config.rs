//! The `[multi-paxos]` table of a scenario: settings, their validation, and their randomisation for
//! swarm testing.

use rehearsal_protocols_common::limits;
use rehearsal_protocols_common::quorum::Quorums;
use rehearsal_protocols_common::retry::log_uniform;
use rehearsal_sim::data_units::Size;
use rehearsal_sim::extension::{ConfigExtension, Extension};
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Multi-Paxos settings. Those with a Raft equivalent use the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Time without contact from a leader before a server starts phase 1 with its own ballot. A
    /// duration, or a range sampled for each timeout. Default 150ms..300ms (the same as Raft, for
    /// comparison).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "server"))]
    pub election_timeout: SpanRange,
    /// Interval between the leader's heartbeats. Should be well below the minimum election timeout.
    /// Default 50ms (the same as Raft).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "server"))]
    pub heartbeat: Span,
    /// Maximum values per Accept message. At least 1. Default 64 (the same as Raft).
    #[schemars(range(min = 1))]
    #[schemars(extend("x-role" = "server"))]
    pub max_batch: u32,
    /// Maximum slots that are proposed but not yet chosen; further requests wait. This is alpha in
    /// *Paxos Made Simple*, section 3, which gives no value. At least 1. Default 256.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-role" = "server"))]
    pub max_in_flight: u32,
    /// Number of slots after which a server compacts its log into a snapshot. Default 0: no
    /// snapshots.
    #[schemars(extend("x-role" = "server"))]
    pub snapshot_after: u32,
    /// Phase 1 quorum: the number of promises that a ballot needs. From 1 to the number of servers.
    /// Default: a majority (Lamport 2001, section 2.2).
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of servers"))]
    pub prepare_quorum: Option<u32>,
    /// Phase 2 quorum: the number of servers that must accept a value to choose it. From 1 to the
    /// number of servers. The sum of both quorums must exceed the number of servers (Howard, Malkhi
    /// & Spiegelman 2016). Default: a majority (Lamport 2001, section 2.2).
    #[schemars(range(min = 1), extend("x-range" = "1 to the number of servers"))]
    pub accept_quorum: Option<u32>,
    /// Allow non-intersecting quorums, to demonstrate that two values can be chosen. Default false.
    #[schemars(extend("x-requires" = { "prepare_quorum": true, "accept_quorum": true }))]
    pub unsafe_quorums: bool,
    /// Time that a client waits for a response before it tries the next server. Default 250ms (the
    /// same as Raft).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "client"))]
    pub request_timeout: Span,
    /// Delay before a client retries when the server knows of no leader. Doubles with each retry,
    /// up to `request_timeout`. A positive duration, or a range sampled for each retry.
    /// Default 10ms..50ms (the same as Raft).
    #[schemars(extend("x-role" = "client"))]
    pub redirect_backoff: SpanRange,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            election_timeout: SpanRange { lo: Span::millis(150), hi: Span::millis(300) },
            heartbeat: Span::millis(50),
            max_batch: 64,
            max_in_flight: 256,
            snapshot_after: 0,
            prepare_quorum: None,
            accept_quorum: None,
            unsafe_quorums: false,
            request_timeout: Span::millis(250),
            redirect_backoff: SpanRange { lo: Span::millis(10), hi: Span::millis(50) },
        }
    }
}

/// The settings that the released [`Config`] lacks.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    /// Whether requests wait and form a batch while `max_in_flight / max_batch` batches are in
    /// flight. Otherwise the leader proposes each request at once. Default true.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-role" = "server"))]
    pub(super) batching: Option<bool>,
    /// Time after which a client gives up on an operation, whose outcome is then unknown. It
    /// includes all retries. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-shortest" = "1us"))]
    #[schemars(extend("x-role" = "client"))]
    pub(super) deadline: Option<Span>,
    /// Size of each written value, such as "64KiB". Requests, log entries, reads and snapshots then
    /// use `network.bandwidth` and `disk.bandwidth`. At most 1GiB. Default: negligible.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-cluster-wide" = true))]
    pub(super) value_size: Option<Size>,
}

impl ConfigExtension for Settings {
    type Base = Config;

    fn review(&self, _: &Config) -> Vec<ConfigDiagnostic> {
        crate::call_settings::review(self.deadline, self.value_size)
    }

    fn value_size(&self) -> u64 {
        self.value_size.map_or(0, |size| size.0)
    }
}

impl protocol::Config for Config {
    fn extension() -> Option<Extension<Config>> {
        Some(Extension::of::<Settings>())
    }

    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks = self.zero_settings();
        let mut remark = |is_error, key, message: String, help: &str| {
            remarks.push(ConfigDiagnostic { is_error, key, message, help: help.to_owned() });
        };
        let lo = self.election_timeout.lo;
        if lo > Span::ZERO && self.heartbeat >= lo {
            let message = format!(
                "the heartbeat interval ({}) must be shorter than the minimum \
                 election timeout ({lo})",
                self.heartbeat
            );
            let help = "use at most a third of the minimum election timeout";
            remark(true, "heartbeat", message, help);
        }
        if lo < round_trip {
            let message = format!(
                "the minimum `election_timeout` ({lo}) is below the round-trip time of {round_trip}"
            );
            let help =
                "use several round trips, or candidates will time out before promises arrive";
            remark(false, "election_timeout", message, help);
        }
        if self.request_timeout > Span::ZERO && self.request_timeout < round_trip {
            let message = format!(
                "`request_timeout` ({}) is below the round-trip time of {round_trip}",
                self.request_timeout
            );
            let help = "use several round trips, or clients will retry before a response arrives";
            remark(false, "request_timeout", message, help);
        }
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let servers = counts.first().copied().unwrap_or(0);
        let quorums = Quorums::of(self.prepare_quorum, self.accept_quorum, servers);
        let mut remarks = quorums.review(servers, self.unsafe_quorums);
        remarks.extend(limits::pairs("cluster.servers", servers, servers));
        remarks
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let sizes = |config: &Config| [config.prepare_quorum, config.accept_quorum];
        Quorums::review_beside((&sizes(self), &sizes(common)), self.unsafe_quorums)
    }

    /// Randomises the timeouts, batch size and window in proportion to the round-trip time. Enables
    /// frequent snapshots in two thirds of the scenarios.
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        let rtt = round_trip.0.max(1_000_000);
        let shortest = log_uniform(rng, (rtt * 6).max(60_000_000), (rtt * 12).max(500_000_000));
        let spread = log_uniform(rng, rtt, shortest.max(rtt));
        // Batches and windows must allow 200 commands per second, or followers never catch up.
        let min_batch = (rtt * 200).div_ceil(1_000_000_000);
        let size = |rng: &mut Stream, max| {
            u32::try_from(log_uniform(rng, min_batch, min_batch.max(max)))
                .expect("round trips are short")
        };
        let (max_batch, max_in_flight) = (size(rng, 64), size(rng, 256));
        let snapshot_after = match rng.below(3) {
            0 => 0,
            _ => u32::try_from(log_uniform(rng, 5, 100)).expect("a small number"),
        };
        let client_timeout =
            log_uniform(rng, (rtt * 4).max(50_000_000), (rtt * 16).max(400_000_000));
        // Round up to whole milliseconds, so that the generated settings are easy to read.
        let millis = |span: u64| Span(span.div_ceil(1_000_000) * 1_000_000);
        Config {
            election_timeout: SpanRange { lo: millis(shortest), hi: millis(shortest + spread) },
            heartbeat: millis(shortest / (3 + rng.below(6))),
            max_batch,
            max_in_flight,
            snapshot_after,
            request_timeout: millis(client_timeout),
            ..self
        }
    }

    fn vary_cluster(self, rng: &mut Stream, count: u32) -> Config {
        let (prepare_quorum, accept_quorum) = Quorums::vary(rng, count);
        Config { prepare_quorum, accept_quorum, ..self }
    }
}

impl Config {
    /// Returns the quorum sizes for a cluster with this number of servers.
    pub(crate) fn quorums(&self, servers: usize) -> Quorums {
        let count = u32::try_from(servers).expect("a cluster is small");
        Quorums::of(self.prepare_quorum, self.accept_quorum, count)
    }

    /// Reports the settings that are zero but must be positive.
    fn zero_settings(&self) -> Vec<ConfigDiagnostic> {
        let keys = [
            ("election_timeout", self.election_timeout.lo == Span::ZERO),
            ("heartbeat", self.heartbeat == Span::ZERO),
            ("max_batch", self.max_batch == 0),
            ("max_in_flight", self.max_in_flight == 0),
            ("request_timeout", self.request_timeout == Span::ZERO),
            ("redirect_backoff", self.redirect_backoff.hi == Span::ZERO),
        ];
        let zero_settings = keys.into_iter().filter(|(_, is_zero)| *is_zero);
        zero_settings
            .map(|(key, _)| ConfigDiagnostic {
                is_error: true,
                key,
                message: format!("`{key}` must be greater than zero"),
                help: "remove the setting to use the default".to_owned(),
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::protocol::Config as _;

    use super::*;

    #[test]
    fn validation_reports_errors_and_warnings() {
        let keys = |config: &Config, rtt| {
            let remarks = config.review(rtt);
            remarks.iter().map(|remark| (remark.is_error, remark.key)).collect::<Vec<_>>()
        };
        let good = Config::default();
        assert_eq!(keys(&good, Span::millis(2)), []);
        let slow = Config { heartbeat: Span::millis(150), ..good.clone() };
        assert_eq!(keys(&slow, Span::millis(2)), [(true, "heartbeat")]);
        let stopped = Config { max_in_flight: 0, max_batch: 0, ..good.clone() };
        assert_eq!(keys(&stopped, Span::millis(2)), [(true, "max_batch"), (true, "max_in_flight")]);
        let far = [(false, "election_timeout"), (false, "request_timeout")];
        assert_eq!(keys(&good, Span::millis(400)), far);
    }

    #[test]
    fn quorums_are_validated_against_the_number_of_servers() {
        let config =
            Config { prepare_quorum: Some(2), accept_quorum: Some(2), ..Config::default() };
        assert_eq!(config.review_cluster(&[3, 9]), []);
        assert_eq!(config.review_cluster(&[4, 9])[0].key, "prepare_quorum");
        let known = Config { unsafe_quorums: true, ..config };
        assert_eq!(known.review_cluster(&[4, 9]), []);
    }
}
