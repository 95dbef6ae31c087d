//! Recomputes the tiles and exported series of reports from their traces. It reads only the
//! program's output, and shares no code with it. `REHEARSAL_RECOMPUTE=PATH` checks another program.

use std::collections::BTreeMap;

use serde_json::Value;

use super::support::{TestDir, after_label};

const END: f64 = 8.0;
const START: f64 = 2.0;

/// A row of the trace. All times are in seconds.
struct Row {
    at: f64,
    kind: String,
    node: String,
    text: String,
}

struct Run {
    dir: TestDir,
    page: String,
    rows: Vec<Row>,
}

impl Run {
    fn of(scenario: &str) -> Run {
        let dir = TestDir::new();
        dir.write(
            "s.toml",
            format!("duration = '{END}s'\nnetwork.latency = '1ms..4ms'\n{scenario}"),
        );
        let run = |args: &[&str]| {
            let mut command = match std::env::var_os("REHEARSAL_RECOMPUTE") {
                Some(program) => dir.program(program.as_ref(), args),
                None => dir.command(args),
            };
            let output = command.output().unwrap();
            assert!(output.status.success(), "{output:?}");
            String::from_utf8(output.stdout).unwrap()
        };
        let page = dir.read(after_label("report", &run(&["run", "s.toml", "--export", "p"])));
        let row = |line: &str| {
            let row: Value = serde_json::from_str(line).unwrap();
            let [kind, node, text] =
                ["kind", "node", "text"].map(|key| row[key].as_str().unwrap_or("").to_owned());
            Row { at: row["at_ns"].as_f64().unwrap() / 1e9, kind, node, text }
        };
        let rows = run(&["trace", "s.toml", "--format", "jsonl"]).lines().map(row).collect();
        Run { dir, page, rows }
    }

    /// The times of the rows of a kind that contain `text`, on nodes whose name starts with `node`.
    fn times(&self, kind: &str, node: &str, text: &str) -> Vec<f64> {
        let rows = self.rows.iter().filter(|row| row.kind == kind && row.node.starts_with(node));
        rows.filter(|row| row.text.contains(text)).map(|row| row.at).collect()
    }

    /// Asserts a tile's value to its last printed digit, plus `slack`.
    fn tile(&self, label: &str, expected: f64, slack: f64) {
        let rest = self.page.split_once(&format!(">{label}</dt>")).expect(label).1;
        let text = rest.split_once("value\">").unwrap().1.split('<').next().unwrap();
        let digits = text.replace(|c: char| !c.is_ascii_digit() && c != '.', "");
        let units = [("µs", 1e-6), ("ms", 1e-3), ("", 1.0)];
        let unit = units.iter().find(|(name, _)| text.ends_with(name)).unwrap().1;
        let last = digits.split('.').skip(1).flat_map(str::chars).fold(unit, |last, _| last / 10.0);
        let error = (digits.parse::<f64>().unwrap() * unit - expected).abs();
        assert!(error <= last * 0.501 + slack, "{label} is {text}, not {expected}");
    }

