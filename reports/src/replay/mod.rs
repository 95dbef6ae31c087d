//! The replay: the run step by step, in the page itself.
//!
//! What the page gets is the trace in columns ([`columns`]) and some facts of the record; what it makes
//! of them is the script of `reports/page/`, which knows rows, ranks and the shapes of
//! [`View`](rehearsal_sim::view::View), and no protocol.

mod bytes;
mod columns;
mod details;
mod faults;
mod names;
mod pair;
mod upgrade;
mod words;

use maud::{Markup, PreEscaped, html};
pub use pair::{Side, side_by_side};
use rehearsal_sim::record::{Health, Record, ViolationKind};
use serde::{Deserialize, Serialize};

use self::faults::Fault;
use crate::plot::standings::Ranks;

/// The script, as esbuild makes it of `reports/page/src/`.
const SCRIPT: &str = include_str!("../../page/replay.js");
/// How the replay looks.
pub(crate) const STYLE: &str = include_str!("../../page/replay.css");

/// The whole trace of a run as its page holds it: 15 to 20 bytes for each message, with all that
/// happened around it. Whoever stores a record without its trace keeps this beside it, and draws the
/// same page again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Replay {
    /// In the letters of base64, which no page takes for markup.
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
    /// The trace of a record; nothing where the run was not traced.
    pub fn of(record: &Record) -> Replay {
        if record.trace.is_empty() {
            return Replay::default();
        }
        Replay { trace: columns::pack(record) }
    }

    /// Whether there is nothing to be replayed.
    pub fn is_empty(&self) -> bool {
        self.trace.is_empty()
    }
}

/// What the page is told beside the trace. Times are nanoseconds, nodes are places in `nodes`.
#[derive(Serialize)]
struct Facts<'a> {
    title: &'a str,
    scenario: &'a str,
    seed: u64,
    digest: &'a str,
    end_ns: u64,
    nodes: Vec<Node<'a>>,
    faults: Vec<Fault<'a>>,
    ranks: Vec<Rank<'a>>,
    /// Time, node, health, place in `ranks`, epoch.
    standings: Vec<(u64, u32, u8, usize, u64)>,
    violations: Vec<Violated<'a>>,
    /// The properties that were violated as the scenario expects.
    expected_violations: Vec<&'a str>,
    /// Which rows were kept, where the trace is not whole.
    window: &'a str,
    /// The place of the row to begin with, where it is not left to the page.
    opens: Option<usize>,
}

/// A rank, and how its lane is drawn: as in the picture of the standings.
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
struct Violated<'a> {
    property: &'a str,
    message: &'a str,
    at: u64,
    /// Whether one step broke it, and not the run as a whole.
    in_a_step: bool,
    nodes: Vec<usize>,
}

impl Facts<'_> {
    fn of(record: &Record, opens: Option<usize>) -> Facts<'_> {
        let head = &record.head;
        let (mut ranks, mut forms) = (Vec::<Rank<'_>>::new(), Ranks::default());
        let mut rank_of = |name| {
            ranks.iter().position(|known| known.name == name).unwrap_or_else(|| {
                ranks.push(Rank { name, form: forms.form(name).class });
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
        Facts {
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
                .map(|violation| Violated {
                    property: &violation.property,
                    message: &violation.message,
                    at: violation.at_ns,
                    in_a_step: !matches!(
                        violation.kind,
                        ViolationKind::Expectation | ViolationKind::Nondeterminism
                    ),
                    nodes: places(record, &violation.nodes),
                })
                .collect(),
            expected_violations: head.expected_violations().collect(),
            window: &record.trace.window,
            opens,
        }
    }

    /// JSON that no browser takes for markup.
    fn json(&self) -> String {
        let json = serde_json::to_string(self).expect("facts are plain data");
        json.replace('&', "\\u0026").replace('<', "\\u003c").replace('>', "\\u003e")
    }
}

/// The indices of the nodes with these names.
fn places(record: &Record, names: &[String]) -> Vec<usize> {
    let place = |name: &String| record.nodes.iter().position(|node| node.name == *name);
    names.iter().filter_map(place).collect()
}

/// The section of the replay; nothing where there is none.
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

/// What the script needs of a run; `opens` is the place of the row to begin with.
fn run(record: &Record, replay: &Replay, opens: Option<usize>) -> Markup {
    let facts = Facts::of(record, opens).json();
    html! {
        div class="run" {
            p class="nothing" { "The replay requires JavaScript." }
            script type="application/json" class="run-facts" { (PreEscaped(facts)) }
            script type="text/plain" class="run-trace" { (PreEscaped(&replay.trace)) }
        }
    }
}

/// What makes the section move. It belongs behind everything else on the page.
pub(crate) fn script(replay: &Replay) -> Markup {
    html! { @if !replay.is_empty() { script { (PreEscaped(SCRIPT)) } } }
}
