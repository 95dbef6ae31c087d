//! The `[raft]` table of a scenario: settings, their validation, and their randomisation for swarm
//! testing.

use std::collections::BTreeMap;

use rehearsal_protocols_common::configuration::Members;
use rehearsal_protocols_common::limits;
use rehearsal_protocols_common::retry::log_uniform;
use rehearsal_sim::extension::Extension;
use rehearsal_sim::protocol::{self, ConfigDiagnostic, NodeId};
use rehearsal_sim::random::Stream;
use rehearsal_sim::skew::Drift;
use rehearsal_sim::sort::CompactSort;
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::raft::admin_plan::{ServerName, Step};
use crate::raft::initial_logs::{self, InitialLogs};
use crate::raft::settings::Settings;

/// Raft settings. "Section" refers to the Raft paper (Ongaro & Ousterhout 2014), and "thesis" to
/// Ongaro's dissertation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-unsupported" = {
    "etcd-3.5": "has no profile: use \"etcd-3.7\", which has the same default for Pre-Vote",
    "etcd-3.6": "has no profile: use \"etcd-3.7\", which has the same default for Pre-Vote",
}))]
pub struct Config {
    /// Time without contact from a leader before a server starts an election. A duration, or a
    /// range sampled for each timeout. Short timeouts speed up failover but cause unnecessary
    /// elections. A range that is narrow relative to the round-trip time causes split votes.
    /// Default 150ms..300ms (Ongaro & Ousterhout 2014, Section 9.3).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "server"))]
    pub election_timeout: SpanRange,
    /// Interval between the leader's heartbeats. Should be well below the minimum election timeout,
    /// so that one lost message does not trigger an election. Default 50ms (a third of the default
    /// minimum election timeout).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "server"))]
    pub heartbeat: Span,
    /// Maximum entries per AppendEntries request. At least 1. Default 64, which fits in a few
    /// network packets.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-role" = "server"))]
    pub max_batch: u32,
    /// Maximum unacknowledged, non-empty AppendEntries requests per follower. With 1
    /// (stop-and-wait), batches grow with the load; higher values pipeline requests over
    /// high-latency links (thesis, 10.2.1). At least 1. Default 1.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-role" = "server"))]
    pub max_in_flight: u32,
    /// Enable fast log backtracking: a follower that rejects entries returns the conflicting term
    /// and its first index, and the leader skips that term. Default false: the leader backs up by
    /// one entry, or to the end of a shorter log. The paper doubts that this optimisation is needed
    /// (end of Section 5.3).
    #[schemars(extend("x-role" = "server"))]
    pub conflict_hints: bool,
    /// Make a new leader append a no-op entry. Without it, entries from earlier terms stay
    /// uncommitted until the next write. Default true (Section 8).
    #[schemars(extend("x-role" = "server"))]
    pub noop_at_term_start: bool,
    /// Enable the Pre-Vote extension: a server checks that it could win an election before it
    /// increments its term. A server that rejoins after a partition then does not disrupt the
    /// leader (thesis, 9.6). Default false.
    #[schemars(extend("x-role" = "server"))]
    pub pre_vote: bool,
    /// Make a server ignore vote requests, and start no election, for the minimum election timeout
    /// after a leader contacts it (Section 6; thesis, 4.2.3). Default false.
    #[schemars(extend("x-role" = "server"))]
    pub leader_stickiness: bool,
    /// Make a leader step down if no majority responds within the maximum election timeout
    /// (thesis, 6.2). Default false.
    #[schemars(extend("x-role" = "server"))]
    pub check_quorum: bool,
    /// Method for serving read-only requests. Default "log" (Section 8).
    #[schemars(extend("x-role" = "server"))]
    pub reads: Reads,
    /// Clock drift bound, in either direction, for `reads = "lease"`. A lease lasts the minimum
    /// election timeout divided by (1 + margin) / (1 - margin) (thesis, 6.4.1). 0ppm to 100000ppm.
    /// Default 10000ppm (1%, about 100 times the drift of a quartz clock).
    #[schemars(extend("x-requires" = { "reads": ["lease"] }))]
    #[schemars(extend("x-role" = "server"))]
    pub lease_margin: Drift,
    /// Time that a client waits for a response before it tries the next server. Should exceed the
    /// commit latency: one round trip and two disk writes. Default 250ms (about one election, so
    /// that the retry finds the new leader).
    #[schemars(transform = limits::period)]
    #[schemars(extend("x-role" = "client"))]
    pub request_timeout: Span,
    /// Delay before a client retries when the server knows of no leader. Doubles with each retry,
    /// up to `request_timeout`. A positive duration, or a range sampled for each retry.
    /// Default 10ms..50ms (a fraction of an election, with jitter to spread out retries).
    #[schemars(extend("x-role" = "client"))]
    pub redirect_backoff: SpanRange,
    /// Number of applied entries after which a server takes a snapshot and compacts its log
    /// (Section 7). At least 1. Default: no snapshots.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    #[schemars(extend("x-role" = "server"))]
    pub snapshot_after: Option<u32>,
    /// Number of compacted entries kept in memory, so that a slightly lagging follower can catch up
    /// without a snapshot. 0 or more. Default: half of `snapshot_after` (etcd 3.6 takes a snapshot
    /// every 10000 entries and keeps 5000, `SnapshotCatchUpEntries`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = { "snapshot_after": true }))]
    #[schemars(extend("x-role" = "server"))]
    pub snapshot_tail: Option<u32>,
    /// Maximum bytes of snapshot data per message. At least 1. Default 65536.
    #[schemars(range(min = 1))]
    #[schemars(extend("x-requires" = { "snapshot_after": true }))]
    #[schemars(extend("x-role" = "server"))]
    pub snapshot_chunk: u32,
    /// Membership change algorithm. Default "joint".
    #[schemars(extend("x-requires" = { "plan": true }))]
    #[schemars(extend("x-role" = "server"))]
    pub membership: MembershipChange,
    /// Number of voters in the initial configuration, starting with `n1`. The other servers stay
    /// empty and idle until a `plan` step adds them. At least 1. Default: all servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1), extend("x-per-node" = true))]
    #[schemars(extend("x-range" = "1 to the number of servers"))]
    // Without Pre-Vote, a server that missed a membership change can block elections.
    #[schemars(extend("x-search-sets" = { "pre_vote": true }))]
    pub initial_members: Option<u32>,
    /// Initial log of each server, as the term of each entry: `initial_logs.n1 = [1, 1, 2]`
    /// (compare Figure 7 of the paper). All entries are no-ops. A server votes only for a candidate
    /// whose log is at least as up to date as its own, by last term and then by length. Entries on
    /// a majority count as committed, so a server that lacks one must be unable to win an election.
    /// Default: empty logs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("x-role" = "server"))]
    pub initial_logs: InitialLogs,
    /// Scheduled membership changes and leadership transfers, in time order:
    /// `[{ at = "5s", members = ["n1", "n2", "n4"] }, { at = "8s", transfer = "n2" }]`. The first
    /// client submits each step to the leader, and retries until it completes or the next step is
    /// due. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-role" = "client"))]
    pub plan: Vec<Step>,
}

