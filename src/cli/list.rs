//! `rehearsal list`: what there is.

use std::fmt::{self, Write as _};

use clap::ValueEnum;
use rehearsal_experiments::table::{self, Column};
use rehearsal_scenarios::Request;
use rehearsal_scenarios::library::{self, Bundled};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::check;
use rehearsal_sim::script::COMMANDS;
use serde_json::{Value, json};

use super::print::{BOLD, DIM, PLAIN};
use super::{Exit, Failure, gallery, say};
use crate::formats;
use crate::formats::judge::MODELS;
use crate::formats::judge::internal::EVENTUAL_COUNTERS;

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
    /// What to list
    #[arg(value_enum)]
    what: What,
    /// Print a JSON array with one object per item
    #[arg(long)]
    json: bool,
}

/// What can be listed.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum What {
    /// The bundled scenarios
    Scenarios,
    /// The demos of `gallery`
    Demos,
    /// The protocols, with roles, operations, messages and timers
    Protocols,
    /// The checked properties, with their sources
    Properties,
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

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if args.json {
        say::out(&format!("{}\n", items(catalog, args.what)))?;
        return Ok(Exit::Held);
    }
    let mut text = String::new();
    let written = match args.what {
        What::Scenarios => scenarios(&mut text, catalog),
        What::Demos => demos(&mut text),
        What::Protocols => catalog.iter().try_for_each(|entry| protocol(&mut text, entry)),
        What::Properties => properties(&mut text, catalog),
        What::Bugs => bugs(&mut text, catalog),
        What::Probes => probes(&mut text, catalog),
        What::Commands => commands(&mut text),
        What::Models => list_models(&mut text),
        What::Checkers => checkers(&mut text),
        What::Formats => list_formats(&mut text),
    };
    written.expect("writing to a String cannot fail");
    say::out(&text)?;
    Ok(Exit::Held)
}

/// The items as a JSON array.
fn items(catalog: &[Entry], what: What) -> Value {
    let per_protocol = catalog.iter().flat_map(|entry| protocol_items(entry, what));
    match what {
        What::Scenarios => {
            runnable(catalog).map(|one| json!({ "name": one.name, "title": one.title() })).collect()
        }
        What::Demos => {
            let demos = gallery::built_in().demos.into_iter();
            demos
                .map(|one| json!({ "name": one.id, "topic": one.topic, "title": one.title }))
                .collect()
        }
        What::Protocols | What::Bugs | What::Probes => per_protocol.collect(),
        What::Properties => {
            let common = COMMON_PROPERTIES
                .map(|(name, text)| item(name, text, json!({ "protocol": null, "source": null })));
            common.into_iter().chain(per_protocol).collect()
        }
        What::Commands => {
            let commands = [&CLUSTER].into_iter().chain(COMMANDS);
            commands
                .map(|(name, arguments, text)| item(name, text, json!({ "arguments": arguments })))
                .collect()
        }
        What::Models => MODELS
            .iter()
            .chain(EVENTUAL_COUNTERS)
            .map(|one| {
                item(
                    one.name,
                    one.sentence,
                    json!({ "aliases": one.aliases, "operations": one.vocabulary }),
                )
            })
            .collect(),
        What::Formats => formats::ALL
            .iter()
            .map(|one| item(one.name, one.sentence, json!({ "aliases": one.aliases })))
            .collect(),
        What::Checkers => check::ALL
            .iter()
            .map(|one| {
                item(one.name, one.sentence, json!({ "input": one.input, "source": one.citation }))
            })
            .collect(),
    }
}

/// The properties, bugs or probes of a protocol; otherwise the protocol itself.
fn protocol_items(entry: &Entry, what: What) -> Vec<Value> {
    let protocol = entry.name;
    match what {
        What::Properties => (entry.invariants)().iter().map(|one| item(one.name, one.sentence, json!({ "protocol": protocol, "source": one.citation }))).collect(),
        What::Bugs => (entry.bugs)().iter().map(|bug| {
                let fields = json!({
                    "protocol": protocol, "id": bug.id, "property": bug.property, "source": bug.source,
                });
                item(bug.slug, bug.sentence, fields)
        }).collect(),
        What::Probes => entry.probes.iter().map(|one| item(one.name, one.sentence, json!({ "protocol": protocol }))).collect(),
        _ => {
            let roles: Value = (entry.roles)().iter().map(|role| json!({ "name": role.plural, "default_count": role.default_count })).collect();
            let fields = json!({
                "roles": roles, "operations": entry.operations, "messages": entry.messages,
                "timers": entry.timers, "events": entry.events, "aliases": entry.aliases(),
            });
            vec![item(protocol, entry.summary, fields)]
        }
    }
}

fn item(name: &str, description: &str, mut fields: Value) -> Value {
    fields["name"] = name.into();
    fields["description"] = description.into();
    fields
}

/// The bundled scenarios that this catalog can run.
fn runnable(catalog: &[Entry]) -> impl Iterator<Item = &'static Bundled> {
    library::ALL
        .iter()
        .chain(library::PROGRAMS)
        .filter(|one| rehearsal_scenarios::load_all(&Request::of(one.name), catalog).is_ok())
}

