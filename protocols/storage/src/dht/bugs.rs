//! The DHT's planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    JoinWithoutSuccessorList,
    LookupIgnoresPending,
    KeyDiscardedBeforeAck,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] =
        &[Bug::JoinWithoutSuccessorList, Bug::LookupIgnoresPending, Bug::KeyDiscardedBeforeAck];

    fn info(self) -> BugInfo {
        let (slug, property, sentence, source) = match self {
            Bug::JoinWithoutSuccessorList => (
                "join-without-successor-list",
                "ring_connected",
                "a joining Chord node learns only its first successor",
                "Zave, Using Lightweight Modeling to Understand Chord, 2012",
            ),
            Bug::LookupIgnoresPending => (
                "lookup-ignores-pending",
                "lookup_correct",
                "a parallel lookup ends when the closest nodes are queried, before they answer",
                "a violation of Kademlia's termination rule",
            ),
            Bug::KeyDiscardedBeforeAck => (
                "key-discarded-before-ack",
                "handover_keeps_keys",
                "a node deletes a key as soon as it has sent it to the new owner",
                "a handover without acknowledgement",
            ),
        };
        let id = (self == Bug::JoinWithoutSuccessorList).then_some("bug:H4");
        let hunt = (self == Bug::LookupIgnoresPending).then_some("dht/kademlia-swarm");
        BugInfo { slug, id, sentence, source, property, hunt }
    }
}