/// The method for serving read-only requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Reads {
    /// Each read is replicated as a log entry, like a write.
    Log,
    /// ReadIndex: the leader serves a read locally after a majority acknowledges a heartbeat sent
    /// after the read arrived (thesis, 6.4).
    ReadIndex,
    /// The leader serves reads locally without waiting while it holds a lease, which heartbeats
    /// renew. Otherwise it falls back to "read-index". Requires `leader_stickiness`. Unsafe if a
    /// monotonic clock pauses or drifts by more than `lease_margin` (thesis, 6.4.1).
    Lease,
}

/// The membership change algorithm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MembershipChange {
    /// Joint consensus: during the transition, decisions need majorities of both the old and the
    /// new voters (Section 6).
    Joint,
    /// Adds or removes one server at a time (thesis, 4.1).
    SingleServer,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            election_timeout: SpanRange { lo: Span::millis(150), hi: Span::millis(300) },
            heartbeat: Span::millis(50),
            max_batch: 64,
            max_in_flight: 1,
            conflict_hints: false,
            noop_at_term_start: true,
            pre_vote: false,
            leader_stickiness: false,
            check_quorum: false,
            reads: Reads::Log,
            lease_margin: Drift(10_000),
            request_timeout: Span::millis(250),
            redirect_backoff: SpanRange { lo: Span::millis(10), hi: Span::millis(50) },
            snapshot_after: None,
            snapshot_tail: None,
            snapshot_chunk: 65_536,
            membership: MembershipChange::Joint,
            initial_members: None,
            initial_logs: InitialLogs::new(),
            plan: Vec::new(),
        }
    }
}

