//! The span formats of OTLP, Jaeger and Zipkin.

use serde_json::Value;

use super::fields::{Fields, id, items, member, number, span_id, tags, text, time};
use crate::names::{Name, Names};
use crate::span::{Kind, Span};

/// The keys whose values contain spans. `batches` and `trace` are Grafana Tempo's.
pub(super) const WRAPPERS: &[&str] = &[
    "spans",
    "scopespans",
    "instrumentationlibraryspans",
    "resourcespans",
    "batches",
    "data",
    "result",
    "trace",
    "traces",
];

/// The other keys that are read.
pub(super) const FIELDS: &[&str] = &[
    "traceid",
    "spanid",
    "parentspanid",
    "name",
    "kind",
    "starttimeunixnano",
    "endtimeunixnano",
    "attributes",
    "status",
    "resource",
    "operationname",
    "references",
    "starttime",
    "duration",
    "tags",
    "processid",
    "process",
    "processes",
    "id",
    "parentid",
    "timestamp",
    "localendpoint",
    "remoteendpoint",
    "shared",
    "annotations",
    "binaryannotations",
];

/// The tags that name the callee of a client span, in order of preference.
const PEER_TAGS: [&str; 6] =
    ["peer.service", "db.system.name", "db.system", "db.type", "rpc.service", "messaging.system"];

/// A longer span has lost one of its timestamps.
const MAX_DURATION: i128 = 24 * 3600 * 1_000_000_000;
const MICROSECOND: i128 = 1000;

/// Appends the spans that an object describes: none if it is not a span, and at most two.
pub(super) fn spans(object: &Fields, names: &mut Names, out: &mut Vec<Span>) -> Result<(), String> {
    let has = |key| !object.get(key).is_null();
    let is_zipkin = has("id") && has("traceid") && !has("spanid");
    let Some(own_id) = span_id(object.get(if is_zipkin { "id" } else { "spanid" })) else {
        let is_span = has("starttimeunixnano") || has("operationname") || has("localendpoint");
        return if is_span {
            Err("a span lacks its span ID or trace ID".to_owned())
        } else {
            Ok(())
        };
    };
    let operation = text(object.get("operationname")).or(text(object.get("name")));
    let mut span = Span {
        trace: id(object.get("traceid")).ok_or("a span lacks its trace ID")?,
        id: own_id,
        parent: span_id(object.get("parentspanid")).or(span_id(object.get("parentid"))),
        start: 0,
        duration: 0,
        is_timed: false,
        service: names.add(service(object).unwrap_or_default()),
        operation: names.add(operation.unwrap_or("(unnamed)")),
        peer: names.add(endpoint(object.get("remoteendpoint")).unwrap_or_default()),
        kind: kind(object.get("kind")),
        failed: false,
        follows: false,
    };
    let lists = ["attributes", "tags", "binaryannotations"].map(|key| object.get(key));
    read_tags(&mut span, lists, names);
    if is_zipkin {
        return zipkin(object, span, names, out);
    }
    if has("starttime") || has("operationname") {
        jaeger(object, &mut span)?;
    } else {
        otlp(object, &mut span)?;
    }
    out.push(span);
    Ok(())
}

fn otlp(object: &Fields, span: &mut Span) -> Result<(), String> {
    let start = time(object.get("starttimeunixnano"), "startTimeUnixNano", 1)?;
    let end = time(object.get("endtimeunixnano"), "endTimeUnixNano", 1)?;
    // Protobuf's JSON encoding omits a time of zero.
    let start = start.unwrap_or(0);
    set_times(span, Some(start), end.map(|end| end - start));
    let code = member(object.get("status"), "code");
    span.failed |= number(code) == Some(2) || is_word(code, "error");
    Ok(())
}

fn jaeger(object: &Fields, span: &mut Span) -> Result<(), String> {
    let start = time(object.get("starttime"), "startTime", MICROSECOND)?;
    set_times(span, start, time(object.get("duration"), "duration", MICROSECOND)?);
    let is_local = |link: &&Value| id(member(link, "traceid")).is_none_or(|id| id == span.trace);
    let follows = |link: &Value| is_word(member(link, "reftype"), "follows_from");
    let links = items(object.get("references")).iter().filter(is_local);
    if let Some(link) = links.min_by_key(|link| follows(link)) {
        (span.parent, span.follows) = (span_id(member(link, "spanid")), follows(link));
    }
    Ok(())
}

fn zipkin(
    object: &Fields,
    mut span: Span,
    names: &mut Names,
    out: &mut Vec<Span>,
) -> Result<(), String> {
    let start = time(object.get("timestamp"), "timestamp", MICROSECOND)?;
    set_times(&mut span, start, time(object.get("duration"), "duration", MICROSECOND)?);
    if span.kind == Kind::Internal && object.get("shared") == true {
        span.kind = Kind::Server;
    }
    let before = out.len();
    if object.get("localendpoint").is_null() && object.get("kind").is_null() {
        zipkin_v1(object, &mut span, names, out)?;
    }
    if out.len() == before {
        out.push(span);
    }
    Ok(())
}

