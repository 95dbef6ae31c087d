//! Diagnostics for `[[fault]]`, `[[expect]]`, `[swarm]` and `[limits]`.

use rehearsal_sim::time::{SimTime, Span};

use crate::language::FAULT_KINDS;
use crate::path::Path;
use crate::report::{Finding, Subject};
use crate::source::Site;
use crate::suggest;

pub(crate) fn fault_without_kind(site: Site) -> Finding {
    Finding::error(site, "missing fault type")
        .help(format!("add one of {}", suggest::list(FAULT_KINDS)))
}

pub(crate) fn multiple_fault_types(
    (first, first_site): (&str, Site),
    (second, site): (&str, Site),
) -> Finding {
    Finding::error(site, format!("`{first}` and `{second}` cannot be in the same [[fault]]"))
        .also(first_site, "first fault type")
        .about(Subject::Other)
        .help(match second {
            "restart" => "to restart a crashed process, write the delay: restart_after = \"2s\"",
            _ => "add a second [[fault]] with the same start time",
        })
}

pub(crate) fn fault_after_end(site: Site, duration: Span) -> Finding {
    Finding::warning(site, format!("this fault is never injected: the run ends at {duration}"))
        .help("schedule it earlier, or increase `duration`")
}

pub(crate) fn duration_on_instant_fault(site: Site, kind: &str, span: Span) -> Finding {
    let finding =
        Finding::error(site, format!("`for` cannot be used with `{kind}`, which is instantaneous"))
            .about(Subject::Other);
    if crate::language::FATAL_KINDS.contains(&kind) {
        return finding.help(format!("use restart_after = \"{span}\" to restart the process"));
    }
    finding.help("remove `for`")
}

pub(crate) fn restart_after_without_crash(site: Site, kind: &str) -> Finding {
    Finding::error(
        site,
        format!("`restart_after` applies to crashes and cannot be used with `{kind}`"),
    )
    .help(match kind {
        "rolling_restart" => "use `down` in the `rolling_restart` table",
        _ => "use `for` to set the duration of this fault",
    })
}

pub(crate) fn grace_without_stop(site: Site, kind: &str) -> Finding {
    Finding::error(site, format!("`grace` cannot be used with `{kind}`"))
        .help("use it with `stop` or `rolling_restart`, which send SIGTERM")
}

pub(crate) fn zero_fault_duration(site: Site) -> Finding {
    Finding::error(site, "the fault duration must be greater than zero")
        .help("use a positive duration, or omit `for` to keep the fault active until the run ends")
}

pub(crate) fn dynamic_restart_target(site: Site) -> Finding {
    Finding::error(
        site,
        "`restart` cannot use a dynamic target: a crashed process has no current role",
    )
    .help("use node names or a cluster role, or add `restart_after` to the `crash` fault")
}

pub(crate) fn isolating_all_nodes(site: Site, plural: &str) -> Finding {
    Finding::error(
        site,
        format!("cannot isolate all {plural}: at least one must be on the other side"),
    )
    .help("name fewer nodes")
}

pub(crate) fn too_few_groups(site: Site, found: usize) -> Finding {
    Finding::error(site, format!("a partition requires at least two groups, found {found}"))
        .help("write partition = [[\"n1\", \"n2\"], [\"n3\"]], or isolate = \"n1\"")
}

pub(crate) fn in_two_groups(site: Site, there: Site, name: &str) -> Finding {
    Finding::error(site, format!("`{name}` is in two partition groups"))
        .label("listed again here")
        .also(there, "first listed here")
        .help("to let a node reach every group, omit it from all groups")
}

pub(crate) fn one_way_needs_table(site: Site) -> Finding {
    Finding::error(site, "`one_way` must be a table with `from` and `to`")
        .help("write one_way = { from = \"n1\", to = \"n2\" }")
}

pub(crate) fn fault_needs_table(site: Site, kind: &str, example: &str) -> Finding {
    Finding::error(site, format!("expected a table for `{kind}`, found a list"))
        .help(format!("write {kind} = {example}"))
}

pub(crate) fn one_way_to_itself(site: Site) -> Finding {
    Finding::error(site, "cannot block messages from a node to itself: they bypass the network")
        .help("use different nodes for `from` and `to`")
}

pub(crate) fn already_down(
    site: Site,
    name: &str,
    at: SimTime,
    (earlier, until): (Site, Option<SimTime>),
) -> Finding {
    let finding = Finding::error(site, format!("`{name}` is already down at {}", Span(at.0)));
    match until {
        None => finding
            .also(earlier, "crashed here and not restarted")
            .help("add `restart_after` to the earlier crash, or a `restart` fault between the two"),
        Some(until) => {
            finding.also(earlier, format!("crashed here and down until {}", Span(until.0))).help(
                format!("schedule this crash after {}, or restart the node sooner", Span(until.0)),
            )
        }
    }
}

