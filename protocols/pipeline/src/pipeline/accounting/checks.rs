//! The end-to-end guarantees. They are evaluated when the run ends, so that a violation can report
//! how many records it affects.

use std::ops::RangeInclusive;

use rehearsal_protocols_messaging::kafka::checks::shared::{Crashes, LOSS_UNKNOWN};
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    Cluster, EventRef, Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent, Shared,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::ledger::{Count, Ledger};
use super::outcomes::{Outcome, Outcomes};
use super::{Event, delays, replication};
use crate::pipeline::job::MAX_SPLIT;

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

/// The description of a violation, and the events behind it.
type Problem = (String, Vec<EventRef>);
type Check = fn(&Outcomes<'_>, &mut Assessment) -> Option<Problem>;

struct AtEnd {
    ledger: Shared<Ledger>,
    crashes: Crashes,
    check: Check,
    cited: Vec<EventRef>,
}

fn monitor(cluster: &Cluster, check: Check) -> Box<dyn Monitor<Event>> {
    Box::new(AtEnd {
        ledger: cluster.ghost(|_| Ledger::default()),
        crashes: Crashes::default(),
        check,
        cited: Vec::new(),
    })
}

impl Monitor<Event> for AtEnd {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        self.ledger.read(note);
        Ok(())
    }

    fn crashed(&mut self, node: NodeId, at: SimTime) {
        self.crashes.add(node, at);
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(
            self.ledger.get().counts.values().map(|count| count.delivered).sum(),
            "deliveries",
        ))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let (ledger, end) = (self.ledger.get(), SimTime::ZERO + run.elapsed());
        let problem = (self.check)(&Outcomes::new(&ledger, &self.crashes, end), run);
        let Some((message, events)) = problem else { return Ok(()) };
        self.cited = events;
        Err(InvariantViolation { message, nodes: Vec::new() })
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.cited.clone()
    }
}

fn report_outcomes(outcomes: &Outcomes<'_>, run: &mut Assessment) {
    let mut totals = SortedMap::<Outcome, u64>::new();
    outcomes.all().for_each(|(_, outcome)| *totals.entry(outcome).or_default() += 1);
    run.set_metric("sent", totals.values().sum());
    delays::report(outcomes, run);
    for (outcome, total) in totals.into_iter().rev() {
        let (metrics, description) = outcome.names();
        for name in metrics {
            run.set_metric(name, run.metric(name).unsigned_abs() + total);
        }
        if outcome > Outcome::Delivered {
            run.warn_metric(metrics[metrics.len() - 1], &format!("records {description}"));
        }
    }
}

fn find(outcomes: &Outcomes<'_>, wrong: RangeInclusive<Outcome>) -> Option<Problem> {
    let mut found = outcomes.all().filter(move |(_, outcome)| wrong.contains(outcome));
    let (id, outcome) = found.next()?;
    let message =
        format!("record {id} was {}; affected records: {}", outcome.names().1, found.count() + 1);
    let mut items = outcomes.ledger.items().filter(|(item, ..)| item / MAX_SPLIT == id);
    let affected =
        items.find(|&(id, record, item)| outcomes.of_item(id, record, item).0 == outcome);
    let events = affected.into_iter().flat_map(|(.., item)| item.events);
    Some((message, events.chain(outcomes.ledger.records.get(&id).map(|it| it.event)).collect()))
}

fn no_loss(outcomes: &Outcomes<'_>, run: &mut Assessment) -> Option<Problem> {
    report_outcomes(outcomes, run);
    if run.metric("in_flight") + run.metric("in_open_windows") > 0
        && outcomes.ledger.logs.may_be_destroyed(outcomes.crashes, run)
    {
        run.warn(LOSS_UNKNOWN);
        run.unchecked(
            &["no_loss", "lost", "lost_in_input", "lost_in_job", "lost_in_output"],
            LOSS_UNKNOWN,
        );
        run.unchecked(&["exact_counts", "undercounted"], LOSS_UNKNOWN);
    }
    if !outcomes.ledger.setup.no_loss {
        run.unchecked(
            &["no_loss"],
            "`acks`, `auto.offset.reset` or the sink's guarantee allows loss",
        );
        return None;
    }
    find(outcomes, Outcome::LostInOutput..=Outcome::LostInInput)
}

/// Whether the input has duplicates that Kafka's idempotence does not prevent. If so, marks the
/// invariant `name` as unchecked.
fn has_excused_duplicates(ledger: &Ledger, name: &'static str, run: &mut Assessment) -> bool {
    let is_excused = ledger.has_unrecognized_retry
        && ledger.records.values().any(|record| record.is_stored_twice);
    if is_excused {
        run.unchecked(
            &[name],
            "a restarted leader did not recognize a retry, and stored input twice",
        );
    }
    is_excused
}

fn no_duplicates(outcomes: &Outcomes<'_>, run: &mut Assessment) -> Option<Problem> {
    if !outcomes.ledger.setup.no_duplicates {
        run.unchecked(&["no_duplicates"], "it requires a transactional job and `read_committed`");
        return None;
    }
    let is_excused = has_excused_duplicates(outcomes.ledger, "no_duplicates", run);
    let last = if is_excused { Outcome::DuplicatedByJob } else { Outcome::DuplicatedByProducer };
    find(outcomes, Outcome::DuplicatedByJob..=last)
}

/// The total by which the reported counts are too low. A correct count includes both the delivered
/// and the lost records.
fn undercount(outcomes: &Outcomes<'_>) -> u64 {
    let mut counts = outcomes.ledger.counts.clone();
    for (id, record, item) in outcomes.ledger.items() {
        if outcomes.of_item(id, record, item).0 >= Outcome::LostInOutput {
            counts.entry(item.row).or_default().delivered += 1;
        }
    }
    counts.values().map(deficit).sum()
}

fn excess(count: &Count) -> u64 {
    count.reported.saturating_sub(count.read)
}

fn deficit(count: &Count) -> u64 {
    count.delivered.saturating_sub(count.reported)
}

fn exact_counts(outcomes: &Outcomes<'_>, run: &mut Assessment) -> Option<Problem> {
    let Ledger { setup, counts, .. } = outcomes.ledger;
    if setup.has_counts {
        run.set_metric("overcounted", counts.values().map(excess).sum());
        run.set_metric("undercounted", undercount(outcomes));
    } else {
        run.unchecked(&["overcounted", "undercounted"], "the job does not count");
    }
    if !setup.exact_counts {
        run.unchecked(&["exact_counts"], "the settings do not promise exact counts");
        return None;
    }
    let may_exceed = has_excused_duplicates(outcomes.ledger, "exact_counts", run);
    let wrong =
        counts.iter().find(|(_, count)| excess(count) > 0 && !may_exceed || deficit(count) > 0);
    if wrong.is_none() && run.metric("undercounted") > 0 {
        // The `no_loss` check decides whether the settings permit this loss.
        run.unchecked(&["exact_counts"], "counts are too low, because records were lost");
    }
    let ((key, _), count) = wrong?;
    let Count { reported, delivered, read, event } = count;
    let message = format!(
        "key {key} has the count {reported}, but the job read {read} of its records and delivered {delivered}"
    );
    Some((message, vec![*event]))
}
