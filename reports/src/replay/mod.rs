//! Embeds an interactive, step-by-step replay of a run in its report.
//!
//! The page contains the encoded trace (see [`columns`]), JSON metadata and the script from
//! `reports/page/`. The script is independent of any protocol: it interprets only trace rows, node
//! roles and the shapes of [`View`](rehearsal_sim::view::View).

mod bytes;
mod columns;
mod countdowns;
mod details;
mod faults;
mod interner;
mod pair;
mod string_table;
mod upgrade;

use maud::{Markup, PreEscaped, html};
pub use pair::{Side, side_by_side};
use rehearsal_sim::record::{Glossary, Health, NarratedStep, Record, StageOptions, ViolationKind};
use serde::{Deserialize, Serialize};

use self::faults::Fault;
use crate::plot::node_status::RoleStyles;

/// The replay script, which esbuild bundles from `reports/page/src/`.
const SCRIPT: &str = include_str!("../../page/replay.js");
/// The replay's style sheet.
pub(crate) const STYLE: &str =
    concat!(include_str!("../../page/replay.css"), include_str!("../../page/stage.css"));

/// A run's complete trace, encoded for its report. It takes 15 to 20 bytes per message, including
/// the related events.
///
/// Store it beside a record whose trace was truncated, and pass it to
/// [`report_with`](crate::report_with) to regenerate the same page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Replay {
    /// The encoded trace in base64, which is safe to embed in HTML without escaping.
    trace: String,
}

impl TryFrom<String> for Replay {
    type Error = &'static str;

    fn try_from(trace: String) -> Result<Replay, &'static str> {
        let is_letter = |letter: u8| letter.is_ascii_alphanumeric() || b"+/=".contains(&letter);
        if trace.bytes().all(is_letter) {
            Ok(Replay { trace: upgrade::upgrade(&trace).unwrap_or(trace) })
        } else {
            Err("the replay is not valid base64")
        }
    }
}

impl From<Replay> for String {
    fn from(replay: Replay) -> String {
        replay.trace
    }
}

impl Replay {
    /// Encodes a record's trace. The replay is empty if the run was not traced.
    pub fn of(record: &Record) -> Replay {
        if record.trace.is_empty() {
            return Replay::default();
        }
        Replay { trace: columns::pack(record) }
    }

    /// Whether there is no trace to replay.
    pub fn is_empty(&self) -> bool {
        self.trace.is_empty()
    }
}

/// The JSON metadata that the script reads beside the trace. Times are in nanoseconds, and nodes
/// are indices into `nodes`.
#[derive(Serialize)]
struct Metadata<'a> {
    title: &'a str,
    scenario: &'a str,
    seed: u64,
    digest: &'a str,
    end_ns: u64,
    nodes: Vec<Node<'a>>,
    faults: Vec<Fault<'a>>,
    ranks: Vec<Rank<'a>>,
    /// Node status changes, as (time, node, health, index into `ranks`, term or ballot).
    standings: Vec<(u64, u32, u8, usize, u64)>,
    violations: Vec<ViolationInfo<'a>>,
    /// The properties that were violated as the scenario expects.
    expected_violations: Vec<&'a str>,
    /// A description of the rows that were kept, if the trace is truncated.
    window: &'a str,
    /// The position of the row at which the replay opens. If it is `None`, the script chooses one.
    opens: Option<usize>,
    /// The violations that have a time, expected or not, as (time, property, message, expected).
    timed_violations: Vec<(u64, &'a str, &'a str, bool)>,
    steps: &'a [NarratedStep],
    stage: &'a StageOptions,
    labels: Labels<'a>,
    notation: &'a [(String, String)],
}

/// The names that the trace uses, each with the label to show.
#[derive(Serialize)]
struct Labels<'a> {
    messages: &'a [(String, String)],
    timers: &'a [(String, String)],
    properties: Vec<(&'a str, String)>,
}

/// A node role and the CSS class of its lane, which matches the node status plot.
#[derive(Serialize)]
struct Rank<'a> {
    name: &'a str,
    form: &'static str,
}

