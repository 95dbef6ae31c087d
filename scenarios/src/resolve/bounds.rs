//! Enforces the limits and node references that a protocol declares in its schema. The keywords are
//! listed at [`rehearsal_sim::protocol::Config`].

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::time::{Span, SpanRange};
use serde_json::Value;

use super::Cluster;
use super::node_errors;
use crate::diagnose;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::{Finding, Severity};
use crate::schema::follow;
use crate::tree::{Data, Tree};

/// The longest duration in a protocol's table. Added to any instant of a run, it still fits in 64
/// bits.
const MAX_YEARS: u64 = 500;

/// Checks the protocol table at `path`; `None` if it has errors. Node references are checked if
/// `cluster` is given.
pub(super) fn check(
    ctx: &mut LoadContext<'_>,
    entry: &Entry,
    path: &Path,
    cluster: Option<&Cluster>,
) -> Option<()> {
    let Some(table) = ctx.tree.at(path) else { return Some(()) };
    let root = crate::schema::of_config(entry);
    let size_varies = ctx.tree.get("swarm").is_some();
    let mut checker = Checker { root: &root, cluster, size_varies, findings: Vec::new() };
    checker.visit(table, &root, path);
    let is_valid = checker.findings.iter().all(|finding| finding.severity() != Severity::Error);
    ctx.findings.append(&mut checker.findings);
    is_valid.then_some(())
}

struct Checker<'a> {
    root: &'a Value,
    cluster: Option<&'a Cluster>,
    /// Whether a swarm chooses the cluster size, so that a missing node may exist for some seeds.
    size_varies: bool,
    findings: Vec<Finding>,
}

impl<'a> Checker<'a> {
    fn visit(&mut self, tree: &Tree, schema: &'a Value, path: &Path) {
        if let Some(finding) = out_of_range(tree, schema, path) {
            self.findings.push(finding);
            return;
        }
        self.findings.extend(self.missing_nodes(tree, schema, path));
        if let Some(inner) = self.inner_schema(tree, schema) {
            return self.visit(tree, inner, path);
        }
        for (index, item) in tree.list().into_iter().flatten().enumerate() {
            self.visit(item, &schema["items"], &path.item(index));
        }
        for (key, value) in tree.table().into_iter().flatten() {
            let schema = schema["properties"].get(key).unwrap_or(&schema["additionalProperties"]);
            self.visit(value, schema, &path.key(key));
        }
    }

    fn missing_nodes(&self, tree: &Tree, schema: &Value, path: &Path) -> Option<Finding> {
        let cluster = self.cluster?;
        if schema["x-node"] == true {
            let name = tree.as_str().filter(|name| cluster.node(name).is_none())?;
            return Some(node_errors::not_in_cluster(
                tree.site.clone(),
                name,
                cluster,
                self.size_varies,
            ));
        }
        if schema["x-per-node"] != true || self.size_varies {
            return None;
        }
        let count = match &tree.data {
            Data::List(items) => items.len() as u64,
            _ => tree.to_json().as_u64()?,
        };
        let (nodes, role) = (cluster.counts()[0], cluster.roles[0].plural);
        (count > nodes.into())
            .then(|| diagnose::exceeds_cluster(tree.site.clone(), path, count, nodes, role))
    }

    /// Returns the target of a `$ref`, or the only alternative of the schema that `tree` can match.
    fn inner_schema(&self, tree: &Tree, schema: &'a Value) -> Option<&'a Value> {
        if schema["$ref"].as_str().is_some_and(|target| target.starts_with("#/$defs/")) {
            return Some(follow(self.root, schema));
        }
        let alternatives = schema.get("oneOf").or(schema.get("anyOf"))?.as_array()?;
        let mut matching =
            alternatives.iter().filter(|one| may_match(tree, follow(self.root, one)));
        matching.next().filter(|_| matching.next().is_none())
    }
}

/// Whether a value has the type and the required keys of a schema.
fn may_match(tree: &Tree, schema: &Value) -> bool {
    match schema["type"].as_str() {
        Some("null") => false,
        Some("string") => tree.as_str().is_some(),
        Some("array") => tree.list().is_some(),
        Some("integer" | "number") => matches!(tree.data, Data::Scalar(Value::Number(_))),
        Some("object") => tree.table().is_some_and(|table| {
            let required = schema["required"].as_array().into_iter().flatten();
            required.filter_map(Value::as_str).all(|key| table.contains_key(key))
        }),
        _ => true,
    }
}

fn out_of_range(tree: &Tree, schema: &Value, path: &Path) -> Option<Finding> {
    let site = || tree.site.clone();
    if let Data::Scalar(Value::Number(number)) = &tree.data {
        let limit = &schema["maximum"];
        return (number.as_f64()? > limit.as_f64()?)
            .then(|| diagnose::above_limit(site(), path, limit));
    }
    let span = SpanRange::parse(tree.as_str()?).ok()?.hi;
    if span > Span::secs(MAX_YEARS * 365 * 24 * 3600) {
        return Some(diagnose::above_limit(site(), path, &format!("{MAX_YEARS} years")));
    }
    // Zero can mean "disabled", so it is left to the protocol's own validation.
    let shortest = Span::parse(schema["x-shortest"].as_str()?).ok()?;
    (Span::ZERO < span && span < shortest)
        .then(|| diagnose::period_too_short(site(), path, shortest))
}