impl protocol::Config for Config {
    fn extension() -> Option<Extension<Config>> {
        Some(Extension::of::<Settings>())
    }

    fn review(&self, round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks = self.zero_settings();
        let SpanRange { lo, hi } = self.election_timeout;
        let mut remark = |is_error, key, message: String, help: &str| {
            remarks.push(ConfigDiagnostic { is_error, key, message, help: help.to_owned() });
        };
        if lo > Span::ZERO && self.heartbeat >= lo {
            remark(
                true,
                "heartbeat",
                format!(
                    "the heartbeat interval ({}) must be shorter than the minimum \
                     election timeout ({lo})",
                    self.heartbeat
                ),
                "use at most a third of the minimum election timeout",
            );
        }
        if hi - lo < round_trip {
            remark(
                false,
                "election_timeout",
                format!(
                    "the range is {} wide, less than the round-trip time of {round_trip}",
                    hi - lo
                ),
                "widen the range to several round trips to avoid frequent split votes",
            );
        }
        if lo < round_trip {
            let message = format!(
                "the minimum `election_timeout` ({lo}) is below the round-trip time of {round_trip}"
            );
            let help = "use several round trips, or candidates will time out before votes arrive";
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
        for (number, pair) in self.plan.windows(2).enumerate() {
            if pair[0].at >= pair[1].at {
                let (later, earlier) = (number + 2, number + 1);
                remark(
                    true,
                    "plan",
                    format!("step {later} of the plan must start after step {earlier}"),
                    "list the steps in strictly increasing order of `at`",
                );
            }
        }
        for (number, _) in self.plan.iter().enumerate().filter(|(_, step)| !step.is_well_formed()) {
            remark(
                true,
                "plan",
                format!(
                    "step {} of the plan needs either a non-empty `members` or a \
                    `transfer`, but not both",
                    number + 1
                ),
                "for example: { at = \"5s\", members = [\"n1\", \"n2\", \"n3\"] }",
            );
        }
        remarks.extend(initial_logs::validate(&self.initial_logs));
        remarks.extend(self.validate_reads());
        remarks
    }

    fn review_beside(&self, common: &Config) -> Vec<ConfigDiagnostic> {
        let mut remarks = Vec::new();
        let mut remark = |is_error, key, message: String, help: &str| {
            remarks.push(ConfigDiagnostic { is_error, key, message, help: help.to_owned() });
        };
        if self.initial_members != common.initial_members {
            remark(
                true,
                "initial_members",
                "all servers must start with the same voters".to_owned(),
                "set `initial_members` in [raft]",
            );
        }
        let leased = |leader: &Config, voter: &Config| {
            leader.reads == Reads::Lease && voter.election_timeout.lo < leader.election_timeout.lo
        };
        if leased(self, common) || leased(common, self) {
            remark(
                false,
                "election_timeout",
                "lease reads are unsafe if a voter has a shorter minimum election \
                 timeout than the leader"
                    .to_owned(),
                "use the same minimum election timeout on all servers",
            );
        }
        if self.reads == Reads::Lease && !common.leader_stickiness {
            remark(
                false,
                "reads",
                "lease reads are unsafe without leader stickiness".to_owned(),
                "set leader_stickiness = true in [raft]",
            );
        }
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let servers = counts.first().copied().unwrap_or(0);
        let unknown = self.initial_logs.keys().filter(|name| name.node().0 >= servers);
        unknown
            .map(|name| ConfigDiagnostic {
                is_error: true,
                key: "initial_logs",
                message: format!("{name} does not exist: the cluster has {servers} servers"),
                help: "use an existing server, or increase `cluster.servers`".to_owned(),
            })
            .chain(super::removal::warn_about_removal(self, servers))
            .chain(limits::pairs("cluster.servers", servers, servers))
            .collect()
    }

    /// Randomises the settings for swarm testing.
    ///
    /// Election timeouts are at least six round trips. Their range is at least three round trips
    /// wide, because a narrower one causes repeated split votes when every remaining server is
    /// needed for a majority. Lease reads are never enabled at random, because process pauses make
    /// them unsafe. A scenario that enables them keeps them, together with `leader_stickiness`.
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Config {
        let rtt = round_trip.0.max(1_000_000);
        let shortest = log_uniform(rng, (rtt * 6).max(60_000_000), (rtt * 12).max(500_000_000));
        let spread = log_uniform(rng, rtt, shortest.max(rtt)).max(rtt * 3);
        // A follower receives one batch per round trip. Batches must be large enough for 200
        // entries per second, or a lagging follower never catches up.
        let min_batch = (rtt * 200).div_ceil(1_000_000_000);
        let max_batch = log_uniform(rng, min_batch, min_batch.max(64));
        let client_timeout =
            log_uniform(rng, (rtt * 4).max(50_000_000), (rtt * 16).max(400_000_000));
        let mut coin = || rng.below(2) == 1;
        let is_leased = self.reads == Reads::Lease;
        let (conflict_hints, pre_vote, check_quorum) = (coin(), coin(), coin());
        let leader_stickiness = coin() || is_leased;
        let reads = match (is_leased, coin()) {
            (true, _) => Reads::Lease,
            (false, true) => Reads::ReadIndex,
            (false, false) => Reads::Log,
        };
        let max_in_flight = 1 << rng.below(5);
        let keeps_plan = !self.plan.is_empty();
        let plan = if keeps_plan { self.plan.clone() } else { random_transfers(rng) };
        // Round up to whole milliseconds, so that the generated settings are easy to read.
        let millis = |span: u64| Span(span.div_ceil(1_000_000) * 1_000_000);
        Config {
            election_timeout: SpanRange { lo: millis(shortest), hi: millis(shortest + spread) },
            heartbeat: millis(shortest / (3 + rng.below(6))),
            max_batch: u32::try_from(max_batch).expect("round trips are short"),
            max_in_flight,
            conflict_hints,
            pre_vote,
            leader_stickiness,
            check_quorum,
            reads,
            request_timeout: millis(client_timeout),
            plan,
            ..self
        }
        .with_random_snapshots(rng)
    }

    /// Randomises `snapshot_tail`, and adds membership changes to a third of the scenarios that do
    /// not configure membership themselves.
    fn vary_cluster(self, rng: &mut Stream, count: u32) -> Config {
        let tail = u32::try_from(log_uniform(rng, 1, 300)).ok();
        // Usually keep no compacted entries in memory, so that leaders send snapshots more often.
        let snapshot_tail = if rng.below(4) == 0 { tail } else { Some(0) };
        let snapshot_tail = self.snapshot_after.and(snapshot_tail);
        let is_fixed =
            self.initial_members.is_some() || self.plan.iter().any(|step| step.members.is_some());
        let config = Config { snapshot_tail, ..self };
        if count < 2 || is_fixed || rng.below(3) > 0 {
            config
        } else {
            config.with_random_membership(rng, count)
        }
    }
}

impl Config {
    /// Returns the number of entries covered by a snapshot that stay in memory.
    pub(crate) fn snapshot_tail_len(&self) -> u64 {
        self.snapshot_tail.or(self.snapshot_after.map(|after| after / 2)).unwrap_or(0).into()
    }

