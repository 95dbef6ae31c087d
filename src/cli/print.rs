//! Formats the terminal summary of a run.

use std::fmt::Write as _;

use rehearsal_experiments::evidence::Totals;
pub(crate) use rehearsal_experiments::text::{
    BOLD, CYAN, DIM, GREEN, PLAIN, RED, YELLOW, counted, grouped, lines, shorten,
};
pub(crate) use rehearsal_experiments::violations::violations;
use rehearsal_scenarios::SwarmScenario;
use rehearsal_sim::record::{
    Check, CheckStatus, KeyFigure, Measured, Record, RunSummary, RunVerdict, Violation,
    ViolationKind, Work, WorkUnit,
};
use rehearsal_sim::time::{SimTime, Span};

use super::console::escape_controls;

/// The maximum number of output lines without `--verbose`. Only warnings and failures can exceed
/// it.
const SHORT_LINES: usize = 20;
/// The maximum number of lines that list faults, without and with `--verbose`.
const FAULT_LINES: [usize; 2] = [3, 13];
/// The maximum number of lines that list places without `--verbose`.
const PLACE_LINES: usize = 5;
/// The maximum number of detail lines in a checker's explanation without `--verbose`.
const EXPLANATION_LINES: usize = 4;
/// The maximum width of a line that combines several warnings.
const WARNINGS_WIDTH: usize = 120;
/// The maximum width of a measured value in the summary. Violations are printed in full below it.
const MAX_MEASURED_WIDTH: usize = 60;
/// The maximum width to which the names of checks are padded.
const MAX_NAME_WIDTH: usize = 48;

/// Formats a verdict as a coloured `PASS`, `FAIL` or `INCONCLUSIVE`.
pub(crate) fn badge(verdict: RunVerdict) -> String {
    match verdict {
        RunVerdict::Pass => format!("{GREEN}PASS{PLAIN}"),
        RunVerdict::Fail => format!("{RED}FAIL{PLAIN}"),
        RunVerdict::Inconclusive => format!("{YELLOW}INCONCLUSIVE{PLAIN}"),
    }
}

/// Formats the warnings of `runs` runs, one per line. If there are more than four, they share
/// lines.
pub(crate) fn warnings(totals: &Totals, runs: usize) -> String {
    let width = if totals.warnings.len() > 4 { WARNINGS_WIDTH } else { 0 };
    let mut lines: Vec<String> = Vec::new();
    for warning in totals.warning_lines(runs as u64).map(|text| escape_controls(&text)) {
        match lines.iter_mut().find(|line| line.len() + warning.len() < width) {
            Some(line) => *line += &format!(" · {warning}"),
            None => lines.push(warning),
        }
    }
    lines.iter().map(|line| format!("{YELLOW}{line}{PLAIN}\n")).collect()
}

/// Summarizes the scenario that a swarm generated.
pub(crate) fn drawn(drawn: &SwarmScenario) -> String {
    let faults = counted(drawn.plan.faults.len() as u64, "fault");
    let families = if drawn.families.is_empty() {
        String::new()
    } else {
        format!(" ({})", drawn.families.join(", "))
    };
    let nodes = counted(drawn.plan.nodes.len() as u64, "node");
    format!("generated     profile {}: {nodes}, {faults}{families}\n", drawn.profile)
}

/// The number of lines left of [`SHORT_LINES`] after printing `texts` and `reserved` further lines.
pub(crate) fn room(texts: &[&str], reserved: usize) -> usize {
    let used: usize = texts.iter().map(|text| text.lines().count()).sum();
    SHORT_LINES.saturating_sub(used + reserved)
}

/// Formats the hint that `--verbose` would also print `omitted`.
pub(crate) fn verbose_hint(omitted: &str) -> String {
    format!("{DIM}more          add --verbose for {omitted}{PLAIN}\n")
}

/// Truncates `lines` to `limit` lines, the last of which counts the omitted ones.
fn elide(lines: &[String], limit: usize, label: &str, noun: &str) -> String {
    if lines.len() <= limit.max(1) {
        return lines.concat();
    }
    let (shown, omitted) = lines.split_at(limit.saturating_sub(1));
    match shown {
        [] => format!("{label}{}\n", counted(omitted.len() as u64, noun)),
        _ => format!("{}{:14}... and {} more\n", shown.concat(), "", omitted.len()),
    }
}

