//! The types that rehearsal's engine and checkers share: time, digests, histories, services and
//! their sequential models. `rehearsal-sim` re-exports them.

pub mod adt_operation;
pub mod digest;
#[doc(hidden)]
pub mod hash;
pub mod history;
pub mod kv;
pub mod model;
#[doc(hidden)]
pub mod quantity;
pub mod service;
#[doc(hidden)]
pub mod sort;
#[doc(hidden)]
pub mod sorted;
pub mod time;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::adt_operation as act;
