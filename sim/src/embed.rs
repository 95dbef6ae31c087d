//! Protocol composition: runs one protocol inside the nodes of another.
//!
//! For example, a controller can elect its leader with Raft without reimplementing it. The
//! controller keeps a Raft node in its state, and forwards Raft's inputs to it through
//! [`Effects::embed`]:
//!
//! ```text
//!   step(Message(Raft(body))) --> fx.embed(|fx| raft.step(Message(body), fx)) --> send(Raft(reply))
//!   step(Timer(Beat))         --> raft.standing().rank == "leader" ?          --> send(Order)
//! ```
//!
//! The inner protocol needs no changes. Its message and timer kinds come first among those of the
//! outer protocol (`kinds!(Message { in Raft(raft::Message), Order })`), and the outer protocol has
//! separate random streams. The inner protocol therefore gets the same random numbers as it would
//! on its own. Its own invariants check its events. Its planted bugs can be enabled only if the
//! outer protocol has the same `Bug` type.
//!
//! The inner protocol owns the disk, so the outer protocol must replicate any state that it needs
//! to persist. Map a node that does not participate in the inner protocol to an inner role that
//! receives no messages.
//!
//! Both protocols share the node's connections and cores. The outer one receives connection events,
//! and can forward them with `fx.embed(|fx| inner.connection(peer, event, fx))`.

use std::any::TypeId;

use crate::bug::BugSet;
use crate::effects::{BufferedEffect, Effect, Effects};
use crate::history::CallId;
use crate::protocol::{Input, Kinds as _, Protocol, ReplyOf};
use crate::service::Outcome;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use self::InnerOutput as Heard;

/// An enum with a variant that wraps a `T`, such as an inner protocol's message.
/// [`kinds!`](crate::kinds) implements this trait.
pub trait Wraps<T>: Sized {
    /// Wraps `inner` in its variant.
    fn wrap(inner: T) -> Self;
    /// Extracts the wrapped value.
    ///
    /// # Errors
    /// Returns `self` unchanged if it is another variant.
    fn unwrap(self) -> Result<T, Self>;
}

/// A protocol whose nodes also run the inner protocol `I`.
pub trait Embeds<I: Protocol>:
    Protocol<
        Message: Wraps<I::Message>,
        Timer: Wraps<I::Timer>,
        Event: From<I::Event>,
        Record = I::Record,
    >
{
    /// Returns the inner protocol's settings.
    fn config(config: &Self::Config) -> &I::Config;
    /// Maps a node's role to its role in the inner protocol.
    fn role(role: Self::Role) -> I::Role;
    /// Converts a reply of the inner protocol to a reply for the workload. Returns `None` if the
    /// outer protocol made the call itself, in which case it reads the reply from [`InnerOutput`].
    fn reply(inner: ReplyOf<I>) -> Option<ReplyOf<Self>>;

    /// Converts an input to an input of the inner protocol.
    ///
    /// # Errors
    /// Returns the input unchanged if it is for the outer protocol. This includes every call from
    /// the workload.
    fn inner(input: Input<Self>) -> Result<Input<I>, Input<Self>> {
        match input {
            Input::Message { from, body } => match body.unwrap() {
                Ok(body) => Ok(Input::Message { from, body }),
                Err(body) => Err(Input::Message { from, body }),
            },
            Input::Timer(timer) => timer.unwrap().map(Input::Timer).map_err(Input::Timer),
            Input::Refused { to, kind, quote } if kind < I::Message::KINDS.len() => {
                Ok(Input::Refused { to, kind, quote })
            }
            Input::WriteFailed { lost } => Ok(Input::WriteFailed { lost }),
            Input::Refused { .. } | Input::Call { .. } => Err(input),
        }
    }
}

/// The replies and events that the inner protocol produced in one step.
///
/// They have already been forwarded to the engine where necessary. Those that wait for a disk sync
/// are listed too, so they may not have taken effect yet.
#[derive(Clone, Debug)]
pub struct InnerOutput<I: Protocol> {
    /// The calls that the inner protocol completed.
    pub replies: Vec<(CallId, Outcome<ReplyOf<I>>)>,
    /// The events that the inner protocol emitted.
    pub events: Vec<I::Event>,
}

