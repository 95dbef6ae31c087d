//! Tests that each chart of a page is exported as a standalone SVG with the right CSV data.

use std::collections::BTreeSet;

use rehearsal_reports::export::{self, ExportedPlot, is_data_of};
use rehearsal_reports::report;

use crate::records::{SECOND, leader_crash, reproduce};
use crate::{edge_cases, markup};

#[track_caller]
pub(crate) fn named<'a>(plots: &'a [ExportedPlot], name: &str) -> &'a ExportedPlot {
    let found = plots.iter().find(|plot| plot.name == name);
    found.unwrap_or_else(|| panic!("{name} is not in {:?}", names(plots)))
}

pub(crate) fn names(plots: &[ExportedPlot]) -> Vec<&str> {
    plots.iter().map(|plot| plot.name.as_str()).collect()
}

#[track_caller]
pub(crate) fn assert_matches_page(plots: &[ExportedPlot], page: &str) {
    assert_eq!(BTreeSet::from_iter(names(plots)).len(), plots.len());
    // A plot can also be exported under its former name.
    let drawings =
        BTreeSet::from_iter(plots.iter().map(|plot| plot.svg.split("<metadata>").next()));
    assert_eq!(drawings.len(), page.matches("<figure>").count());
    for ExportedPlot { name, svg, csv, .. } in plots {
        let tags = markup::read(&format!("<!DOCTYPE html>{svg}"));
        assert_eq!(tags[2].attributes["fill"], "#ffffff", "{name}");
        for banned in ["<style", "style=", "var(", "<script", "NaN", "\0"] {
            assert!(!svg.contains(banned), "{name} contains {banned:?}");
        }
        let mut reader = csv::Reader::from_reader(csv.as_bytes());
        assert!(reader.headers().unwrap().iter().any(|heading| heading.ends_with(')')), "{name}");
        assert!(reader.records().map(Result::unwrap).count() > 0, "{name}");
        assert!(is_data_of(csv, svg) && !is_data_of(&format!("{csv}1\n"), svg), "{name}");
    }
}

#[test]
#[ignore = "full tier"]
fn every_figure_of_a_report_is_exported() {
    for (_, record) in edge_cases::all() {
        assert_matches_page(&export::run(&record), &report(&record, &reproduce(&record)));
    }
}

#[test]
fn csv_values_are_in_the_units_of_the_headings() {
    let mut record = leader_crash();
    record.head.virtual_ns = SECOND;
    record.series.bucket_ns = SECOND / 2;
    (record.series.called, record.series.ok) = (vec![10, 20], vec![10, 7]);
    record.series.failed.clear();
    record.series.p50_ns = vec![Some(1_500_001), None];
    let plots = export::run(&record);
    assert_eq!(
        named(&plots, "throughput").csv,
        "Series,Simulated time (s),Interval end (s),Throughput (ops/s)\n\
         offered,0,0.5,20\noffered,0.5,1,40\nsucceeded,0,0.5,20\nsucceeded,0.5,1,14\n"
    );
    assert!(named(&plots, "latency").csv.contains("Latency (ms)\np50,0,0.5,1.500001\np99,"));
}

#[test]
fn series_that_are_not_drawn_are_exported() {
    let lanes = (0..100).map(|number| (format!("p{number}"), vec![number, 2 * number])).collect();
    let (name, bucket_ns) = ("Lag (records)".to_owned(), SECOND);
    let mut record = leader_crash();
    record.courses = vec![rehearsal_sim::record::ComponentSeries {
        name,
        bucket_ns,
        lanes,
        ..Default::default()
    }];
    let plots = export::run(&record);
    let lag = named(&plots, "lag");
    assert!(lag.svg.contains("p99") && !lag.svg.contains("p35"));
    assert!(
        lag.csv.contains("\np99,0,99\np99,1,198\n") && lag.csv.contains("\np35,0,35\np35,1,70\n")
    );
    assert_eq!(lag.csv.lines().count(), 201);
}

#[test]
fn names_stay_text_in_a_spreadsheet() {
    for (name, field) in [
        ("=1+1", "'=1+1"),
        ("+1", "'+1"),
        (" -A1", "' -A1"),
        ("@SUM(A1)", "'@SUM(A1)"),
        ("a;=1\t=2", "a;'=1\t'=2"),
        ("a-b, \"c\"\nd", "a-b, \"c\"\nd"),
    ] {
        let mut record = leader_crash();
        std::sync::Arc::make_mut(&mut record.nodes)[0].name = name.to_owned();
        let plots = export::run(&record);
        let mut reader = csv::Reader::from_reader(named(&plots, "node-status").csv.as_bytes());
        assert_eq!(&reader.records().next().unwrap().unwrap()[0], field);
    }
}

#[test]
fn only_plots_with_data_are_drawn() {
    let drawn = |record| names(&export::run(&record)).join(" ");
    assert_eq!(drawn(leader_crash()), "throughput latency latency-by-percentile node-status");
    for name in ["empty", "faults-only", "ended-at-zero", "one-sample"] {
        assert_eq!(drawn(edge_cases::named(name)), "", "{name}");
    }
    assert_eq!(drawn(edge_cases::named("zero-latencies")), "throughput node-status");
    assert_eq!(drawn(edge_cases::stream(1)), "records-by-operator");
    assert_eq!(drawn(edge_cases::stream(80)), "throughput watermark-lag backpressure");
    let mut titled = edge_cases::stream(80);
    titled.courses[1].name = "ISR size (replicas):min".to_owned();
    titled.courses[2].name = "Retries (requests)".to_owned();
    assert_eq!(drawn(titled), "throughput isr-size retries");
    let mut without_roles = leader_crash();
    without_roles.standings.iter_mut().for_each(|one| (one.rank, one.epoch) = (String::new(), 0));
    assert_eq!(drawn(without_roles), "throughput latency latency-by-percentile");
}

#[test]
fn results_that_arrive_at_once_get_a_bar() {
    let plots = export::run(&edge_cases::named("results-at-once"));
    assert!(named(&plots, "end-to-end-latency-counts").csv.contains("\np50,0,0.25,250\n"));
    assert_eq!(
        named(&plots, "end-to-end-latency-by-sink").csv,
        "Sink,p50 latency (ms),p95 latency (ms),p99 latency (ms)\ntotals,50,95,99\n"
    );
}