pub(crate) fn already_running(site: Site, name: &str, at: SimTime) -> Finding {
    Finding::error(
        site,
        format!("cannot restart `{name}`: it is already running at {}", Span(at.0)),
    )
    .help(format!("add a fault with crash = \"{name}\" before it, or remove this one"))
}

pub(crate) fn pause_while_down(
    site: Site,
    name: &str,
    (earlier, since): (Site, SimTime),
) -> Finding {
    Finding::error(site, format!("cannot pause `{name}` while it is down"))
        .also(earlier, format!("crashed here at {}", Span(since.0)))
        .help("pause it before it crashes or after it restarts")
}

// Diagnostics for `[[expect]]`.

pub(crate) fn empty_expectation(site: Site) -> Finding {
    Finding::error(site, "this [[expect]] has no condition")
        .help("add one, like linearizable = true or unavailable_at_most = \"1s\"")
}

pub(crate) fn multiple_conditions(
    (first, first_site): (&str, Site),
    (second, site): (&str, Site),
) -> Finding {
    Finding::error(site, format!("`{first}` and `{second}` cannot be in the same [[expect]]"))
        .about(Subject::Other)
        .also(first_site, "first condition")
        .help("add a second [[expect]]")
}

pub(crate) fn during_after_end(site: Site, duration: Span) -> Finding {
    Finding::error(site, format!("`during` extends past the end of the run at {duration}"))
        .help("end the window earlier, or increase `duration`")
}

pub(crate) fn during_not_supported(site: Site, key: &str) -> Finding {
    Finding::error(site, format!("`{key}` is always checked over the whole run")).help(
        "remove `during`: it applies only to latency, throughput, error rate, unavailability \
         and leader count",
    )
}

pub(crate) const UNMATCHED_WHERE: &str = "this expectation is not checked: `where` matches no run";

pub(crate) fn unmatched_where(site: Site) -> Finding {
    Finding::note(site, UNMATCHED_WHERE)
}

pub(crate) fn no_such_setting(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("`{name}` is not set in this scenario"))
        .help("set it explicitly or add it to [matrix]: `where` does not match default values")
}

pub(crate) fn property_is_false(site: Site, path: &Path) -> Finding {
    let property = path.to_string();
    let property = property.rsplit('.').next().unwrap_or_default();
    Finding::error(site, "an expected property cannot be `false`")
        .help(format!("remove it, or write violates = \"{property}\" to expect a violation"))
}

pub(crate) fn unknown_property(site: Site, property: &str, known: &[&str]) -> Finding {
    let near = suggest::nearest(property, known.iter().copied());
    Finding::error(site, format!("unknown property \"{property}\""))
        .help_if(near.map(|near| format!("did you mean \"{near}\"?")))
        .help(format!("available properties: {}", suggest::list(known.iter().copied())))
}

pub(crate) fn unknown_metric(site: Site, name: &str, known: &[&str]) -> Finding {
    let error = Finding::error(site, format!("unknown metric `{name}`"));
    // Reports show this measure, but an expectation of its own limits it.
    if name == "recovery_ns" {
        return error.help("to limit the recovery time, write `recovered_within = \"5s\"`");
    }
    let near = suggest::nearest(name, known.iter().copied());
    let near = near.or_else(|| suggest::related(name, known));
    error
        .help_if(near.map(|near| format!("did you mean `{near}`?")))
        .help(format!("available metrics: {}", suggest::list(known.iter().copied())))
}

pub(crate) fn expected_one_metric(site: Site, found: usize) -> Finding {
    Finding::error(site, format!("expected one metric per [[expect]], found {found}"))
        .help("write metric.elections = { min = 2 }, and one [[expect]] for each metric")
}

pub(crate) fn metric_without_bounds(site: Site, name: &str) -> Finding {
    Finding::error(site, "a metric expectation requires `min` or `max`")
        .help(format!("write metric.{name} = {{ min = 2 }}, {{ max = 5 }} or both"))
}

pub(crate) fn min_above_max(site: Site) -> Finding {
    Finding::error(site, "`min` is greater than `max`").help("swap them")
}

// Diagnostics for the timing and triggers of faults.

pub(crate) fn fault_without_time(site: Site) -> Finding {
    Finding::error(site, "a fault requires `at`, `every` or `on`")
        .help("add at = \"5s\" to inject it once, or every = \"2s\" to repeat it")
        .help("or add on = { event = \"...\" } to trigger it on an event")
}

pub(crate) fn every_and_on(site: Site, every: Site) -> Finding {
    Finding::error(site, "`every` and `on` cannot be used together")
        .also(every, "`every` is set here")
        .help("remove one; to repeat a triggered fault, use `on` with `times`")
}

pub(crate) fn after_without_on(site: Site) -> Finding {
    Finding::error(site, "`after` requires an `on` trigger")
        .help("use `at` for a fixed time, or add on = { event = \"...\" }")
}