    /// Returns whether an enabled extension needs heartbeat rounds.
    pub(crate) fn uses_heartbeat_rounds(&self) -> bool {
        self.pre_vote || self.leader_stickiness || self.check_quorum || self.reads != Reads::Log
    }

    /// Returns the lease duration on the leader's clock. The lease expires on the slowest permitted
    /// clock before the minimum election timeout expires on the fastest.
    pub(crate) fn lease(&self) -> Span {
        const MILLION: u64 = 1_000_000;
        let margin = u64::from(self.lease_margin.0.unsigned_abs()).min(MILLION);
        let lease = u128::from(self.election_timeout.lo.0) * u128::from(MILLION - margin)
            / u128::from(MILLION + margin);
        Span(u64::try_from(lease).unwrap_or(u64::MAX))
    }

    /// Validates the settings on which ReadIndex and lease reads depend.
    fn validate_reads(&self) -> Vec<ConfigDiagnostic> {
        let mut remarks = Vec::new();
        let mut remark = |is_error, key, message: &str, help: &str| {
            let (message, help) = (message.to_owned(), help.to_owned());
            remarks.push(ConfigDiagnostic { is_error, key, message, help });
        };
        if self.lease_margin < Drift(0) {
            remark(
                true,
                "lease_margin",
                "`lease_margin` cannot be negative",
                "remove the minus sign: the margin covers drift in both directions",
            );
        }
        if self.reads == Reads::Lease && !self.leader_stickiness {
            remark(
                false,
                "reads",
                "lease reads are unsafe without leader stickiness",
                "set leader_stickiness = true",
            );
        }
        if !self.noop_at_term_start {
            remark(
                false,
                "noop_at_term_start",
                "without a no-op entry, a new leader cannot commit earlier entries \
                 or serve local reads until the next write",
                "remove the setting, unless you want to demonstrate this",
            );
        }
        remarks
    }

