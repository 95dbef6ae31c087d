//! The gallery: an index page of demos. Each demo has diagrams, a lesson, the published and the
//! measured results, and links to the pages of its runs.
//!
//! The page is deterministic, has no script and uses only relative links. Its folder can be opened
//! from disk or copied to any web server.

mod bars;
mod diagram;
mod intro;
mod page;

use maud::{Markup, PreEscaped, html};
use rehearsal_sim::metrics::{MetricDefinitions, NO_DATA};
use rehearsal_sim::record::RunSummary;

pub use diagram::diagram;
pub use intro::{Intro, with_intro};
pub use page::index;

use crate::format::Unit;
use crate::measure::Spread;

/// The content of the index page, including the results of all runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Gallery {
    /// The heading.
    pub title: String,
    /// An introductory paragraph.
    pub about: String,
    /// The version of the simulator.
    pub version: String,
    /// The topics and their demos, in page order.
    pub topics: Vec<Topic>,
    /// Notices about the whole gallery, one sentence each, for example that it is incomplete.
    pub notes: Vec<String>,
    /// The command that regenerates the gallery.
    pub command: String,
}

/// A group of related demos.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topic {
    /// The topic's heading.
    pub name: String,
    /// A one-sentence description of the topic.
    pub about: String,
    /// The topic's demos.
    pub demos: Vec<Demo>,
}

/// One demo, with the results of its runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Demo {
    /// The demo's short ID, which is also its anchor on the page.
    pub id: String,
    /// A short title.
    pub title: String,
    /// The lesson that the demo teaches.
    pub teaches: String,
    /// The result reported in the literature or in a product's documentation.
    pub published: String,
    /// The simulated result, if it differs from the published one.
    pub here: Option<String>,
    /// A measurement to compare across runs in a bar chart. Without it, each run shows its own
    /// diagram.
    pub bars: Option<Measurement>,
    /// The demo's runs.
    pub shows: Vec<DemoRun>,
}

/// One run of a demo, or one matrix of runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DemoRun {
    /// A short caption that distinguishes this run from the demo's others.
    pub says: String,
    /// The link to the run's page.
    pub link: String,
    /// The `svg` element from [`diagram`], or an empty string.
    pub picture: String,
    /// The outcome, compared with the demo's expectation.
    pub ended: DemoOutcome,
    /// The measurements to list.
    pub numbers: Vec<Measurement>,
    /// The command that reproduces the run.
    pub command: String,
}

/// The outcome of a run, compared with the demo's expectation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum DemoOutcome {
    /// The run passed, as expected.
    #[default]
    Held,
    /// This property was violated, as expected.
    Broke(String),
    /// The run failed or passed unexpectedly. The text describes how.
    Otherwise(String),
    /// A check was inconclusive. The text gives the reason.
    Unjudged(String),
}

impl DemoOutcome {
    /// Whether the run had the outcome that the demo expects.
    pub fn is_expected(&self) -> bool {
        matches!(self, DemoOutcome::Held | DemoOutcome::Broke(_))
    }
}

/// A named measurement, for a single run or for each point of a matrix.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measurement {
    /// The display name.
    pub name: String,
    /// One value per run or matrix point. Without values, the name is shown as a note.
    pub values: Vec<Value>,
}

/// The value of a measurement for one run or matrix point.
#[derive(Clone, Debug, PartialEq)]
pub struct Value {
    /// The label of the matrix point or run, if there are several.
    pub of: String,
    /// The value, or `None` if it is undefined, as latency is when no operation succeeded.
    pub number: Option<f64>,
    /// The value's unit.
    pub unit: Unit,
}

impl Value {
    /// Takes the median over `heads` of a measure such as `p99_ns`, or a metric such as
    /// `elections`, and labels it with `of`. Returns `None` if `key` is neither a measure nor a
    /// metric of these runs.
    pub fn of(of: &str, key: &str, heads: &[RunSummary]) -> Option<Value> {
        let key = crate::grid::shown_key(key);
        let is_known = MetricDefinitions::measures().any(|measure| measure == key)
            || heads.iter().any(|head| head.metrics.contains_key(key));
        let metric = heads.first().map(RunSummary::definitions).unwrap_or_default().get(key);
        let value = |head: &RunSummary| match key {
            crate::grid::THROUGHPUT => head.work().map(|work| work.throughput_per_s),
            _ => head.values().get(key).copied(),
        };
        let number =
            Spread::of(heads.iter().filter_map(value)).map(|all| metric.scaled(all.median));
        is_known.then(|| Value { of: of.to_owned(), number, unit: Unit::of(&metric) })
    }

    fn format(&self) -> String {
        self.number.map_or_else(
            || NO_DATA.to_owned(),
            |number| crate::format::format_value(self.unit, number),
        )
    }
}

/// Wraps `content` in a small inline `svg` element, with `about` as its accessible label.
fn thumbnail_svg(width: u32, height: u32, about: &str, content: &Markup) -> String {
    let svg = html! {
        svg xmlns="http://www.w3.org/2000/svg" class="small" role="img" aria-label=(about)
            viewBox=(format!("0 0 {width} {height}")) { (content) }
    };
    svg.into_string()
}

/// Embeds already rendered SVG without escaping it.
fn picture(svg: &str) -> Markup {
    html! { (PreEscaped(svg)) }
}

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::{
    DemoOutcome as Ended, DemoRun as Show, Measurement as Number, with_intro as introduced,
};
