//! `rehearsal list`: lists the bundled scenarios and other built-in items.

mod metrics;

use std::ffi::OsStr;

use clap::ValueEnum;
use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use rehearsal_scenarios::exercise::{self, Exercise};
use rehearsal_scenarios::library::{self, Bundled};
use rehearsal_scenarios::{Request, nearest};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::check;
use rehearsal_sim::script::COMMANDS;
use rehearsal_sim::vocabulary::{Aliases, alias};
use serde_json::{Value, json};

use super::print::{BOLD, DIM, PLAIN};
use super::{Exit, Failure, console, gallery};
use crate::formats;
use crate::formats::checker::MODELS;
use crate::formats::checker::internal::EVENTUAL_COUNTERS;

/// The properties that apply to every protocol.
const COMMON_PROPERTIES: [(&str, &str); 6] = [
    ("linearizable", "each operation takes effect at one instant between call and return"),
    (
        "progress",
        "operations keep completing; a stall without a quorum fails only `progress = true`",
    ),
    ("panicked", "no node panics (to expect a panic, use `violates = \"panicked\"`)"),
    ("livelock", "simulated time advances: no instant has a million events"),
    ("message_storm", "at most a million messages are in flight"),
    ("deterministic", "two runs with the same seed are identical"),
];

/// The first command of every script: name, arguments and description.
const CLUSTER: (&str, &str, &str) = (
    "cluster",
    "PROTOCOL KEY=VALUE ..",
    "defines the cluster and must come first: `cluster raft servers=3 clients=1`",
);

/// Arguments of `list`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// What to list; any other word filters the scenarios [default: an overview]
    #[arg(value_parser = KindOrFilter)]
    what: Option<String>,
    /// List only the items whose name, description, protocol or topic contains each of these words
    filter: Vec<String>,
    /// Print a JSON array with one object per item
    #[arg(long)]
    json: bool,
}

/// The kinds of items that `list` prints.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum ListKind {
    /// The bundled scenarios
    Scenarios,
    /// The demos of `gallery`
    Demos,
    /// The protocols, with roles, operations, messages and timers
    Protocols,
    /// The exercises for students
    Exercises,
    /// The checked properties, with their sources
    Properties,
    /// The metrics, with their labels, units and meanings, by protocol
    Metrics,
    /// The bugs that can be planted
    Bugs,
    /// The coverage probes that a sweep reports, by protocol
    Probes,
    /// The commands of script files
    Commands,
    /// The data models that `check` supports
    Models,
    /// The history formats that `check` reads
    Formats,
    /// The history checkers, with their sources
    Checkers,
}

/// A value parser that accepts any word, but shows the list kinds in `--help` and in shell
/// completions.
#[derive(Clone)]
struct KindOrFilter;

impl TypedValueParser for KindOrFilter {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        arg: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        StringValueParser::new().parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(kinds()))
    }
}

fn kinds() -> impl Iterator<Item = PossibleValue> {
    ListKind::value_variants().iter().filter_map(ValueEnum::to_possible_value)
}

/// One listed item, formatted both as text and as JSON.
struct Item {
    /// The protocol or topic under which the item is printed; empty if there is none.
    heading: String,
    text: String,
    json: Value,
}

impl Item {
    fn new(name: &str, description: &str, mut json: Value, text: String) -> Item {
        json["name"] = name.into();
        json["description"] = description.into();
        Item { heading: String::new(), text, json }
    }

    /// Creates a one-line item: the name, padded to `width`, then the title.
    fn titled(name: &str, title: &str, width: usize) -> Item {
        let text = format!("{BOLD}{name:<width$}{PLAIN}  {title}\n");
        Item { heading: String::new(), text, json: json!({ "name": name, "title": title }) }
    }

    fn under(self, heading: &str) -> Item {
        Item { heading: heading.to_owned(), ..self }
    }
}

