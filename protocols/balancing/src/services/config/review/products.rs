//! Validates the settings that follow HikariCP, Envoy and Kubernetes.

use rehearsal_sim::time::Span;

use super::Review;
use crate::services::config::{Autoscaler, CONTROLLER, Deployment, Edge, Service};

/// The maximum number of warm cache entries in one service.
const MAX_WARM_ENTRIES: u64 = 5_000_000;

/// An imported service has more, as a placeholder.
const MAX_PLAUSIBLE_WORKERS: u32 = 100_000;

impl Review<'_> {
    pub(super) fn pool(&mut self, edge: &Edge) {
        let Some(pool) = edge.pool else { return };
        self.positive("pool.maximum_pool_size", Some(pool.maximum_pool_size));
        if (1..250).contains(&pool.connection_timeout) {
            let message = "HikariCP rejects a `connection_timeout` below 250ms";
            let help = "use 250ms or more, or 0s to wait without a limit";
            self.reject("pool.connection_timeout", message, help);
        }
    }

    /// Rejects a call whose pool differs from that of an earlier call to the same service.
    pub(super) fn shared_pool(&mut self, edge: &Edge, all: &[Edge]) {
        let Some(pool) = edge.pool else { return };
        let first = all.iter().filter(|other| other.to == edge.to).find_map(|other| other.pool);
        if first != Some(pool) {
            let message = "calls to the same service share one pool, but their settings differ";
            self.reject("pool", message, "give each of them the same `pool`");
        }
    }

    pub(super) fn envoy(&mut self, edge: &Edge, target: usize) {
        self.positive("connect_timeout", edge.connect_timeout);
        if edge.least_request.is_some() && edge.policy != Edge::default().policy {
            self.reject("policy", "`least_request` replaces `policy`", "remove one of them");
        }
        if edge.least_request.is_some_and(|least| least.choice_count < 2) {
            let message = "`choice_count` must be at least 2";
            self.reject("least_request.choice_count", message, "for one choice, use `random`");
        }
        let Some(outliers) = edge.outlier_detection else { return };
        self.positive("outlier_detection.interval", Some(outliers.interval));
        self.positive("outlier_detection.base_ejection_time", Some(outliers.base_ejection_time));
        if outliers.longest_ejection() < outliers.base_ejection_time {
            let message = "`max_ejection_time` is less than `base_ejection_time`";
            let help = "lower `base_ejection_time` as well, which is 30s by default";
            self.reject("outlier_detection.max_ejection_time", message, help);
        }
        let callee = &self.graph.services[target];
        let replicas = callee.most_replicas();
        if callee.store.is_some() {
            let message = "a replica of a store cannot be ejected: no other has its keys";
            self.reject("outlier_detection", message, "use a `circuit_breaker`");
        } else if edge.fan_out > 1 && edge.fan_out == replicas {
            let message = "a call to all replicas cannot avoid an ejected one";
            self.reject("outlier_detection", message, "lower `fan_out`");
        } else if !outliers.allows(1, replicas) {
            let percent = outliers.max_ejection_percent;
            let message = format!(
                "nothing is ever ejected: one of {replicas} replicas is more than the \
                 `max_ejection_percent` of {percent}"
            );
            self.warn("outlier_detection", &message, "raise it, or set `always_eject_one_host`");
        }
    }

    pub(super) fn warm_cache(&mut self, service: &Service) {
        let Some(cache) = service.cache else { return };
        if cache.warm_keys > cache.capacity {
            let help = "raise `capacity`, which is 10000 by default";
            self.reject("cache.warm_keys", "`warm_keys` exceeds `capacity`", help);
        } else if u64::from(cache.warm_keys) * u64::from(service.replicas) > MAX_WARM_ENTRIES {
            let message =
                format!("the replicas can have at most {MAX_WARM_ENTRIES} warm keys in all");
            self.reject("cache.warm_keys", &message, "use fewer keys or replicas");
        }
    }

    pub(super) fn kubernetes(&mut self, service: &Service) {
        let key = if service.autoscaler.is_some() { "autoscaler" } else { "deployment" };
        if service.is_managed() && service.store.is_some() {
            let message = format!("a store has fixed shards, so it cannot have `{key}`");
            self.reject(key, &message, "to restart its replicas, use the `rolling_restart` fault");
        }
        if service.is_managed() && self.graph.names.iter().any(|name| name == CONTROLLER) {
            let message = format!("`{key}` adds a control plane named `{CONTROLLER}`");
            self.reject(key, &message, "rename the service that has this name");
        }
        if let Some(deployment) = &service.deployment {
            self.deployment(deployment);
        }
        if let Some(autoscaler) = &service.autoscaler {
            self.autoscaler(autoscaler, service.replicas);
            let [cpu, _] = autoscaler.targets();
            let cores = service.cores.unwrap_or(service.concurrency);
            if (if cpu.is_some() { cores } else { service.concurrency }) > MAX_PLAUSIBLE_WORKERS {
                let message = "utilization stays near zero with so many cores or workers per pod";
                self.warn("autoscaler", message, "set `cores` and `concurrency` to those of a pod");
            }
        }
    }

    fn at_least(&mut self, key: &'static str, value: Span, least: Span) {
        if value < least {
            let message = format!("`{key}` must be at least {least}");
            self.reject(key, &message, "pods report their status once per second");
        }
    }

    fn deployment(&mut self, config: &Deployment) {
        self.distribution("deployment.startup_time", Some(&config.startup_time));
        self.at_least("deployment.unready_after", config.unready_after, Span::secs(2));
        let help = "use a number of pods, or a whole percentage such as \"25%\"";
        // The value for no replicas is 0 exactly for a percentage.
        let is_percent = config.max_unavailable.hundredths(0) == Some(0);
        match (config.max_surge.hundredths(1), config.max_unavailable.hundredths(1)) {
            (None, _) => self.reject("deployment.max_surge", "invalid `max_surge`", help),
            (_, None) => {
                self.reject("deployment.max_unavailable", "invalid `max_unavailable`", help);
            }
            (_, Some(101..)) if is_percent => {
                self.reject("deployment.max_unavailable", "`max_unavailable` exceeds 100%", help);
            }
            (Some(0), Some(0)) => {
                let message = "`max_surge` and `max_unavailable` cannot both be 0";
                self.reject("deployment.max_unavailable", message, "raise one of them");
            }
            _ => {}
        }
        if config.pre_stop_sleep_seconds > config.termination_grace_period_seconds {
            let message = "the pod is killed before its `preStop` sleep ends";
            let help = "raise `termination_grace_period_seconds`, which is 30 by default";
            self.reject("deployment.pre_stop_sleep_seconds", message, help);
        }
    }

    fn autoscaler(&mut self, config: &Autoscaler, replicas: u32) {
        let Some(most) = config.max_replicas else {
            return self.reject("autoscaler", "the autoscaler has no `max_replicas`", "set it");
        };
        if most < config.min_replicas {
            let message = "`max_replicas` is less than `min_replicas`";
            self.reject("autoscaler.max_replicas", message, "raise it");
        } else if !(config.min_replicas..=most).contains(&replicas) {
            let message =
                format!("`replicas` is {replicas}, which is outside the autoscaler's range");
            let help = format!("start with {} to {most} `replicas`", config.min_replicas);
            self.reject("autoscaler", &message, &help);
        }
        self.positive("autoscaler.min_replicas", Some(config.min_replicas));
        let [cpu, workers] = config.targets();
        self.positive("autoscaler.target_cpu_utilization_percentage", cpu);
        self.positive("autoscaler.target_worker_utilization_percentage", workers);
        self.at_least("autoscaler.sync_period", config.sync_period, Span::secs(1));
        self.at_least("autoscaler.metric_resolution", config.metric_resolution, Span::secs(1));
        if !(0.0..=1.0).contains(&config.tolerance) {
            self.reject("autoscaler.tolerance", "`tolerance` is out of range", "use 0 to 1");
        }
        let is_unreachable = |target: u32| f64::from(target) * (1.0 + config.tolerance) >= 100.0;
        if config.targets().into_iter().flatten().all(is_unreachable) {
            let message = "the autoscaler never adds a pod: a utilization of 100 % is within the \
                           `tolerance` of its target, or below it";
            self.warn("autoscaler", message, "lower the target or the `tolerance`");
        }
        let Some(behavior) = &config.behavior else { return };
        for (key, rules) in [
            ("autoscaler.behavior.scale_up.policies", &behavior.scale_up),
            ("autoscaler.behavior.scale_down.policies", &behavior.scale_down),
        ] {
            let Some(policies) = &rules.policies else { continue };
            if policies.is_empty() {
                self.reject(key, "`policies` is empty", "remove it to use the default policies");
            } else if policies.iter().any(|one| one.value == 0 || one.period_seconds == 0) {
                let message = "a policy's `value` and `period_seconds` must be greater than zero";
                self.reject(key, message, "to prevent scaling, set `select_policy = \"disabled\"`");
            }
        }
    }
}
