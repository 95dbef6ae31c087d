//! The tables: client locations, metrics, messages and nodes.

use maud::{Markup, html};
use rehearsal_sim::metrics::NO_DATA;
use rehearsal_sim::record::{DropCounts, Record};

use crate::format::{count, metric, plural, share, span, tooltip};

/// Maximum number of node names listed per role.
const MAX_NAMES: usize = 24;

/// Renders the operations and latency of the clients in each place.
pub(crate) fn places(record: &Record) -> Markup {
    let places = record.head.client_places();
    html! {
        @if !places.is_empty() {
            section id="places" {
                h2 { "Latency by client location" }
                table {
                    thead { tr {
                        th scope="col" { "place" }
                        @for name in ["called", "ok", "p50", "p99"] { th scope="col" class="number" { (name) } }
                    } }
                    tbody {
                        @for (place, [calls, ok, p50, p99]) in places {
                            tr {
                                td { (place) }
                                @for n in [calls, ok] { td class="number" { (count(n)) } }
                                @for ns in [p50, p99] {
                                    td class="number" { @if ok == 0 { (NO_DATA) } @else { (span(ns)) } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the metrics of the simulator and the protocol. Those that are zero or have no data go in
/// collapsed lists.
pub(crate) fn metrics(record: &Record) -> Markup {
    let (definitions, gaps) = (record.head.definitions(), record.head.metrics_without_data());
    let (missing, measured): (Vec<_>, Vec<_>) =
        record.head.counters().partition(|(name, _)| gaps.contains(name));
    let (zero, others): (Vec<_>, Vec<_>) = measured.into_iter().partition(|(_, value)| *value == 0);
    let list = |metrics: &[(&str, i64)]| {
        html! {
            dl class="metrics" {
                @for (name, value) in metrics {
                    @let definition = definitions.get(name);
                    div {
                        dt title=(tooltip(&definition)) { (definition.label) }
                        dd { @if gaps.contains(name) { (NO_DATA) } @else { (metric(&definition, *value)) } }
                    }
                }
            }
        }
    };
    html! {
        @if !others.is_empty() {
            section id="metrics" {
                h2 { "Metrics" }
                (list(&others))
                @for (metrics, state) in [(zero, " at zero"), (missing, " with no data")] {
                    @if !metrics.is_empty() {
                        details { summary { (plural(metrics.len() as u64, "metric")) (state) } (list(&metrics)) }
                    }
                }
                p class="nothing" {
                    code { "rehearsal list metrics " (record.head.protocol) } " gives their names and definitions."
                }
            }
        }
    }
}

/// The name, count and description of each cause of a dropped message.
fn drop_causes(dropped: &DropCounts) -> [(&'static str, u64, &'static str); 7] {
    [
        ("loss", dropped.loss, "random packet loss"),
        ("cut", dropped.cut, "sent across a partition"),
        ("no route", dropped.no_route, "the topology had no route"),
        ("down", dropped.down, "the receiver was down"),
        ("refused", dropped.refused, "the host was up, but the process was down"),
        ("overflow", dropped.overflow, "a bounded queue was full"),
        ("corrupt", dropped.corrupt, "the receiver detected corruption"),
    ]
}

/// Renders the message accounting: sent + duplicated = delivered + dropped + in flight.
pub(crate) fn messages(record: &Record) -> Markup {
    let messages = record.head.messages;
    let dropped = messages.dropped.total();
    let copies = messages.sent.saturating_add(messages.duplicated);
    let outcomes = messages.delivered.saturating_add(dropped).saturating_add(messages.in_flight);
    if copies == 0 && outcomes == 0 {
        return html! {};
    }
    let part = |name: &str, n: u64| {
        html! {
            span class="part" { span class="value" { (count(n)) } span class="detail" { (name) } }
        }
    };
    html! {
        section id="messages" {
            h2 { "Messages" }
            p class="identity" {
                (part("sent", messages.sent)) span class="op" { "+" }
                (part("duplicated", messages.duplicated)) span class="op" { "=" }
                (part("delivered", messages.delivered)) span class="op" { "+" }
                (part("dropped", dropped)) span class="op" { "+" }
                (part("in flight at the end", messages.in_flight))
            }
            @if copies != outcomes {
                p class="note" { "The totals differ: " (count(copies)) " and " (count(outcomes)) "." }
            }
            @if dropped > 0 {
                table {
                    thead { tr {
                        th scope="col" { "dropped" } th scope="col" class="number" { "messages" }
                        th scope="col" class="number" { "share" } th scope="col" { "cause" }
                    } }
                    tbody {
                        @for (name, n, why) in drop_causes(&messages.dropped) {
                            @if n > 0 {
                                tr {
                                    td { (name) } td class="number" { (count(n)) }
                                    td class="number" { (share(n, copies)) } td { (why) }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the table of nodes, grouped by role.
pub(crate) fn nodes(record: &Record) -> Markup {
    let mut roles: Vec<(&str, Vec<&str>)> = Vec::new();
    for node in record.nodes.iter() {
        match roles.iter_mut().find(|(role, _)| *role == node.role) {
            Some((_, names)) => names.push(&node.name),
            None => roles.push((&node.role, vec![&node.name])),
        }
    }
    html! {
        section id="nodes" {
            h2 { "Nodes" }
            table {
                thead { tr {
                    th scope="col" { "role" } th scope="col" class="number" { "nodes" }
                    th scope="col" { "names" }
                } }
                tbody {
                    @for (role, names) in &roles {
                        tr {
                            td { (role) }
                            td class="number" { (names.len()) }
                            td {
                                (names[..names.len().min(MAX_NAMES)].join(", "))
                                @if let Some(more @ 1..) = names.len().checked_sub(MAX_NAMES) {
                                    " and " (plural(more as u64, "other"))
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}