/// Whether every word of the filter occurs in `texts`, ignoring case.
fn matches(filter: &[String], texts: &str) -> bool {
    let texts = texts.to_lowercase();
    filter.iter().all(|word| texts.contains(&word.to_lowercase()))
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let items = match &args.what {
        None => overview(catalog),
        Some(word) => match ListKind::from_str(word, true) {
            Ok(what) => {
                let items = items(catalog, what, &args.filter);
                if items.is_empty() {
                    console::err(&empty_note(what, word, &args.filter));
                }
                items
            }
            Err(_) => search(catalog, word, &args.filter)?,
        },
    };
    if args.json {
        console::out(&format!("{}\n", Value::from_iter(items.into_iter().map(|item| item.json))))?;
        return Ok(Exit::Held);
    }
    let mut text = String::new();
    for group in items.chunk_by(|a, b| a.heading == b.heading) {
        if !group[0].heading.is_empty() {
            text += &format!("{BOLD}{}{PLAIN}\n", group[0].heading);
        }
        text.extend(group.iter().map(|item| item.text.as_str()));
    }
    if args.what.is_none() {
        text +=
            "\n`list KIND` lists one kind, and further words filter it: `list scenarios raft`.\n";
    }
    console::out(&text)?;
    Ok(Exit::Held)
}

fn empty_note(what: ListKind, kind: &str, filter: &[String]) -> String {
    match (what, filter) {
        (ListKind::Scenarios, []) => {
            "these protocols have no bundled scenarios; `new PROTOCOL` creates one\n".to_owned()
        }
        (_, []) => format!("there are no {kind}\n"),
        _ => format!("no {kind} match `{}`\n", console::escape_controls(&filter.join(" "))),
    }
}

/// The output of `list` without arguments: each kind of item, and the scenario topics.
fn overview(catalog: &[Entry]) -> Vec<Item> {
    let mut topics = Vec::new();
    for one in bundled() {
        let topic = one.name.split('/').next().unwrap_or_default();
        if !topics.contains(&topic) && is_runnable(one, catalog) {
            topics.push(topic);
        }
    }
    let item = |kind: PossibleValue| {
        let (name, about) = (kind.get_name(), kind.get_help().map(ToString::to_string));
        let about = about.unwrap_or_default();
        Item::new(name, &about, json!({}), format!("{BOLD}{name:<11}{PLAIN} {about}\n"))
    };
    let mut items: Vec<Item> = kinds().map(item).collect();
    let scenarios = &mut items[ListKind::Scenarios as usize];
    scenarios.text.extend(topics.chunks(6).map(|line| format!("{:14}{}/\n", "", line.join("/  "))));
    scenarios.json["topics"] = json!(topics);
    items
}

/// Treats `word`, which is not a list kind, as a scenario filter. A misspelled kind is an error.
fn search(catalog: &[Entry], word: &str, filter: &[String]) -> Result<Vec<Item>, Failure> {
    let kinds: Vec<PossibleValue> = kinds().collect();
    let names: Vec<&str> = kinds.iter().map(PossibleValue::get_name).collect();
    if let Some(near) = nearest(word, names.iter().copied()) {
        let what = format!("unknown kind `{}`", console::escape_controls(word));
        return Err(Failure::new(what, format!("did you mean `{near}`?")));
    }
    let filter = [&[word.to_owned()], filter].concat();
    let found = scenarios(catalog, &filter);
    if found.is_empty() {
        return Err(Failure::new(
            format!(
                "`{}` is not a kind and matches no scenario",
                console::escape_controls(&filter.join(" "))
            ),
            format!("possible values: {}", names.join(", ")),
        ));
    }
    Ok(found)
}

