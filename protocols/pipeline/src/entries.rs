//! This family's catalog entry. It is a static so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `pipeline` protocol.
pub static PIPELINE: Entry = Entry::shared::<crate::pipeline::Pipeline>();
