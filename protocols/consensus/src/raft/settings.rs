//! The keys of `[raft]` that the released [`Config`] lacks: deadlines, value sizes and etcd.

use std::any::TypeId;

use rehearsal_protocols_common::kv::KeyValue;
use rehearsal_sim::data_units::Size;
use rehearsal_sim::extension::{ConfigExtension, Wrapper};
use rehearsal_sim::protocol::{ConfigDiagnostic, NodeId};
use rehearsal_sim::time::{Span, SpanRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Raft;
use super::admin_plan::{ServerName, Step};
use super::config::{Config, MembershipChange, Reads};
use super::ticker::election_ticks;

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Settings {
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
    /// Release of etcd whose timers, defaults, server and Go client to simulate. Other settings
    /// override its defaults. Default: none, which is the Raft paper's algorithm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) profile: Option<Profile>,
    /// Whether `profile` includes etcd's server, client and pipelining. Otherwise it sets only the
    /// timers and the defaults for elections, reads and membership. Default true.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = { "profile": true }))]
    etcd_server: Option<bool>,
    /// etcd: the members that a client sends its requests to. Default "round-robin".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) endpoints: Option<Endpoints>,
    /// etcd: whether a member serves reads from its own state, which may be stale. Default false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) serializable_reads: Option<bool>,
    /// etcd: servers that receive the log while they are members, but never vote, such as
    /// `["n4"]`. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    learners: Option<Vec<ServerName>>,
    /// etcd: how a `plan` step adds a voter. Default "voter".
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = { "plan": true }))]
    pub(super) join_as: Option<JoinAs>,
    /// etcd: whether the leader refuses a membership change that risks the quorum. Default true.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-requires" = { "plan": true }))]
    pub(super) strict_reconfig_check: Option<bool>,
}

const ELECTION_TIMEOUT_HELP: &str = "etcd's --election-timeout=1000 corresponds to \"1s..2s\"";
const SERVER_KEYS: [&str; 5] =
    ["endpoints", "serializable_reads", "learners", "join_as", "strict_reconfig_check"];

/// A release of etcd.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(super) enum Profile {
    /// A 100ms heartbeat, an election timeout of 1s..2s, `check_quorum`, `leader_stickiness`,
    /// ReadIndex reads, single-server membership changes, and 512 messages of 1MiB in flight.
    #[serde(rename = "etcd-3.4")]
    Etcd34,
    /// The same, with `pre_vote` and `conflict_hints`.
    #[serde(rename = "etcd-3.7")]
    Etcd37,
}

/// The members that a client uses.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Endpoints {
    /// Each connected server in turn, except `learners`.
    RoundRobin,
    /// One of the initial voters: `client1` uses the first, `client2` the second, and so on.
    Pinned,
}

/// How a new voter joins.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JoinAs {
    /// It counts towards the quorum at once (`member add`).
    Voter,
    /// It first catches up (`member add --learner`, then `member promote`).
    Learner,
}

impl Settings {
    fn has_server(&self) -> bool {
        self.profile.is_some() && self.etcd_server != Some(false)
    }

    /// Returns whether `learners` names a server.
    pub(super) fn never_votes(&self, server: NodeId) -> bool {
        self.learners.iter().flatten().any(|name| name.node() == server)
    }

    /// Returns whether a step names only learners, as the new leader or as the members.
    fn lacks_voter(&self, step: &Step) -> bool {
        let mut named = step.members.iter().flatten().chain(&step.transfer);
        step.is_well_formed() && named.all(|name| self.never_votes(name.node()))
    }

