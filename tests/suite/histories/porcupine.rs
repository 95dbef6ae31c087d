//! `check` gives the published verdicts on the `test_data` of
//! [Porcupine](https://github.com/anishathalye/porcupine), which is read from
//! `$REHEARSAL_PUBLIC_HISTORIES/porcupine`.

use crate::suite::support::{path_or_skip, program};

/// The etcd histories that are linearizable.
const LINEARIZABLE: [u32; 23] =
    [2, 5, 7, 18, 25, 31, 38, 45, 48, 49, 51, 53, 56, 67, 75, 76, 80, 87, 92, 98, 100, 101, 102];

#[test]
#[ignore = "full tier"]
fn verdicts_match_the_published_ones() {
    let Some(folder) = path_or_skip("REHEARSAL_PUBLIC_HISTORIES") else { return };
    let check = |name: String, is_linearizable: bool| {
        let file = folder.join("porcupine").join(&name);
        let output = program().arg("check").arg(file).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(i32::from(!is_linearizable)), "{name}\n{errors}");
    };
    // History 95 is empty.
    for number in (0..=102).filter(|number| *number != 95) {
        check(format!("jepsen/etcd_{number:03}.log"), LINEARIZABLE.contains(&number));
    }
    for clients in [1, 10, 50] {
        check(format!("kv/c{clients:02}-ok.txt"), true);
        check(format!("kv/c{clients:02}-bad.txt"), false);
    }
}
