//! `rehearsal new services --from TRACES`, and the import of load balancers.

mod balancers;
mod formats;
mod limits;
mod model;
mod traces;

use crate::cli::support::{TestDir, after_label, repository};

/// An imported scenario, in the folder that holds it as `services.toml`.
struct Imported {
    dir: TestDir,
    scenario: String,
    messages: String,
}

#[track_caller]
fn import(input: impl AsRef<[u8]>) -> Imported {
    let dir = TestDir::new();
    dir.write("traces.json", input);
    let messages = dir.run_line("new services --from traces.json").exits(0).err;
    Imported { scenario: dir.read("services.toml"), dir, messages }
}

impl Imported {
    /// Runs the scenario with another seed than the importer used, and returns the summary.
    #[track_caller]
    fn run(&self, options: &str) -> serde_json::Value {
        let run =
            self.dir.run_line(format!("run services.toml --seed 7 --json {options}").trim_end());
        let run = run.exits(0);
        assert!(!run.err.contains("warning"), "{}\n{}", run.err, self.scenario);
        run.json()
    }

    #[track_caller]
    fn report(&self, scenario: &str) -> String {
        let output = self.dir.run_line(&format!("run {scenario}")).exits(0).out;
        self.dir.read(after_label("report ", &output))
    }

    /// The simulated median, divided by `micros`.
    #[track_caller]
    fn median_ratio(&self, micros: u64, options: &str) -> f64 {
        self.run(options)["latency_ns"]["p50"].as_f64().unwrap() / 1000.0 / micros as f64
    }

    #[track_caller]
    fn assert_median(&self, micros: u64) {
        let ratio = self.median_ratio(micros, "");
        assert!((0.9..1.1).contains(&ratio), "{ratio}\n{}{}", self.messages, self.scenario);
    }

    #[track_caller]
    fn assert_has(&self, parts: &[&str]) {
        let scenario = self.scenario.replace(", timeout = \"60s\"", "");
        for part in parts {
            assert!(scenario.contains(part), "{part}\n{scenario}");
        }
    }
}

#[test]
#[ignore = "full tier"]
fn the_tutorials_real_traces_give_their_graph_and_a_plot_of_the_fit() {
    let shop = import(std::fs::read(repository().join("examples/traces/shop.jsonl.gz")).unwrap());
    shop.assert_has(&[
        "{ to = \"pricing\", parallel = true",
        "{ to = \"database\", probability = 0.",
    ]);
    assert!(shop.scenario.lines().count() < 80 && !shop.messages.contains("warning"));
    shop.assert_median(36_800);
    let slower = shop.median_ratio(36_800, "--set network.latency=1ms");
    assert!(slower > 1.1, "the check must notice network time that is counted twice: {slower}");

    let page = shop.report("services.toml --set duration=20s");
    assert!(page.contains(">observed<") && page.contains("the observed p50 is 36.8"));
    assert!(!shop.report("services/three-tier").contains("observed p50"));
}
