//! Tests distributions from files. `tests/distributions` has the output of real tools.

use std::fs;

use rehearsal_scenarios::{Loaded, Report, Request, load, load_all, load_snapshot};
use rehearsal_sim::distribution::{Distribution, Sampler};
use rehearsal_sim::time::Span;

use crate::catalog::{CATALOG, SMALL};

const PYTHON: &str = include_str!("../distributions/python.prom");
const OPENMETRICS: &str = include_str!("../distributions/openmetrics.prom");
const JAVA: &str = include_str!("../distributions/java.hgrm");
const GO: &str = include_str!("../distributions/go.hgrm");
const REQUESTS: &str = "metric = 'http_request_duration_seconds'";

/// Each file holds the samples 250 ms and 1.5 s.
pub(crate) const CSV: &[&str] = &[
    "250ms\n1.5 s\n",
    "latency\n1.5s\n250ms",
    "value_us\n250000\n1500000\n",
    "# latency_s\n2.5e-01\n1.5e+00\n",
    "Latency report\nYear,2024\n\nid,Latency (ms),at_ms\n1,250,7\n2,1500,8\n",
    "path;responseTimeSeconds\n/a,b;0,25\n/c;1,5\n",
    "Dauer [s]\n0,25\n1,5\n",
    "time_s\tduration_ms\n1\t250\n2\t1 500\n",
    ",timestamp,latency_ms\n0,2024-03-01 00:00:00,\n1,2024-03-01 00:00:01,250\n2,x,1500\n",
    "name,latency_ms\na,250\nb,NaN\nc,1500\nTotal,1750\n",
];

/// In each file, half of the durations are from 10 to 20 ms, and the others from 20 to 40 ms.
pub(crate) const HISTOGRAMS: [&str; 5] = [
    "a_ms_bucket{le=\"10\"} 0\na_ms_bucket{le=\"20\"} 4\na_ms_bucket{le=\"40\"} 8\n\
     a_ms_bucket{le=\"1e308\"} 8\na_ms_bucket{le=\"+Inf\"} 8\na_ms_sum 180\n",
    "HTTP/1.1 200 OK\n\n# UNIT \"a.b\" seconds\n{\"a.b_bucket\",le=\"+Inf\",} 2e3 17\n\
     {\"a.b_bucket\",le=\"0.02\"} 1e3 # {id=\"}\"} 0.01\n{\"a.b_bucket\", le = \"4e-2\"} 2000\n\
     {\"a.b_bucket\",le=\"0.01\"} 0\n{\"a.b_bucket\",le=\"-5e-324\"} 0\n# EOF\n",
    "a_ms_bucket{x=\"1\",le=\"10\"} 0\na_ms_bucket{x=\"1\",le=\"20\"} 3\na_ms_bucket{x=\"1\",le=\"+Inf\"} 3\n\
     a_ms_bucket{x=\"\\\"\",le=\"20\"} 0\na_ms_bucket{x=\"\\\"\",le=\"40\"} 3\n\
     a_ms_bucket{x=\"\\\"\",le=\"+Inf\"} 3\n",
    "Value (us);Percentile;TotalCount\n10.000;0;0\n20.000;0,5;4.000\n40.000;1;8.000\n",
    "  Detailed Percentile spectrum:\n Value Percentile TotalCount 1/(1-Percentile)\n\n\
     10.000 0.000000 0 1.00\n20.000 0.500000 4 2.00\n40.000 1.000000 8 inf\n----\n 8 requests in 1s\n",
];

pub(crate) fn with_file(contents: &str, keys: &str) -> Result<Loaded, Report> {
    let folder = tempfile::tempdir().unwrap();
    let (scenario, comma) = (folder.path().join("a.toml"), if keys.is_empty() { "" } else { "," });
    let text = format!("{SMALL}disk.sync_latency = {{ file = 'data'{comma} {keys} }}");
    fs::write(&scenario, text).unwrap();
    fs::write(folder.path().join("data"), contents).unwrap();
    load(&Request::of(scenario.to_str().unwrap()), CATALOG)
}

fn distribution(loaded: &Loaded) -> Distribution {
    loaded.plan.disk.sync_latency.clone()
}

