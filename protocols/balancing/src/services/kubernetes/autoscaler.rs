//! The algorithm of the HorizontalPodAutoscaler in Kubernetes 1.31.
//!
//! Each decision computes a recommendation from the pods' utilization, stabilizes it against the
//! earlier recommendations, and limits the rate of change.

use std::collections::VecDeque;

use rehearsal_sim::time::{LocalTime, Span};

use super::metrics::{self, Reading};
use super::seconds;
use crate::services::config::{
    Autoscaler, ScalingBehavior, ScalingPolicy, ScalingRules, ScalingUnit, SelectPolicy,
};

const DEFAULT_DOWN_WINDOW: u32 = 300;
const DEFAULT_UP: [ScalingPolicy; 2] = [
    ScalingPolicy { unit: ScalingUnit::Pods, value: 4, period_seconds: 15 },
    ScalingPolicy { unit: ScalingUnit::Percent, value: 100, period_seconds: 15 },
];
const DEFAULT_DOWN: [ScalingPolicy; 1] = [DEFAULT_UP[1]];
/// No stabilization window or policy period can be longer.
const MEMORY: Span = Span::secs(3600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Decision {
    at: LocalTime,
    recommended: u32,
    /// The desired number of pods before this decision.
    before: u32,
}

/// The recent decisions, oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct History(VecDeque<Decision>);

impl History {
    /// The current size counts as the first recommendation, so a new autoscaler does not scale down
    /// before a whole stabilization window has passed.
    pub(super) fn new(replicas: u32, now: LocalTime) -> History {
        History([Decision { at: now, recommended: replicas, before: replicas }].into())
    }

    /// Returns the new desired number of pods.
    pub(super) fn decide(
        &mut self,
        config: &Autoscaler,
        readings: &[Reading],
        current: u32,
        now: LocalTime,
    ) -> u32 {
        let targets = config.targets().into_iter().enumerate();
        let recommend = |(resource, target): (usize, Option<u32>)| {
            recommend(readings, resource, target?, config.tolerance, current)
        };
        let Some(recommended) = targets.filter_map(recommend).max() else { return current };
        self.0.retain(|decision| now.since(decision.at) <= MEMORY);
        let desired = match &config.behavior {
            Some(behavior) => self.follow(behavior, recommended, current, now),
            None => {
                let window = Span(seconds(DEFAULT_DOWN_WINDOW).0 + 1);
                let highest = self.within(window, now).map(|one| one.recommended).max();
                recommended.max(highest.unwrap_or(0)).min(4.max(2 * current))
            }
        };
        self.0.push_back(Decision { at: now, recommended, before: current });
        desired.min(config.max_replicas.unwrap_or(current)).max(config.min_replicas)
    }

    fn within(&self, window: Span, now: LocalTime) -> impl Iterator<Item = &Decision> {
        self.0.iter().filter(move |decision| now.since(decision.at) < window)
    }

    fn follow(
        &self,
        rules: &ScalingBehavior,
        recommended: u32,
        current: u32,
        now: LocalTime,
    ) -> u32 {
        let recent = |rules: &ScalingRules, default| {
            let window = seconds(rules.stabilization_window_seconds.unwrap_or(default));
            self.within(window, now).map(|decision| decision.recommended)
        };
        let lowest = recent(&rules.scale_up, 0).fold(recommended, u32::min);
        let highest = recent(&rules.scale_down, DEFAULT_DOWN_WINDOW).fold(recommended, u32::max);
        if lowest > current {
            lowest.min(current.saturating_add(self.step(&rules.scale_up, true, current, now)))
        } else {
            let step = self.step(&rules.scale_down, false, current, now);
            highest.min(current).max(current.saturating_sub(step))
        }
    }

    /// The largest change in one direction that the policies allow now.
    fn step(&self, rules: &ScalingRules, is_up: bool, current: u32, now: LocalTime) -> u32 {
        let (default, sign) =
            if is_up { (&DEFAULT_UP[..], 1.0) } else { (&DEFAULT_DOWN[..], -1.0) };
        let allowed = rules.policies.as_deref().unwrap_or(default).iter().map(|policy| {
            let first = self.within(seconds(policy.period_seconds), now).next();
            let start = f64::from(first.map_or(current, |decision| decision.before));
            let change = sign * f64::from(policy.value);
            let limit = match policy.unit {
                ScalingUnit::Pods => start + change,
                ScalingUnit::Percent if is_up => (start * (1.0 + change / 100.0)).ceil(),
                ScalingUnit::Percent => (start * (1.0 + change / 100.0)).floor(),
            };
            // A negative allowance becomes 0.
            (sign * (limit - f64::from(current))) as u32
        });
        match rules.select_policy {
            SelectPolicy::Max => allowed.max().unwrap_or(0),
            SelectPolicy::Min => allowed.min().unwrap_or(0),
            SelectPolicy::Disabled => 0,
        }
    }
}

/// The number of pods at which one resource would meet its target; `None` if no pod was measured.
///
/// Pods without a measurement only dampen a change. They count as idle when scaling up. When scaling
/// down, missing pods count as fully used, and unready ones are left out.
fn recommend(
    readings: &[Reading],
    resource: usize,
    target: u32,
    tolerance: f64,
    current: u32,
) -> Option<u32> {
    const FULL: u64 = 1_000_000;
    // Utilization is truncated to a whole percentage.
    let ratio = |sum: u64, pods: usize| (100 * sum / FULL / pods as u64) as f64 / f64::from(target);
    let values = metrics::measured(readings, resource);
    let (sum, measured) = (values.clone().sum(), values.count());
    let first = (measured > 0).then(|| ratio(sum, measured))?;
    let missing = readings.iter().filter(|reading| **reading == Reading::Missing).count();
    let (sum, pods) = match first {
        ..1.0 => (sum + FULL * missing as u64, measured + missing),
        1.0 => return Some(current),
        _ => (sum, readings.len()),
    };
    let second = ratio(sum, pods);
    let proposed = (second * pods as f64).ceil() as u32;
    let is_reversed = (first < 1.0) != (second < 1.0)
        || pods > measured && if second < 1.0 { proposed > current } else { proposed < current };
    Some(if (1.0 - second).abs() <= tolerance || is_reversed { current } else { proposed })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(percent: u64) -> Reading {
        Reading::Measured([percent * 10_000, 0])
    }

    #[test]
    fn unmeasured_pods_dampen_a_recommendation() {
        use Reading::{Missing, Unready};
        for (readings, expected) in [
            (vec![at(100); 4], Some(8)),
            (vec![at(54); 4], Some(4)),
            (vec![at(56); 4], Some(5)),
            (vec![at(10); 4], Some(1)),
            (vec![at(100), at(100), Unready, Unready], Some(4)),
            (vec![at(100), at(100), at(100), Missing], Some(6)),
            (vec![at(60), Unready, Unready, Unready], Some(4)),
            (vec![at(10), at(10), at(10), Missing], Some(3)),
            (vec![at(10), at(10), at(10), Unready], Some(1)),
            (vec![at(40), at(40), Missing, Missing], Some(4)),
            (vec![Unready, Missing, Missing, Missing], None),
        ] {
            assert_eq!(recommend(&readings, 0, 50, 0.1, 4), expected, "{readings:?}");
        }
    }

    /// The sizes after each of several decisions, 15 s apart, at a constant utilization.
    fn sizes(behavior: &str, mut replicas: u32, percent: u64, decisions: u64) -> Vec<u32> {
        let config = Autoscaler {
            max_replicas: Some(100),
            target_cpu_utilization_percentage: Some(10),
            behavior: serde_json::from_str(&behavior.replace('\'', "\"")).unwrap(),
            ..Autoscaler::default()
        };
        let mut history = History::new(replicas, LocalTime(0));
        let decide = |step: u64| {
            let (readings, now) = (vec![at(percent); replicas as usize], Span::secs(15 * step).0);
            replicas = history.decide(&config, &readings, replicas, LocalTime(now));
            replicas
        };
        (1..=decisions).map(decide).collect()
    }

    #[test]
    fn the_default_rate_limit_depends_on_whether_behavior_is_set() {
        assert_eq!(sizes("null", 1, 100, 6), [4, 8, 16, 32, 64, 100]);
        assert_eq!(sizes("{}", 1, 100, 6), [5, 10, 20, 40, 80, 100]);
    }

    #[test]
    fn scaling_down_waits_for_the_stabilization_window() {
        assert_eq!(sizes("null", 20, 1, 21)[18..], [20, 20, 2]);
        assert_eq!(sizes("{}", 20, 1, 20)[18..], [20, 2]);
        assert_eq!(
            sizes("{'scale_up': {'stabilization_window_seconds': 40}}", 2, 20, 3),
            [2, 2, 4]
        );
    }

    #[test]
    fn policies_limit_the_change_per_period() {
        let policies = "'stabilization_window_seconds': 0, 'policies': [
            {'type': 'pods', 'value': 4, 'period_seconds': 30},
            {'type': 'percent', 'value': 10, 'period_seconds': 30}]";
        for (select, expected) in
            [("max", [72, 72, 64, 64, 57]), ("min", [76, 76, 72, 72, 68]), ("disabled", [80; 5])]
        {
            let behavior = format!("{{'scale_down': {{'select_policy': '{select}', {policies}}}}}");
            assert_eq!(sizes(&behavior, 80, 1, 5), expected);
        }
    }
}
