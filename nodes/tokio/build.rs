//! Stops the build with one clear error if tokio's unstable API is not enabled.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("CARGO_CFG_TOKIO_UNSTABLE").is_none() {
        for line in [
            "rehearsal-tokio needs `--cfg tokio_unstable`. Add this to .cargo/config.toml in your workspace:",
            "    [build]",
            "    rustflags = [\"--cfg\", \"tokio_unstable\"]",
            "If you set RUSTFLAGS or `target.*.rustflags`, add the flag there: they replace `build.rustflags`.",
        ] {
            println!("cargo::error={line}");
        }
    }
}
