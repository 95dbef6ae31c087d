//! The identifier of a message.

use std::fmt;

use crate::protocol::NodeId;

/// Identifies a message as the n-th of its kind on its link, counting from 1. Scripts and traces
/// name messages this way, and the two words also key the message's random numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct MessageId {
    /// `from` (32 bits), `to` (32).
    pub(crate) link: u64,
    /// `nth` (32 bits), `kind` (16), the subtype plus one (8), `hop` (7), `copy` (1). `hop` is
    /// nonzero only in random keys.
    pub(crate) which: u64,
}

#[allow(clippy::cast_possible_truncation, reason = "the parts of two words")]
impl MessageId {
    #[inline(always)]
    pub(crate) fn new(from: NodeId, to: NodeId, kind: u16, nth: u32) -> MessageId {
        let link = u64::from(from.0) << 32 | u64::from(to.0);
        MessageId { link, which: u64::from(nth) << 32 | u64::from(kind) << 16 }
    }
    #[inline(always)]
    pub(crate) fn from(self) -> NodeId {
        NodeId((self.link >> 32) as u32)
    }
    #[inline(always)]
    pub(crate) fn to(self) -> NodeId {
        NodeId(self.link as u32)
    }
    pub(crate) fn kind(self) -> usize {
        usize::from(self.kind_number())
    }
    pub(super) fn kind_number(self) -> u16 {
        (self.which >> 16) as u16
    }
    /// The message's subtype, as an index into those that the plan names.
    pub(crate) fn subtype(self) -> Option<usize> {
        usize::from((self.which >> 8) as u8).checked_sub(1)
    }
    #[inline(always)]
    pub(crate) fn with_subtype(self, subtype: Option<usize>) -> MessageId {
        let number = subtype.and_then(|subtype| u8::try_from(subtype + 1).ok()).unwrap_or(0);
        MessageId { which: self.which | u64::from(number) << 8, ..self }
    }
    /// `which` without the subtype, for digests and random numbers.
    #[inline(always)]
    pub(crate) fn key(self) -> u64 {
        self.which & !0xff00
    }
    pub(crate) fn nth(self) -> u32 {
        (self.which >> 32) as u32
    }
    /// Whether this is a duplicate that the network created.
    pub(crate) fn is_copy(self) -> bool {
        self.which & 1 != 0
    }
    /// The ID of the next message of the same kind on the same link.
    #[inline(always)]
    pub(super) fn next_in_sequence(self) -> MessageId {
        MessageId { which: self.which.wrapping_add(1 << 32), ..self }
    }
    /// The key of this message's random numbers on one hop of its route. Hop 0 has the same key as
    /// without a topology, and hops from 127 up share one key.
    pub(super) fn on_hop(self, hop: u32) -> MessageId {
        MessageId { which: self.which | u64::from(hop.min(127)) << 1, ..self }
    }
    /// The ID of this message's duplicate.
    pub(crate) fn copied(self) -> MessageId {
        MessageId { which: self.which | 1, ..self }
    }
}

impl fmt::Debug for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let copy = if self.is_copy() { " (copy)" } else { "" };
        let (from, to) = (self.from().0, self.to().0);
        write!(f, "{from}->{to} {}#{}{copy}", self.kind(), self.nth())
    }
}