    /// The numbers in the rows of one exported series. An empty field is NaN.
    fn series(&self, file: &str, name: &str) -> Vec<Vec<f64>> {
        let text = self.dir.read(&format!("p/{file}.csv"));
        let rows = text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(','));
        let numbers = |row: &str| row.split(',').map(|n| n.parse().unwrap_or(f64::NAN)).collect();
        let rows: Vec<_> = rows.map(numbers).collect();
        assert!(rows.len() > 3, "{file} has no series {name}");
        rows
    }

    fn rates(&self, file: &str, name: &str, times: &[f64]) {
        let mut seen = 0;
        for row in self.series(file, name) {
            let count = times.iter().filter(|at| (row[0]..row[1]).contains(at)).count();
            assert!((row[2] * (row[1] - row[0]) - count as f64).abs() < 1e-4, "{name}: {row:?}");
            seen += count;
        }
        assert_eq!(seen, times.len(), "{name}");
    }

    /// Checks the latency tiles and series against the start and end of each piece of work.
    fn latencies(&self, file: &str, done: &[(f64, f64)], slack: f64) {
        let unit =
            if self.dir.read(&format!("p/{file}.csv")).contains("(ms)") { 1e-3 } else { 1.0 };
        for (name, percent) in [("p50", 50), ("p99", 99)] {
            let within = |from: f64, to: f64| {
                let some = done.iter().filter(|one| (from..to).contains(&one.1));
                let mut all: Vec<f64> = some.map(|(start, end)| end - start).collect();
                all.sort_by(f64::total_cmp);
                (all[(all.len() * percent).div_ceil(100) - 1], all.len())
            };
            let kind = if file == "latency" { "latency" } else { "end-to-end latency" };
            self.tile(&format!("{name} {kind}"), within(0.0, END).0, slack);
            let (rows, mut seen) = (self.series(file, name), 0);
            for row in &rows {
                let (latency, count) = within(row[0], row[1]);
                assert!((row[2] * unit - latency).abs() <= slack + 1e-8, "{row:?}: {latency}");
                seen += count;
            }
            assert_eq!(seen, done.len(), "{name}");
            assert!(seen >= 10 * rows.len(), "{seen} samples in {} bins", rows.len());
        }
    }
}

/// The longest time that any piece of work waited without seeing a completion.
fn longest_outage(work: &[(f64, f64)]) -> f64 {
    let mut ends: Vec<f64> = work.iter().map(|one| one.1).chain([0.0]).collect();
    ends.sort_by(f64::total_cmp);
    let wait = |pair: &[f64]| {
        let waiting = work.iter().filter(|one| one.1 >= pair[1]).map(|one| one.0);
        pair[1] - waiting.fold(END, f64::min).max(pair[0])
    };
    ends.windows(2).map(wait).fold(0.0, f64::max)
}

/// Checks a protocol with clients, without and with a fault.
fn check_operations(settings: &str, fault: &str) -> [Run; 2] {
    ["", fault].map(|fault| {
        let workload = format!("workload = {{ rate = '60/s', start = '{START}s', keys = 1000 }}");
        let run = Run::of(&format!("{settings}\n{workload}\nfault = [{fault}]"));
        let (mut open, mut done) = (BTreeMap::new(), Vec::new());
        for row in &run.rows {
            let call = row.text.split([' ', ':']).nth(1);
            if row.kind == "call" {
                open.insert(call, row.at);
            } else if row.kind == "reply" {
                assert!(row.text.contains(" returns"), "{}", row.text);
                done.push((open.remove(&call).unwrap(), row.at));
            }
        }
        run.tile("successful operations", done.len() as f64, 0.0);
        run.tile("throughput", done.len() as f64 / (END - START), 0.0);
        run.rates("throughput", "offered", &run.times("call", "", ""));
        run.rates("throughput", "succeeded", &run.times("reply", "", ""));
        run.latencies("latency", &done, 0.0);
        assert_eq!(run.page.contains("<dt>longest outage</dt>"), !fault.is_empty());
        if !fault.is_empty() {
            done.extend(open.values().map(|called| (*called, END)));
            run.tile("longest outage", longest_outage(&done), 0.0);
        }
        run
    })
}

#[test]
#[ignore = "full tier"]
fn replicated_logs_report_their_trace() {
    for protocol in ["raft", "multi-paxos"] {
        let crash = "{ at = '4s', crash = 'leader', restart_after = '1s' }";
        let [calm, run] = check_operations(&format!("protocol = '{protocol}'"), crash);
        let elections = run.times("note", "n", "BecameLeader");
        run.tile("elections won", elections.len() as f64, 0.0);
        run.tile("longest failover", elections.iter().find(|at| **at > 4.0).unwrap() - 4.0, 0.0);
        calm.tile("elections won", calm.times("note", "n", "BecameLeader").len() as f64, 0.0);
    }
}

