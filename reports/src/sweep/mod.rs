//! The page of a sweep: one scenario run with many seeds.

mod histogram;
mod matrix;

use maud::{Markup, html};
use rehearsal_sim::metrics::{MetricDefinition, MetricDefinitions, NO_DATA};

pub use self::matrix::MatrixSweep;
use crate::chart::bars::{self, Bar};
use crate::chart::{Figure, Quantity, section};
use crate::comparison::Failure;
use crate::export::{self, ExportedPlot};
use crate::format::{self, count, plural};
use crate::grid::{self, END_TO_END, OUTPUT};
pub use crate::html::outcomes::Outcomes;
use crate::html::outcomes::failure_card;
use crate::html::parts::{commands, scrollable, tile};
use crate::html::shell;
use crate::measure::Spread;

/// Maximum number of failed or inconclusive seeds that the page lists.
const MAX_SEEDS: usize = 200;

/// The results of a sweep.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct SweepReport {
    /// The scenario's title.
    pub title: String,
    /// The scenario's name or path.
    pub scenario: String,
    /// The protocol's name.
    pub protocol: String,
    /// The seed range, with an exclusive end.
    pub seeds: [u64; 2],
    /// Verdicts, warnings and evidence.
    pub outcomes: Outcomes,
    /// The name and label of each metric that the protocol highlights.
    pub key_figures: Vec<(String, String)>,
    /// The definitions of the protocol's metrics. Not a stable API.
    #[doc(hidden)]
    pub definitions: MetricDefinitions,
    /// Each measure and metric over the seeds.
    pub samples: Vec<Sample>,
    /// Some runs that did not pass, each with the command for its minimal scenario, if any.
    pub failures: Vec<(Failure, Option<String>)>,
    /// The properties that any run violated.
    pub violated: Vec<String>,
    /// All seeds that failed.
    pub failed_seeds: Vec<u64>,
    /// All seeds that were inconclusive.
    pub inconclusive_seeds: Vec<u64>,
    /// The numbers of called and of successful operations in the second half of the workload,
    /// summed over all runs.
    pub steady_state: [u64; 2],
    /// Whether the scenario injects faults.
    pub has_faults: bool,
    /// The command that repeats the sweep.
    pub command: String,
}

/// The values of one measure or metric over the seeds.
#[derive(Clone, Debug)]
pub struct Sample {
    key: String,
    counts: Vec<(f64, u64)>,
    max_seed: Option<u64>,
}

impl Sample {
    /// `key` is a metric or a [measure](crate::comparison::MEASURES). `counts` has each value in
    /// ascending order with its number of runs, and `max_seed` is a seed with the highest value.
    pub fn new(key: &str, counts: Vec<(f64, u64)>, max_seed: Option<u64>) -> Sample {
        Sample { key: grid::shown_key(key).to_owned(), counts, max_seed }
    }

    /// The sample with its values converted for display, and its definition.
    fn scaled(&self, definitions: &MetricDefinitions) -> (Sample, MetricDefinition) {
        let (mut sample, metric) = (self.clone(), definitions.get(&self.key));
        sample.counts.iter_mut().for_each(|(value, _)| *value = metric.scaled(*value));
        (sample, metric)
    }

    fn runs(&self) -> u64 {
        self.counts.iter().map(|(_, runs)| runs).sum()
    }

    /// Returns a percentile by the nearest-rank method.
    fn percentile(&self, percent: u64) -> f64 {
        let (rank, mut seen) = ((self.runs() * percent).div_ceil(100), 0);
        let found = self.counts.iter().find(|(_, runs)| {
            seen += runs;
            seen >= rank
        });
        found.map_or(0.0, |(value, _)| *value)
    }

    fn spread(&self) -> Spread {
        Spread { p5: self.percentile(5), median: self.percentile(50), p95: self.percentile(95) }
    }

    fn is_nonzero(&self) -> bool {
        self.counts.iter().any(|(value, _)| *value != 0.0)
    }
}

impl SweepReport {
    /// Renders a self-contained page.
    pub fn page(&self) -> String {
        let cards: Vec<Markup> = self.failure_cards("").collect();
        let seeds = html! {
            (seed_list("Failed seeds", &self.failed_seeds))
            (seed_list("Inconclusive seeds", &self.inconclusive_seeds))
        };
        let content = html! {
            dl class="tiles" {
                @for (sample, metric) in self.leading_samples() {
                    @let quantity = Quantity::of(&metric);
                    @let detail = format!("median of {}", plural(sample.runs(), "seed"));
                    (tile(&quantity.label(), &quantity.format(sample.percentile(50)), &detail))
                }
            }
            (self.outcomes.failures(&cards, &seeds))
            (section("distributions", &self.figures()))
            (self.outcomes.evidence_table())
            (self.table())
        };
        self.frame(&self.answer(), &content)
    }

    /// The result in a sentence. Not a stable API.
    #[doc(hidden)]
    pub fn answer(&self) -> String {
        let [passed, failed, inconclusive] = self.outcomes.verdicts;
        let all = passed + failed + inconclusive;
        let runs = plural(all, "run");
        if failed > 0 {
            let cause = if self.violated.is_empty() { "" } else { ", violating " };
            return format!(
                "{} of {runs} failed{cause}{}.",
                count(failed),
                format::list(&self.violated, "and")
            );
        }
        let samples = self.leading_samples();
        let main = samples.iter().filter(|(sample, _)| !sample.key.ends_with("p50_ns"));
        let medians = main.take(if self.has_faults { 3 } else { 2 }).map(|(sample, metric)| {
            let some =
                (sample.runs() < all).then(|| format!(" (in {})", plural(sample.runs(), "run")));
            let median = format::scaled(metric, sample.percentile(50));
            format!("{} {median}{}", metric.label, some.unwrap_or_default())
        });
        let medians = format::list(&medians.collect::<Vec<_>>(), "and");
        let link = if medians.is_empty() { "" } else { ", with median " };
        format!("{} of {runs} passed{link}{medians}.", count(passed))
    }

