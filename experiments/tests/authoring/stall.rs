//! Tests calls that never complete.

use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::authoring::*;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::protocol::{Boot, Input, NodeId, Protocol};
use rehearsal_sim::time::Span;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Unused;
message!(Unused);

/// Ignores `Input::WriteFailed`, and so never replies to a call whose write failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Store;

impl Protocol for Store {
    declare!("store", Service = RegisterService, Message = Unused);

    fn boot(_: Boot<'_, Self>, _: &mut Effects<'_, Self>) -> Self {
        Store
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        if let Input::Call { id, operation } = input {
            fx.append(());
            fx.reply_synced(id, RegisterService::apply(&None, &operation).1);
        }
    }
}

#[test]
fn a_stall_shows_the_pending_call_and_its_failed_write() {
    let scenario = br#"
        protocol = "store"
        duration = "12s"
        cluster.peers = 1
        workload = { rate = "10/s", stop = "4s" }
        fault = [{ at = "1s", for = "1s", write_error = "n1" }]
    "#;
    let loaded = load_text(scenario, &Request::of("stall"), &[Entry::of::<Store>()]).unwrap();
    let record =
        rehearsal_experiments::exec::run(&loaded.entry, &loaded.plan, 1, &RunOptions::TRACED)
            .unwrap();
    let chain = record.causal_chain(&record.head.violations[0]);
    let steps: Vec<_> = chain.iter().map(|row| record.describe(row).1).collect();
    let expected = ["disk write failure:", "starts call", "fails to sync", "ends call"];
    assert_eq!(steps.len(), expected.len(), "{steps:#?}");
    assert!(steps.iter().zip(expected).all(|(step, start)| step.starts_with(start)), "{steps:#?}");
}

thread_local!(static STEPS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });

/// Never replies. From 13 s on, it starts a message every 50 ms, and answers each with `COPIES` more.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LateStorm<const COPIES: u8>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Start,
}
rehearsal_sim::kinds!(Timer { Start });

impl<const COPIES: u8> Protocol for LateStorm<COPIES> {
    declare!("late-storm", Service = RegisterService, Message = Unused, Timer = Timer);

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        fx.arm(Timer::Start, Span::secs(13));
        LateStorm
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        STEPS.set(STEPS.get() + 1);
        match input {
            Input::Call { .. } => return,
            Input::Timer(timer) => fx.arm(timer, Span::millis(50)),
            _ => {}
        }
        for _ in 0..COPIES {
            fx.send(NodeId(1 - fx.me().0), Unused);
        }
    }
}

#[test]
#[ignore = "full tier"]
fn a_storm_ends_the_continuation_of_a_stalled_run_early() {
    let scenario = r#"
        protocol = "late-storm"
        duration = "12s"
        cluster.peers = 2
        network.latency = "50ms"
        workload = { rate = "10/s", stop = "4s" }
    "#;
    // Without a limit, the linear storm takes 1.9 million steps in each of two continuations, and the
    // exponential one takes a million.
    let (linear, exponential) = (Entry::shared::<LateStorm<1>>(), Entry::shared::<LateStorm<2>>());
    for (entry, max_steps) in [(linear, 1_200_000), (exponential, 600_000)] {
        STEPS.set(0);
        let failure = rehearsal_experiments::try_check(scenario, [1], &[entry]).unwrap_err();
        assert!(failure.contains("violated: progress"), "{failure}");
        assert!((500_000..max_steps).contains(&STEPS.get()), "{} steps", STEPS.get());
    }
}