#[derive(Serialize)]
struct Node<'a> {
    name: &'a str,
    role: &'a str,
}

#[derive(Serialize)]
struct ViolationInfo<'a> {
    property: &'a str,
    message: &'a str,
    at: u64,
    /// Whether the violation occurred at a specific step, rather than applying to the whole run.
    in_a_step: bool,
    nodes: Vec<usize>,
}

impl Metadata<'_> {
    fn of(record: &Record, opens: Option<usize>) -> Metadata<'_> {
        let head = &record.head;
        let (mut ranks, mut styles) = (Vec::<Rank<'_>>::new(), RoleStyles::default());
        let mut rank_of = |name| {
            ranks.iter().position(|known| known.name == name).unwrap_or_else(|| {
                ranks.push(Rank { name, form: styles.style(name).class });
                ranks.len() - 1
            })
        };
        let standings = record.standings.iter().map(|change| {
            let health = match change.health {
                Health::Up => 0,
                Health::Down => 1,
                Health::Paused => 2,
            };
            (change.at_ns, change.node, health, rank_of(change.rank.as_str()), change.epoch)
        });
        let standings = standings.collect();
        let Glossary { messages, timers, notation, .. } = &record.trace.narration().glossary;
        let violated = head.timed_violations().into_iter();
        let properties = violated.map(|one| (one.property, head.labelled(one.property))).collect();
        Metadata {
            labels: Labels { messages, timers, properties },
            notation,
            title: &head.title,
            scenario: &head.scenario,
            seed: head.seed,
            digest: &head.digest,
            end_ns: head.virtual_ns,
            nodes: (record.nodes.iter())
                .map(|node| Node { name: &node.name, role: &node.role })
                .collect(),
            faults: record.faults.iter().map(|band| Fault::of(record, band)).collect(),
            ranks,
            standings,
            violations: (head.violations.iter())
                .map(|violation| ViolationInfo {
                    property: &violation.property,
                    message: &violation.message,
                    at: violation.at_ns,
                    in_a_step: !matches!(
                        violation.kind,
                        ViolationKind::Expectation | ViolationKind::Nondeterminism
                    ),
                    nodes: node_indices(record, &violation.nodes),
                })
                .collect(),
            expected_violations: head.expected_violations().collect(),
            window: &record.trace.window,
            opens,
            timed_violations: (head.timed_violations().iter())
                .map(|one| (one.at_ns, one.property, one.message, one.is_expected))
                .collect(),
            steps: &record.trace.narration().steps,
            stage: &record.trace.narration().stage,
        }
    }

    /// Serializes to JSON with `<`, `>` and `&` escaped, so that it is safe in a `script` element.
    fn json(&self) -> String {
        let json = serde_json::to_string(self).expect("the metadata serializes to JSON");
        json.replace('&', "\\u0026").replace('<', "\\u003c").replace('>', "\\u003e")
    }
}

/// The indices of the nodes with these names.
fn node_indices(record: &Record, names: &[String]) -> Vec<usize> {
    let place = |name: &String| record.nodes.iter().position(|node| node.name == *name);
    names.iter().filter_map(place).collect()
}

/// Renders the replay section, or nothing if the replay is empty.
pub(crate) fn section(record: &Record, replay: &Replay) -> Markup {
    html! {
        @if !replay.is_empty() {
            section id="replay" {
                h2 { "Replay" }
                (run(record, replay, None))
            }
        }
    }
}

/// Embeds a run's metadata and trace for the script. `opens` is the position of the initial row.
pub(crate) fn run(record: &Record, replay: &Replay, opens: Option<usize>) -> Markup {
    let facts = Metadata::of(record, opens).json();
    html! {
        div class="run" {
            p class="nothing" { "The replay requires JavaScript." }
            script type="application/json" class="run-facts" { (PreEscaped(facts)) }
            script type="text/plain" class="run-trace" { (PreEscaped(&replay.trace)) }
        }
    }
}

/// Renders the `script` element that runs the replay. It must come last in the page's body.
pub(crate) fn script(replay: &Replay) -> Markup {
    html! { @if !replay.is_empty() { script { (PreEscaped(SCRIPT)) } } }
}
