//! The `[akka]` table.

use rehearsal_protocols_common::detector::Detector;
use rehearsal_protocols_common::limits;
use rehearsal_protocols_common::processing_time::ProcessingTime;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::protocol::{self, ConfigDiagnostic};
use rehearsal_sim::random::{Probability, Stream};
use rehearsal_sim::time::{LocalTime, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::duration_limits;

/// Settings of Akka 2.6, named after the last part of their paths in `reference.conf`. Durations are
/// at most 24h.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub(crate) struct Config {
    /// How unreachable members are downed. The default is that of the split brain resolver, which
    /// Akka itself requires you to enable.
    pub(super) downing: Downing,
    /// How long membership and reachability must be unchanged before the resolver decides.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) stable_after: Span,
    /// Whether the resolver downs all members if it cannot decide in time: `stable-after`, plus
    /// three quarters of it or at least 4s.
    pub(super) down_all_when_unstable: bool,
    /// How long a member is unreachable before "auto-down" downs it. Akka has no default.
    pub(super) auto_down_unreachable_after: Span,
    /// Delay between the removal of the oldest member and the start of the next singleton. Defaults to
    /// `stable-after` with the resolver, and otherwise to zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    down_removal_margin: Option<Span>,
    /// How long a member tries to leave the cluster and hand over the singleton after SIGTERM: the
    /// timeout of the coordinated shutdown's phase `cluster-exiting`.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) cluster_exiting_timeout: Span,
    /// Whether `one_singleton` tolerates the overlap that follows when a restarted member confirms a
    /// hand-over in place of the current host. This is not a setting of Akka, and changes only the check.
    pub(super) allow_unsafe_hand_overs: bool,
    /// How long a new process waits for any member to respond before it contacts the seed nodes again.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) seed_node_timeout: Span,
    /// How long a new process waits to be admitted before it tries again. An attempt fails while the
    /// previous process at its address is still a member.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) retry_unsuccessful_join_after: Span,
    /// Interval of gossip. It also paces the leader's actions, the resolver, polls of the failure
    /// detector, the first seed node's search, hand-over retries and the proxy's search for the singleton.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) gossip_interval: Span,
    /// Interval between heartbeats to each monitored member.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) heartbeat_interval: Span,
    /// The phi value at which a member becomes unreachable.
    #[schemars(range(min = 1, max = 100))]
    threshold: f64,
    /// Lower bound on the failure detector's standard deviation.
    #[schemars(extend("x-shortest" = "1ms"))]
    min_std_deviation: Span,
    /// Silence that the failure detector tolerates in addition to the mean heartbeat interval.
    acceptable_heartbeat_pause: Span,
    /// Messages that a proxy keeps while the singleton's location is unknown. It drops the oldest.
    #[schemars(range(max = 10_000))]
    pub(super) buffer_size: u32,
    /// Capacity of the actor's mailbox, or 0 for unbounded. Further messages become dead letters.
    pub(super) mailbox_capacity: u32,
    /// The supervisor's response to a failure of the actor.
    #[schemars(extend("x-requires" = { "failure-rate": true, "/cluster.stores": true }))]
    pub(super) supervision: Supervision,
    /// First delay of "restart-with-backoff". Akka has no default for the backoff settings.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) min_backoff: Span,
    /// Limit of the backoff, which doubles after each failure.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) max_backoff: Span,
    /// Largest random addition to a backoff, as a fraction of it.
    #[schemars(range(min = 0, max = 1))]
    pub(super) random_factor: f64,
    /// How long a sender waits for the actor's reply.
    #[schemars(extend("x-shortest" = "1ms"))]
    pub(super) ask_timeout: Span,
    /// The time that the actor needs for one message.
    #[schemars(with = "Distribution")]
    pub(super) processing_time: ProcessingTime,
    /// Probability that the actor throws an exception while it handles a message.
    pub(super) failure_rate: Probability,
}

