//! The adapter for `foca` (<https://github.com/caio/foca>), which implements SWIM. It has no log, so it
//! implements [`Protocol`] itself.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroUsize;
use std::time::Duration;

use foca::{Codec as _, Foca, Identity, NoCustomBroadcast, Notification, PostcardCodec, Runtime};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use rehearsal::essentials::*;
use rehearsal::sim::random::Stream;
use serde::{Deserialize, Serialize};

/// A node, and a number that grows whenever it rejoins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Id(u32, u64);

impl Identity for Id {
    fn renew(&self) -> Option<Id> {
        Some(Id(self.0, self.1 + 1))
    }

    fn has_same_prefix(&self, other: &Id) -> bool {
        self.0 == other.0
    }
}

/// The library's optional mechanisms.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-varied-by-tests" = true))]
pub struct Config {
    notify_down_members: bool,
    periodic_announce: bool,
    periodic_gossip: bool,
}

impl protocol::Config for Config {
    fn vary(self, rng: &mut Stream, _: Span) -> Config {
        let [notify_down_members, periodic_announce, periodic_gossip] =
            [(); 3].map(|()| rng.below(2) == 1);
        Config { notify_down_members, periodic_announce, periodic_gossip }
    }
}

/// An encoded message, with the index of its kind.
#[derive(Clone)]
pub struct Packet(usize, Vec<u8>);

impl protocol::Kinds for Packet {
    const KINDS: &'static [&'static str] =
        &["Ping", "Ack", "Indirect", "Announce", "Feed", "Gossip", "TurnUndead"];

    fn kind(&self) -> usize {
        self.0
    }
}

impl protocol::Message for Packet {}

fn header(data: &[u8]) -> foca::Header<Id> {
    PostcardCodec.decode_header(data).expect("the library encoded it")
}

impl fmt::Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let header = header(&self.1);
        write!(f, "{:?} from {:?} to {:?}", header.message, header.src, header.dst)
    }
}

/// One of a node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A node without members announces itself.
    Join,
    /// The library's timer with this number.
    Library(u64),
}
kinds!(Timer { Join, Library });

/// One node's instance of the library.
pub struct Member {
    foca: Foca<Id, PostcardCodec, SmallRng, NoCustomBroadcast>,
    timers: Timers,
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        self.foca.identity().fmt(f)
    }
}

#[derive(Default)]
struct Timers(u64, BTreeMap<u64, foca::Timer<Id>>);

struct Output<'a, 'fx>(&'a mut Effects<'fx, Member>, &'a mut Timers);

impl Runtime<Id> for Output<'_, '_> {
    fn notify(&mut self, _: Notification<Id>) {}

    fn send_to(&mut self, to: Id, data: &[u8]) {
        let kind = match header(data).message {
            foca::Message::Ping(_) => 0,
            foca::Message::Ack(_) => 1,
            foca::Message::Announce => 3,
            foca::Message::Feed => 4,
            foca::Message::Gossip | foca::Message::Broadcast => 5,
            foca::Message::TurnUndead => 6,
            _ => 2,
        };
        self.0.send(NodeId(to.0), Packet(kind, data.to_vec()));
    }

    fn submit_after(&mut self, event: foca::Timer<Id>, after: Duration) {
        let Timers(number, pending) = self.1;
        *number += 1;
        pending.insert(*number, event);
        self.0.arm(Timer::Library(*number), Span(after.as_nanos().try_into().unwrap_or(u64::MAX)));
    }
}

impl Protocol for Member {
    declare!("foca", Config = Config, Message = Packet, Timer = Timer);
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(|checks| {
        checks.states("not_its_own_peer", "No node lists itself as a member.", |(), cluster| {
            let is_listed =
                |node: &Member| node.foca.iter_members().any(|it| it.id() == node.foca.identity());
            holds!(!cluster.nodes().any(|(_, node)| is_listed(node)), "a node lists itself")
        });
    });

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        let periodic = |millis| foca::PeriodicParams {
            frequency: Duration::from_millis(millis),
            num_members: NonZeroUsize::MIN,
        };
        // The library's simple settings, five times as fast, to suit faults of a second or two.
        let config = foca::Config {
            probe_period: Duration::from_millis(300),
            probe_rtt: Duration::from_millis(100),
            suspect_to_down_after: Duration::from_millis(600),
            notify_down_members: fx.config().notify_down_members,
            periodic_announce: fx.config().periodic_announce.then(|| periodic(1_000)),
            periodic_gossip: fx.config().periodic_gossip.then(|| periodic(100)),
            ..foca::Config::simple()
        };
        let (id, rng) =
            (Id(fx.me().0, fx.incarnation() << 32), SmallRng::seed_from_u64(fx.pick(u64::MAX)));
        fx.arm(Timer::Join, Span::ZERO);
        Member { foca: Foca::new(id, config, rng, PostcardCodec), timers: Timers::default() }
    }

    // The library returns errors for stale messages and timers, which an application only logs.
    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match input {
            Input::Message { body, .. } => {
                drop(self.foca.handle_data(&body.1, Output(fx, &mut self.timers)));
            }
            Input::Timer(Timer::Library(number)) => {
                let event = self.timers.1.remove(&number).expect("the timer was armed");
                drop(self.foca.handle_timer(event, Output(fx, &mut self.timers)));
            }
            Input::Timer(Timer::Join) => {
                fx.arm(Timer::Join, Span::millis(500));
                let is_alone = self.foca.num_members() == 0;
                for peer in fx.others(Peer).filter(|_| is_alone) {
                    drop(self.foca.announce(Id(peer.0, 0), Output(fx, &mut self.timers)));
                }
            }
            _ => {}
        }
    }
}