#[test]
#[ignore = "full tier"]
fn paxos_reports_its_trace() {
    check_operations(
        "protocol = 'paxos'",
        "{ at = '4s', crash = ['n1', 'n2'], restart_after = '1s' }",
    );
}

#[test]
#[ignore = "full tier"]
fn load_balancing_reports_its_trace() {
    let slow = "{ at = '3s', for = '3s', slow = { nodes = 'n1', step = '100ms' } }";
    let settings =
        "protocol = 'load-balancing'\ncluster.backends = 2\nload-balancing.demand = '10ms'";
    for run in check_operations(settings, slow) {
        run.tile("requests served", run.times("send", "n", "Response").len() as f64, 0.0);
        let (came, left) =
            (run.times("deliver", "n1", "Request"), run.times("send", "n1", "Response"));
        let rows = run.series("queue-length-by-node", "n1");
        let width = rows[1][0];
        for row in rows {
            let area = |times: &[f64]| -> f64 {
                times.iter().map(|at| (row[0] + width - at).clamp(0.0, width) / width).sum()
            };
            // The plot counts a queued timer, and omits the input that the processor is working on.
            let error = row[1..].iter().sum::<f64>() - (area(&came) - area(&left));
            assert!(error.abs() <= 1.01, "{row:?} is off by {error}");
        }
        assert!(left.windows(2).all(|pair| pair[1] - pair[0] < 0.5), "replies are steady");
    }
}

#[test]
#[ignore = "full tier"]
fn a_stream_job_reports_its_trace() {
    // Each record is output once and in order, so the nth was created at n times `EVERY`.
    const EVERY: f64 = 0.01;
    for fault in ["", "{ at = '3s', crash = 'workers', restart_after = '1s' }"] {
        let run = Run::of(&format!(
            "protocol = 'dataflow'\nfault = [{fault}]\nworkload.rate = '20/s'\n[dataflow]\nbuffer = 1\n\
             checkpointing.interval = '500ms'\noperators.in.source.every = '10ms'\n\
             operators.out = {{ from = ['in'], sink = 'transactional' }}"
        ));
        let mut done = Vec::new();
        for row in run.rows.iter().filter(|row| row.kind == "view" && row.node == "outlet1") {
            let total = row.text.rsplit(' ').next().unwrap().parse().unwrap();
            done.extend((done.len()..total).map(|index| (index as f64 * EVERY, row.at)));
        }
        run.tile("output throughput", done.len() as f64 / END, 0.0);
        run.rates("output-throughput", "output", &Vec::from_iter(done.iter().map(|one| one.1)));
        // Latency is interpolated between the oldest and the newest record of a buffer.
        run.latencies("end-to-end-latency", &done, EVERY);
        run.tile("checkpoints", run.times("note", "coordinator", "Complete").len() as f64, 0.0);
        let watermarks = run.times("note", "n", "Passed");
        let lag = run.series("watermark-lag", "out");
        for row in &lag {
            let is_sampled = watermarks.iter().any(|at| (row[0]..row[0] + lag[1][0]).contains(at));
            assert_eq!(row[1].is_nan(), !is_sampled, "{row:?}");
        }
        assert_eq!(run.page.contains(">recovery time</dt>"), !fault.is_empty());
        if let Some(detected) = run.times("note", "coordinator", "Failed").first() {
            let restored = *run.times("view", "coordinator", "-> running").last().unwrap();
            let caught_up = done.iter().rfind(|one| one.0 < restored).unwrap().1;
            run.tile("longest output outage", longest_outage(&done), 0.0);
            run.tile("detection", detected - 3.0, 0.0);
            run.tile("restore", restored - detected, 0.0);
            run.tile("catching up", caught_up - restored, 0.0);
            run.tile("recovery time", caught_up - 3.0, 0.0);
        }
    }
}
