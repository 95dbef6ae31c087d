//! Cases whose outcomes were measured on Kafka 3.9.1. Each file states the measurement, and expects it.

use std::fs;

use rehearsal::sim::record::RunVerdict;

use crate::suite::support::{root, run};

fn check_cases(folder: &str, count: usize) {
    let files = fs::read_dir(root().join("tests/cases/products/kafka").join(folder)).unwrap();
    let paths = Vec::from_iter(files.map(|file| file.unwrap().path()));
    assert_eq!(paths.len(), count);
    for path in paths {
        let loaded = super::load(&fs::read_to_string(&path).unwrap(), &[]).unwrap();
        let head = run(&loaded, 1).head;
        assert_eq!(head.verdict, RunVerdict::Pass, "{}: {}", path.display(), head.headline());
    }
}

#[test]
#[ignore = "full tier"]
fn connections_buffers_and_segments_behave_as_measured() {
    check_cases("differ", 11);
}

#[test]
#[ignore = "full tier"]
fn failovers_and_rebalances_behave_as_measured() {
    check_cases("agree", 26);
}
