//! Protocols within protocols: a node that is, among other things, a node of another protocol.
//!
//! A controller that elects its leader by Raft need not know how Raft does that. It keeps a Raft node
//! in its state and hands it what concerns it, through a window of its own ([`Effects::embed`]):
//!
//! ```text
//!   step(Message(Raft(body))) --> fx.embed(|fx| raft.step(Message(body), fx)) --> send(Raft(reply))
//!   step(Timer(Beat))         --> raft.standing().rank == "leader" ?          --> send(Order)
//! ```
//!
//! The inner protocol notices nothing. Its messages and timers come first among the kinds of the outer
//! one (`kinds!(Message { in Raft(raft::Message), Order })`), and the outer one's own timers and picks
//! are drawn from streams of their own, so that its draws are those it would have alone. Its events are
//! judged by its own invariants. Its planted bugs stay its own: they are planted where it is alone.
//!
//! The disk belongs to the inner protocol: what the outer one wants to keep, it replicates. A node that
//! has no part in the inner protocol gets a role in which it is never spoken to.
//!
//! Both protocols share the node's connections and cores. The outer one receives connection events,
//! and can forward them with `fx.embed(|fx| inner.connection(peer, event, fx))`.

use crate::bug::BugSet;
use crate::effects::{Effect, Effects, Recorded};
use crate::history::CallId;
use crate::protocol::{Input, Kinds as _, Protocol, ReplyOf};
use crate::service::Outcome;

/// An enum with a variant for what is another protocol's; `kinds!` implements it.
pub trait Wraps<T>: Sized {
    /// Puts it into its variant.
    fn wrap(inner: T) -> Self;
    /// Takes it out again; what is in another variant comes back as it is.
    ///
    /// # Errors
    /// With itself.
    fn unwrap(self) -> Result<T, Self>;
}

/// A protocol whose nodes are nodes of the protocol `I`, too.
pub trait Embeds<I: Protocol>:
    Protocol<
        Message: Wraps<I::Message>,
        Timer: Wraps<I::Timer>,
        Event: From<I::Event>,
        Record = I::Record,
    >
{
    /// The inner protocol's parameters.
    fn config(config: &Self::Config) -> &I::Config;
    /// What a node is in the inner protocol.
    fn role(role: Self::Role) -> I::Role;
    /// What an application hears that called; `None` where the outer protocol called, which finds
    /// the reply in [`Heard`].
    fn reply(inner: ReplyOf<I>) -> Option<ReplyOf<Self>>;

    /// What concerns the inner protocol; everything else, and every call of an application, comes
    /// back as it is.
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

/// What the inner protocol said in a step, apart from messages. It has been passed on already where
/// it concerns others; what waits for the disk is heard when it is recorded.
#[derive(Clone, Debug)]
pub struct Heard<I: Protocol> {
    /// The calls that it ended.
    pub replies: Vec<(CallId, Outcome<ReplyOf<I>>)>,
    /// What it told observers.
    pub events: Vec<I::Event>,
}

impl<P: Protocol> Effects<'_, P> {
    /// Lends a protocol within this one a window of its own, and passes on what it does. Gives what
    /// `code` gives, and what was heard.
    pub fn embed<I: Protocol, R>(
        &mut self,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, Heard<I>)
    where
        P: Embeds<I>,
        I::Event: Clone,
    {
        self.step_inner(P::config(self.config), P::role, P::reply, code)
    }

    /// Like [`Effects::embed`], for an outer protocol that has disk records of its own and receives all
    /// replies itself. On any one node, only one of the two may use the disk.
    pub fn nest<I: Protocol, R>(
        &mut self,
        config: &I::Config,
        role: impl Fn(P::Role) -> I::Role,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, Heard<I>)
    where
        P: Protocol<Message: Wraps<I::Message>, Timer: Wraps<I::Timer>>,
        P: Protocol<Event: From<I::Event>, Record: From<I::Record>>,
        I::Event: Clone,
    {
        let first = self.out.len();
        let result = self.step_inner(config, role, |_| None, code);
        let is_reply = |recorded: &mut Recorded<P>| matches!(recorded.effect, Effect::Reply { .. });
        self.out.extract_if(first.., is_reply).for_each(drop);
        result
    }

    fn step_inner<I: Protocol, R>(
        &mut self,
        config: &I::Config,
        role: impl Fn(P::Role) -> I::Role,
        to_reply: fn(ReplyOf<I>) -> Option<ReplyOf<P>>,
        code: impl FnOnce(&mut Effects<'_, I>) -> R,
    ) -> (R, Heard<I>)
    where
        P: Protocol<Message: Wraps<I::Message>, Timer: Wraps<I::Timer>>,
        P: Protocol<Event: From<I::Event>, Record: From<I::Record>>,
        I::Event: Clone,
    {
        let roles: Vec<I::Role> = self.roles.iter().copied().map(role).collect();
        let nothing = BugSet::NONE;
        let mut out = Vec::new();
        let result = code(&mut Effects {
            me: self.me,
            config,
            extension: self.extension,
            roles: &roles,
            now: self.now,
            wall: self.wall,
            incarnation: self.incarnation,
            bugs: &nothing,
            picks: self.inner_picks.as_deref_mut().unwrap_or(&mut *self.picks),
            inner_picks: None,
            out: &mut out,
        });
        let mut heard = Heard { replies: Vec::new(), events: Vec::new() };
        for Recorded { effect, held } in out {
            match &effect {
                Effect::Reply { call, outcome } => heard.replies.push((*call, outcome.clone())),
                Effect::Note(event) => heard.events.push(event.clone()),
                _ => {}
            }
            if let Some(effect) = outer::<P, I>(effect, to_reply) {
                self.out.push(Recorded { effect, held });
            }
        }
        (result, heard)
    }
}

/// An effect of the inner protocol as one of the outer protocol; none where only that hears of it.
fn outer<P, I: Protocol>(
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
