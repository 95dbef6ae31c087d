//! Fuzzes overrides and data files. Every input must either load or give an error with a source
//! location.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rehearsal_scenarios::{Loaded, Report};

use crate::distribution_files;
use crate::input_files::{ABSOLUTE, RELATIVE, arrivals};
use crate::quantities::{SPELLINGS, set};

const INSERTIONS: &str = "||0|9|18446744073709551615|e|e-9|e18|.|..|,|;|_|-|+|/|%|:|=|[|]|{|}|\"|'| |\t|\n|\
                          \r|#|\0|µ|\u{feff}|\u{a0}|😀|k|s|w|T|Z|0x";

fn mutate(samples: Vec<String>, cases: u32, load: fn(&str) -> Result<Loaded, Report>) {
    let edit = (any::<Index>(), 0..3_usize, select(Vec::from_iter(INSERTIONS.split('|'))));
    let inputs =
        (select(samples), prop::collection::vec(edit, 1..4)).prop_map(|(sample, edits)| {
            let mut text: Vec<char> = sample.chars().collect();
            for (at, removed, inserted) in edits {
                let at = at.index(text.len() + 1);
                text.splice(at..text.len().min(at + removed), inserted.chars());
            }
            String::from_iter(text)
        });
    let rng_seed = RngSeed::Fixed(1);
    let config = Config { cases, rng_seed, failure_persistence: None, ..Config::default() };
    let result = TestRunner::new(config).run(&inputs, |input| {
        let report = load(&input).map_or_else(|report| report, |loaded| loaded.remarks);
        prop_assert!(report.findings().iter().all(|finding| report.location(finding).is_some()));
        prop_assert_eq!(report.render(false).is_empty(), report.is_empty());
        Ok(())
    });
    result.unwrap();
}

#[test]
#[ignore = "full tier"]
fn mutated_overrides_do_not_panic() {
    let settings = SPELLINGS
        .iter()
        .flat_map(|(key, values)| values.iter().map(move |value| format!("{key}={value}")));
    mutate(settings.collect(), 30_000, set);
}

#[test]
#[ignore = "full tier"]
fn mutated_arrivals_do_not_panic() {
    let files = RELATIVE.iter().chain(ABSOLUTE).map(ToString::to_string);
    mutate(files.collect(), 20_000, |csv| arrivals(csv));
}

#[test]
#[ignore = "full tier"]
fn mutated_distribution_files_do_not_panic() {
    let files = distribution_files::CSV.iter().chain(&distribution_files::HISTOGRAMS);
    let load = |file: &str| distribution_files::with_file(file, "");
    mutate(files.map(ToString::to_string).collect(), 1_500, load);
}
