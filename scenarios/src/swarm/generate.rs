//! Generates the scenario text for one seed.

use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::plan::ErasedConfig;
use rehearsal_sim::time::Span;
use serde_json::{Map, Value, json};

use super::families::{FamilyEnv, FamilyOutput, triggered_faults};
use super::rng::{SwarmRng, distribution_value, duration_value};
use super::{STREAM_LATENCY, STREAM_LIMITS, STREAM_POINTS, STREAM_SIZE, Swarm};
use crate::toml_text;

/// Returns the scenario text for a seed, and the names of its enabled fault families.
pub(super) fn scenario_text(
    swarm: &Swarm,
    seed: u64,
    profile: &str,
) -> (String, Vec<&'static str>) {
    let (mut scenario, enabled) = scenario_json(swarm, seed, profile, swarm.budget.is_none());
    scenario.insert(crate::generated::KEY.to_owned(), json!(true));
    let families =
        if enabled.is_empty() { "no fault families".to_owned() } else { enabled.join(", ") };
    let head = format!(
        "# Scenario generated from {} for seed {seed}: profile {profile}, {families}.\n{}\n",
        swarm.scenario,
        swarm.declared_sizes()
    );
    (head + &toml_text::document(&scenario), enabled)
}

/// Returns the scenario for a seed as JSON, and the names of its enabled fault families. If
/// `has_faults` is false, the families change settings but add no faults.
pub(super) fn scenario_json(
    swarm: &Swarm,
    seed: u64,
    profile: &str,
    has_faults: bool,
) -> (Map<String, Value>, Vec<&'static str>) {
    let mut scenario = swarm.base.as_object().expect("a scenario is a table").clone();
    scenario.insert("seed".to_owned(), json!(seed));
    scenario.insert("heal".to_owned(), duration_value(swarm.heal));
    let servers = choose_size(swarm, seed, &mut scenario);
    let round_trip = choose_latency(swarm, seed, profile, &mut scenario).max(swarm.wan_round_trip);
    if swarm.limits {
        randomize_limits(swarm, seed, round_trip, servers, &mut scenario);
    }
    let env = FamilyEnv { entry: swarm.entry, servers, heal: swarm.heal, round_trip };
    let mut faults = match scenario.remove("fault") {
        Some(Value::Array(faults)) => faults,
        _ => Vec::new(),
    };
    let mut enabled = Vec::new();
    for family in &swarm.families {
        if !swarm.is_on(profile, family, seed) {
            continue;
        }
        let mut output = FamilyOutput::default();
        (family.generate)(&mut SwarmRng::new(seed, family.number), &env, &mut output);
        output.faults.extend(swarm.roles.faults(family, seed, &env));
        if !output.is_empty() {
            enabled.push(family.name);
        }
        faults.extend(output.faults.into_iter().filter(|_| has_faults));
        for (name, key, value) in output.settings {
            if swarm.fixed_value(name, key).is_none() {
                table(&mut scenario, name).insert(key.to_owned(), value);
            }
        }
    }
    if has_faults && profile == "points" {
        faults.extend(triggered_faults(&mut SwarmRng::new(seed, STREAM_POINTS), &env));
    }
    // Restart any servers that are still down at `heal`, as an operator would.
    let plural = env.first_role();
    if swarm.budget.is_some() || faults.iter().any(leaves_nodes_down) {
        faults.push(json!({ "at": duration_value(swarm.heal), "restart": plural }));
    }
    scenario.insert("fault".to_owned(), Value::Array(faults));
    (scenario, enabled)
}

