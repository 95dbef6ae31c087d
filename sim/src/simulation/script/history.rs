//! The `check linearizable` command. A script's clock need not advance, so operations are ordered by
//! the commands in which they began and ended.

use crate::check::{Budget, Verdict, linearizable};
use crate::plan::Watch;
use crate::protocol::Protocol;
use crate::record::ViolationKind;
use crate::simulation::Simulation;
use crate::simulation::engine::Engine;
use crate::simulation::judge::LINEARIZABLE;
use crate::time::SimTime;

/// When each call began and ended. The nth command runs at n seconds.
pub(super) type Intervals = Vec<(SimTime, Option<SimTime>)>;

/// An engine that keeps its history.
pub(super) trait Recording<'a>: Engine<'a> {
    /// Assigns `now` to the invocations and completions that have no time yet.
    fn stamp(&self, now: SimTime, intervals: &mut Intervals);
    fn verdict(&self, intervals: &Intervals) -> Verdict;
}

impl<'a, P: Protocol> Recording<'a> for Simulation<'a, P> {
    fn stamp(&self, now: SimTime, intervals: &mut Intervals) {
        let calls = &self.book.history().expect("a script keeps its history").calls;
        intervals.resize(calls.len(), (now, None));
        for (call, (_, ended)) in calls.iter().zip(intervals) {
            *ended = ended.or(call.ended.and(Some(now)));
        }
    }

    fn verdict(&self, intervals: &Intervals) -> Verdict {
        let mut history = self.book.history().expect("a script keeps its history").clone();
        for (call, interval) in history.calls.iter_mut().zip(intervals) {
            (call.called, call.ended) = *interval;
        }
        linearizable::<P::Service>(&history, Budget { configurations: Watch::QUIET.check_budget })
    }
}

pub(super) fn check(
    engine: &mut dyn Recording<'_>,
    intervals: &Intervals,
) -> Result<Vec<String>, String> {
    match engine.verdict(intervals) {
        Verdict::Pass if intervals.is_empty() => Err("no operation has been called".to_owned()),
        Verdict::Pass => Ok(vec!["the history is linearizable".to_owned()]),
        Verdict::Inconclusive(why) => Err(why),
        Verdict::Fail(why) => {
            let (kind, citation) = (ViolationKind::Safety, "Herlihy and Wing 1990, section 2");
            engine.world_mut().violate(LINEARIZABLE, kind, &[], why.sentence, citation);
            Ok(Vec::new())
        }
    }
}
