//! A titled chart with its data, rendered for a page or as a standalone SVG.

use maud::{Markup, html};

use super::legend::Legend;
use super::table::Table;
use super::{FONT, FONT_FAMILY, INK, PAPER, SOFT, WIDTH, paragraph};
use crate::format::px;

const MARGIN: f64 = 12.0;

/// A drawing and the data that it shows.
#[derive(Debug)]
pub(crate) struct Chart {
    pub(super) body: Markup,
    pub(super) height: f64,
    pub(crate) legend: Legend,
    pub(crate) table: Table,
}

impl Chart {
    pub(crate) fn titled(self, title: &str, caption: &str) -> Figure {
        Figure {
            title: title.to_owned(),
            caption: caption.trim().to_owned(),
            chart: self,
            former: None,
        }
    }

    fn draw(&self, y: &mut f64) -> Markup {
        let drawn = html! {
            (self.legend.draw(y))
            g transform=(format!("translate(0 {})", px(*y))) { (self.body) }
        };
        *y += self.height;
        drawn
    }
}

#[derive(Debug)]
pub(crate) struct Figure {
    /// The title, which also determines the names of the exported files.
    pub(crate) title: String,
    pub(crate) caption: String,
    pub(crate) chart: Chart,
    /// The title and CSV that an earlier version exported.
    pub(crate) former: Option<(String, String)>,
}

impl Figure {
    /// The `svg` element for a page, which supplies the title, caption and background.
    pub(crate) fn inline(&self) -> Markup {
        let mut height = 0.0;
        let content = self.chart.draw(&mut height);
        self.svg(height, &content)
    }

    /// Renders a complete SVG file, with the title, subtitle and caption.
    pub(crate) fn standalone(&self, subtitle: &str) -> String {
        let block = |y: &mut f64, size, content: &str| {
            let drawn = paragraph(MARGIN, y, WIDTH - MARGIN, size, "start", content);
            *y += 5.0;
            drawn
        };
        let mut y = MARGIN;
        let content = html! {
            g font-weight="bold" { (block(&mut y, 21.0, &self.title)) }
            g fill=(SOFT) { (block(&mut y, FONT, subtitle)) }
            (self.chart.draw(&mut y))
            g fill=(SOFT) { (block(&mut y, 11.0, &self.caption)) }
        };
        let content = html! { rect width=(WIDTH) height=(px(y)) fill=(PAPER) {} (content) };
        // XML cannot represent these characters, even when escaped.
        let is_invalid = |c: char| c < ' ' || matches!(c, '\u{fffe}' | '\u{ffff}');
        self.svg(y, &content).into_string().replace(is_invalid, " ") + "\n"
    }

    fn svg(&self, height: f64, content: &Markup) -> Markup {
        html! {
            svg xmlns="http://www.w3.org/2000/svg" class="chart" role="img" aria-label=(self.title)
                viewBox=(format!("0 0 {WIDTH} {}", px(height))) width=(WIDTH) height=(px(height)) {
                g font-family=(FONT_FAMILY) fill=(INK) { (content) }
            }
        }
    }
}

/// A page section with these charts; nothing if there are none.
pub(crate) fn section(id: &str, figures: &[Figure]) -> Markup {
    html! {
        @if !figures.is_empty() {
            section id=(id) {
                @for figure in figures {
                    h2 { (figure.title) }
                    figure { (figure.inline()) figcaption { (figure.caption) } }
                }
            }
        }
    }
}