    /// The main measures and metrics that are not always zero. Not a stable API.
    #[doc(hidden)]
    pub fn leading(&self) -> Vec<&str> {
        let is_job = self.samples.iter().any(|sample| sample.key == OUTPUT);
        let mut keys = grid::leading(is_job, &self.key_figures);
        keys.retain(|key| self.has_faults || !grid::OUTAGES.contains(key));
        let throughput = self.samples.iter().find(|sample| sample.key == keys[0]);
        keys.retain(|key| {
            self.nonzero(key).is_some() || throughput.is_some_and(|one| one.key == *key)
        });
        if keys.is_empty() { vec!["messages_sent"] } else { keys }
    }

    /// The definitions, with the labels of the key figures.
    fn labelled(&self) -> MetricDefinitions {
        let mut all = self.definitions.clone();
        self.key_figures.iter().for_each(|(name, label)| all.set_label(name, label));
        all
    }

    /// Exports the plots of the page.
    pub fn plots(&self) -> Vec<ExportedPlot> {
        // The outage is exported even if the page leaves it out.
        export::all(&SweepReport { has_faults: true, ..self.clone() }.figures(), &self.title)
    }

    /// Adds the header and footer.
    fn frame(&self, answer: &str, content: &Markup) -> String {
        let seeds = format!("{} to {}", self.seeds[0], self.seeds[1].saturating_sub(1));
        let facts =
            [("sweep of", &*self.scenario), ("protocol", &self.protocol), ("seeds", &seeds)];
        let body = html! {
            main {
                (self.outcomes.header(&self.title, &facts, answer))
                (content)
                footer { h2 { "Reproduce" } (commands(&[("all runs", &self.command)])) }
            }
        };
        shell(&format!("{} · sweep", self.title), env!("CARGO_PKG_VERSION"), "", &body)
    }

    fn failure_cards(&self, point: &str) -> impl Iterator<Item = Markup> {
        let runs = self.failures.iter();
        runs.map(move |(run, minimal)| failure_card(run, point, minimal.as_deref().unwrap_or("")))
    }

    fn nonzero(&self, key: &str) -> Option<&Sample> {
        self.samples.iter().find(|sample| sample.key == key && sample.is_nonzero())
    }

    /// Returns the main measures and metrics, which each get a tile and a histogram.
    fn leading_samples(&self) -> Vec<(Sample, MetricDefinition)> {
        let definitions = self.labelled();
        let find = |key| self.samples.iter().find(|sample| sample.key == key);
        self.leading().into_iter().filter_map(find).map(|one| one.scaled(&definitions)).collect()
    }

    fn figures(&self) -> Vec<Figure> {
        let samples = self.leading_samples().into_iter();
        let histograms = samples.filter_map(|(sample, metric)| {
            let quantity = Quantity::of(&metric);
            Some(histogram::figure(&sample, quantity.clone())?.of_metric(
                &sample.key,
                &quantity,
                &self.key_figures,
            ))
        });
        self.constant_latency().into_iter().chain(histograms).collect()
    }

    /// Bars for an end-to-end latency that is equal in all runs, and so has no histogram.
    fn constant_latency(&self) -> Option<Figure> {
        let bar = |(key, label): (&str, &str)| match self.nonzero(key)?.counts[..] {
            [(value, _)] => Some(Bar::new(label, value)),
            _ => None,
        };
        let bars: Vec<Bar> =
            END_TO_END.into_iter().zip(["p50", "p99"]).map(bar).collect::<Option<_>>()?;
        let axis = bars::axis(Quantity::duration("Latency"), &bars);
        let chart = bars::draw("Percentile", &axis, &bars, None);
        Some(chart.titled("End-to-end latency", "The values are the same for every seed."))
    }

    fn table(&self) -> Markup {
        let headings = html! {
            th scope="col" { "Metric" }
            @for name in ["Runs", "Min", "p5", "Median", "p95", "Max", "Seed of max"] {
                th scope="col" class="number" { (name) }
            }
        };
        let definitions = self.labelled();
        let rows = html! {
            @for sample in self.samples.iter().filter(|sample| sample.is_nonzero()) {
                @let (sample, metric) = sample.scaled(&definitions);
                @let quantity = Quantity::of(&metric);
                tr {
                    th scope="row" title=(format::tooltip(&metric)) { (quantity.label()) }
                    td class="number" { (count(sample.runs())) }
                    @for percent in [0, 5, 50, 95, 100] {
                        td class="number" { (quantity.format(sample.percentile(percent))) }
                    }
                    td class="number" { @if let Some(seed) = sample.max_seed { (seed) } }
                }
            }
            @for sample in self.samples.iter().filter(|sample| sample.runs() == 0) {
                @let metric = definitions.get(&sample.key);
                tr {
                    th scope="row" title=(format::tooltip(&metric)) { (Quantity::of(&metric).label()) }
                    td class="number" colspan="7" { (NO_DATA) }
                }
            }
        };
        html! { section id="metrics" { h2 { "Metrics" } (scrollable("Metrics", &headings, &rows)) } }
    }
}

fn seed_list(name: &str, seeds: &[u64]) -> Markup {
    let listed: Vec<String> = seeds.iter().take(MAX_SEEDS).map(u64::to_string).collect();
    html! {
        @if !seeds.is_empty() {
            p {
                strong { (name) ": " } (listed.join(", "))
                @if seeds.len() > MAX_SEEDS { " (sweep.json lists all " (seeds.len()) ")" }
            }
        }
    }
}