fn sampler(contents: &str, keys: &str) -> Sampler {
    distribution(&with_file(contents, keys).unwrap()).compile()
}

fn remarks(contents: &str, keys: &str) -> String {
    with_file(contents, keys).unwrap().remarks.to_string()
}

/// The quantile at `thousandths / 1000`, in milliseconds.
fn quantile(sampler: &Sampler, thousandths: u64) -> f64 {
    sampler.draw(u64::MAX / 1000 * thousandths) as f64 / 1e6
}

#[track_caller]
fn assert_near(found: f64, expected: f64, tolerance: f64) {
    assert!((found / expected - 1.0).abs() <= tolerance, "{found}, expected {expected}");
}

/// Surrounds a table with the lines that `wrk2 --latency` prints.
fn wrk2(title: &str, maximum: &str, table: &str) -> String {
    format!(
        "  Latency Distribution (HdrHistogram - {title})\n100.000%  {maximum}\n\n  \
         Detailed Percentile spectrum:\n{table}----------\n"
    )
}

#[test]
fn csv_dialects_give_the_same_samples() {
    let expected = Distribution::Samples(vec![Span::millis(250), Span::millis(1500)]);
    let with_keys = [
        ("250\n1500\n", "unit = 'ms'"),
        ("value\n0,25\n1,5\n", "unit = 's'"),
        ("17,200,250000000,0,\n18,200,1500000000,0,x\n", "column = 3, unit = 'ns'"),
        ("0,25;7\n1,5;8\n", "column = 1, unit = 's'"),
        ("elapsed,Latency\n250,1\n1500,2\n", "column = 'Elapsed', unit = 'ms'"),
        (
            "kind,code,ms\na,200,250\nb,200,3\na,500,4\na,200,1500\n",
            "where = { kind = 'a', code = 200 }",
        ),
    ];
    for (csv, keys) in CSV.iter().map(|csv| (*csv, "")).chain(with_keys) {
        assert_eq!(distribution(&with_file(csv, keys).unwrap()), expected, "{csv}");
    }
    assert!(remarks(CSV[9], "").contains("skipped 1 row without a duration"));
    assert!(remarks(CSV[0], "unit = 's'").contains("`unit` has no effect"));
}

#[test]
fn many_samples_keep_their_quantiles_gaps_and_mean() {
    let mut micros: Vec<u64> = (0..9_000).map(|at| 1_000 + at * at / 9_000).collect();
    micros.extend([200_000; 999].into_iter().chain([30_000_000]));
    let csv: String = micros.iter().rev().map(|value| format!("{value}\n")).collect();
    let loaded = distribution(&with_file(&csv, "unit = 'us'").unwrap());
    assert!(matches!(&loaded, Distribution::Empirical(rows) if rows.len() < 300), "{loaded}");
    let sampler = loaded.compile();
    for (rank, value) in (0..).zip(&micros) {
        let drawn = sampler.draw(u64::MAX / 20_000 * (2 * rank + 1));
        assert_near(drawn as f64 / 1e3, *value as f64, 0.01);
    }
    let mean = micros.iter().sum::<u64>() as f64 / 10.0;
    assert_near(sampler.mean().unwrap().0 as f64, mean, 0.001);
}

#[test]
fn histogram_dialects_give_the_same_distribution() {
    for file in HISTOGRAMS {
        let sampler = sampler(file, "");
        for (thousandths, millis) in [(0, 10.0), (250, 15.0), (750, 30.0), (1000, 40.0)] {
            assert_near(quantile(&sampler, thousandths), millis, 1e-6);
        }
    }
}

#[test]
fn real_percentile_tables_match_the_recorded_values() {
    let corrected = wrk2("Recorded Latency", "324.10ms", GO);
    let uncorrected = wrk2("Uncorrected Latency (measured without ...)", "324.00us", GO);
    for (file, keys) in [
        (JAVA, "unit = 'ms'"),
        (GO, "unit = 'ms'"),
        (include_str!("../distributions/java.csv"), "unit = 'ms'"),
        (include_str!("../distributions/vegeta.hgrm"), ""),
        (&format!("{corrected}{uncorrected}  2000 requests in 9.00s, 1MB read\n"), ""),
    ] {
        let sampler = sampler(file, keys);
        assert_near(quantile(&sampler, 500), 20.0, 0.01);
        assert_near(quantile(&sampler, 990), 128.6, 0.01);
        assert_near(quantile(&sampler, 1000), 323.9, 0.01);
        assert_near(sampler.mean().unwrap().0 as f64, 27.53e6, 0.01);
    }
    assert_near(quantile(&sampler(&uncorrected, ""), 500), 0.02, 0.01);
}

