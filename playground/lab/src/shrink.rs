//! Shrinks a failing run as `rehearsal shrink --bin` does, and reports each smaller scenario.

use rehearsal_scenarios::shrink::{self, Budget, Runner, ShrinkCost, ShrinkError, Size};
use rehearsal_scenarios::{Loaded, Report};
use rehearsal_sim::plan::{Plan, RunOptions};
use rehearsal_sim::record::Record;
use serde_json::{Value, json};

use crate::{catalog, failed, host};

/// The default of `rehearsal shrink --bin`.
const RUNS: u64 = 500;

struct Reporter<'a>(&'a Loaded);

impl Runner for Reporter<'_> {
    fn run(&mut self, plan: &Plan) -> Option<Record> {
        Some((self.0.entry.run)(plan, plan.seed, &RunOptions::QUIET))
    }

    fn trace(&mut self, plan: &Plan) -> Option<Record> {
        let options = RunOptions { trace_rows: RunOptions::TRACED.trace_rows, ..RunOptions::QUIET };
        Some((self.0.entry.run)(plan, plan.seed, &options))
    }

    fn smaller(&mut self, text: &str, size: &Size, _: ShrinkCost) {
        host::send(&json!({ "type": "smaller", "text": text, "size": size }));
    }
}

pub(crate) fn shrink(loaded: &Loaded) -> Result<Value, Report> {
    let budget = Budget { runs: RUNS, ..Budget::default() };
    match shrink::shrink(loaded, loaded.plan.seed, &catalog(), budget, &mut Reporter(loaded)) {
        Ok(shrunk) => Ok(json!({
            "type": "shrunk",
            "text": shrunk.text,
            "explanation": shrunk.story,
            "before": shrunk.before,
            "after": shrunk.after,
        })),
        Err(ShrinkError::NoScenario(report)) => Err(report),
        Err(ShrinkError::Passes) => Ok(failed("There is nothing to shrink: this run passes.")),
        Err(ShrinkError::Inconclusive(reasons)) => {
            let reasons = reasons.join("; ");
            Ok(failed(&format!(
                "There is nothing to shrink: this run is inconclusive ({reasons})."
            )))
        }
        Err(ShrinkError::Stopped) => unreachable!("the runner never stops the search"),
    }
}