/// Formats the summary of a run. `room` is the number of lines available, or `None` to print all
/// details.
pub(crate) fn summary(
    record: &Record,
    wall_ns: u64,
    overrides: &str,
    room: Option<usize>,
) -> String {
    let head = &record.head;
    let mut top = headline_and_measures(record, wall_ns, overrides);
    top += &elide(&place_lines(head), room.map_or(usize::MAX, |_| PLACE_LINES), "", "place");
    let stalled = head.legally_stuck.iter().map(|why| format!("stalled       {why}\n"));
    let stalled: String = stalled.collect();
    let faults = record.faults.iter().map(|band| {
        let until = band.to_ns.map_or("the end".to_owned(), |to| Span(to).to_string());
        format!(
            "fault         {} {} from {} to {until}\n",
            band.kind,
            band.label,
            Span(band.from_ns)
        )
    });
    let faults: Vec<String> = faults.collect();
    let faults = |limit| elide(&faults, limit, "injected      ", "fault");
    let (rows, unexercised) = checks(head);
    let Some(room) = room else {
        top += &format!("messages      {}\n", messages(head));
        return [top, faults(FAULT_LINES[1]), stalled, check_lines(&rows).concat(), unexercised]
            .concat();
    };
    let (held, notable): (Vec<_>, Vec<_>) = rows
        .into_iter()
        .partition(|(check, _)| check.status == CheckStatus::Holds && check.checked_as.is_none());
    let notable = check_lines(&merge_inconclusive(notable)).concat();
    let room =
        room.saturating_sub([&*top, &stalled, &notable, &unexercised].concat().lines().count());
    let faults = faults(FAULT_LINES[0].min(room / 2));
    // Passing expectations are listed if there is room. Passing properties share the one remaining
    // line.
    let expectations = held.iter().filter(|(_, measured)| measured.is_some()).count();
    let limit = room.saturating_sub(faults.lines().count()).min(expectations + 1);
    let held = elide(&check_lines(&held), limit, &format!("{GREEN}holds{PLAIN}         "), "check");
    [top, faults, stalled, notable, held, unexercised].concat()
}

/// Formats the first violation without its causal chain, and further violations on one line each.
pub(crate) fn short_violations(
    record: &mut Record,
    found: &[Violation],
    code: Option<&str>,
) -> String {
    let Some((first, others)) = found.split_first() else { return String::new() };
    let mut first = first.clone();
    // Shorten only the explanation of a history, whose operations the HTML report draws. Other
    // details, such as a program's error output, appear nowhere else.
    if let Some(explanation) = &mut first.explanation
        && !explanation.bars.is_empty()
        && explanation.details.len() > EXPLANATION_LINES
    {
        let omitted = explanation.details.len() + 1 - EXPLANATION_LINES;
        explanation.details.drain(1..omitted);
        explanation.details[0] = format!("... {omitted} earlier lines");
    }
    // Take the trace out temporarily, so that `violations` prints no causal chain.
    let trace = std::mem::take(&mut record.trace);
    // Nondeterminism and panics are printed in full, with the diverging events or the source
    // location.
    let (whole, others): (Vec<_>, Vec<_>) = others
        .iter()
        .cloned()
        .partition(|one| matches!(one.kind, ViolationKind::Nondeterminism | ViolationKind::Panic));
    let mut text = violations(record, &[vec![first], whole].concat(), code);
    record.trace = trace;
    for one in others {
        let (at, message) = (SimTime(one.at_ns), lines(&one.message).join("\n  "));
        text += &format!(
            "{RED}violated{PLAIN}: {BOLD}{}{PLAIN} at {at}: {message}\n",
            record.head.property_title(&one.property)
        );
    }
    text
}

fn headline_and_measures(record: &Record, wall_ns: u64, overrides: &str) -> String {
    let (head, mut out) = (&record.head, String::new());
    let mut line = |text: String| writeln!(out, "{text}").expect("writing to a String cannot fail");
    line(format!(
        "{}  {BOLD}{}{PLAIN}{overrides}",
        badge(head.verdict),
        escape_controls(&head.title)
    ));
    line(format!(
        "{DIM}{} · seed {} · digest {} · {} simulated in {}, {}{PLAIN}",
        escape_controls(&head.scenario),
        head.seed,
        head.digest,
        Span(head.virtual_ns),
        rounded(wall_ns),
        counted(head.events, "event"),
    ));
    let colour = if head.warnings().is_empty() { BOLD } else { YELLOW };
    line(format!("{colour}{}{PLAIN}\n", escape_controls(&head.labelled(&head.headline()))));
    let work = head.work();
    work.iter().flat_map(|work| work_lines(record, work)).for_each(&mut line);
    let definitions = head.definitions();
    let figure = |one: &KeyFigure| {
        let metric = definitions.get(&one.metric);
        format!(
            "{} {}",
            metric.heading(),
            super::variants::shown_metric(&metric, Some(one.value as f64))
        )
    };
    let figures: Vec<String> = head
        .key_figures()
        .iter()
        .filter(|one| work.is_none_or(|work| !work.repeats(&one.metric)))
        .map(figure)
        .collect();
    if !figures.is_empty() {
        line(format!("key figures   {}", escape_controls(&figures.join(" · "))));
    }
    out
}

