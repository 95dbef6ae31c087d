//! A standalone plot of measured cumulative distributions against expected values.

use crate::chart::axis::{Axis, extent};
use crate::chart::xy::{self, Plot, Point, Series, Style};
use crate::chart::{Pen, Quantity};

/// The data for a plot of cumulative distribution functions (CDFs).
#[derive(Clone, Debug)]
pub struct Distribution {
    /// The title.
    pub about: String,
    /// The measured quantity, which labels the x axis.
    pub measure: String,
    /// Whether the values are durations in nanoseconds.
    pub is_span: bool,
    /// The distributions to plot.
    pub lines: Vec<Cdf>,
}

/// One CDF, as pairs of a value and its cumulative probability.
#[derive(Clone, Debug)]
pub struct Cdf {
    /// The name in the legend.
    pub name: String,
    /// The empirical CDF, in ascending order.
    pub measured: Vec<(f64, f64)>,
    /// Selected points of the expected CDF.
    pub expected: Vec<(f64, f64)>,
}

/// Renders the plot as an SVG file. Returns `None` if there is no data.
pub fn draw(plot: &Distribution) -> Option<String> {
    let points = |pairs: &[(f64, f64)]| pairs.iter().map(|(x, y)| Point::new(*x, *y)).collect();
    let mut series = Vec::new();
    for (index, line) in plot.lines.iter().enumerate() {
        series.push(Series::new(&line.name, Pen::nth(index), Style::Line, points(&line.measured)));
        series.push(Series::new("", Pen::nth(index), Style::Markers, points(&line.expected)));
    }
    let values = xy::x_values(&series);
    extent(values.iter().copied())?;
    let x = if plot.is_span {
        Axis::auto(Quantity::duration(&plot.measure), &values)
    } else {
        Axis::from_zero(Quantity::new(&plot.measure, ""), &values)
    };
    let y = Axis::from_zero(Quantity::new("Cumulative probability", ""), &[0.5, 1.0]);
    let figure = Plot { x: &x, y: &y, series: &series, flag: "" }.draw().titled(&plot.about, "");
    Some(figure.standalone("Lines are measurements; points are expected values."))
}

// A former name, kept for compatibility.
#[doc(hidden)]
pub use self::Cdf as Shares;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draws_lines_and_markers() {
        let line = |name: &str, at: f64| Cdf {
            name: name.to_owned(),
            measured: vec![(at, 0.1), (at * 2.0, 0.9)],
            expected: vec![(at, 0.2), (at * 1.5, 0.5), (at * 2.0, 0.9)],
        };
        let plot = Distribution {
            about: "a test".to_owned(),
            measure: "time to a leader".to_owned(),
            is_span: true,
            lines: vec![line("one", 1e7), line("two", 2e8)],
        };
        let svg = draw(&plot).unwrap();
        assert_eq!(svg.matches("<circle").count(), 6, "{svg}");
        assert!(svg.contains("time to a leader") && svg.contains(">two<"), "{svg}");
        assert!(svg.contains("(ms), log scale") && svg.contains(">10<"), "{svg}");
        assert_eq!(draw(&Distribution { lines: Vec::new(), ..plot }), None);
    }
}