    fn review_learners(
        &self,
        config: &Config,
        report: &mut impl FnMut(bool, &'static str, String, &str),
    ) {
        if self.never_votes(NodeId(0)) {
            report(
                true,
                "learners",
                "n1 cannot be a learner".into(),
                "name the last servers instead",
            );
        }
        if let Some(index) = config.plan.iter().position(|step| self.lacks_voter(step)) {
            let message = format!("step {} of the plan names only `learners`", index + 1);
            report(true, "plan", message, "a learner can neither lead nor form a cluster");
        }
        let planned = || config.plan.iter().flat_map(|step| step.members.iter().flatten());
        let never_joins = |name: &&ServerName| {
            config.initial_members.is_some_and(|count| name.node().0 >= count)
                && planned().all(|member| member.node() != name.node())
        };
        if let Some(name) = self.learners.iter().flatten().find(never_joins) {
            let help =
                "count it in `initial_members`, or list it in the `members` of a `plan` step";
            report(false, "learners", format!("the learner {name} is never a member"), help);
        }
    }

    /// Reports the settings that need etcd's server, or that it cannot follow.
    fn review_server(
        &self,
        config: &Config,
        report: &mut impl FnMut(bool, &'static str, String, &str),
    ) {
        if !self.has_server() {
            let are_set = [
                self.endpoints.is_some(),
                self.serializable_reads.is_some(),
                self.learners.is_some(),
                self.join_as.is_some(),
                self.strict_reconfig_check.is_some(),
            ];
            for (key, _) in SERVER_KEYS.into_iter().zip(are_set).filter(|(_, is_set)| *is_set) {
                let message = format!("`{key}` has no effect: only etcd's server has this setting");
                report(
                    false,
                    key,
                    message,
                    "set `profile = \"etcd-3.7\"`, and leave `etcd_server` on",
                );
            }
            return;
        }
        self.review_learners(config, report);
        let SpanRange { lo, hi } = config.election_timeout;
        if config.heartbeat.0 > lo.0 / 5 {
            let message = "etcd refuses an election timeout of less than five heartbeat intervals";
            report(false, "heartbeat", message.into(), "shorten it, or raise `election_timeout`");
        }
        if hi - lo != lo {
            let message = "etcd's election timeout ranges from its minimum to twice that";
            report(false, "election_timeout", message.into(), ELECTION_TIMEOUT_HELP);
        }
        if config.membership == MembershipChange::Joint {
            let message = "`membership` has no effect: etcd changes one member at a time";
            report(false, "membership", message.into(), "remove the key");
        }
        let paper = Config::default();
        for (key, is_set) in [
            ("request_timeout", config.request_timeout != paper.request_timeout),
            ("redirect_backoff", config.redirect_backoff != paper.redirect_backoff),
        ] {
            if is_set {
                let message =
                    format!("`{key}` applies only to the `plan`, and not to etcd's client");
                report(false, key, message, "to limit an operation's time, set `deadline`");
            }
        }
        if self.value_size() >= 3 << 19 {
            let message = "etcd refuses requests above 1.5MiB by default";
            report(
                false,
                "value_size",
                message.into(),
                "the run assumes a higher --max-request-bytes",
            );
        }
    }
}

impl ConfigExtension for Settings {
    type Base = Config;
    const WRAPPER_KEY: Option<&'static str> = Some("profile");

    fn base_defaults(&self) -> Option<Config> {
        let is_current = self.profile? == Profile::Etcd37;
        let mut config = Config {
            heartbeat: Span::millis(100),
            election_timeout: SpanRange { lo: Span::secs(1), hi: Span::secs(2) },
            check_quorum: true,
            leader_stickiness: true,
            reads: Reads::ReadIndex,
            membership: MembershipChange::SingleServer,
            pre_vote: is_current,
            conflict_hints: is_current,
            ..Config::default()
        };
        if self.has_server() {
            // `maxInflightMsgs`, and `maxSizePerMsg` in entries of 64 bytes plus the value.
            let entry = u32::try_from(self.value_size().saturating_add(64)).unwrap_or(u32::MAX);
            (config.max_in_flight, config.max_batch) = (512, ((1 << 20) / entry).max(1));
        }
        Some(config)
    }

    fn review(&self, config: &Config) -> Vec<ConfigDiagnostic> {
        let mut diagnostics = crate::call_settings::review(self.deadline, self.value_size);
        let mut report = |is_error, key, message, help: &str| {
            diagnostics.push(ConfigDiagnostic { is_error, key, message, help: help.to_owned() });
        };
        self.review_server(config, &mut report);
        if self.profile.is_none() || config.heartbeat == Span::ZERO {
            return diagnostics;
        }
        if config.reads == Reads::Lease {
            let message = "lease reads need exact timers, but the etcd profile counts ticks";
            report(
                true,
                "reads",
                message.into(),
                "use \"read-index\", as etcd does, or remove `profile`",
            );
        }
        let ticks = election_ticks(config);
        if ticks.end - ticks.start == 1 {
            let message = format!("every election timeout is {} ticks long", ticks.start);
            report(false, "election_timeout", message, ELECTION_TIMEOUT_HELP);
        }
        diagnostics
    }

    /// Widens a randomised election timeout to etcd's range, from the minimum to twice the minimum.
    /// A range narrower than a tick would repeat a split vote forever. Also restores the settings
    /// that etcd's server does not offer.
    fn constrain(&self, mut varied: Config) -> Config {
        if self.profile.is_some() {
            varied.election_timeout.hi = Span(varied.election_timeout.lo.0.saturating_mul(2));
        }
        if let Some(etcd) = self.base_defaults().filter(|_| self.has_server()) {
            varied.plan.retain(|step| !self.lacks_voter(step));
            let longest_heartbeat = Span::millis(varied.election_timeout.lo.0 / 5_000_000);
            varied.heartbeat = varied.heartbeat.min(longest_heartbeat);
            let Config {
                check_quorum, leader_stickiness, reads, membership, request_timeout, ..
            } = etcd;
            return Config {
                check_quorum,
                leader_stickiness,
                reads,
                membership,
                request_timeout,
                ..varied
            };
        }
        varied
    }

    fn value_size(&self) -> u64 {
        self.value_size.map_or(0, |size| size.0)
    }

    fn wrapper(&self) -> Option<Wrapper> {
        self.has_server().then(|| Wrapper {
            inner: TypeId::of::<Raft<KeyValue>>(),
            keys: &SERVER_KEYS,
            switch: "etcd_server",
            unavailable: (
                "etcd's server and client run only if a whole `raft` cluster has a profile",
                "the profile's timers and defaults apply; to use only those, set `etcd_server = false`",
            ),
        })
    }
}
