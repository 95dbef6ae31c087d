//! Formats messages for the trace.

use std::fmt::{self, Debug};

use crate::protocol::Message;

/// The part of [`Message`] that the trace uses, as a trait object.
pub(crate) trait TracedMessage: Debug {
    fn describe(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

impl<M: Message> TracedMessage for M {
    fn describe(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_message(f)
    }
}

/// A message's payload in the trace.
pub(super) struct MessageText<'a> {
    pub(super) body: &'a dyn TracedMessage,
    /// Scripts store their expected output, so they keep the stable `Debug` form.
    pub(super) is_scripted: bool,
}

impl Debug for MessageText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_scripted { self.body.fmt(f) } else { self.body.describe(f) }
    }
}
