//! Tests of the protocol, with and without its planted bugs.

mod bugs;
mod correct;
