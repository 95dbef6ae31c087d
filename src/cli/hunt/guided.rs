//! `rehearsal hunt --strategy guided`: counts the runs that guided search needs to detect each
//! planted bug.

use rehearsal_experiments::explore::Guided;
use rehearsal_experiments::hunt::Target;
use rehearsal_experiments::hunt::guided::{Limits, Row};
use rehearsal_experiments::table;
use rehearsal_scenarios::Loaded;
use rehearsal_sim::vocabulary::labelled;
use serde_json::json;

use super::Args;
use crate::cli::print::grouped;
use crate::cli::{Exit, Failure, console, options, results};

pub(super) const PAGE: &str = "guided-search.md";

pub(super) fn main(
    targets: &[Target],
    loaded: &[Loaded],
    args: &Args,
    completed: impl Fn(&'static str),
) -> Result<Exit, Failure> {
    let limits = Limits {
        seed: args.seed.unwrap_or(1),
        runs: args.runs.unwrap_or(Guided::DEFAULT_RUNS),
        swarm_runs: args.swarm_runs.unwrap_or(0),
    };
    let options = options::runner(args.jobs, args.check_budget);
    let mut rows = Vec::new();
    for (target, loaded) in targets.iter().zip(loaded) {
        let row = target.hunt_guided(loaded, limits, options)?;
        completed(row.bug);
        rows.push(row);
    }
    let written = args
        .out
        .as_ref()
        .map(|folder| results::put_file(&folder.join(PAGE), markdown(&rows, limits)));
    if args.json {
        let version = env!("CARGO_PKG_VERSION");
        console::out(&format!(
            "{}\n",
            json!({ "version": version, "strategy": "guided", "limits": limits, "rows": rows })
        ))?;
    } else {
        let cells = cells(&rows, limits);
        let lines = table::lines(&table::fitted(&vec![true; cells[0].len()]), &cells);
        console::out(&format!("{}\n\n{}\n", lines.join("\n"), summary(&rows, limits)))?;
    }
    written.transpose()?;
    let mut exit = Exit::Held;
    for row in &rows {
        if let Some(reason) = &row.inconclusive {
            console::err(&format!("{}: {}\n", row.bug, console::escape_controls(reason)));
            exit = Exit::Inconclusive;
        }
    }
    let is_missed = |row: &Row| row.guided.is_none() && row.inconclusive.is_none();
    Ok(if rows.iter().any(is_missed) { Exit::Violated } else { exit })
}

/// Builds the rows of the results table, starting with the header.
fn cells(rows: &[Row], limits: Limits) -> Vec<Vec<String>> {
    let runs = |runs: Option<u64>| runs.map_or_else(|| "-".to_owned(), grouped);
    let row = |row: &Row| {
        let miss = if row.inconclusive.is_some() { "inconclusive" } else { "not found" };
        let property = row.property.as_deref().unwrap_or(miss);
        [
            row.bug,
            &console::escape_controls(&row.scenario),
            &labelled(row.labels, property),
            &runs(row.guided),
            &runs(row.swarm),
        ]
        .map(str::to_owned)
    };
    let header =
        ["bug", "hunted with", "caught by", "guided runs", "swarm runs"].map(str::to_owned);
    let columns = header.len() - usize::from(limits.swarm_runs == 0);
    std::iter::once(header).chain(rows.iter().map(row)).map(|row| row[..columns].to_vec()).collect()
}

fn summary(rows: &[Row], Limits { seed, runs, swarm_runs }: Limits) -> String {
    let found = rows.iter().filter_map(|row| row.guided).count();
    let mut text = format!(
        "Guided search with seed {seed} found {found} of {} within {} runs each.",
        rows.len(),
        grouped(runs)
    );
    if swarm_runs > 0 {
        let found = rows.iter().filter_map(|row| row.swarm).count();
        text +=
            &format!(" The plain swarm found {found} within {} runs each.", grouped(swarm_runs));
    }
    text
}

fn markdown(rows: &[Row], limits: Limits) -> String {
    let mut cells = cells(rows, limits);
    cells.insert(1, vec!["---".to_owned(); cells[0].len()]);
    let mut page = format!(
        "# Planted bugs: guided search\n\nThe table gives the runs until the first detection of each bug.\n{}\n\
         [explore.md](../guides/explore.md) explains how to regenerate this page.\n\n",
        summary(rows, limits)
    );
    for row in cells {
        let escaped: Vec<_> =
            row.iter().map(|cell| cell.replace('|', "\\|").replace('<', "&lt;")).collect();
        page += &format!("| {} |\n", escaped.join(" | "));
    }
    page
}
