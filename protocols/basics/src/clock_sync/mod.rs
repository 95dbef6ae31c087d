//! Clock synchronisation: clients estimate their wall clock's offset from a time server.
//!
//! Cristian's algorithm (Distributed Computing 3, 1989, 146) adds half the round-trip time to the
//! server's timestamp. NTP (RFC 5905, section 8) uses four timestamps, and its clock filter
//! (section 10) selects the recent sample with the shortest round trip. Both assume symmetric
//! delays. Asymmetry causes an undetectable error of half the difference between the two delays.
//!
//! A client never sets its node's wall clock; it returns the wall clock plus the estimated offset.
//! Not modelled: frequency discipline, authentication, servers that disagree.

mod bugs;
mod invariants;
mod service;

use std::collections::VecDeque;

use rehearsal_protocols_common::limits;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::history::CallId;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConfigDiagnostic, Input, NodeId, Probe, Protocol, RoleInfo, explorable,
};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{LocalTime, Span};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;
use rehearsal_sim::{kinds, mutant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use bugs::Bug;
pub use service::{Clock, ClockModel, Now};

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ClockSync {
    /// A time server, which has no state.
    Server,
    /// A client that polls the servers.
    Client(Client),
}
const _: () = explorable::<ClockSync>();

/// A client's outstanding requests and its estimate of the clock offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Client {
    /// The number of the next request.
    next: u64,
    /// The send time of each outstanding request, by request number.
    requests: SortedMap<u64, Stamps>,
    /// The most recent samples, oldest first.
    samples: VecDeque<Sample>,
    /// The estimated offset to add to the wall clock, in nanoseconds. `None` before the first
    /// sample.
    offset: Option<i64>,
}

/// Simultaneous readings of a node's wall clock and monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Stamps {
    wall: LocalTime,
    monotonic: LocalTime,
}

/// The result of one exchange with a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Sample {
    /// The server's time minus the client's wall clock, in nanoseconds.
    offset: i64,
    /// The measured round-trip time.
    delay: Span,
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Responds to requests with its wall clock, which is the reference time.
    Server,
    /// Estimates the offset between its own wall clock and the server's.
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Server, RoleInfo::new("server", "servers", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 3).called()),
    ];
}

/// The algorithm that estimates a client's clock offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Method {
    /// Cristian's algorithm: the server's timestamp plus half the round-trip time (Cristian 1989).
    Cristian,
    /// NTP's four-timestamp calculation, which excludes server processing time (RFC 5905,
    /// section 8).
    #[default]
    Ntp,
}

/// Clock synchronisation settings: the `[clock-sync]` table.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Algorithm that estimates the clock offset. Default `ntp`.
    pub method: Method,
    /// Poll interval. Must be positive. Default 1s; NTP uses 64s to 1024s (RFC 5905, section 7.3).
    #[schemars(transform = limits::period)]
    pub interval: Span,
    /// Number of recent samples that a client keeps. It uses the one with the shortest round-trip
    /// time. 1 to 64. Default 8 (the clock filter of RFC 5905, section 10).
    #[schemars(range(min = 1, max = 64))]
    pub samples: u32,
}
impl Default for Config {
    fn default() -> Config {
        Config { method: Method::Ntp, interval: Span::secs(1), samples: 8 }
    }
}
impl protocol::Config for Config {
    const STARTER: Option<&'static str> = Some(
        r#"
[clock-sync]
method = "ntp"            # or "cristian"
interval = "1s"

[[expect]]
error_within_half_the_round_trip = true
"#,
    );

    fn review(&self, _round_trip: Span) -> Vec<ConfigDiagnostic> {
        let mut remarks = Vec::new();
        if self.interval == Span::ZERO {
            remarks.push(error("interval", "`interval` must be greater than zero"));
        }
        if !(1..=64).contains(&self.samples) {
            remarks.push(error("samples", "`samples` is out of range"));
        }
        remarks
    }
}

fn error(key: &'static str, message: &str) -> ConfigDiagnostic {
    let help = match key {
        "interval" => "use a duration such as \"1s\"",
        _ => "use a value from 1 to 64; the default is 8",
    };
    ConfigDiagnostic { key, is_error: true, message: message.to_owned(), help: help.to_owned() }
}

