//! A Gantt chart of activities that pass through stages, such as checkpoints.

use maud::{Markup, html};
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{Record, StageChange};

use crate::chart::axis::real;
use crate::chart::legend::Legend;
use crate::chart::table::Table;
use crate::chart::timeline::Timeline;
use crate::chart::{Chart, Color, Figure, Pen, Quantity, SMALL, WIDTH, bar, lanes, text};
use crate::format::{self, text_width};

/// The final stages that colour an activity's whole bar.
const OUTCOMES: [&str; 4] = ["complete", "aborted", "expired", "subsumed"];
const MAX_ROWS: usize = 20;
const ROW: f64 = 16.0;
const OVERVIEW_HEIGHT: f64 = 300.0;

/// The stages of one activity; never empty.
type Activity<'a> = Vec<&'a StageChange>;

fn duration(activity: &Activity<'_>) -> u64 {
    activity[activity.len() - 1].at_ns.saturating_sub(activity[0].at_ns)
}

pub(super) fn draw(record: &Record) -> Vec<Figure> {
    let mut rows: Vec<Activity<'_>> = Vec::new();
    let time = Quantity::time();
    let mut table = Table::new(&["Activity", &time.heading(), "Stage"]);
    for change in record.stages.iter().filter(|change| change.begins.is_none()) {
        let at = time.cell(real(change.at_ns));
        table.rows.push(vec![change.of.as_str().into(), at, change.stage.as_str().into()]);
        match rows.iter_mut().rfind(|row| row[0].of == change.of) {
            Some(row) => row.push(change),
            None => rows.push(vec![change]),
        }
    }
    let Some(first) = rows.first().map(|row| row[0]) else { return Vec::new() };
    // `checkpoint 1` and `checkpoint 2` become the rows 1 and 2 of "Checkpoint timeline".
    let prefix = first.of.rfind(' ').map(|space| &first.of[..=space]);
    let prefix = prefix.filter(|prefix| rows.iter().all(|row| row[0].of.starts_with(prefix)));
    let title = format!("{}timeline", format::capitalize(prefix.unwrap_or("activity ")));
    let (timeline, mut stages, mut figures) = (Timeline::of(record), Vec::new(), Vec::new());
    let mut caption = "Each bar is labelled with its outcome and duration.".to_owned();
    if rows.len() > MAX_ROWS {
        if is_parallel(&rows) {
            let caption = format!("{} bars, in order of their start.", rows.len());
            let chart = overview(&timeline, &rows, &mut stages);
            figures.push(chart.titled(&format!("{title} overview"), &caption));
        }
        caption += &format!(" The {MAX_ROWS} longest of {} are shown.", rows.len());
        rows.compact_sort_by_key(|row| u64::MAX - duration(row));
        rows.truncate(MAX_ROWS);
        rows.compact_sort_by_key(|row| row[0].at_ns);
    }
    let legend = legend(&rows, &mut stages);
    let skip = prefix.map_or(0, str::len);
    let lanes: Vec<_> =
        rows.iter().map(|row| (&row[0].of[skip..], lane(&timeline, row, &stages))).collect();
    figures.push(lanes::stack(&timeline, &lanes, ROW, legend, table).titled(&title, &caption));
    figures
}

/// Whether most activities start before the previous one ends, like the tasks of a batch job.
fn is_parallel(rows: &[Activity<'_>]) -> bool {
    let overlapping =
        rows.windows(2).filter(|pair| pair[1][0].at_ns < pair[0][pair[0].len() - 1].at_ns);
    2 * overlapping.count() > rows.len()
}

/// The start and end of each stage, and the name that gives it its colour.
fn segments<'a>(row: &Activity<'a>) -> Vec<([u64; 2], &'a str)> {
    let (first, last) = (row[0], row[row.len() - 1]);
    if row.len() > 1 && OUTCOMES.contains(&last.stage.as_str()) {
        return vec![([first.at_ns, last.at_ns], &last.stage)];
    }
    row.windows(2).map(|pair| ([pair[0].at_ns, pair[1].at_ns], pair[0].stage.as_str())).collect()
}

/// Adds the stages of `rows` to `stages`, whose order determines the colours.
fn legend<'a>(rows: &[Activity<'a>], stages: &mut Vec<&'a str>) -> Legend {
    for (_, name) in rows.iter().flat_map(segments) {
        if !stages.contains(&name) {
            stages.push(name);
        }
    }
    let mut legend = Legend::default();
    for stage in stages.iter() {
        legend.add_color(stage, color(stages, stage));
    }
    legend
}

fn color(stages: &[&str], stage: &str) -> Color {
    Pen::nth(stages.iter().position(|known| *known == stage).unwrap_or(0)).color
}

/// Every activity as a thin bar without a label.
fn overview<'a>(
    timeline: &Timeline<'_>,
    rows: &[Activity<'a>],
    stages: &mut Vec<&'a str>,
) -> Chart {
    let (legend, time) = (legend(rows, stages), Quantity::time());
    let mut table = Table::new(&["Activity", &time.heading(), "Outcome"]);
    for last in rows.iter().filter_map(|row| row.last()) {
        let at = time.cell(real(last.at_ns));
        table.rows.push(vec![last.of.as_str().into(), at, last.stage.as_str().into()]);
    }
    let height = OVERVIEW_HEIGHT / rows.len() as f64;
    let bars = html! {
        @for (index, row) in rows.iter().enumerate() {
            @for (times, stage) in segments(row) {
                @let span = times.map(|at| timeline.x(at));
                @let y = height * (index as f64 + 0.5);
                (bar(span, y, height * 0.8, color(stages, stage), &row[0].of))
            }
        }
    };
    lanes::stack(timeline, &[("", bars)], OVERVIEW_HEIGHT, legend, table)
}

fn lane(timeline: &Timeline<'_>, row: &Activity<'_>, stages: &[&str]) -> Markup {
    let last = row[row.len() - 1];
    let outcome = match row.len() {
        1 => last.stage.clone(),
        _ => format!("{}, {}", last.stage, format::span(duration(row))),
    };
    let (before, after) = (timeline.x(row[0].at_ns) - 5.0, timeline.x(last.at_ns) + 6.0);
    let (x, anchor) = match text_width(&outcome, SMALL) {
        width if after + width <= WIDTH => (after, "start"),
        width if before - width >= timeline.x(0) => (before, "end"),
        _ => (WIDTH - 2.0, "end"),
    };
    html! {
        @for ([start, end], stage) in segments(row) {
            @let from = timeline.x(start);
            @let to = timeline.x(end).max(from + 2.0);
            @let tip = format!("{stage}, from {}", format::instant(start));
            (bar([from, to], ROW / 2.0, ROW - 4.0, color(stages, stage), &tip))
        }
        (text((x, ROW - 4.0), SMALL, anchor, &outcome))
    }
}
