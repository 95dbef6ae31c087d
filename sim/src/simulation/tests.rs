//! Tests that need the engine's internals, such as bounded memory use and independence from
//! monitors.

mod conservation;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::checks::ActiveMonitor;
use super::queue::EventQueue;
use super::{Simulation, bit};
use crate::bug::NoBugs;
use crate::distribution::{Distribution, KeyDistribution};
use crate::effects::Effects;
use crate::invariant::{Cluster, Invariant, InvariantViolation, Monitor, ObservedEvent};
use crate::kinds;
use crate::plan::{Clock, Disk, ErasedConfig, Fault, Load, Network, Plan, PlannedFault};
use crate::plan::{PlannedNode, Processor, Target, Workload};
use crate::protocol::{Boot, Input, Kinds, Message, NoConfig, NodeId, Protocol, Role, RoleInfo};
use crate::random::Probability;
use crate::record::{FieldChange, RowKind};
use crate::service::{Operation, OperationParams, Sequential, Service};
use crate::time::{SimTime, Span};
use crate::view::View;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Peer {
    Peer,
}
impl Role for Peer {
    const ALL: &'static [(Peer, RoleInfo)] =
        &[(Peer::Peer, RoleInfo::new("peer", "peers", 3).called())];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Signal {
    Beat,
    Silence,
    Lease,
}
kinds!(Signal { Beat, Silence, Lease });
impl Message for Signal {}
impl Operation for Signal {
    const KINDS: &'static [&'static str] = &["beat"];
    fn kind(&self) -> usize {
        0
    }
    fn object(&self) -> u64 {
        0
    }
}

/// A test protocol that sends a heartbeat to every node, including the sender, every 10 ms. Each
/// received message re-arms two timers that rarely fire. A node's own heartbeat also causes a disk
/// write.
#[derive(Debug, Default)]
struct Heartbeat {
    received: u64,
    last: Option<NodeId>,
}
impl Service for Heartbeat {
    type Operation = Signal;
    type Reply = ();
    type Model = Heartbeat;
    fn compose(_: &OperationParams) -> Signal {
        Signal::Beat
    }
}
impl Sequential for Heartbeat {
    type Operation = Signal;
    type Reply = ();
    type State = ();
    fn initial() {}
    fn apply((): &(), _: &Signal) -> ((), ()) {
        ((), ())
    }
}
impl Protocol for Heartbeat {
    const NAME: &'static str = "heart";
    const SUMMARY: &'static str = "beats";
    const INVARIANTS: &'static [Invariant<Signal>] = &[Invariant {
        name: "leases_are_told",
        sentence: "somebody reads every event",
        citation: "",
        new: |_| Box::new(Reader(0)),
    }];
    type Bug = NoBugs;
    type Config = NoConfig;
    type Role = Peer;
    type Service = Heartbeat;
    type Message = Signal;
    type Timer = Signal;
    type Record = u64;
    type Event = Signal;

    fn boot(_: Boot<'_, Heartbeat>, fx: &mut Effects<'_, Heartbeat>) -> Heartbeat {
        fx.arm(Signal::Beat, Span::ZERO..Span::millis(10));
        Heartbeat::default()
    }

    fn view(&self, view: &mut View) {
        view.field("heard", self.received);
        if self.received.is_multiple_of(3) {
            view.field("last", format!("{:?}", self.last));
        }
    }

    fn step(&mut self, input: Input<Heartbeat>, fx: &mut Effects<'_, Heartbeat>) {
        match input {
            Input::Message { from, .. } => {
                (self.received, self.last) = (self.received + 1, Some(from));
                fx.arm(Signal::Silence, Span::secs(3600));
                fx.disarm(Signal::Lease);
                fx.arm(Signal::Lease, Span::secs(1));
                if from == fx.me() {
                    fx.rewrite(vec![1]);
                    fx.emit_synced(Signal::Lease);
                }
            }
            Input::Timer(_) => {
                fx.arm(Signal::Beat, Span::millis(10));
                fx.all(Peer::Peer).collect::<Vec<NodeId>>().into_iter().for_each(|peer| {
                    fx.send(peer, Signal::Beat);
                });
            }
            Input::Call { id, .. } => fx.reply(id, ()),
            Input::Refused { .. } | Input::WriteFailed { .. } => {}
        }
    }
}

