//! The schemas that users see: the one for editors, and the one behind the reference pages.

use rehearsal_sim::catalog::Entry;
use serde_json::{Map, Value, json};

use crate::language::SECTIONS;
use crate::schema::complete_schema;
use crate::{suggest, swarm};

/// Returns the JSON Schema (draft 2020-12) of scenarios for the given protocols.
pub fn schema(catalog: &[Entry]) -> Value {
    let mut root = documented_schema(catalog);
    crate::durations::widen_schema(&mut root);
    crate::distribution_files::widen_schema(&mut root);
    crate::aliases::widen_schema(&mut root, catalog);
    for tables in ["$defs", "properties"] {
        root[tables]
            .as_object_mut()
            .into_iter()
            .flat_map(Map::values_mut)
            .for_each(crate::properties::widen_schema);
    }
    // A base file or a matrix axis can supply a required key.
    let required = root.as_object_mut().and_then(|root| root.remove("required"));
    let supplied = required.iter().filter_map(Value::as_array).flatten().map(|key| {
        let axis = json!({ "description": "An axis supplies the key.", "required": [key] });
        let in_matrix = json!({ "required": ["matrix"], "properties": { "matrix": axis } });
        json!({ "anyOf": [{ "required": [key] }, { "required": ["extends"] }, in_matrix] })
    });
    root["allOf"] = supplied.collect();
    root["if"] = json!({ "anyOf": [{ "required": ["extends"] }, { "required": ["matrix"] }] });
    for section in SECTIONS {
        for keyword in ["required", "oneOf", "anyOf"] {
            let table = root["properties"][section].as_object_mut();
            if let Some(rule) = table.and_then(|table| table.remove(keyword)) {
                let standalone = &mut root["else"]["properties"][section];
                standalone["description"] = json!(
                    "All required keys must be present unless the scenario has `extends` or a \
                     matrix."
                );
                standalone[keyword] = rule;
            }
        }
    }
    root
}

/// The [complete schema](complete_schema), with the names of the swarm's fault families.
pub(crate) fn documented_schema(catalog: &[Entry]) -> Value {
    let mut root = complete_schema(catalog);
    for key in ["families", "without"] {
        let description = &mut root["properties"]["swarm"]["properties"][key]["description"];
        let text = description.as_str().unwrap_or_default();
        *description =
            json!(format!("{text} Available families: {}.", suggest::list(swarm::names())));
    }
    root
}
