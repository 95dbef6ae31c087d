//! Tests of the public API.

mod fs;
mod net;
mod released;
mod runtime;
