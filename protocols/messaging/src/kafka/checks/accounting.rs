//! End-to-end accounting: gives every record exactly one outcome when the run ends.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{
    EventRef, Evidence, Invariant, InvariantViolation, Monitor, ObservedEvent, Shared,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

use super::ledger::{self, Entry, Ledger, Status, index};
use super::logs::{LOSS_UNKNOWN, Place};
use super::waits::{Crashes, Waits, bound_latency};
use crate::kafka::{Event, TopicPartition};

pub(super) const ACKNOWLEDGED_SURVIVES: Invariant<Event> = Invariant {
    name: "acknowledged_survives",
    sentence: "with acks=all and clean elections, an acknowledged record stays in the log",
    citation: "Kafka's design documentation, Availability and Durability Guarantees",
    new: |cluster| {
        let ledger = cluster.ghost(|_| Ledger::default());
        Box::new(Accounting { ledger, crashes: Crashes::default(), examined: 0, cited: Vec::new() })
    },
};

/// A record that was sent with `acks = 0` this shortly before the end may still be in the network.
pub const TRANSIT: Span = Span::secs(1);

/// A stall that has lasted this long when the run ends causes a warning.
const LONG_STALL: Span = Span::secs(5);

/// What is known about the best copy of a record.
#[derive(Clone, Copy)]
struct Location {
    place: Place,
    /// `None` if no leader has appended the record.
    partition: Option<TopicPartition>,
    dropped: SimTime,
    is_in_network: bool,
    /// Whether the record follows an open transaction whose marker or coordinator state an unclean
    /// election may have lost.
    is_blocked: bool,
}

struct Accounting {
    ledger: Shared<Ledger>,
    crashes: Crashes,
    examined: u64,
    cited: Vec<EventRef>,
}

/// Locates every record, by ID.
fn locate(ledger: &Ledger, crashes: &Crashes, end: SimTime) -> Vec<Location> {
    let nowhere = Location {
        place: Place::Missing,
        partition: None,
        dropped: SimTime::ZERO,
        is_in_network: false,
        is_blocked: false,
    };
    let mut locations = vec![nowhere; ledger.entries.len()];
    for (_, id) in ledger.unconfirmed.iter().filter(|(sent, _)| sent.after(TRANSIT) > end) {
        locations[index(*id)].is_in_network = true;
    }
    for (id, log) in ledger.logs.iter() {
        let hanging =
            log.first_unstable().filter(|_| ledger.waived.all && !ledger.waived.isolation);
        // The successor of a dead consumer starts at the committed offset.
        let is_dead = |(node, at): &(NodeId, SimTime)| !crashes.since(*node, *at).is_empty();
        let resumed = ledger.readers.get(&id).is_some_and(is_dead).then_some(log.committed);
        for copy in log.copies(log.position.max(resumed.unwrap_or(0))) {
            let best = &mut locations[index(*copy.record)];
            let is_blocked = hanging.is_some_and(|first| copy.offset >= first);
            if best.partition.is_none() || copy.place > best.place {
                (best.place, best.partition, best.is_blocked) = (copy.place, Some(id), is_blocked);
            }
            best.dropped = best.dropped.max(copy.dropped);
            best.is_in_network &= copy.place == Place::Missing;
        }
    }
    locations
}

/// The metric that counts a record.
fn outcome(entry: &Entry, location: &Location) -> &'static str {
    match (entry.status, location.place) {
        _ if entry.is_processed => "records_delivered",
        (Status::Aborted, _) => "records_aborted",
        (Status::Failed | Status::NotCreated, _) => "records_failed",
        (Status::Pending, _) => "records_in_producer",
        _ if location.is_in_network => "records_in_producer",
        (_, Place::Missing | Place::Aborted) => "records_lost_by_broker",
        _ if entry.is_compacted => "records_compacted",
        (_, Place::Expired) => "records_lost_by_retention",
        (_, Place::Behind) => "records_lost_by_consumer",
        (_, Place::Ahead) if location.is_blocked => "records_blocked",
        (_, Place::Ahead) => "records_in_broker",
    }
}

/// When a record stopped waiting for its delivery; `None` if it still waits.
fn end_of_wait(entry: &Entry, location: &Location, crashes: &Crashes) -> Option<SimTime> {
    let crash = || crashes.since(NodeId(entry.producer), entry.created).first().copied();
    match entry.status {
        _ if entry.is_processed => Some(entry.settled),
        Status::Pending => crash(),
        Status::Acknowledged if entry.is_compacted => Some(entry.settled),
        Status::Acknowledged if location.place == Place::Ahead || location.is_in_network => None,
        Status::Acknowledged => Some(entry.settled.max(location.dropped)),
        _ => Some(crash().map_or(entry.settled, |at| at.min(entry.settled))),
    }
}

