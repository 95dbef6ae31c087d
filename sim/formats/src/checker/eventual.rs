//! Eventually consistent counters, as in Maelstrom's `g-counter` and `pn-counter` workloads.
//!
//! Each final read must equal the sum of the acknowledged adds and any subset of the indeterminate
//! ones. Other reads may be stale.

use std::cell::OnceCell;

use rehearsal_check::model::{Counter, CounterOp, CounterReply};
use rehearsal_check::{Explanation, Verdict};
use rehearsal_core::history::Call;
use rehearsal_core::service::Outcome;
use rehearsal_core::sorted::{SortedMap, SortedSet};
use rehearsal_core::time::SimTime;

use super::{Checker, Finding};
use crate::{Operation, ReadError};

type CounterCall = Call<CounterOp, CounterReply>;

/// The maximum number of ranges that an explanation lists.
const MAX_LISTED: usize = 8;

impl Checker<'_> {
    pub(super) fn eventual_counter(&mut self) -> Result<Finding, ReadError> {
        let initial = self.initial_count();
        let collected = self.collect::<Counter>(initial.as_ref(), Checker::translate_counter)?;
        let finals = self.final_reads();
        let earlier = collected.calls.iter().filter(|call| {
            call.operation.operation == CounterOp::Read && !finals.contains(&call.called)
        });
        self.ignore(earlier.count(), "reads that are not final and may be stale");
        let budget = self.options.budget.configurations;
        // Records whether the first inconclusive object had final reads. If so, the cause was an
        // exhausted budget and not a lack of reads.
        let had_reads = OnceCell::new();
        let finding = self.check_each_object(collected, |history| {
            let reads = history.calls.iter().filter(|call| finals.contains(&call.called));
            let reads: Vec<_> = reads.collect();
            let verdict = check(&history.calls, &reads, budget);
            if matches!(verdict, Verdict::Inconclusive(_)) {
                had_reads.get_or_init(|| !reads.is_empty());
            }
            (verdict, reads.len(), Vec::new())
        });
        self.is_out_of_budget =
            matches!(finding.verdict, Verdict::Inconclusive(_)) && had_reads.get() == Some(&true);
        Ok(finding)
    }

    /// The invocation times of the final reads. If no read is marked `:final?`, as in
    /// `history.txt`, each process's last read after all adds counts as final.
    fn final_reads(&mut self) -> SortedSet<SimTime> {
        let operations = &self.parsed.operations;
        let mut finals: Vec<&Operation> = operations.iter().filter(|op| op.is_final()).collect();
        if finals.is_empty() {
            let note =
                "no read is marked :final?, so each process's last read after all adds is used";
            self.notes.push(note.to_owned());
            let (mut last_add, mut last) = (SortedMap::new(), SortedMap::new());
            for operation in operations {
                last.insert((&operation.key, &operation.process), operation);
                if !operation.is_read() {
                    let end = last_add.entry(&operation.key).or_insert(operation.called);
                    *end = operation.ended.unwrap_or(operation.called).max(*end);
                }
            }
            finals.extend(last.into_values().filter(|op| last_add.get(&op.key) < Some(&op.called)));
        }
        finals.iter().filter(|op| op.is_read()).map(|op| self.symbols.time(op.called)).collect()
    }
}

fn check(calls: &[CounterCall], reads: &[&CounterCall], budget: u64) -> Verdict {
    if reads.is_empty() {
        return Verdict::Inconclusive("no final read of the counter succeeded".to_owned());
    }
    let Some(sums) = possible_sums(calls, budget) else {
        return Verdict::Inconclusive(format!(
            "the budget of {budget} configurations was exhausted while listing the possible sums"
        ));
    };
    for read in reads {
        let Outcome::Ok(CounterReply::Value(value)) = read.outcome else { continue };
        if sums.iter().any(|(low, high)| (*low..=*high).contains(&value.into())) {
            continue;
        }
        let range = |(low, high): &(i128, i128)| {
            if low == high { low.to_string() } else { format!("{low} to {high}") }
        };
        let mut listed: Vec<String> = sums.iter().take(MAX_LISTED).map(range).collect();
        listed.extend((sums.len() > MAX_LISTED).then(|| "a larger sum".to_owned()));
        let (expected, ended) = (listed.join(" or "), read.ended.unwrap_or(read.called));
        let sentence = format!(
            "client{}'s final read at {ended} returned {value}, but the adds sum to {expected}",
            read.client
        );
        let at_ns = ended.0;
        return Verdict::Fail(Explanation { sentence, at_ns, expected, ..Explanation::default() });
    }
    Verdict::Pass
}

/// The possible totals as ascending inclusive ranges. `None` if the budget is exhausted.
fn possible_sums(calls: &[CounterCall], mut budget: u64) -> Option<Vec<(i128, i128)>> {
    let (mut acknowledged, mut indeterminate) = (0, Vec::new());
    for call in calls {
        let (CounterOp::Add(amount) | CounterOp::AddAndGet(amount)) = call.operation else {
            continue;
        };
        match call.outcome {
            Outcome::Ok(_) => acknowledged += i128::from(amount),
            Outcome::Unknown => indeterminate.push(i128::from(amount)),
            Outcome::Failed => {}
        }
    }
    let mut sums = vec![(acknowledged, acknowledged)];
    for amount in indeterminate {
        budget = budget.checked_sub(sums.len() as u64)?;
        let shifted: Vec<_> =
            sums.iter().map(|(low, high)| (low + amount, high + amount)).collect();
        sums.extend(shifted);
        sums.sort_unstable();
        sums.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1 + 1;
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
    }
    Some(sums)
}
