//! Tests of the public API.

mod fs;
mod net;
mod runtime;