/// A time request or its response. The timestamps are readings of the server's wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[allow(missing_docs)]
pub enum Message {
    Ask { number: u64 },
    Answer { number: u64, received: LocalTime, sent: LocalTime },
}
kinds!(Message { Ask, Answer });
impl protocol::Message for Message {
    fn size(&self) -> u32 {
        48 // the header of an NTP packet (RFC 5905, section 7.3)
    }
    fn digest(&self, digest: &mut Digest) {
        match *self {
            Message::Ask { number } => digest.word(number),
            Message::Answer { number, received, sent } => {
                digest.word(number);
                digest.word(received.0);
                digest.word(sent.0);
            }
        }
    }
}

/// The timer that makes a client send its next request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Timer {
    Poll,
}
kinds!(Timer { Poll });

/// The events that the invariant checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A client sent a request.
    Asked {
        /// The request number.
        number: u64,
    },
    /// A server read its wall clock to respond to a request.
    Told {
        /// The client that sent the request.
        to: NodeId,
        /// The request number.
        number: u64,
        /// The server's wall clock reading.
        wall: LocalTime,
    },
    /// A client computed a sample from a response.
    Estimated {
        /// The request number.
        number: u64,
        /// The server's timestamp in the response.
        told: LocalTime,
        /// The client's wall clock reading when the response arrived.
        wall: LocalTime,
        /// The estimated offset to add to `wall`, in nanoseconds.
        offset: i64,
        /// The round-trip time, as measured by the client.
        delay: Span,
    },
}
kinds!(Event { Asked, Told, Estimated });

