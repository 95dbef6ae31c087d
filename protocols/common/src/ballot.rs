//! Paxos ballots (proposal numbers): a round and the proposer's node ID (Lamport, *The Part-Time
//! Parliament*, ACM TOCS 1998, section 2.2).
//!
//! ```text
//!   1.n1 < 1.n2 < 1.n3 < 2.n1 < 2.n2 ...      a rejected proposer moves to a higher round
//! ```
//!
//! No two nodes share a ballot. If a node never reuses a round, even across restarts, each ballot
//! therefore carries at most one value.

use std::fmt;

use rehearsal_sim::protocol::NodeId;

/// A ballot, ordered by round and then by node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// The round, starting at 1. Round 0 is reserved for [`Ballot::ZERO`].
    pub round: u64,
    /// The proposer.
    pub node: NodeId,
}

impl Ballot {
    /// The lowest ballot, held by an acceptor that has not made a promise.
    pub const ZERO: Ballot = Ballot { round: 0, node: NodeId(0) };

    /// Encodes the ballot as one number, such as 2003 for the third node in round 2. The encoding
    /// preserves the order in clusters of up to 1,000 nodes.
    #[must_use]
    pub fn number(self) -> u64 {
        if self.round == 0 {
            0
        } else {
            self.round.saturating_mul(1_000) + u64::from(self.node.0) + 1
        }
    }

    /// The values to include in a digest.
    #[doc(hidden)]
    pub fn digest_fields(self) -> [u64; 2] {
        [self.round, u64::from(self.node.0)]
    }
}

/// Appears as `2.n3` in traces, which replace node IDs with names.
impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.round {
            0 => f.write_str("none"),
            round => write!(f, "{round}.{:?}", self.node),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ballots_order_by_round_and_numbers_preserve_the_order() {
        let of = |round, node| Ballot { round, node: NodeId(node) };
        let ballots = [Ballot::ZERO, of(1, 0), of(1, 998), of(2, 0), of(2, 2)];
        assert!(ballots.is_sorted());
        assert_eq!(ballots.map(Ballot::number), [0, 1_001, 1_999, 2_001, 2_003]);
        assert_eq!(format!("{:?} {:?}", of(2, 2), Ballot::ZERO), "2.NodeId(2) none");
    }
}
