//! Former names of methods, which released programs call.

use rehearsal_protocols_common::state_machine::Machine;

use crate::raft::log::Log;

impl<M: Machine> Log<M> {
    #[doc(hidden)]
    pub fn behind(index: u64, term: u64) -> Log<M> {
        Log::after_snapshot(index, term)
    }
}
