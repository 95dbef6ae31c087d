//! Formats validation results as text and JSON.

use rehearsal_experiments::table::table;
use rehearsal_experiments::validate::{Failed, Method, PointVerdict, Row, Verdict};
use serde::Serialize;

use crate::cli::console::escape_controls;
use crate::cli::print::{self, BOLD, DIM, PLAIN, RED, counted, grouped};

/// The `--json` output.
#[derive(Serialize)]
struct Output<'v> {
    version: &'static str,
    holds: bool,
    checks: &'v [Verdict],
}

/// Formats the results of all checks as one JSON object.
pub(super) fn json(verdicts: &[Verdict]) -> String {
    let holds = verdicts.iter().all(|verdict| verdict.holds);
    let output = Output { version: env!("CARGO_PKG_VERSION"), holds, checks: verdicts };
    let text = serde_json::to_string(&output).expect("the output serializes to JSON");
    format!("{text}\n")
}

/// Formats one check. `wrong` is set for `--wrong`, which runs the check with a setting that it
/// must reject.
pub(super) fn text(verdict: &Verdict, wrong: bool) -> String {
    let badge = print::badge(if verdict.holds {
        rehearsal_sim::record::RunVerdict::Pass
    } else {
        rehearsal_sim::record::RunVerdict::Fail
    });
    let (check, title) = (escape_controls(&verdict.check), escape_controls(&verdict.title));
    let outcome = match (wrong, verdict.rejected) {
        (false, _) => "",
        (true, true) => ": wrong setting rejected, as expected",
        (true, false) => ": wrong setting not rejected",
    };
    let mut text = format!("{badge}  {BOLD}{check} {title}{PLAIN}{outcome}\n");
    text += &format!("{DIM}{}{PLAIN}\n", escape_controls(&verdict.source));
    for note in notes(verdict) {
        text += &format!("{}\n", escape_controls(&note));
    }
    text += &rows(verdict);
    text + &failures(&verdict.points) + "\n"
}

/// The lines above a check's table, in the terminal and on the page.
pub(super) fn notes(verdict: &Verdict) -> Vec<String> {
    let methods: Vec<&str> = verdict.methods.iter().map(|method| method.name()).collect();
    let wrong: Vec<String> = verdict.wrong_setting.iter().map(|set| format!("`{set}`")).collect();
    let notes = [
        ("Method", methods.join(", ")),
        ("Band", verdict.band_reason.clone().unwrap_or_default()),
        ("Differs from the source", verdict.difference.clone().unwrap_or_default()),
        ("Must reject", wrong.join(", ")),
    ];
    let present = notes.iter().filter(|(_, text)| !text.is_empty());
    present.map(|(label, text)| format!("{label}: {}", text.trim().replace('\n', " "))).collect()
}

/// The cells of one row, from the point's name to its run count. The terminal and the Markdown page
/// share them.
pub(super) fn cells(point: &PointVerdict, row: &Row) -> [String; 7] {
    let runs = if row.method == Method::Formula { "-".to_owned() } else { grouped(point.runs) };
    [&point.name, &row.name, &row.expected, &row.measured, &row.band, row.method.name(), &runs]
        .map(escape_controls)
}

/// The summary line.
pub(super) fn summary(verdicts: &[Verdict], wrong: bool) -> String {
    let failing = verdicts.iter().filter(|verdict| !verdict.holds);
    let failing: Vec<String> = failing.map(|verdict| escape_controls(&verdict.check)).collect();
    let runs: u64 =
        verdicts.iter().flat_map(|verdict| &verdict.points).map(|point| point.runs).sum();
    let all = counted(verdicts.len() as u64, "check");
    let runs = if runs == 0 { "formulas only".to_owned() } else { counted(runs, "run") };
    match &failing[..] {
        [] if wrong => format!("{all}, {runs}: every wrong setting was rejected\n"),
        some if wrong => {
            format!("{all}, {runs}: wrong setting not rejected by {}\n", some.join(", "))
        }
        [] => format!("{all}, {runs}: all hold\n"),
        [one] => format!("{all}, {runs}: 1 does not hold: {one}\n"),
        more => format!("{all}, {runs}: {} do not hold: {}\n", more.len(), more.join(", ")),
    }
}

/// Formats a table with one row for each expectation of each point.
fn rows(verdict: &Verdict) -> String {
    let head = ["", "point", "measure", "expected", "measured", "band", "method", "runs"];
    let mut lines = vec![head.map(str::to_owned).to_vec()];
    for point in &verdict.points {
        for row in &point.expects {
            let mark = if row.holds { "ok" } else { "NO" };
            lines.push([format!("  {mark}")].into_iter().chain(cells(point, row)).collect());
        }
    }
    // Omit the point column if it is empty.
    let is_named = lines.iter().skip(1).any(|line| !line[1].is_empty());
    if !is_named {
        for line in &mut lines {
            drop(line.remove(1));
        }
    }
    let mut left = vec![true; lines[0].len()];
    left.last_mut().into_iter().for_each(|runs| *runs = false);
    table(&left, &lines)
}

/// Formats the reason for each failed expectation and failed run.
fn failures(points: &[PointVerdict]) -> String {
    let mut text = String::new();
    for point in points {
        let place = if point.name.is_empty() {
            String::new()
        } else {
            format!("{}: ", escape_controls(&point.name))
        };
        for Row { name, why, .. } in point.expects.iter().filter(|row| !row.holds) {
            text += &format!(
                "  {RED}{place}{}{PLAIN}: {}\n",
                escape_controls(name),
                escape_controls(why)
            );
        }
        if let Some(Failed { what, reproduce }) = &point.failure {
            let runs = counted(point.failed_runs, "run");
            text += &format!("  {RED}{place}{runs} failed{PLAIN}: {}\n", escape_controls(what));
            text += &format!("  reproduce: {reproduce}\n");
        }
    }
    text
}