impl<P: Protocol> Effects<'_, P> {
    /// Runs `code` with an `Effects` for the inner protocol, and converts the effects that it
    /// records to effects of this protocol. Returns the result of `code`, and the inner protocol's
    /// replies and events.
    pub fn embed<I: Protocol, R>(
        &mut self,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, InnerOutput<I>)
    where
        P: Embeds<I>,
        I::Event: Clone,
    {
        self.step_inner(P::config(self.config), P::role, P::reply, code)
    }

    /// Like [`Effects::embed`], for an outer protocol that has disk records of its own and receives
    /// all replies itself. On any one node, only one of the two may use the disk.
    pub fn nest<I: Protocol, R>(
        &mut self,
        config: &I::Config,
        role: impl Fn(P::Role) -> I::Role,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, InnerOutput<I>)
    where
        P: Protocol<Message: Wraps<I::Message>, Timer: Wraps<I::Timer>>,
        P: Protocol<Event: From<I::Event>, Record: From<I::Record>>,
        I::Event: Clone,
    {
        let first = self.out.len();
        let result = self.step_inner(config, role, |_| None, code);
        let is_reply =
            |recorded: &mut BufferedEffect<P>| matches!(recorded.effect, Effect::Reply { .. });
        self.out.extract_if(first.., is_reply).for_each(drop);
        result
    }

    fn step_inner<I: Protocol, R>(
        &mut self,
        config: &I::Config,
        role: impl Fn(P::Role) -> I::Role,
        to_reply: fn(ReplyOf<I>) -> Option<ReplyOf<P>>,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, InnerOutput<I>)
    where
        P: Protocol<Message: Wraps<I::Message>, Timer: Wraps<I::Timer>>,
        P: Protocol<Event: From<I::Event>, Record: From<I::Record>>,
        I::Event: Clone,
    {
        let roles: Vec<I::Role> = self.roles.iter().copied().map(role).collect();
        let no_bugs = BugSet::NONE;
        let mut out = Vec::new();
        let result = code(&mut Effects {
            me: self.me,
            config,
            extension: self.extension,
            roles: &roles,
            now: self.now,
            wall: self.wall,
            elapsed: self.elapsed,
            incarnation: self.incarnation,
            bugs: if TypeId::of::<P::Bug>() == TypeId::of::<I::Bug>() {
                self.bugs
            } else {
                &no_bugs
            },
            rng: self.inner_rng.as_deref_mut().unwrap_or(&mut *self.rng),
            inner_rng: None,
            out: &mut out,
        });
        let mut output = InnerOutput { replies: Vec::new(), events: Vec::new() };
        for BufferedEffect { effect, held } in out {
            match &effect {
                Effect::Reply { call, outcome } => output.replies.push((*call, outcome.clone())),
                Effect::Note(event) => output.events.push(event.clone()),
                _ => {}
            }
            if let Some(effect) = to_outer_effect::<P, I>(effect, to_reply) {
                self.out.push(BufferedEffect { effect, held });
            }
        }
        (result, output)
    }
}

/// Converts an effect of the inner protocol to one of the outer protocol. Returns `None` for a
/// reply that only the outer protocol consumes.
fn to_outer_effect<P, I: Protocol>(
    effect: Effect<I>,
    to_reply: fn(ReplyOf<I>) -> Option<ReplyOf<P>>,
) -> Option<Effect<P>>
where
    P: Protocol<Message: Wraps<I::Message>, Timer: Wraps<I::Timer>, Event: From<I::Event>>,
    P::Record: From<I::Record>,
{
    if let Effect::Reply { call, outcome: Outcome::Ok(reply) } = effect {
        return Some(Effect::Reply { call, outcome: Outcome::Ok(to_reply(reply)?) });
    }
    let reply = |_| unreachable!("successful replies are converted above");
    Some(effect.map::<P>(Wraps::wrap, Wraps::wrap, Into::into, Into::into, reply))
}