/// A downing strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Downing {
    /// A member is downed only when its process restarts.
    Off,
    /// Each side of a partition downs the other. Akka 2.6 removed this strategy.
    AutoDown,
    /// The resolver downs the smaller side. In a tie, the side with the lowest address survives.
    KeepMajority,
    /// The resolver downs every member.
    DownAll,
}

/// A supervisor strategy of Akka Typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Supervision {
    /// Stops the actor permanently.
    Stop,
    /// Continues with the next message and keeps the actor's state.
    Resume,
    /// Resets the actor's state and continues with the next message.
    Restart,
    /// Restarts after a growing delay, and stashes up to 1000 messages meanwhile.
    RestartWithBackoff,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            downing: Downing::KeepMajority,
            stable_after: Span::secs(20),
            down_all_when_unstable: true,
            auto_down_unreachable_after: Span::secs(10),
            down_removal_margin: None,
            cluster_exiting_timeout: Span::secs(10),
            allow_unsafe_hand_overs: false,
            seed_node_timeout: Span::secs(5),
            retry_unsuccessful_join_after: Span::secs(10),
            gossip_interval: Span::secs(1),
            heartbeat_interval: Span::secs(1),
            threshold: 8.0,
            min_std_deviation: Span::millis(100),
            acceptable_heartbeat_pause: Span::secs(3),
            buffer_size: 1000,
            mailbox_capacity: 0,
            supervision: Supervision::Stop,
            min_backoff: Span::millis(200),
            max_backoff: Span::secs(10),
            random_factor: 0.2,
            ask_timeout: Span::secs(3),
            processing_time: Span::millis(1).into(),
            failure_rate: Probability::NEVER,
        }
    }
}

impl Config {
    pub(super) fn has_resolver(&self) -> bool {
        matches!(self.downing, Downing::KeepMajority | Downing::DownAll)
    }

    /// How long members may be unreachable without a decision before the resolver downs everyone.
    pub(super) fn unstable_after(&self) -> Span {
        self.stable_after + Span(self.stable_after.0 / 4 * 3).max(Span::secs(4))
    }

    pub(super) fn removal_margin(&self) -> Span {
        self.down_removal_margin.unwrap_or(if self.has_resolver() {
            self.stable_after
        } else {
            Span::ZERO
        })
    }

    pub(super) fn detector(&self, now: LocalTime) -> Detector {
        let (deviation, pause) = (self.min_std_deviation, self.acceptable_heartbeat_pause);
        Detector::normal(self.threshold, self.heartbeat_interval, deviation, pause, now)
    }

    /// Warns of changed settings that the selected strategies do not read.
    fn unused(&self) -> impl Iterator<Item = ConfigDiagnostic> {
        let default = Config::default();
        let resolver = (self.has_resolver(), "downing = \"keep-majority\"");
        let auto_down = (self.downing == Downing::AutoDown, "downing = \"auto-down\"");
        let backoff = (
            self.supervision == Supervision::RestartWithBackoff,
            "supervision = \"restart-with-backoff\"",
        );
        let settings = [
            ("stable-after", self.stable_after != default.stable_after, resolver),
            ("down-all-when-unstable", !self.down_all_when_unstable, resolver),
            (
                "auto-down-unreachable-after",
                self.auto_down_unreachable_after != default.auto_down_unreachable_after,
                auto_down,
            ),
            ("min-backoff", self.min_backoff != default.min_backoff, backoff),
            ("max-backoff", self.max_backoff != default.max_backoff, backoff),
            (
                "random-factor",
                self.random_factor.total_cmp(&default.random_factor).is_ne(),
                backoff,
            ),
        ];
        let unused =
            settings.into_iter().filter(|(_, is_changed, (is_read, _))| *is_changed && !is_read);
        unused.map(|(key, _, (_, needed))| ConfigDiagnostic {
            is_error: false,
            key,
            message: format!("`{key}` has no effect with this strategy"),
            help: format!("remove it, or set {needed}"),
        })
    }
}

impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        "\n[akka]                    # short timers: with Akka's defaults, failover takes about 45 s\n\
         downing = \"keep-majority\" # or \"auto-down\", \"down-all\" or \"off\"\n\
         stable-after = \"1s\"\n\
         gossip-interval = \"100ms\"\n\
         retry-unsuccessful-join-after = \"1s\"\n\
         heartbeat-interval = \"200ms\"\n\
         acceptable-heartbeat-pause = \"500ms\"\n\
         supervision = \"restart\"\n\
         failure-rate = 0.001\n\
         \n[[expect]]                # at most one member runs the singleton\n\
         one_singleton = true\n",
    );

    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let periods = [
            ("stable-after", self.stable_after),
            ("cluster-exiting-timeout", self.cluster_exiting_timeout),
            ("seed-node-timeout", self.seed_node_timeout),
            ("retry-unsuccessful-join-after", self.retry_unsuccessful_join_after),
            ("gossip-interval", self.gossip_interval),
            ("heartbeat-interval", self.heartbeat_interval),
            ("min-std-deviation", self.min_std_deviation),
            ("min-backoff", self.min_backoff),
            ("max-backoff", self.max_backoff),
            ("ask-timeout", self.ask_timeout),
        ];
        let delays = [
            ("auto-down-unreachable-after", self.auto_down_unreachable_after),
            ("down-removal-margin", self.down_removal_margin.unwrap_or_default()),
            ("acceptable-heartbeat-pause", self.acceptable_heartbeat_pause),
            ("processing-time", self.processing_time.longest()),
        ];
        let mut remarks = duration_limits::review(&periods, &delays);
        let (backoff, backoff_range) = if self.min_backoff == Config::default().min_backoff {
            ("max-backoff", "of at least `min-backoff`")
        } else {
            ("min-backoff", "of at most `max-backoff`")
        };
        for (key, is_valid, range) in [
            ("threshold", (1.0..=100.0).contains(&self.threshold), "from 1 to 100"),
            ("random-factor", (0.0..=1.0).contains(&self.random_factor), "from 0 to 1"),
            (backoff, self.min_backoff <= self.max_backoff, backoff_range),
        ] {
            if !is_valid {
                let (message, help) =
                    (format!("`{key}` is out of range"), format!("use a value {range}"));
                remarks.push(ConfigDiagnostic { is_error: true, key, message, help });
            }
        }
        remarks.extend(self.unused());
        remarks
    }

    fn review_cluster(&self, counts: &[u32]) -> Vec<ConfigDiagnostic> {
        let &[members, stores] = counts else { return Vec::new() };
        let members = limits::product("cluster.members", "members", &[members], 100);
        members
            .into_iter()
            .chain(limits::product("cluster.stores", "stores", &[stores], 1))
            .collect()
    }

    /// The longest that a client may have to wait: the ask timeout, plus the slowest of a failover,
    /// a join and the supervisor's backoff. A failover or join includes 15 rounds of gossip.
    fn longest_wait(&self) -> Span {
        let decision = if self.has_resolver() {
            self.unstable_after().max(self.stable_after * 2)
        } else {
            self.auto_down_unreachable_after
        };
        let detection = self.heartbeat_interval * 2 + self.acceptable_heartbeat_pause;
        let gossip = self.gossip_interval * 15;
        let failover = detection + decision + self.removal_margin() + gossip;
        let join = self.seed_node_timeout + self.retry_unsuccessful_join_after + gossip;
        self.ask_timeout + failover.max(join).max(self.max_backoff * 2)
    }

    fn vary(self, random: &mut Stream, _: Span) -> Config {
        let strategies =
            [Supervision::Resume, Supervision::Restart, Supervision::RestartWithBackoff];
        let supervision = strategies[random.index(3)];
        // With long backoffs, random failures can keep the actor from ever draining its stash.
        let backs_off = supervision == Supervision::RestartWithBackoff;
        Config {
            supervision,
            max_backoff: if backs_off {
                self.max_backoff.min(self.min_backoff * 4)
            } else {
                self.max_backoff
            },
            mailbox_capacity: [0, 1, 10][random.index(3)],
            buffer_size: [0, 5, 1000][random.index(3)],
            ..self
        }
    }
}
