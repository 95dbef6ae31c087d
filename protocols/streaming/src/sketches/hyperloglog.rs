//! How many different items there were.
//!
//! Of n random numbers the smallest has about log2(n) zeros in front. One such observation is worth little, so
//! the first bits of a hash choose among m registers, and each keeps the most zeros that it has seen (Flajolet,
//! Fusy, Gandouet & Meunier 2007, *`HyperLogLog`*, figure 3). Their estimate is off for few items, and needs
//! corrections; this one does not (Ertl 2017, *New cardinality estimation algorithms for `HyperLogLog`
//! sketches*, arXiv:1702.01284, section 2.3, algorithm 6).

use super::hashes;

/// A sketch of how many different items there were.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HyperLogLog {
    precision: u32,
    seed: u32,
    /// The most zeros before a one that each has seen, plus one; 0 where it has seen nothing.
    registers: Vec<u8>,
}

impl HyperLogLog {
    /// With 2^precision registers of one byte. The standard deviation of its estimates is
    /// 1.04 / sqrt(registers): 3.25 % with a precision of 10, 0.81 % with 14.
    ///
    /// # Panics
    /// The precision is not from 4 to 18.
    #[must_use]
    pub fn new(precision: u32, seed: u32) -> HyperLogLog {
        assert!((4..=18).contains(&precision), "a precision of {precision} is not from 4 to 18");
        HyperLogLog { precision, seed, registers: vec![0; 1 << precision] }
    }

    /// Takes an item; the same item again changes nothing.
    pub fn add(&mut self, item: &[u8]) {
        let [hash, _] = hashes(item, self.seed);
        let register = usize::try_from(hash >> (64 - self.precision)).expect("at most 18 bits");
        // A one behind the last bit ends the count of zeros.
        let rest = hash << self.precision | 1 << (self.precision - 1);
        let rank = u8::try_from(rest.leading_zeros() + 1).expect("at most 61");
        self.registers[register] = self.registers[register].max(rank);
    }

    /// Takes everything that another sketch has seen.
    ///
    /// # Panics
    /// The other one has another precision or seed.
    pub fn merge(&mut self, other: &HyperLogLog) {
        let ours = (self.precision, self.seed);
        assert!(ours == (other.precision, other.seed), "sketches of two kinds do not add up");
        for (ours, theirs) in self.registers.iter_mut().zip(&other.registers) {
            *ours = (*ours).max(*theirs);
        }
    }

    /// About how many different items there were.
    #[must_use]
    pub fn estimate(&self) -> f64 {
        let registers = self.registers.len() as f64;
        let most = (64 - self.precision) as usize;
        let mut seen = vec![0_u32; most + 2];
        self.registers.iter().for_each(|rank| seen[usize::from(*rank)] += 1);
        let full = f64::from(seen[most + 1]) / registers;
        let mut sum = registers * tau(1.0 - full);
        for count in seen[1..=most].iter().rev() {
            sum = 0.5 * (sum + f64::from(*count));
        }
        sum += registers * sigma(f64::from(seen[0]) / registers);
        registers * registers / (2.0 * std::f64::consts::LN_2 * sum)
    }
}

/// What registers stand for that have seen nothing: x + sum of x^(2^k) 2^(k-1).
fn sigma(mut x: f64) -> f64 {
    if x >= 1.0 {
        return f64::INFINITY;
    }
    let (mut sum, mut weight) = (x, 1.0);
    loop {
        x *= x;
        let before = sum;
        sum += x * weight;
        weight += weight;
        if sum <= before {
            return sum;
        }
    }
}

/// What registers stand for that are full: (1 - x - sum of (1 - x^(2^-k))^2 2^-k) / 3.
fn tau(mut x: f64) -> f64 {
    if x <= 0.0 || x >= 1.0 {
        return 0.0;
    }
    let (mut sum, mut weight) = (1.0 - x, 1.0);
    loop {
        x = x.sqrt();
        let before = sum;
        weight *= 0.5;
        sum -= (1.0 - x) * (1.0 - x) * weight;
        if sum >= before {
            return sum / 3.0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(items: std::ops::Range<u64>) -> HyperLogLog {
        let mut sketch = HyperLogLog::new(12, 7);
        items.for_each(|item| sketch.add(&item.to_le_bytes()));
        sketch
    }

    #[test]
    fn few_and_many_are_estimated_alike() {
        assert!(of(0..0).estimate().abs() < 1e-9);
        for count in [1, 10, 1_000, 10_000, 300_000] {
            let estimate = of(0..count).estimate();
            let off = (estimate / count as f64 - 1.0).abs();
            assert!(off < 0.07, "{count} are {estimate}: four standard deviations are 6.5 %");
        }
    }

    #[test]
    fn halves_that_overlap_give_the_whole() {
        let mut half = of(0..6_000);
        half.merge(&of(4_000..10_000));
        assert_eq!(half, of(0..10_000));
    }
}