fn scenarios(out: &mut String, catalog: &[Entry]) -> fmt::Result {
    let all: Vec<&Bundled> = runnable(catalog).collect();
    if all.is_empty() {
        say::err("these protocols have no bundled scenarios; `new PROTOCOL` creates one\n");
    }
    let rows: Vec<_> =
        all.iter().map(|one| vec![one.name.to_owned(), one.title().to_string()]).collect();
    let columns = [Column::left(0, 0).fitted().styled(BOLD), Column::left(2, 0)];
    table::lines(&columns, &rows).iter().try_for_each(|line| writeln!(out, "{line}"))
}

/// The demos of the built-in gallery, topic by topic.
fn demos(out: &mut String) -> fmt::Result {
    let gallery = gallery::built_in();
    for topic in &gallery.topics {
        writeln!(out, "{BOLD}{}{PLAIN}", topic.name)?;
        for demo in gallery.demos.iter().filter(|demo| demo.topic == topic.name) {
            writeln!(out, "  {:<3} {}", demo.id, demo.title)?;
        }
    }
    Ok(())
}

fn protocol(out: &mut String, entry: &Entry) -> fmt::Result {
    writeln!(out, "{BOLD}{}{PLAIN}{}  {}", entry.name, also(entry.aliases()), entry.summary)?;
    let roles: Vec<String> = (entry.roles)()
        .iter()
        .map(|role| format!("{} (default {})", role.plural, role.default_count))
        .collect();
    let lists = [
        ("roles", roles.join(", ")),
        ("operations", entry.operations.join(", ")),
        ("messages", entry.messages.join(", ")),
        ("timers", entry.timers.join(", ")),
        ("events", entry.events.join(", ")),
    ];
    for (what, names) in lists.iter().filter(|(_, names)| !names.is_empty()) {
        writeln!(out, "  {what:<10}  {names}")?;
    }
    Ok(())
}

fn properties(out: &mut String, catalog: &[Entry]) -> fmt::Result {
    writeln!(out, "{BOLD}every protocol{PLAIN}")?;
    for (name, sentence) in COMMON_PROPERTIES {
        writeln!(out, "  {name}\n      {sentence}")?;
    }
    for entry in catalog {
        writeln!(out, "{BOLD}{}{PLAIN}", entry.name)?;
        for property in (entry.invariants)() {
            writeln!(out, "  {}\n      {}", property.name, property.sentence)?;
            writeln!(out, "      {DIM}{}{PLAIN}", property.citation)?;
        }
    }
    Ok(())
}

fn bugs(out: &mut String, catalog: &[Entry]) -> fmt::Result {
    for entry in catalog {
        let bugs = (entry.bugs)();
        if bugs.is_empty() {
            continue;
        }
        writeln!(out, "{BOLD}{}{PLAIN}", entry.name)?;
        for bug in bugs {
            let id = bug.id.map(|id| format!(" ({id})")).unwrap_or_default();
            writeln!(out, "  {}{id}\n      {}", bug.slug, bug.sentence)?;
            writeln!(out, "      violates {}; {DIM}{}{PLAIN}", bug.property, bug.source)?;
        }
    }
    Ok(())
}

fn probes(out: &mut String, catalog: &[Entry]) -> fmt::Result {
    for entry in catalog.iter().filter(|entry| !entry.probes.is_empty()) {
        writeln!(out, "{BOLD}{}{PLAIN}", entry.name)?;
        for probe in entry.probes {
            writeln!(out, "  {}\n      {}", probe.name, probe.sentence)?;
        }
    }
    Ok(())
}

fn commands(out: &mut String) -> fmt::Result {
    for (name, takes, does) in [&CLUSTER].into_iter().chain(COMMANDS) {
        let gap = if takes.is_empty() { "" } else { " " };
        writeln!(out, "{BOLD}{name}{PLAIN}{gap}{takes}\n      {does}")?;
    }
    Ok(())
}

fn list_models(out: &mut String) -> fmt::Result {
    for info in MODELS.iter().chain(EVENTUAL_COUNTERS) {
        writeln!(out, "{BOLD}{}{PLAIN}{}", info.name, also(info.aliases))?;
        writeln!(out, "      {}", info.sentence)?;
        writeln!(out, "      {DIM}{}{PLAIN}", info.vocabulary)?;
    }
    Ok(())
}

fn list_formats(out: &mut String) -> fmt::Result {
    for info in formats::ALL {
        writeln!(out, "{BOLD}{}{PLAIN}{}", info.name, also(info.aliases))?;
        writeln!(out, "      {}", info.sentence)?;
    }
    Ok(())
}

/// Other names for something.
fn also(aliases: &[&str]) -> String {
    if aliases.is_empty() { String::new() } else { format!(" (also {})", aliases.join(", ")) }
}

fn checkers(out: &mut String) -> fmt::Result {
    for checker in check::ALL {
        writeln!(out, "{BOLD}{}{PLAIN}\n      {}", checker.name, checker.sentence)?;
        writeln!(out, "      input: {}; {DIM}{}{PLAIN}", checker.input, checker.citation)?;
    }
    Ok(())
}