fn work_lines(record: &Record, work: &Work) -> Vec<String> {
    let mut lines = Vec::from_iter(work.recovery.map(|recovery| {
        let total = recovery.total_ns().map_or("not recovered".to_owned(), rounded);
        let mut parts =
            vec![format!("{total} from the failure at {}", rounded(recovery.failed_ns))];
        parts.extend(
            recovery.phases().iter().map(|(phase, ns)| format!("{phase} {}", rounded(*ns))),
        );
        format!("recovery      {}", parts.join(" · "))
    }));
    let o = record.head.operations;
    let [called, ok, failed, unanswered] = [o.called, o.ok, o.failed, o.unknown].map(grouped);
    let operations =
        format!("operations    {called} called: {ok} ok, {failed} failed, {unanswered} unanswered");
    let mut rate = format!("{:.1} {}", work.throughput_per_s, work.rate_unit());
    rate.extend(record.notable_outage(work).map(|ns| format!(" · longest outage {}", rounded(ns))));
    let is_output = work.unit == WorkUnit::Records;
    let records = counted(work.completed, "distinct record");
    lines.push(if is_output {
        format!("output        {records} · {rate}")
    } else {
        format!("{operations} · {rate}")
    });
    if let Some(l) = work.latency_ns {
        let [p50, p90, p99, p999, max] = [l.p50, l.p90, l.p99, l.p999, l.max].map(rounded);
        let max = match record.head.pending_beyond_max_latency().filter(|_| !is_output) {
            Some(age) => format!("{max} · oldest pending {}", rounded(age.0)),
            None => max,
        };
        lines.push(format!(
            "latency       p50 {p50} · p90 {p90} · p99 {p99} · p99.9 {p999} · max {max}"
        ));
    }
    if is_output && o.called > 0 {
        lines.push(format!("{operations} (the workload's calls, not the job's input)"));
    }
    lines
}

/// Formats the operations and latency of the clients in each place.
fn place_lines(head: &RunSummary) -> Vec<String> {
    let places = head.client_places();
    let width = places.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    let line = |(name, [calls, ok, p50, p99]): (&str, [u64; 4])| {
        let latency = match ok {
            0 => String::new(),
            _ => format!("p50 {} · p99 {} · ", rounded(p50), rounded(p99)),
        };
        let (name, ok, calls) = (escape_controls(name), grouped(ok), grouped(calls));
        format!("clients in    {name:<width$}  {latency}{ok} of {calls} ok\n")
    };
    places.into_iter().map(line).collect()
}

fn messages(head: &RunSummary) -> String {
    let m = &head.messages;
    let mut text = format!("{} sent, {} delivered", grouped(m.sent), grouped(m.delivered));
    let causes = [
        ("duplicated", m.duplicated),
        ("lost", m.dropped.loss),
        ("cut off", m.dropped.cut),
        ("without a route", m.dropped.no_route),
        ("to nodes that were down", m.dropped.down),
        ("refused", m.dropped.refused),
        ("overflowed", m.dropped.overflow),
        ("corrupt", m.dropped.corrupt),
        ("in flight", m.in_flight),
    ];
    for (cause, count) in causes.into_iter().filter(|(_, count)| *count > 0) {
        write!(text, ", {} {cause}", grouped(count)).expect("writing to a String cannot fail");
    }
    text
}

/// A check, with its measurement if it is an expectation.
type CheckRow = (Check, Option<String>);

