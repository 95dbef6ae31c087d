//! Envoy's least-request policy, for replicas of equal weight.
//!
//! It differs from `power_of_d` in sampling with replacement: with n replicas and d choices, even a
//! replica that never responds receives 1/n^d of the attempts.

use super::Fx;
use super::config::{LeastRequest, SelectionMethod};

/// Picks one of `hosts`, given the number of active requests of each.
pub(super) fn pick(
    config: &LeastRequest,
    hosts: &[u32],
    active: impl Fn(u32) -> u32,
    fx: &mut Fx<'_>,
) -> Option<u32> {
    let mut sample =
        |hosts: &[u32]| (!hosts.is_empty()).then(|| hosts[fx.pick(hosts.len() as u64) as usize]);
    match config.selection_method {
        SelectionMethod::NChoices => {
            (0..config.choice_count).filter_map(|_| sample(hosts)).min_by_key(|host| active(*host))
        }
        SelectionMethod::FullScan => {
            let least = hosts.iter().map(|host| active(*host)).min()?;
            sample(&Vec::from_iter(hosts.iter().copied().filter(|host| active(*host) == least)))
        }
    }
}
