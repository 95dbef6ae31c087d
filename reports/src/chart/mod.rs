//! The chart types. Each turns data into a [`Figure`], which can be shown on a page or exported.
//!
//! plotters draws the axes, grids and series (see `canvas`). The shapes in this module are for
//! annotations: fault bands, status lanes, legends and diagrams.
//!
//! Charts are styled with SVG presentation attributes alone, because slide software ignores CSS.
//! Pages map the colours to their theme.

pub(crate) mod axis;
mod bands;
pub(crate) mod bars;
mod canvas;
mod compat;
mod figure;
pub(crate) mod graph;
pub(crate) mod lanes;
pub(crate) mod legend;
mod quantity;
pub(crate) mod steps;
pub(crate) mod table;
pub(crate) mod timeline;
pub(crate) mod xy;

use maud::{Markup, html};

pub(crate) use self::figure::{Chart, Figure, section};
pub(crate) use self::quantity::Quantity;
use crate::format::px;

/// Width of every chart, in view box units.
pub(crate) const WIDTH: f64 = 820.0;
/// Left edge of the plot area.
pub(crate) const X0: f64 = 88.0;
/// Right edge of the plot area in all time plots, so that their axes line up.
pub(crate) const X1: f64 = 734.0;
const FONT_FAMILY: &str = "Arial, Helvetica, sans-serif";
pub(crate) const FONT: f64 = 14.0;
/// Font size within lanes.
pub(crate) const SMALL: f64 = 11.5;

pub(crate) type Color = &'static str;

// Okabe and Ito's colour-blind-safe palette, and neutral colours.
pub(crate) const BLUE: Color = "#0072b2";
pub(crate) const VERMILION: Color = "#d55e00";
const GREEN: Color = "#009e73";
const PURPLE: Color = "#cc79a7";
const ORANGE: Color = "#e69f00";
const SKY: Color = "#56b4e9";
const UMBER: Color = "#8a5a12";
pub(crate) const GREY: Color = "#9aa1ab";
pub(crate) const INK: Color = "#1c1f23";
const SOFT: Color = "#555c66";
const GRID: Color = "#e4e6e9";
const PAPER: Color = "#ffffff";

/// Number of series that one chart can distinguish.
pub(crate) const MAX_SERIES: usize = 7;

/// A line style. The dash pattern distinguishes series without colour.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pen {
    pub(crate) color: Color,
    /// Alternating lengths of dashes and gaps; empty for a solid line.
    dash: &'static [u8],
    width: f64,
}

impl Pen {
    /// The style of reference lines.
    pub(crate) const THIN: Pen = Pen::solid(INK, 1.0);
    const DASHED: Pen = Pen { dash: &[4, 3], ..Pen::THIN };

    pub(crate) const fn solid(color: Color, width: f64) -> Pen {
        Pen { color, dash: &[], width }
    }

    /// The style of the series with this index.
    pub(crate) fn nth(index: usize) -> Pen {
        let styles: [(Color, &[u8]); MAX_SERIES] = [
            (BLUE, &[]),
            (VERMILION, &[7, 3]),
            (GREEN, &[2, 2]),
            (PURPLE, &[9, 3, 2, 3]),
            (ORANGE, &[5, 2]),
            (SKY, &[2, 4]),
            (UMBER, &[12, 3]),
        ];
        let (color, dash) = styles[index % MAX_SERIES];
        Pen { color, dash, width: if dash.is_empty() { 2.5 } else { 2.0 } }
    }

    fn dash_array(self, scale: f64) -> Option<String> {
        let lengths = self.dash.iter().map(|length| px(f64::from(*length) * scale));
        lengths.reduce(|all, length| all + " " + &length)
    }

    pub(crate) fn path(self, path: &str) -> Markup {
        html! {
            path d=(path) fill="none" stroke=(self.color) stroke-width=(self.width)
                stroke-dasharray=[self.dash_array(1.0)] stroke-linejoin="round" {}
        }
    }

    fn line(self, from: (f64, f64), to: (f64, f64)) -> Markup {
        self.path(&polyline(&[from, to]))
    }
}

/// SVG path data through the points.
fn polyline(points: &[(f64, f64)]) -> String {
    let mut path = String::new();
    for (x, y) in points {
        path += &format!("{}{} {}", if path.is_empty() { 'M' } else { 'L' }, px(*x), px(*y));
    }
    path
}

/// A line of text. `y` is its baseline.
pub(crate) fn text((x, y): (f64, f64), size: f64, anchor: &str, content: &str) -> Markup {
    html! { text x=(px(x)) y=(px(y)) font-size=(size) text-anchor=(anchor) { (content) } }
}

/// Text wrapped to `width`, starting at `top`, which is advanced past it.
fn paragraph(x: f64, top: &mut f64, width: f64, size: f64, anchor: &str, content: &str) -> Markup {
    let mut line = |line: &str| {
        *top += size * 1.3;
        text((x, *top - size * 0.3), size, anchor, line)
    };
    html! { @for part in crate::format::wrap(content, width, size) { (line(&part)) } }
}

/// A horizontal bar centred on `y`, with a tooltip.
pub(crate) fn bar([from, to]: [f64; 2], y: f64, height: f64, color: Color, tip: &str) -> Markup {
    html! {
        rect x=(px(from.min(to))) y=(px(y - height / 2.0)) width=(px((to - from).abs()))
            height=(px(height)) fill=(color) { @if !tip.is_empty() { title { (tip) } } }
    }
}

/// CSS that replaces each chart colour with the theme's.
pub(crate) fn theme() -> String {
    let colors = [
        (BLUE, "blue"),
        (VERMILION, "vermilion"),
        (GREEN, "green"),
        (PURPLE, "purple"),
        (UMBER, "umber"),
        (GREY, "epoch-none"),
        (INK, "ink"),
        (GRID, "grid"),
        (PAPER, "paper"),
    ];
    let rules = colors.map(|(color, name)| {
        // plotters writes colours in upper case.
        let rule = |key| format!(".chart [{key}=\"{color}\" i] {{ {key}: var(--{name}); }}\n");
        rule("fill") + &rule("stroke")
    });
    rules.concat()
}
