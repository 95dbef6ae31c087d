//! raft-rs 0.7.0 serves a stale read if the network duplicates one message and delays another.

use raft::eraftpb::{Message, MessageType};
use raft::storage::MemStorage;
use raft::{Config, RawNode};

struct Cluster(Vec<RawNode<MemStorage>>);

impl Cluster {
    fn new() -> Cluster {
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = |id| {
            let store = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
            RawNode::new(&Config::new(id), store, &logger).unwrap()
        };
        Cluster((1..=3).map(node).collect())
    }

    fn node(&mut self, id: u64) -> &mut RawNode<MemStorage> {
        &mut self.0[usize::try_from(id).unwrap() - 1]
    }

    /// Persists a node's `Ready`, and returns its messages.
    fn flush(&mut self, id: u64) -> Vec<Message> {
        let node = self.node(id);
        let mut ready = node.ready();
        node.store().wl().append(ready.entries()).unwrap();
        ready.hs().into_iter().for_each(|state| node.store().wl().set_hardstate(state.clone()));
        let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        messages.extend(node.advance(ready).take_messages());
        messages
    }

    /// Delivers the messages that `is_delivered` accepts until there are none. Returns all messages.
    fn run(&mut self, is_delivered: impl Fn(&Message) -> bool) -> Vec<Message> {
        let mut all = Vec::new();
        loop {
            let sent: Vec<_> = (1..=3).flat_map(|id| self.flush(id)).collect();
            if sent.is_empty() {
                return all;
            }
            for message in sent.iter().filter(|message| is_delivered(message)) {
                self.node(message.to).step(message.clone()).unwrap();
            }
            all.extend(sent);
        }
    }
}

/// Returns the index at which the deposed leader may serve a read, and the index of a write that was
/// committed before that read began.
fn read_at_deposed_leader(is_duplicated: bool) -> (Option<u64>, u64) {
    let mut cluster = Cluster::new();
    cluster.node(1).campaign().unwrap();
    cluster.run(|_| true);

    // Node 2 forwards a read. Node 3 confirms it, and the confirmation of node 2 is delayed.
    cluster.node(2).read_index(b"first".to_vec());
    let is_late = |it: &Message| it.msg_type == MessageType::MsgHeartbeatResponse && it.from == 2;
    let sent = cluster.run(|message| !is_late(message));
    let late = sent.iter().find(|message| is_late(message)).unwrap();
    let forwarded = sent.iter().find(|it| it.msg_type == MessageType::MsgReadIndex).unwrap();

    // Node 1 is cut off. Node 3 is elected and commits a write.
    let avoids_1 = |message: &Message| message.from != 1 && message.to != 1;
    cluster.node(3).campaign().unwrap();
    cluster.run(avoids_1);
    cluster.node(3).propose(vec![], b"write".to_vec()).unwrap();
    cluster.run(avoids_1);
    let write = cluster.node(3).raft.raft_log.committed;

    cluster.node(1).read_index(b"second".to_vec());
    if is_duplicated {
        cluster.node(1).step(forwarded.clone()).unwrap();
    }
    cluster.node(1).step(late.clone()).unwrap();
    let ready = cluster.node(1).ready();
    let read = ready.read_states().iter().find(|state| state.request_ctx == b"second");
    (read.map(|state| state.index), write)
}

#[test]
fn an_old_heartbeat_response_confirms_a_new_read() {
    assert_eq!(read_at_deposed_leader(true), (Some(1), 3));
    assert_eq!(read_at_deposed_leader(false), (None, 3));
}
