//! The tables of the index.

use maud::{Markup, html};
use rehearsal_sim::record::{RunSummary, RunVerdict};

use super::{Page, Run, ScenarioResults, Sweep, VerdictCounts, severity, sweep_totals};
use crate::format::{count, plural, span};

/// Maximum length of a violation's message, in characters. The run's own page has the full text.
const MAX_MESSAGE_CHARS: usize = 160;

/// Returns the HTML ID of the section for the scenario at index `at`.
pub(super) fn anchor(at: usize) -> String {
    format!("shelf-{}", at + 1)
}

/// Renders a sortable column header. `by` is the sort type: `number` or `text`.
fn column(name: &str, by: &str) -> Markup {
    let class = (by == "number").then_some("number");
    html! { th scope="col" class=[class] data-sort=(by) { (name) } }
}

/// Renders a cell that displays `shown` and sorts by `key`.
fn number(key: Option<u64>, shown: &str) -> Markup {
    let key = key.map(|key| key.to_string()).unwrap_or_default();
    html! { td class="number" data-key=(key) { (shown) } }
}

fn counted(n: Option<u64>) -> Markup {
    number(n, &n.map_or_else(|| "–".to_owned(), count))
}

fn verdict(verdict: RunVerdict) -> Markup {
    let (class, mark, word) = match verdict {
        RunVerdict::Pass => ("pass", "✓", "pass"),
        RunVerdict::Fail => ("fail", "✗", "fail"),
        RunVerdict::Inconclusive => ("inconclusive", "?", "inconclusive"),
    };
    html! {
        td class=(format!("verdict {class}")) data-key=(severity(verdict)) {
            span aria-hidden="true" { (mark) } " " (word)
        }
    }
}

/// Renders the overview table, with a row per scenario.
pub(super) fn scenarios(scenarios: &[ScenarioResults]) -> Markup {
    html! {
        section id="scenarios" {
            h2 { "Scenarios" }
            div class="scroll" tabindex="0" role="region" aria-label="Scenarios" {
                table class="sortable" {
                    thead { tr {
                        (column("scenario", "text")) (column("runs", "number"))
                        (column("failed", "number")) (column("inconclusive", "number"))
                        (column("passed", "number")) (column("seeds swept", "number"))
                        (column("seeds failed", "number")) (column("matrices, comparisons", "number"))
                        (column("with failures", "number"))
                    } }
                    tbody { @for (at, scenario) in scenarios.iter().enumerate() { (scenario_row(scenario, at)) } }
                }
            }
        }
    }
}

fn scenario_row(scenario: &ScenarioResults, at: usize) -> Markup {
    let counts = VerdictCounts::of(&scenario.runs);
    let (seeds, failing) = sweep_totals([scenario]);
    html! {
        tr class=[scenario.worst().0.then_some("failed")] {
            td { a href=(format!("#{}", anchor(at))) { (scenario.name()) } }
            (counted(Some(counts.runs()))) (counted(Some(counts.failed)))
            (counted(Some(counts.inconclusive))) (counted(Some(counts.passed)))
            (counted(Some(seeds))) (counted(Some(failing)))
            (counted(Some(scenario.pages.len() as u64))) (counted(Some(scenario.pages_failed())))
        }
    }
}

/// The matrices and comparisons of one scenario.
pub(super) fn pages(pages: &[Page]) -> Markup {
    html! {
        h3 { "Matrices and comparisons" }
        div class="scroll" tabindex="0" role="region" aria-label="Matrices and comparisons" {
            table class="sortable" {
                thead { tr {
                    (column("page", "text")) (column("variants", "text"))
                    (column("seeds", "text")) (column("failed", "number"))
                    (column("inconclusive", "number")) (column("passed", "number"))
                } }
                tbody {
                    @for page in pages {
                        tr class=[(page.failed > Some(0)).then_some("failed")] {
                            td { a href=(page.link) { (page.folder) } }
                            td class="compared" { (dash(&page.what)) }
                            td class="seeds" { (dash(&page.seeds)) }
                            (counted(page.failed)) (counted(page.inconclusive))
                            (counted(page.passed))
                        }
                    }
                }
            }
        }
    }
}

/// Replaces an empty text with a dash.
fn dash(text: &str) -> &str {
    if text.is_empty() { "–" } else { text }
}

