//! The bundled validation checks and the formula parser.

use std::process::Command;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library;
use rehearsal::scenarios::validation::{Formula, Rule, find, load};
use rehearsal::sim::random::{Purpose, Seed, Stream};
use rehearsal::trials;

fn validate(args: &[&str]) {
    let output = Command::new(env!("CARGO_BIN_EXE_rehearsal"))
        .arg("validate")
        .args(args)
        .output()
        .expect("the command starts");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}\n{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "full tier"]
fn the_quick_checks_hold() {
    validate(&[]);
}

#[test]
#[ignore = "full tier"]
fn every_check_rejects_its_wrong_setting() {
    validate(&["--all", "--wrong"]);
}

#[test]
#[ignore = "full tier"]
fn every_check_declares_a_wrong_setting_and_justifies_wide_bands() {
    for bundled in library::CHECKS {
        let name = bundled.name;
        let file =
            load(name, &[], CATALOG, trials::ALL).unwrap_or_else(|report| panic!("{report}"));
        assert!(name.contains(&format!("/{}-", file.check.id.to_lowercase())), "{name}");
        assert!(find(&file.check.id).contains(&name.to_owned()), "{name}");
        assert!(file.wrong.is_some(), "{name} needs a [wrong] table");
        for expect in file.check.points.iter().flat_map(|point| &point.expects) {
            if let Rule::Near { value, band, .. } = expect.rule
                && value != 0.0
            {
                let relative = band / value.abs();
                assert!(relative < 0.5, "{name}: the band of {} is too wide", expect.name);
                assert!(
                    relative < 0.031 || file.band_reason.is_some(),
                    "{name} needs a band_reason"
                );
            }
        }
    }
}

fn evaluate(text: &str) -> Option<f64> {
    Formula::parse(text).unwrap().value(&|_| None)
}

#[test]
fn an_identifier_can_be_qualified_by_its_topic() {
    assert_eq!(find("L6").len(), 2);
    assert_eq!(find("hashing/L6"), ["validation/hashing/l6-two-choices.expect"]);
    assert_eq!(find("K1"), find("kernel/k1"));
    assert_eq!(find("raft/L6"), [""; 0]);
}

#[test]
fn long_and_deep_formulas_are_refused() {
    for part in ["(", "-", "abs(", "2^", "1+", "1*", "1<", "max(1,"] {
        let error = Formula::parse(&(part.repeat(200_000) + "1")).unwrap_err();
        assert!(error.contains("limit"), "{part}: {error}");
    }
    assert_eq!(evaluate(&("1+".repeat(1999) + "1")), Some(2000.0));
}

#[test]
fn formula_edge_cases_are_right_or_undefined() {
    for text in [
        "binomial_tail(1e9, 0, 0.5)",
        "widest_arc(2, 1e9)",
        "harmonic(1e9)",
        "erlang_c(1/0, 1)",
        "choose(1e18, 1e17)",
        "chacha8(1e18)",
        "0/0 < 1",
        "0/0 == 0/0",
    ] {
        assert_eq!(evaluate(text), None, "{text}");
    }
    assert_eq!(evaluate("-0 == 0"), Some(1.0));
    assert_eq!(evaluate("1e+3"), Some(1000.0));
}

#[test]
fn random_formulas_fail_cleanly_or_keep_their_value_in_parentheses() {
    let tokens = "0|1|2.5|1e|e-|e+|1e999|99999999999999999999|.|_|ms|h|µs|é|٣|\u{a0}| |x|(|)|)|,|+|-|*|/|^|<|==|=|ln(|max(|choose(";
    let tokens: Vec<&str> = tokens.split('|').collect();
    let mut rng = Stream::new(Seed(1), Purpose::Pick, 0);
    let mut parsed = 0;
    for _ in 0..30_000 {
        let text: String = (0..=rng.index(8)).map(|_| tokens[rng.index(tokens.len())]).collect();
        let Ok(formula) = Formula::parse(&text) else { continue };
        let wrapped = Formula::parse(&format!("({text})")).unwrap();
        let [a, b] = [formula, wrapped]
            .map(|formula| (formula.time_dimension(), formula.value(&|_| Some(2.0))));
        assert_eq!(a, b, "{text}");
        parsed += 1;
    }
    assert!(parsed > 300, "{parsed}");
}
