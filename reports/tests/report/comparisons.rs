//! Tests the comparison page, including cases with missing data.

use rehearsal_reports::comparison::{
    Axis, Comparison, Difference, Failure, Interval, TimeSeries, Unit, Variant, Verdict,
    comparison, plots,
};
use rehearsal_sim::record::{Record, RunVerdict};

use crate::exports::{assert_matches_page, named, names};
use crate::markup;
use crate::records;

fn variant(label: &str, values: &[usize], records: &[Record]) -> Variant {
    Variant {
        label: label.to_owned(),
        name: format!("point {label}"),
        values: values.to_vec(),
        protocol: "raft".to_owned(),
        heads: records.iter().map(|record| record.head.clone()).collect(),
        courses: records.iter().map(TimeSeries::of).collect(),
        reproduce: format!("rehearsal run x --seed 1 --point {label}"),
        failures: Vec::new(),
    }
}

/// A matrix of the given sizes in which every point has the same runs.
pub(crate) fn matrix(sizes: &[usize], records: &[Record]) -> Comparison {
    let axes = sizes.iter().enumerate().map(|(at, size)| Axis {
        key: format!("axis{at}.<key>"),
        values: (0..*size).map(|value| format!("{value}ms")).collect(),
    });
    let count: usize = sizes.iter().product();
    let values = |mut point: usize| {
        let mut values = Vec::new();
        for size in sizes.iter().rev() {
            values.push(point % size);
            point /= size;
        }
        values.reverse();
        values
    };
    let variants =
        (0..count).map(|at| variant(&(at + 1).to_string(), &values(at), records)).collect();
    Comparison {
        title: "A <matrix>".to_owned(),
        scenario: "test/matrix".to_owned(),
        version: "0.0.0".to_owned(),
        seeds: [1, 1 + records.len() as u64],
        axes: axes.collect(),
        theory: Vec::new(),
        variants,
        notes: vec!["The same & more.".to_owned()],
        warnings: Vec::new(),
        differences: Vec::new(),
        command: "rehearsal run x --seeds 1..3".to_owned(),
    }
}

/// Renders the page, and asserts that it is deterministic, well-formed and self-contained.
#[track_caller]
fn page(compared: &Comparison) -> String {
    let page = comparison(compared);
    assert_eq!(page, comparison(compared), "the page is not deterministic");
    for tag in markup::read(&page) {
        assert!(tag.name != "script", "no scripts");
        for (name, value) in &tag.attributes {
            let is_link = ["src", "href", "xlink:href"].contains(&name.as_str());
            assert!(!is_link || value.starts_with("data:") || value.starts_with('#'), "{value}");
        }
    }
    assert!(!page.contains("NaN") && !page.contains("inf "), "the page has a non-finite number");
    assert_matches_page(&plots(compared), &page);
    page
}

fn figures(page: &str) -> usize {
    page.matches("<figure").count()
}

#[test]
fn a_few_points_share_one_chart() {
    let records = [records::leader_crash(), records::leader_crash()];
    let page = page(&matrix(&[3], &records));
    assert!(page.contains("<h2>p99 latency by axis0.&lt;key&gt;</h2>"), "{page}");
    assert!(page.find("<figure") < page.find("<table"));
    assert!(page.contains("lane-name"), "shared faults are drawn");
    assert!(page.contains(">&lt;key&gt; = 2ms<"));
    assert!(page.contains("rehearsal run x --seed 1 --point 3"));
}

#[test]
fn many_lines_are_split_over_several_charts() {
    let charts = |sizes: &[usize]| {
        let plots = plots(&matrix(sizes, &[records::leader_crash()]));
        ["p99-latency-by", "p99-latency-over-time"]
            .map(|prefix| plots.iter().filter(|plot| plot.name.starts_with(prefix)).count())
    };
    assert_eq!(charts(&[3, 3]), [1, 3]);
    assert_eq!(charts(&[10, 10]), [2, 0]);
    assert_eq!(charts(&[30]), [1, 0]);
    assert_eq!(charts(&[1]), [0, 1]);
}

/// A matrix of three request rates. Each point is offered 1000 operations per bucket, and
/// `succeeded` has the number that succeed.
fn by_load(succeeded: [u64; 3], has_faults: bool) -> Comparison {
    let mut record = records::leader_crash();
    (record.head.operations.failed, record.head.messages) = (0, Default::default());
    record.faults.retain(|_| has_faults);
    let mut compared = matrix(&[3], &[record]);
    let values = ["100/s", "500/s", "900/s"].map(String::from).into();
    compared.axes[0] = Axis { key: "workload.rate".to_owned(), values };
    for (variant, ok) in compared.variants.iter_mut().zip(succeeded) {
        // The first bucket is a warm-up, and the backlog drains in the last.
        let series = &mut variant.courses[0].series;
        series.called = [vec![1000; 20], vec![0]].concat();
        series.ok = [vec![0], vec![ok; 19], vec![20_000 - 19 * ok]].concat();
    }
    compared
}

#[test]
fn points_that_fall_behind_the_load_are_overloaded() {
    let flags = |succeeded, has_faults| {
        let plots = plots(&by_load(succeeded, has_faults));
        let plot = named(&plots, "p99-latency-by-achieved-throughput");
        assert_eq!(plot.svg.contains("Overloaded: throughput"), plot.csv.contains(",yes"));
        plot.csv.lines().skip(1).map(|line| line.ends_with(",yes")).collect::<Vec<_>>()
    };
    assert_eq!(flags([1000, 981, 979], false), [false, false, true]);
    assert_eq!(flags([900, 900, 900], false), [true; 3]);
    assert_eq!(flags([900, 900, 900], true), [false; 3]);
    assert_eq!(flags([900, 900, 800], true), [false, false, true]);
}

