//! The top-level modules of a crate follow the order that a comment in its `lib.rs` states.

use std::collections::BTreeSet;
use std::fs;

use crate::suite::support::{files, root};

const CRATES: [&str; 5] = ["sim", "scenarios", "reports", "experiments", "nodes"];

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// The modules in their stated order, and the permitted uses of later ones.
fn stated(lib: &str) -> (Vec<&str>, BTreeSet<(&str, &str)>) {
    let comment = lib.lines().skip_while(|line| !line.starts_with("// A module may use only"));
    let (mut order, mut exceptions) = (Vec::new(), BTreeSet::new());
    for line in comment.map_while(|line| line.strip_prefix("//")) {
        let (label, list) = line.split_once(':').unwrap_or(("", line));
        exceptions.extend(label.trim().split_once(" -> "));
        if line.starts_with(" - ") || line.starts_with("   ") {
            order.extend(words(list));
        }
    }
    (order, exceptions)
}

/// The first segment of each path after `prefix`, outside comments and unit tests.
fn used_names(source: &str, prefix: &str) -> Vec<String> {
    let source = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    // A macro's `$crate` is resolved where the macro is used.
    let code = Vec::from_iter(code).join("\n").replace("$crate", "");
    let mut names = Vec::new();
    for path in code.split(prefix).skip(1) {
        let mut depth = 0;
        for part in path.split_inclusive(['{', ',', '}']) {
            if depth <= 1 {
                names.extend(words(part).next().map(str::to_owned));
            }
            let opens = part.ends_with('{') && (depth > 0 || part == "{");
            depth += i32::from(opens) - i32::from(part.ends_with('}'));
            if depth <= 0 {
                break;
            }
        }
    }
    names
}

/// Each pair of a module and a later one that it uses. A source comes with its path below `src`.
fn forward_uses<'a>(lib: &'a str, sources: &[(String, String)]) -> BTreeSet<(&'a str, &'a str)> {
    let (order, _) = stated(lib);
    let position = |name: &str| order.iter().position(|module| *module == name);
    let reexporter = |name: &str| {
        let mut paths = lib.split("\npub use ").filter_map(|rest| rest.split(';').next()).skip(1);
        position(words(paths.find(|path| words(path).any(|word| word == name))?).next()?)
    };
    let mut pairs = BTreeSet::new();
    for (path, source) in sources {
        let module = words(path).next().unwrap_or_default();
        let own = position(module).unwrap_or_else(|| panic!("the order omits `{module}`"));
        let mut names = used_names(source, "crate::");
        if path.trim_end_matches("/mod.rs").trim_end_matches(".rs") == module {
            names.extend(used_names(source, "super::"));
        }
        let used = names.iter().filter_map(|name| position(name).or_else(|| reexporter(name)));
        pairs.extend(used.filter(|used| *used > own).map(|used| (order[own], order[used])));
    }
    pairs
}

#[test]
fn modules_use_only_earlier_ones() {
    for name in CRATES {
        let folder = root().join(name).join("src");
        let lib = fs::read_to_string(folder.join("lib.rs")).unwrap();
        let sources = files(&format!("{name}/src")).into_iter().filter_map(|file| {
            let path = file.strip_prefix(&folder).ok()?.to_str()?.replace('\\', "/");
            let is_module = path.ends_with(".rs") && path != "lib.rs" && !path.contains("tests");
            is_module.then(|| (path, fs::read_to_string(&file).unwrap()))
        });
        assert_eq!(forward_uses(&lib, &Vec::from_iter(sources)), stated(&lib).1, "{name}");
    }
}

#[test]
fn every_form_of_import_counts() {
    let lib = "// A module may use only those before it.\n// - All: low,\n//   high\n\npub use high::Item;";
    for (source, is_forward) in [
        ("use crate::high::Item;", true),
        ("use crate::{low::{a, b}, high};", true),
        ("use crate::Item;", true),
        ("use super::high;", true),
        ("fn f() { crate::high::f() }", true),
        ("use crate::{low::{a, high}};", false),
        ("use crate::low::{a, high};", false),
        ("/// See [`crate::high`].", false),
    ] {
        let found = forward_uses(lib, &[("low.rs".to_owned(), source.to_owned())]);
        assert_eq!(found.contains(&("low", "high")), is_forward, "{source}");
    }
}
