//! Simulation over theory: a line for what is expected, points with intervals for what was measured.
//!
//! The picture stands alone, with its colours in it, so that a document can show it.

use maud::{Markup, PreEscaped, html};
use rehearsal_core::sort::CompactSort;

use crate::chart::axis::Axis;
use crate::chart::frame::{self, EndLabel};
use crate::chart::lines::{self, FOOT, Line};
use crate::chart::{VARIANTS, WIDTH, X0, X1};
use crate::format::px;

const TOP: u32 = 30;
const HEIGHT: u32 = 260;
/// Below the axis stands what runs along it.
const NAME: u32 = 18;
/// From such a ratio of the largest to the least value on, their axis is logarithmic.
const MANY_TIMES: f64 = 12.0;

/// A picture of what was expected and measured.
#[derive(Clone, Debug)]
pub struct Agreement {
    /// What the picture shows, for those who do not see it.
    pub about: String,
    /// What runs along it.
    pub along: String,
    /// What is measured.
    pub measure: String,
    /// One line each.
    pub lines: Vec<Expected>,
}

/// What is expected along the picture, and what was measured there.
#[derive(Clone, Debug)]
pub struct Expected {
    /// What tells it from the other lines; empty for the only one.
    pub name: String,
    /// In the order of the axis.
    pub points: Vec<Measured>,
}

/// One place of a line.
#[derive(Clone, Copy, Debug)]
pub struct Measured {
    /// Where it stands.
    pub at: f64,
    /// What is expected.
    pub expected: f64,
    /// What was measured.
    pub found: f64,
    /// Its interval.
    pub interval: [f64; 2],
}

/// Draws it as an SVG file; `None` where there is nothing to draw.
pub fn draw(picture: &Agreement) -> Option<String> {
    let points = || picture.lines.iter().flat_map(|line| &line.points);
    let is_there = |value: &f64| value.is_finite();
    let values = || points().flat_map(|at| [at.expected, at.interval[0], at.interval[1]]);
    let most = values().filter(is_there).reduce(f64::max)?;
    let least = values().filter(is_there).reduce(f64::min)?;
    let (x, y) = (along(picture), up(least, most));
    let hues = || VARIANTS.into_iter().cycle();
    let line = |(line, hue): (&Expected, _)| {
        let pieces = vec![line.points.iter().map(|at| (at.at, at.expected)).collect()];
        Line { pieces, hue, width: 2 }
    };
    let drawn: Vec<Line> = picture.lines.iter().zip(hues()).map(line).collect();
    let labels = picture.lines.iter().zip(hues()).filter(|(line, _)| !line.name.is_empty());
    let labels: Vec<EndLabel<'_>> = labels
        .filter_map(|(line, hue)| {
            Some(EndLabel { value: line.points.last()?.expected, text: &line.name, hue })
        })
        .collect();
    let foot = f64::from(TOP + HEIGHT);
    let place =
        |at: f64, value: f64| (x.between(at, X0, X1), y.between(value, foot, f64::from(TOP)));
    let found = |at: &Measured| -> Markup {
        let (middle, height) = place(at.at, at.found);
        let [low, high] = at.interval.map(|end| place(at.at, end).1);
        html! {
            line x1=(px(middle)) x2=(px(middle)) y1=(px(low)) y2=(px(high)) {}
            circle cx=(px(middle)) cy=(px(height)) r="3.5" {}
        }
    };
    let content = html! {
        style { (PreEscaped(include_str!("agreement.css"))) }
        rect class="ground" width=(WIDTH) height=(TOP + HEIGHT + FOOT + NAME) {}
        text x="8" y="18" { (picture.measure) ": lines are expected, points were measured" }
        (PreEscaped(lines::draw(&x, Some(&y), &drawn, TOP, HEIGHT)))
        @for (line, hue) in picture.lines.iter().zip(hues()) {
            g class=(format!("found {}", hue.class())) { @for at in &line.points { (found(at)) } }
        }
        (frame::end_labels(&y, &labels, TOP, HEIGHT))
        text x=(px(f64::midpoint(X0, X1))) y=(TOP + HEIGHT + FOOT + 10) text-anchor="middle" {
            (picture.along)
        }
    };
    let svg = frame::svg(TOP + HEIGHT + FOOT + NAME, &picture.about, &content);
    Some(format!("{}\n", svg.into_string()))
}

fn along(picture: &Agreement) -> Axis {
    let mut places: Vec<f64> =
        picture.lines.iter().flat_map(|line| &line.points).map(|at| at.at).collect();
    places.compact_sort_by(f64::total_cmp);
    places.dedup();
    // Of many places a few are named.
    let every = places.len().div_ceil(12).max(1);
    let named = places.iter().enumerate();
    let texts: Vec<(f64, String)> = named
        .map(|(n, at)| (*at, if n % every == 0 { number(*at) } else { String::new() }))
        .collect();
    let texts: Vec<(f64, &str)> = texts.iter().map(|(at, text)| (*at, text.as_str())).collect();
    Axis::values(&texts)
}

/// The axis of the values: from zero where they are alike, logarithmic where they are not.
fn up(least: f64, most: f64) -> Axis {
    if least <= 0.0 || most / least < MANY_TIMES {
        return Axis::count(most);
    }
    let decade = libm::pow(10.0, libm::floor(libm::log10(least)));
    let marks = std::iter::successors(Some(decade), |at| Some(at * 10.0))
        .take_while(|at| *at <= most * 10.0)
        .flat_map(|at| [at, at * 2.0, at * 5.0])
        .filter(|at| *at > least / 2.5 && *at < most * 2.5);
    let marks: Vec<(f64, String)> = marks.map(|at| (at, number(at))).collect();
    let marks: Vec<(f64, &str)> = marks.iter().map(|(at, text)| (*at, text.as_str())).collect();
    Axis::values(&marks)
}

/// A number with three significant digits.
fn number(x: f64) -> String {
    if x == 0.0 || x.abs() >= 1000.0 {
        return format!("{x:.0}");
    }
    let size = libm::floor(libm::log10(x.abs()));
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a few decimals")]
    let decimals = (2.0 - size).clamp(0.0, 9.0) as usize;
    let text = format!("{x:.decimals$}");
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_and_points_are_there() {
        let at = |at: f64| Measured { at, expected: at, found: at, interval: [at * 0.9, at * 1.1] };
        let line = |name: &str| Expected { name: name.to_owned(), points: vec![at(1.0), at(40.0)] };
        let picture = Agreement {
            about: "a test".to_owned(),
            along: "load".to_owned(),
            measure: "wait".to_owned(),
            lines: vec![line("one"), line("two")],
        };
        let svg = draw(&picture).unwrap();
        assert_eq!(svg.matches("<circle").count(), 4, "{svg}");
        assert!(svg.contains("load") && svg.contains(">two<"), "{svg}");
        assert_eq!(draw(&Agreement { lines: Vec::new(), ..picture }), None);
        assert_eq!([0.0, 0.05, 2.5, 12_345.0].map(number), ["0", "0.05", "2.5", "12345"]);
    }
}
