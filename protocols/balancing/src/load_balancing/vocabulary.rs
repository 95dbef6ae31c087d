//! The standard names of this protocol's items, and hints for unknown keys.

use rehearsal_sim::vocabulary::Vocabulary;

pub(super) const VOCABULARY: Vocabulary = Vocabulary {
    properties: &[
        ("least_is_least", "least_loaded_selected"),
        ("never_the_fullest", "most_loaded_avoided"),
        ("none_to_the_down", "down_backends_skipped"),
        ("none_to_the_draining", "draining_backends_skipped"),
        ("none_to_the_full", "connection_limit_respected"),
        ("turns_are_even", "round_robin_fairness"),
        ("requests_add_up", "request_conservation"),
    ],
    timers: &[("NoHealth", "CheckTimeout")],
    keywords: &["lb", "balancer", "load-balancer", "haproxy", "nginx", "proxy"],
    hints: &[
        ("algorithm strategy method balance", "policy"),
        ("health_check health_checks healthcheck", "checks"),
        ("health_check_interval check_interval", "checks.interval"),
        ("httpchk http_check check_type", "http_checks"),
        ("proxy_next_upstream next_upstream", "retry_on"),
        ("unhealthy_threshold", "checks.fall"),
        ("healthy_threshold", "checks.rise"),
        ("queue_size queue_limit max_queue", "station.room"),
        ("load-balancing.processing_time load-balancing.latency backend_latency", "demand"),
    ],
    ..Vocabulary::NONE
};
