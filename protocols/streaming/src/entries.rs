//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `dataflow` protocol.
pub static DATAFLOW: Entry = Entry::shared::<crate::dataflow::Dataflow>();
/// The `chandy-lamport` protocol.
pub static CHANDY_LAMPORT: Entry = Entry::shared::<crate::chandy_lamport::ChandyLamport>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[DATAFLOW, CHANDY_LAMPORT];
