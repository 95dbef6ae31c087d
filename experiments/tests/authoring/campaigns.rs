//! Tests that one failure does not hide the rest, and how panics and message storms are explained.

use std::time::Duration;

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::guided::Guided;
use rehearsal_experiments::prop::TestFailure;

/// Node 0 sends a numbered message to its peers every 100 ms.
#[derive(Debug, Default)]
struct Flawed<const FLAW: u8> {
    sent: u64,
    seen: Vec<u64>,
}

/// Panics on a duplicate, and in another way on a reordered message.
const TWO_PANICS: u8 = 0;
/// Answers every message, so that duplicates multiply.
const ECHO: u8 = 1;
/// Sends thousands of messages at once, which is no storm.
const BURST: u8 = 2;

#[derive(Clone, Debug)]
struct Number(u64);
message!(Number);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Tick,
}
kinds!(Timer { Tick });

impl<const FLAW: u8> Protocol for Flawed<FLAW> {
    declare!("flawed", Message = Number, Timer = Timer);
    const CHECKS: Option<fn(&mut Checks<Self>)> =
        Some(|checks| _ = checks.states("sound", "", |(), _| Checked::Holds));

    fn boot(_: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        if fx.me() == NodeId(0) && fx.incarnation() == 0 {
            fx.arm(Timer::Tick, Span::millis(100));
        }
        Self::default()
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match input {
            Input::Timer(Timer::Tick) => {
                for _ in 0..if FLAW == BURST { 1_500 } else { 1 } {
                    self.sent += 1;
                    fx.broadcast(Peer, Number(self.sent));
                }
                if FLAW == TWO_PANICS {
                    fx.arm(Timer::Tick, Span::millis(100));
                }
            }
            Input::Message { from, body } if FLAW == ECHO => fx.send(from, body),
            Input::Message { body: Number(number), .. } if FLAW == TWO_PANICS => {
                assert!(!self.seen.contains(&number), "{number} is a duplicate");
                assert!(self.seen.last() < Some(&number), "{number} is out of order");
                self.seen.push(number);
            }
            _ => {}
        }
    }
}

fn test<const FLAW: u8>() -> Scenarios {
    Scenarios::new(Entry::shared::<Flawed<FLAW>>()).regressions(None).cases(24)
}

fn what(failure: &TestFailure) -> String {
    failure.to_string().lines().find(|line| line.contains("what:")).unwrap().to_owned()
}

#[test]
fn a_test_that_keeps_going_reports_each_failure_once_and_replays_them() {
    let folder = tempfile::tempdir().unwrap();
    let test = || test::<TWO_PANICS>().regressions(Some(folder.path().into())).keep_going();
    let failure = test().run().unwrap_err();
    let [other] = failure.others() else { panic!("{failure}") };
    let both = what(&failure) + &what(other);
    assert!(both.contains("is a duplicate") && both.contains("is out of order"), "{both}");
    assert!(failure.to_string().contains("had 2 distinct failures"), "{failure}");
    assert!(failure.file.is_some() && other.file.is_some() && failure.file != other.file);
    let again = test().run().unwrap_err();
    assert_eq!((again.case, again.others().len(), again.others()[0].case), (None, 1, None));
}

#[test]
fn only_the_named_failure_is_accepted() {
    let test = || test::<TWO_PANICS>().accept("panicked: is a duplicate").accept("misspelled");
    assert!(what(&test().run().unwrap_err()).contains("out of order"));
    let coverage = test().accept("panicked: out of order").run().unwrap();
    assert!(coverage.accepted[0].1 > 0 && coverage.accepted[2].1 > 0, "{coverage}");
    assert!(coverage.to_string().contains("accepted, but never occurred: misspelled"));
}

#[test]
fn duplication_and_reordering_can_be_left_out() {
    let without_copies = || test::<TWO_PANICS>().without(FaultKind::Duplication);
    assert!(what(&without_copies().run().unwrap_err()).contains("out of order"));
    without_copies().without(FaultKind::Reordering).run().unwrap();
    let in_order = test::<TWO_PANICS>().without(FaultKind::Reordering).run().unwrap_err();
    assert!(in_order.scenario.unwrap().contains("order = \"fifo\""), "shrinking added reordering");
    let calm = test::<ECHO>().without(FaultKind::BackgroundLoss).without(FaultKind::TornWrite);
    let calm = calm.without(FaultKind::Reordering).strategy();
    let runner = &mut proptest::test_runner::TestRunner::deterministic();
    for _ in 0..60 {
        use proptest::strategy::{Strategy as _, ValueTree as _};
        let text = calm.new_tree(runner).unwrap().current().toml;
        let settings = text.split("[[fault]]").next().unwrap();
        assert!(!settings.contains("loss") && !settings.contains("torn"), "{text}");
        let overtakes = |fault: &str| fault.contains("clog") && fault.contains("messages");
        assert!(!text.split("[[fault]]").any(overtakes), "{text}");
    }
}

#[test]
fn a_used_up_time_budget_ends_the_test_without_a_pass() {
    let failure = test::<BURST>().time_budget(Duration::ZERO).run().unwrap_err();
    assert!(failure.to_string().contains("nothing was checked in 0"), "{failure}");
    assert_eq!(test::<BURST>().cases(2).time_budget(Duration::MAX).run().unwrap().cases, 2);
}

#[test]
fn a_panic_has_its_location() {
    let what = what(&test::<TWO_PANICS>().run().unwrap_err());
    assert!(what.contains(&format!("(at {}:", file!())), "{what}");
}

#[test]
fn a_storm_is_explained_by_its_cycle_and_a_burst_is_none() {
    let failure = test::<ECHO>().run().unwrap_err().to_string();
    let cycle = failure.lines().find(|line| line.contains("cycle:")).expect(&failure);
    assert_eq!(cycle.matches("Number from n").count(), 2, "{cycle}");
    assert!(cycle.contains("the network duplicated") && failure.contains("in_flight = 2000"));
    test::<BURST>().cases(3).run().unwrap();
}

#[test]
fn guided_search_keeps_going_and_accepts_failures() {
    let text = "protocol = 'flawed'\nduration = '4s'\nheal = '3s'\nswarm.sizes = [3]";
    let catalog = [Entry::shared::<Flawed<TWO_PANICS>>()];
    let loaded = load_text(text.as_bytes(), &Request::of("test"), &catalog).unwrap();
    let search = Guided::default().runs(80).keep_going();
    let result = search.search(&loaded).unwrap();
    assert_eq!((result.runs, result.counterexamples().count()), (80, 2));
    assert!(result.others[0].panic_location.as_ref().unwrap().starts_with(file!()));
    let result = search.accept(&["panicked: duplicate"]).search(&loaded).unwrap();
    assert!(result.accepted[0].1 > 0 && result.others.is_empty());
    assert!(result.counterexample.unwrap().record.head.violations[0].message.contains("order"));
    assert!(search.time_budget(Duration::ZERO).search(&loaded).unwrap().runs < 80);
}
