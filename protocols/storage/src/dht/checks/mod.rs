//! The invariants. Their monitors also count the anomalies that churn is allowed to cause.

mod keys;
mod lookups;
mod ring;

use rehearsal_sim::invariant::Invariant;

use super::Event;

pub(super) const ALL: &[Invariant<Event>] = &[
    Invariant {
        name: "ring_connected",
        sentence: "every successor list leads to the next stable node, until as many adjacent nodes have failed as a list holds",
        citation: "Zave, Reasoning about Identifier Spaces: How to Make Chord Correct, 2017",
        new: ring::monitor,
    },
    Invariant {
        name: "lookup_correct",
        sentence: "until a node joins or times out, every lookup returns the key's owner",
        citation: "Stoica et al. 2001, section 4.3; Maymounkov & Mazières 2002, section 3",
        new: lookups::monitor,
    },
    Invariant {
        name: "handover_keeps_keys",
        sentence: "a node deletes a key only after another node has stored it",
        citation: "Stoica et al. 2001, section 4.4",
        new: keys::monitor,
    },
];