/// Version 1 has the client and the server side in one span, as annotations such as `cs` (client
/// send) and `sr` (server receive). Appends a span for each side that is present.
fn zipkin_v1(
    object: &Fields,
    span: &mut Span,
    names: &mut Names,
    out: &mut Vec<Span>,
) -> Result<(), String> {
    let (events, binary) =
        (items(object.get("annotations")), items(object.get("binaryannotations")));
    let mut host = |note: &Value| names.add(endpoint(&note["endpoint"]).unwrap_or_default());
    if let Some(address) = binary.iter().find(|note| note["key"] == "sa") {
        span.peer = host(address);
    }
    let is_address = |note: &&Value| ["sa", "ca", "ma"].iter().any(|key| note["key"] == *key);
    span.service =
        events.iter().chain(binary).find(|n| !is_address(n)).map_or(Name::NONE, &mut host);
    let event = |value: &str| events.iter().find(|note| note["value"] == value);
    let at = |note: &Value| time(&note["timestamp"], "timestamp", MICROSECOND);
    for (kind, first, last) in [
        (Kind::Client, "cs", "cr"),
        (Kind::Server, "sr", "ss"),
        (Kind::Producer, "ms", "ws"),
        (Kind::Consumer, "mr", ""),
    ] {
        let Some(first) = event(first) else { continue };
        let mut side = Span { kind, service: host(first), ..*span };
        if let (Some(start), Some(end)) = (at(first)?, event(last).map_or(Ok(None), at)?) {
            set_times(&mut side, Some(start), Some(end - start));
        }
        out.push(side);
    }
    Ok(())
}

fn set_times(span: &mut Span, start: Option<i128>, duration: Option<i128>) {
    // The upper limit leaves room to add durations.
    let start = start.filter(|start| (0..i128::from(u64::MAX) - 4 * MAX_DURATION).contains(start));
    let times = start.zip(duration.filter(|duration| (0..=MAX_DURATION).contains(duration)));
    span.is_timed = times.is_some();
    (span.start, span.duration) = times.map_or((0, 0), |(at, length)| (at as u64, length as u64));
}

fn read_tags(span: &mut Span, lists: [&Value; 3], names: &mut Names) {
    let (mut peer, mut is_database) = (None, false);
    for (key, value) in lists.into_iter().flat_map(tags) {
        match key {
            "span.kind" => span.kind = kind(value),
            "error" => span.failed |= value != false && !is_word(value, "false"),
            "otel.status_code" => span.failed |= is_word(value, "error"),
            "http.status_code" | "http.response.status_code" => {
                span.failed |= number(value) >= Some(500);
            }
            _ => {
                let found = PEER_TAGS.iter().position(|tag| *tag == key).zip(text(value));
                is_database |= found.is_some() && key.starts_with("db.");
                peer = peer.into_iter().chain(found).min();
            }
        }
    }
    if let (Name::NONE, Some((_, peer))) = (span.peer, peer) {
        span.peer = names.add(peer);
    }
    if is_database && span.kind == Kind::Internal {
        span.kind = Kind::Client;
    }
}

fn kind(value: &Value) -> Kind {
    let kinds = [
        (2, "server", Kind::Server),
        (3, "client", Kind::Client),
        (4, "producer", Kind::Producer),
        (5, "consumer", Kind::Consumer),
    ];
    let code = number(value);
    let found =
        kinds.iter().find(|(number, word, _)| code == Some(*number) || is_word(value, word));
    found.map_or(Kind::Internal, |(.., kind)| *kind)
}

/// Matches an enum's value in any case, with or without a prefix such as `SPAN_KIND_`.
fn is_word(value: &Value, word: &str) -> bool {
    let text = value.as_str().unwrap_or_default().as_bytes();
    text[text.len().saturating_sub(word.len())..].eq_ignore_ascii_case(word.as_bytes())
}

fn endpoint(endpoint: &Value) -> Option<&str> {
    text(member(endpoint, "servicename"))
}

/// The service that a span or a wrapper of spans names.
pub(super) fn service(object: &Fields) -> Option<&str> {
    let mut resource = tags(member(object.get("resource"), "attributes"));
    let otlp = resource.find(|(key, _)| *key == "service.name").and_then(|(_, name)| text(name));
    otlp.or(endpoint(object.get("process"))).or(endpoint(object.get("localendpoint")))
}

pub(super) fn process_id(span: &Fields) -> Option<&str> {
    text(span.get("processid"))
}

pub(super) fn process_service<'a>(trace: &'a Fields, process: &str) -> Option<&'a str> {
    endpoint(&trace.get("processes")[process])
}
