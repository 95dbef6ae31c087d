//! Planted bugs in ZAB, sessions and the lock recipe.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    NewLeaderAckBeforeSync,
    UncommittedStateKept,
    EpochFromLastZxid,
    ReadOvertakesWrite,
    WatchNotRestored,
    StoreIgnoresToken,
    LockNotRechecked,
    CreateRetriedBlindly,
    UnlockDeletesSuccessor,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::NewLeaderAckBeforeSync,
        Bug::UncommittedStateKept,
        Bug::EpochFromLastZxid,
        Bug::ReadOvertakesWrite,
        Bug::WatchNotRestored,
        Bug::StoreIgnoresToken,
        Bug::LockNotRechecked,
        Bug::CreateRetriedBlindly,
        Bug::UnlockDeletesSuccessor,
    ];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::NewLeaderAckBeforeSync => (
                "new-leader-ack-before-sync",
                "state_machine_safety",
                "a follower acknowledges NEWLEADER before the leader's history is durable",
                "ZOOKEEPER-3911",
            ),
            Bug::UncommittedStateKept => (
                "uncommitted-state-kept",
                "state_machine_safety",
                "a server keeps uncommitted transactions in its data tree across an election",
                "ZOOKEEPER-2845",
            ),
            Bug::EpochFromLastZxid => (
                "epoch-from-last-zxid",
                "election_safety",
                "a restarted server derives its accepted epoch from its last zxid",
                "a violation of ZAB's discovery phase",
            ),
            Bug::ReadOvertakesWrite => (
                "read-overtakes-write",
                "client_order",
                "a server answers a read before the session's earlier writes",
                "a violation of FIFO client order",
            ),
            Bug::WatchNotRestored => (
                "watch-not-restored",
                "watch_before_data",
                "a client does not register its watch again after reconnecting",
                "the effect of zookeeper.disableAutoWatchReset",
            ),
            Bug::StoreIgnoresToken => (
                "store-ignores-token",
                "writes_follow_tokens",
                "the store accepts writes from a holder whose session has expired",
                "Kleppmann 2016",
            ),
            Bug::LockNotRechecked => (
                "lock-not-rechecked",
                "one_live_holder",
                "a waiter takes the lock when its predecessor disappears, without checking again",
                "after etcd#11456",
            ),
            Bug::CreateRetriedBlindly => (
                "create-retried-blindly",
                "one_znode_per_session",
                "a contender repeats a create with an unknown outcome, and queues twice",
                "after docker/libkv#186",
            ),
            Bug::UnlockDeletesSuccessor => (
                "unlock-deletes-successor",
                "one_live_holder",
                "a retried unlock deletes the lowest znode, which may be the successor's",
                "after etcd#22082",
            ),
        };
        let id = match self {
            Bug::NewLeaderAckBeforeSync => Some("bug:P9"),
            Bug::UncommittedStateKept => Some("bug:P10"),
            Bug::LockNotRechecked => Some("bug:L2"),
            Bug::CreateRetriedBlindly => Some("bug:L3"),
            _ => None,
        };
        let hunt = (self == Bug::NewLeaderAckBeforeSync).then_some("zookeeper/crash-during-sync");
        BugInfo { slug, id, sentence, source, property, hunt }
    }
}
