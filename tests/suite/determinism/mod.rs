//! A scenario and a seed determine a run. `README.md` lists the rules and their tests.

mod arrivals;
mod cited_tests;
mod leaks;
mod lints;
mod processes;
pub(crate) mod reruns;
