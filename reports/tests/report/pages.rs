//! Tests that a run's report is deterministic, well-formed, self-contained, small and accurate.

use rehearsal_reports::{plot, report};
use rehearsal_sim::record::{FaultBand, Measured, Record, ViolationKind};

use crate::edge_cases;
use crate::markup::{Tag, read, split_scripts};
use crate::records::{SECOND, leader_crash, many_kinds, not_linearizable, reproduce, two_leaders};

fn page(record: &Record) -> String {
    report(record, &reproduce(record))
}

fn number(tag: &Tag, key: &str) -> f64 {
    tag.attributes[key].parse().unwrap()
}

#[test]
#[ignore = "full tier"]
fn equal_records_give_equal_bytes() {
    for (name, record) in edge_cases::all() {
        assert_eq!(page(&record), page(&record.clone()), "{name}");
    }
}

#[test]
fn a_record_read_from_disk_gives_the_same_page() {
    for record in [leader_crash(), two_leaders(), many_kinds()] {
        let text = serde_json::to_string(&record).unwrap();
        let read: Record = serde_json::from_str(&text).unwrap();
        assert_eq!(page(&read), page(&record));
    }
}

#[test]
#[ignore = "full tier"]
fn every_page_is_well_formed_self_contained_and_small() {
    for (name, record) in edge_cases::all() {
        let page = page(&record);
        let tags = read(&page);
        assert!(page.len() < 500_000, "{name} has {} bytes", page.len());
        let (page, scripts) = split_scripts(&page);
        for (attributes, text) in scripts {
            match attributes.trim() {
                "" => assert_eq!(text, include_str!("../../page/replay.js"), "{name}"),
                "type=\"application/json\" class=\"run-facts\"" => {
                    assert!(serde_json::from_str::<serde_json::Value>(text).is_ok(), "{name}");
                    assert!(!text.contains(['<', '>', '&']), "{name}: {text}");
                }
                "type=\"text/plain\" class=\"run-trace\"" => {
                    let is_letter = |b: u8| b.is_ascii_alphanumeric() || b"+/=".contains(&b);
                    assert!(text.bytes().all(is_letter), "{name}");
                }
                other => panic!("{name} has a script with {other}"),
            }
        }
        let network = page.replace("xmlns=\"http://www.w3.org/2000/svg\"", "");
        for banned in ["http://", "https://", "<script", "@import", "src=\"", "onload=x>"] {
            assert!(!network.contains(banned), "{name} contains {banned}");
        }
        for tag in &tags {
            let has = |key| tag.attributes.contains_key(key);
            assert!(!tag.attributes.keys().any(|key| key.starts_with("on")), "{name}: {tag:?}");
            if tag.name == "svg" {
                assert!(has("aria-label") || has("aria-hidden"), "{name}: {tag:?}");
            }
        }
        for broken in ["NaN", "inf\"", "-inf"] {
            assert!(!page.contains(broken), "{name} contains {broken}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_plot_has_a_section_only_if_it_draws_a_figure() {
    for (name, record) in edge_cases::all() {
        let page = page(&record);
        for plot in plot::ALL {
            let is_drawn = matches!((plot.draw)(&record), plot::Drawing::Figure { .. });
            let has_section = page.contains(&format!("<section id=\"{}\">", plot.name));
            assert_eq!(has_section, is_drawn, "{name}: {}", plot.name);
        }
    }
}

#[test]
fn the_verdict_and_plots_precede_the_replay_and_tables() {
    let page = page(&two_leaders());
    let parts = ["badge fail", "violation", "tiles", "throughput", "latency", "replay", "metrics"];
    let positions = parts.map(|part| page.find(&format!("=\"{part}\"")).expect(part));
    assert!(positions.is_sorted(), "{positions:?}");
}

#[test]
fn a_stream_job_has_no_operation_tiles() {
    assert!(named_value(&page(&leader_crash()), "successful operations").is_some());
    assert_eq!(named_value(&page(&edge_cases::stream(80)), "successful operations"), None);
}

#[test]
fn hostile_text_stays_text() {
    let (_, record) = edge_cases::all().into_iter().find(|(name, _)| *name == "hostile").unwrap();
    assert!(page(&record).contains("&lt;script&gt;alert(&quot;1&quot; &amp; '2')&lt;/script&gt;"));
}

#[test]
fn bands_begin_and_end_with_their_faults() {
    let record = many_kinds();
    let end = record.head.virtual_ns;
    let page = page(&record);
    for plot in ["throughput", "latency", "standings"] {
        let (_, section) = page.split_once(&format!("<section id=\"{plot}\">")).unwrap();
        let (section, _) = section.split_once("</section>").unwrap();
        bands_match(&read(&format!("<!DOCTYPE html>{section}")), &record.faults, end);
    }
}

fn bands_match(tags: &[Tag], faults: &[FaultBand], end: u64) {
    // Locate the plot area by its ticks at 0 s and 20 s, whose coordinates are magnified tenfold.
    let tick = |text: &str| {
        let is_it = |tag: &&Tag| tag.text == text && tag.attributes["text-anchor"] == "middle";
        number(tags.iter().find(is_it).unwrap(), "x") / 10.0
    };
    let (x0, x1) = (tick("0"), tick("20"));
    #[expect(clippy::cast_precision_loss, reason = "pixels")]
    let x = |ns: u64| x0 + (x1 - x0) * (ns as f64) / ((20 * SECOND) as f64);
    let titles: Vec<usize> = (0..tags.len()).filter(|i| tags[*i].name == "title").collect();
    for fault in faults {
        let start = format!("{} {}: ", fault.kind, fault.label).replace('>', "&gt;");
        let title = titles.iter().find(|i| tags[**i].text.starts_with(&start)).unwrap();
        let bar = &tags[title - 1];
        assert!(bar.attributes["class"].starts_with("fault"), "{bar:?}");
        let (from, to) = (number(bar, "x"), number(bar, "x") + number(bar, "width"));
        let until = x(fault.to_ns.unwrap_or(end)).max(from + 2.0);
        assert!((from - x(fault.from_ns)).abs() < 0.15, "{fault:?} begins at {from}");
        assert!((to - until).abs() < 0.15, "{fault:?} ends at {to}, not {until}");
        // A background band must cover the fault's whole bar.
        let covers = |tag: &&Tag| {
            tag.attributes.get("class").is_some_and(|class| class.starts_with("band"))
                && number(tag, "x") <= from + 0.05
                && number(tag, "x") + number(tag, "width") >= to - 0.15
        };
        assert!(tags.iter().any(|tag| covers(&tag)), "{fault:?} has no band");
    }
}

#[test]
#[ignore = "full tier"]
fn labels_in_lanes_never_overlap() {
    for (name, record) in edge_cases::all() {
        let tags = read(&page(&record));
        let mut rows = std::collections::BTreeMap::<(usize, String), Vec<f64>>::new();
        let mut picture = 0;
        for tag in &tags {
            picture += usize::from(tag.name == "svg");
            if tag.attributes.get("class").is_some_and(|class| class == "lane-label") {
                let row = (picture, tag.attributes["y"].clone());
                let width =
                    11.5 * 0.3 * f64::from(u32::try_from(tag.text.chars().count()).unwrap());
                let ends = rows.entry(row).or_default();
                let x = number(tag, "x");
                assert!(ends.last().is_none_or(|end| *end <= x), "{name}: {}", tag.text);
                ends.push(x + width);
            }
        }
    }
}

#[test]
fn a_failing_run_explains_its_violation() {
    let record = two_leaders();
    let page = page(&record);
    let expected = [
        "✗",
        "election-safety",
        "§5.2",
        "at 5.234118s on n4, n5",
        "can not be placed",
        "sends RequestVote#2 to n1",
        "Causal chain",
        "rehearsal run raft/leader-crash --seed 7",
        "omits 38\u{a0}112\u{a0}events; it keeps the rows around the first fault and \
         the last rows of the run.",
        "inconclusive",
    ];
    for part in expected {
        assert!(page.contains(part), "the page lacks {part}");
    }
    assert!(!page.contains("too old to be shown"));
}

#[test]
fn the_percentile_caption_has_sample_counts() {
    assert!(page(&leader_crash()).contains("9\u{a0}966\u{a0}samples; 99 above p99."));
}

/// Returns the displayed value of the tile or metric with this name.
fn named_value(page: &str, name: &str) -> Option<String> {
    let (_, after) = page.split_once(&format!(">{name}</dt><dd>"))?;
    let (value, _) = after.trim_start_matches("<span class=\"value\">").split_once('<')?;
    Some(value.replace('\u{a0}', " "))
}

#[test]
fn the_unavailability_tile_covers_the_whole_run() {
    let mut record = leader_crash();
    record.head.expectations[1].expect = "unavailable_at_most = \"1s\" during 8s .. 20s".to_owned();
    record.head.expectations[1].measured = "12ms".to_owned();
    record.head.metrics.insert("unavailable_ns".into(), 253_900_000);
    assert_eq!(named_value(&page(&record), "longest outage").as_deref(), Some("254 ms"));
    record.head.metrics.remove("unavailable_ns");
    assert_eq!(named_value(&page(&record), "longest outage"), None);
}

#[test]
fn metrics_in_nanoseconds_are_times() {
    let mut record = leader_crash();
    record.head.metrics.insert("wait_ns_max".into(), 7_000_000);
    record.head.metrics.insert("columns".into(), 7_000_000);
    let page = page(&record);
    assert_eq!(named_value(&page, "time to elect max").as_deref(), Some("231 ms"));
    assert_eq!(named_value(&page, "wait max").as_deref(), Some("7 ms"));
    assert_eq!(named_value(&page, "columns").as_deref(), Some("7 000 000"));
}

#[test]
fn faults_that_hit_no_node_are_reported() {
    let mut record = leader_crash();
    assert!(!page(&record).contains("hit no node"));
    record.head.metrics.insert("faults_missed".into(), 3);
    assert!(page(&record).contains("faults that hit no node: 3"));
}

#[test]
fn only_violations_with_a_cause_in_the_trace_have_a_chain() {
    for (kind, shown) in [
        (ViolationKind::Safety, true),
        (ViolationKind::Panic, true),
        (ViolationKind::Expectation, false),
        (ViolationKind::Liveness, false),
        // A nondeterminism report has its own explanation, with the steps of both runs.
        (ViolationKind::Nondeterminism, false),
    ] {
        let mut record = two_leaders();
        record.head.violations[0].kind = kind;
        let page = page(&record);
        assert_eq!(page.contains("Causal chain"), shown, "{kind:?}");
        assert_eq!(page.contains("The trace omits"), shown, "{kind:?}");
        assert!(page.contains("rehearsal replay raft/leader-crash --seed 7"));
    }
}

#[test]
fn a_long_message_appears_once() {
    let record = not_linearizable();
    let sentence = &record.head.violations[0].message;
    let page = |record: &Record| split_scripts(&page(record)).0;
    assert_eq!(page(&record).matches(sentence.as_str()).count(), 1);
    assert!(page(&record).contains("… <a href=\"#violation\">in full above</a>"));
    // Without a violation that contains the sentence, the expectations table shows it in full.
    let mut alone = record.clone();
    alone.head.violations.clear();
    assert_eq!(page(&alone).matches(sentence.as_str()).count(), 1);
    assert!(!page(&alone).contains("in full above"));
}

#[test]
fn expected_metrics_in_nanoseconds_are_times() {
    let mut record = leader_crash();
    let expect = "metric.time_to_elect_max_ns = { max = 300000000 }".to_owned();
    let measured = "231400000".to_owned();
    record.head.expectations = vec![Measured { expect, measured, holds: Some(true) }];
    assert!(page(&record).contains("<td>231.4ms (time to elect max)</td>"));
}

fn section<'a>(page: &'a str, name: &str) -> &'a str {
    let (_, section) = page.split_once(&format!("<section id=\"{name}\">")).unwrap();
    section.split_once("</section>").unwrap().0
}

#[test]
fn zero_on_a_logarithmic_axis_is_explained() {
    let with_zeros = page(&edge_cases::named("some-zero-latencies"));
    assert!(section(&with_zeros, "latency").contains("Zero is drawn at the bottom"));
    assert!(!page(&leader_crash()).contains("Zero is drawn"));
}

#[test]
fn fault_labels_are_shortened_only_if_they_fit_nowhere() {
    let page = page(&edge_cases::named("narrow-bands"));
    let tags = read(&format!("<!DOCTYPE html>{}", section(&page, "throughput")));
    let bars: Vec<_> = (0..tags.len())
        .filter(|i| tags[*i].attributes.get("class").is_some_and(|c| c.starts_with("fault")))
        .map(|i| (number(&tags[i], "x"), number(&tags[i], "width"), &tags[i + 1].text))
        .collect();
    let mut shortened = 0;
    for i in 0..tags.len() {
        let label = &tags[i];
        if label.attributes.get("class").is_none_or(|class| class != "lane-label") {
            continue;
        }
        let start = number(label, "x");
        if label.text.ends_with('…') {
            shortened += 1;
            let whole = &tags[i - 1];
            assert_eq!(whole.name, "title", "{label:?}");
            let (x, width, _) = bars.iter().find(|(.., title)| *title == &whole.text).unwrap();
            assert!(*x < start && start < x + width, "{label:?}");
        } else {
            // A complete label must not cross the right edge of its own bar.
            let end = start + 4.0 * f64::from(u32::try_from(label.text.len()).unwrap());
            let across =
                |(x, width, _): &&(f64, f64, &String)| start < *x + width && *x + width < end;
            let own =
                bars.iter().find(|bar| bar.2.contains(&format!(" {}:", label.text)) && across(bar));
            assert!(own.is_none(), "{label:?} {own:?}");
        }
    }
    assert_eq!(shortened, 1);
}