impl Protocol for ClockSync {
    const NAME: &'static str = "clock-sync";
    const SUMMARY: &'static str =
        "clock synchronisation with a time server (Cristian's algorithm, NTP)";
    const INVARIANTS: &'static [Invariant<Event>] =
        &[invariants::error_within_half_the_round_trip::INVARIANT];
    const PROBES: &'static [Probe] = &[Probe {
        name: "answers_before_questions",
        sentence: "a wall clock stepped backwards between a request and its response",
    }];
    const METRICS: &'static [&'static str] =
        &["answers", "estimate_ns_max", "estimate_back_ns_max", "round_trip_ns_max"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] =
        &[("answers", "estimates"), ("round_trip_ns_max", "longest round trip")];
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = Clock;
    type Message = Message;
    type Timer = Timer;
    type Record = (); // nothing is written to disk
    type Event = Event;

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(Uses::default().with(Feature::WallClock))
    }

    fn boot(boot: Boot<'_, ClockSync>, fx: &mut Effects<'_, ClockSync>) -> ClockSync {
        match boot.role {
            Role::Server => ClockSync::Server,
            Role::Client => {
                let mut client = Client { next: fx.incarnation() << 32, ..Client::default() };
                client.poll(fx);
                ClockSync::Client(client)
            }
        }
    }

    fn step(&mut self, input: Input<ClockSync>, fx: &mut Effects<'_, ClockSync>) {
        match (self, input) {
            (ClockSync::Server, Input::Message { from, body: Message::Ask { number } }) => {
                let wall = fx.wall();
                fx.emit(Event::Told { to: from, number, wall });
                // A step takes no simulated time, so the receive and send timestamps are equal.
                fx.send(from, Message::Answer { number, received: wall, sent: wall });
            }
            (ClockSync::Client(client), Input::Timer(Timer::Poll)) => client.poll(fx),
            (
                ClockSync::Client(client),
                Input::Message { body: Message::Answer { number, received, sent }, .. },
            ) => client.on_response(number, received, sent, fx),
            (ClockSync::Client(client), Input::Call { id, .. }) => client.reply_with_time(id, fx),
            _ => {}
        }
    }

    fn assess(_: &Self::Config, run: &mut Assessment) {
        run.needs_role("server");
        run.accepts_any_reply();
    }

    fn view(&self, view: &mut View) {
        if let ClockSync::Client(client) = self {
            view.field("offset_ns", format!("{:?}", client.offset));
            view.field("samples", client.samples.len());
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

impl Client {
    /// Sends a request to a random server and schedules the next poll. Lost requests are not
    /// retried.
    fn poll(&mut self, fx: &mut Effects<'_, ClockSync>) {
        let number = self.next;
        self.next += 1;
        self.requests.insert(number, Stamps { wall: fx.wall(), monotonic: fx.now() });
        if self.requests.len() > 64 {
            self.requests.pop_first();
        }
        fx.emit(Event::Asked { number });
        let servers: Vec<NodeId> = fx.all(Role::Server).collect();
        let Ok(index) = usize::try_from(fx.pick(servers.len() as u64)) else { return };
        fx.send(servers[index], Message::Ask { number });
        fx.arm(Timer::Poll, fx.config().interval);
    }

    /// Computes a sample from a server's response and updates the offset estimate.
    fn on_response(
        &mut self,
        number: u64,
        received: LocalTime,
        sent: LocalTime,
        fx: &mut Effects<'_, ClockSync>,
    ) {
        let Some(request) = self.requests.remove(&number) else { return };
        let sample = match fx.config().method {
            Method::Cristian => Some(cristian(request, sent, fx)),
            Method::Ntp => ntp(request, (received, sent), fx),
        };
        let Some(sample) = sample else {
            fx.count("answers_before_questions", 1);
            return;
        };
        let Sample { offset, delay } = sample;
        fx.count("answers", 1);
        fx.emit(Event::Estimated { number, told: sent, wall: fx.wall(), offset, delay });
        fx.gauge("round_trip_ns", i64::try_from(sample.delay.0).unwrap_or(i64::MAX));
        self.samples.push_back(sample);
        while self.samples.len() > fx.config().samples as usize {
            self.samples.pop_front();
        }
        // Among samples with equal delay, prefer the newest, because clocks drift.
        let best = self.samples.iter().rev().min_by_key(|sample| sample.delay);
        self.offset = best.map(|best| best.offset);
        // A gauge keeps only its maximum, so record the negated offset too, to capture the most
        // negative estimate.
        let offset = self.offset.unwrap_or(0);
        fx.gauge("estimate_ns", offset);
        fx.gauge("estimate_back_ns", offset.saturating_neg());
    }

    /// Replies to a call with the corrected time. The call fails if there is no estimate yet.
    fn reply_with_time(&self, call: CallId, fx: &mut Effects<'_, ClockSync>) {
        match self.offset {
            Some(offset) => fx.reply(call, Now::at(fx.wall(), offset)),
            None => fx.reply(call, Outcome::Failed),
        }
    }
}

/// Cristian's algorithm: the server's time is `sent` plus half the round-trip time. The round trip
/// is measured with the monotonic clock, which does not jump.
fn cristian(request: Stamps, sent: LocalTime, fx: &mut Effects<'_, ClockSync>) -> Sample {
    let delay = fx.now().since(request.monotonic);
    let return_delay = mutant!(fx, Bug::WholeRoundTrip, delay.0 / 2, delay.0);
    let server = i128::from(sent.0) + i128::from(return_delay);
    Sample { offset: saturate_to_i64(server - i128::from(fx.wall().0)), delay }
}

/// NTP's calculation. The request leaves at t1 and arrives at t2; the response leaves at t3 and
/// arrives at t4. The offset is ((t2 - t1) + (t3 - t4)) / 2, and the delay is
/// (t4 - t1) - (t3 - t2).
///
/// Returns `None` if the delay is negative, which means that the wall clock stepped backwards.
fn ntp(
    request: Stamps,
    (received, sent): (LocalTime, LocalTime),
    fx: &mut Effects<'_, ClockSync>,
) -> Option<Sample> {
    let of = |stamp: LocalTime| i128::from(stamp.0);
    let [t1, t2, t3, t4] = [request.wall, received, sent, fx.wall()].map(of);
    let round_trip = (t4 - t1) - (t3 - t2);
    let delay = Span(u64::try_from(round_trip).ok()?);
    Some(Sample { offset: saturate_to_i64(((t2 - t1) + (t3 - t4)).div_euclid(2)), delay })
}

fn saturate_to_i64(nanos: i128) -> i64 {
    i64::try_from(nanos).unwrap_or(if nanos < 0 { i64::MIN } else { i64::MAX })
}
