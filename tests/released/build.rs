//! Defines a variable that a frozen test reads at compile time. The test is never run.

fn main() {
    println!("cargo::rustc-env=CARGO_BIN_EXE_rehearsal-outside=unused");
    println!("cargo::rerun-if-changed=build.rs");
}
