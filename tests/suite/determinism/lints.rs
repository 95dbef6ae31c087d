//! Checks that Clippy enforces every ban in `sim/clippy.toml`.
//!
//! A generated crate uses each banned item. Clippy must report all of them with the configuration,
//! and none without it. The two runs of `cargo clippy` take about 2 s together.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::suite::support::root;

/// Returns the banned paths, except those in crates that may not be dependencies (`allow-invalid`).
fn bans(text: &str) -> BTreeSet<String> {
    let entries = text.lines().filter(|line| !line.contains("allow-invalid"));
    let paths = entries.filter_map(|line| line.trim().strip_prefix("{ path = \""));
    paths.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned())).collect()
}

/// Returns a Rust statement that uses the banned item at `path`.
fn usage(path: &str) -> String {
    let last = path.rsplit("::").next().unwrap_or_default();
    let is_float = path.starts_with("f64::") || path.starts_with("f32::");
    match path {
        "std::thread_local" => "std::thread_local! { static LOCAL: u8 = const { 1 }; }".to_owned(),
        "std::thread::sleep" => format!("{path}(std::time::Duration::ZERO);"),
        "std::thread::spawn" => format!("drop({path}(|| ()));"),
        "std::thread::scope" => format!("{path}(|_| ());"),
        "std::env::var" | "std::env::var_os" => format!("let _ = {path}(\"A\");"),
        "std::rc::Rc::as_ptr" => format!("let _ = {path}(&std::rc::Rc::new(1u8));"),
        "std::sync::Arc::as_ptr" => format!("let _ = {path}(&std::sync::Arc::new(1u8));"),
        "std::ptr::from_ref" => format!("let _ = {path}(&1u8);"),
        "slice::sort_unstable_by" => format!("[2u8, 1].{last}(u8::cmp);"),
        "slice::sort_unstable_by_key" => format!("[2u8, 1].{last}(|one| *one);"),
        "slice::select_nth_unstable_by" => format!("[2u8, 1].{last}(0, u8::cmp);"),
        "slice::select_nth_unstable_by_key" => format!("[2u8, 1].{last}(0, |one| *one);"),
        _ if is_float => {
            let kind = &path[..3];
            let more = match last {
                "log" | "powf" | "hypot" | "atan2" => "2.5",
                "powi" => "3",
                _ => "",
            };
            format!("let _ = std::hint::black_box(0.5_{kind}).{last}({more});")
        }
        _ if last.starts_with(|letter: char| letter.is_ascii_uppercase()) => {
            let parameters = match last {
                "HashMap" => "<u8, u8>",
                "HashSet" | "LazyLock" | "LocalKey" | "Mutex" | "OnceLock" | "RwLock" => "<u8>",
                _ => "",
            };
            format!("let _: Option<{path}{parameters}> = None;")
        }
        _ => format!("let _ = {path}();"),
    }
}

/// Runs Clippy with `settings` on a crate that uses each path in `uses`. Returns the paths that it
/// reports as disallowed.
fn reported(settings: &str, uses: &BTreeSet<String>) -> BTreeSet<String> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let at = |name: &str| folder.path().join(name);
    let manifest = "[package]\nname = \"leaky\"\nversion = \"0.0.0\"\nedition = \"2024\"\n[workspace]\n\
                    [lib]\npath = \"lib.rs\"\n";
    fs::write(at("Cargo.toml"), manifest).expect("the folder is writable");
    fs::write(at("clippy.toml"), settings).expect("the folder is writable");
    let mut code = String::from("#![allow(clippy::all)]\n#![warn(clippy::disallowed_types)]\n");
    code += "#![warn(clippy::disallowed_methods, clippy::disallowed_macros)]\npub fn all() {\n";
    for path in uses {
        writeln!(code, "    {{ {} }}", usage(path)).expect("writing to a string cannot fail");
    }
    fs::write(at("lib.rs"), code + "}\n").expect("the folder is writable");
    let output = clippy(folder.path());
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "clippy failed:\n{stderr}");
    let messages = String::from_utf8(output.stdout).expect("JSON is text");
    let texts = messages.lines().filter_map(|line| {
        let message: Value = serde_json::from_str(line).expect("one JSON message per line");
        message["message"]["message"].as_str().map(str::to_owned)
    });
    let named = |text: String| {
        let rest = text.strip_prefix("use of a disallowed ")?;
        rest.split('`').nth(1).map(str::to_owned)
    };
    texts.filter_map(named).collect()
}

fn clippy(folder: &Path) -> std::process::Output {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()));
    command.args(["clippy", "--quiet", "--offline", "--message-format", "json"]);
    for variable in ["RUSTFLAGS", "CLIPPY_CONF_DIR", "CLIPPY_ARGS", "RUSTC_WRAPPER"] {
        command.env_remove(variable);
    }
    command.env("CARGO_TARGET_DIR", folder.join("target"));
    command.current_dir(folder).output().expect("cargo starts")
}

#[test]
#[ignore = "full tier"]
fn clippy_reports_every_banned_item() {
    let file = root().join("sim/clippy.toml");
    let settings = fs::read_to_string(file).expect("sim/clippy.toml is readable");
    let bans = bans(&settings);
    assert!(bans.len() >= 90, "{} bans were found", bans.len());
    let found = reported(&settings, &bans);
    let unreported: Vec<&String> = bans.difference(&found).collect();
    assert_eq!(unreported, [""; 0], "clippy did not report these banned items");
    // As a control, Clippy reports nothing once the bans are removed from the configuration.
    let limit = |line: &&str| line.starts_with("too-many-lines-threshold");
    let without: String = settings.lines().filter(limit).collect();
    assert_eq!(reported(&without, &bans), BTreeSet::new(), "reported although nothing is banned");
}

/// Each API through which `examples/leaks/leaky.rs` leaks nondeterminism must be banned in
/// simulated code.
#[test]
fn the_apis_of_the_planted_leaks_are_banned() {
    let settings = fs::read_to_string(root().join("sim/clippy.toml")).expect("a file");
    let bans = bans(&settings);
    let leaks = [
        ("HashMap", "std::collections::HashMap"),
        ("Instant::now", "std::time::Instant::now"),
        ("SystemTime::now", "std::time::SystemTime::now"),
        ("std::ptr::from_ref", "std::ptr::from_ref"),
        ("std::thread::current", "std::thread::current"),
        ("AtomicU64", "std::sync::atomic::AtomicU64"),
        ("OnceLock", "std::sync::OnceLock"),
        ("std::env::var", "std::env::var"),
    ];
    let source = fs::read_to_string(root().join("examples/leaks/leaky.rs")).expect("a file");
    for (used, banned) in leaks {
        assert!(source.contains(used), "the planted leaks use {used}");
        assert!(bans.contains(banned), "{banned} is not banned");
    }
}

#[test]
fn the_engine_and_the_protocols_have_the_same_bans() {
    let read = |name: &str| fs::read_to_string(root().join(name)).expect("the file is readable");
    assert_eq!(read("sim/clippy.toml"), read("protocols/clippy.toml"));
}
