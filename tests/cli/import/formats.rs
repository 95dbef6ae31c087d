//! Every encoding of the same traces gives the same scenario.

use std::io::Write as _;

use serde_json::{Value, json};

use super::import;
use super::traces::Traces;
use crate::cli::support::TestDir;

fn sample() -> Traces {
    Traces::new(8, |t, root, start| {
        let work = t.about(5000);
        let end = t.call(root, "api", start + 300, work);
        if t.spans[root].trace == 2 {
            t.fail_last_call();
        }
        t.query(root, end, 2000) + 700
    })
}

fn lines(values: &[Value]) -> String {
    values.iter().map(|value| format!("{value}\n")).collect()
}

#[track_caller]
fn assert_same(inputs: &[Vec<u8>]) {
    let expected = import(sample().json());
    expected.assert_has(&["optional = true", "[services.graph.postgresql]"]);
    for (index, input) in inputs.iter().enumerate() {
        assert_eq!(import(input).scenario, expected.scenario, "input {index}");
    }
}

/// Encodes an ID of 8 or 16 bytes in Base64.
fn base64(hex: &str) -> String {
    let alphabet = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let bits: String = hex.chars().map(|c| format!("{:04b}", c.to_digit(16).unwrap())).collect();
    let sextet = |at| usize::from_str_radix(&format!("{:0<6.6}", &bits[at..]), 2).unwrap();
    let text: String =
        (0..bits.len()).step_by(6).map(|at| char::from(alphabet[sextet(at)])).collect();
    format!("{text:=<width$}", width = text.len().next_multiple_of(4))
}

#[test]
#[ignore = "full tier"]
fn otlp_jaeger_and_tempo() {
    let (traces, mut tempo) = (sample(), Vec::new());
    for mut request in traces.otlp() {
        let batch = &mut request["resourceSpans"][0];
        let span = &mut batch["scopeSpans"][0]["spans"][0];
        for key in ["traceId", "spanId", "parentSpanId"] {
            span[key] = base64(span[key].as_str().unwrap()).into();
        }
        span["kind"] =
            if span["kind"] == 2 { "SPAN_KIND_SERVER" } else { "SPAN_KIND_CLIENT" }.into();
        span["status"] = if span["status"]["code"] == 2 {
            json!({ "code": "STATUS_CODE_ERROR" })
        } else {
            json!({})
        };
        span["endTimeUnixNano"] =
            span["endTimeUnixNano"].as_str().unwrap().parse::<u64>().unwrap().into();
        tempo.push(json!({ "resource": batch["resource"], "instrumentationLibrarySpans": batch["scopeSpans"] }));
    }
    let log = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [{ "traceId": "1", "spanId": "1" }] }] }] });
    let reversed = Vec::from_iter(traces.otlp().into_iter().rev().chain([log]));
    let snake = lines(&traces.otlp())
        .replace("SpanId", "_span_id")
        .replace("Spans", "_spans")
        .replace("TimeUnixNano", "_time_unix_nano");
    let inputs = [
        lines(&reversed),
        snake,
        json!({ "batches": tempo }).to_string(),
        format!("{:#}", traces.jaeger()),
    ];
    assert_same(&inputs.map(String::into_bytes));
}

#[test]
#[ignore = "full tier"]
fn zipkin_with_shared_ids_and_version_1() {
    let (mut shared, mut first) = (sample().zipkin(), Vec::<Value>::new());
    for at in 0..shared.len() {
        let is_callee = shared[at]["localEndpoint"]["serviceName"] == "api";
        if is_callee {
            for key in ["id", "parentId"] {
                shared[at][key] = shared[at - 1][key].clone();
            }
        }
        let span = &shared[at];
        if !is_callee {
            let tags = span["tags"]
                .as_object()
                .unwrap()
                .iter()
                .map(|(key, value)| json!({ "key": key, "value": value }));
            first.push(json!({
                "traceId": span["traceId"], "id": span["id"], "parentId": span["parentId"], "name": span["name"],
                "annotations": [], "binaryAnnotations": Vec::from_iter(tags),
            }));
        }
        let start = span["timestamp"].as_u64().unwrap();
        let events = if span["kind"] == "SERVER" { ["sr", "ss"] } else { ["cs", "cr"] };
        let notes = first.last_mut().unwrap()["annotations"].as_array_mut().unwrap();
        for (value, time) in
            events.into_iter().zip([start, start + span["duration"].as_u64().unwrap()])
        {
            notes.push(
                json!({ "value": value, "timestamp": time, "endpoint": span["localEndpoint"] }),
            );
        }
    }
    assert_same(&[json!([shared]), json!(first)].map(|value| value.to_string().into_bytes()));
}

#[test]
#[ignore = "full tier"]
fn compressed_and_utf_16() {
    let text = format!("\u{feff}{}", lines(&sample().otlp()).replace('\n', "\r\n"));
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(text.as_bytes()).unwrap();
    assert_same(&[
        gzip.finish().unwrap(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ]);
}

#[test]
#[ignore = "full tier"]
fn a_trace_may_span_the_files_of_a_folder() {
    let (dir, traces) = (TestDir::new(), sample());
    dir.write("traces/a.jsonl", lines(&traces.otlp()[..6]));
    dir.write("traces/b.json", lines(&traces.zipkin()[6..]));
    dir.write("traces/notes.txt", "not JSON");
    let scenario = dir.run_line("new services --from traces --out -").exits(0).out;
    assert_eq!(scenario, import(traces.json()).scenario);
}

#[test]
fn an_incomplete_last_line_is_skipped_with_a_warning() {
    let text = lines(&sample().otlp());
    import(&text[..text.len() - 40])
        .assert_has(&["1 file with an incomplete last line", "from 8 traces"]);
}
