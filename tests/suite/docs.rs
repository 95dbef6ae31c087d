//! The documentation matches the sources, covers every protocol and has no broken links.

use std::path::Path;

use rehearsal::protocols::catalog::CATALOG;

use crate::suite::markdown::{documents, fences};
use crate::suite::support::{files, root};

#[test]
fn code_blocks_match_their_source_files() {
    let mut count = 0;
    for (path, text) in documents() {
        for fence in fences(&text) {
            let name =
                fence.before.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
            let Some(name) = name else { continue };
            let source = std::fs::read_to_string(root().join(name))
                .unwrap_or_else(|error| panic!("{} names {name}: {error}", path.display()));
            let block = fence.lines.join("\n");
            assert!(
                source.contains(&block),
                "{}: this block is not in {name}:\n{block}",
                path.display()
            );
            count += 1;
        }
    }
    assert!(count >= 8, "the guide shows code, and {count} blocks were found");
}

/// The fragment that GitHub generates for a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|&c| c.is_alphanumeric() || c == '-' || c == '_').collect()
}

fn resolves(page: &Path, link: &str) -> bool {
    let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_owned() } else { page.with_file_name(file) };
    if fragment.is_empty() {
        return target.exists();
    }
    let text = std::fs::read_to_string(target).unwrap_or_default();
    text.lines().any(|line| line.starts_with('#') && anchor(line) == fragment)
}

/// The relative links and images whose file or heading does not exist.
fn broken_links<'a>(page: &Path, text: &'a str) -> Vec<&'a str> {
    let prose = text.split("\n```").step_by(2);
    let links = prose.flat_map(|part| part.split("](").skip(1));
    let links = links.filter_map(|rest| rest.split(')').next());
    links.filter(|link| !link.contains("://") && !resolves(page, link)).collect()
}

#[test]
fn relative_links_resolve() {
    for page in files(".").iter().filter(|path| path.extension().is_some_and(|e| e == "md")) {
        let text = std::fs::read_to_string(page).unwrap();
        let broken = broken_links(page, &text);
        assert!(broken.is_empty(), "{} has broken links: {broken:?}", page.display());
    }
}

#[test]
fn missing_files_and_headings_are_broken_links() {
    let text = "[a](CONTRIBUTING.md#test-tiers) [b](https://example.com) ![c](missing.png)\n\
                ```\n[d](code)\n```\n[e](#licence) [f](#missing)";
    assert_eq!(broken_links(&root().join("README.md"), text), ["missing.png", "#missing"]);
}

#[test]
fn every_protocol_has_a_system_page() {
    let pages: String =
        files("docs/systems").iter().map(|page| std::fs::read_to_string(page).unwrap()).collect();
    for entry in CATALOG {
        assert!(pages.contains(&format!("`{}`", entry.name)), "{} has no page", entry.name);
    }
}

#[test]
fn the_script_reference_lists_every_command() {
    let page = std::fs::read_to_string(root().join("docs/reference/scripts.md")).unwrap();
    for (name, arguments, _) in rehearsal::sim::script::COMMANDS {
        let usage = format!("{name} {arguments}").trim_end().replace('|', "\\|");
        assert!(page.contains(&format!("| `{usage}` |")), "`{usage}` is missing");
    }
}

/// These pages are generated tables for look-up, which nobody reads from start to end.
const GENERATED: [&str; 4] = ["scenario", "faults.md", "planted-bugs.md", "checks.md"];

#[test]
fn the_manual_stays_short() {
    let mut total = 0;
    for (path, text) in documents() {
        let words = text.split_whitespace().count();
        let is_generated =
            GENERATED.iter().any(|name| path.starts_with(root().join("docs/reference").join(name)));
        assert!(is_generated || words <= 2_000, "{} has {words} words", path.display());
        total += if path.starts_with(root().join("docs")) { words } else { 0 };
    }
    assert!(total <= 120_000, "docs/ has {total} words");
}

#[test]
fn the_index_links_to_every_page() {
    let index = std::fs::read_to_string(root().join("docs/README.md")).unwrap();
    for (path, _) in documents() {
        let Ok(page) = path.strip_prefix(root().join("docs")) else { continue };
        let page = page.to_string_lossy().replace('\\', "/");
        let has_own_index = ["README.md", "decisions/", "reference/scenario/"]
            .iter()
            .any(|it| page.starts_with(it));
        assert!(has_own_index || index.contains(&format!("]({page})")), "the index omits {page}");
    }
}