/// Chooses the number of nodes in the protocol's first role, and returns it.
fn choose_size(swarm: &Swarm, seed: u64, scenario: &mut Map<String, Value>) -> u32 {
    if let Some(declared) = swarm.entry.node_groups(&swarm.config) {
        return declared.groups.iter().map(|(_, count)| count).sum();
    }
    let plural = (swarm.entry.roles)()[0].plural;
    let fixed =
        swarm.fixed_value("cluster", plural).and_then(|fixed| u32::try_from(fixed.as_u64()?).ok());
    let servers = fixed.unwrap_or_else(|| SwarmRng::new(seed, STREAM_SIZE).choose(&swarm.sizes));
    table(scenario, "cluster").insert(plural.to_owned(), json!(servers));
    // Remove the overrides of nodes that do not exist at this cluster size.
    if let Some(nodes) = scenario.get_mut("node").and_then(Value::as_object_mut) {
        let number = |name: &str| name.strip_prefix('n')?.parse::<u32>().ok();
        nodes.retain(|name, _| number(name).is_none_or(|number| number <= servers));
    }
    servers
}

/// Chooses the network latency distribution, and returns the median round-trip time.
fn choose_latency(
    swarm: &Swarm,
    seed: u64,
    profile: &str,
    scenario: &mut Map<String, Value>,
) -> Span {
    if swarm.fixed_value("network", "latency").is_some() {
        return swarm.round_trip;
    }
    let mut rng = SwarmRng::new(seed, STREAM_LATENCY);
    let median = match profile {
        "calm" => rng.span(Span::micros(200), Span::millis(2)),
        _ => rng.span(Span::micros(200), Span::millis(30)),
    };
    let sampled = match rng.choose(&[0, 1, 1, 2]) {
        0 => Distribution::Constant(median),
        // Cap the tail of a slow network. Timeouts are derived from the median, and on a FIFO link
        // one late message delays all that follow.
        1 => {
            let p99 = (median.0 * rng.log_uniform(2, 20)).min((median.0 * 2).max(100_000_000));
            Distribution::Lognormal { median, p99: Span(p99) }
        }
        _ => Distribution::Uniform { from: Span(median.0 / 2), to: Span(median.0 + median.0 / 2) },
    };
    table(scenario, "network").insert("latency".to_owned(), distribution_value(&sampled));
    Span(median.0 * 2)
}

/// Randomizes the protocol's parameters. Random values replace those in the file, but not those
/// from the command line or the matrix. Nodes with overrides get the same random values, and keep
/// their overrides of parameters that are not randomized.
fn randomize_limits(
    swarm: &Swarm,
    seed: u64,
    round_trip: Span,
    servers: u32,
    scenario: &mut Map<String, Value>,
) {
    let vary = |config: &ErasedConfig| {
        let mut rng = SwarmRng::new(seed, STREAM_LIMITS);
        match (swarm.entry.vary)(config, rng.stream(), round_trip, servers) {
            Value::Object(sampled) => sampled,
            _ => Map::new(),
        }
    };
    let (sampled, protocol) = (vary(&swarm.config), swarm.entry.name);
    for (name, config) in &swarm.node_configs {
        let Some(node) = scenario.get_mut("node").and_then(|nodes| nodes.get_mut(name)) else {
            continue;
        };
        let differs =
            |(key, value): &(String, Value)| !value.is_null() && sampled.get(key) != Some(value);
        node[protocol] = Value::Object(vary(config).into_iter().filter(differs).collect());
    }
    if !sampled.is_empty() {
        let own = scenario.insert(protocol.to_owned(), Value::Object(sampled));
        let own = own.iter().filter_map(Value::as_object).flatten();
        let fixed = own.filter(|(key, _)| swarm.fixed_value(protocol, key).is_some());
        table(scenario, protocol).extend(fixed.map(|(key, value)| (key.clone(), value.clone())));
    }
}

fn table<'a>(scenario: &'a mut Map<String, Value>, name: &str) -> &'a mut Map<String, Value> {
    let table = scenario.entry(name).or_insert_with(|| json!({}));
    table.as_object_mut().expect("loading checked that this is a table")
}

/// Whether a fault can stop a process without scheduling its restart.
fn leaves_nodes_down(fault: &Value) -> bool {
    const KINDS: [&str; 6] = ["crash", "power_off", "kill", "stop", "write_error", "disk_full"];
    KINDS.iter().any(|kind| fault.get(kind).is_some()) && fault.get("restart_after").is_none()
}
