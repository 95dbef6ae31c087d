//! The guarantees of the singleton and of message delivery.

use rehearsal_sim::authoring::{Checked, Checks, EventRef};
use rehearsal_sim::holds;
use rehearsal_sim::protocol::{NodeId, Protocol};
use rehearsal_sim::sorted::{SortedMap, SortedSet};

use super::message::Envelope;
use super::{Akka, Event};

const DELIVERY: &str = "Akka documentation, Message Delivery Reliability";

/// A message's ID, and the event of its delivery.
type Receipt = ((u64, u64), EventRef);

pub(super) fn register(checks: &mut Checks<Akka>) {
    checks
        .events(
            "one_singleton",
            "at most one member runs the singleton",
            |starts: &mut SortedMap<NodeId, EventRef>, note, cluster| {
                let Event::SingletonStarted = note.event else { return Checked::Skipped };
                starts.insert(note.node, note.reference());
                let mut others = cluster.nodes().filter(|(node, _)| *node != note.node);
                match others.find(|(_, state)| state.standing().rank == "singleton") {
                    Some((other, _)) => Checked::Violated(format!(
                        "{:?} started the singleton while it still runs on {other:?}",
                        note.node
                    ))
                    .citing(starts.get(&other).copied()),
                    None => Checked::Holds,
                }
            },
        )
        .cite("Akka documentation, Cluster Singleton");
    checks
        .events(
            "delivered_at_most_once",
            "no message is delivered to the actor twice",
            |received: &mut SortedSet<(NodeId, (u64, u64))>, note, _| {
                let Event::Received(Envelope { sender, id }) = *note.event else {
                    return Checked::Skipped;
                };
                holds!(
                    received.insert((sender, id)),
                    "message {} from {sender:?} was delivered twice",
                    id.1
                )
            },
        )
        .cite(DELIVERY);
    checks
        .events(
            "sender_order",
            "an actor receives the messages of one sender in the order in which they were sent",
            |latest: &mut SortedMap<(NodeId, NodeId), Receipt>, note, _| {
                let Event::Received(Envelope { sender, id }) = *note.event else {
                    return Checked::Skipped;
                };
                let own = (id, note.reference());
                let ((uid, previous), event) =
                    latest.insert((sender, note.node), own).unwrap_or(own);
                holds!(
                    uid != id.0 || previous <= id.1,
                    "message {} from {sender:?} was delivered after message {previous}",
                    id.1
                )
                .citing([event])
            },
        )
        .cite(DELIVERY);
}
