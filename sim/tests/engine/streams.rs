//! Tests streams: several connections per pair of nodes, beside datagrams. Packets take 1 ms.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::plan::{Fault, Plan, PlannedFault, RunOptions};
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, Kinds, NodeId, Protocol, StreamId,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::Uses;
use rehearsal_sim::{declare, kinds};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::Do::{Close, Datagram, Listen, Open, Reset, Send, StopListening};
use crate::plans::{MS, erased, fault, nodes, notes, plan, probability};

/// n1 opens every stream, to port 80 of n2. The first number is the stream's.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
enum Do {
    Listen,
    StopListening,
    Open(u64),
    Close(u64),
    Reset(u64),
    Send(u64, u64),
    Datagram(u64),
}
kinds!(Do { Listen, StopListening, Open, Close, Reset, Send, Datagram });

impl protocol::Message for Do {
    fn stream(&self) -> Option<StreamId> {
        if let Send(number, _) = self { Some(stream(*number)) } else { None }
    }
}

fn stream(number: u64) -> StreamId {
    StreamId::new(NodeId(0), 80, number)
}

/// The actions of the nodes' first incarnations, as `(millisecond, node, action)`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct Actions(Vec<(u64, u32, Do)>);
impl protocol::Config for Actions {}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Action(usize),
}
kinds!(Timer { Action });

struct Received(String);

impl std::fmt::Debug for Received {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "<{}>", self.0)
    }
}

impl Kinds for Received {
    const KINDS: &'static [&'static str] = &["Received"];
    fn kind(&self) -> usize {
        0
    }
}

#[derive(Debug)]
struct Streams;

impl Protocol for Streams {
    declare!("streams", Message = Do, Config = Actions, Timer = Timer, Event = Received);

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        for (index, (at, node, _)) in fx.config().0.iter().enumerate() {
            if *node == fx.me().0 && fx.incarnation() == 0 {
                fx.arm(Timer::Action(index), Span::millis(*at));
            }
        }
        Streams
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        let peer = NodeId(1 - fx.me().0);
        match input {
            Input::Timer(Timer::Action(index)) => match fx.config().0[index].2 {
                Listen => fx.listen(80),
                StopListening => fx.stop_listening(80),
                Open(number) => fx.open_stream(peer, stream(number)),
                Close(number) => fx.close_stream(peer, stream(number)),
                Reset(number) => fx.reset_stream(peer, stream(number)),
                message @ (Send(..) | Datagram(_)) => fx.send(peer, message),
            },
            Input::Message { body, .. } => {
                fx.emit(Received(format!("{} {body:?}", fx.now().0 / MS)));
            }
            _ => {}
        }
    }

    fn stream_event(
        &mut self,
        _: NodeId,
        stream: StreamId,
        event: ConnectionEvent,
        fx: &mut Effects<'_, Self>,
    ) {
        fx.emit(Received(format!("{} {event:?}({})", fx.now().0 / MS, stream.number)));
    }

    fn uses(_: &Actions) -> Option<Uses> {
        Some(Uses::default().streams())
    }
}

/// n2 listens from the start.
fn pair(actions: &[(u64, u32, Do)], faults: &[PlannedFault]) -> Plan {
    let mut plan = plan(2, 0, erased(Actions([&[(0, 1, Listen)], actions].concat())));
    (plan.duration, plan.faults) = (Span::secs(100), faults.to_vec());
    plan
}

/// What each node received. Both copies of the engine must agree.
fn received(plan: &Plan) -> [String; 2] {
    let [direct, shared] = [Entry::of::<Streams>(), Entry::shared::<Streams>()].map(|entry| {
        let record = (entry.run)(plan, 1, &RunOptions::TRACED);
        assert_eq!(record.trace.violated_invariant(&record.head.messages), None);
        assert_eq!(record.head.messages.in_flight, 0);
        [0, 1].map(|node| {
            let notes = notes(&record, node);
            let texts = notes.iter().filter_map(|note| note.split_once('<')?.1.strip_suffix('>'));
            texts.collect::<Vec<_>>().join(", ")
        })
    });
    assert_eq!(direct, shared);
    direct
}

