//! The top of a run report: the verdict and the most important metrics.

use maud::{Markup, html};
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::record::{Record, Recovery, Work, WorkUnit};

use crate::format::{count, metric, rate, span};
use crate::html::parts::{Headline, tile};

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
        detail: &head.labelled(&head.headline()),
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
            p class="lead" { (super::answer::answer(record)) }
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

/// Renders tiles for the run's work, followed by those for the protocol's key metrics.
pub(crate) fn key_figures(record: &Record) -> Markup {
    let (work, mut figures) = (record.head.work(), record.head.key_figures());
    let definitions = record.head.definitions();
    figures.retain(|one| work.is_none_or(|work| !work.repeats(&one.metric)));
    html! {
        @if let Some(one) = work.and_then(|work| work.recovery) { dl class="tiles" { (recovery(one)) } }
        @if let Some(work) = work { dl class="tiles" { (measures(record, &work)) } }
        @if !figures.is_empty() {
            dl class="tiles" {
                @for one in &figures {
                    @let definition = definitions.get(&one.metric);
                    (tile(&definition.label, &metric(&definition, one.value), ""))
                }
            }
        }
    }
}

fn recovery(recovery: Recovery) -> Markup {
    let total = recovery.total_ns().map_or("not recovered".to_owned(), span);
    html! {
        (tile("recovery time", &total, &format!("from the failure at {}", span(recovery.failed_ns))))
        @for (phase, ns) in recovery.phases() { (tile(phase, &span(ns), "")) }
    }
}

fn measures(record: &Record, work: &Work) -> Markup {
    let operations = record.head.operations;
    let [throughput, p50, p99, outage] =
        work.names().map(|name| MetricDefinitions::default().get(name).label);
    let mut rest = format!("of {}", count(operations.called));
    for (number, outcome) in [(operations.failed, "failed"), (operations.unknown, "unanswered")] {
        if number > 0 {
            rest += &format!("; {} {outcome}", count(number));
        }
    }
    html! {
        @if work.unit == WorkUnit::Operations { (tile("successful operations", &count(operations.ok), &rest)) }
        @if let Some(latency) = work.latency_ns {
            (tile(&throughput, &rate(work.throughput_per_s), work.rate_unit()))
            (tile(&p50, &span(latency.p50), &format!("mean {}", span(latency.mean))))
            (tile(&p99, &span(latency.p99), &format!("max {}", span(latency.max))))
        }
        @if let Some(age) = record.head.pending_beyond_max_latency().filter(|_| work.unit == WorkUnit::Operations) {
            (tile("oldest pending", &span(age.0), "not counted in latency"))
        }
        @if let Some(longest) = record.notable_outage(work) {
            (tile(&outage, &span(longest), "work waited, none completed"))
        }
    }
}
