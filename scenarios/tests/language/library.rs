//! Tests that the build script bundles every topic folder.

use std::fs;

use rehearsal_scenarios::library::ALL;

#[test]
fn every_topic_folder_is_bundled() {
    let others = [
        "src",
        "tests",
        "target",
        "course",
        "exercises",
        "gallery",
        "glomers",
        "maelstrom",
        "validation",
    ];
    let mut folders: Vec<String> = fs::read_dir(env!("CARGO_MANIFEST_DIR"))
        .unwrap()
        .map(Result::unwrap)
        .filter(|entry| entry.path().is_dir())
        .map(|entry| entry.file_name().into_string().unwrap())
        .filter(|name| !name.starts_with('.') && !others.contains(&name.as_str()))
        .collect();
    folders.sort();
    let mut topics: Vec<&str> = ALL.iter().filter_map(|file| file.name.split('/').next()).collect();
    topics.dedup();
    assert_eq!(topics, folders);
}
