//! Tests the monitors and the set, counter, queue, session and sequential consistency checkers on
//! examples and against exhaustive search.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "tests may be asked for more cases by the environment"
)]

mod examples;
mod generate;
mod jepsen;
mod oracle;
mod random;
mod sequential;
mod sessions;
