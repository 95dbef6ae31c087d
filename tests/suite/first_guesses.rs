//! Checks that the errors of a plausible first scenario lead to a valid one in a single step.

use rehearsal::protocols::catalog::CATALOG;
use rehearsal_scenarios::{Report, Request, Variants, load_all_text};

fn load(text: &str) -> Result<Variants, Report> {
    load_all_text(text.as_bytes(), &Request::of("guess"), CATALOG)
}

#[test]
#[ignore = "full tier"]
fn one_round_of_hints_corrects_each_guess() {
    let mut problems = Vec::new();
    for case in include_str!("first_guesses.txt").split("\n== ").skip(1) {
        let (name, diff) = case.split_once('\n').unwrap();
        let without = |sign| {
            let lines = diff.lines().filter(|line| !line.starts_with::<char>(sign));
            Vec::from_iter(lines.map(|line| line.trim_start_matches(['-', '+']))).join("\n")
        };
        let errors = load(&without('+')).unwrap_err();
        let hints = Vec::from_iter(errors.findings().iter().flat_map(|error| error.help_lines()));
        for line in diff.lines().filter_map(|line| line.strip_prefix('+')) {
            let wanted = line.split_once(" # ").map_or(line, |(_, part)| part);
            if !hints.iter().any(|hint| hint.contains(wanted)) {
                problems.push(format!("{name}: no hint has {wanted}"));
            }
        }
        problems.extend(load(&without('-')).err().map(|errors| format!("{name}: {errors}")));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn an_unrelated_key_gets_no_suggestion() {
    let errors = load("protocol = 'raft'\nduration = '1s'\nraft.max_colour = 3").unwrap_err();
    assert!(!errors.to_string().contains("did you mean"), "{errors}");
}

#[test]
fn the_errors_behind_a_misnamed_table_do_not_quote_product_settings() {
    let text = "protocol = 'kafka'\nduration = '1s'\n[config.broker]\n\n\n'vendor.pin' = 'hunter2'";
    let errors = load(text).unwrap_err().to_string();
    assert!(errors.contains("`[kafka]`") && !errors.contains("hunter2"), "{errors}");
}
