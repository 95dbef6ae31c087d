//! This family's catalog entries. They are statics so that the engine is compiled here only.

use rehearsal_sim::catalog::Entry;

/// The `key-placement` protocol.
pub static KEY_PLACEMENT: Entry = Entry::shared::<crate::key_placement::KeyPlacement>();
/// The `load-balancing` protocol.
pub static LOAD_BALANCING: Entry = Entry::of::<crate::load_balancing::LoadBalancing>();
/// The `services` protocol.
pub static SERVICES: Entry = Entry::of::<crate::services::Services>();

/// Every entry above. The catalog and this family's tests read it.
#[doc(hidden)]
pub static ALL: &[Entry] = &[KEY_PLACEMENT, LOAD_BALANCING, SERVICES];
