//! What came of the checks, as a table for people and as JSON.

use rehearsal_experiments::table::table;
use rehearsal_experiments::validate::{Failed, PointVerdict, Row, Verdict};
use serde::Serialize;

use crate::cli::print::{self, BOLD, DIM, PLAIN, RED, counted, grouped};
use crate::cli::say::clean;

/// What `--json` prints.
#[derive(Serialize)]
struct Output<'v> {
    version: &'static str,
    holds: bool,
    checks: &'v [Verdict],
}

/// One JSON object about all checks.
pub(super) fn json(verdicts: &[Verdict]) -> String {
    let holds = verdicts.iter().all(|verdict| verdict.holds);
    let output = Output { version: env!("CARGO_PKG_VERSION"), holds, checks: verdicts };
    let text = serde_json::to_string(&output).expect("plain data is JSON");
    format!("{text}\n")
}

/// The table of one check on the terminal.
pub(super) fn text(verdict: &Verdict) -> String {
    let badge = print::badge(match verdict.holds {
        true => rehearsal_sim::record::Judgement::Pass,
        false => rehearsal_sim::record::Judgement::Fail,
    });
    let (check, title) = (clean(&verdict.check), clean(&verdict.title));
    let mut text = format!("{badge}  {BOLD}{check} {title}{PLAIN}\n");
    text += &format!("{DIM}{}{PLAIN}\n", clean(&verdict.source));
    text += &rows(verdict);
    text + &failures(&verdict.points) + "\n"
}

/// What came of all of them, in a line.
pub(super) fn summary(verdicts: &[Verdict]) -> String {
    let failing = verdicts.iter().filter(|verdict| !verdict.holds);
    let failing: Vec<String> = failing.map(|verdict| clean(&verdict.check)).collect();
    let runs: u64 =
        verdicts.iter().flat_map(|verdict| &verdict.points).map(|point| point.runs).sum();
    let all = counted(verdicts.len() as u64, "check");
    let runs = counted(runs, "run");
    match &failing[..] {
        [] => format!("{all}, {runs}: all hold\n"),
        [one] => format!("{all}, {runs}: 1 does not hold: {one}\n"),
        more => format!("{all}, {runs}: {} do not hold: {}\n", more.len(), more.join(", ")),
    }
}

/// One line for each expectation of each point.
fn rows(verdict: &Verdict) -> String {
    let head = ["", "point", "measure", "expected", "measured", "band", "runs"];
    let mut lines = vec![head.map(str::to_owned).to_vec()];
    for point in &verdict.points {
        for row in &point.expects {
            let mark = if row.holds { "ok" } else { "NO" };
            lines.push(vec![
                format!("  {mark}"),
                clean(&point.name),
                clean(&row.name),
                row.expected.clone(),
                row.measured.clone(),
                row.band.clone(),
                grouped(point.runs),
            ]);
        }
    }
    // A column that says nothing is left out.
    let is_named = lines.iter().skip(1).any(|line| !line[1].is_empty());
    if !is_named {
        lines.iter_mut().for_each(|line| drop(line.remove(1)));
    }
    let mut left = vec![true; lines[0].len()];
    left.last_mut().into_iter().for_each(|runs| *runs = false);
    table(&left, &lines)
}

/// Why points do not hold.
fn failures(points: &[PointVerdict]) -> String {
    let mut text = String::new();
    for point in points {
        let place =
            if point.name.is_empty() { String::new() } else { format!("{}: ", clean(&point.name)) };
        for Row { name, why, .. } in point.expects.iter().filter(|row| !row.holds) {
            text += &format!("  {RED}{place}{}{PLAIN}: {}\n", clean(name), clean(why));
        }
        if let Some(Failed { what, reproduce }) = &point.failure {
            let runs = counted(point.failed_runs, "run");
            text += &format!("  {RED}{place}{runs} broke something{PLAIN}: {}\n", clean(what));
            text += &format!("  reproduce: {reproduce}\n");
        }
    }
    text
}
