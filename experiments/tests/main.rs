//! Tests of the public API, with protocols of their own.

mod authoring;
mod exhaustive;
mod planted;