#[test]
fn series_are_added_unless_a_label_selects_some() {
    // 386 observations are at most 10 ms, and 1220 at most 25 ms.
    let all = sampler(PYTHON, REQUESTS);
    assert_near(quantile(&all, 500), 10.0 + 15.0 * (1000.0 - 386.0) / (1220.0 - 386.0), 1e-6);
    assert!(remarks(PYTHON, REQUESTS).contains("in 2 series, which differ in `route`"));
    let keys = format!("{REQUESTS}, where = {{ route = '/item/{{id}}', status = 200 }}");
    assert_near(quantile(&sampler(PYTHON, &keys), 1000), 25.0, 1e-6);
    assert!(
        remarks(PYTHON, &keys)
            .contains("too coarse: its mean is 13.2ms, but the recorded mean is 11.7ms")
    );
}

#[test]
fn the_tail_ends_at_the_last_bound_or_at_max() {
    assert_near(quantile(&sampler(OPENMETRICS, ""), 989), 100.0, 1e-6);
    assert!(remarks(OPENMETRICS, "").contains("cut off: 44 of 2000 observations"));
    assert_near(quantile(&sampler(OPENMETRICS, "max = '200ms'"), 989), 150.0, 1e-6);
    assert!(!remarks(OPENMETRICS, "max = '200ms'").contains("warning"));
    assert!(remarks(HISTOGRAMS[0], "max = '1s'").contains("`max` has no effect"));
}

#[test]
fn an_ascending_table_gets_a_warning() {
    assert!(remarks("p,latency_ms\n50,10\n90,40\n99,200\n99.9,900\n", "").contains("ascend like"));
    assert!(!remarks("id,latency_ms\n1,40\n2,10\n3,200\n4,900\n", "").contains("warning"));
}

