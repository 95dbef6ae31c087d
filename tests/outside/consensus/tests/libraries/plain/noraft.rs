//! noraft 0.7.1 multiplies its messages under load, and can lose its leader for good.

use noraft_newest::{Action, Message, Node, NodeId};

struct Cluster {
    nodes: [Node; 2],
    in_flight: Vec<(usize, Message)>,
}

impl Cluster {
    /// Two nodes, of which the first is the leader.
    fn new() -> Cluster {
        let ids = [0, 1].map(NodeId::new);
        let mut cluster = Cluster { nodes: ids.map(Node::start), in_flight: Vec::new() };
        cluster.nodes[0].create_cluster(&ids);
        cluster.settle();
        assert!(cluster.nodes[0].role().is_leader());
        cluster
    }

    /// Delivers each message in flight `copies` times, in order, and collects the new ones.
    fn round(&mut self, copies: usize) {
        self.collect(0);
        self.collect(1);
        for (to, message) in std::mem::take(&mut self.in_flight) {
            for _ in 0..copies {
                self.nodes[to].handle_message(&message).unwrap();
                self.collect(to);
            }
        }
    }

    /// Sends a node's messages. Its writes need no action, because it keeps them in memory too.
    fn collect(&mut self, from: usize) {
        for action in self.nodes[from].actions_mut() {
            if let Action::BroadcastMessage(message) | Action::SendMessage(_, message) = action {
                self.in_flight.push((1 - from, message));
            }
        }
    }

    fn settle(&mut self) {
        self.round(1);
        while !self.in_flight.is_empty() {
            self.round(1);
        }
    }
}

/// The number of messages in flight after some one-way delays, with a proposal every `interval`.
fn in_flight(rounds: usize, interval: usize, copies: usize) -> usize {
    let mut cluster = Cluster::new();
    for round in 0..rounds {
        if round % interval == 0 {
            cluster.nodes[0].propose_command();
        }
        cluster.round(copies);
    }
    cluster.in_flight.len()
}

/// Each proposal starts an exchange of appends and replies, which lasts while the follower lags.
#[test]
fn every_reply_of_a_lagging_follower_causes_another_append() {
    assert_eq!([10, 100].map(|rounds| in_flight(rounds, 3, 1)), [1, 1], "a light load");
    assert_eq!([10, 100].map(|rounds| in_flight(rounds, 1, 1)), [10, 100], "no fault");
    assert_eq!([5, 10].map(|rounds| in_flight(rounds, 1, 2)), [62, 2046], "duplication");
}

/// The leader removes itself, and restarts. Returns whether there is a leader after many timeouts.
fn elects_after_removal(is_last_append_lost: bool) -> bool {
    let mut cluster = Cluster::new();
    let [old, _] = &mut cluster.nodes;
    old.propose_config(old.config().to_joint_consensus(&[], &[old.id()]));
    cluster.round(1);
    cluster.round(1);
    assert!(!cluster.nodes[0].config().is_joint_consensus(), "the final one is in flight");
    cluster.round(usize::from(!is_last_append_lost));

    let [old, _] = &mut cluster.nodes;
    *old = Node::restart(old.id(), old.current_term(), old.voted_for(), old.log().clone());
    (0..100).any(|timeout| {
        cluster.nodes[timeout % 2].handle_election_timeout();
        cluster.settle();
        cluster.nodes.iter().any(|node| node.role().is_leader())
    })
}

/// The removed server does not campaign, and refuses its vote because its log is longer. Section
/// 4.2.2 of Ongaro's dissertation describes this case.
#[test]
fn a_leader_that_removes_itself_can_block_all_elections() {
    assert!(!elects_after_removal(true));
    assert!(elects_after_removal(false));
}