/// Returns a row for each expectation and for each property that no expectation names. Properties
/// that were not exercised are returned separately, as one line.
fn checks(head: &RunSummary) -> (Vec<CheckRow>, String) {
    let measured = head.expectations.iter().map(|one| Some(head.describe_measured(one)));
    let mut rows: Vec<_> = head.expectation_checks().into_iter().zip(measured).collect();
    let mut unexercised = Vec::new();
    for check in head.property_checks() {
        let names_it = |one: &Measured| Measured::key_of(&one.expect) == check.name;
        match check.status {
            _ if head.expectations.iter().any(names_it) => {}
            CheckStatus::NotExercised => unexercised.push(check.name),
            _ => rows.push((check, None)),
        }
    }
    for (check, _) in &mut rows {
        check.name = head.labelled(&check.name);
        // A metric covers the whole run, so the number of events adds nothing.
        check.evidence.take_if(|_| Measured::bounded_metric(&check.name).is_some());
    }
    match head.labelled(&unexercised.join(", ")).as_str() {
        "" => (rows, String::new()),
        names => (rows, format!("not exercised {names}\n")),
    }
}

/// Merges expectations that are inconclusive for the same reason into one row that lists their
/// keys.
fn merge_inconclusive(rows: Vec<CheckRow>) -> Vec<CheckRow> {
    let mut merged: Vec<CheckRow> = Vec::new();
    for (check, reason) in rows {
        let same = merged.iter_mut().find(|(other, other_reason)| {
            [check.status, other.status] == [CheckStatus::Inconclusive; 2]
                && reason == *other_reason
        });
        match same {
            Some((first, _)) => {
                first.name =
                    format!("{}, {}", Measured::key_of(&first.name), Measured::key_of(&check.name));
                first.evidence = None;
            }
            None => merged.push((check, reason)),
        }
    }
    merged
}

fn check_lines(rows: &[CheckRow]) -> Vec<String> {
    let name = |check: &Check| escape_controls(check.checked_as.as_ref().unwrap_or(&check.name));
    let widths = rows.iter().map(|(check, _)| name(check).chars().count());
    let width = widths.max().unwrap_or(0).min(MAX_NAME_WIDTH);
    let mut out = Vec::new();
    for (check, measured) in rows {
        let (colour, status) = match check.status {
            CheckStatus::Holds => (GREEN, "holds"),
            CheckStatus::Violated => (RED, "violated"),
            CheckStatus::ViolatedAsExpected => (YELLOW, "violated"),
            _ if measured.is_none() => (YELLOW, "undecided"),
            _ => (YELLOW, "inconclusive"),
        };
        let found = match (check.status, measured.as_deref().map(escape_controls)) {
            _ if check.checked_as.is_some() => {
                Some(format!("in place of {}", escape_controls(&check.name)))
            }
            (CheckStatus::ViolatedAsExpected, _) => Some("as expected".to_owned()),
            (CheckStatus::Inconclusive, reason) => reason,
            (CheckStatus::Holds, _) if Measured::required_property(&check.name).is_some() => None,
            (_, Some(at)) if Measured::is_violation(&at) => Some(at),
            (_, found) => found
                .map(|text| format!("{DIM}measured{PLAIN} {}", shorten(&text, MAX_MEASURED_WIDTH))),
        };
        let examined =
            check.evidence.iter().map(|evidence| format!("{DIM}examined{PLAIN} {evidence}"));
        let details = found.into_iter().chain(examined).collect::<Vec<_>>().join(" · ");
        out.push(format!("{colour}{status:<13}{PLAIN} {:<width$}  {details}\n", name(check)));
    }
    out
}

/// Formats a duration, rounded to three significant digits or, from one second up, to milliseconds.
pub(crate) fn rounded(ns: u64) -> String {
    let unit = match ns {
        0..1_000 => 1,
        1_000..10_000 => 10,
        10_000..100_000 => 100,
        100_000..1_000_000 => 1_000,
        1_000_000..10_000_000 => 10_000,
        10_000_000..100_000_000 => 100_000,
        _ => 1_000_000,
    };
    Span((ns.saturating_add(unit / 2)) / unit * unit).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_rounded_and_grouped() {
        assert_eq!(grouped(0), "0");
        assert_eq!(grouped(123), "123");
        assert_eq!(grouped(1_234_567), "1 234 567");
        assert_eq!([0, 1, 2_000].map(|n| counted(n, "run")), ["0 runs", "1 run", "2 000 runs"]);
        assert_eq!(rounded(1_234_567), "1.23ms");
        assert_eq!(rounded(412_345_678), "412ms");
        assert_eq!(rounded(999), "999ns");
        assert_eq!(shorten("abcdef", 4), "abc…");
    }
}
