//! Boxed forms of a protocol's state, messages, timers, events and records.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use crate::assessment::Assessment;
use crate::effects::Payloads;
use crate::protocol::{Kinds, Message, NodeId, NodeStatus, Protocol, StreamId, Timer};
use crate::simulation::Digest;
use crate::simulation::host::{Host, State};
use crate::view::View;
use rehearsal_core::hash::hash_of;

const FOREIGN: &str = "a run's values all belong to one protocol";

pub(super) fn borrow<T: Any>(value: &dyn Any) -> &T {
    value.downcast_ref().expect(FOREIGN)
}

pub(super) fn borrow_mut<T: Any>(value: &mut dyn Any) -> &mut T {
    value.downcast_mut().expect(FOREIGN)
}

pub(super) fn unbox<T: Any>(value: Box<dyn Any>) -> T {
    *value.downcast().expect(FOREIGN)
}

/// The state of a node of any protocol.
#[derive(Debug)]
pub(crate) struct Erased(pub(super) Box<dyn DynState>);

pub(super) trait DynState: Any + Debug {
    fn status(&self) -> NodeStatus;
    fn has_recovered(&self) -> bool;
    fn add_to(&self, run: &mut Assessment);
    fn describe(&self, view: &mut View);
    fn expect(&self, from: NodeId, message: &AnyMessage);
    fn unreachable(&self, kind: usize, correlation_id: u64) -> Option<AnyTimer>;
}

impl<P: Protocol> DynState for P {
    fn status(&self) -> NodeStatus {
        Protocol::standing(self)
    }

    fn add_to(&self, run: &mut Assessment) {
        self.assess_node(run);
    }

    fn has_recovered(&self) -> bool {
        Protocol::is_healthy(self)
    }

    fn describe(&self, view: &mut View) {
        Protocol::view(self, view);
    }

    fn expect(&self, from: NodeId, message: &AnyMessage) {
        Protocol::prefetch(self, from, borrow::<Slot<_>>(&*message.body).message());
    }

    fn unreachable(&self, kind: usize, correlation_id: u64) -> Option<AnyTimer> {
        Protocol::unreachable_timer(self, kind, correlation_id).map(AnyTimer::new)
    }
}

impl Payloads for Erased {
    type Message = AnyMessage;
    type Timer = AnyTimer;
    type Record = Rc<dyn Value>;
    type Event = WithKind<dyn Value>;
    type Reply = Box<dyn Value>;
}

impl State for Erased {
    type Operation = WithKind<dyn Value>;
    type Host<'a> = dyn Host<Erased> + 'a;

    const MAY_EMBED: bool = true;

    fn operation_kind(operation: &Self::Operation) -> usize {
        operation.kind
    }

    fn status(&self) -> NodeStatus {
        self.0.status()
    }

    fn is_healthy(&self) -> bool {
        self.0.has_recovered()
    }

    fn annotate(&self, run: &mut Assessment) {
        self.0.add_to(run);
    }

    fn view(&self, view: &mut View) {
        self.0.describe(view);
    }

    fn prefetch(&self, from: NodeId, message: &AnyMessage) {
        self.0.expect(from, message);
    }

    fn unreachable_timer(&self, kind: usize, correlation_id: u64) -> Option<AnyTimer> {
        self.0.unreachable(kind, correlation_id)
    }
}

/// A value that the engine only stores and prints.
pub(crate) trait Value: Any + Debug {}
impl<T: Any + Debug> Value for T {}

/// A boxed value and the index of its kind. The names of the kinds are in `ProtocolMetadata`.
pub(crate) struct WithKind<T: ?Sized> {
    pub(super) kind: usize,
    pub(super) body: Box<T>,
}

impl<T: ?Sized> Kinds for WithKind<T> {
    const KINDS: &'static [&'static str] = &[];

    fn kind(&self) -> usize {
        self.kind
    }
}

impl<T: Debug + ?Sized> Debug for WithKind<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.body.fmt(f)
    }
}

pub(crate) type AnyMessage = WithKind<dyn DynMessage>;

pub(crate) trait DynMessage: Any + Debug {
    fn boxed_clone(&self) -> Box<dyn DynMessage>;
    fn wire_size(&self) -> u32;
    fn values(&self) -> u64;
    fn second_name(&self) -> Option<&str>;
    fn identifier(&self) -> u64;
    fn skips_connection(&self) -> bool;
    fn stream_id(&self) -> Option<StreamId>;
    fn add_to(&self, digest: &mut Digest);
    fn describe(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// The content of a message's box. It is `None` while the box waits to be reused.
struct Slot<M>(Option<M>);

impl<M> Slot<M> {
    fn message(&self) -> &M {
        self.0.as_ref().expect("only spare boxes are empty")
    }
}

impl<M: Debug> Debug for Slot<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.message().fmt(f)
    }
}

impl<M: Message> DynMessage for Slot<M> {
    fn boxed_clone(&self) -> Box<dyn DynMessage> {
        Box::new(Slot(self.0.clone()))
    }

    fn values(&self) -> u64 {
        self.message().value_count()
    }

    fn second_name(&self) -> Option<&str> {
        self.message().subtype()
    }

    fn wire_size(&self) -> u32 {
        self.message().size()
    }