/// Reports the lag, the longest stall and the latency and lateness of undelivered records.
fn report_delays(ledger: &Ledger, locations: &[Location], crashes: &Crashes, run: &mut Assessment) {
    let end = SimTime::ZERO + run.elapsed();
    let (mut partitions, mut ages) = (SortedMap::<_, Waits>::new(), Vec::new());
    for (id, (entry, location)) in (0_u64..).zip(ledger.entries.iter().zip(locations)) {
        if entry.status == Status::NotCreated {
            continue;
        }
        let partition = location.partition.unwrap_or_else(|| {
            let (first, route) = ledger.routes.range(..=id).next_back().expect("it was created");
            route.partition(id - first)
        });
        let until = end_of_wait(entry, location, crashes);
        let is_owed = !entry.is_processed && !entry.is_compacted && entry.status != Status::Aborted;
        ages.extend(is_owed.then(|| until.unwrap_or(end).since(entry.created)));
        if is_owed && until.is_none() {
            run.output().unread = run.output().unread.max(end.since(entry.created));
        }
        let waits = partitions.entry(partition).or_default();
        waits.add(entry.created, until.unwrap_or(end), entry.is_processed);
    }
    let (longest, open) = Waits::report(partitions.into_values(), run);
    run.output().reader = Some("consumer");
    run.set_metric("stall_ns", longest.0);
    let lags = ledger.logs.iter().map(|(_, log)| log.max_lag);
    run.set_metric("consumer_lag_max", lags.max().unwrap_or(0));
    let delivered = run.metric("records_delivered").unsigned_abs();
    if let Some(deadline) = ledger.deadline {
        let overdue = ages.iter().filter(|age| **age > deadline).count() as u64;
        run.set_metric("records_late", ledger.late + overdue);
    } else {
        run.unchecked(&["records_late"], "no consumer ran with a `sink.deadline`");
    }
    bound_latency(run, delivered, run.metric("records_failed").unsigned_abs(), ages);
    if run.metric("records_sent") > 0 && delivered == 0 {
        run.warn("no record was delivered");
    } else if open >= LONG_STALL {
        run.warn_metric("records_in_flight", "records unread, with delivery stalled at the end");
    }
}

impl Monitor<Event> for Accounting {
    fn kinds(&self) -> &'static [&'static str] {
        ledger::KINDS
    }

    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        self.ledger.read(note);
        Ok(())
    }

    fn crashed(&mut self, node: NodeId, at: SimTime) {
        self.crashes.add(node, at);
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.examined, "acknowledged records"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let ledger = self.ledger.get();
        let locations = locate(&ledger, &self.crashes, SimTime::ZERO + run.elapsed());
        let mut undelivered = SortedMap::<_, u64>::new();
        let (mut sent, mut aborted_reads, mut missing) = (0, 0, Vec::new());
        for (entry, location) in
            ledger.entries.iter().zip(&locations).filter(|(e, _)| e.status != Status::NotCreated)
        {
            sent += 1;
            if !entry.is_processed {
                *undelivered.entry(outcome(entry, location)).or_default() += 1;
            }
            aborted_reads += u64::from(entry.is_processed && entry.status == Status::Aborted);
            if entry.status == Status::Acknowledged {
                self.examined += 1;
                let is_missing = location.place == Place::Missing && !location.is_in_network;
                missing.extend(is_missing.then_some((entry, location.partition)));
            }
        }
        let sum = |prefix| {
            undelivered
                .iter()
                .filter(|(name, _)| name.starts_with(prefix))
                .map(|(_, n)| n)
                .sum::<u64>()
        };
        let totals = [
            ("records_sent", sent),
            ("records_acknowledged", self.examined),
            ("records_delivered", sent - sum("")),
            ("records_lost", sum("records_lost_")),
            ("records_in_flight", sum("records_in_")),
            ("records_duplicated", ledger.duplicated_by_producer + ledger.duplicated_by_consumer),
            ("records_duplicated_by_producer", ledger.duplicated_by_producer),
            ("records_duplicated_by_consumer", ledger.duplicated_by_consumer),
            ("records_reordered", ledger.reordered),
            ("records_late", ledger.late),
            ("records_missing_from_log", missing.len() as u64),
            ("aborted_reads", aborted_reads),
            ("keys_split", ledger.keys_split),
        ];
        totals.into_iter().chain(undelivered).for_each(|(name, value)| run.set_metric(name, value));
        report_delays(&ledger, &locations, &self.crashes, run);
        ledger.moves.report(run);
        if ledger.logs.may_be_destroyed(&self.crashes, run) {
            run.warn(LOSS_UNKNOWN);
            run.unchecked(&["records_missing_from_log", ACKNOWLEDGED_SURVIVES.name], LOSS_UNKNOWN);
            if run.metric("records_in_broker") + run.metric("records_blocked") > 0 {
                run.unchecked(&["records_lost", "records_lost_by_broker"], LOSS_UNKNOWN);
            }
        }
        if ledger.waived.durability || ledger.waived.all {
            run.unchecked(
                &[ACKNOWLEDGED_SURVIVES.name],
                "it requires acks=all and clean elections",
            );
        } else if let Some((first, partition)) = missing.first() {
            let election = partition.and_then(|id| ledger.elections.get(&id).copied());
            self.cited = vec![first.outcome, election.unwrap_or_default()];
            let message = format!(
                "the log lacks {} of the acknowledged records; the first was sent at {}",
                missing.len(),
                first.created
            );
            return Err(InvariantViolation { message, nodes: vec![NodeId(first.producer)] });
        }
        Ok(())
    }

    fn cited_events(&self) -> Vec<EventRef> {
        self.cited.clone()
    }
}
