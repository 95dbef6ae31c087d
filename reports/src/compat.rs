//! Former names of methods, which released programs call.

use crate::comparison::Verdict;
use crate::gallery::DemoOutcome;

impl Verdict {
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        self.label()
    }
}

impl DemoOutcome {
    #[doc(hidden)]
    pub fn is_right(&self) -> bool {
        self.is_expected()
    }
}
