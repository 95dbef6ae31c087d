//! The settings of a call that follow Envoy 1.32's cluster configuration.

use rehearsal_protocols_common::limits;
use rehearsal_sim::time::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Sends each attempt to the replica with the fewest active requests, with the names and defaults
/// of Envoy 1.32.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct LeastRequest {
    /// Number of random replicas to compare. The same one can be sampled repeatedly. Default 2.
    #[schemars(range(min = 2, max = 1000))]
    #[schemars(extend("x-requires" = { "selection_method": ["n_choices"] }))]
    pub(crate) choice_count: u32,
    /// Which replicas are compared. Default "n_choices".
    pub(crate) selection_method: SelectionMethod,
    /// Also count requests that wait for a connection (see `connect_timeout`), like the runtime
    /// flag `least_request_lb_count_pending_requests` of later releases. Default false.
    pub(crate) count_pending_requests: bool,
}

impl Default for LeastRequest {
    fn default() -> LeastRequest {
        let selection_method = SelectionMethod::NChoices;
        LeastRequest { choice_count: 2, selection_method, count_pending_requests: false }
    }
}

/// The replicas that least-request balancing compares.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SelectionMethod {
    /// `choice_count` random replicas.
    NChoices,
    /// All replicas. Ties are broken at random.
    FullScan,
}

/// Ejects failing replicas from a caller's rotation, with the names and defaults of Envoy 1.32.
/// Errors, timeouts and failed connections all count as 5xx responses.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct OutlierDetection {
    /// Consecutive failures that eject a replica; 0 disables this detector. Default 5.
    pub(crate) consecutive_5xx: u32,
    /// Percentage of such detections that lead to an ejection. Default 100.
    #[schemars(range(max = 100))]
    pub(crate) enforcing_consecutive_5xx: u32,
    /// Time between sweeps, which return ejected replicas and compare success rates. Default 10s.
    #[schemars(transform = limits::period)]
    pub(crate) interval: Span,
    /// Duration of an ejection, multiplied by the number of recent ejections. Default 30s.
    pub(crate) base_ejection_time: Span,
    /// Longest ejection. Default: 300s, or `base_ejection_time` if that is longer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_ejection_time: Option<Span>,
    /// Largest percentage of the replicas that may be ejected at once. Default 10.
    #[schemars(range(max = 100))]
    pub(crate) max_ejection_percent: u32,
    /// Allow one ejection regardless of `max_ejection_percent`. Default false.
    pub(crate) always_eject_one_host: bool,
    /// Percentage of success-rate outliers that are ejected. Default 100.
    #[schemars(range(max = 100))]
    pub(crate) enforcing_success_rate: u32,
    /// Replicas with enough requests that a comparison of success rates needs. Default 5.
    pub(crate) success_rate_minimum_hosts: u32,
    /// Requests in one interval that a replica needs to be compared. Default 100.
    pub(crate) success_rate_request_volume: u32,
    /// Standard deviations below the mean success rate that make an outlier, in thousandths. Default
    /// 1900.
    pub(crate) success_rate_stdev_factor: u32,
    /// Percentage of healthy replicas below which the caller ignores ejections (panic mode); 0
    /// disables panic mode. Envoy has it in `common_lb_config`. Default 50.
    #[schemars(range(max = 100))]
    pub(crate) healthy_panic_threshold: u32,
    /// In panic mode, fail all attempts locally instead of using all replicas. Default false.
    #[schemars(extend("x-requires" = { "healthy_panic_threshold": true }))]
    pub(crate) fail_traffic_on_panic: bool,
}

impl Default for OutlierDetection {
    fn default() -> OutlierDetection {
        OutlierDetection {
            consecutive_5xx: 5,
            enforcing_consecutive_5xx: 100,
            interval: Span::secs(10),
            base_ejection_time: Span::secs(30),
            max_ejection_time: None,
            max_ejection_percent: 10,
            always_eject_one_host: false,
            enforcing_success_rate: 100,
            success_rate_minimum_hosts: 5,
            success_rate_request_volume: 100,
            success_rate_stdev_factor: 1900,
            healthy_panic_threshold: 50,
            fail_traffic_on_panic: false,
        }
    }
}

impl OutlierDetection {
    pub(crate) fn longest_ejection(&self) -> Span {
        self.max_ejection_time.unwrap_or(self.base_ejection_time.max(Span::secs(300)))
    }

    /// Whether this many of a service's replicas may be ejected at once.
    pub(crate) fn allows(&self, ejected: u32, replicas: u32) -> bool {
        100 * ejected <= self.max_ejection_percent * replicas
            || self.always_eject_one_host && ejected <= 1
    }
}
