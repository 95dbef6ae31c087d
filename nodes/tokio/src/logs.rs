//! A `tracing` subscriber that adds events to the run's trace.
//!
//! Only traced runs enable it, so logging costs a search nothing, and does not affect the digest.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{LazyLock, Mutex};

use rehearsal_sim::record::{Record, RowKind};
use tracing_core::field::Field;
use tracing_core::span::{Attributes, Id};
use tracing_core::{Dispatch, Event, Interest, LevelFilter, Metadata, Subscriber, dispatcher};

use crate::host::{Host, lock};
use crate::session::Verbosity;

/// The environment variable that sets the filter, and prints the logs of traced runs.
const VARIABLE: &str = "REHEARSAL_LOG";

/// Returns the subscriber for a run.
///
/// # Panics
/// If the filter in the environment is invalid.
pub(crate) fn subscriber(verbosity: Verbosity) -> Dispatch {
    // While only one subscriber exists, `tracing` lets whichever thread first reaches a call site
    // disable it for all threads. These two prevent that. Untraced runs share the first.
    static SILENT: LazyLock<[Dispatch; 2]> =
        LazyLock::new(|| [(); 2].map(|()| Dispatch::new(Logger::default())));
    let silent = &SILENT[0];
    if verbosity == Verbosity::Quiet {
        return silent.clone();
    }
    let directives = std::env::var(VARIABLE).unwrap_or_default();
    let filter = parse_filter(&directives).unwrap_or_else(|directive| {
        panic!("{VARIABLE} has an invalid level in `{directive}`; write `info,my_crate=debug`")
    });
    Dispatch::new(Logger { filter, ..Logger::default() })
}

/// Whether this thread belongs to a traced run.
pub(crate) fn is_traced() -> bool {
    dispatcher::get_default(|current| {
        current.downcast_ref::<Logger>().is_some_and(|logger| !logger.filter.is_empty())
    })
}

/// Prints a run's logs with their time and node, if the environment asks for it.
pub(crate) fn print(record: &Record) {
    if std::env::var_os(VARIABLE).is_none_or(|filter| filter.is_empty()) {
        return;
    }
    for row in record.trace.rows().filter(|row| row.kind == RowKind::Note).map(|row| row.to_row()) {
        let node = row.node.map_or("-", |node| &record.nodes[node as usize].name);
        let (seconds, micros) = (row.at_ns / 1_000_000_000, row.at_ns / 1_000 % 1_000_000);
        eprintln!("{seconds:>4}.{micros:06}s {node:<8} {}", row.text);
    }
}

/// The level for each prefix of a target. The longest matching prefix applies.
type Filter = BTreeMap<String, LevelFilter>;

/// Parses directives such as `warn,my_crate=debug`. The error is the invalid directive.
fn parse_filter(text: &str) -> Result<Filter, &str> {
    let mut filter = Filter::from([(String::new(), LevelFilter::INFO)]);
    for directive in text.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
        let (target, level) = directive.split_once('=').unwrap_or(("", directive));
        let level = level.parse().ok().filter(|_| !level.is_empty()).ok_or(directive)?;
        filter.insert(target.to_owned(), level);
    }
    Ok(filter)
}

#[derive(Default)]
struct Logger {
    filter: Filter,
    spans: Mutex<BTreeMap<u64, Span>>,
    last_id: AtomicU64,
}

struct Span {
    name: &'static str,
    fields: String,
    parent: Option<u64>,
}

thread_local! {
    /// The spans that this thread has entered, innermost last.
    static ENTERED: RefCell<Vec<u64>> = const { RefCell::new(Vec::new()) };
}

/// The parent of a span or event.
fn parent(explicit: Option<&Id>, is_contextual: bool) -> Option<u64> {
    let current = || ENTERED.with_borrow(|entered| entered.last().copied());
    if is_contextual { current() } else { explicit.map(Id::into_u64) }
}

/// A visitor that appends each field to `text`, after a space.
fn append_to(text: &mut String) -> impl FnMut(&Field, &dyn fmt::Debug) {
    move |field, value| match field.name() {
        "message" => _ = write!(text, " {value:?}"),
        name => _ = write!(text, " {name}={value:?}"),
    }
}

impl Subscriber for Logger {
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::sometimes()
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(self.filter.values().copied().max().unwrap_or(LevelFilter::OFF))
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let rule = self.filter.iter().rfind(|(prefix, _)| metadata.target().starts_with(*prefix));
        rule.is_some_and(|(_, level)| metadata.level() <= level)
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let (name, mut fields) = (span.metadata().name(), String::new());
        span.record(&mut append_to(&mut fields));
        let parent = parent(span.parent(), span.is_contextual());
        let id = self.last_id.fetch_add(1, Relaxed) + 1;
        // Spans are kept until the run ends, like the trace itself.
        lock(&self.spans).insert(id, Span { name, fields, parent });
        Id::from_u64(id)
    }

    fn record(&self, span: &Id, values: &tracing_core::span::Record<'_>) {
        let mut fields = String::new();
        values.record(&mut append_to(&mut fields));
        lock(&self.spans).entry(span.into_u64()).and_modify(|span| span.fields += &fields);
    }

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let Some(host) = Host::try_current() else { return };
        let mut line = format!("{} {}:", event.metadata().level(), event.metadata().target());
        event.record(&mut append_to(&mut line));
        let spans = lock(&self.spans);
        let mut next = parent(event.parent(), event.is_contextual());
        while let Some(Span { name, fields, parent }) = next.and_then(|id| spans.get(&id)) {
            _ = write!(line, ", in {name}{fields}");
            next = *parent;
        }
        host.report(|output| output.logs.push(line));
    }

    fn enter(&self, span: &Id) {
        ENTERED.with_borrow_mut(|entered| entered.push(span.into_u64()));
    }

    fn exit(&self, span: &Id) {
        ENTERED.with_borrow_mut(|entered| {
            if let Some(at) = entered.iter().rposition(|id| *id == span.into_u64()) {
                entered.remove(at);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_have_a_default_level_and_reject_unknown_ones() {
        let levels = |text| parse_filter(text).map(|filter| Vec::from_iter(filter.into_values()));
        assert_eq!(levels(""), Ok(vec![LevelFilter::INFO]));
        assert_eq!(levels("a=trace, off"), Ok(vec![LevelFilter::OFF, LevelFilter::TRACE]));
        assert_eq!(levels("info,a=loud"), Err("a=loud"));
        assert_eq!(levels("a="), Err("a="));
    }
}
