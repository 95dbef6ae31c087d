//! The top of a run report: the verdict and the most important metrics.

use maud::{Markup, html};
use rehearsal_sim::record::{Record, RunSummary};

use super::parts::{Headline, tile};
use crate::format::{count, metric, rate, span};

pub(crate) fn verdict(record: &Record) -> Markup {
    let head = &record.head;
    let mut time = span(head.virtual_ns);
    if head.virtual_ns < record.duration_ns {
        time += &format!(" of {}", span(record.duration_ns));
    }
    let headline = Headline {
        title: &head.title,
        facts: &[
            ("scenario", &head.scenario),
            ("protocol", &head.protocol),
            ("seed", &head.seed.to_string()),
            ("simulated time", &time),
        ],
        verdict: head.verdict,
        detail: &head.headline(),
        has_warnings: !head.warnings().is_empty(),
    };
    // Inconclusive expectations and expected violations are absent from the violations section, so
    // they get a note here.
    let is_notable = |index, holds: Option<bool>| {
        head.violations.is_empty() && (holds.is_none() || head.property_to_violate(index).is_some())
    };
    html! {
        header {
            (headline.draw())
            (super::introduction::draw(record.trace.narration()))
            @if let Some(why) = &head.legally_stuck {
                p class="note stuck" { strong { "Stalled: " } (why) }
            }
            @for (_, one) in (0..).zip(&head.expectations).filter(|(at, one)| is_notable(*at, one.holds)) {
                p class="note" { code { (one.expect) } ": " (one.measured) }
            }
        }
    }
}

/// Renders tiles for the protocol's key metrics, followed by those for client operations.
pub(crate) fn key_figures(head: &RunSummary) -> Markup {
    let figures = head.key_figures();
    html! {
        @if !figures.is_empty() {
            dl class="tiles" {
                @for one in &figures {
                    @let plain = || (one.label.as_str(), metric(&one.metric, one.value));
                    @let (label, value) = one.decimal().unwrap_or_else(plain);
                    (tile(label, &value, ""))
                }
            }
        }
        @if head.operations.called > 0 { dl class="tiles" { (operations(head)) } }
    }
}

fn operations(head: &RunSummary) -> Markup {
    let (operations, latency) = (head.operations, head.latency_ns);
    let mut rest = format!("of {}", count(operations.called));
    for (number, outcome) in [(operations.failed, "failed"), (operations.unknown, "unfinished")] {
        if number > 0 {
            rest += &format!("; {} {outcome}", count(number));
        }
    }
    html! {
        (tile("successful operations", &count(operations.ok), &rest))
        @if latency.count > 0 {
            (tile("throughput", &rate(head.throughput_per_s), "ops/s"))
            (tile("p50 latency", &span(latency.p50), &format!("mean {}", span(latency.mean))))
            (tile("p99 latency", &span(latency.p99), &format!("max {}", span(latency.max))))
        }
        // With one operation, this would only repeat its latency.
        @if let Some(longest) = head.metrics.get("unavailable_ns").filter(|_| operations.called > 1) {
            (tile("unavailable", &metric("unavailable_ns", *longest), "longest period"))
        }
    }
}
