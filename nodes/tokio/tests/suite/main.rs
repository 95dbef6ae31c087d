//! Tests of the public API.

mod fs;
