//! Checks narrated steps, timed requests and the course.

use serde_json::Value;

use crate::cli::support::TestDir;

const RAFT: &str = r#"# Says <b>what</b> happens.
protocol = "raft"
duration = "1s"
cluster = { servers = 3, clients = 2 }
network.latency = "10ms"
fault = [{ at = "10ms", fire = { nodes = "n1", timer = "Election" } }, { at = "500ms", crash = "n3" }]
request = [{ at = "300ms", client = "client2", operation = "put", key = 7 }]
"#;

/// The data that a report gives its replay.
fn facts(page: &str) -> Value {
    let start = page.split_once("class=\"run-facts\">").unwrap().1;
    serde_json::from_str(start.split_once("</script>").unwrap().0).unwrap()
}

fn report(dir: &TestDir) -> String {
    let file = dir.tree("results").into_iter().find(|file| file.ends_with("report.html")).unwrap();
    dir.read(&format!("results/{}", file.trim_start_matches("results/")))
}

#[test]
fn a_step_occurs_only_if_its_event_and_state_do() {
    let cases = [
        (r#"event = { kind = "call", node = "client2", has = "put(k7," }"#, Ok(300)),
        (r#"event = { kind = "call" }"#, Err("no call between 0.300000s and 1.000000s")),
        (r#"event = { kind = "send", node = "n1", peer = "n2", has = "put" }"#, Ok(310)),
        (r#"event = { kind = "send", node = "n2", has = "RequestVote" }"#, Err("no send on n2")),
        (r#"state.n3.process = "down""#, Ok(500)),
        (
            "state.n3.rank = \"follower\"",
            Err("n3.rank is absent, not \"follower\", because n3 is down"),
        ),
        ("state.n3 = { rank = \"follower\", process = \"down\" }", Ok(500)),
        ("state.n3.process = \"up\"\nat = \"600ms\"", Err(r#"n3.process is "down", not "up""#)),
        ("state.n1.rank = \"leader\"\nbefore = \"400ms\"", Err("the previous step is later")),
        ("state.n1.commit_index = \">= 2\"\nstate.workload.ok = 1\nat = \"700ms\"", Ok(700)),
        (r#"state.workload.p99_ms = "<= 39""#, Err("workload.p99_ms is")),
        ("state.n1.rnak = \"leader\"", Err("n1.rnak is absent")),
        (r#"event = { kind = "violation" }"#, Err("no violation")),
        ("state.n1.rank = \"leader\"\nat = \"2s\"", Err("the run ended")),
    ];
    let dir = TestDir::new();
    let steps = cases.iter().map(|(keys, _)| format!("[[step]]\nsay = \"</script>\"\n{keys}\n"));
    dir.write("a.toml", RAFT.to_owned() + &steps.collect::<String>());
    let run = dir.run(&["run", "a.toml"]).exits(0);
    let page = report(&dir);
    assert!(page.contains("Says &lt;b&gt;what&lt;/b&gt; happens."));
    let facts = facts(&page);
    for (index, (keys, expected)) in cases.into_iter().enumerate() {
        let step = &facts["steps"][index];
        let warning = format!("step {} did not occur", index + 1);
        assert_eq!(run.err.contains(&warning), expected.is_err(), "{keys}: {}", run.err);
        match expected {
            Ok(ms) => assert_eq!(step["at_ns"].as_u64().unwrap() / 1_000_000, ms, "{keys}"),
            Err(why) => assert!(step["missing"].as_str().unwrap().contains(why), "{step}"),
        }
    }
}

#[test]
#[ignore = "full tier"]
fn invalid_steps_and_requests_are_rejected() {
    let dir = TestDir::new();
    let step = |keys: &str| format!("{RAFT}[[step]]\nsay = \"x\"\n{keys}\n");
    let tied = |keys: &str| step(&format!("state.n1.rank = \"leader\"\n{keys}"));
    for (text, message) in [
        (step("at = \"1ms\""), "not tied to anything"),
        (step("event = { kind = \"sent\" }"), "unknown kind of row"),
        (step("state.n1.rank = \">= high\""), "invalid condition"),
        (step("state.n1.process = \"dead\""), "unknown process state"),
        (tied("ask = \"?\"\nchoices = [\"a\", \"a\"]\nanswer = \"a\""), "different choices"),
        (step("state.workload.p98 = 1"), "unknown workload figure"),
        (tied("at = \"1ms\"\nafter = \"1ms\""), "only with `state`"),
        (tied("ask = \"?\""), "incomplete question"),
        (tied("ask = \"?\"\nchoices = [\"a\", \"b\"]\nanswer = \"c\""), "unknown answer"),
        (step("event = { kind = \"send\", has = \"\" }"), "`has` is empty"),
        (tied("messages = \"Vote\""), "unknown message"),
        (format!("{RAFT}stage.views = [\"log\"]"), "unknown view"),
        (format!("{RAFT}step = \"1ms\""), "[processor]"),
        (RAFT.replace("client2", "n1"), "a request cannot use \"n1\""),
        (RAFT.replace("operation = \"put\", ", ""), "needs an `operation`"),
    ] {
        dir.write("a.toml", &text);
        let err = dir.run(&["run", "a.toml"]).exits(2).err;
        assert!(err.contains(message), "{text}\n{err}");
    }
}

#[test]
fn a_request_leaves_the_earlier_run_unchanged() {
    let dir = TestDir::new();
    dir.write("a.toml", format!("{RAFT}workload.rate = \"20/s\""));
    let trace =
        |set: &str, to: &str| dir.run(&["trace", "a.toml", "--set", set, "--to", to]).exits(0).out;
    let (with, without) = ("seed=1", "request=[]");
    assert_eq!(trace(with, "300ms"), trace(without, "300ms"));
    assert_ne!(trace(with, "301ms"), trace(without, "301ms"));
}

#[test]
fn every_kind_of_report_starts_with_the_description_and_the_bug() {
    for command in [
        "run",
        "run --matrix network.loss=0,0.1 --seeds 0..2",
        "sweep --seeds 0..2",
        "compare --set-b network.loss=0.1 --seeds 0..2",
    ] {
        let dir = TestDir::new();
        dir.write(
            "a.toml",
            format!("bug = \"older-term-counted\"\n{RAFT}").replacen(
                "bug",
                "# First words.\nbug",
                1,
            ),
        );
        let mut args: Vec<&str> = command.split(' ').collect();
        args.insert(1, "a.toml");
        let run = dir.run(&args);
        assert_ne!(run.code, Some(2), "{}", run.err);
        let page = report(&dir);
        let header = page.split_once("<header>").unwrap().1.split_once("</header>").unwrap().0;
        assert!(
            header.contains("First words.") && header.contains("<code>older-term-counted</code>"),
            "{command}: {header}"
        );
    }
}

#[test]
#[ignore = "full tier"]
fn an_expected_violation_of_a_history_has_its_time() {
    let dir = TestDir::new();
    dir.run(&["run", "cassandra/cap", "--point", "2"]).exits(0);
    let violation = &facts(&report(&dir))["timed_violations"][0];
    assert_eq!(violation[0].as_u64().unwrap() / 1_000, 3_074_810);
    assert_eq!((&violation[1], &violation[3]), (&Value::from("linearizable"), &Value::from(true)));
}

#[test]
#[ignore = "full tier"]
fn every_step_of_the_course_occurs_and_every_link_resolves() {
    let dir = TestDir::new();
    let run = dir.run(&["gallery", "--course", "--out", "course"]).exits(0);
    assert!(
        run.out.starts_with("12 lessons: every step occurred") && run.err.is_empty(),
        "{}",
        run.err
    );
    for entry in std::fs::read_dir(dir.path("course")).unwrap() {
        let page = std::fs::read_to_string(entry.unwrap().path()).unwrap();
        for link in page.split("<a href=\"").skip(1).map(|rest| rest.split('"').next().unwrap()) {
            assert!(dir.path("course").join(link).is_file(), "{link}");
        }
        if page.contains("id=\"lesson\"") {
            for part in ["class=\"failure\"", "class=\"fix\"", "Try it:", "Exercise:", "\"ask\":\""]
            {
                assert!(page.contains(part), "{} lacks {part}", &page[..600]);
            }
        }
    }
}

#[test]
fn a_course_with_a_false_caption_fails() {
    let dir = TestDir::new();
    let course = "title = \"<i>\"\nabout = \"a\"\n[[lesson]]\nid = \"a\"\ntitle = \"<i>\"\nquestion = \"<i>\"\n\
                  takeaway = \"<i>\"\n[[lesson.part]]\ntitle = \"<i>\"\nscenario = \"a.toml\"\nfix = \"<i>\"\n";
    dir.write("week/course.toml", course);
    let args = ["gallery", "--course", "--from", "week/course.toml", "--out", "out"];
    dir.write("week/a.toml", RAFT);
    assert!(dir.run(&args).exits(2).err.contains("has no step 1"));
    for (node, code) in [("n1", 0), ("n2", 1)] {
        dir.write(
            "week/a.toml",
            format!("{RAFT}[[step]]\nsay = \"<i>\"\nstate.{node}.rank = \"leader\"\n"),
        );
        dir.run(&args).exits(code);
        assert!(
            !dir.read("out/lesson-a.html").contains("<i>")
                && !dir.read("out/index.html").contains("<i>")
        );
    }
}
