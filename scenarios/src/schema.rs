//! Generates the JSON Schema of a merged scenario from the serde types and the protocol catalog.

use std::cell::RefCell;
use std::rc::Rc;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::parse::{Problem, parse};
use schemars::JsonSchema;
use schemars::generate::{SchemaGenerator, SchemaSettings};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::language::{
    BitRot, BurstPhase, BurstTable, ClockDrift, ClockShift, ClockTable, CrashLoop, DailyTable,
    DiskSlow, DiskTable, EventTable, ExhaustiveTable, ExpectTable, FAULT_KINDS, FaultTable, Fire,
    HotTable, LimitsTable, LinkTable, NetworkTable, NodeTable, OnTable, OneWay, PatternTable,
    PlaceLinkTable, PointTable, ProcessorTable, Profiles, RequestTable, RootTable, Slow,
    SpikeTable, StageTable, StepTable, SupervisorTable, SwarmTable, TheoryTable, TopologyTable,
    WorkloadTable,
};
use crate::matrix::MAX_POINTS;
use crate::path::{Path, Step};
use crate::toml_text;

/// The schema of a scenario after its base files and its matrix point are merged into it.
pub(crate) fn complete_schema(catalog: &[Entry]) -> Value {
    let mut generator = SchemaSettings::draft2020_12().into_generator();
    let mut root = object::<RootTable>(&mut generator);
    let link = object::<LinkTable>(&mut generator);
    let mut network = object::<NetworkTable>(&mut generator);
    let links = "Per-link overrides, `[[network.link]]`.";
    network["properties"]["link"] = json!({ "description": links, "type": "array", "items": link });
    let link = object::<PlaceLinkTable>(&mut generator);
    let mut topology = object::<TopologyTable>(&mut generator);
    topology["anyOf"] = json!([{ "required": ["places"] }, { "required": ["spread"] }]);
    let links = "The links between places, `[[topology.link]]`.";
    topology["properties"]["link"] =
        json!({ "description": links, "type": "array", "items": link });
    let sections = [
        ("cluster", cluster(catalog)),
        ("network", network),
        ("topology", topology),
        ("processor", object::<ProcessorTable>(&mut generator)),
        ("clock", object::<ClockTable>(&mut generator)),
        ("disk", object::<DiskTable>(&mut generator)),
        ("supervisor", object::<SupervisorTable>(&mut generator)),
        ("limits", object::<LimitsTable>(&mut generator)),
        ("node", nodes(&mut generator, catalog)),
        ("workload", workload(&mut generator, catalog)),
        ("request", json!({ "type": "array", "items": object::<RequestTable>(&mut generator) })),
        ("stage", object::<StageTable>(&mut generator)),
        ("step", json!({ "type": "array", "items": object::<StepTable>(&mut generator) })),
        ("swarm", object::<SwarmTable>(&mut generator)),
        ("exhaustive", object::<ExhaustiveTable>(&mut generator)),
        ("fault", json!({ "type": "array", "items": fault(&mut generator) })),
        ("expect", json!({ "type": "array", "items": expect(&mut generator, catalog) })),
        ("matrix", matrix()),
        ("theory", object::<TheoryTable>(&mut generator)),
    ];
    let mut definitions = generator.take_definitions(true);
    // Every nested table type, such as that of `on = { ... }`, must be listed here to get its key
    // order.
    inner::<OnTable>(&mut definitions);
    inner::<EventTable>(&mut definitions);
    inner::<OneWay>(&mut definitions);
    inner::<DiskSlow>(&mut definitions);
    inner::<BitRot>(&mut definitions);
    inner::<Profiles>(&mut definitions);
    inner::<BurstTable>(&mut definitions);
    inner::<Slow>(&mut definitions);
    inner::<CrashLoop>(&mut definitions);
    inner::<ClockShift>(&mut definitions);
    inner::<ClockDrift>(&mut definitions);
    inner::<Fire>(&mut definitions);
    inner::<PatternTable>(&mut definitions);
    inner::<PointTable>(&mut definitions);
    inner::<SpikeTable>(&mut definitions);
    inner::<DailyTable>(&mut definitions);
    inner::<BurstPhase>(&mut definitions);
    inner::<HotTable>(&mut definitions);
    for (name, section) in sections {
        root["properties"][name] = section;
    }
    let aliases = catalog.iter().flat_map(Entry::aliases).copied();
    let names: Vec<&str> = catalog.iter().map(|entry| entry.name).chain(aliases).collect();
    root["properties"]["protocol"]["enum"] = json!(names);
    for entry in catalog {
        root["properties"][entry.name] = protocol(entry, &mut definitions);
    }
    root["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    root["title"] = json!("Rehearsal scenario");
    root["required"] = json!(["protocol", "duration"]);
    root["$defs"] = Value::Object(definitions);
    without_null(&mut root);
    for entry in catalog {
        add_order(&mut root, &format!("/properties/{}", entry.name), entry, &|value| value);
    }
    root
}

/// Returns the schema of a protocol's settings. The most recent one is cached, because a swarm
/// loads a scenario for every seed.
pub(crate) fn of_config(entry: &Entry) -> Rc<Value> {
    type Cached = (fn() -> Value, Rc<Value>);
    thread_local!(static LATEST: RefCell<Option<Cached>> = const { RefCell::new(None) });
    LATEST.with_borrow_mut(|latest| {
        latest.take_if(|(build, _)| !std::ptr::fn_addr_eq(*build, entry.config_schema));
        latest
            .get_or_insert_with(|| (entry.config_schema, Rc::new((entry.config_schema)())))
            .1
            .clone()
    })
}

/// Returns the inline schema of the table `T`, including its key order.
fn object<T: JsonSchema + DeserializeOwned>(generator: &mut SchemaGenerator) -> Value {
    let mut schema = T::json_schema(generator).to_value();
    schema[ORDER] = key_order(parse::<T>(&unknown_key()).err().map(|error| error.problem));
    schema
}

/// Adds the key order to the definition of the nested table `T`.
fn inner<T: JsonSchema + DeserializeOwned>(definitions: &mut Map<String, Value>) {
    let definition = definitions.get_mut(T::schema_name().as_ref());
    definition.expect("a parent table refers to this definition")[ORDER] =
        key_order(parse::<T>(&unknown_key()).err().map(|error| error.problem));
}

/// Returns a table's keys in declaration order, which serde lists in its error for an unknown key.
fn key_order(rejection: Option<Problem>) -> Value {
    rejection.map_or(json!([]), |problem| json!(problem.known_names()))
}

/// The schema keyword for the declaration order of keys; `properties` is sorted alphabetically.
pub(crate) const ORDER: &str = "x-order";

fn unknown_key() -> Value {
    json!({ "": null })
}

/// Adds the key order to the protocol table at JSON pointer `at` and to its nested tables. `within`
/// wraps a value in the table's parents, to form a whole configuration.
fn add_order(root: &mut Value, at: &str, entry: &Entry, within: &dyn Fn(Value) -> Value) {
    let refusal = (entry.configure)(&within(unknown_key())).err();
    let Some(table) = root.pointer_mut(at) else { return };
    if !table["properties"].is_object() || table[ORDER].is_array() {
        return;
    }
    table[ORDER] = key_order(refusal.map(|error| Problem::from_message(&error.message)));
    let inner: Vec<(String, String)> = table["properties"]
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(|(key, schema)| {
            let target = schema["$ref"].as_str()?.strip_prefix('#')?;
            Some((key.clone(), target.to_owned()))
        })
        .collect();
    for (key, target) in inner {
        let deeper = |value: Value| {
            let mut table = Map::new();
            table.insert(key.clone(), value);
            within(Value::Object(table))
        };
        add_order(root, &target, entry, &deeper);
    }
}

fn cluster(catalog: &[Entry]) -> Value {
    let mut roles = Map::new();
    for entry in catalog {
        for (at, role) in (entry.roles)().into_iter().enumerate() {
            let least = if at == 0 { 1 } else { 0 };
            let described = format!("{}: {} by default", entry.name, role.default_count);
            let known = roles.entry(role.plural).or_insert_with(|| {
                json!({ "type": "integer", "minimum": least, "maximum": 10_000,
                        "description": format!("Number of {}.", role.plural) })
            });
            if known["minimum"].as_u64() > Some(least) {
                known["minimum"] = json!(least);
            }
            let text = known["description"].as_str().unwrap_or_default();
            known["description"] = json!(format!("{text} {described}."));
        }
    }
    json!({
        "description": "Number of nodes in each of the protocol's roles. Nodes of the first role are named \
             `n1`, `n2` and so on; other nodes are named after their role, such as `client1`.",
        "type": "object",
        "properties": roles,
        "additionalProperties": false
    })
}

fn workload(generator: &mut SchemaGenerator, catalog: &[Entry]) -> Value {
    let mut workload = object::<WorkloadTable>(generator);
    let mut kinds = Map::new();
    for kind in catalog.iter().flat_map(|entry| entry.operations) {
        let meaning = format!("The weight of `{kind}`, if the protocol has this operation.");
        let weight = json!({
            "anyOf": [{ "type": "number", "minimum": 0 }, { "$ref": "#/$defs/Chance" }],
            "description": meaning
        });
        kinds.insert((*kind).to_owned(), weight);
    }
    let mix = &mut workload["properties"]["mix"];
    mix["properties"] = Value::Object(kinds);
    mix["additionalProperties"] = json!(false);
    workload["oneOf"] = json!([
        { "required": ["rate"] },
        { "required": ["recorded"] },
        { "required": ["think"] }
    ]);
    workload
}

/// Returns the schema of `[node]`, which maps node names to their overrides.
fn nodes(generator: &mut SchemaGenerator, catalog: &[Entry]) -> Value {
    let mut node = object::<NodeTable>(generator);
    for entry in catalog {
        node["properties"][entry.name] = json!({
            "description": format!("Overrides `[{0}]` for this node.", entry.name),
            "$ref": format!("#/properties/{}", entry.name)
        });
    }
    json!({ "description": node["description"], "type": "object", "additionalProperties": node })
}

fn fault(generator: &mut SchemaGenerator) -> Value {
    let mut fault = object::<FaultTable>(generator);
    let kinds = FAULT_KINDS.map(|kind| json!({ "required": [kind] }));
    fault["oneOf"] = json!(kinds.as_slice());
    let when = ["at", "every", "on"].map(|key| json!({ "required": [key] }));
    fault["allOf"] = json!([{ "anyOf": when }]);
    let any_of = |kinds: &[&str]| {
        let required: Vec<Value> = kinds.iter().map(|kind| json!({ "required": [kind] })).collect();
        json!({ "anyOf": required })
    };
    fault["dependentSchemas"] = json!({
        "restart_after": any_of(&crate::language::FATAL_KINDS),
        "grace": any_of(&["stop", "rolling_restart"]),
    });
    fault
}

fn expect(generator: &mut SchemaGenerator, catalog: &[Entry]) -> Value {
    let mut expect = object::<ExpectTable>(generator);
    for entry in catalog {
        for invariant in (entry.invariants)() {
            expect["properties"][invariant.name] = json!({
                "const": true,
                "description": format!("{} ({})", invariant.sentence, invariant.citation)
            });
        }
    }
    expect
}

/// Returns the schema of `[matrix]`. Each axis is a list under a dotted key or in nested tables.
/// Its values are unconstrained, since their type depends on the setting.
fn matrix() -> Value {
    let axis = json!({ "type": "array", "minItems": 1, "uniqueItems": true });
    json!({
        "description": format!(
            "Parameter matrix. Each axis is a setting with a list of values, and each \
             combination of values is a point. There can be at most {MAX_POINTS} points, \
             numbered from 1 with the last axis varying fastest. `run` runs every point over \
             several seeds, with the same arrivals, and reports them on one page; `--point 3` \
             selects one. Any setting except `seed` and `extends` can be an axis, written as a \
             quoted key (`\"network.loss\"`) or as nested tables. \
             An axis of several keys, with commas between them, gives each the same value. \
             `--matrix network.loss=0,0.01` adds or replaces an axis."
        ),
        "type": "object",
        "minProperties": 1,
        "additionalProperties": { "anyOf": [axis, { "type": "object", "minProperties": 1 }] },
        "examples": [{ "cluster.servers": [3, 5, 7], "network.loss": [0.0, 0.01, 0.05] }]
    })
}

/// Returns the schema of a protocol's table. Moves its `$defs` into `definitions`, prefixed with
/// the protocol's name to avoid collisions.
fn protocol(entry: &Entry, definitions: &mut Map<String, Value>) -> Value {
    let mut schema = (entry.config_schema)();
    let moved = |name: &str| format!("{}.{name}", entry.name);
    rename(&mut schema, &moved);
    if let Some(table) = schema.as_object_mut() {
        table.remove("$schema");
        if let Some(Value::Object(inner)) = table.remove("$defs") {
            for (name, definition) in inner {
                definitions.insert(moved(&name), definition);
            }
        }
        table.insert("title".to_owned(), json!(entry.name));
        table.entry("description").or_insert_with(|| json!(entry.summary));
    }
    schema
}

fn rename(schema: &mut Value, moved: &impl Fn(&str) -> String) {
    match schema {
        Value::Object(table) => {
            for (key, value) in table {
                match value {
                    Value::String(target) if key == "$ref" => {
                        if let Some(name) = target.strip_prefix("#/$defs/") {
                            *target = format!("#/$defs/{}", moved(name));
                        }
                    }
                    value => rename(value, moved),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, moved)),
        _ => {}
    }
}

/// Removes `null` types and defaults. TOML has no null, so an optional key is simply omitted.
fn without_null(schema: &mut Value) {
    match schema {
        Value::Object(table) => {
            if let Some(Value::Array(types)) = table.get_mut("type") {
                types.retain(|kind| kind != "null");
                if let [only] = types.as_slice() {
                    let only = only.clone();
                    table.insert("type".to_owned(), only);
                }
            }
            if let Some(Value::Array(choices)) = table.get_mut("anyOf") {
                choices.retain(|choice| choice["type"] != "null");
                if let [Value::Object(only)] = choices.as_slice() {
                    let only = only.clone();
                    table.remove("anyOf");
                    for (key, value) in only {
                        table.entry(key).or_insert(value);
                    }
                }
            }
            if table.get("default") == Some(&Value::Null) {
                table.remove("default");
            }
            table.values_mut().for_each(without_null);
        }
        Value::Array(items) => items.iter_mut().for_each(without_null),
        _ => {}
    }
}

/// The keys of a table with their schemas, in the order in which they were declared.
pub(crate) fn keys(table: &Value) -> Vec<(&str, &Value)> {
    let order: Vec<&str> =
        table[ORDER].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let properties = table["properties"].as_object();
    properties.map_or_else(Vec::new, |table| toml_text::ordered(table, &order, order.len()))
}

/// Resolves a `$ref` into `$defs`. Returns any other schema unchanged.
pub(crate) fn follow<'a>(root: &'a Value, schema: &'a Value) -> &'a Value {
    let target = schema["$ref"].as_str().and_then(|target| target.strip_prefix("#/$defs/"));
    match target {
        Some(name) => &root["$defs"][name],
        None => schema,
    }
}

/// The schemas that the value at `path` of a scenario can match.
pub(crate) fn forms_at<'a>(root: &'a Value, path: &Path) -> Vec<&'a Value> {
    path.0.iter().fold(vec![root], |forms, step| {
        let children = forms.into_iter().filter_map(|form| match step {
            Step::Key(key) => form["properties"].get(key).or(form.get("additionalProperties")),
            Step::Index(_) => form.get("items"),
        });
        children.flat_map(|child| alternatives(root, child)).collect()
    })
}

/// A schema and all of its `oneOf` and `anyOf` branches, with references resolved.
pub(crate) fn alternatives<'a>(root: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let target = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
    // Do not follow a reference to `#`: a protocol's schema uses it for its own table, not for the
    // scenario root.
    let schema = target.filter(|target| !std::ptr::eq(*target, root)).unwrap_or(schema);
    let branches =
        ["oneOf", "anyOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
    [schema].into_iter().chain(branches.flat_map(|branch| alternatives(root, branch))).collect()
}
