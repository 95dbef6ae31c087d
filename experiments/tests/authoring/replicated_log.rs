//! Tests the replicated-log kit with a minimal library. `tests/outside/consensus` has real ones.

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::replicated_log::{
    Command, Feature, Io, Library, ReplicatedLog, Setting, Snapshot, Status,
};

/// The first server is the leader for good. It commits an entry by writing it, and sends all entries
/// that a follower lacks at each tick.
struct Primary<const FLAW: u8> {
    me: NodeId,
    log: Vec<Command>,
    is_eager: bool,
}

const SOUND: u8 = 0;
const UNSYNCED: u8 = 1;
const TWO_LEADERS: u8 = 2;
const LOCAL_READS: u8 = 3;
const NEVER_APPLIES: u8 = 4;
const UNSEEDED: u8 = 5;

#[derive(Clone, Debug)]
enum Message {
    Fetch(usize),
    Entries(usize, Vec<Command>),
}

impl<const FLAW: u8> Library for Primary<FLAW> {
    const NAME: &'static str = "primary";
    const MESSAGE_KINDS: &'static [&'static str] = &["Fetch", "Entries"];
    const FEATURES: &'static [Feature] = &[Feature::Reads, Feature::Snapshots];
    const SETTINGS: &'static [Setting] = &[Setting::flag("eager")];
    type Message = Message;
    type Record = Command;

    fn kind(message: &Message) -> &'static str {
        if matches!(message, Message::Fetch(_)) { "Fetch" } else { "Entries" }
    }

    fn start(log: Vec<Command>, io: &mut Io<Self>) -> Self {
        Primary { me: io.me(), log, is_eager: io.flag("eager") }
    }

    fn tick(&mut self, io: &mut Io<Self>) {
        thread_local!(static TICKS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });
        if FLAW == UNSEEDED {
            self.is_eager = TICKS.replace(TICKS.get() + 1).count_ones().is_multiple_of(2);
        }
        if self.me != NodeId(0) && (self.is_eager || io.random_timeout(0..2) == 0) {
            io.send(NodeId(0), Message::Fetch(self.log.len()));
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, io: &mut Io<Self>) {
        match message {
            Message::Fetch(at) if at < self.log.len() => {
                io.send(from, Message::Entries(at, self.log[at..].to_vec()));
            }
            Message::Entries(at, entries) if at == self.log.len() => self.log.extend(entries),
            _ => {}
        }
    }

    fn propose(&mut self, command: Command, io: &mut Io<Self>) {
        if FLAW == UNSYNCED {
            io.write_unsynced(command);
        } else {
            io.write(command);
        }
        self.log.push(command);
    }

    fn flush(&mut self, io: &mut Io<Self>) {
        for (index, command) in (1..).zip(&self.log).skip(io.applied_index().try_into().unwrap()) {
            if FLAW != NEVER_APPLIES {
                io.apply(index, 1, Some(*command));
            }
        }
    }

    fn status(&self) -> Status {
        match self.me.0 {
            0 => Status::Leader(1),
            1 if FLAW == TWO_LEADERS => Status::Leader(1),
            _ => Status::Follower(1, Some(NodeId(0))),
        }
    }

    fn read(&mut self, command: Command, io: &mut Io<Self>) -> bool {
        let is_served = self.me == NodeId(0) || FLAW == LOCAL_READS;
        if is_served {
            io.read_ready(command, self.log.len() as u64);
        }
        is_served
    }

    fn compact(&mut self, snapshot: Snapshot, io: &mut Io<Self>) {
        io.restore(Snapshot::from_bytes(&snapshot.to_bytes()).unwrap());
    }
}

fn test<const FLAW: u8>() -> Scenarios {
    Scenarios::new(Entry::shared::<ReplicatedLog<Primary<FLAW>>>()).regressions(None).cases(3)
}

#[test]
fn a_pass_names_what_the_adapter_does_not_offer() {
    let coverage = test::<SOUND>().tables("[primary]\nsnapshot_every = 5").run().unwrap();
    assert_eq!(coverage.missed_invariants, ["leader_completeness", "monotonic_commit"]);
    let missed = ["older_term_overwrites", "voter_changes", "leadership_transfers"];
    assert_eq!(coverage.missed_probes, missed, "{coverage}");
}

#[test]
fn wrong_libraries_fail() {
    let property = |test: Scenarios| test.run().unwrap_err().property.unwrap();
    assert_eq!(property(test::<UNSYNCED>()), "state_machine_safety");
    assert_eq!(property(test::<TWO_LEADERS>()), "election_safety");
    assert_eq!(property(test::<LOCAL_READS>()), "linearizable");
}

#[test]
#[ignore = "full tier"]
fn a_stall_shows_the_state_of_each_server() {
    let text = test::<NEVER_APPLIES>().run().unwrap_err().to_string();
    assert!(
        text.contains("at the end:\n    n1 leader, applied 0, term 1\n    n2 follower"),
        "{text}"
    );
}

#[test]
fn a_pass_names_nondeterminism() {
    let report = |test: Scenarios| test.run().unwrap().to_string();
    assert!(report(test::<UNSEEDED>()).contains("not deterministic"));
    assert!(!report(test::<SOUND>()).contains("not deterministic"));
}

#[test]
fn settings_are_varied_unless_the_test_fixes_them() {
    use proptest::strategy::{Strategy as _, ValueTree as _};

    let texts = |test: Scenarios| -> String {
        let (cases, runner) =
            (test.strategy(), &mut proptest::test_runner::TestRunner::deterministic());
        (0..16).map(|_| cases.new_tree(runner).unwrap().current().toml).collect()
    };
    let varied = texts(test::<SOUND>());
    assert!(varied.contains("\"eager\" = true") && !varied.contains("transfer_every"));
    let fixed = texts(test::<SOUND>().tables("[primary]\neager = false"));
    assert!(!fixed.contains("\"eager\"") && fixed.contains("\"snapshot_every\""));
}

#[test]
fn invalid_settings_are_errors() {
    for (line, expected) in [
        ("eagre = true", "eager"),
        ("eager = 2", "expected `true` or `false`"),
        ("tick = '0s'", "`tick` must be positive"),
        ("transfer_every = 5", "list `Transfers` in its `FEATURES`"),
    ] {
        let failure = test::<SOUND>().tables(&format!("[primary]\n{line}")).run().unwrap_err();
        assert!(failure.to_string().contains(expected), "{line}: {failure}");
    }
}
