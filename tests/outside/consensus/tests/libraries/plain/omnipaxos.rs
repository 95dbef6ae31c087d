//! OmniPaxos 0.2.4 fails a debug assertion if a message outlives the process that it was sent to. That
//! is outside its contract, in which a restart ends the session and its messages.

use std::collections::{BTreeMap, VecDeque};

use omnipaxos::messages::Message;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use rehearsal::replicated_log::Command;
use rehearsal_consensus::omni::{Proposal, Store};

struct Cluster {
    nodes: Vec<OmniPaxos<Proposal, Store>>,
    /// The storage of node 2.
    store: Store,
    links: BTreeMap<(u64, u64), VecDeque<Message<Proposal>>>,
}

/// Starts a node for which every tick resends messages.
fn start(pid: u64, store: Store) -> OmniPaxos<Proposal, Store> {
    let cluster =
        ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], ..ClusterConfig::default() };
    let server = ServerConfig {
        pid,
        election_tick_timeout: 1_000,
        resend_message_tick_timeout: 1,
        buffer_size: 16,
        ..ServerConfig::default()
    };
    cluster.build_for_server(server, store).unwrap()
}

impl Cluster {
    /// Node 1 is the leader.
    fn new() -> Cluster {
        let store = Store::default();
        let nodes =
            vec![start(1, Store::default()), start(2, store.clone()), start(3, Store::default())];
        let mut cluster = Cluster { nodes, store, links: BTreeMap::new() };
        cluster.nodes[0].try_become_leader();
        cluster.run(" ");
        cluster
    }

    fn deliver(&mut self, from: u64, to: u64) -> bool {
        let mut sent = Vec::new();
        self.nodes.iter_mut().for_each(|node| node.take_outgoing_messages(&mut sent));
        for message in sent {
            let link = (message.get_sender(), message.get_receiver());
            self.links.entry(link).or_default().push_back(message);
        }
        let message = self.links.entry((from, to)).or_default().pop_front();
        let node = &mut self.nodes[usize::try_from(to).unwrap() - 1];
        message.map(|message| node.handle_incoming(message)).is_some()
    }

    /// Performs a schedule. The links between nodes 1 and 3 have no delay.
    fn run(&mut self, schedule: &str) {
        for step in schedule.chars() {
            match step {
                '>' => drop(self.deliver(1, 2)),
                '<' => drop(self.deliver(2, 1)),
                't' => self.nodes[0].tick(),
                'p' => {
                    self.nodes[0].append(Proposal(Command::from_bytes(&[0; 64]).unwrap())).unwrap();
                }
                'r' => self.nodes[1] = start(2, self.store.clone()),
                'x' => self.links.clear(),
                _ => {}
            }
            while self.deliver(1, 3) || self.deliver(3, 1) {}
        }
    }
}

/// Node 2 promises twice before it has an entry. The answer to the first promise gives it a decided
/// entry. It restarts, and a `Prepare` for its old process makes it accept the answer to the second.
#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "log sync from 0 would overwrite decided entries up to 1")]
fn a_message_for_an_earlier_process_fails_the_assertion() {
    Cluster::new().run("<> r p >> t > < > < r <<< >>>");
}

#[test]
fn a_restart_that_ends_the_session_does_not() {
    let mut cluster = Cluster::new();
    cluster.run("<> r p >> t > < > < xr <<< >>> <<< >>> p <<< >>> <<< >>>");
    assert_eq!(cluster.nodes[1].get_decided_idx(), 2);
}