pub(crate) fn repeats_without_every(site: Site, key: &str) -> Finding {
    Finding::error(site, format!("`{key}` requires a repeating or triggered fault"))
        .help_if(
            (key == "until").then(|| "to end the fault, write its duration: for = \"3s\"".into()),
        )
        .help(format!("add every = \"2s\" or `on`, or remove `{key}`"))
}

pub(crate) fn zero_times(site: Site) -> Finding {
    Finding::error(site, "`times` cannot be zero").help("use at least 1, or remove the [[fault]]")
}

pub(crate) fn until_before_at(site: Site, from: Span) -> Finding {
    Finding::error(site, format!("`until` must be after the fault's start time, {from}"))
        .help("use a later time")
}

pub(crate) fn zero_interval(site: Site) -> Finding {
    Finding::error(site, "`every` must be greater than zero")
        .help("use a positive duration, like \"2s\"")
}

pub(crate) fn zero_nth(site: Site) -> Finding {
    Finding::error(site, "`nth` must be at least 1").help("use 1 for the first occurrence")
}

pub(crate) fn missing_trigger(site: Site) -> Finding {
    Finding::error(site, "missing trigger")
        .help("add one of `event`, `message`, `delivered`, `rank` and `sync`")
}

pub(crate) fn multiple_triggers(site: Site) -> Finding {
    Finding::error(site, "expected one trigger, found several")
        .help("remove one, or write a second [[fault]]")
}

pub(crate) fn invalid_trigger_filter(site: Site, key: &str, what: &str) -> Finding {
    let hint = match key {
        "node" => "use `from` and `to` to select the sender and receiver of a message",
        _ => "use `node` to select the nodes that can trigger the fault",
    };
    Finding::error(site, format!("`{key}` cannot be used with `{what}`")).help(hint)
}

pub(crate) fn unknown_protocol_item(site: Site, name: &str, kind: &str, known: &[&str]) -> Finding {
    let finding = Finding::error(site, format!("the protocol has no {kind} `{name}`"));
    if known.is_empty() {
        return finding.help(format!("it defines no {kind}s"));
    }
    let near = suggest::nearest(name, known.iter().copied());
    finding
        .help_if(near.map(|near| format!("did you mean `{near}`?")))
        .help(format!("it defines {}", suggest::list(known.iter().copied())))
}

pub(crate) fn sync_not_true(site: Site) -> Finding {
    Finding::error(site, "`sync` must be `true`").help("write sync = true")
}

pub(crate) fn it_without_on(site: Site) -> Finding {
    Finding::error(site, "target \"it\" requires an `on` trigger: it refers to the triggering node")
        .help("add on = { event = \"...\" }, or use another target")
}

pub(crate) fn peer_without_message(site: Site) -> Finding {
    Finding::error(
        site,
        "target \"peer\" requires a message trigger: it refers to the message's other endpoint",
    )
    .help("add on = { message = \"...\" } or { delivered = \"...\" }, or use another target")
}

pub(crate) fn others_without_groups(site: Site) -> Finding {
    Finding::error(
        site,
        "target \"others\" requires a partition: it refers to the nodes in no other group",
    )
    .help("use it in `partition`, or use another target")
}

pub(crate) fn fault_after_heal(site: Site, heal: Span) -> Finding {
    Finding::error(site, format!("cannot inject a fault at or after `heal` ({heal})"))
        .help("schedule the fault earlier, or set `heal` later")
}

pub(crate) fn heal_after_end(site: Site, duration: Span) -> Finding {
    Finding::error(site, format!("`heal` must be before the end of the run at {duration}"))
        .help("use an earlier time, so that the run has a recovery phase")
}

// Diagnostics for `[swarm]` and `[limits]`.

pub(crate) fn sizes_out_of_range(site: Site) -> Finding {
    Finding::error(site, "invalid cluster sizes").help("use integers from 1 to 100, like [3, 4, 5]")
}

pub(crate) fn budget_without_faults(site: Site) -> Finding {
    Finding::warning(site, "`budget` has no effect, because this swarm generates no faults")
        .help("enable a fault family and a profile other than `calm`, or remove `budget`")
}

pub(crate) fn empty_profiles(site: Site) -> Finding {
    Finding::error(site, "`profiles` has no positive weight")
        .help("give at least one profile a positive weight, or omit `profiles`")
}

pub(crate) fn unknown_family(site: Site, name: &str, known: &[&str]) -> Finding {
    Finding::error(site, format!("unknown fault family \"{name}\""))
        .help_if(
            suggest::nearest(name, known.iter().copied())
                .map(|near| format!("did you mean \"{near}\"?")),
        )
        .help(format!("available families: {}", suggest::list(known.iter().copied())))
}

pub(crate) fn zero_limit(site: Site) -> Finding {
    Finding::error(site, "a limit must be at least 1")
        .help("use a value above the protocol's normal peak, like 50000")
}
