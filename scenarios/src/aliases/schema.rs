//! Adds aliases to the JSON Schema, so that editors accept them.

use rehearsal_sim::catalog::Entry;
use serde_json::{Value, json};

use crate::schema_cursor::ALIAS;

pub(crate) fn widen_schema(root: &mut Value, catalog: &[Entry]) {
    widen_keys(root);
    for vocabulary in catalog.iter().map(Entry::vocabulary) {
        for (table, aliases) in
            [("cluster", vocabulary.roles), ("expect/items", vocabulary.properties)]
        {
            let keys = root.pointer_mut(&format!("/properties/{table}/properties"));
            let Some(keys) = keys.and_then(Value::as_object_mut) else { continue };
            for (name, alias) in aliases {
                if let Some(schema) = keys.get(*name).cloned() {
                    keys.entry(*alias).or_insert(schema);
                }
            }
        }
    }
}

fn widen_keys(schema: &mut Value) {
    match schema {
        Value::Array(items) => items.iter_mut().for_each(widen_keys),
        Value::Object(table) => table.values_mut().for_each(widen_keys),
        _ => {}
    }
    let fields = schema["properties"].as_object().into_iter().flatten();
    let aliases =
        fields.filter_map(|(name, field)| Some((name.clone(), field[ALIAS].as_str()?.to_owned())));
    for (name, alias) in Vec::from_iter(aliases) {
        let mut field = schema["properties"][&name].clone();
        field.as_object_mut().expect("a field with an alias is a table").remove(ALIAS);
        field["x-alias-of"] = name.as_str().into();
        schema["properties"][&alias] = field;
        if let Some(required) = schema.get_mut("required").and_then(Value::as_array_mut)
            && let Some(index) = required.iter().position(|key| *key == name)
        {
            required.remove(index);
            let either = json!({ "anyOf": [{ "required": [name] }, { "required": [alias] }] });
            let rules = schema["allOf"].as_array().into_iter().flatten().cloned();
            schema["allOf"] = rules.chain([either]).collect();
        }
    }
}
