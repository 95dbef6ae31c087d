//! This family's catalog entry. It is a static so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `pipeline` protocol.
pub static PIPELINE: Entry = Entry::shared::<crate::pipeline::Pipeline>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[PIPELINE];
