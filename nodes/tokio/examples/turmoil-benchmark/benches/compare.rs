//! Runs every case under rehearsal and under turmoil, and prints a Markdown table.

use std::io;
use std::process::{Command, Stdio};
use std::sync::Mutex;

use rehearsal_tokio::prelude::*;
use turmoil_benchmark::{CASES, Case, Traffic, measure};

mod program {
    use rehearsal_tokio::net;
    include!("../src/program.rs");
}

static TRAFFIC: Mutex<Traffic> = Mutex::new(Traffic::Idle);

struct Benchmark;

impl App for Benchmark {
    const NAME: &str = "benchmark";
    const CLIENTS: u32 = 0;
    type Service = NoService;
    type Config = NoConfig;

    async fn server(node: Node) -> io::Result<()> {
        let mut nodes = Vec::new();
        for name in node.servers() {
            nodes.extend(rehearsal_tokio::net::lookup_host((name, 0)).await?.map(|it| it.ip()));
        }
        let traffic = *TRAFFIC.lock().unwrap();
        program::node(traffic, node.index(), nodes).await
    }
}

fn under_rehearsal(case: usize) -> (f64, f64) {
    let Case { traffic, nodes, latency_ms, seconds } = CASES[case];
    *TRAFFIC.lock().unwrap() = traffic;
    let scenario = format!(
        "protocol = 'benchmark'\nduration = '{seconds}s'\n\
         cluster.servers = {nodes}\nnetwork.latency = '{latency_ms}ms'"
    );
    measure(|| assert!(run::<Benchmark>(&scenario, 1).head.violations.is_empty()))
}

fn under_turmoil(case: usize) -> (f64, f64) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_under-turmoil"));
    let output = command.arg(case.to_string()).stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let (messages, cpu) = text.split_once(' ').expect("turmoil finishes the case");
    (messages.parse().unwrap(), cpu.parse().unwrap())
}

/// Alternates the simulators. Returns the messages that each delivers, and its median CPU seconds.
fn compare(case: usize, rounds: usize) -> [(f64, f64); 2] {
    let runs = (0..rounds).map(|_| (under_rehearsal(case), under_turmoil(case)));
    let (ours, theirs): (Vec<_>, Vec<_>) = runs.unzip();
    let [ours, theirs] = [ours, theirs].map(|mut results| {
        results.sort_by(|a, b| a.1.total_cmp(&b.1));
        results[rounds / 2]
    });
    let is_same_work = ours.0 > 0.0 && (ours.0 / theirs.0 - 1.0).abs() < 0.01;
    assert!(is_same_work, "rehearsal delivered {} messages, and turmoil {}", ours.0, theirs.0);
    [ours, theirs]
}

fn main() {
    println!("| Traffic | Latency | Nodes | rehearsal | turmoil | Ratio |");
    println!("|---|---|--:|--:|--:|--:|");
    for (index, Case { traffic, nodes, latency_ms, .. }) in CASES.into_iter().enumerate() {
        let name = match traffic {
            Traffic::Udp(in_flight) => format!("UDP, {in_flight} in flight per node"),
            Traffic::Tcp => "TCP, 1 in flight per node".to_owned(),
            Traffic::Idle => {
                let [ours, theirs] = compare(index, 1).map(|(_, cpu)| cpu);
                println!("\nAn idle hour, {nodes} nodes: {ours:.4} and {theirs:.1} CPU-seconds");
                continue;
            }
        };
        let [ours, theirs] = compare(index, 3).map(|(messages, cpu)| messages / cpu);
        let ratio = ours / theirs;
        println!("| {name} | {latency_ms} ms | {nodes} | {ours:.0} | {theirs:.0} | {ratio:.1} |");
    }
}