#[test]
fn warnings_are_counted_above_the_plots() {
    let mut compared = by_load([1000; 3], false);
    assert!(!page(&compared).contains("Warning"));
    compared.variants[1].heads[0].metrics.insert("faults_missed".into(), 4);
    let page = page(&compared);
    assert!(
        page.find("hit no node (in 1 of 3\u{a0}runs)").unwrap() < page.find("<figure").unwrap()
    );
}

#[test]
fn without_operations_the_metrics_that_differ_are_plotted() {
    let mut compared = matrix(&[2], &[records::empty()]);
    let values = ["weighted_least_connections", "=other"].map(String::from).into();
    compared.axes[0] = Axis { key: "mode".to_owned(), values };
    for (variant, late) in compared.variants.iter_mut().zip([5, -2]) {
        variant.heads[0].metrics.extend([("late".into(), late), ("constant".into(), 1)]);
    }
    let plots = plots(&compared);
    assert_eq!(names(&plots), ["late-by-mode"]);
    assert!(plots[0].svg.contains("weighted_least_connections</text>"));
    assert!(plots[0].csv.ends_with("\nmode = =other,-2,-2,-2\n"), "{}", plots[0].csv);
}

#[test]
fn missing_data_is_omitted_or_explained() {
    let mut empty = records::leader_crash();
    empty.head.latency_ns = Default::default();
    empty.head.operations = Default::default();
    empty.head.throughput_per_s = 0.0;
    empty.head.metrics.clear();
    empty.head.messages = Default::default();
    empty.series = Default::default();
    empty.latency_curve.clear();
    let nothing = page(&matrix(&[2], &[empty.clone()]));
    assert_eq!(figures(&nothing), 0);
    let mut ended = empty;
    ended.head.virtual_ns = 0;
    page(&matrix(&[2], &[ended]));
    let mut later = records::leader_crash();
    for fault in &mut later.faults {
        fault.from_ns += 1;
    }
    let mut cut = matrix(&[2], &[records::leader_crash()]);
    cut.variants[0].courses.clear();
    let page_of_cut = page(&cut);
    assert!(page_of_cut.contains("Only complete runs are used, at most 1 per line"));
    let differing = page(&matrix(&[2], &[records::leader_crash(), later]));
    assert!(differing.contains("Faults differ between runs"));
}

#[test]
fn failed_runs_show_their_command() {
    let mut record = records::leader_crash();
    record.head.verdict = RunVerdict::Fail;
    let mut compared = matrix(&[2], &[record]);
    compared.variants[1].failures.push(Failure {
        seed: 7,
        verdict: RunVerdict::Fail,
        what: "log_matching: <broken>".to_owned(),
        reproduce: "rehearsal run x --seed 7 --point 2".to_owned(),
    });
    let page = page(&compared);
    assert!(page.contains("log_matching: &lt;broken&gt;"));
    assert!(page.contains("rehearsal run x --seed 7 --point 2"));
    assert!(page.contains("✗ 1 failed") && page.contains("2 of 2\u{a0}runs"), "{page}");
}

#[test]
fn differences_get_a_table_and_a_chart() {
    let records = [records::leader_crash()];
    let mut compared = matrix(&[2], &records);
    compared.axes.clear();
    for (variant, label) in compared.variants.iter_mut().zip(["A", "B"]) {
        variant.values.clear();
        variant.label = label.to_owned();
    }
    let difference = |name: &str, mean: f64, interval, verdict| Difference {
        name: name.to_owned(),
        unit: Unit::Span,
        pairs: 9,
        mean_a: 2e6,
        mean_b: 2e6 + mean,
        mean,
        interval,
        verdict,
    };
    let interval = |low, high| Some(Interval { low, high });
    compared.differences = vec![
        difference("p50", 1e5, interval(5e4, 2e5), Verdict::Higher),
        difference("p99", -1e5, interval(-3e5, 1e5), Verdict::NotDistinguishable),
        difference("max", 0.0, interval(0.0, 0.0), Verdict::Same),
        difference("far", 9e9, interval(1e9, 2e10), Verdict::Higher),
        Difference { mean_a: 0.0, ..difference("new", 1.0, None, Verdict::TooFew) },
    ];
    let page = page(&compared);
    let plots = plots(&compared);
    let rows = "\np50,5,2.5,10,1.05,p50 latency\np99,-5,-15,5,0.95,p99 latency\n\
                far,450000,50000,1000000,4501,far\n";
    assert!(page.contains(">10\u{a0}000</text>"), "the axis covers the widest interval");
    assert!(page.contains("A is better: p50 latency 2\u{a0}ms against 2.1\u{a0}ms"));
    assert!(named(&plots, "change-from-a-to-b").csv.ends_with(rows));
    assert!(page.contains("the same in every seed") && page.contains("too few seeds"));
    assert!(page.contains("A: point 1"));
}

#[test]
fn detectors_share_one_plot_of_false_positives_against_detection_time() {
    let mut compared = matrix(&[3, 2], &[records::leader_crash()]);
    assert!(!page(&compared).contains("False positives"));
    for (point, variant) in (0..).zip(&mut compared.variants) {
        variant.heads[0].metrics.insert("detection_mean_ns".into(), point * 1_000_000);
        variant.heads[0].metrics.insert("false_positives".into(), 90 - point);
    }
    let plots = plots(&compared);
    let csv = &named(&plots, "false-positives-by-detection-mean").csv;
    assert!(csv.contains(",5,85,"), "{csv}");
    assert!(!csv.contains(",90,"), "a point without a detection has no position: {csv}");
}
