//! Outlier detection, as in Envoy 1.32: one caller's view of which replicas are failing.

use rehearsal_sim::mutant;
use rehearsal_sim::time::{LocalTime, Span};

use super::config::OutlierDetection;
use super::message::Event;
use super::{Bug, Fx};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Host {
    consecutive_failures: u32,
    /// The outcomes since the last sweep.
    requests: u32,
    successes: u32,
    ejected_at: Option<LocalTime>,
    returned_at: LocalTime,
    /// The multiplier of the ejection time. It grows with each ejection, and shrinks with each
    /// interval without one.
    backoff: u32,
}

/// The state of each replica, which is `None` if it is not an endpoint of its service.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Outliers(Vec<Option<Host>>);

impl Outliers {
    pub(super) fn new(replicas: u32) -> Outliers {
        Outliers(vec![Some(Host::default()); replicas as usize])
    }

    /// Follows a change of the endpoints. A replica that comes back has no history.
    pub(super) fn set_endpoints(&mut self, endpoints: &[bool]) {
        for (host, is_endpoint) in self.0.iter_mut().zip(endpoints) {
            *host = is_endpoint.then(|| host.unwrap_or_default());
        }
    }

    pub(super) fn is_ejected(&self, replica: usize) -> bool {
        self.0[replica].is_some_and(|host| host.ejected_at.is_some())
    }

    /// The number of ejected hosts, and of all hosts.
    pub(super) fn counts(&self) -> (u32, u32) {
        let hosts = self.0.iter().flatten();
        (
            hosts.clone().filter(|host| host.ejected_at.is_some()).count() as u32,
            hosts.count() as u32,
        )
    }

    /// Whether too few hosts are healthy. Envoy never panics while the healthy share, multiplied by
    /// its overprovisioning factor of 1.4, is 100 % or more.
    pub(super) fn is_in_panic(&self, config: &OutlierDetection) -> bool {
        let (ejected, hosts) = self.counts();
        let healthy = hosts - ejected;
        100 * healthy < config.healthy_panic_threshold * hosts && 140 * healthy < 100 * hosts
    }

    /// Records an attempt's outcome. Returns whether it got the replica ejected.
    pub(super) fn record(
        &mut self,
        config: &OutlierDetection,
        replica: usize,
        has_failed: bool,
        fx: &mut Fx<'_>,
    ) -> bool {
        let Some(host) = &mut self.0[replica] else { return false };
        host.requests += 1;
        host.successes += u32::from(!has_failed);
        host.consecutive_failures = if has_failed { host.consecutive_failures + 1 } else { 0 };
        let is_outlier = has_failed && host.consecutive_failures == config.consecutive_5xx;
        if !is_outlier || host.ejected_at.is_some() {
            return false;
        }
        host.consecutive_failures = 0;
        self.eject(config, replica, config.enforcing_consecutive_5xx, fx)
    }

    fn eject(
        &mut self,
        config: &OutlierDetection,
        replica: usize,
        enforcing: u32,
        fx: &mut Fx<'_>,
    ) -> bool {
        let (ejected, hosts) = self.counts();
        let counted = mutant!(fx, Bug::EjectionLimitOmitsCandidate, ejected + 1, ejected);
        if !config.allows(counted, hosts) {
            fx.count("ejections_overflow", 1);
            return false;
        }
        let host = self.0[replica].as_mut().filter(|_| fx.pick(100) < enforcing.into());
        let Some(host) = host else { return false };
        host.ejected_at = Some(fx.now());
        let base = config.base_ejection_time.0;
        if base.saturating_mul(host.backoff.into())
            < config.longest_ejection().0.saturating_add(base)
        {
            host.backoff += 1;
        }
        fx.count("ejections", 1);
        let (max_percent, always_one) = (config.max_ejection_percent, config.always_eject_one_host);
        fx.emit(Event::Ejected { ejected: self.counts().0, hosts, max_percent, always_one });
        true
    }

    /// Returns the hosts whose ejection has ended, and ejects those with a low success rate.
    pub(super) fn sweep(&mut self, config: &OutlierDetection, fx: &mut Fx<'_>) {
        let now = fx.now();
        for host in self.0.iter_mut().flatten() {
            let length = Span(config.base_ejection_time.0.saturating_mul(host.backoff.into()));
            let length = length.min(config.longest_ejection());
            if host.ejected_at.is_some_and(|start| length <= now.since(start)) {
                *host =
                    Host { ejected_at: None, returned_at: now, consecutive_failures: 0, ..*host };
            }
        }
        for replica in self.success_rate_outliers(config) {
            self.eject(config, replica, config.enforcing_success_rate, fx);
        }
        for host in self.0.iter_mut().flatten() {
            (host.requests, host.successes) = (0, 0);
            if host.ejected_at.is_none() && now.since(host.returned_at) >= config.interval {
                host.backoff = host.backoff.saturating_sub(1);
            }
        }
    }

    fn success_rate_outliers(&self, config: &OutlierDetection) -> Vec<usize> {
        let volume = config.success_rate_request_volume.max(1);
        let rate = |(replica, host): (usize, &Option<Host>)| {
            let host = host.filter(|host| host.ejected_at.is_none() && host.requests >= volume)?;
            Some((replica, 100.0 * f64::from(host.successes) / f64::from(host.requests)))
        };
        let rates: Vec<(usize, f64)> = self.0.iter().enumerate().filter_map(rate).collect();
        if rates.len() < config.success_rate_minimum_hosts as usize {
            return Vec::new();
        }
        let count = rates.len() as f64;
        let mean = rates.iter().map(|(_, rate)| rate).sum::<f64>() / count;
        let square = |rate: f64| (rate - mean) * (rate - mean);
        let variance = rates.iter().map(|(_, rate)| square(*rate)).sum::<f64>() / count;
        let factor = f64::from(config.success_rate_stdev_factor) / 1000.0;
        let is_outlier = |rate: f64| rate < mean && square(rate) > factor * factor * variance;
        rates.iter().filter(|(_, rate)| is_outlier(*rate)).map(|(replica, _)| *replica).collect()
    }
}
