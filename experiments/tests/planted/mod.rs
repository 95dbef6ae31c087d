//! A planted bug counts as found only if it causes a violation, at every entry point.

mod fixed;
#[cfg(feature = "prop")]
mod generated;
mod latch;
mod searches;
mod shrinking;
