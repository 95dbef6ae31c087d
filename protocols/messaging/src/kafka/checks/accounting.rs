//! End-to-end accounting: gives every record exactly one outcome when the run ends.

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::invariant::{Breach, Evidence, Invariant, Monitor, Note, Shared};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::{SimTime, Span};

use super::ledger::{self, Entry, Ledger, Status, index};
use crate::kafka::Event;

pub(super) const ACKNOWLEDGED_SURVIVES: Invariant<Event> = Invariant {
    name: "acknowledged_survives",
    sentence: "with acks=all and clean elections, an acknowledged record stays in the log",
    citation: "Kafka's design documentation, Availability and Durability Guarantees",
    new: |cluster| {
        Box::new(Accounting { ledger: cluster.ghost(|_| Ledger::default()), examined: 0 })
    },
};

/// A record that was sent with `acks = 0` this shortly before the end may still be in the network.
const TRANSIT: Span = Span::secs(1);

/// A stall that has lasted this long when the run ends causes a warning.
const LONG_STALL: Span = Span::secs(5);

/// Where a record's best copy is, relative to the consumer group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Nowhere,
    Network,
    Expired,
    Behind,
    /// After an open transaction whose marker or coordinator state an unclean election may have lost.
    Blocked,
    Ahead,
}

struct Accounting {
    ledger: Shared<Ledger>,
    examined: u64,
}

/// Locates every record, and returns the longest stall that lasts until `end`.
fn locate(ledger: &Ledger, end: SimTime) -> (Vec<Place>, Span) {
    let (mut places, mut stall) = (vec![Place::Nowhere; ledger.entries.len()], Span::ZERO);
    for (_, id) in ledger.unconfirmed.iter().filter(|(sent, _)| sent.after(TRANSIT) > end) {
        places[index(*id)] = Place::Network;
    }
    for partition in ledger.partitions.values() {
        let hanging =
            partition.first_unstable().filter(|_| ledger.waived.all && !ledger.waived.isolation);
        for stored in partition.stored.iter().filter(|stored| stored.survives) {
            for (offset, id) in (stored.extent.start..).zip(stored.ids.iter().copied().map(index)) {
                let place = match offset {
                    _ if offset < partition.log_start => Place::Expired,
                    _ if offset < partition.consumed => Place::Behind,
                    _ if hanging.is_some_and(|first| offset >= first) => Place::Blocked,
                    _ => Place::Ahead,
                };
                places[id] = places[id].max(place);
                if place >= Place::Blocked
                    && outcome(&ledger.entries[id], Place::Ahead) == "records_in_broker"
                    && ledger.has_consumers
                {
                    let last = partition.last_processed.unwrap_or_default();
                    stall = stall
                        .max(Span(end.0.saturating_sub(last.max(ledger.entries[id].created).0)));
                }
            }
        }
    }
    (places, stall)
}

/// The metric that counts a record.
fn outcome(entry: &Entry, place: Place) -> &'static str {
    match (entry.status, place) {
        _ if entry.is_processed => "records_delivered",
        (Status::Aborted, _) => "records_aborted",
        (Status::Failed | Status::NotCreated, _) => "records_failed",
        (Status::Pending, _) | (_, Place::Network) => "records_in_producer",
        (_, Place::Nowhere) => "records_lost_by_broker",
        _ if entry.is_compacted => "records_compacted",
        (_, Place::Expired) => "records_lost_by_retention",
        (_, Place::Behind) => "records_lost_by_consumer",
        (_, Place::Blocked) => "records_blocked",
        (_, Place::Ahead) => "records_in_broker",
    }
}

impl Monitor<Event> for Accounting {
    fn kinds(&self) -> &'static [&'static str] {
        ledger::KINDS
    }

    fn read(&mut self, note: &Note<'_, Event>) -> Result<(), Breach> {
        self.ledger.read(note);
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        Some(Evidence::new(self.examined, "acknowledged records"))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), Breach> {
        let ledger = self.ledger.get();
        let (places, stall) = locate(&ledger, SimTime(run.duration().0));
        let mut undelivered = SortedMap::<_, u64>::new();
        let (mut sent, mut aborted_reads, mut missing) = (0, 0, Vec::<&Entry>::new());
        for (entry, place) in
            ledger.entries.iter().zip(places).filter(|(e, _)| e.status != Status::NotCreated)
        {
            sent += 1;
            if !entry.is_processed {
                *undelivered.entry(outcome(entry, place)).or_default() += 1;
            }
            aborted_reads += u64::from(entry.is_processed && entry.status == Status::Aborted);
            if entry.status == Status::Acknowledged {
                self.examined += 1;
                missing.extend((place == Place::Nowhere).then_some(entry));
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
            (
                "keys_split",
                ledger.keys.values().flatten().filter(|key| key.is_split).count() as u64,
            ),
            ("stall_ns", stall.max(ledger.longest_stall).0),
        ];
        totals.into_iter().chain(undelivered).for_each(|(name, value)| run.set_metric(name, value));
        if stall > Span::ZERO && run.metric("records_delivered") == 0 {
            run.warn("no record was delivered");
        } else if stall >= LONG_STALL {
            run.warn_of("records_in_broker", "records unread, with delivery stalled at the end");
        }
        if ledger.waived.durability || ledger.waived.all {
            run.unchecked(
                &[ACKNOWLEDGED_SURVIVES.name],
                "it requires acks=all and clean elections",
            );
        } else if let Some(first) = missing.first() {
            let message = format!(
                "the log lacks {} of the acknowledged records; the first was sent at {}",
                missing.len(),
                first.created
            );
            return Err(Breach { message, nodes: vec![NodeId(first.producer)] });
        }
        Ok(())
    }
}
