//! Tests the search in `Scenarios`: fault budgets, typed failures and the final exhaustive search.

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::prop::FailureKind;

/// Three peers that fail under the condition that `FLAW` selects. Node 0 broadcasts a numbered
/// message every 100 ms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Fragile<const FLAW: u8> {
    sent: u64,
    seen: Vec<u64>,
}

/// The flaw that fails when two nodes are down at once.
const TWO_DOWN: u8 = 0;
/// The flaw that fails when a duplicate arrives at least ten messages after the original.
const LATE_COPY: u8 = 1;
/// The flaw that fails when a timer fires early.
const EARLY_TIMER: u8 = 2;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Number(u64);
message!(Number);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Tick,
}
kinds!(Timer { Tick });

impl<const FLAW: u8> Protocol for Fragile<FLAW> {
    declare!("fragile", Message = Number, Timer = Timer);
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(|checks| {
        checks.states("majority", "two nodes are up", |(), cluster| {
            let has_started = cluster.nodes().any(|(_, node)| node.sent > 0);
            holds!(FLAW != TWO_DOWN || !has_started || cluster.nodes().count() > 1, "two are down")
        });
    });

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        fx.arm(Timer::Tick, Span::millis(100));
        Self::default()
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match input {
            Input::Timer(Timer::Tick) => {
                self.sent += 1;
                let is_early = fx.incarnation() == 0 && fx.now().0 < self.sent * 100_000_000;
                assert!(FLAW != EARLY_TIMER || !is_early, "early");
                if fx.me() == NodeId(0) {
                    fx.broadcast(Peer, Number(fx.incarnation() * 1_000 + self.sent));
                }
                fx.arm(Timer::Tick, Span::millis(100));
            }
            Input::Message { body: Number(number), .. } => {
                let is_late = self.seen.iter().rev().skip(10).any(|seen| *seen == number);
                assert!(FLAW != LATE_COPY || !is_late, "late copy");
                self.seen.push(number);
            }
            _ => {}
        }
    }
}

fn test<const FLAW: u8>() -> Scenarios {
    Scenarios::of::<Fragile<FLAW>>().regressions(None).cases(48)
}

#[test]
#[ignore = "full tier"]
fn only_an_explicit_fault_budget_applies_to_every_run() {
    let failure = test::<TWO_DOWN>().run().unwrap_err();
    assert_eq!(
        (failure.kind, failure.property.as_deref()),
        (FailureKind::Violated, Some("majority"))
    );
    let scenario = failure.scenario.unwrap();
    assert!(!scenario.contains("budget"), "{scenario}");
    let catalog = [Entry::of::<Fragile<TWO_DOWN>>()];
    assert!(rehearsal_experiments::try_check(&scenario, failure.seed, &catalog).is_err());
    let coverage = test::<TWO_DOWN>().fault_budget(1).run().unwrap();
    assert!(coverage.runs >= 48 * 3 / 2 && coverage.useful_runs == coverage.runs, "{coverage}");
    assert!(test::<TWO_DOWN>().fault_budget(2).run().is_err());
}

#[test]
#[ignore = "full tier"]
fn old_messages_arrive_again_only_on_a_network_that_duplicates() {
    assert!(test::<LATE_COPY>().try_check().unwrap_err().contains("late copy"));
    let latency = rehearsal_experiments::prop::Latency::Constant(1_000);
    let network =
        rehearsal_experiments::prop::Network { latency, loss: 0, duplicate: 0, is_fifo: false };
    test::<LATE_COPY>().network(proptest::strategy::Just(network)).run().unwrap();
}

#[test]
#[ignore = "full tier"]
fn timers_fire_early_only_on_request() {
    test::<EARLY_TIMER>().run().unwrap();
    assert!(
        test::<EARLY_TIMER>()
            .with(FaultKind::EarlyTimer)
            .try_check()
            .unwrap_err()
            .contains("early")
    );
}

#[test]
#[ignore = "full tier"]
fn a_fault_in_tables_that_never_occurs_is_reported() {
    let faults = "[[fault]]\nat = '1s'\npause = 'n1'\nfor = '1ms'\n\
                  [[fault]]\non = { message = 'Number', nth = 100000 }\ncrash = 'it'";
    let coverage = test::<EARLY_TIMER>().tables(faults).run().unwrap().to_string();
    assert!(coverage.lines().any(|line| line.ends_with("never occurred: #2")), "{coverage}");
}

#[test]
fn a_disk_table_replaces_the_generated_one() {
    test::<EARLY_TIMER>().tables("[disk]\nsync_latency = '3ms'").run().unwrap();
}

#[test]
fn failures_have_a_kind() {
    let kind = |test: Scenarios| test.run().unwrap_err().kind;
    assert_eq!(kind(test::<EARLY_TIMER>().tables("[typo]")), FailureKind::Invalid);
    assert_eq!(kind(test::<EARLY_TIMER>().bug("unknown")), FailureKind::Invalid);
    assert_eq!(kind(test::<EARLY_TIMER>().cases(0)), FailureKind::Inconclusive);
}

/// Violates its invariant only if six messages arrive in one particular order out of the 720
/// possible.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lock(Vec<u64>);

impl Protocol for Lock {
    declare!("lock", Message = Number);
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(|checks| {
        checks.states("closed", "the order is not the combination", |(), cluster| {
            holds!(cluster.nodes().all(|(_, node)| node.0 != [3, 0, 5, 1, 4, 2]), "it is open")
        });
    });

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        if fx.me() == NodeId(0) {
            (0..6).for_each(|number| fx.send(NodeId(1), Number(number)));
        }
        Lock(Vec::new())
    }

    fn step(&mut self, input: Input<Self>, _: &mut Effects<'_, Self>) {
        if let Input::Message { body: Number(number), .. } = input {
            self.0.push(number);
        }
    }
}

#[test]
fn an_explorable_protocol_is_also_searched_exhaustively() {
    let test = |entry| {
        let latency = rehearsal_experiments::prop::Latency::Constant(1_000);
        let network =
            rehearsal_experiments::prop::Network { latency, loss: 0, duplicate: 0, is_fifo: false };
        let test = Scenarios::new(entry).network(proptest::strategy::Just(network));
        test.spare("peers").cases(32).regressions(None).run()
    };
    test(Entry::of::<Lock>()).unwrap();
    let failure = test(Entry::explorable::<Lock>()).unwrap_err();
    assert_eq!(failure.property.as_deref(), Some("closed"), "{failure}");
}
