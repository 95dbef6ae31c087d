//! Points users of a debug build to the optimised one before long work.

use std::sync::Once;

use super::console;
use super::print::{CYAN, PLAIN};

/// Whether [`note`] prints anything.
pub(super) fn has_note() -> bool {
    cfg!(debug_assertions) && std::env::var_os("REHEARSAL_NO_BUILD_NOTE").is_none()
}

/// Prints the note, at most once per process.
pub(super) fn note() {
    static PRINTED: Once = Once::new();
    if has_note() {
        PRINTED.call_once(|| {
            console::err(&format!(
                "{CYAN}note{PLAIN}: this is a debug build; `cargo run --release` or \
                 `cargo install --locked --path .` is many times faster\n"
            ));
        });
    }
}
