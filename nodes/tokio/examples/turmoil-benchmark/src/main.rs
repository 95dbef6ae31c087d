//! Runs one case under turmoil, and prints its messages and CPU seconds.
//!
//! This is a separate executable because rehearsal replaces `clock_gettime`, which would slow
//! turmoil down.

use std::time::Duration;

use turmoil_benchmark::{CASES, Case, measure};

mod program {
    use turmoil::net;
    include!("program.rs");
}

fn simulate(Case { traffic, nodes, latency_ms, seconds }: Case) {
    let (latency, duration) = (Duration::from_millis(latency_ms), Duration::from_secs(seconds));
    let mut builder = turmoil::Builder::new();
    builder.rng_seed(1).simulation_duration(duration).udp_capacity(256);
    let mut sim = builder.min_message_latency(latency).max_message_latency(latency).build();
    let addresses: Vec<_> = (0..nodes).map(|me| sim.lookup(format!("n{me}"))).collect();
    for (me, address) in addresses.clone().into_iter().enumerate() {
        let addresses = addresses.clone();
        sim.host(address, move || {
            let node = program::node(traffic, me, addresses.clone());
            async move { Ok(node.await?) }
        });
    }
    while sim.elapsed() < duration {
        sim.step().expect("no host fails");
    }
}

fn main() {
    let case = std::env::args().nth(1).and_then(|index| CASES.get(index.parse::<usize>().ok()?));
    let case = case.expect("run the benchmark with `cargo bench -p turmoil-benchmark`");
    let (messages, cpu) = measure(|| simulate(*case));
    print!("{messages} {cpu}");
}
