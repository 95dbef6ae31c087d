//! What was told of parts of a protocol that are no nodes: their courses over time, and the stages of what took
//! a while.

use maud::{Markup, html};
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::metrics::is_span;
use rehearsal_sim::record::{Course, Record, StageChange};

use super::lanes::{Lanes, area, in_time};
use super::{Drawing, ENDED_AT_ZERO};
use crate::chart::axis::real;
use crate::chart::frame::TimeFrame;
use crate::chart::{SMALL, VARIANTS, X0, X1};
use crate::format::{self, px, text_width};

/// More rows of stages can not be told apart.
const MOST_ROWS: usize = 40;
/// Anything narrower is not seen.
const NARROWEST: f64 = 2.0;

/// A picture for each course: a lane for each part.
pub(crate) fn draw(record: &Record) -> Drawing {
    let courses = record.courses.iter().filter(|course| course.percentile.is_none());
    let courses: Vec<&Course> = courses.collect();
    let Some(width) = courses.first().map(|course| format::span(course.bucket_ns)) else {
        return Drawing::Absent;
    };
    let Some(frame) = TimeFrame::new(record) else {
        return Drawing::Nothing(ENDED_AT_ZERO);
    };
    // Everywhere in the order in which the parts were first heard of.
    let mut order: Vec<&str> = Vec::new();
    for (name, _) in courses.iter().flat_map(|course| &course.lanes) {
        if !order.contains(&name.as_str()) {
            order.push(name);
        }
    }
    // What was done again is little beside the rush of catching up: it has a picture with a scale of its own as well.
    let again = |course: &Course| Course {
        name: format!("{}_done_again", course.name),
        lanes: course.again.clone(),
        ..course.clone()
    };
    let both =
        |course: &&Course| [one(&frame, course, &order), one(&frame, &again(course), &order)];
    let drawn = courses.iter().flat_map(both).flatten();
    let drawn: Vec<(String, Markup)> = drawn.collect();
    let svg = html! { @for (title, svg) in &drawn { h3 { (title) } (svg) } };
    let mut caption = format!(
        "In steps of {width}. The lanes of a picture have one scale; behind each stands its highest step. Look for \
         the first lane that fills up, and for who fills up before it."
    );
    if courses.iter().any(|course| !course.again.is_empty()) {
        caption += " What is orange had been done before, and was done again after a failure; what a sink gives away at \
                    once is there twice.";
    }
    Drawing::Figure { svg: svg.into_string(), caption }
}

/// A course, and what it is called.
fn one(frame: &TimeFrame<'_>, course: &Course, order: &[&str]) -> Option<(String, Markup)> {
    let words = course.name.trim_end_matches("_ns").replace('_', " ");
    let (title, in_steps): (String, fn(f64) -> String) =
        match (course.is_sum, is_span(&course.name)) {
            // So many nanoseconds of each nanosecond.
            (true, true) => (format!("{words}, how many at a time"), format::rate),
            (true, false) => (format!("{words} per second"), format::rate),
            (false, true) => (format!("{words}, at most"), longest),
            (false, false) => (format!("{words}, at most"), format::rate),
        };
    let unit = match (course.is_sum, is_span(&course.name)) {
        (true, true) => real(course.bucket_ns),
        (true, false) => real(course.bucket_ns) / 1e9,
        (false, _) => 1.0,
    };
    let values =
        |buckets: &[u64]| buckets.iter().map(|one| real(*one) / unit).collect::<Vec<f64>>();
    let peak = |buckets: &[u64]| values(buckets).into_iter().fold(0.0, f64::max);
    let most = course.lanes.iter().map(|(_, buckets)| peak(buckets)).fold(0.0, f64::max);
    if most <= 0.0 {
        return None;
    }
    let mut parts: Vec<&(String, Vec<u64>)> = course.lanes.iter().collect();
    parts.compact_sort_by_key(|(name, _)| order.iter().position(|known| known == name));
    let names = parts.iter().map(|(name, _)| name.as_str());
    let lanes = Lanes::new(names.enumerate().collect());
    let top = f64::from(frame.top());
    let drawn = parts.iter().enumerate().map(|(number, (name, buckets))| {
        let (foot, high) = (lanes.foot(top, number), lanes.row - 4.0);
        let area = |buckets: &[u64]| {
            let heights: Vec<f64> = values(buckets).iter().map(|value| value / most).collect();
            area(frame, course.bucket_ns, &heights, foot, high)
        };
        let again = course.again.iter().find(|(known, _)| known == name);
        html! {
            path class="area blue" d=(area(buckets)) {}
            @if let Some((_, again)) = again { path class="area vermilion" d=(area(again)) {} }
            (lanes.labels(top, number, &format!("≤ {}", in_steps(peak(buckets)))))
        }
    });
    let drawn: Vec<Markup> = drawn.collect();
    let svg = in_time(frame, &format!("{title}, over virtual time."), &lanes, &drawn);
    Some((title, svg))
}

