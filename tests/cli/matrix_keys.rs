//! One matrix axis can set several keys.

use crate::cli::support::TestDir;

const KEYS: &str = "raft.heartbeat,multi-paxos.heartbeat";
const BOTH: &str = "duration = '600ms'\n[matrix]\nprotocol = ['raft', 'multi-paxos']\n";

fn dir() -> TestDir {
    let dir = TestDir::new();
    dir.write("plain.toml", BOTH);
    dir.write("axis.toml", format!("{BOTH}'{}' = ['20ms', '40ms']", KEYS.replace(',', ", ")));
    dir
}

#[test]
fn each_key_takes_the_value() {
    let dir = dir();
    let digest =
        |line: &str| dir.run_line(&format!("run {line} --json")).exits(0).json()["digest"].clone();
    for (point, key) in (1..).zip(KEYS.split(',')) {
        let set = digest(&format!("plain.toml --point {point} --set {key}=40ms"));
        assert_eq!(set, digest(&format!("axis.toml --point {}", 2 * point)));
        assert_ne!(set, digest(&format!("axis.toml --point {point} --matrix {KEYS}=30ms")));
    }
}

#[test]
fn conflicts_name_the_axis() {
    let dir = dir();
    for (flags, error) in [
        ("--set multi-paxos.heartbeat=9ms", &*format!("--matrix {KEYS}=")),
        ("--matrix multi-paxos.heartbeat=9ms", &format!("`{KEYS}` overlap")),
        ("--matrix raft.max_batch,seed=1", "seed"),
        ("--matrix raft.max_batch,=1", "invalid key"),
        ("--matrix raft.max_batch,multi-paxos.max_bach=1", "did you mean `max_batch`"),
    ] {
        let err = dir.run_line(&format!("run axis.toml {flags}")).exits(2).err;
        assert!(err.contains(error), "{flags}: {err}");
    }
}

#[test]
fn a_secret_in_any_key_is_redacted() {
    let secret = "kafka.broker.sasl.jaas.config";
    for keys in [format!("{secret},duration"), format!("fault[0],{secret}")] {
        let err = dir().run_line(&format!("run plain.toml --matrix {keys}=hunter2")).exits(2).err;
        assert!(!err.contains("hunter2"), "{err}");
    }
}

#[test]
fn an_axis_for_one_of_two_protocols_gets_a_hint() {
    let warnings = |line: &str| dir().run_line(&format!("run {line} --seeds 0..1")).exits(0).err;
    assert!(warnings("plain.toml --matrix raft.heartbeat=20ms,40ms").contains(KEYS));
    assert!(!warnings("axis.toml").contains("does not apply"));
}

#[test]
fn a_deadline_for_one_of_two_protocols_gets_a_hint() {
    let one = "run plain.toml --seeds 0..1 --set raft.deadline=1s";
    assert!(dir().run_line(one).exits(0).err.contains("also set `multi-paxos.deadline`"));
    assert_eq!(dir().run_line(&format!("{one} --set multi-paxos.deadline=2s")).exits(0).err, "");
}