fn items(catalog: &[Entry], what: ListKind, filter: &[String]) -> Vec<Item> {
    // If the first word is a protocol's name, select only that protocol's items, and not every item
    // that mentions it.
    let named = filter.first().and_then(|word| Entry::find(catalog, word));
    let (entries, filter) = match (what, named) {
        (
            ListKind::Properties | ListKind::Metrics | ListKind::Bugs | ListKind::Probes,
            Some(entry),
        ) => (std::slice::from_ref(entry), &filter[1..]),
        _ => (catalog, filter),
    };
    let mut items: Vec<Item> = match what {
        ListKind::Scenarios => return scenarios(catalog, filter),
        ListKind::Demos => demos(),
        ListKind::Exercises => exercise::names()
            .filter_map(|name| Exercise::load(name, catalog).ok())
            .map(|one| Item::titled(&one.name, &one.title, 19))
            .collect(),
        ListKind::Protocols => catalog.iter().map(protocol).collect(),
        ListKind::Properties => properties(entries),
        ListKind::Metrics => metrics::items(entries),
        ListKind::Bugs => entries.iter().flat_map(bugs).collect(),
        ListKind::Probes => entries.iter().flat_map(probes).collect(),
        ListKind::Commands => [&CLUSTER].into_iter().chain(COMMANDS).map(command).collect(),
        ListKind::Models => models(),
        ListKind::Formats => list_formats(),
        ListKind::Checkers => checkers(),
    };
    items.retain(|item| {
        let keys = ["name", "label", "title", "description", "id", "aliases"];
        let fields = keys.iter().filter_map(|key| item.json.get(key).filter(|it| !it.is_null()));
        matches(filter, &fields.fold(item.heading.clone(), |all, field| format!("{all} {field}")))
    });
    items
}

fn bundled() -> impl Iterator<Item = &'static Bundled> {
    library::ALL.iter().chain(library::COURSE).chain(library::PROGRAMS).chain(library::CHALLENGES)
}

fn is_runnable(scenario: &Bundled, catalog: &[Entry]) -> bool {
    rehearsal_scenarios::load_all(&Request::of(scenario.name), catalog).is_ok()
}

/// The bundled scenarios that match the filter and that this catalog can run.
fn scenarios(catalog: &[Entry], filter: &[String]) -> Vec<Item> {
    let found = bundled().filter(|one| matches(filter, &format!("{} {}", one.name, one.title())));
    let found: Vec<&Bundled> = found.filter(|one| is_runnable(one, catalog)).collect();
    let width = found.iter().map(|one| one.name.len()).max().unwrap_or(0);
    found.iter().map(|one| Item::titled(one.name, one.title(), width)).collect()
}

/// The demos of the built-in gallery, topic by topic.
fn demos() -> Vec<Item> {
    let (gallery, mut items) = (gallery::built_in(), Vec::new());
    for topic in &gallery.topics {
        for demo in gallery.demos.iter().filter(|demo| demo.topic == topic.name) {
            items.push(Item {
                heading: topic.name.clone(),
                text: format!("  {:<3} {}\n", demo.id, demo.title),
                json: json!({ "name": demo.id, "topic": demo.topic, "title": demo.title }),
            });
        }
    }
    items
}

fn protocol(entry: &Entry) -> Item {
    let roles = (entry.roles)();
    let defaults =
        roles.iter().map(|role| format!("{} (default {})", role.plural, role.default_count));
    let lists = [
        ("roles", defaults.collect::<Vec<_>>().join(", ")),
        ("operations", entry.operations.join(", ")),
        ("messages", with_aliases(entry.messages, entry.vocabulary().messages)),
        ("timers", with_aliases(entry.timers, entry.vocabulary().timers)),
        ("events", entry.events.join(", ")),
    ];
    let mut text = format!(
        "{BOLD}{}{PLAIN}{}  {}\n",
        entry.name,
        alias_suffix(entry.aliases()),
        entry.summary
    );
    for (what, names) in lists.iter().filter(|(_, names)| !names.is_empty()) {
        text += &format!("  {what:<10}  {names}\n");
    }
    let roles = roles
        .iter()
        .map(|role| json!({ "name": role.plural, "default_count": role.default_count }));
    let fields = json!({
        "roles": Value::from_iter(roles), "operations": entry.operations, "messages": entry.messages,
        "timers": entry.timers, "events": entry.events, "aliases": entry.aliases(),
    });
    Item::new(entry.name, entry.summary, fields, text)
}

