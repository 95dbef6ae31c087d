//! The state that a server keeps across elections: its history, data tree and sockets.

use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;

use super::clients::Clients;
use crate::zookeeper::bugs::Bug;
use crate::zookeeper::channel::Channel;
use crate::zookeeper::message::{Diff, SessionId, Transaction, Vote, Zxid};
use crate::zookeeper::tree::Tree;
use crate::zookeeper::{Event, Fx, Record, Role};

#[derive(Debug)]
pub(super) struct Replica {
    /// The highest epoch that this server has accepted. It rejects leaders of lower epochs.
    pub(super) accepted_epoch: u32,
    /// The epoch of the last leader whose history the server adopted.
    pub(super) current_epoch: u32,
    history: Vec<Transaction>,
    applied: usize,
    pub(super) tree: Tree,
    pub(super) clients: Clients,
    pub(super) leader: Channel,
    /// The sockets to this server's followers, indexed by node ID.
    pub(super) followers: Vec<Channel>,
}

impl Replica {
    /// Rebuilds the history from the log. The tree starts empty, because only a leader can confirm
    /// which transactions are committed.
    pub(super) fn recover(records: &[Record], fx: &mut Fx<'_>) -> Replica {
        let mut replica = Replica {
            accepted_epoch: 0,
            current_epoch: 0,
            history: Vec::new(),
            applied: 0,
            tree: Tree::default(),
            clients: Clients::new(fx),
            leader: Channel::closed(fx.me()),
            followers: fx.all(Role::Server).map(Channel::closed).collect(),
        };
        for record in records {
            replica.replay(*record);
        }
        replica.accepted_epoch =
            mutant!(fx, Bug::EpochFromLastZxid, replica.accepted_epoch, replica.last().epoch);
        replica
    }

    pub(super) fn log(&mut self, record: Record, fx: &mut Fx<'_>) {
        self.replay(record);
        fx.append(record);
    }

    fn replay(&mut self, record: Record) {
        match record {
            Record::Transaction(txn) => self.history.push(txn),
            Record::Truncate(length) => self.history.truncate(length),
            Record::AcceptedEpoch(epoch) => self.accepted_epoch = epoch,
            Record::CurrentEpoch(epoch) => self.current_epoch = epoch,
            Record::Fence(_) => {}
        }
    }

    pub(super) fn last(&self) -> Zxid {
        self.history.last().map_or_else(Zxid::default, |txn| txn.zxid)
    }

    pub(super) fn outstanding(&self) -> usize {
        self.history.len().saturating_sub(self.applied)
    }

    /// The last proposal of a session that is not applied yet.
    pub(super) fn last_outstanding(&self, session: SessionId) -> Option<Zxid> {
        let mut outstanding = self.history.iter().skip(self.applied);
        outstanding.rfind(|txn| txn.origin.session == session).map(|txn| txn.zxid)
    }

    pub(super) fn vote(&self, me: NodeId) -> Vote {
        Vote { epoch: self.current_epoch, zxid: self.last(), leader: me }
    }

    /// Returns the transactions that a follower needs if its history ends at `last`. If this
    /// history has nothing from that epoch, the common prefix is unknown and the follower gets
    /// everything.
    pub(super) fn diff(&self, last: Zxid) -> Diff {
        let end = self.history.partition_point(|txn| txn.zxid <= last);
        let shares_epoch =
            self.history[..end].last().is_some_and(|txn| txn.zxid.epoch == last.epoch);
        let keep = if shares_epoch { end } else { 0 };
        Diff { keep, transactions: self.history[keep..].to_vec() }
    }

    /// Adopts the leader's history. To survive a crash part-way, it never truncates the common
    /// prefix, and it logs the epoch last.
    pub(super) fn adopt(&mut self, diff: &Diff, fx: &mut Fx<'_>) {
        let pairs = self.history.iter().skip(diff.keep).zip(&diff.transactions);
        let common = pairs.take_while(|(ours, theirs)| ours.zxid == theirs.zxid).count();
        if diff.keep + common < self.history.len() {
            fx.count("history_truncated", 1);
            self.log(Record::Truncate(diff.keep + common), fx);
        }
        for txn in &diff.transactions[common..] {
            self.log(Record::Transaction(*txn), fx);
        }
        self.log(Record::CurrentEpoch(self.accepted_epoch), fx);
    }

    /// Applies the history to the tree in order, up to and including `through`.
    pub(super) fn commit(&mut self, through: Zxid, fx: &mut Fx<'_>) {
        while let Some(txn) = self.history.get(self.applied).filter(|txn| txn.zxid <= through) {
            fx.emit(Event::Applied { index: self.applied, zxid: txn.zxid });
            self.applied += 1;
            self.clients.apply(txn, &mut self.tree, fx);
        }
    }

    pub(super) fn disconnect(&mut self, fx: &mut Fx<'_>) {
        self.leader.close(fx);
        self.followers.iter_mut().for_each(|channel| channel.close(fx));
        self.clients.stop_serving(fx);
    }
}
