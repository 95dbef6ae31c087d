//! Code written for released versions. A compile error here means a breaking change.

#![allow(warnings, clippy::all, reason = "generated and frozen code")]

#[cfg(not(test))]
#[path = "../2772f09/api.rs"]
#[rustfmt::skip]
mod api_2772f09;

#[cfg(not(test))]
#[path = "../634c5499/api.rs"]
#[rustfmt::skip]
mod api_634c5499;

#[cfg(not(test))]
#[path = "../ffaa1096/api.rs"]
#[rustfmt::skip]
mod api_ffaa1096;

/// The binaries and tests of the frozen crates. As Cargo targets, their names would collide with
/// those of the current copies.
#[cfg(test)]
#[path = "../2772f09"]
#[rustfmt::skip]
mod frozen_2772f09 {
    #[path = "counter/src/main.rs"] mod counter_main;
    #[path = "counter/tests/bad_days.rs"] mod counter_tests;
    #[path = "outside/src/main.rs"] mod outside_main;
    #[path = "outside/tests/program.rs"] mod outside_program;
    #[path = "outside/tests/properties.rs"] mod outside_properties;
    #[path = "outside/consensus/src/main.rs"] mod consensus_main;
    #[path = "outside/consensus/tests/days.rs"] mod consensus_tests;
}

#[cfg(test)]
#[path = "../634c5499"]
#[rustfmt::skip]
mod frozen_634c5499 {
    #[path = "register/tests/exhaustive.rs"] mod register_exhaustive;
    #[path = "register/tests/register.rs"] mod register_tests;
    #[path = "two-phase-commit/tests/atomicity.rs"] mod two_phase_commit_atomicity;
    #[path = "two-phase-commit/tests/exhaustive.rs"] mod two_phase_commit_exhaustive;
}
