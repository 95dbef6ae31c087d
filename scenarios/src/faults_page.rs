//! Generates the fault reference page from the schema of `[[fault]]` and the example scenarios.

use rehearsal_sim::catalog::Entry;
use serde_json::Value;

use crate::language::FAULT_KINDS;
use crate::library;
use crate::published_schema::schema;
use crate::reference::keys::{self, meaning, rows, table, text};
use crate::swarm;

const INTRODUCTION: &str = "\
# Faults

This page is generated from the code. Each `[[fault]]` specifies when to inject a fault, how long it
lasts, and one fault type:

```toml
[[fault]]
at = \"5s\"                                     # once
crash = \"leader\"
restart_after = \"3s\"

[[fault]]
every = { exponential = { mean = \"2s\" } }     # repeatedly
for = \"300ms\"
partition = [[\"minority\"], [\"others\"]]

[[fault]]
on = { event = \"VoteGranted\", nth = 3 }       # on a trigger
after = \"100us\"
crash = \"it\"
restart_after = \"50ms\"
```

Every fault type has a scenario in `scenarios/faults/` that fails if the fault is removed. To apply a
condition for the whole run, use `[network]`, `[topology]`, `[processor]`, `[clock]`, `[disk]` or
`[node]`; see the [scenario reference](scenario/README.md).

Each injection has its own random stream, derived from the fault's text and its occurrence number.
Removing a fault therefore does not change the random choices of other faults, or the loss and latency
of messages that it does not affect.

At `heal`, active network, disk, clock and pause faults end, and no further faults are injected except
`restart`. Stopped processes stay down unless a restart is scheduled, and the simulator repairs no
damage. The rest of the run is the recovery phase. Operations that remain stuck in this phase violate
`progress`, unless the protocol lacks a quorum: the run is then reported as stalled without a quorum,
and the report names the missing quorum. More than a million messages in flight violates
`message_storm`.

## Choosing a process fault

| To simulate | Use | Unsynced writes | Peers see | Monotonic clock |
|---|---|---|---|---|
| `kill -9`, the OOM killer, a segfault | `kill` | Survive | Resets and refusals | |
| `systemctl stop`, deleting a pod | `stop` | Survive | A handover, if the protocol has one; then as for `kill` | |
| A deployment or an upgrade | `rolling_restart` | Survive | One `stop` at a time | |
| A power cut, a kernel panic | `power_off` | Lost | Silence | |
| A crash as papers define it | `crash` | Lost | Resets; silence for datagrams, unless `network.refuse` is set | |
| SIGSTOP, a garbage collection pause | `freeze` | Kept | Open connections without replies | Runs |
| A suspended virtual machine whose clock does not catch up | `pause` | Kept | The same | Stops |

`kafka`, `dataflow`, `pipeline`, `cassandra`, `consul`, `akka` and Chord hand over on SIGTERM, and so can the clients of `hadoop`,
`zookeeper` and `message-queue`. These, except the queue, and `raft` report their health to a rolling restart. Other protocols exit at
once and count as healthy when they start, so give them time with `wait`.

`metric.crashes` includes kills, and `metric.pauses` includes freezes. `metric.stops` counts the processes
that `stop` and `rolling_restart` hit, and `metric.stops_forced` those that outlasted their grace period.
";

/// The sections of the page, each with its fault types.
const FAMILIES: [(&str, &[&str]); 4] = [
    (
        "Network",
        &[
            "partition",
            "one_way",
            "isolate",
            "bridge",
            "ring",
            "cut",
            "loss",
            "burst",
            "latency",
            "duplicate",
            "corrupt",
            "bandwidth",
            "clog",
            "swizzle",
        ],
    ),
    (
        "Nodes",
        &[
            "kill",
            "stop",
            "rolling_restart",
            "freeze",
            "crash",
            "power_off",
            "restart",
            "crash_loop",
            "pause",
            "slow",
            "fire",
        ],
    ),
    ("Clocks", &["clock_offset", "clock_drift", "clock_jump", "clock_freeze"]),
    (
        "Disks",
        &[
            "disk_stall",
            "disk_slow",
            "disk_full",
            "write_error",
            "read_error",
            "bit_rot",
            "misdirected_write",
            "wipe",
        ],
    ),
];

