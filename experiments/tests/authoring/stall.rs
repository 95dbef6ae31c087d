//! Tests calls that never complete.

use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::authoring::*;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::protocol::{Boot, Input, Protocol};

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

/// Never replies. After 13 s, it answers each of its own messages with two more.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LateStorm;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Start,
}
rehearsal_sim::kinds!(Timer { Start });

impl Protocol for LateStorm {
    declare!("late-storm", Service = RegisterService, Message = Unused, Timer = Timer);

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        fx.arm(Timer::Start, rehearsal_sim::time::Span::secs(13));
        LateStorm
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        STEPS.set(STEPS.get() + 1);
        if !matches!(input, Input::Call { .. }) {
            let other = rehearsal_sim::protocol::NodeId(1 - fx.me().0);
            fx.send(other, Unused);
            fx.send(other, Unused);
        }
    }
}

#[test]
fn a_storm_ends_the_continuation_of_a_stalled_run_early() {
    let scenario = r#"
        protocol = "late-storm"
        duration = "12s"
        cluster.peers = 2
        workload = { rate = "10/s", stop = "4s" }
    "#;
    let catalog = [Entry::shared::<LateStorm>()];
    let failure = rehearsal_experiments::try_check(scenario, [1], &catalog).unwrap_err();
    assert!(failure.contains("violated: progress"), "{failure}");
    assert!((2_000..200_000).contains(&STEPS.get()), "{} steps", STEPS.get());
}
