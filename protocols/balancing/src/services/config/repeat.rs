//! The number of times that a request makes a call.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) const MAX_REPEAT: u32 = 100_000;

/// A count, or a table of counts and their relative weights.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected a count, or counts with weights such as { 1 = 70, 5 = 30 }"
)]
enum RepeatCount {
    /// Always this count.
    Fixed(#[schemars(range(max = MAX_REPEAT))] u32),
    /// A random count: `{ 1 = 70, 5 = 30 }` is 1 for 70 % of the requests, and 5 for the rest.
    Weighted(BTreeMap<String, f64>),
}

/// A validated [`RepeatCount`].
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "RepeatCount", into = "RepeatCount")]
#[schemars(with = "RepeatCount")]
pub(crate) struct Repeat {
    /// Counts and their positive weights, in ascending order of count. Never empty.
    weights: Vec<(u32, f64)>,
}

impl TryFrom<RepeatCount> for Repeat {
    type Error = String;

    fn try_from(written: RepeatCount) -> Result<Repeat, String> {
        let table = match written {
            RepeatCount::Fixed(count) => BTreeMap::from([(count.to_string(), 1.0)]),
            RepeatCount::Weighted(table) => table,
        };
        let mut weights = Vec::new();
        for (text, weight) in table {
            let Some(count) = text.parse().ok().filter(|count| *count <= MAX_REPEAT) else {
                return Err(format!("`{text}` is not a count from 0 to {MAX_REPEAT}"));
            };
            if !(weight > 0.0 && weight <= 1e18) {
                return Err(format!(
                    "the weight of the count {count} must be above 0 and at most 1e18"
                ));
            }
            weights.insert(weights.partition_point(|(other, _)| *other < count), (count, weight));
        }
        if weights.iter().all(|(count, _)| *count == 0) {
            return Err("`repeat` needs a count above 0".to_owned());
        }
        Ok(Repeat { weights })
    }
}

impl From<Repeat> for RepeatCount {
    fn from(repeat: Repeat) -> RepeatCount {
        if let Some(count) = repeat.fixed() {
            return RepeatCount::Fixed(count);
        }
        let mut table = BTreeMap::new();
        for (count, weight) in repeat.weights {
            *table.entry(count.to_string()).or_default() += weight;
        }
        RepeatCount::Weighted(table)
    }
}

impl Repeat {
    fn total_weight(&self) -> f64 {
        self.weights.iter().map(|(_, weight)| weight).sum()
    }

    pub(crate) fn fixed(&self) -> Option<u32> {
        (self.weights.len() == 1).then(|| self.max())
    }

    pub(super) fn max(&self) -> u32 {
        self.weights.last().map_or(0, |(count, _)| *count)
    }

    pub(super) fn mean(&self) -> f64 {
        let sum: f64 = self.weights.iter().map(|(count, weight)| f64::from(*count) * weight).sum();
        sum / self.total_weight()
    }

    /// The count at a point in `0.0..1.0` of the distribution.
    pub(crate) fn quantile(&self, point: f64) -> u32 {
        let mut rest = point * self.total_weight();
        let found = self.weights.iter().find(|(_, weight)| {
            rest -= weight;
            rest < 0.0
        });
        found.map_or(self.max(), |(count, _)| *count)
    }
}
