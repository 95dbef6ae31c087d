//! Tests of `rehearsal-experiments` that need bundled protocols, which that crate cannot depend on.

mod arrivals;
mod determinism;
mod property;
