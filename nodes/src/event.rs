//! The events that clients and servers emit for the checks.

use std::fmt;

use rehearsal_sim::history::CallId;
use rehearsal_sim::kinds;
use rehearsal_sim::log_facts::{Fact, HasFacts};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Outcome;

use crate::failure::{Failure, excerpt};
use crate::request::{Reply, Request};

pub(crate) enum Event {
    Invoked(CallId, NodeId, Request),
    Completed(CallId, Outcome<Reply>),
    FinalRead(NodeId, Request, Reply),
    Failed(NodeId, Failure),
    Log(Fact),
}
kinds!(Event { Invoked, Completed, FinalRead, Failed, Log });

impl HasFacts for Event {
    fn fact(&self) -> Option<&Fact> {
        if let Event::Log(fact) = self { Some(fact) } else { None }
    }
}

impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(&match self {
            Event::Invoked(call, _, request) => format!("Invoked #{}: {request:?}", call.0),
            Event::Completed(call, outcome) => format!("Completed #{}: {outcome:?}", call.0),
            Event::FinalRead(server, _, reply) => format!("FinalRead of {server:?}: {reply:?}"),
            Event::Failed(server, failure) => format!("Failed: {server:?}, {}", failure.property()),
            Event::Log(fact) => format!("{fact:?}"),
        }))
    }
}
