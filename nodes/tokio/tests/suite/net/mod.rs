//! Tests of the sockets.

#[cfg(target_os = "linux")]
mod conformance;
mod faults;
mod random_use;