fn properties(catalog: &[Entry]) -> Vec<Item> {
    let mut items = Vec::from(COMMON_PROPERTIES.map(|(name, sentence)| {
        let fields = json!({ "protocol": null, "source": null });
        Item::new(name, sentence, fields, format!("  {name}\n      {sentence}\n"))
            .under("every protocol")
    }));
    for entry in catalog {
        for one in (entry.invariants)() {
            let (name, sentence, source) = (one.name, one.sentence, one.citation);
            let aliases = Vec::from_iter(alias(entry.vocabulary().properties, name));
            let also = alias_suffix(&aliases);
            let text = format!("  {name}{also}\n      {sentence}\n      {DIM}{source}{PLAIN}\n");
            let fields = json!({ "protocol": entry.name, "source": source, "aliases": aliases });
            items.push(Item::new(name, sentence, fields, text).under(entry.name));
        }
    }
    items
}

fn bugs(entry: &Entry) -> impl Iterator<Item = Item> {
    (entry.bugs)().into_iter().map(|bug| {
        let text = format!(
            "  {}\n      {}\n      violates {}; {DIM}{}{PLAIN}\n",
            with_aliases(&[bug.slug], entry.vocabulary().bugs),
            bug.sentence,
            alias(entry.vocabulary().properties, bug.property).unwrap_or(bug.property),
            bug.source
        );
        let fields = json!({
            "protocol": entry.name, "id": bug.id, "property": bug.property, "source": bug.source,
        });
        Item::new(bug.slug, bug.sentence, fields, text).under(entry.name)
    })
}

fn probes(entry: &Entry) -> impl Iterator<Item = Item> {
    entry.probes.iter().map(|one| {
        let text = format!("  {}\n      {}\n", one.name, one.sentence);
        Item::new(one.name, one.sentence, json!({ "protocol": entry.name }), text).under(entry.name)
    })
}

fn command((name, arguments, description): &(&str, &str, &str)) -> Item {
    let gap = if arguments.is_empty() { "" } else { " " };
    let text = format!("{BOLD}{name}{PLAIN}{gap}{arguments}\n      {description}\n");
    Item::new(name, description, json!({ "arguments": arguments }), text)
}

fn models() -> Vec<Item> {
    let items = MODELS.iter().chain(EVENTUAL_COUNTERS).map(|one| {
        let (name, sentence, aliases) = (one.name, one.sentence, alias_suffix(one.aliases));
        let operations = one.vocabulary;
        let text = format!(
            "{BOLD}{name}{PLAIN}{aliases}\n      {sentence}\n      {DIM}{operations}{PLAIN}\n"
        );
        Item::new(name, sentence, json!({ "aliases": one.aliases, "operations": operations }), text)
    });
    items.collect()
}

fn list_formats() -> Vec<Item> {
    let items = formats::ALL.iter().map(|one| {
        let text = format!(
            "{BOLD}{}{PLAIN}{}\n      {}\n",
            one.name,
            alias_suffix(one.aliases),
            one.sentence
        );
        Item::new(one.name, one.sentence, json!({ "aliases": one.aliases }), text)
    });
    items.collect()
}

fn with_aliases(names: &[&str], aliases: Aliases) -> String {
    let both = |name: &&str| format!("{name}{}", alias_suffix(alias(aliases, name).as_slice()));
    Vec::from_iter(names.iter().map(both)).join(", ")
}

/// Formats aliases as the suffix ` (also a, b)`, or returns an empty string if there are none.
fn alias_suffix(aliases: &[&str]) -> String {
    if aliases.is_empty() { String::new() } else { format!(" (also {})", aliases.join(", ")) }
}

fn checkers() -> Vec<Item> {
    let items = check::ALL.iter().map(|one| {
        let (name, sentence, input, source) = (one.name, one.sentence, one.input, one.citation);
        let text = format!(
            "{BOLD}{name}{PLAIN}\n      {sentence}\n      input: {input}; {DIM}{source}{PLAIN}\n"
        );
        Item::new(name, sentence, json!({ "input": input, "source": source }), text)
    });
    items.collect()
}