/// A monitor that reads every event and never fails.
struct Reader(u64);
impl Monitor<Signal> for Reader {
    fn read(&mut self, _: &ObservedEvent<'_, Signal>) -> Result<(), InvariantViolation> {
        self.0 += 1;
        Ok(())
    }
}

/// A monitor that subscribes only to `Silence` until it reads one, and to all events afterwards.
struct LazyMonitor {
    is_awake: bool,
}
impl Monitor<Signal> for LazyMonitor {
    fn kinds(&self) -> &'static [&'static str] {
        if self.is_awake { &[] } else { &["Silence"] }
    }
    fn wakes_with(&self) -> &'static [&'static str] {
        &["Silence"]
    }
    fn read(&mut self, _: &ObservedEvent<'_, Signal>) -> Result<(), InvariantViolation> {
        self.is_awake = true;
        Ok(())
    }
}

fn plan() -> Plan {
    let fault = |n: u64| {
        let fault = match n % 2 {
            0 => Fault::Crash(Target::Nodes(vec![NodeId(0)])),
            _ => Fault::Pause(Target::Nodes(vec![NodeId(1)])),
        };
        PlannedFault::once(SimTime(n * 3_000_000_000), Some(Span::millis(700)), fault)
    };
    Plan {
        scenario: String::new(),
        title: String::new(),
        seed: 1,
        duration: Span::secs(700),
        nodes: (1..=3).map(|n| PlannedNode::new(format!("n{n}"), 0)).collect(),
        network: Network {
            latency: Distribution::Exponential { mean: Span::millis(2) },
            loss: Probability::from_f64(0.01).expect("a probability"),
            duplicate: Probability::from_f64(0.01).expect("a probability"),
            ..Network::default()
        },
        processor: Processor::default(),
        clock: Clock::default(),
        disk: Disk::new(Distribution::Constant(Span::millis(1))),
        workload: Some(Workload {
            load: Load::Open { gap: Distribution::Constant(Span::millis(2)) },
            keys: KeyDistribution::Uniform { count: 1 },
            hot: None,
            size: None,
            mix: vec![(0, 1)],
            start: SimTime::ZERO,
            stop: None,
        }),
        heal: None,
        ends_on: None,
        faults: (1..200).map(fault).collect(),
        expectations: Vec::new(),
        config: ErasedConfig(Arc::new(NoConfig {})),
        bugs: Vec::new(),
        supervisor: crate::plan::Supervisor::default(),
        limits: crate::plan::Limits::default(),
        laws: super::PlanCache::default(),
    }
}

#[test]
#[ignore = "full tier"]
fn memory_stays_bounded_over_a_million_events() {
    let plan = plan();
    let mut simulation = Simulation::<Heartbeat>::new(&plan, 1, 0);
    simulation.run_loop();
    let env = &simulation.env;
    assert!(env.events > 1_000_000, "{}", env.events);
    assert!(env.messages.in_flight < 100 && env.messages.delivered > 300_000);
    // About 6 messages, 9 timers, 3 syncs and 200 faults are pending at a time. A pause queues 140
    // inputs.
    let (queue, most) = (&simulation.queue, 600);
    assert!(queue.len() < most && queue.capacity() < most, "{} {}", queue.len(), queue.capacity());
    assert!(simulation.buffer.capacity() < 100);
    assert!(simulation.host.client_history.is_empty());
    assert!(
        simulation.nodes.iter().all(|node| node.timers.names().len() <= 3 && node.inbox.len() < 10)
    );
}

