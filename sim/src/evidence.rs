//! How much a check examined.

use std::borrow::Cow;
use std::fmt;

/// The number of items that a check examined, which shows whether a pass is meaningful.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Evidence {
    /// The number of items. Zero means that the check was not exercised.
    #[serde(rename = "examined")]
    pub count: u64,
    /// A plural noun for the items, such as `committed entries`.
    pub unit: Cow<'static, str>,
}

impl Evidence {
    /// Creates evidence of `count` items. `unit` is a plural noun.
    pub const fn new(count: u64, unit: &'static str) -> Evidence {
        Evidence { count, unit: Cow::Borrowed(unit) }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let endings = [("ies", "y"), ("ches", "ch"), ("s", "")].into_iter();
        let singular = endings
            .filter(|_| self.count == 1)
            .find_map(|(plural, ending)| Some((self.unit.strip_suffix(plural)?, ending)));
        let (stem, ending) = singular.unwrap_or((&self.unit, ""));
        let mut count = self.count.to_string();
        if count.len() > 4 {
            (1..count.len() - 2).rev().step_by(3).for_each(|index| count.insert(index, ' '));
        }
        write!(f, "{count} {stem}{ending}")
    }
}
