//! Former names of methods, which released programs call.

use crate::lessons::clocks::Stamp;

impl Stamp {
    #[doc(hidden)]
    pub fn is_before(&self, other: &Stamp) -> bool {
        self.happened_before(other)
    }
}
