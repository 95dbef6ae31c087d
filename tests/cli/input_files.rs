//! Input files: UTF-16 encoding, size limits, relative paths in a gallery, and stray separators in
//! a script.

use crate::cli::support::{PING, TestDir};

const GALLERY: &str = "title = 't'\nabout = 'a'\ntopic = [{ name = 'T', about = 'a' }]\n\
    [[demo]]\nid = 'A1'\ntitle = 't'\ntopic = 'T'\nteaches = 'a'\npublished = 'a'\n\
    run = [{ says = 'a', scenario = 'own.toml' }]\n";

fn utf16(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
#[ignore = "full tier"]
fn every_input_can_be_utf16_and_has_a_size_limit() {
    let dir = TestDir::new();
    dir.run(&["sweep", "ping.toml", "--seeds", "0..2"]).exits(0);
    let sweep = dir.tree("results").into_iter().find(|name| name.ends_with("sweep.json"));
    let sweep = dir.read(&format!("results/{}", sweep.unwrap()));
    dir.write("own.toml", PING);
    dir.write("child.toml", "extends = 'input'");
    dir.write("log.toml", "protocol = 'ping'\nduration = '1s'\nworkload.recorded = 'input'");
    for (command, text, limit) in [
        ("run input", PING, 16),
        ("run child.toml", PING, 16),
        ("run log.toml", "at_ms\tpath\n1\t/a\n", 128),
        ("script input", "# A comment\ncluster ping\nquietly boot\nquietly advance 1m30s\n", 16),
        ("gallery --from input --out pages", GALLERY, 16),
        ("sweep ping.toml --seeds 0..2 --against input", &sweep, 512),
    ] {
        let args: Vec<&str> = command.split(' ').collect();
        dir.write("input", utf16(text));
        dir.run(&args).exits(0);
        std::fs::File::create(dir.path("input")).unwrap().set_len((limit << 20) + 1).unwrap();
        let error = dir.run(&args).exits(2).err;
        assert!(error.contains(&format!("limit of {limit} MiB")), "{command}: {error}");
    }
}

#[test]
fn a_gallery_finds_scenarios_beside_it_and_in_the_working_directory() {
    let dir = TestDir::new();
    let run = || dir.run(&["gallery", "--from", "lecture/gallery.toml", "--out", "pages"]);
    dir.write("lecture/gallery.toml", GALLERY);
    let err = run().exits(2).err;
    assert!(err.contains("file `lecture") && err.contains("not found"), "{err}");
    dir.write("lecture/own.toml", PING);
    assert!(!run().exits(0).err.contains("warning"));
    dir.write("own.toml", PING.replace("a small rehearsal", "the other file"));
    assert!(run().exits(0).err.contains("working directory"));
    assert!(dir.read("pages/a1.html").contains("the other file"));
}

#[test]
fn a_stray_separator_does_not_discard_the_rest_of_a_script() {
    let (dir, script) = (TestDir::new(), "cluster ping\n\n----\n\nboot\n----\nwrong\n");
    dir.write("a.txt", script);
    assert!(dir.run(&["script", "a.txt"]).exits(2).err.contains("a.txt:3"));
    dir.run(&["script", "a.txt", "--rewrite"]).exits(2);
    assert_eq!(dir.read("a.txt"), script);
}
