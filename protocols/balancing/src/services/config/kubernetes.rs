//! The settings of a service that follow Kubernetes 1.31.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::load_balancing::ServiceTime;

/// Runs the replicas as the pods of a Deployment, with the names and defaults of Kubernetes 1.31.
/// Callers send only to ready pods.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Deployment {
    /// Times at which a rolling update of all pods begins. Default: none.
    pub(crate) rollouts: Vec<Span>,
    /// Pods above the desired number during a rollout. A percentage is rounded up. Default "25%".
    #[schemars(extend("x-requires" = { "rollouts": true }))]
    pub(crate) max_surge: PodCount,
    /// Pods that may be unavailable during a rollout. A percentage is rounded down. Default "25%".
    #[schemars(extend("x-requires" = { "rollouts": true }))]
    pub(crate) max_unavailable: PodCount,
    /// Time for which a new pod must be ready before a rollout counts it as available. Default 0.
    #[schemars(extend("x-unit" = "s", "x-requires" = { "rollouts": true }))]
    pub(crate) min_ready_seconds: u32,
    /// Time from a pod's deletion to its SIGTERM, during which it serves requests as usual: a
    /// `preStop` hook that sleeps. Default 0.
    #[schemars(extend("x-unit" = "s"))]
    pub(crate) pre_stop_sleep_seconds: u32,
    /// Time from a pod's deletion until it is killed. Default 30.
    #[schemars(extend("x-unit" = "s"))]
    pub(crate) termination_grace_period_seconds: u32,
    /// At SIGTERM, refuse new requests but finish the current ones. Default false: exit at once.
    pub(crate) graceful_shutdown: bool,
    /// Time from a pod's creation or restart until it is ready. Default 10s, which is an assumption.
    pub(crate) startup_time: ServiceTime,
    /// Time until callers learn that a pod has become ready or unready. Default 1s, which is an
    /// assumption.
    pub(crate) endpoint_delay: Span,
    /// Time after which a pod that does not respond is unready; at least 2s. Default 30s: three
    /// failed readiness probes, 10s apart.
    pub(crate) unready_after: Span,
}

impl Default for Deployment {
    fn default() -> Deployment {
        Deployment {
            rollouts: Vec::new(),
            max_surge: PodCount::Percent("25%".to_owned()),
            max_unavailable: PodCount::Percent("25%".to_owned()),
            min_ready_seconds: 0,
            pre_stop_sleep_seconds: 0,
            termination_grace_period_seconds: 30,
            graceful_shutdown: false,
            startup_time: Distribution::Constant(Span::secs(10)).into(),
            endpoint_delay: Span::secs(1),
            unready_after: Span::secs(30),
        }
    }
}

impl Deployment {
    /// How long a restarted pod can take to receive requests again.
    pub(super) fn longest_restart(&self) -> Span {
        let startup = self.startup_time.sampler().draw(u64::MAX);
        Span(startup.saturating_add(self.endpoint_delay.0).saturating_add(Span::secs(2).0))
    }

    /// A rollout's surge and unavailable pods. If both round to zero, one pod may be unavailable.
    pub(crate) fn rollout_limits(&self, replicas: u32) -> (u32, u32) {
        let of = |count: &PodCount| count.hundredths(replicas).expect("the count was validated");
        let surge = of(&self.max_surge).div_ceil(100).min(replicas.into()) as u32;
        let unavailable = (of(&self.max_unavailable) / 100).min(replicas.into()) as u32;
        (surge, unavailable.max(u32::from(surge == 0)))
    }
}

/// A number of pods, or a percentage of the desired number.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a number of pods, or a percentage such as \"25%\"")]
pub(crate) enum PodCount {
    /// A number of pods.
    Pods(u32),
    /// A whole percentage, such as "25%".
    Percent(String),
}

