//! Checks that every metric of every bundled protocol has one valid definition.

use std::collections::BTreeSet;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library;
use rehearsal::sim::catalog::ENGINE_METRICS;
use rehearsal::sim::metrics::{MetricDefinitions, time_unit};

use crate::guards::support;

fn problems<'a>(
    definitions: &MetricDefinitions,
    names: impl IntoIterator<Item = &'a str>,
) -> Vec<String> {
    let names = BTreeSet::from_iter(names);
    let (mut labels, mut found) = (BTreeSet::new(), Vec::new());
    for name in &names {
        let metric = definitions.get(name);
        let is_bad = |alias: &str| {
            names.contains(alias)
                || time_unit(alias) != time_unit(name)
                || definitions.with_alias(alias) != Some(name)
        };
        let rules = [
            (metric.meaning.is_empty(), "no definition"),
            (!metric.unknown_options.is_empty(), "an unknown option"),
            (metric.alias.as_deref().is_some_and(is_bad), "an ambiguous alias"),
            (!labels.insert(metric.label), "the label of another metric"),
        ];
        found.extend(
            rules.iter().filter(|rule| rule.0).map(|rule| format!("{name} has {}", rule.1)),
        );
    }
    found
}

#[test]
#[ignore = "full tier"]
fn every_declared_metric_is_defined() {
    let (common, mut found) = (MetricDefinitions::default(), Vec::new());
    for entry in CATALOG.iter().chain([&rehearsal_nodes::ENTRY]) {
        let definitions = entry.metric_definitions();
        let mut names: Vec<&str> = MetricDefinitions::measures().collect();
        for name in entry.metrics {
            assert!(!names.contains(name), "{}: {name} is a standard measure", entry.name);
        }
        names.extend(ENGINE_METRICS.iter().chain(&["latency_p50_ns", "latency_p99_ns"]));
        for name in &names {
            assert_eq!(definitions.get(name), common.get(name), "{} redefines it", entry.name);
        }
        names.extend(entry.metrics.iter().copied().chain(definitions.names()));
        found.extend(problems(&definitions, names).into_iter().map(|one| (entry.name, one)));
    }
    assert!(found.is_empty(), "edit the protocol's metrics.txt: {found:#?}");
}

/// Covers per-node metrics, and those of embedded protocols, which are not declared.
#[test]
#[ignore = "full tier"]
fn every_reported_metric_is_defined() {
    let swarms = library::ALL.iter().map(|one| one.name).filter(|name| name.ends_with("/swarm"));
    let mut found = Vec::new();
    for name in swarms {
        let loaded = support::load(name, &[]).unwrap();
        let head = support::run(&loaded).head;
        let all = problems(&loaded.entry.metric_definitions(), head.values().into_keys());
        found.extend(all.into_iter().map(|one| (name, one)));
    }
    assert!(found.is_empty(), "edit the protocol's metrics.txt: {found:#?}");
}

#[test]
fn invalid_definitions_are_rejected() {
    for (lines, problem) in [
        ("", "b has no definition"),
        ("b | | B | beter: lower", "b has an unknown option"),
        ("b | | B | alias: a", "b has an ambiguous alias"),
        ("b | | B | alias: b_ms", "b has an ambiguous alias"),
        ("b | a | B", "b has the label of another metric"),
    ] {
        let mut definitions = MetricDefinitions::default();
        definitions.add("a | | A");
        definitions.add(lines);
        assert_eq!(problems(&definitions, ["a", "b"]), [problem]);
    }
}

#[test]
fn a_name_gives_the_default_label_and_unit() {
    let metric = MetricDefinitions::default().get("lock_wait_ms_max");
    assert_eq!((&*metric.label, &*metric.unit, metric.scaled(2.0)), ("lock wait max", "ms", 2e6));
    assert!(metric.no_data.is_some());
}
