//! Runs one program under rehearsal and under turmoil, and prints their speed as a Markdown table.
//! `docs/guides/coming-from-turmoil.md` has the method and the results.

use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use rehearsal_tokio::prelude::*;
use rustix::time::{ClockId, clock_gettime};

mod ours {
    use rehearsal_tokio::net;
    include!("program.rs");
}

mod theirs {
    use turmoil::net;
    include!("program.rs");
}

#[derive(Clone, Copy)]
enum Traffic {
    /// Each node starts this many datagrams.
    Udp {
        in_flight: usize,
    },
    Tcp,
    Idle,
}

#[derive(Clone, Copy)]
struct Case {
    traffic: Traffic,
    nodes: usize,
    latency_ms: u64,
    seconds: u64,
}

static TRAFFIC: Mutex<Traffic> = Mutex::new(Traffic::Idle);
static RECEIVED: AtomicU64 = AtomicU64::new(0);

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
        ours::node(traffic, node.index(), nodes).await
    }
}

fn under_rehearsal(Case { traffic, nodes, latency_ms, seconds }: Case) {
    *TRAFFIC.lock().unwrap() = traffic;
    let scenario = format!(
        "protocol = 'benchmark'\nduration = '{seconds}s'\n\
         cluster.servers = {nodes}\nnetwork.latency = '{latency_ms}ms'"
    );
    let head = run::<Benchmark>(&scenario, 1).head;
    assert!(head.violations.is_empty(), "{:?}", head.violations);
}

fn under_turmoil(Case { traffic, nodes, latency_ms, seconds }: Case) {
    let (latency, duration) = (Duration::from_millis(latency_ms), Duration::from_secs(seconds));
    let mut builder = turmoil::Builder::new();
    builder.rng_seed(1).simulation_duration(duration).udp_capacity(256);
    let mut sim = builder.min_message_latency(latency).max_message_latency(latency).build();
    let addresses: Vec<_> = (0..nodes).map(|me| sim.lookup(format!("n{me}"))).collect();
    for (me, address) in addresses.clone().into_iter().enumerate() {
        let addresses = addresses.clone();
        sim.host(address, move || {
            let node = theirs::node(traffic, me, addresses.clone());
            async move { Ok(node.await?) }
        });
    }
    while sim.elapsed() < duration {
        sim.step().expect("no host fails");
    }
}

/// The user and system time of all threads.
fn cpu_seconds() -> f64 {
    let time = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime));
    time.expect("CPU time is positive").as_secs_f64()
}

/// Alternates the simulators. Returns the messages that each delivers, and its median CPU seconds.
fn measure(case: Case, rounds: usize) -> [(f64, f64); 2] {
    let mut results = [Vec::new(), Vec::new()];
    for _ in 0..rounds {
        for (simulate, results) in [under_rehearsal, under_turmoil].iter().zip(&mut results) {
            let start = cpu_seconds();
            simulate(case);
            results.push((RECEIVED.swap(0, Relaxed) as f64, cpu_seconds() - start));
        }
    }
    let [ours, theirs] = results.map(|mut results| {
        results.sort_by(|a, b| a.1.total_cmp(&b.1));
        results[rounds / 2]
    });
    let is_same_work = ours.0 > 0.0 && (ours.0 / theirs.0 - 1.0).abs() < 0.01;
    assert!(is_same_work, "rehearsal delivered {} messages, and turmoil {}", ours.0, theirs.0);
    [ours, theirs]
}

fn main() {
    if cfg!(debug_assertions) {
        eprintln!("warning: this is a debug build; use --release");
    }
    println!(
        "| Traffic | Latency | Nodes | rehearsal | turmoil | Ratio |\n|---|---|---|---|---|---|"
    );
    let udp = |in_flight| Traffic::Udp { in_flight };
    for (name, traffic, latency_ms, seconds) in [
        ("UDP, 1 in flight per node", udp(1), 50, [200, 10]),
        ("UDP, 1 in flight per node", udp(1), 5, [100, 5]),
        ("UDP, 1 in flight per node", udp(1), 1, [60, 3]),
        ("UDP, 32 in flight per node", udp(32), 5, [20, 2]),
        ("TCP, 1 in flight per node", Traffic::Tcp, 5, [100, 5]),
    ] {
        for (nodes, seconds) in [5, 100].into_iter().zip(seconds) {
            let case = Case { traffic, nodes, latency_ms, seconds };
            let [ours, theirs] = measure(case, 3).map(|(messages, cpu)| messages / cpu);
            let ratio = ours / theirs;
            println!(
                "| {name} | {latency_ms} ms | {nodes} | {ours:.0} | {theirs:.0} | {ratio:.1} |"
            );
        }
    }
    let idle = Case { traffic: Traffic::Idle, nodes: 5, latency_ms: 5, seconds: 3600 };
    let [ours, theirs] = measure(idle, 1).map(|(_, cpu)| cpu);
    println!(
        "\nCPU time of an idle hour with 5 nodes: rehearsal {ours:.4} s, turmoil {theirs:.1} s"
    );
}
