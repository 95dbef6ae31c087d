//! Maelstrom's messages, and the other lines that a program or launcher can print.

use std::collections::BTreeMap;
use std::fmt;

use rehearsal_sim::protocol::{self, Kinds};
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::time::LocalTime;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::failure::{Failure, excerpt};

pub(crate) const NOT_SUPPORTED: u64 = 10;
pub(crate) const MALFORMED_REQUEST: u64 = 12;
pub(crate) const KEY_DOES_NOT_EXIST: u64 = 20;
pub(crate) const PRECONDITION_FAILED: u64 = 22;
/// The error codes that guarantee that a request had no effect.
pub(crate) const DEFINITE_ERRORS: [u64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];

pub(crate) fn error(code: u64, text: &str) -> Value {
    json!({ "type": "error", "code": code, "text": text })
}

#[derive(Clone)]
pub(crate) struct Envelope {
    /// The source ID. It can differ from the actual sender, because a server may forward a request
    /// under the client's ID.
    pub(crate) src: String,
    pub(crate) dest: String,
    /// A JSON object, kept as text to preserve key order and large integers.
    pub(crate) body: String,
}

impl Envelope {
    pub(crate) fn new(src: &str, dest: &str, body: &Value) -> Envelope {
        Envelope { src: src.to_owned(), dest: dest.to_owned(), body: body.to_string() }
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// The body's `type`, if it is a string without escapes.
    pub(crate) fn body_type(&self) -> Option<&str> {
        #[derive(serde::Deserialize)]
        struct Typed<'a> {
            r#type: &'a str,
        }
        serde_json::from_str::<Typed<'_>>(&self.body).ok().map(|body| body.r#type)
    }

    pub(crate) fn reply(&self, mut body: Value) -> Envelope {
        body["in_reply_to"] = self.json()["msg_id"].take();
        Envelope::new(&self.dest, &self.src, &body)
    }

    pub(crate) fn line(&self, id: u64) -> String {
        let (src, dest, body) = (json!(self.src), json!(self.dest), &self.body);
        format!(r#"{{"id":{id},"src":{src},"dest":{dest},"body":{body}}}"#)
    }

    pub(crate) fn requests_lockstep(&self) -> bool {
        self.json()["lockstep"] == true
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    Request,
    Reply,
    Peer,
    ServiceRequest,
    ServiceReply,
}

#[derive(Clone)]
pub(crate) struct Message(pub(crate) Kind, pub(crate) Envelope);

impl Kinds for Message {
    const KINDS: &'static [&'static str] =
        &["Request", "Reply", "Peer", "ServiceRequest", "ServiceReply"];

    fn kind(&self) -> usize {
        self.0 as usize
    }
}

impl protocol::Message for Message {
    const HAS_SUBTYPES: bool = true;

    fn subtype(&self) -> Option<&str> {
        self.1.body_type()
    }

    fn size(&self) -> u32 {
        u32::try_from(self.1.body.len()).unwrap_or(u32::MAX)
    }

    fn digest(&self, digest: &mut Digest) {
        digest.text(&self.1.body);
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name =
            if self.0 == Kind::ServiceRequest { &self.1.dest } else { Self::KINDS[self.kind()] };
        write!(f, "{name} {}", excerpt(&self.1.body))
    }
}

pub(crate) enum Line {
    Message(Envelope),
    /// Ends a step, with the time of the next timer.
    Idle(Option<LocalTime>),
    /// A launcher's first line.
    Launched {
        is_reusable: bool,
    },
    /// The program uses this feature, which its launcher cannot run in virtual time.
    Unsupported(String),
}

impl Line {
    pub(crate) fn parse(line: &str) -> Result<Line, Failure> {
        let invalid = |what: &str| Failure::Invalid(format!("printed {what}: {}", excerpt(line)));
        let fields: BTreeMap<String, &RawValue> =
            serde_json::from_str(line.trim_start_matches('\u{feff}'))
                .map_err(|_| invalid("a line that is not a JSON object (logs belong on stderr)"))?;
        let field = |name: &str| serde_json::from_str::<Value>(fields.get(name)?.get()).ok();
        let text = |name: &str| match field(name) {
            Some(Value::String(text)) => Ok(text),
            _ => Err(invalid(&format!("a message without a string `{name}`"))),
        };
        if let Some(body) = fields.get("body").filter(|body| body.get().starts_with('{')) {
            let body = body.get().to_owned();
            Ok(Line::Message(Envelope { src: text("src")?, dest: text("dest")?, body }))
        } else if let Some(idle) = field("idle") {
            let wake = idle.as_u64().map(LocalTime);
            let line = (wake.is_some() || idle.is_null()).then_some(Line::Idle(wake));
            line.ok_or_else(|| invalid("an `idle` that is neither null nor whole nanoseconds"))
        } else if let Some(Value::Bool(is_reusable)) = field("reusable") {
            Ok(Line::Launched { is_reusable })
        } else {
            let feature = text("unsupported").map(Line::Unsupported);
            feature.map_err(|_| invalid("a message without an object `body`"))
        }
    }
}

/// The input and output of one step.
pub(crate) struct Step<'a> {
    pub(crate) now: LocalTime,
    pub(crate) wall: LocalTime,
    pub(crate) message: Option<&'a Envelope>,
    pub(crate) sent: Vec<Envelope>,
    pub(crate) wake: Option<LocalTime>,
}