#[test]
#[ignore = "full tier"]
fn the_shared_engine_gives_the_same_record() {
    use crate::catalog::Entry;
    let plan = Plan { duration: Span::secs(8), ..plan() };
    let options =
        crate::plan::RunOptions { trace_rows: usize::MAX, ..crate::plan::RunOptions::QUIET };
    let record = |entry: Entry, seed| {
        let record = (entry.run)(&plan, seed, &options);
        assert!(record.head.metrics["crashes"] > 0 && record.head.operations.ok > 1_000);
        serde_json::to_string(&record).unwrap()
    };
    let dedicated = record(Entry::of::<Heartbeat>(), 1);
    assert!(record(Entry::shared::<Heartbeat>(), 1) == dedicated);
    assert!(record(Entry::shared::<Heartbeat>(), 2) != dedicated);
}

#[test]
#[ignore = "full tier"]
fn observers_change_nothing() {
    let plan = Plan { duration: Span::secs(20), ..plan() };
    let run = |monitored: bool| {
        let mut simulation = Simulation::<Heartbeat>::new(&plan, 1, usize::MAX);
        assert_eq!(simulation.host.monitors.len(), 1);
        if !monitored {
            simulation.host.monitors.clear();
        }
        simulation.run_loop();
        let events = simulation.env.events;
        let rows = simulation.env.tracer.as_mut().expect("the run is traced").drain();
        (simulation.env.digest, events, rows)
    };
    let (monitored, unmonitored) = (run(true), run(false));
    assert!(monitored.1 > 10_000, "{} events", monitored.1);
    assert_eq!(monitored, unmonitored);
}

#[test]
fn a_monitor_can_widen_its_subscriptions() {
    const LAZY: Invariant<Signal> = Invariant {
        name: "sleeper",
        sentence: "",
        citation: "",
        new: |_| Box::new(LazyMonitor { is_awake: false }),
    };
    let plan = plan();
    let mut simulation = Simulation::<Heartbeat>::new(&plan, 1, 0);
    simulation.host.monitors = vec![ActiveMonitor::new(&LAZY, &Cluster::new(Arc::new([]), 0))];
    let mut reads_after = |signal| {
        simulation.emit_event(NodeId(0), &signal);
        simulation.host.monitors[0].kinds
    };
    let silence = bit(Kinds::kind(&Signal::Silence));
    assert_eq!([Signal::Beat, Signal::Lease].map(&mut reads_after), [silence; 2]);
    assert_eq!([Signal::Silence, Signal::Beat].map(&mut reads_after), [u64::MAX; 2]);
}

/// Replaying a node's view rows since its latest boot gives its final view.
#[test]
fn view_rows_reconstruct_node_views() {
    let plan = Plan { duration: Span::secs(20), ..plan() };
    let mut simulation = Simulation::<Heartbeat>::new(&plan, 1, usize::MAX);
    simulation.run_loop();
    let rows = simulation.env.tracer.as_mut().expect("the run is traced").drain();
    let mut shown = vec![BTreeMap::new(); plan.nodes.len()];
    for row in &rows {
        let Some(shown) = row.node.map(|node| &mut shown[node as usize]) else { continue };
        match row.kind {
            RowKind::Boot => shown.clear(),
            RowKind::View => assert_ne!(row.changes, [], "{row:?}"),
            _ => {}
        }
        for FieldChange { field, from, to } in &row.changes {
            let before = match to {
                Some(to) => shown.insert(field.clone(), to.clone()),
                None => shown.remove(field),
            };
            assert_eq!(&before, from, "{row:?}");
        }
    }
    let of = |kind| rows.iter().filter(|row| row.kind == kind).count();
    assert!(of(RowKind::View) > 5_000 && of(RowKind::Boot) > 5, "{} rows", rows.len());
    for (node, shown) in simulation.nodes.iter().zip(shown) {
        let mut view = View::default();
        node.state.as_ref().expect("all nodes are up at the end").view(&mut view);
        let named = |(name, value): (&str, String)| {
            (name.to_owned(), simulation.env.with_node_names(&value))
        };
        assert_eq!(view.fields.into_iter().map(named).collect::<BTreeMap<_, _>>(), shown);
    }
}