impl PodCount {
    /// The count in hundredths of a pod; `None` if the percentage is malformed.
    pub(super) fn hundredths(&self, replicas: u32) -> Option<u64> {
        let (factor, percent) = match self {
            PodCount::Pods(pods) => (*pods, 100),
            PodCount::Percent(text) => (replicas, text.strip_suffix('%')?.parse::<u32>().ok()?),
        };
        Some(u64::from(factor) * u64::from(percent))
    }
}

/// A HorizontalPodAutoscaler, with the names and defaults of Kubernetes 1.31. The service starts
/// with `replicas` pods. With two targets, the one that needs more pods wins.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Autoscaler {
    /// Fewest pods. Default 1.
    #[schemars(range(min = 1, max = 5000))]
    pub(crate) min_replicas: u32,
    /// Most pods. Required.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 5000))]
    pub(crate) max_replicas: Option<u32>,
    /// Target for the busy share of the pods' `cores`. Default: 80 if there is no other target.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub(crate) target_cpu_utilization_percentage: Option<u32>,
    /// Target for the busy share of the pods' workers, including those that are blocked in calls.
    /// In Kubernetes, this is a custom metric. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub(crate) target_worker_utilization_percentage: Option<u32>,
    /// Relative deviation from a target that causes no scaling. Default 0.1.
    #[schemars(range(min = 0, max = 1))]
    pub(crate) tolerance: f64,
    /// Time between the autoscaler's decisions; at least 1s. Default 15s.
    pub(crate) sync_period: Span,
    /// Interval over which utilization is averaged; at least 1s. Default 15s, as in the manifest of
    /// metrics-server.
    pub(crate) metric_resolution: Span,
    /// Limits on the rate of scaling. Default: none. A decision then at most doubles the pods, or
    /// raises them to 4, and uses the highest recommendation of the last 300s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) behavior: Option<ScalingBehavior>,
}

impl Default for Autoscaler {
    fn default() -> Autoscaler {
        Autoscaler {
            min_replicas: 1,
            max_replicas: None,
            target_cpu_utilization_percentage: None,
            target_worker_utilization_percentage: None,
            tolerance: 0.1,
            sync_period: Span::secs(15),
            metric_resolution: Span::secs(15),
            behavior: None,
        }
    }
}

impl Autoscaler {
    /// The targets for CPU and worker utilization, in percent.
    pub(crate) fn targets(&self) -> [Option<u32>; 2] {
        let workers = self.target_worker_utilization_percentage;
        [self.target_cpu_utilization_percentage.or(workers.is_none().then_some(80)), workers]
    }
}

/// The rules for each direction of scaling.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ScalingBehavior {
    /// Default: no stabilization, and up to 4 pods or 100 % more per 15s.
    pub(crate) scale_up: ScalingRules,
    /// Default: 300s of stabilization, and up to 100 % fewer pods per 15s.
    pub(crate) scale_down: ScalingRules,
}

/// The rules for one direction of scaling.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ScalingRules {
    /// Scale only as far as all recommendations of this period agree. Default: 0 up, 300 down.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = 3600), extend("x-unit" = "s"))]
    pub(crate) stabilization_window_seconds: Option<u32>,
    /// Which of the `policies` applies. Default "max".
    pub(crate) select_policy: SelectPolicy,
    /// Limits on the change per period, in place of the default ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policies: Option<Vec<ScalingPolicy>>,
}

/// Which scaling policy applies.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SelectPolicy {
    /// The one that allows the largest change.
    #[default]
    Max,
    /// The one that allows the smallest change.
    Min,
    /// Never scale in this direction.
    Disabled,
}

/// A limit on the change in pods per period.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ScalingPolicy {
    /// The unit of `value`.
    #[serde(rename = "type")]
    pub(crate) unit: ScalingUnit,
    /// The largest change.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) value: u32,
    /// The period.
    #[schemars(range(min = 1, max = 1800), extend("x-unit" = "s"))]
    pub(crate) period_seconds: u32,
}

/// The unit of a scaling policy.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ScalingUnit {
    /// Pods.
    Pods,
    /// Percent of the pods at the start of the period.
    Percent,
}
