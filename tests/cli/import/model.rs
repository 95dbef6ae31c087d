//! The scenario describes the system that produced the traces.

use super::traces::Traces;
use super::{Imported, import};

#[track_caller]
fn check(traces: &Traces, parts: &[&str]) -> Imported {
    let imported = import(traces.json());
    imported.assert_has(parts);
    imported.assert_median(traces.median());
    imported
}

#[test]
#[ignore = "full tier"]
fn own_time_network_time_and_rate_are_exact_despite_clock_skew() {
    let mut traces = Traces::new(20, |t, root, start| {
        let internal = t.add(root, "internal", start + 500, start + 13_500);
        let end = t.call(internal, "api", start + 1000, 10_000);
        t.query(t.spans.len() - 1, start + 3000, 6000);
        end + 2000
    });
    let parts = [
        "rate = \"50/s\"",
        "service_time = \"3ms\"\ncalls = [\n  { to = \"api\", network_time = \"2ms\" },\n]",
        "service_time = \"4ms\"\ncalls = [\n  { to = \"postgresql\" },\n]",
        "service_time = \"6ms\"",
    ];
    assert!(!check(&traces, &parts).messages.contains("skew"));
    for span in traces.spans.iter_mut().filter(|span| span.service == "api") {
        (span.start, span.end) = (span.start + 400_000, span.end + 400_000);
    }
    assert!(check(&traces, &parts).messages.contains("20 spans outside the caller's span"));
}

#[test]
#[ignore = "full tier"]
fn a_skewed_server_span_without_a_client_span_is_not_asynchronous() {
    let traces = Traces::new(5, |t, root, start| {
        let server = t.add(root, "server", start + 90_000, start + 97_000);
        t.spans[server].service = "api".to_owned();
        start + 10_000
    });
    check(&traces, &["service_time = \"3ms\"\ncalls = [\n  { to = \"api\" }"]);
}

#[test]
#[ignore = "full tier"]
fn successive_parallel_groups_stay_apart() {
    let traces = Traces::new(50, |t, root, start| {
        let work = [0; 4].map(|_| 2000 + t.about(9000));
        let half = t.call(root, "a", start, work[0]).max(t.call(root, "b", start + 9, work[1]));
        t.call(root, "a", half, work[2]).max(t.call(root, "c", half + 9, work[3]))
    });
    check(
        &traces,
        &[concat!(
            "{ to = \"a\", network_time = \"2ms\" },\n  { to = \"b\", parallel = true, network_time = \"2ms\" },\n  ",
            "{ to = \"a\", network_time = \"2ms\" },\n  { to = \"c\", parallel = true",
        )],
    );
}

#[test]
#[ignore = "full tier"]
fn repeated_calls_keep_their_count_and_concurrency() {
    let traces = Traces::new(30, |t, root, start| {
        let queries = 2 + t.spans[root].trace % 3;
        let start = (0..queries).fold(start, |at, _| t.query(root, at, 1000));
        let mut workers = [start; 3];
        for _ in 0..10 {
            let (free, work) = (workers.iter_mut().min().unwrap(), 4000 + t.about(2000));
            *free = t.call(root, "route", *free, work);
        }
        workers.into_iter().max().unwrap()
    });
    check(
        &traces,
        &["repeat = { 2 = 10, 3 = 10, 4 = 10 } }", "repeat = 10, repeat_concurrency = 3"],
    );
}

#[test]
#[ignore = "full tier"]
fn irregular_overlap_is_counted_and_keeps_the_latency() {
    let traces = Traces::new(9, |t, root, start| {
        t.call(root, "long", start, 12_000);
        let half = t.call(root, "first", start, 8000);
        t.call(root, "second", half, 8000)
    });
    check(&traces, &["9 requests with irregularly overlapping calls"]);
}

#[test]
#[ignore = "full tier"]
fn asynchronous_work_adds_no_latency() {
    let traces = Traces::new(10, |t, root, start| {
        let producer = t.add(root, "producer", start + 100, start + 200);
        let consumer = t.add(producer, "consumer", start + 300, start + 900);
        t.spans[consumer].service = "mail".to_owned();
        t.call(root, "audit", start + 1000, 80_000);
        start + 5000
    });
    check(
        &traces,
        &[
            "{ to = \"mail\", async = true }",
            "{ to = \"audit\", async = true",
            "20 asynchronous calls",
        ],
    );
}

#[test]
#[ignore = "full tier"]
fn an_error_is_counted_once_where_it_arises() {
    let traces = Traces::new(100, |t, root, start| {
        let (number, end) = (t.spans[root].trace, t.call(root, "ads", start, 1000));
        if number % 4 == 1 {
            t.fail_last_call();
        }
        let end = t.call(root, "auth", end, 1000);
        if number % 10 == 0 {
            t.fail_last_call();
            t.spans[root].failed = true;
            return end;
        }
        t.query(root, end, 3000)
    });
    let parts = [
        "\"ads\", optional = true",
        "\"auth\", network",
        "{ to = \"postgresql\" }",
        "error_rate = 0.25\n",
        "error_rate = 0.1\n",
    ];
    let imported = check(&traces, &parts);
    assert_eq!(imported.scenario.matches("error_rate").count(), 2);
    let failed = imported.run("")["operations"]["failed"].as_u64().unwrap();
    assert!((850..1150).contains(&failed), "{failed} of about 10 000");
}

#[test]
#[ignore = "full tier"]
fn calls_that_occur_together_stay_together() {
    let traces = Traces::new(100, |t, root, start| {
        let end = t.call(root, "cache", start, 100);
        if t.spans[root].trace % 5 < 3 {
            return end;
        }
        let end = t.query(root, end, 9000);
        t.call(root, "search", end, 9000)
    });
    assert!(!check(&traces, &["weight = 60", "weight = 40"]).scenario.contains("probability"));
}

