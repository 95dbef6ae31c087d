//! Places with round-trip times, and latency by the place of the client.

use serde_json::Value;

use crate::cli::support::{CommandOutput, TestDir, after_label};

/// A ping takes one round trip to `a`.
const PING: &str = "protocol = 'ping'\nduration = '2s'\ncluster = { servers = 1, clients = 2 }\n\
    ping.timeout = '1s'\nworkload = { rate = '20/s', stop = '1s' }\n\
    [topology]\nround_trips = 'rtt.csv'\nspread = { servers = 'a', clients = ['b', 'c'] }\n";
/// The detour from `c` through `b` is faster than the direct link.
const TIMES: &str = "ms,a,b,c\na,,10,80.5\nb,,,20\n";

fn dir(times: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write("a.toml", PING);
    dir.write("rtt.csv", times);
    dir
}

fn run(times: &str, settings: &[&str]) -> CommandOutput {
    let mut args = vec!["run", "a.toml", "--json"];
    args.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    dir(times).run(&args)
}

/// The median latency in a place, in microseconds.
fn p50(run: &Value, place: &str) -> u64 {
    run["metrics"][format!("client_p50_ns_in_{place}")].as_u64().unwrap() / 1000
}

#[test]
fn a_ping_takes_the_published_time() {
    for (table, [a, b, c], times) in [
        ("aws-2020", ["us-east-1", "us-east-2", "ap-southeast-1"], [10_500, 235_800]),
        ("azure-2026", ["eastus", "northeurope", "West Europe"], [74_000, 86_000]),
    ] {
        let spread = format!("topology.spread={{servers='{a}',clients=['{b}','{c}']}}");
        let run = run("", &[&format!("topology.round_trips={table}"), &spread]).exits(0).json();
        assert_eq!([p50(&run, b), p50(&run, c)], times);
    }
}

#[test]
fn links_are_direct_unless_cut_or_replaced() {
    for (setting, time) in [
        ("seed=1", 80_500),
        ("fault=[{at='0s',cut=['a','c']}]", 30_000),
        ("topology.link=[{between=['a','c'],latency='45ms'}]", 90_000),
        ("topology.link=[{between=['a','c'],loss=0}]", 80_500),
    ] {
        assert_eq!(p50(&run(TIMES, &[setting]).exits(0).json(), "c"), time, "{setting}");
    }
    assert_ne!(run(TIMES, &["network.loss=0.3"]).json()["metrics"]["messages_lost"], 0);
}

#[test]
fn a_matrix_may_have_any_usual_form() {
    for times in [
        "Ping times\n;A;B;C\nA;0;10;80,5\nB;10;0;20\nC;80,5;20;0\n",
        "rtt (us)\ta\tb\tc\na\nb\t10000\nc\t80500\t20ms\n",
        "from,c,b,a,d\na,80,0,-,n/a\nb,20,1,10,\nc,,,81,\n",
    ] {
        let run = run(times, &[]).exits(0).json();
        assert_eq!([p50(&run, "b"), p50(&run, "c")], [10_000, 80_500], "{times}");
    }
}

#[test]
fn errors_name_their_cause() {
    let files = [
        ("", "not a matrix"),
        ("from,to,rtt\na,b,10\nb,c,20\n", "not a matrix"),
        (",a,b,c\na,10,80\n", "this row has 3 cells"),
        (",a,b,c\na,,10,80,5\n", "this row has 5 cells"),
        (",a,b,c\na,,10,-8\n", "`-8` is not a round-trip time"),
        (",a,b,c\na,,10,80\na,,10,80\n", "`a` has a second row"),
        (",a,b,c\na,,10,80\nb,,,0\n", "no round-trip time between `b` and `c`"),
        (",a,b,d\na,,10,80\n", "it has `a`, `b` and `d`"),
    ];
    let settings = [
        ("topology.round_trips=aws", "`aws-2020`"),
        ("topology.spread.servers=[]", "the list of places is empty"),
        ("topology.spread.server=a", "`servers`"),
        ("topology.spread.servers=B", "are the same region"),
        ("topology.places.b=n1", "two places"),
        ("expect=[{metric.client_ok_in_d.min=1}]", "unknown place `d`"),
    ];
    let files = files.map(|(times, error)| (run(times, &[]), error));
    let settings = settings.map(|(setting, error)| (run(TIMES, &[setting]), error));
    for (output, error) in files.into_iter().chain(settings) {
        let err = output.exits(2).err;
        assert!(err.contains(error), "{error}: {err}");
    }
}