/// The sweeps of one scenario.
pub(super) fn sweeps(sweeps: &[Sweep]) -> Markup {
    html! {
        h3 { (plural(sweeps.len() as u64, "sweep")) }
        div class="scroll" tabindex="0" role="region" aria-label="Sweeps" {
            table class="sortable" {
                thead { tr {
                    (column("sweep", "text")) (column("seeds", "text"))
                    (column("failed", "number")) (column("inconclusive", "number"))
                    (column("passed", "number"))
                } }
                tbody {
                    @for sweep in sweeps {
                        tr class=[(sweep.failed > Some(0)).then_some("failed")] {
                            td { a href=(sweep.link) { (sweep.folder) } }
                            td class="seeds" { (dash(&sweep.seeds)) }
                            (counted(sweep.failed)) (counted(sweep.inconclusive))
                            (counted(sweep.passed))
                        }
                    }
                }
            }
        }
    }
}

/// The runs of one scenario.
pub(super) fn runs(runs: &[Run]) -> Markup {
    html! {
        h3 { (plural(runs.len() as u64, "run")) }
        div class="scroll" tabindex="0" role="region" aria-label="Runs" {
            table class="sortable runs" {
                thead { tr {
                    th scope="col" data-sort="number" { "verdict" } (column("seed", "number"))
                    (column("digest", "text")) (column("operations ok", "number"))
                    (column("p50", "number")) (column("p99", "number"))
                    (column("result and command", "text"))
                } }
                tbody { @for run in runs { (run_row(run)) } }
            }
        }
    }
}

fn run_row(run: &Run) -> Markup {
    let head = &run.head;
    let latency = head.work().and_then(|work| work.latency_ns);
    let measured = |some: Option<u64>| number(some, &some.map_or_else(|| "–".to_owned(), span));
    let digest = truncate(&head.digest, 16);
    let operations = format!("{} of {}", count(head.operations.ok), count(head.operations.called));
    html! {
        tr {
            (verdict(head.verdict))
            td class="number" data-key=(head.seed) {
                @if run.is_latest { span class="kind" { "latest" } " " }
                (head.seed)
            }
            td title=(run.folder) {
                @match &run.report {
                    Some(link) => a href=(link) { code { (digest) } },
                    None => code { (digest) },
                }
            }
            (number(Some(head.operations.ok), &operations))
            (measured(latency.map(|all| all.p50))) (measured(latency.map(|all| all.p99)))
            td class="told" {
                @if let Some(summary) = summary(head) { p { (summary) } }
                @if !run.reproduce.is_empty() { p { code { (run.reproduce) } } }
                @if run.report.is_none() { p class="nothing" { "No report." } }
            }
        }
    }
}

/// Summarises the run's first violation, inconclusive expectation, stall or warning, if it has any.
fn summary(head: &RunSummary) -> Option<Markup> {
    if let Some(violation) = head.violations.first() {
        let more = head.violations.len() as u64 - 1;
        return Some(html! {
            strong { (head.labelled(&violation.property)) } ": " (first_sentence(&violation.message))
            @if more > 0 { " And " (plural(more, "further violation")) "." }
        });
    }
    if let Some(open) = head.expectations.iter().find(|expectation| expectation.holds.is_none()) {
        return Some(
            html! { code { (head.labelled(&open.expect)) } ": " (first_sentence(&open.measured)) },
        );
    }
    let stalled =
        head.legally_stuck.as_ref().map(|why| html! { "Stalled: " (first_sentence(why)) });
    stalled.or_else(|| {
        (!head.warnings().is_empty()).then(|| html! { (head.labelled(&head.headline())) })
    })
}

/// Returns the first sentence of a text, truncated if it is long.
fn first_sentence(text: &str) -> String {
    let line = text.trim().lines().next().unwrap_or_default().trim_end();
    let sentence = line.find(". ").map_or(line, |at| &line[..=at]);
    let summary = truncate(sentence, MAX_MESSAGE_CHARS);
    let end = if summary.len() < sentence.len() {
        "…"
    } else if sentence.ends_with(['.', '!', '?', ':']) || sentence.is_empty() {
        ""
    } else {
        "."
    };
    format!("{summary}{end}")
}

/// Returns the first `max` characters of a text.
fn truncate(text: &str, max: usize) -> &str {
    text.char_indices().nth(max).map_or(text, |(end, _)| &text[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_sentence_ends_at_a_full_stop_or_the_limit() {
        assert_eq!(first_sentence("n1 leads. So does n2."), "n1 leads.");
        assert_eq!(first_sentence("n1 is at 1.5 s\nand more"), "n1 is at 1.5 s.");
        assert_eq!(first_sentence(""), "");
        let long = first_sentence(&"ü".repeat(500));
        assert_eq!(long.chars().count(), MAX_MESSAGE_CHARS + 1);
    }
}