#[test]
#[ignore = "full tier"]
fn a_gateway_calls_exactly_one_of_many_backends() {
    let traces = Traces::new(300, |t, root, start| {
        let (backend, work) = (t.below(25), t.about(20_000));
        t.call(root, &format!("shard-{backend}"), start, work)
    });
    let p99 = check(&traces, &[]).run("")["latency_ns"]["p99"].as_u64().unwrap();
    assert!(p99 <= 82_000_000, "no single call takes {p99} ns");
}

#[test]
#[ignore = "full tier"]
fn traces_that_are_slow_everywhere_do_not_raise_the_median() {
    let traces = Traces::new(40, |t, root, start| {
        let scale = if t.spans[root].trace % 4 == 0 { 30_000 } else { 1000 };
        ["a", "b", "c", "d", "e", "f"].iter().fold(start, |at, name| t.call(root, name, at, scale))
    });
    check(&traces, &[]);
}

#[test]
#[ignore = "full tier"]
fn several_entry_points_and_a_service_that_calls_itself() {
    let traces = Traces::new(100, |t, root, start| {
        match t.spans[root].trace % 10 {
            0 => t.spans[root].service = "admin".to_owned(),
            1 | 2 => t.spans[root].name = "GET /health".to_owned(),
            _ => return t.call(root, "web", start + 1000, 7000),
        }
        start + 500
    });
    check(
        &traces,
        &[
            "operation = \"GET /\", probability = 0.7",
            "to = \"admin\", probability = 0.1",
            "to = \"web\", operation = \"GET / #2\"",
        ],
    );
}

#[test]
#[ignore = "full tier"]
fn fragments_of_traces_are_not_entry_points() {
    let traces = Traces::new(10, |t, root, start| t.call(root, "api", start, 5000) + 3000);
    let mut spans = traces.zipkin();
    spans.drain(..2);
    spans.push(spans[5].clone());
    let imported = import(serde_json::Value::from(spans).to_string());
    imported.assert_has(&[
        "from 9 traces",
        "1 span below a missing parent",
        "1 span with the ID of another",
    ]);

    let mut spans = traces.zipkin();
    spans.iter_mut().step_by(3).for_each(|root| root["parentId"] = "abc".into());
    let imported = import(serde_json::Value::from(spans).to_string());
    imported.assert_has(&["10 spans with a missing parent: used as the root"]);
    imported.assert_median(10_000);
}

#[test]
#[ignore = "full tier"]
fn a_long_tail_keeps_its_mean() {
    let traces = Traces::new(2000, |t, _, start| start + t.about(300) * t.about(300) / 20);
    let mean = traces.spans.iter().map(|span| span.end - span.start).sum::<u64>() as f64 / 2000.0;
    let simulated = check(&traces, &[]).run("--set duration=4000s")["latency_ns"]["mean"].as_f64();
    let ratio = simulated.unwrap() / 1000.0 / mean;
    assert!((0.98..1.02).contains(&ratio), "{ratio}");
}

#[test]
#[ignore = "full tier"]
fn names_stay_text_and_nothing_else_is_copied() {
    let hostile = "x\"\n[[fault]]\n\u{1b}[2J\u{202e}</script><b>'''\\";
    let names = [hostile, "clients", "leader", "n1", "web1", "a.b", "a-b", "7up", "支付", "a -> b"];
    let traces = Traces::new(3, |t, root, start| {
        let end = names.iter().fold(start, |at, name| t.call(root, name, at, 1000));
        let end = t.call(root, "web", end, 1000);
        t.spans.last_mut().unwrap().name = hostile.to_owned();
        t.query(root, end, 500)
    });
    let imported =
        check(&traces, &["[services.graph.a-b]\n", "[services.graph.a-b-service]  # \"a.b\""]);
    assert!(imported.messages.contains("of 12 services"), "{}", imported.messages);
    let page = imported.report("services.toml --set duration=2s");
    assert!(!page.contains("</script><b>"));
    for text in [&imported.scenario, &imported.messages] {
        assert!(
            !text.contains("SECRET")
                && !text.contains(['\u{1b}', '\u{202e}'])
                && !text.contains("\n[[fault]]")
        );
    }
}

#[test]
#[ignore = "full tier"]
fn operation_names_with_ids_are_pooled() {
    let traces = Traces::new(60, |t, root, start| {
        t.spans[root].name =
            if root % 2 == 0 { format!("GET /user/{root}") } else { "GET /".to_owned() };
        start + 1000
    });
    assert!(!check(&traces, &["name = \"(other)\"\nweight = 30"]).scenario.contains("/user/"));
}

#[test]
#[ignore = "full tier"]
fn a_nested_client_span_keeps_the_callee_of_the_outer_one() {
    let traces = Traces::new(10, |t, root, start| {
        let end = t.query(root, start, 3000);
        t.add(t.spans.len() - 1, "client", start, end);
        t.add(root, "client", end, end + 1000);
        end + 1000
    });
    check(
        &traces,
        &["{ to = \"postgresql\" }", "{ to = \"web-external\" }", "10 calls to an unnamed"],
    );
}

#[test]
#[ignore = "full tier"]
fn retries_and_late_errors_get_a_warning() {
    let traces = Traces::new(40, |t, root, start| {
        let (number, end) = (t.spans[root].trace, t.call(root, "db", start, 1000));
        t.spans[root].failed = number % 10 == 1;
        if number % 8 != 0 {
            return end;
        }
        t.fail_last_call();
        t.call(root, "db", end, 1000)
    });
    check(&traces, &["5 failed calls made again", "4 requests with an error after"]);
}
