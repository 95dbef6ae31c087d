//! Compares the CPU time of a batched Kafka record, with three replicas and all checks but the
//! history check, to that of a word in the dataflow word count: `cargo bench --bench kafka`.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::{Request, load_all};
use rehearsal::sim::plan::Watch;
use rehearsal_test_support::bench::{say, thread_time};

/// Nanoseconds per unit of `metric`, in the fastest of five runs.
fn cost(scenario: &str, settings: [&str; 2], metric: &str) -> f64 {
    let set = settings.map(str::to_owned);
    let request = Request { set: &set, ..Request::of(scenario) };
    let variants = load_all(&request, CATALOG).unwrap_or_else(|report| panic!("{report}"));
    let loaded = &variants.points[0];
    let run = |seed| {
        let start = thread_time();
        let record = (loaded.entry.run)(&loaded.plan, seed, &Watch::QUIET);
        (thread_time() - start).as_secs_f64() * 1e9 / record.head.metrics[metric] as f64
    };
    (0..5).map(run).fold(f64::INFINITY, f64::min)
}

fn main() {
    let kafka =
        cost("kafka/throughput", ["duration=11s", "workload.stop=10s"], "records_delivered");
    let lines = "dataflow.operators.lines.source.records=250000";
    let dataflow = cost("streams/throughput", ["duration=11s", lines], "results");
    say(&format!("kafka     {kafka:6.0} ns per record"));
    say(&format!("dataflow  {dataflow:6.0} ns per word"));
    say(&format!("ratio     {:6.2}", kafka / dataflow));
}
