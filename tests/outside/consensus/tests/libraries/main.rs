//! Tests the adapters, one published bug, and the findings in the newest releases.

// raft-rs does not build on Apple silicon; see `Cargo.toml`.
#![cfg(not(all(target_os = "macos", target_arch = "aarch64")))]

mod plain;
mod published;
mod scenarios;

// The adapter finds its library as `super::noraft`, so this copy of it runs the buggy release.
#[path = "../../src/noraft_adapter.rs"]
#[expect(unreachable_pub, reason = "the library exports the same file")]
mod buggy_adapter;
use noraft_buggy as noraft;
