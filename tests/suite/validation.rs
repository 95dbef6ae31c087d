//! The numbers are those of theory and papers: the cheap checks of `rehearsal validate`.

use std::process::Command;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::scenarios::library;
use rehearsal::scenarios::validation::check;
use rehearsal::trials;

#[test]
#[ignore = "full tier"]
fn the_cheap_checks_hold() {
    let output = Command::new(env!("CARGO_BIN_EXE_rehearsal"))
        .arg("validate")
        .output()
        .expect("the command starts");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}\n{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn every_check_can_be_read_and_is_called_by_its_number() {
    for bundled in library::CHECKS {
        let check = check(bundled.name, CATALOG, trials::ALL);
        let check = check.unwrap_or_else(|report| panic!("{report}"));
        let number = check.id.to_lowercase();
        assert!(check.name.starts_with(&format!("{number}-")), "{} is {}", bundled.name, check.id);
    }
}
