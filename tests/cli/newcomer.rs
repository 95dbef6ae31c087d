//! The main help, `list`, and the hints for wrong names.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::gallery::{BUILT_IN, Gallery};
use rehearsal::scenarios::{Request, exercise, library, load_all, load_text};

use crate::cli::support::{PING, TestDir};

#[test]
fn the_help_groups_the_subcommands_with_the_everyday_ones_first() {
    let help = TestDir::new().run(&["--help"]).exits(0).out;
    assert!(help.contains("<COMMAND>\n\nEveryday commands:\n  run "), "{help}");
    let groups: Vec<&str> = help.split("\n\n").filter(|part| part.contains(":\n  ")).collect();
    assert!(groups.len() > 4 && groups.iter().all(|one| one.lines().count() <= 7), "{help}");
    assert!(help.lines().all(|line| line.len() <= 100), "{help}");
}

#[test]
#[ignore = "full tier"]
fn list_has_an_overview_and_a_filter() {
    let dir = TestDir::new();
    let overview = dir.run_line("list").exits(0).out;
    assert!(overview.lines().count() < 25 && overview.contains(" raft/"), "{overview}");
    assert_eq!(dir.run_line("list --json").exits(0).json()[0]["name"], "scenarios");
    for (words, expected) in [
        ("scenarios raft FIGURE", &["raft/figure-7", "raft/figure-8"][..]),
        ("figure-7", &["raft/figure-7"]),
        ("exercises quorums", &["quorums"]),
        ("demos raft R4", &["R4"]),
        ("bugs raft older", &["older-term-counted"]),
        ("bugs ping older", &[]),
        ("probes ping", &["late_pong"]),
    ] {
        let json = dir.run_line(&format!("list {words} --json")).exits(0).json();
        let names: Vec<_> = json.as_array().unwrap().iter().map(|item| &item["name"]).collect();
        assert_eq!(names, expected, "{words}");
        let text = dir.run_line(&format!("list {words}")).exits(0);
        assert!(expected.iter().all(|name| text.out.contains(name)), "{text:?}");
        assert_eq!(text.err.contains("match"), expected.is_empty(), "{text:?}");
    }
    assert!(dir.run_line("list scenario").exits(2).err.contains("did you mean `scenarios`?"));
}

#[test]
#[ignore = "full tier"]
fn every_demo_topic_and_exercise_gets_a_hint_in_place_of_a_scenario() {
    let assert_hint = |name: &str, hint: String| {
        let error = load_all(&Request::of(name), CATALOG).unwrap_err().to_string();
        assert!(error.contains(&hint), "{name}: {error}");
    };
    let gallery = Gallery::read(BUILT_IN).unwrap();
    for demo in &gallery.demos {
        assert_hint(&demo.id.to_lowercase(), format!("gallery --out gallery {}`", demo.id));
    }
    gallery.topics.iter().for_each(|topic| assert_hint(&topic.name, "is a topic".to_owned()));
    let mut topics: Vec<_> =
        library::ALL.iter().filter_map(|one| one.name.split('/').next()).collect();
    topics.dedup();
    for topic in &topics {
        assert_hint(topic, format!("list scenarios {topic}/`"));
    }
    exercise::names().for_each(|name| assert_hint(name, format!("rehearsal exercise {name}`")));
    assert_hint("figure-7", "did you mean `raft/figure-7`?".to_owned());

    let dir = TestDir::new();
    dir.write("quorums/answers.toml", "");
    assert!(dir.run_line("run quorums").exits(2).err.contains("is an exercise"));
    let unknown = dir.run_line("run R99").exits(2).err;
    assert!(!unknown.contains("is a demo") && !unknown.contains("did you mean"), "{unknown}");
}

#[test]
#[ignore = "full tier"]
fn every_bug_is_suggested_for_a_partial_or_misspelt_name() {
    for entry in CATALOG {
        let (text, bugs) = (PING.replace("\"ping\"", &format!("{:?}", entry.name)), (entry.bugs)());
        for bug in &bugs {
            let slug = bug.slug;
            for name in [slug[..slug.len() * 3 / 4].to_owned(), format!("x{}", &slug[1..])] {
                if bugs.iter().any(|other| other.slug == name) {
                    continue;
                }
                let request = Request { bug: std::slice::from_ref(&name), ..Request::of("test") };
                let error = load_text(text.as_bytes(), &request, CATALOG).unwrap_err().to_string();
                let suggests = |line: &str| line.contains("did you mean") && line.contains(slug);
                assert!(error.lines().any(suggests), "{name}: {error}");
            }
        }
    }
    for line in ["run raft/figure-8 --bug older-term", "hunt older-trem"] {
        let error = TestDir::new().run_line(line).exits(2).err;
        assert!(error.contains("older-term-counted") && error.contains("list bugs"), "{error}");
    }
}
