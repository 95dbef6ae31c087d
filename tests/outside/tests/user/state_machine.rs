//! Replicates a user's state machine with the bundled Raft.

use rehearsal::consensus::{Machine, digest, raft::Raft};
use rehearsal::essentials::*;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Cell(Option<u64>);

impl Machine for Cell {
    type Service = RegisterService;
    const RAFT: &str = "cell";
    const MULTI_PAXOS: &str = "paxos-cell";

    fn apply(&mut self, operation: &ReadWrite) -> RegisterReply {
        let ReadWrite::Write(value) = operation else { return RegisterReply::Value(self.0) };
        self.0 = Some(*value);
        RegisterReply::Done
    }

    fn digest(operation: &ReadWrite) -> u64 {
        match operation {
            ReadWrite::Read => digest::of(&[0]),
            ReadWrite::Write(value) => digest::of(&[1, *value]),
        }
    }
}

#[test]
fn the_cell_is_linearizable() {
    Scenarios::of::<Raft<Cell>>().tables("[cell]\npre_vote = true").cases(2).check();
}
