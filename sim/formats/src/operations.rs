//! Operations as every format tells them, put together from their calls and their ends.

use std::fmt;

use rehearsal_core::sorted::SortedMap;

use super::Read;
use super::source::{ReadError, Source};
use super::value::Value;

/// Who called an operation: something that does one thing after the other.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A number, as in most formats.
    Number(u32),
    /// A name.
    Name(String),
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Number(number) => write!(f, "process {number}"),
            Process::Name(name) => write!(f, "process {name}"),
        }
    }
}

/// What an event says, in Jepsen's words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An operation begins.
    Invoke,
    /// It ended, and took effect.
    Ok,
    /// It ended, and took no effect.
    Fail,
    /// Nobody knows whether it took effect, or will.
    Info,
}

impl Kind {
    pub(super) fn named(name: &str) -> Option<Kind> {
        match name {
            "invoke" => Some(Kind::Invoke),
            "ok" => Some(Kind::Ok),
            "fail" => Some(Kind::Fail),
            "info" => Some(Kind::Info),
            _ => None,
        }
    }
}

/// One event of a history. Events come in the order of real time.
#[derive(Clone, Debug)]
pub(super) struct Event {
    /// The byte it begins at.
    pub(super) at: usize,
    pub(super) process: Process,
    pub(super) kind: Kind,
    pub(super) f: String,
    pub(super) key: Option<Value>,
    pub(super) value: Value,
    /// When, in what the format counts time by.
    pub(super) time: Option<u64>,
    pub(super) error: Value,
}

/// A moment of a history: an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// Which event it is, in the order of real time, from 1.
    pub event: u32,
    /// The line it stands in, from 1.
    pub line: u32,
    /// The byte it begins at.
    pub(super) at: usize,
    /// When, in what the format counts time by.
    pub time: Option<u64>,
    /// Whether the event is marked `:final? true`.
    is_final: bool,
    /// Whether this is the first event whose timestamp contradicts file order.
    pub(super) is_out_of_order: bool,
}

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It took effect, with this result.
    Ok(Value),
    /// It took no effect; the error, if one was written.
    Failed(Value),
    /// Nobody knows.
    Unknown,
}

/// One operation of a history, whatever the format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// Who called it.
    pub process: Process,
    /// What was called: `read`, `enqueue`, `txn`.
    pub f: String,
    /// The object it was called on, where the format says so.
    pub key: Option<Value>,
    /// What it was called with.
    pub argument: Value,
    /// How it ended.
    pub ending: Ending,
    /// When it was called.
    pub called: Moment,
    /// When it ended; `None` while nobody knows whether it did.
    pub ended: Option<Moment>,
}

impl Operation {
    pub(super) fn is_read(&self) -> bool {
        matches!(self.f.as_str(), "read" | "r" | "get")
    }

    pub(super) fn is_final(&self) -> bool {
        self.called.is_final || self.ended.is_some_and(|ended| ended.is_final)
    }
}

/// Joins calls and ends. Of each process at most one operation is open.
///
/// As Jepsen has it, an operation that ends with `info` may take effect at any time after its call.
/// An `info` of a process that has no operation open is a remark, and passed over. A history
/// without a single call has ends alone: each is an operation then, and there is no real time.
pub(super) fn pair(
    source: &Source<'_>,
    read: &mut Read,
) -> Result<(Vec<Operation>, bool), ReadError> {
    let events = std::mem::take(&mut read.events);
    let has_calls = events.iter().any(|event| event.kind == Kind::Invoke);
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: SortedMap<Process, usize> = SortedMap::new();
    for (number, event) in events.into_iter().enumerate() {
        let moment = Moment {
            event: u32::try_from(number + 1).unwrap_or(u32::MAX),
            line: source.line(event.at),
            at: event.at,
            time: event.time,
            is_final: read.finals.contains(&event.at),
            is_out_of_order: read.out_of_order == Some(event.at),
        };
        if event.kind == Kind::Invoke {
            call(source, event, moment, &mut operations, &mut open)?;
        } else if let Some(which) = open.remove(&event.process) {
            end(source, event, moment, &mut operations[which])?;
        } else if !has_calls {
            let mut whole = operation(event.clone(), moment);
            end(source, event, moment, &mut whole)?;
            operations.push(whole);
        } else if event.kind == Kind::Info {
            read.skipped += 1;
        } else {
            let what = format!("{} completes `{}` without invoking it", event.process, event.f);
            let help = "each completion needs an earlier invoke event of the same process";
            return Err(source.error(event.at, what, help));
        }
    }
    Ok((operations, has_calls))
}

fn operation(event: Event, called: Moment) -> Operation {
    let Event { process, f, key, value, .. } = event;
    Operation { process, f, key, argument: value, ending: Ending::Unknown, called, ended: None }
}

fn call(
    source: &Source<'_>,
    event: Event,
    moment: Moment,
    operations: &mut Vec<Operation>,
    open: &mut SortedMap<Process, usize>,
) -> Result<(), ReadError> {
    if let Some(&which) = open.get(&event.process) {
        let other = &operations[which];
        let what = format!(
            "{} invokes `{}` while its `{}` from line {} is still pending",
            event.process, event.f, other.f, other.called.line
        );
        let help = "give concurrent operations different processes";
        return Err(source.error(event.at, what, help));
    }
    open.insert(event.process.clone(), operations.len());
    operations.push(operation(event, moment));
    Ok(())
}

fn end(
    source: &Source<'_>,
    event: Event,
    moment: Moment,
    operation: &mut Operation,
) -> Result<(), ReadError> {
    if event.f != operation.f {
        let what = format!(
            "{} completes `{}`, but on line {} it invoked `{}`",
            event.process, event.f, operation.called.line, operation.f
        );
        return Err(source.error(event.at, what, "use the same function in both events"));
    }
    if event.key.is_some() && operation.key.is_some() && event.key != operation.key {
        let line = operation.called.line;
        let what = format!("this completion's `key` differs from its invocation's on line {line}");
        return Err(source.error(event.at, what, "use the same key in both events"));
    }
    operation.key = operation.key.take().or(event.key);
    operation.ended = Some(moment);
    match event.kind {
        Kind::Ok => operation.ending = Ending::Ok(event.value),
        Kind::Fail => operation.ending = Ending::Failed(event.error),
        Kind::Invoke | Kind::Info => operation.ended = None,
    }
    Ok(())
}
