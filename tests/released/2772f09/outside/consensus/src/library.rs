//! What an adapter says of a library that replicates a log.
//!
//! Libraries of this kind do no I/O. They are told of messages and of time, and say what is to be written
//! and sent. An adapter hands both to the world, in the order that the library's contract asks for, and
//! tells observers what happened in the words that all replicated logs have here
//! (`rehearsal::protocols::events::consensus`).

use std::fmt::Debug;

use rehearsal::prelude::*;
use rehearsal::protocols::events::consensus::Event;
use rehearsal::protocols::parts::kv::KeyValue;
use rehearsal::protocols::parts::session;

use crate::outside::Outside;

/// What clients ask for, and what the library replicates.
pub type Request = session::Request<KeyValue>;

/// The window to the world of a server.
pub type Fx<'a, L> = Effects<'a, Outside<L>>;

/// An entry that a library calls committed, or decided.
#[derive(Clone, Debug)]
pub struct Committed {
    /// Its index, from 1.
    pub index: u64,
    /// Its term; 0 where entries have none.
    pub term: u64,
    /// `None` for one that the library made for itself.
    pub request: Option<Request>,
}

/// The parameters that all adapters have.
pub trait Pace: protocol::Config {
    /// How often the library is told that time passes.
    fn tick(&self) -> Span;
    /// How long a client waits for an answer, and before it asks again where nobody leads.
    fn patience(&self) -> (Span, SpanRange);
}

/// A library that replicates a log, on one server.
pub trait Library: Debug + Sized + 'static {
    /// What scenarios call it.
    const NAME: &'static str;
    /// One sentence for lists.
    const SUMMARY: &'static str;
    /// The properties that judge it.
    const INVARIANTS: &'static [Invariant<Event>];
    /// Mistakes of the adapter that can be planted.
    type Bug: PlantedBug;
    /// Its table in a scenario.
    type Config: Pace;
    /// What the servers say to each other. Its first kinds are [`CLIENT_KINDS`](crate::outside::CLIENT_KINDS),
    /// which no value of this type has.
    type Message: protocol::Message;
    /// What it writes at once, or not at all.
    type Record: Clone + Debug + 'static;

    /// The library starts, from what is on the disk.
    fn boot(disk: &[&Self::Record], fx: &mut Fx<'_, Self>) -> Self;
    /// Time passes.
    fn tick(&mut self, fx: &mut Fx<'_, Self>);
    /// Another server said something, or this one to itself.
    fn receive(&mut self, from: NodeId, message: Self::Message, fx: &mut Fx<'_, Self>);
    /// The leader is asked to replicate something. It may come to nothing: clients ask again.
    fn propose(&mut self, request: Request, fx: &mut Fx<'_, Self>);
    /// Carries out what the library has to write and to send by now, and gives what was committed.
    fn settle(&mut self, fx: &mut Fx<'_, Self>) -> Vec<Committed>;
    /// Whom it takes for the leader.
    fn leader(&self) -> Option<NodeId>;
    /// What it is now: `follower`, `candidate` or `leader`.
    fn standing(&self) -> Standing;
    /// Describes it.
    fn view(&self, view: &mut View);
}

/// Libraries number their servers from 1, and take 0 for nobody.
pub(crate) fn library_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// The node of a library's number.
pub(crate) fn node(id: u64) -> Option<NodeId> {
    id.checked_sub(1).and_then(|node| u32::try_from(node).ok()).map(NodeId)
}

/// A span in whole milliseconds, at least one.
pub(crate) fn millis(span: Span) -> u64 {
    span.0.div_ceil(1_000_000).max(1)
}
