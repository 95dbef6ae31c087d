//! Builds traces and encodes them in each format. Times are in microseconds.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

const EPOCH: u64 = 1_700_000_000_000_000;

#[derive(Clone)]
pub(super) struct Span {
    pub(super) trace: usize,
    /// A span's ID is its index plus 1.
    pub(super) parent: Option<usize>,
    pub(super) service: String,
    pub(super) name: String,
    pub(super) kind: &'static str,
    pub(super) start: u64,
    pub(super) end: u64,
    pub(super) failed: bool,
    pub(super) tags: Vec<(&'static str, &'static str)>,
}

pub(super) struct Traces {
    pub(super) spans: Vec<Span>,
    rng: ChaCha8Rng,
}

impl Traces {
    /// `count` requests to `web`, 20 ms apart. `handle` gets the root span and returns its end.
    pub(super) fn new(count: usize, handle: impl Fn(&mut Traces, usize, u64) -> u64) -> Traces {
        let mut traces = Traces { spans: Vec::new(), rng: ChaCha8Rng::seed_from_u64(1) };
        for trace in 0..count {
            let (root, start) = (traces.spans.len(), EPOCH + 20_000 * trace as u64 + 1);
            let (service, name) = ("web".to_owned(), "GET /".to_owned());
            let (parent, kind, end, failed, tags) = (None, "server", start, false, Vec::new());
            traces.spans.push(Span {
                trace,
                parent,
                service,
                name,
                kind,
                start,
                end,
                failed,
                tags,
            });
            traces.spans[root].end = handle(&mut traces, root, start);
        }
        traces
    }

    pub(super) fn below(&mut self, limit: u64) -> u64 {
        self.rng.next_u64() % limit
    }

    /// A skewed random time.
    pub(super) fn about(&mut self, mean: u64) -> u64 {
        self.below(2 * mean) * self.below(2 * mean) / mean
    }

    /// Adds a child in the same service.
    pub(super) fn add(&mut self, parent: usize, kind: &'static str, start: u64, end: u64) -> usize {
        let (like, tags) = (self.spans[parent].clone(), vec![("url.full", "SECRET")]);
        self.spans.push(Span {
            parent: Some(parent),
            kind,
            start,
            end,
            failed: false,
            tags,
            ..like
        });
        self.spans.len() - 1
    }

    /// Adds a client span and a server span, with 1 ms of network time in each direction. Returns
    /// the end of the call.
    pub(super) fn call(&mut self, parent: usize, service: &str, start: u64, work: u64) -> u64 {
        let client = self.add(parent, "client", start, start + work + 2000);
        let server = self.add(client, "server", start + 1000, start + 1000 + work);
        service.clone_into(&mut self.spans[server].service);
        start + work + 2000
    }

    /// Adds a database call, which has no server span.
    pub(super) fn query(&mut self, parent: usize, start: u64, work: u64) -> u64 {
        let client = self.add(parent, "client", start, start + work);
        self.spans[client].tags = vec![("db.system", "postgresql"), ("db.statement", "SECRET")];
        start + work
    }

    /// Marks the client span and the server span of the last call as failed.
    pub(super) fn fail_last_call(&mut self) {
        self.spans.iter_mut().rev().take(2).for_each(|span| span.failed = true);
    }

    pub(super) fn median(&self) -> u64 {
        let roots = self.spans.iter().filter(|span| span.parent.is_none() && !span.failed);
        let mut latencies: Vec<u64> = roots.map(|root| root.end - root.start).collect();
        latencies.sort_unstable();
        latencies[latencies.len() / 2]
    }

    fn encode(&self, one: impl Fn(&Span, [String; 3]) -> Value) -> Vec<Value> {
        let id = |index: usize| format!("{:016x}", index + 1);
        let ids = |at, span: &Span| {
            [id(span.trace).repeat(2), id(at), span.parent.map(id).unwrap_or_default()]
        };
        self.spans.iter().enumerate().map(|(at, span)| one(span, ids(at, span))).collect()
    }

    /// One export request for each span.
    pub(super) fn otlp(&self) -> Vec<Value> {
        let attribute =
            |key: &str, text: &str| json!({ "key": key, "value": { "stringValue": text } });
        let kinds = ["", "internal", "server", "client", "producer", "consumer"];
        self.encode(|span, [trace, id, parent]| {
            json!({ "resourceSpans": [{
                "resource": { "attributes": [attribute("host.name", "SECRET"), attribute("service.name", &span.service)] },
                "scopeSpans": [{ "spans": [{
                    "traceId": trace, "spanId": id, "parentSpanId": parent, "name": span.name,
                    "kind": kinds.iter().position(|kind| *kind == span.kind),
                    "startTimeUnixNano": (span.start * 1000).to_string(),
                    "endTimeUnixNano": (span.end * 1000).to_string(),
                    "attributes": Vec::from_iter(span.tags.iter().map(|(key, text)| attribute(key, text))),
                    "links": [{ "traceId": "ff", "spanId": "ff" }],
                    "status": { "code": if span.failed { 2 } else { 0 }, "message": "SECRET" },
                }] }],
            }] })
        })
    }

    pub(super) fn jaeger(&self) -> Value {
        let spans = self.encode(|span, [trace, id, parent]| {
            let mut tags = Vec::from_iter(
                span.tags.iter().map(|(key, text)| json!({ "key": key, "value": text })),
            );
            tags.push(json!({ "key": "span.kind", "value": span.kind }));
            tags.push(json!({ "key": "error", "value": span.failed }));
            let parent = span
                .parent
                .map(|_| json!({ "refType": "CHILD_OF", "traceID": trace, "spanID": parent }));
            json!({
                "traceID": trace, "spanID": id, "operationName": span.name, "tags": tags,
                "references": Vec::from_iter(parent), "processID": format!("p-{}", span.service),
                "startTime": span.start, "duration": span.end - span.start,
            })
        });
        let process =
            |span: &Span| (format!("p-{}", span.service), json!({ "serviceName": span.service }));
        json!({ "data": [{ "spans": spans, "processes": Value::from_iter(self.spans.iter().map(process)) }], "errors": null })
    }

    pub(super) fn zipkin(&self) -> Vec<Value> {
        self.encode(|span, [trace, id, parent]| {
            let tags = span.tags.iter().copied().chain(span.failed.then_some(("error", "")));
            json!({
                "traceId": trace, "id": id, "parentId": span.parent.map(|_| parent), "name": span.name,
                "kind": span.kind.to_uppercase(), "localEndpoint": { "serviceName": span.service },
                "timestamp": span.start, "duration": span.end - span.start, "tags": Value::from_iter(tags),
            })
        })
    }

    pub(super) fn json(&self) -> String {
        Value::from(self.zipkin()).to_string()
    }
}
