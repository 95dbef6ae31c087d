//! Diagnostics for `[network]`, `[topology]` and network faults.

use rehearsal_sim::plan::Connections;
use rehearsal_sim::time::Span;

use crate::places;
use crate::report::Finding;
use crate::source::Site;
use crate::suggest;

pub(crate) const SPREAD_HELP: &str =
    "`topology.spread` assigns a role of any size to a list of places";

pub(crate) fn queue_without_bandwidth(site: Site, key: &str) -> Finding {
    Finding::error(
        site,
        format!("`{key}` requires `bandwidth`: a link with unlimited bandwidth has no queue"),
    )
    .help("add bandwidth = \"10Mbit/s\", or remove this key")
}

pub(crate) fn connection_timeout_too_short(site: Site, key: &str) -> Finding {
    Finding::error(site, format!("`{key}` must be at least {}", Connections::MIN_TIMEOUT))
        .help("use a longer duration, or remove the key to get the default")
}

pub(crate) fn retransmit_timeout_above_limit(site: Site, limit: Span) -> Finding {
    let message =
        format!("`retransmit_timeout` exceeds `max_retransmit_timeout`, which is {limit}");
    Finding::error(site, message).help("lower it, or raise `max_retransmit_timeout`")
}

pub(crate) fn zero_bandwidth(site: Site) -> Finding {
    Finding::error(site, "`bandwidth` must be greater than zero")
        .help("use a positive bandwidth; to cut a link, use a [[fault]]")
}

pub(crate) fn link_key_with_messages(site: Site, key: &str) -> Finding {
    Finding::error(
        site,
        format!("`{key}` applies to the whole link and cannot be used with `messages`"),
    )
    .help("move it to a separate [[network.link]] without `messages`")
}

pub(crate) fn empty_message_list(site: Site) -> Finding {
    Finding::error(site, "the `messages` list is empty")
        .help("omit `messages` to match all message types")
}

pub(crate) fn place_name_taken(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("the name `{name}` is already in use"))
        .help("choose a name that is not a node, a role, a dynamic target or another place")
}

pub(crate) fn node_in_two_places(site: Site, node: &str, here: &str, there: &str) -> Finding {
    Finding::error(site, format!("`{node}` is assigned to two places, `{there}` and `{here}`"))
        .help("remove it from one of them")
}

pub(crate) fn node_without_place(site: Site, node: &str) -> Finding {
    Finding::error(site, format!("`{node}` is unreachable because it is not assigned to a place"))
        .help(format!("add \"{node}\", or its role, to one of the places"))
        .help(SPREAD_HELP)
}

pub(crate) fn empty_place(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("place `{name}` has no nodes"))
        .help("name a place that has nodes, or use `cut` to cut this place's links")
}

pub(crate) fn unknown_place(site: Site, name: &str, places: &[String]) -> Finding {
    let names = || places.iter().map(String::as_str);
    Finding::error(site, format!("unknown place `{name}`"))
        .help_if(suggest::nearest(name, names()).map(|near| format!("did you mean `{near}`?")))
        .help(format!("defined places: {}", suggest::list(names())))
}

pub(crate) fn invalid_link_places(site: Site) -> Finding {
    Finding::error(
        site,
        "a topology link requires either `from` and `to`, or `between` with two places",
    )
    .help("write between = [\"rack1\", \"core\"] for both directions")
    .help("write from = \"rack1\", to = \"core\" for one direction")
}

pub(crate) fn place_linked_to_itself(site: Site) -> Finding {
    Finding::error(site, "a place cannot be linked to itself")
        .help("[network] configures messages between nodes in the same place")
}

pub(crate) fn duplicate_place_link(site: Site) -> Finding {
    Finding::error(site, "duplicate link between these places in this direction").help("remove one")
}

pub(crate) fn no_route(site: Site, from: &str, to: &str) -> Finding {
    Finding::warning(site, format!("no route from `{from}` to `{to}`"))
        .label("messages without a route are dropped")
        .help_if(bundled_table_help(&[from, to]))
        .help("add a [[topology.link]] to connect them")
}

fn bundled_table_help(places: &[&str]) -> Option<String> {
    let table = places::bundled_with(places)?;
    Some(format!("for published round-trip times, set topology.round_trips = \"{table}\""))
}

pub(crate) fn spread_without_places(site: Site) -> Finding {
    Finding::error(site, "the list of places is empty").help("name at least one place")
}

pub(crate) fn invalid_round_trips(site: Site) -> Finding {
    let tables = suggest::list(places::BUNDLED.map(|(name, _)| name));
    Finding::error(site, "this is not a table of round-trip times")
        .help(format!("the bundled tables are {tables}"))
        .help_if(cfg!(feature = "full").then(|| "or name a CSV file, like \"rtt.csv\"".to_owned()))
        .help("or write the times, like { paris.tokyo = \"230ms\" }")
}

pub(crate) fn invalid_round_trip(site: Site, text: &str) -> Finding {
    Finding::error(site, format!("`{text}` is not a round-trip time"))
        .help("write a duration of at most an hour, like 70ms")
}

pub(crate) fn unknown_region(site: Site, name: &str, regions: &[&str]) -> Finding {
    let near =
        || Some(format!("did you mean `{}`?", suggest::nearest(name, regions.iter().copied())?));
    Finding::error(site, format!("`round_trips` has no place `{name}`"))
        .help_if(bundled_table_help(&[name]).or_else(near))
        .help(format!("it has {}", suggest::list_up_to(regions.iter().copied(), 20)))
        .help("connect any other place with a [[topology.link]]")
}

pub(crate) fn two_spellings(site: Site, first: &str, second: &str) -> Finding {
    Finding::error(site, format!("`{first}` and `{second}` are the same region of `round_trips`"))
        .help("use one spelling")
}

pub(crate) fn missing_round_trip(site: Site, from: &str, to: &str) -> Finding {
    Finding::error(site, format!("no round-trip time between `{from}` and `{to}`"))
        .help("add a time above zero, or a [[topology.link]] between them")
}

// Diagnostics for network faults.

pub(crate) fn unsupported_filter(site: Site, key: &str, kind: &str) -> Finding {
    Finding::error(site, format!("`{key}` cannot be used with `{kind}`")).help(match (kind, key) {
        ("bandwidth", _) => {
            "remove it: bandwidth applies to all message types on a link".to_owned()
        }
        ("clog", _) => "write clog = { from = \"n1\", to = \"n2\" }".to_owned(),
        _ => format!("remove it: `{key}` applies to network condition faults such as `loss`"),
    })
}

pub(crate) fn conflicting_filters(site: Site) -> Finding {
    Finding::error(site, "`between` cannot be used with `from` or `to`")
        .help("remove `between`, or `from` and `to`")
}

pub(crate) fn ring_not_true(site: Site) -> Finding {
    Finding::error(site, "`ring` must be `true`").help("write ring = true")
}

pub(crate) fn cut_without_topology(site: Site) -> Finding {
    Finding::error(site, "`cut` requires a [topology]").help(
        "add places and links, or separate nodes with partition = [[\"n1\"], [\"n2\", \"n3\"]]",
    )
}

pub(crate) fn cut_without_link(site: Site, a: &str, b: &str) -> Finding {
    Finding::error(site, format!("no link between `{a}` and `{b}`"))
        .help("name two places that are connected by a [[topology.link]]")
}
