//! Embeds the bundled scenarios, which are the files in the topic folders next to this script, and
//! the checks of `rehearsal validate`, which are in `validation/<topic>/`.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Folders that are not scenario topics, in addition to [`PROGRAMS`], [`CHALLENGES`] and
/// [`CHECKS`].
const OTHERS: &[&str] = &["exercises", "gallery", "results", "src", "target", "tests"];
/// The folder of the scenarios that need an external program.
const PROGRAMS: &str = "maelstrom";
/// The folder of the Gossip Glomers challenges, which also need an external program.
const CHALLENGES: &str = "glomers";
/// The folder of the course's scenarios, whose narration fits one seed.
const COURSE: &str = "course";
/// The folder of the validation checks, which has one subfolder per topic.
const CHECKS: &str = "validation";

fn main() -> io::Result<()> {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo sets this variable"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets this variable"));
    let (mut all, mut bases, mut data) = (String::new(), String::new(), String::new());
    let (mut programs, mut challenges, mut course) = (String::new(), String::new(), String::new());
    for topic in
        topics(&root)?.iter().filter(|name| *name != CHECKS && !OTHERS.contains(&name.as_str()))
    {
        for (stem, bundled) in files(&root, topic)? {
            let list = match stem.as_str() {
                stem if stem.ends_with(".csv") => &mut data,
                stem if stem.starts_with('_') => &mut bases,
                _ if topic == PROGRAMS => &mut programs,
                _ if topic == CHALLENGES => &mut challenges,
                _ if topic == COURSE => &mut course,
                _ => &mut all,
            };
            list.push_str(&bundled);
        }
    }
    let (mut checks, mut checked, mut recordings) = (String::new(), String::new(), String::new());
    for topic in topics(&root.join(CHECKS))? {
        for (stem, bundled) in files(&root, &format!("{CHECKS}/{topic}"))? {
            let list = match stem.as_str() {
                stem if stem.ends_with(".csv") => &mut data,
                stem if stem.ends_with(".json") => &mut recordings,
                stem if stem.ends_with(".expect") => &mut checks,
                _ => &mut checked,
            };
            list.push_str(&bundled);
        }
    }
    let code = format!(
        "/// The bundled scenarios, sorted by name.\n\
         pub const ALL: &[Bundled] = &[\n{all}];\n\
         /// The scenarios that need an external program, which [`ALL`] omits.\n\
         pub const PROGRAMS: &[Bundled] = &[\n{programs}];\n\
         /// The Gossip Glomers challenges, which also need an external program.\n\
         pub const CHALLENGES: &[Bundled] = &[\n{challenges}];\n\
         /// The narrated scenarios of the course, which [`ALL`] omits. Not a stable API.\n\
         #[doc(hidden)]\n\
         pub const COURSE: &[Bundled] = &[\n{course}];\n\
         /// The base files for `extends`. Their names start with an underscore.\n\
         pub(crate) const BASES: &[Bundled] = &[\n{bases}];\n\
         /// The check files of `rehearsal validate`, sorted by name.\n\
         pub const CHECKS: &[Bundled] = &[\n{checks}];\n\
         /// The scenarios that [`CHECKS`] run, and their base files.\n\
         pub const CHECK_SCENARIOS: &[Bundled] = &[\n{checked}];\n\
         /// The recordings of real clusters. Not a stable API.\n\
         #[doc(hidden)]\n\
         pub const RECORDINGS: &[Bundled] = &[\n{recordings}];\n\
         /// The CSV files that bundled scenarios read.\n\
         pub(crate) const DATA: &[Bundled] = &[\n{data}];\n"
    );
    fs::write(out.join("library.rs"), code)
}

/// Lists the subfolders of `root`, except hidden ones.
fn topics(root: &Path) -> io::Result<Vec<String>> {
    // Cargo watches the folder recursively, which covers new topics and new files.
    println!("cargo::rerun-if-changed={}", root.display());
    let is_topic = |name: &String| root.join(name).is_dir() && !name.starts_with('.');
    Ok(names(root)?.into_iter().filter(is_topic).collect())
}

/// Returns the name of each file in a topic folder, with the Rust source of its `Bundled` entry.
fn files(root: &Path, topic: &str) -> io::Result<Vec<(String, String)>> {
    let folder = root.join(topic);
    let mut files = Vec::new();
    for file in names(&folder)? {
        // Data files keep their extension, because scenarios refer to them by full name.
        let data = (file.ends_with(".csv") || file.ends_with(".json")).then_some(file.as_str());
        let Some(stem) = file.strip_suffix(".toml").or(data) else { continue };
        let (name, path) = (format!("{topic}/{stem}"), folder.join(&file));
        let mut bundled = String::new();
        writeln!(bundled, "    Bundled {{ name: {name:?}, text: include_str!({path:?}) }},")
            .expect("writing to a string cannot fail");
        files.push((stem.to_owned(), bundled));
    }
    Ok(files)
}

/// Lists a folder in sorted order, so that the generated code does not depend on the file system.
fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        if let Ok(name) = entry?.file_name().into_string() {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}
