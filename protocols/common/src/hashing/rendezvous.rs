//! Rendezvous hashing: every server draws a lot for the key, and the best lot wins.
//!
//! Also called highest random weight (Thaler & Ravishankar, *Using Name-Based Mappings to Increase Hit
//! Rates*, IEEE/ACM Transactions on Networking 6(1), 1998). When a server leaves, only the keys that it had
//! won go to whoever was second; the order of the lots is the list of replicas. It needs no table, and a
//! look-up asks every server.
//!
//! With weights a server's lot is the time until the first event of a Poisson process whose rate is the
//! weight: -ln(u) / weight for a uniform u. The smallest comes from a server with the odds of its weight, so
//! shares follow weights exactly, and a weight that changes moves keys from or to that server alone.

use super::{Placement, Server};
use crate::digest;

/// Servers that draw lots.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rendezvous(Vec<Server>);

impl Rendezvous {
    /// Of these servers.
    #[must_use]
    pub fn new(servers: &[Server]) -> Rendezvous {
        Rendezvous(servers.to_vec())
    }
}

impl Placement for Rendezvous {
    fn find(&self, hash: u64, fits: &mut dyn FnMut(usize) -> bool) -> Option<usize> {
        let mut weights = self.0.iter().map(Server::present_weight).filter(|weight| *weight > 0);
        let first = weights.next();
        let are_equal = weights.all(|weight| Some(weight) == first);
        let lot = |(position, server): (usize, &Server)| {
            let weight = u128::from(server.present_weight());
            let draw = digest::of(&[hash, u64::from(server.id)]);
            // Scaled far enough that lots of servers of different weights can be compared. Among equals the
            // largest draw has the least logarithm, and nobody needs to know it.
            let time =
                if are_equal { 0 } else { (u128::from(minus_log2(draw)) << 32) / weight.max(1) };
            (weight > 0).then_some((time, !draw, position))
        };
        let mut lots: Vec<(u128, u64, usize)> = self.0.iter().enumerate().filter_map(lot).collect();
        lots.sort_unstable();
        lots.into_iter().map(|(_, _, position)| position).find(|server| fits(*server))
    }
}

/// -log2((draw + 1) / 2^64) in units of 2^-40.
///
/// Bit by bit: the square of a number between 1 and 2 has twice its logarithm.
fn minus_log2(draw: u64) -> u64 {
    const BITS: u32 = 40;
    let Some(number) = draw.checked_add(1) else { return 0 };
    let whole = 63 - number.leading_zeros();
    // Between 1 and 2, in units of 2^-63.
    let mut mantissa = number << number.leading_zeros();
    let mut log = u64::from(whole);
    for _ in 0..BITS {
        let square = (u128::from(mantissa) * u128::from(mantissa)) >> 63;
        let bit = square >> 64;
        log = log << 1 | u64::from(bit == 1);
        mantissa = u64::try_from(square >> bit).expect("below 2 again");
    }
    (64 << BITS) - log
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logarithms_are_right_to_ten_digits() {
        for exponent in 0..64 {
            assert_eq!(minus_log2((1_u64 << exponent) - 1), (64 - exponent) << 40, "{exponent}");
        }
        assert_eq!(minus_log2(u64::MAX), 0);
        for draw in [2, 12_345, 3 << 50, u64::MAX / 3, u64::MAX - (1 << 40)] {
            #[allow(clippy::cast_precision_loss)]
            let (float, ours) = (
                64.0 - libm::log2(draw as f64 + 1.0),
                minus_log2(draw) as f64 / (1_u64 << 40) as f64,
            );
            assert!((float - ours).abs() < 1e-10, "{draw}: {float} {ours}");
        }
    }
}
