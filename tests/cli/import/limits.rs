//! Invalid and oversized input is refused with its cause.

use super::import;
use super::traces::Traces;
use crate::cli::support::TestDir;

#[track_caller]
fn assert_refused(input: impl AsRef<[u8]>, cause: &str) {
    let dir = TestDir::new();
    dir.write("in.json", input);
    let error = dir.run_line("new services --from in.json").exits(2).err;
    assert!(error.contains(cause) && !dir.path("services.toml").exists(), "{error}");
}

#[test]
fn invalid_input() {
    let valid = Traces::new(1, |_, _, start| start + 1234).json();
    assert_refused("", "in.json contains no spans");
    assert_refused("{\"data\": []}", "contains no spans");
    assert_refused("trace,span\n", "invalid JSON");
    assert_refused(b"\x0a\x9c\x02\x0a\x1c", "binary");
    assert_refused(&valid[..valid.len() - 9], "the file is incomplete");
    assert_refused(
        valid.replace("1234", "\"1,2\""),
        "`duration` must be a number, but is \"1,2\" at line 1",
    );
    assert_refused(valid.replace("1234", "-5"), "no trace has a usable root span");
    assert_refused(
        valid.replace("1700000000000001", "1700000000000001000"),
        "must be in microseconds",
    );
    assert_refused(valid.replace("traceId", "x"), "lacks its span ID or trace ID");

    let dir = TestDir::new();
    assert!(
        dir.run_line("new services --from none.json")
            .exits(2)
            .err
            .contains("cannot read none.json")
    );
    assert!(
        dir.run_line("new raft --from ping.toml --out -")
            .exits(2)
            .err
            .contains("new services --from")
    );
}

#[test]
#[ignore = "full tier"]
fn depth_size_and_width() {
    let nested = |depth: usize| {
        let nest = |t: &mut Traces, root, start| {
            (1..depth).fold(root, |parent, _| t.add(parent, "internal", start, start + 9));
            start + 9
        };
        Traces::new(1, nest).json()
    };
    import(nested(500)).assert_median(9);
    assert_refused(nested(501), "deeper than the limit of 500");
    assert_refused("[".repeat(100_000), "recursion limit");
    assert_refused(format!("{{\"name\": \"{}", "x".repeat(17 << 20)), "limit of 16 MiB");
    let wide = Traces::new(1, |t, root, start| {
        (0..499).fold(start, |at, n| t.call(root, &format!("s{n}"), at, 9))
    });
    assert_refused(wide.json(), "500 services; the limit is 499");
}

/// The file is sparse, so it takes no space.
#[cfg(unix)]
#[test]
fn a_huge_file_is_not_read() {
    let dir = TestDir::new();
    std::fs::File::create(dir.path("huge.json")).unwrap().set_len(9 << 30).unwrap();
    assert!(dir.run_line("new services --from huge.json").exits(2).err.contains("limit of 8 GiB"));
}

#[test]
fn spans_that_are_each_others_parents_are_skipped() {
    let mut traces = Traces::new(2, |t, root, start| t.call(root, "api", start, 500));
    traces.spans[0].parent = Some(2);
    import(traces.json()).assert_has(&["from 1 trace.", "3 spans below a missing parent"]);
}