/// Returns the fault reference in Markdown.
///
/// # Panics
/// Panics if a fault type belongs to no section of the page, or if its description has no "Not
/// simulated" part.
pub fn faults(catalog: &[Entry]) -> String {
    let root = schema(catalog);
    let fault = &root["properties"]["fault"]["items"];
    let mut page = INTRODUCTION.to_owned();
    let listed: usize = FAMILIES.iter().map(|(_, kinds)| kinds.len()).sum();
    assert_eq!(listed, FAULT_KINDS.len(), "every fault type must be listed in FAMILIES");
    let is_one_of = |keys: &'static [&str]| move |key: &str| keys.contains(&key);
    page.push_str("\n## Timing and targets\n\n");
    page.push_str(&text(&fault["description"]));
    page.push_str("\n\n");
    let when = is_one_of(&[
        "at",
        "every",
        "on",
        "after",
        "times",
        "until",
        "for",
        "restart_after",
        "grace",
        "optional",
        "budget",
    ]);
    table(&mut page, &root, rows(&root, fault, &Value::Null, "", &when));
    page.push_str("\nThese keys restrict a network condition fault to some messages:\n\n");
    let is_filter = is_one_of(&["from", "to", "between", "messages"]);
    table(&mut page, &root, rows(&root, fault, &Value::Null, "", &is_filter));
    for (family, kinds) in FAMILIES {
        page.push_str(&format!("\n## {family}\n"));
        for kind in kinds {
            append_fault_type(&mut page, &root, fault, kind);
        }
    }
    swarms(&mut page, &root);
    page
}

/// Appends the section for one fault type.
fn append_fault_type(page: &mut String, root: &Value, fault: &Value, kind: &str) {
    let schema = &fault["properties"][kind];
    let description = meaning(root, schema);
    let (does, does_not) = description
        .split_once("Not simulated: ")
        .unwrap_or_else(|| panic!("the description of `{kind}` has no \"Not simulated\" part"));
    page.push_str(&format!("\n### `{kind}`\n\n{}\n\n", does.trim()));
    page.push_str(&format!("Not simulated: {does_not}\n\n"));
    let rows = rows(root, fault, &Value::Null, "", &|key| key == kind);
    let parameters: Vec<_> = rows.into_iter().filter(|row| row.key != kind).collect();
    if parameters.is_empty() || keys::kind(root, schema) != "table" {
        let range = keys::range(root, schema);
        let range = if range.is_empty() { String::new() } else { format!(", {range}") };
        let kind_of = keys::kind(root, schema);
        page.push_str(&format!("Type: {kind_of}{range}.\n"));
    }
    if !parameters.is_empty() {
        if !page.ends_with("\n\n") {
            page.push('\n');
        }
        table(page, root, parameters);
    }
    let shown: Vec<String> = example_scenarios(kind).map(|name| format!("`{name}`")).collect();
    page.push_str(&format!("\nExample scenarios: {}.\n", shown.join(", ")));
}

/// Returns the bundled scenarios in `faults/` that inject the given fault type.
pub(crate) fn example_scenarios(kind: &str) -> impl Iterator<Item = &'static str> {
    let key = format!("{kind} = ");
    // Search only `[[fault]]` tables, because keys such as `latency` also occur in `[network]`.
    let injects = move |text: &str| {
        let tables = text.split("\n[[fault]]").skip(1);
        tables
            .filter_map(|table| table.split("\n[").next())
            .any(|table| table.lines().any(|line| line.starts_with(&key)))
    };
    let of_faults = library::ALL.iter().filter(|bundled| bundled.name.starts_with("faults/"));
    of_faults.filter(move |bundled| injects(bundled.text)).map(|bundled| bundled.name)
}

fn swarms(page: &mut String, root: &Value) {
    let schema = &root["properties"]["swarm"];
    page.push_str(&format!(
        "\n## Random fault schedules: `[swarm]`\n\n{}\n\n",
        text(&schema["description"])
    ));
    table(page, root, rows(root, schema, &Value::Null, "", &|_| true));
    page.push_str("\n| Family | Eligible by default | Generated faults |\n|---|---|---|\n");
    for (name, is_default, sentence) in swarm::families() {
        let envelope = if is_default { "yes" } else { "no: list it in `with`" };
        page.push_str(&format!("| `{name}` | {envelope} | {sentence} |\n"));
    }
}
