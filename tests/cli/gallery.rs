//! Checks that `gallery` writes a self-contained folder of pages and preserves existing files.

use std::collections::BTreeSet;

use crate::cli::support::{CommandOutput, TestDir};

/// Two demos that run in milliseconds. The titles contain HTML, to test escaping.
const SMALL: &str = "\
title = \"Ping <b>and</b> pong\"
about = \"Two demos.\"
[[topic]]
name = \"Ping\"
about = \"One asks, one answers.\"
[[topic]]
name = \"Nothing\"
about = \"A topic without a demo is left out.\"
[[demo]]
id = \"A1\"
title = \"<script>alert(1)</script>\"
topic = \"Ping\"
teaches = \"That & this.\"
published = \"Everybody is answered.\"
[[demo.run]]
says = \"A quiet day\"
scenario = \"ping.toml\"
numbers = [[\"p50_ns\", \"half of the answers take\"]]
[[demo.run]]
says = \"An answer that was kept for too long\"
scenario = \"ping.toml\"
set = [\"network.loss=0.2\"]
bug = [\"stale-answer\"]
breaks = \"answers_match\"
[[demo]]
id = \"A2\"
title = \"Slower and slower\"
topic = \"Ping\"
teaches = \"Latency adds up.\"
published = \"A round trip is two ways.\"
here = \"So it is.\"
bars = [\"p99_ns\", \"One in a hundred takes\"]
[[demo.run]]
says = \"Three latencies\"
scenario = \"slow.toml\"
";

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("small.toml", SMALL);
    let matrix = "[matrix]\n\"network.latency\" = [\"1ms\", \"5ms\", \"20ms\"]\n";
    dir.write("slow.toml", format!("{}\n{matrix}", dir.read("ping.toml")));
    dir
}

fn small(dir: &TestDir, args: &[&str]) -> CommandOutput {
    dir.run(&[&["gallery", "--from", "small.toml", "--out", "pages"], args].concat())
}

/// Returns the targets of a page's links.
fn links(page: &str) -> BTreeSet<&str> {
    page.split(" href=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect()
}

#[test]
#[ignore = "full tier"]
fn the_gallery_is_a_self_contained_folder() {
    let dir = setup();
    let output = small(&dir, &[]).exits(0);
    assert_eq!(output.err, "");
    let ended = "2 demos, 3 pages: all outcomes as expected\n";
    assert_eq!(output.out, format!("{ended}gallery       pages/index.html\n"));
    assert_eq!(dir.tree("pages"), ["a1.2.html", "a1.html", "a2.html", "index.html"]);

    let index = dir.read("pages/index.html");
    for link in links(&index) {
        let leads = match link.strip_prefix('#') {
            Some(id) => index.contains(&format!(" id=\"{id}\"")),
            None => link == "data:," || dir.path(&format!("pages/{link}")).is_file(),
        };
        assert!(leads, "{link} is a broken link");
    }
    assert!(!index.contains("<script") && !index.contains("<b>and"), "titles must be escaped");
    assert!(index.contains("&lt;script&gt;alert(1)&lt;/script&gt;"));
    assert!(!index.contains("A topic without a demo"));
    assert!(
        !index.contains("http://")
            || !index.replace("http://www.w3.org/2000/svg", "").contains("http")
    );
    for output in [
        "That &amp; this.",
        "So it is.",
        "<code>answers_match</code> violated, as expected",
        "class=\"way\"",
    ] {
        assert!(index.contains(output), "the index lacks {output}");
    }
    for value in ["1 ms", "5 ms", "20 ms"] {
        assert!(
            index.contains(&format!(">latency = {}<", value.replace(' ', ""))),
            "a bar for {value}"
        );
    }
    assert!(dir.read("pages/a1.html").contains("id=\"replay\""), "a run is a replay");
    assert!(dir.read("pages/a2.html").contains("id=\"along\""), "a matrix is drawn along its axis");
}

#[test]
#[ignore = "full tier"]
fn the_contents_have_a_title_and_a_thumbnail_for_each_demo() {
    let dir = setup();
    small(&dir, &[]).exits(0);
    let index = dir.read("pages/index.html");
    let contents = index.split_once("<nav").unwrap().1.split_once("</nav>").unwrap().0;
    assert_eq!(contents.matches("<svg").count(), 2);
    assert_eq!(contents.matches("class=\"bar\"").count(), 3);
    assert!(contents.contains("Slower and slower</a>"), "{contents}");
}

#[test]
fn a_violation_that_the_scenario_expects_is_not_shown_as_a_pass() {
    let dir = TestDir::new();
    dir.run(&["gallery", "--out", "pages", "T1"]).exits(0);
    let index = dir.read("pages/index.html");
    assert_eq!(index.matches("</code> violated, as expected").count(), 1);
    assert_eq!(index.matches("as the scenario expects").count(), 1);
    assert!(dir.read("pages/t1.2.html").contains("This run is expected to violate"));
    assert!(!dir.read("pages/t1.html").contains("This run is expected to violate"));
}

#[test]
#[ignore = "full tier"]
fn pages_do_not_depend_on_the_thread_count() {
    let dir = setup();
    small(&dir, &["--jobs", "1"]).exits(0);
    let pages = dir.tree("pages");
    let read = || pages.iter().map(|page| dir.read(&format!("pages/{page}"))).collect::<Vec<_>>();
    let first = read();
    let output = small(&dir, &["--jobs", "3"]).exits(0);
    assert_eq!(output.err, "replacing 4 pages in pages\n");
    assert!(read() == first, "the pages depend on the thread count");
}

#[test]
#[ignore = "full tier"]
fn existing_files_are_preserved() {
    let dir = setup();
    dir.write("pages/notes.txt", "mine");
    small(&dir, &[]).exits(0);
    let output = small(&dir, &["a1"]).exits(0);
    assert!(output.out.starts_with("1 demo, 2 pages"), "{}", output.out);
    let stays = "1 other page in pages will be kept but not linked from the new index\n";
    assert_eq!(output.err, format!("replacing 3 pages in pages\n{stays}"));
    assert_eq!(dir.read("pages/notes.txt"), "mine");
    assert!(dir.path("pages/a2.html").is_file());

    dir.write("pages/a2.html", "<p>a page of mine</p>");
    let output = small(&dir, &[]).exits(2);
    assert!(
        output.err.contains("pages/a2.html exists and is not a rehearsal page"),
        "{}",
        output.err
    );
    assert_eq!(dir.read("pages/a2.html"), "<p>a page of mine</p>");
}

#[test]
fn an_unexpected_outcome_is_reported_in_the_output_and_the_index() {
    let dir = setup();
    let wrong = SMALL.replace("bug = [\"stale-answer\"]\n", "");
    dir.write("small.toml", wrong);
    let output = small(&dir, &["A1"]).exits(1);
    assert!(output.out.contains("expected a violation of answers_match"), "{}", output.out);
    assert!(output.out.contains("1 page had an unexpected outcome"), "{}", output.out);
    assert!(dir.read("pages/index.html").contains("Unexpected outcome"));
}

#[test]
fn usage_errors_are_reported_before_any_page_is_written() {
    let dir = setup();
    let unknown = dir.run(&["gallery", "--out", "pages", "T11"]).exits(2);
    assert!(unknown.err.contains("unknown demo T11"), "{}", unknown.err);
    let near = dir.run(&["gallery", "--out", "pages", "Streems"]).exits(2);
    assert!(near.err.contains("did you mean Streams?"), "{}", near.err);
    assert!(!dir.path("pages").exists());
    let file = dir.run(&["gallery", "--from", "small.toml", "--out", "ping.toml"]).exits(2);
    assert!(file.err.contains("a file is in the way"), "{}", file.err);
    dir.write("small.toml", SMALL.replace("p50_ns", "p51_ns"));
    let number = small(&dir, &[]).exits(2);
    assert!(number.err.contains("unknown metric \"p51_ns\""), "{}", number.err);
    dir.write("small.toml", "title = 3");
    assert!(small(&dir, &[]).exits(2).err.contains("small.toml is not a valid gallery file"));
}

#[cfg(unix)]
#[test]
fn an_interrupt_leaves_an_index_of_the_finished_pages() {
    use std::process::Stdio;

    let dir = setup();
    let long = dir.read("ping.toml").replace("duration = \"2s\"", "duration = \"100h\"");
    dir.write("slow.toml", long);
    let mut command =
        dir.command(&["gallery", "--from", "small.toml", "--out", "pages", "--jobs", "1"]);
    let mut child =
        command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the program starts");
    crate::cli::support::wait_until(&mut child, || dir.path("pages/a1.2.html").is_file());
    crate::cli::support::interrupt(&child);
    let output = CommandOutput::of(&child.wait_with_output().unwrap()).exits(130);
    let expected = "interrupted; 2 of 3 pages are finished: pages/index.html\n";
    assert!(output.err.ends_with(expected), "{}", output.err);
    let index = dir.read("pages/index.html");
    assert!(index.contains("after 2 of 3 pages") && !index.contains("Slower and slower"));
    assert_eq!(dir.tree("pages"), ["a1.2.html", "a1.html", "index.html"]);
}