#[allow(
    clippy::cast_sign_loss,
    clippy::cast_possible_truncation,
    reason = "a time that was whole before"
)]
fn longest(ns: f64) -> String {
    format::span(ns as u64)
}

/// What took a while, from stage to stage.
struct Row<'a> {
    of: &'a str,
    changes: Vec<&'a StageChange>,
}

impl Row<'_> {
    fn took(&self) -> u64 {
        let ends = self.changes.first().zip(self.changes.last());
        ends.map_or(0, |(first, last)| last.at_ns - first.at_ns)
    }
}

/// `checkpoint 1` and `checkpoint 2` are the checkpoints 1 and 2.
fn short_names<'a>(rows: &[Row<'a>]) -> (&'a str, Vec<&'a str>) {
    let split = |row: &Row<'a>| row.of.rsplit_once(' ');
    match rows.iter().map(split).collect::<Option<Vec<_>>>() {
        Some(parts) if parts.iter().all(|(common, _)| *common == parts[0].0) => {
            (parts[0].0, parts.iter().map(|(_, own)| *own).collect())
        }
        _ => ("", rows.iter().map(|row| row.of).collect()),
    }
}

/// A bar for everything that has stages.
pub(crate) fn stages(record: &Record) -> Drawing {
    let mut rows: Vec<Row<'_>> = Vec::new();
    for change in record.stages.iter().filter(|change| change.begins.is_none()) {
        match rows.iter_mut().find(|row| row.of == change.of) {
            Some(row) => row.changes.push(change),
            None => rows.push(Row { of: &change.of, changes: vec![change] }),
        }
    }
    if rows.is_empty() {
        return Drawing::Absent;
    }
    let Some(frame) = TimeFrame::new(record) else {
        return Drawing::Nothing(ENDED_AT_ZERO);
    };
    let all = rows.len();
    if all > MOST_ROWS {
        let mut longest: Vec<u64> = rows.iter().map(Row::took).collect();
        longest.compact_sort_by(|a, b| b.cmp(a));
        rows.retain(|row| row.took() >= longest[MOST_ROWS - 1]);
        rows.truncate(MOST_ROWS);
    }
    let mut met: Vec<&str> = Vec::new();
    for change in
        rows.iter().flat_map(|row| row.changes.split_last()).flat_map(|(_, before)| before)
    {
        if !met.contains(&change.stage.as_str()) {
            met.push(&change.stage);
        }
    }
    let hue = |stage: &str| {
        let place = met.iter().position(|known| *known == stage).unwrap_or(0);
        VARIANTS[place % VARIANTS.len()].class()
    };
    let (common, names) = short_names(&rows);
    let mut lanes = Lanes::new(names.into_iter().enumerate().collect());
    lanes.row = lanes.row.min(18.0);
    let top = f64::from(frame.top());
    let drawn = rows.iter().enumerate().map(|(number, row)| {
        let (foot, high) = (lanes.foot(top, number), lanes.row - 5.0);
        let at = |ns: u64| frame.axis.between(real(ns), X0, X1);
        let pieces = row.changes.windows(2).map(|pair| (at(pair[0].at_ns), at(pair[1].at_ns), pair[0]));
        let pieces: Vec<(f64, f64, &StageChange)> = pieces.collect();
        let (last, size) = (row.changes.last().expect("a row has one"), SMALL.min(lanes.row - 1.0));
        let ended = match row.changes.len() {
            1 => last.stage.clone(),
            _ => format!("{}, {}", last.stage, format::span(row.took())),
        };
        let (from, to) = (at(row.changes[0].at_ns), at(last.at_ns) + 5.0);
        let flips = to + text_width(&ended, size) > X1 + 60.0;
        html! {
            @for (from, to, change) in pieces {
                rect class=(format!("area {}", hue(&change.stage))) x=(px(from)) y=(px(foot - high))
                    width=(px((to - from).max(NARROWEST))) height=(px(high)) {
                    title { (row.of) ": " (change.stage) ", from " (format::instant(change.at_ns)) }
                }
            }
            (lanes.labels(top, number, ""))
            text class="node-name halo" x=(px(if flips { from - 5.0 } else { to })) y=(px(foot - 6.0))
                text-anchor=(if flips { "end" } else { "start" }) { (ended) }
        }
    });
    let drawn: Vec<Markup> = drawn.collect();
    let svg = in_time(&frame, "What took a while, from stage to stage.", &lanes, &drawn);
    let names = VARIANTS.iter().cycle().copied().zip(met.iter().copied());
    let what = if common.is_empty() { String::new() } else { format!(" is a {common}, and") };
    let mut caption = format!("Each bar{what} ends with how it ended, and how long that took.");
    if all > rows.len() {
        caption += &format!(" Of {}, these took longest.", format::count(all as u64));
    }
    Drawing::Figure { svg: html! { (svg) (super::nodes::legend(names)) }.into_string(), caption }
}
