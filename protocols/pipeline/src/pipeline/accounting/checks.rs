//! The end-to-end guarantees. They are evaluated when the run ends, so that a violation has totals.

use std::ops::RangeInclusive;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{Breach, Cluster, Evidence, Invariant, Monitor, Note, Shared};
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::ledger::{Count, Ledger, Outcome};
use super::{Event, replication};

pub(crate) const INVARIANTS: &[Invariant<Event>] = &[
    Invariant {
        name: "no_loss",
        sentence: "No acknowledged record is lost between its producer and the consumers.",
        citation: "at-least-once delivery",
        new: |cluster| monitor(cluster, no_loss),
    },
    Invariant {
        name: "no_duplicates",
        sentence: "With a transactional job, the committed output includes each record at most once.",
        citation: "exactly-once delivery",
        new: |cluster| monitor(cluster, no_duplicates),
    },
    Invariant {
        name: "exact_counts",
        sentence: "Each count that consumers receive matches the input records of its key and window.",
        citation: "exactly-once state",
        new: |cluster| monitor(cluster, exact_counts),
    },
    replication::COMMITTED_SURVIVES,
    replication::REPLICAS_AGREE,
];

/// Returns the description of a violation.
type Check = fn(&Ledger, &mut Assessment) -> Option<String>;

struct AtEnd {
    ledger: Shared<Ledger>,
    check: Check,
}

fn monitor(cluster: &Cluster, check: Check) -> Box<dyn Monitor<Event>> {
    Box::new(AtEnd { ledger: cluster.ghost(|_| Ledger::default()), check })
}

impl Monitor<Event> for AtEnd {
    fn read(&mut self, note: &Note<'_, Event>) -> Result<(), Breach> {
        self.ledger.read(note);
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(
            self.ledger.get().counts.values().map(|count| count.delivered).sum(),
            "deliveries",
        ))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), Breach> {
        (self.check)(&self.ledger.get(), run)
            .map_or(Ok(()), |message| Err(Breach { message, nodes: Vec::new() }))
    }
}

fn report_outcomes(ledger: &Ledger, run: &mut Assessment) {
    let mut totals = SortedMap::<Outcome, u64>::new();
    ledger.outcomes().for_each(|(_, outcome)| *totals.entry(outcome).or_default() += 1);
    run.set_metric("sent", totals.values().sum());
    run.set_metric("output_stall_ns", ledger.longest_stall(SimTime::ZERO + run.duration()));
    for (outcome, total) in totals.into_iter().rev() {
        let (metrics, description) = outcome.names();
        metrics
            .iter()
            .for_each(|name| run.set_metric(name, run.metric(name).unsigned_abs() + total));
        if outcome > Outcome::Delivered {
            run.warn_of(metrics[metrics.len() - 1], &format!("records {description}"));
        }
    }
}

fn find(ledger: &Ledger, wrong: RangeInclusive<Outcome>) -> Option<String> {
    let mut found = ledger.outcomes().filter(move |(_, outcome)| wrong.contains(outcome));
    let (id, outcome) = found.next()?;
    Some(format!("record {id} was {}; affected records: {}", outcome.names().1, found.count() + 1))
}

fn no_loss(ledger: &Ledger, run: &mut Assessment) -> Option<String> {
    report_outcomes(ledger, run);
    if !ledger.guarantees.no_loss {
        run.unchecked(
            &["no_loss"],
            "`acks`, `auto.offset.reset` or the sink's guarantee allows loss",
        );
        return None;
    }
    find(ledger, Outcome::LostInOutput..=Outcome::LostInInput)
}

fn no_duplicates(ledger: &Ledger, run: &mut Assessment) -> Option<String> {
    if !ledger.guarantees.no_duplicates {
        run.unchecked(&["no_duplicates"], "it requires a transactional job and `read_committed`");
        return None;
    }
    find(ledger, Outcome::DuplicatedByJob..=Outcome::DuplicatedByProducer)
}

fn exact_counts(ledger: &Ledger, run: &mut Assessment) -> Option<String> {
    let excess = |count: &Count| count.reported.saturating_sub(count.read);
    let deficit = |count: &Count| count.delivered.saturating_sub(count.reported);
    if ledger.guarantees.has_counts {
        run.set_metric("overcounted", ledger.counts.values().map(excess).sum());
        run.set_metric("undercounted", ledger.counts.values().map(deficit).sum());
    } else {
        run.unchecked(&["overcounted", "undercounted"], "the job does not count");
    }
    if !ledger.guarantees.exact_counts {
        run.unchecked(&["exact_counts"], "the settings do not promise exact counts");
        return None;
    }
    let ((key, _), count) =
        ledger.counts.iter().find(|(_, count)| excess(count) + deficit(count) > 0)?;
    let Count { reported, delivered, read } = count;
    Some(format!(
        "key {key} has the count {reported}, but the job read {read} of its records and delivered {delivered}"
    ))
}
