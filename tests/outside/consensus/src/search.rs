//! The program that `published/run.py` builds for each release of a library.

use std::time::Duration;

use rehearsal::essentials::*;

/// Runs one of two commands, and prints the result as JSON:
///
/// - `search SEED SECONDS [ACCEPTED ..]` runs the property test, with its default budget for 0 seconds.
/// - `replay FILE` runs a scenario once.
///
/// # Panics
/// If the arguments are invalid.
pub fn main(entry: CatalogEntry, adjust: fn(Scenarios) -> Scenarios) {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |text: &String| text.parse::<u64>().expect("a number");
    let result = match &arguments[..] {
        [command, seed, seconds, accepted @ ..] if command == "search" => {
            let test = adjust(Scenarios::new(entry)).regressions(None).seed(number(seed));
            let test = accepted.iter().fold(test, |test, name| test.accept(name));
            let budget = Some(number(seconds)).filter(|seconds| *seconds > 0);
            match budget
                .map(Duration::from_secs)
                .into_iter()
                .fold(test, Scenarios::time_budget)
                .run()
            {
                Ok(coverage) => serde_json::json!({ "text": coverage.to_string() }),
                Err(failure) => serde_json::json!({
                    "text": failure.to_string(),
                    "property": failure.property,
                    "scenario": failure.scenario,
                }),
            }
        }
        [command, file] if command == "replay" => {
            let request = rehearsal::scenarios::Request::of(file);
            let plan =
                rehearsal::scenarios::load(&request, &[entry]).expect("a valid scenario").plan;
            let record = (entry.run)(&plan, plan.seed, &rehearsal::prelude::RunOptions::QUIET);
            serde_json::json!({ "violations": record.head.violations })
        }
        _ => panic!("usage: search SEED SECONDS [ACCEPTED ..] | replay FILE"),
    };
    println!("{result}");
}