#[test]
#[ignore = "full tier"]
fn errors_name_their_cause() {
    let (buckets, table) = (HISTOGRAMS[0], HISTOGRAMS[4]);
    let cases: &[(&str, &str, &str)] = &[
        ("latency\n5\n", "", "unit of `data` is ambiguous"),
        ("Latency over 60 seconds\n5\n", "", "is ambiguous"),
        ("latency_min\n5\n", "", "is ambiguous"),
        ("latency_us_east\n5\n", "", "is ambiguous"),
        (JAVA, "", "is ambiguous"),
        (&buckets.replace("_ms", ""), "", "is ambiguous"),
        (PYTHON, "metric = 'http_response_size_bytes'", "measures bytes"),
        ("latency_ms\n5\n", "unit = 's'", "`unit` differs"),
        (table, "unit = 'us'", "`unit` differs"),
        ("5\n", "unit = 'kg'", "invalid value for `unit`"),
        ("5\n", "units = 'ms'", "did you mean `unit`?"),
        ("5ms\n", "max = '1s'", "`max` does not apply"),
        ("", "", "the file has no rows"),
        ("latency_ms\n", "", "has no samples"),
        ("latency_ms\nfast\n5\n", "", "`fast` is not a number"),
        ("latency_ms\n5\n-1\n", "", "negative"),
        ("latency_ms\n1,500\n", "", "`1,500` is ambiguous"),
        ("latency_ms\n1700000000000\n", "", "more than a year"),
        ("1,25\n2,30\n", "unit = 'ms'", "no recognizable column"),
        ("at_ms,path\n5,a\n", "", "no recognizable column"),
        ("time_s,value\n1,250\n", "", "no recognizable column"),
        ("id latency_ms\n1 250\n2 300\n", "", "spaces may separate"),
        ("read_ms,write_ms\n1,2\n", "", "several columns"),
        ("latency_ms,count\n1,900\n50,1\n", "", "suggests a summary"),
        ("a,b\n1,2\n", "column = 'c'", "no such column"),
        ("a,ms\nx,2\n", "where = { a = 'y' }", "no row"),
        ("a,ms\nx,2\n", "where = { b = 'y' }", "the columns are `a` and `ms`"),
        (PYTHON, "", "has 2 histograms"),
        (PYTHON, "metric = 'http_response_size_bytes', unit = 'ms'", "measures bytes, not time"),
        (PYTHON, "metric = 'http_request_duration_second'", "did you mean"),
        (PYTHON, &format!("{REQUESTS}, where.status = 500"), "values of `status`: `200`"),
        (OPENMETRICS, "max = '50ms'", "below the last finite bound"),
        (&buckets.repeat(2), "", "appears twice"),
        (&buckets.replace("} 4", "} 9"), "", "less than that of a lower bucket"),
        (&buckets.replace("} 4", "} 4,5"), "", "malformed"),
        (&buckets.replace("+Inf", "50"), "", "no bucket with le=\"+Inf\""),
        (&buckets.replace("} 4", "} 0").replace("} 8", "} 0"), "", "no observations"),
        ("a_ms_bucket{le=\"1\"} 0\na_ms_bucket{le=\"+Inf\"} 3\n", "", "all its observations"),
        ("# TYPE a_ms summary\na_ms{quantile=\"0.5\"} 3\n", "", "no histogram buckets"),
        (&JAVA[..JAVA[..900].rfind('\n').unwrap()], "unit = 'ms'", "ends before its maximum"),
        (&JAVA.repeat(2), "unit = 'ms'", "several percentile tables"),
        (&table.replace("20.000", "2O.000"), "", "expected a value"),
        (&table.replace("20.000", "#N/A"), "", "expected a value"),
        (&table.replace("20.000", "50.000"), "", "smaller number"),
        ("  Thread Stats   Avg\n  Latency Distribution\n 50% 1.2ms\n", "", "plain wrk"),
        ("0.000,1.000,324.095,HISTFAAA\n", "", "HistogramLogProcessor"),
    ];
    for (file, keys, cause) in cases {
        let report = with_file(file, keys).expect_err(file);
        assert!(
            report.findings().len() == 1 && report.to_string().contains(cause),
            "{cause}{report:?}"
        );
    }
}

#[test]
fn overrides_matrices_and_snapshots_follow_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    fs::create_dir(folder.path().join("base")).unwrap();
    write("base/b.toml", &format!("{SMALL}disk.sync_latency = {{ file = 'a.csv' }}"));
    write("a.toml", "extends = 'base/b.toml'");
    write("base/a.csv", "1ms");
    write("a.csv", "2ms");
    write("b.csv", "3ms");
    let path = folder.path().join("a.toml");
    let plain = Request::of(path.to_str().unwrap());
    let median = |loaded: &Loaded| distribution(loaded).median().0 / 1_000_000;
    let before = load(&plain, CATALOG).unwrap();
    write("base/a.csv", "4ms");
    let after = load(&plain, CATALOG).unwrap();
    assert_eq!([median(&before), median(&after)], [1, 4]);
    assert_ne!(before.fingerprint, after.fingerprint);

    let set = |text: &str| load(&Request { set: &[text.to_owned()], ..plain }, CATALOG);
    assert_eq!(median(&set("disk.sync_latency.file=a.csv").unwrap()), 2);
    let error = |text: &str| set(text).unwrap_err().to_string();
    assert!(error("disk.sync_latency.file=../a.csv").contains("outside its folder"));
    assert!(error("network.latency=a.csv").contains("write { file = \"a.csv\" }"));
    assert!(set("title=a.csv").is_ok());

    let matrix = ["disk.sync_latency={ file = 'a.csv' },{ file = 'b.csv' },5ms".to_owned()];
    let request = Request { matrix: &matrix, ..plain };
    let snapshot = load_all(&request, CATALOG).unwrap().snapshot();
    drop(folder);
    let points = load_snapshot(snapshot, &request, CATALOG).unwrap().points;
    assert_eq!(Vec::from_iter(points.iter().map(median)), [2, 3, 5]);
}
