//! `--export`, the sweep page and sweeps of a matrix.

use std::io::Write as _;

use crate::cli::support::{TestDir, after_label};

const MATRIX: &str = "ping.toml --matrix workload.rate=50/s..150/s:50/s --seeds 0..3";

fn contents(dir: &TestDir, folder: &str) -> Vec<(String, String)> {
    let files =
        dir.tree(folder).into_iter().filter(|name| name.contains('.') && !name.contains('/'));
    files.map(|name| (dir.read(&format!("{folder}/{name}")), name)).collect()
}

#[test]
#[ignore = "full tier"]
fn stored_results_export_the_same_plots_as_the_command() {
    for (command, plot) in [
        ("run raft.toml", "latency"),
        (&format!("run {MATRIX}"), "mean-latency-by-offered-load"),
        (&format!("sweep {MATRIX}"), "mean-latency-by-offered-load"),
        ("sweep ping.toml --seeds 0..4", "throughput-across-seeds"),
        ("compare ping.toml --set-b network.latency=9ms --seeds 0..3", "change-from-a-to-b"),
    ] {
        let dir = TestDir::new();
        let out = dir.run_line(&format!("{command} --export a/b")).exits(0).out;
        let page = after_label("report ", &out).replace('\\', "/");
        let files = contents(&dir, "a/b");
        assert_eq!(files.len(), 2 * dir.read(&page).matches("<figure>").count(), "{command}");
        assert!(dir.read(&format!("a/b/{plot}.svg")).starts_with("<svg"));
        let folder = page.trim_end_matches("/report.html");
        dir.run(&["report", folder, "--export", "one"]).exits(0);
        dir.run_line("report results --export all").exits(0);
        assert!(files == contents(&dir, "one"), "{command}");
        assert!(files == contents(&dir, &folder.replace("results/", "all/")), "{command}");
        assert!(dir.read("results/index.html").contains(page.trim_start_matches("results/")));
        assert!(
            dir.run_line(&format!("{command} --export a/b --json")).exits(0).json().is_object()
        );
    }
}

#[test]
fn an_export_replaces_only_an_earlier_export() {
    let dir = TestDir::new();
    dir.run_line("run ping.toml --seed 1 --export out").exits(0);
    let first = contents(&dir, "out");
    dir.run_line("run ping.toml --seed 2 --export out").exits(0);
    assert!(first != contents(&dir, "out"));
    dir.write("out/latency.csv", dir.read("out/latency.csv") + "my note\n");
    dir.write("drawing/latency.svg", "<svg/>");
    dir.write("data/latency.csv", "at\n1\n");
    for folder in ["out", "drawing", "data"] {
        let before = contents(&dir, folder);
        assert!(
            dir.run(&["run", "ping.toml", "--export", folder]).exits(2).err.contains("latency.")
        );
        assert!(before == contents(&dir, folder));
    }
    for folder in ["ping.toml", "ping.toml/out", "-"] {
        let refused = dir.run(&["run", "ping.toml", "--export", folder]).exits(2);
        assert!(refused.out.is_empty() && refused.err.contains("cannot export to"));
    }
}

#[test]
fn missing_or_invalid_stored_plots_are_refused() {
    let dir = TestDir::new();
    dir.write("old/matrix.json", "{}");
    let error = || dir.run_line("report old --export out").exits(2).err;
    assert!(error().contains("plots.json.gz"));
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), Default::default());
    packed.write_all(br#"[{"name":"../outside","svg":"","csv":""}]"#).unwrap();
    dir.write("old/plots.json.gz", packed.finish().unwrap());
    assert!(error().contains("invalid name"));
    assert!(!dir.path("outside.csv").exists());
}

#[test]
#[ignore = "full tier"]
fn sweeping_and_running_a_matrix_agree() {
    let dir = TestDir::new();
    dir.run_line(&format!("run {MATRIX} --export run")).exits(0);
    let all = dir.run_line(&format!("sweep {MATRIX} --json")).exits(0).json();
    let resumed = dir.run_line(&format!("sweep {MATRIX} --resume --export sweep")).exits(0);
    assert_eq!(resumed.err.matches("3 of 3 seeds").count(), 3);
    for measure in ["p50", "mean", "p99"] {
        let csv = |folder| dir.read(&format!("{folder}/{measure}-latency-by-offered-load.csv"));
        assert_eq!(csv("run"), csv("sweep"));
    }
    let one = dir.run_line(&format!("sweep {MATRIX} --point 2 --json")).exits(0).json();
    assert_eq!(all["points"][1]["digest"], one["digest"]);
    assert_eq!(all["points"][1]["settings"]["workload.rate"], "100/s");
    let refused = dir.run_line(&format!("sweep {MATRIX} --against old.json")).exits(2);
    assert!(refused.err.contains("--point"));
}

#[test]
#[ignore = "full tier"]
fn a_failing_point_fails_the_sweep_and_can_be_reproduced() {
    let dir = TestDir::new();
    dir.write(
        "lossy.toml",
        "extends = \"ping.toml\"\n[[expect]]\nmetric.messages_lost = { max = 0 }\n",
    );
    let sweep = "sweep lossy.toml --matrix network.loss=0..0.4:0.2 --seeds 0..2 --no-shrink";
    let out = dir.run_line(&format!("{sweep} --junit all.xml")).exits(1).out;
    let command = after_label("reproduce:", &out);
    assert!(
        command.ends_with("--point 2") && dir.read(after_label("report ", &out)).contains(command)
    );
    dir.run_line(command.split_once(' ').unwrap().1).exits(1);
    let junit = dir.read("all.xml");
    assert!(
        junit.matches("<testsuite ").count() == 3 && junit.contains(r#"tests="6" failures="4""#)
    );
    let stopped = dir.run_line(&format!("{sweep} --fail-fast --json")).exits(1).json();
    assert_eq!(stopped["points"].as_array().unwrap().len(), 2);
    let out = dir.run_line(&format!("{sweep} --point 2")).exits(1).out;
    let page = dir.read(after_label("report ", &out));
    assert!(page.contains(command) && page.contains("Failed seeds: </strong>0, 1"));
    assert!(page.contains("<h2>Evidence</h2>"));
}

#[test]
#[ignore = "full tier"]
fn pages_show_the_key_figures_of_the_protocol() {
    let dir = TestDir::new();
    for command in ["run raft.toml", "sweep raft.toml --seeds 0"] {
        let page = dir.read(after_label("report ", &dir.run_line(command).exits(0).out));
        assert!(
            page.to_lowercase().contains(r#"<dt>elections won</dt><dd><span class="value">1<"#)
        );
    }
}

#[test]
fn a_plot_with_a_new_label_keeps_its_released_file_too() {
    let dir = TestDir::new();
    dir.write("s.toml", "protocol = 'ping'\nduration = '2s'\nworkload.rate = '20/s'");
    dir.run_line("sweep s.toml --seeds 0..5 --set network.latency=1ms..9ms --export p").exits(0);
    let [new, old] = ["outage", "unavailability"]
        .map(|name| dir.read(&format!("p/longest-{name}-across-seeds.csv")));
    assert_eq!(new.replace("outage", "unavailability"), old);
}