#[test]
fn unconnected_regions_get_a_hint() {
    let output = run("", &["topology={places={us-east-1='servers',eu-west-1='clients'}}"]);
    assert!(output.err.contains("topology.round_trips = \"aws-2020\""), "{output:?}");
    assert_eq!(output.json()["operations"]["ok"], 0);
}

#[test]
fn a_bound_on_a_place_needs_a_success_there() {
    let bound = |max| format!("expect=[{{metric.client_p99_ns_in_c.max='{max}'}}]");
    run(TIMES, &[&bound("81ms")]).exits(0);
    run(TIMES, &[&bound("80ms")]).exits(1);
    let run = run(TIMES, &[&bound("81ms"), "fault=[{at='0s',isolate='c'}]"]).exits(3).json();
    assert!(run["expectations"][0]["holds"].is_null());
    assert!(run["metrics_without_data"].to_string().contains("client_p99_ns_in_c"));
}

#[test]
fn a_run_shows_each_place() {
    let dir = dir(TIMES);
    let out = dir.run_line("run a.toml").exits(0).out;
    assert!(out.contains("clients in    c  p50 80.5ms"), "{out}");
    let page = after_label("report", &out);
    assert!(dir.read(page).contains("Latency by client location"));
}

#[test]
fn stored_results_do_not_need_the_file() {
    let dir = dir(TIMES);
    let swarm = "run a.toml --set swarm.families=loss --set duration=9s";
    let out = dir.run_line(swarm).exits(0).out;
    dir.run_line("sweep a.toml --seeds 0..2 --shard 1/1 --out shard").exits(0);
    std::fs::remove_file(dir.path("rtt.csv")).unwrap();
    dir.run_line("run a.toml").exits(2);
    dir.run_line("merge shard").exits(0);
    let stored = after_label("report", &out).replace("report.html", "drawn.toml");
    let again = dir.run(&["run", &stored, "--json"]).exits(0).json();
    assert!(out.contains(again["digest"].as_str().unwrap()));
}

#[test]
fn a_matrix_varies_the_size_of_a_spread_cluster() {
    let dir = dir("ms,a,b,c\na,,10,40\nb,,,35\n");
    let raft = "protocol = 'raft'\nduration = '3s'\ncluster.clients = 2\ndisk.sync_latency = '1ms'\n\
        raft.max_in_flight = 8\nworkload = { rate = '10/s', start = '500ms', mix.put = 1 }\n\
        fault = [{ at = '10ms', fire = { nodes = 'n1', timer = 'Election' } }]\n\
        topology = { round_trips = 'rtt.csv', spread = { servers = ['a', 'b', 'c', 'c'], clients = ['b', 'c'] } }";
    dir.write("a.toml", raft);
    let out = dir.run_line("run a.toml --seeds 1 --matrix cluster.servers=3,4,5").exits(0).out;
    assert!(out.contains("p50 in c"), "{out}");
    let page = after_label("report", &out);
    assert!(dir.read(page).contains("Latency by client location"));
    let json: Value =
        serde_json::from_str(&dir.read(&page.replace("report.html", "matrix.json"))).unwrap();
    // A majority of four needs `c`. The fifth server is in `a` again.
    for (point, quorum) in [10_000, 40_000, 10_000].into_iter().enumerate() {
        assert_eq!(p50(&json["points"][point], "c"), 40_000 + quorum + 1000);
    }
}