fn cut() -> Fault {
    Fault::OneWay { from: nodes(&[0]), to: nodes(&[1]) }
}

#[test]
fn a_retry_on_a_new_stream_overtakes_the_request() {
    let actions = [(0, 0, Open(1)), (10, 0, Send(1, 7)), (50, 0, Open(2)), (50, 0, Send(2, 8))];
    let n2 = "3 Established(1), 53 Established(2), 53 Send(2, 8), 213 Send(1, 7)";
    assert_eq!(
        received(&pair(&actions, &[fault(5, 30, cut())])),
        ["2 Established(1), 52 Established(2)", n2]
    );
}

#[test]
fn streams_end_separately_and_do_not_reopen() {
    let opens = [1, 2, 3].map(|number| (0, 0, Open(number)));
    let ends = [(10, 0, Send(1, 1)), (10, 0, Close(1)), (20, 1, Reset(2))];
    let sends = [1, 2, 3].map(|number| (30, 0, Send(number, 9)));
    let [n1, n2] = received(&pair(&[opens, ends, sends].concat(), &[]));
    assert!(n1.ends_with("2 Established(3), 21 Reset(2)"), "{n1}");
    assert!(n2.ends_with("3 Established(3), 11 Send(1, 1), 11 Closed(1), 31 Send(3, 9)"), "{n2}");
}

#[test]
fn a_port_without_a_listener_refuses_in_one_round_trip() {
    let actions = [(0, 0, Open(1)), (5, 1, StopListening), (10, 0, Open(2)), (20, 0, Send(1, 0))];
    let expected = ["2 Established(1), 12 Refused(2)", "3 Established(1), 21 Send(1, 0)"];
    assert_eq!(received(&pair(&actions, &[])), expected);
}

#[test]
fn a_crash_closes_streams_and_ports_and_a_power_failure_is_silent() {
    let actions = [(0, 0, Open(1)), (50, 0, Open(2)), (60, 0, Send(1, 0))];
    let n1 = |failure| received(&pair(&actions, &[fault(10, 10, failure)]))[0].clone();
    assert_eq!(n1(Fault::Crash(nodes(&[1]))), "2 Established(1), 11 Closed(1), 52 Refused(2)");
    assert_eq!(n1(Fault::PowerOff(nodes(&[1]))), "2 Established(1), 52 Refused(2), 62 Reset(1)");
}

#[test]
fn the_host_of_a_paused_process_accepts_streams() {
    let plan = pair(&[(10, 0, Open(1))], &[fault(5, 500, Fault::Pause(nodes(&[1])))]);
    assert_eq!(received(&plan)[0], "12 Established(1)");
}

#[test]
fn datagrams_stay_lossy_beside_reliable_streams() {
    let sends = (0..100).flat_map(|n| [(100 + n, 0, Send(1, n)), (100 + n, 0, Datagram(n))]);
    let actions: Vec<_> = [(0, 0, Open(1))].into_iter().chain(sends).collect();
    let lossy = pair(&actions, &[fault(90, 200, Fault::Loss(probability(0.3)))]);
    let slow = Fault::Slow { nodes: nodes(&[1]), step: Distribution::Constant(Span::millis(2)) };
    let mut overloaded = pair(&actions, &[fault(90, 200, slow)]);
    overloaded.processor.queue = Some(20);
    let mut switched_off = lossy.clone();
    switched_off.settings_mut().connections.enabled = Some(false);
    for plan in [lossy, overloaded, switched_off] {
        let [_, n2] = received(&plan);
        let numbers = n2.split("Send(1, ").skip(1).map(|rest| rest.split_once(')').unwrap().0);
        assert!(numbers.map(|n| n.parse::<u64>().unwrap()).eq(0..100), "{n2}");
        assert!((1..100).contains(&n2.matches("Datagram").count()), "{n2}");
    }
}