    /// Enables snapshots in half of the scenarios, and randomises the chunk size and the membership
    /// change algorithm.
    fn with_random_snapshots(self, rng: &mut Stream) -> Config {
        let after = u32::try_from(log_uniform(rng, 1, 300)).ok();
        let snapshot_after = after.filter(|_| rng.below(2) == 0);
        let snapshot_chunk = u32::try_from(log_uniform(rng, 64, 65_536)).unwrap_or(u32::MAX);
        let joint = rng.below(2) == 0;
        let membership =
            if joint { MembershipChange::Joint } else { MembershipChange::SingleServer };
        Config { snapshot_after, snapshot_chunk, membership, ..self }
    }

    /// Adds random initial voters and membership changes. Also enables `leader_stickiness`, because
    /// a server that misses its own removal would otherwise keep deposing leaders (thesis, 4.2.3).
    fn with_random_membership(self, rng: &mut Stream, count: u32) -> Config {
        let first = u32::try_from(1 + rng.below(count.into())).unwrap_or(count);
        let voters = Members::of((0..first).map(NodeId));
        let mut plan = self.plan.clone();
        plan.extend(random_membership_changes(rng, count, voters));
        plan.compact_sort_by_key(|step| step.at);
        plan.dedup_by_key(|step| step.at);
        Config { initial_members: Some(first), plan, leader_stickiness: true, ..self }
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
            ("initial_members", self.initial_members == Some(0)),
            ("snapshot_after", self.snapshot_after == Some(0)),
            ("snapshot_chunk", self.snapshot_chunk == 0),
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

/// Generates membership changes. Each picks a random set of voters, or adds or removes one.
fn random_membership_changes(rng: &mut Stream, count: u32, mut voters: Members) -> Vec<Step> {
    let servers = || (0..count).map(NodeId);
    let mut millis = 500;
    let mut plan = Vec::new();
    for _ in 0..1 + rng.below(8) {
        // Short gaps make a change start while the previous one is still in progress.
        millis += log_uniform(rng, 20, 2_000);
        let next = if rng.below(2) == 0 {
            Members::of(servers().filter(|_| rng.below(2) == 0))
        } else {
            let one = NodeId(u32::try_from(rng.below(count.into())).unwrap_or(0));
            if voters.contains(one) { voters.without(one) } else { voters.with(one) }
        };
        voters = if next.is_empty() { Members::of(servers()) } else { next };
        let members = Some(voters.iter().map(ServerName::of).collect());
        plan.push(Step { at: Span::millis(millis), members, ..Step::default() });
    }
    plan
}

/// Generates leadership transfers for a quarter of the scenarios. The operator skips targets that
/// are not in the cluster.
fn random_transfers(rng: &mut Stream) -> Vec<Step> {
    let count = if rng.below(4) == 0 { 1 + rng.below(6) } else { 0 };
    let mut plan = Vec::new();
    let mut millis = 0;
    for _ in 0..count {
        millis += 200 + rng.below(1_800);
        let to = NodeId(u32::try_from(rng.below(5)).unwrap_or(0));
        let (at, transfer) = (Span(millis * 1_000_000), Some(ServerName::of(to)));
        plan.push(Step { at, transfer, ..Step::default() });
    }
    plan
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::protocol::Config as _;
    use rehearsal_sim::random::{Purpose, Seed};

    use super::*;

    fn remarks(config: &Config, round_trip: Span) -> Vec<(bool, &'static str)> {
        config.review(round_trip).iter().map(|remark| (remark.is_error, remark.key)).collect()
    }

    #[test]
    fn defaults_survive_a_round_trip_through_text() {
        let text = serde_json::to_string(&Config::default()).unwrap();
        assert!(text.contains(r#""election_timeout":"150ms..300ms","heartbeat":"50ms""#), "{text}");
        assert_eq!(serde_json::from_str::<Config>(&text).unwrap(), Config::default());
        assert_eq!(serde_json::from_str::<Config>("{}").unwrap(), Config::default());
        assert!(serde_json::from_str::<Config>(r#"{ "heartbeats": "50ms" }"#).is_err());
    }

    #[test]
    fn validation_reports_errors_and_warnings() {
        let good = Config::default();
        assert_eq!(remarks(&good, Span::millis(2)), []);
        let slow = Config { heartbeat: Span::millis(150), ..good.clone() };
        assert_eq!(remarks(&slow, Span::millis(2)), [(true, "heartbeat")]);
        let narrow = Config { election_timeout: Span::millis(150).into(), ..good.clone() };
        assert_eq!(remarks(&narrow, Span::millis(2)), [(false, "election_timeout")]);
        let stopped = Config { max_batch: 0, request_timeout: Span::ZERO, ..good.clone() };
        let keys = [(true, "max_batch"), (true, "request_timeout")];
        assert_eq!(remarks(&stopped, Span::millis(2)), keys);
        let vague =
            Config { plan: vec![Step::default()], initial_members: Some(0), ..good.clone() };
        let keys = [(true, "initial_members"), (true, "plan")];
        assert_eq!(remarks(&vague, Span::millis(2)), keys);
        let keys = ["election_timeout", "election_timeout", "request_timeout"].map(|k| (false, k));
        assert_eq!(remarks(&good, Span::millis(400)), keys);
        let leased = Config { reads: Reads::Lease, lease_margin: Drift(-1), ..good.clone() };
        assert_eq!(remarks(&leased, Span::millis(2)), [(true, "lease_margin"), (false, "reads")]);
        let silent = Config { noop_at_term_start: false, ..good };
        assert_eq!(remarks(&silent, Span::millis(2)), [(false, "noop_at_term_start")]);
    }

    #[test]
    fn random_membership_changes_name_only_existing_servers() {
        let mut changing = 0;
        for seed in 0..200 {
            let mut rng = Stream::new(Seed(seed), Purpose::Pick, 0);
            let count = u32::try_from(1 + seed % 7).unwrap();
            let drawn = Config::default().vary(&mut rng, Span::millis(2));
            let drawn = drawn.vary_cluster(&mut rng, count);
            let errors = drawn.review(Span::millis(2)).into_iter().filter(|remark| remark.is_error);
            assert_eq!(errors.count(), 0, "{drawn:?}");
            let members = drawn.plan.iter().filter_map(|step| step.members.as_ref());
            assert!(members.flatten().all(|name| name.node().0 < count), "{drawn:?}");
            if let Some(first) = drawn.initial_members {
                assert!((1..=count).contains(&first) && drawn.leader_stickiness, "{drawn:?}");
                changing += 1;
            }
        }
        assert!((30..90).contains(&changing), "{changing}");
    }

    #[test]
    fn a_lease_expires_before_the_election_timeout_under_maximum_drift() {
        for margin in [0, 1, 999, 10_000, 100_000] {
            let config = Config { lease_margin: Drift(margin), ..Config::default() };
            let millionths = |by: i32| u128::from(1_000_000_u32.saturating_add_signed(by));
            let truly_lasts = u128::from(config.lease().0) * 1_000_000 / millionths(-margin);
            let fastest_shows = truly_lasts * millionths(margin) / 1_000_000;
            let shortest = u128::from(config.election_timeout.lo.0);
            assert!(fastest_shows <= shortest, "{margin}: {fastest_shows}");
            assert!(fastest_shows * 1_000_001 >= shortest * 1_000_000, "{margin}: {fastest_shows}");
        }
    }
}