    fn identifier(&self) -> u64 {
        self.message().quote()
    }

    fn skips_connection(&self) -> bool {
        self.message().is_datagram()
    }

    fn stream_id(&self) -> Option<StreamId> {
        self.message().stream()
    }

    fn add_to(&self, digest: &mut Digest) {
        self.message().digest(digest);
    }

    fn describe(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.message().fmt_message(f)
    }
}

/// Boxes and unboxes messages. It reuses the boxes of those that were delivered.
#[allow(clippy::vec_box, reason = "the allocations are what it keeps")]
pub(super) struct MessageBoxes<M>(Vec<Box<Slot<M>>>);

impl<M: Message> MessageBoxes<M> {
    pub(super) fn new() -> Self {
        MessageBoxes(Vec::new())
    }

    pub(super) fn pack(&mut self, message: M) -> AnyMessage {
        let kind = message.kind();
        let mut slot = self.0.pop().unwrap_or_else(|| Box::new(Slot(None)));
        slot.0 = Some(message);
        WithKind { kind, body: slot }
    }

    pub(super) fn unpack(&mut self, message: AnyMessage) -> M {
        let mut slot: Box<Slot<M>> = (message.body as Box<dyn Any>).downcast().expect(FOREIGN);
        let message = slot.0.take().expect("only spare boxes are empty");
        self.0.push(slot);
        message
    }
}

impl Clone for AnyMessage {
    fn clone(&self) -> AnyMessage {
        WithKind { kind: self.kind, body: self.body.boxed_clone() }
    }
}

// A method that kept its default would silently ignore the protocol's own.
#[deny(clippy::missing_trait_methods)]
impl Message for AnyMessage {
    const HAS_SUBTYPES: bool = true;

    fn subtype(&self) -> Option<&str> {
        self.body.second_name()
    }

    fn size(&self) -> u32 {
        self.body.wire_size()
    }

    fn value_count(&self) -> u64 {
        self.body.values()
    }

    fn quote(&self) -> u64 {
        self.body.identifier()
    }

    fn is_datagram(&self) -> bool {
        self.body.skips_connection()
    }

    fn stream(&self) -> Option<StreamId> {
        self.body.stream_id()
    }

    fn digest(&self, digest: &mut Digest) {
        self.body.add_to(digest);
    }

    fn fmt_message(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.body.describe(f)
    }
}

/// A boxed timer with its hash, which decides most equality tests without a virtual call.
#[derive(Clone)]
pub(crate) struct AnyTimer {
    hash: u64,
    timer: Rc<dyn DynTimer>,
}

trait DynTimer: Any + Debug {
    fn index(&self) -> usize;
    fn compare(&self, other: &AnyTimer) -> Ordering;
}

impl<T: Timer> DynTimer for T {
    fn index(&self) -> usize {
        self.kind()
    }

    fn compare(&self, other: &AnyTimer) -> Ordering {
        self.cmp(&other.get())
    }
}

impl AnyTimer {
    fn new<T: Timer>(timer: T) -> AnyTimer {
        AnyTimer { hash: hash_of(&timer), timer: Rc::new(timer) }
    }

    pub(super) fn get<T: Timer>(&self) -> T {
        *borrow(&*self.timer)
    }
}

/// A cache of recently boxed timers, indexed by hash. Most timers are soon re-armed or cancelled.
pub(super) struct TimerBoxes([Option<AnyTimer>; 64]);

impl TimerBoxes {
    pub(super) fn new() -> Self {
        TimerBoxes([const { None }; 64])
    }

    pub(super) fn pack<T: Timer>(&mut self, timer: T) -> AnyTimer {
        let hash = hash_of(&timer);
        match &mut self.0[(hash % 64) as usize] {
            Some(known) if known.hash == hash && known.get::<T>() == timer => known.clone(),
            other => other.insert(AnyTimer::new(timer)).clone(),
        }
    }
}

impl Kinds for AnyTimer {
    const KINDS: &'static [&'static str] = &[];

    fn kind(&self) -> usize {
        self.timer.index()
    }
}

impl Debug for AnyTimer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.timer.fmt(f)
    }
}

impl Hash for AnyTimer {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

impl PartialEq for AnyTimer {
    #[inline]
    fn eq(&self, other: &AnyTimer) -> bool {
        self.hash == other.hash && self.cmp(other).is_eq()
    }
}

impl Eq for AnyTimer {}

impl Ord for AnyTimer {
    fn cmp(&self, other: &AnyTimer) -> Ordering {
        self.timer.compare(other)
    }
}

impl PartialOrd for AnyTimer {
    fn partial_cmp(&self, other: &AnyTimer) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Debug)]
    enum Packet {
        Gossip,
        Request,
    }
    crate::kinds!(Packet { Gossip, Request });

    impl Message for Packet {
        fn is_datagram(&self) -> bool {
            matches!(self, Packet::Gossip)
        }
    }

    #[test]
    fn a_boxed_datagram_stays_a_datagram() {
        let mut boxes = MessageBoxes::new();
        assert!(boxes.pack(Packet::Gossip).is_datagram());
        assert!(!boxes.pack(Packet::Request).is_datagram());
    }
}
