//! Recomputes a pipeline run's metrics from its trace. Topic 0 is the input, and topic 1 the
//! output.

use std::collections::BTreeMap;

use rehearsal::protocols::kafka::Partitioner;
use rehearsal::sim::record::Record;

use super::logs::{Line, Logs, lines, numbers};
use super::{Recount, Wait, largest, longest_stall};

/// An item's ID is its record's ID times this number, plus its index.
const ITEMS_PER_RECORD: u64 = 100;

#[derive(Default)]
struct Sent {
    at: u64,
    partition: u64,
    keys: Vec<u64>,
    is_acknowledged: bool,
    is_read: bool,
}

#[derive(Default)]
struct Replay {
    logs: Logs,
    sent: BTreeMap<u64, Sent>,
    /// When each item was first delivered.
    delivered: BTreeMap<u64, u64>,
    /// The latest leader epoch of each partition of `__consumer_offsets`.
    coordinators: BTreeMap<u64, u64>,
    has_windows: bool,
    /// Kafka Streams commits offsets in transactions, and the trace does not show their outcomes.
    has_transactional_offsets: bool,
}

impl Replay {
    fn mark(&mut self, [partition, offset, count]: [u64; 3], mark: fn(&mut Sent)) {
        for (_, (id, _)) in self.logs.of(0, partition).records.range(offset..offset + count) {
            mark(self.sent.get_mut(id).unwrap());
        }
    }

    fn read(&mut self, line: &Line) {
        self.logs.read(line, &["input", "output"]);
        let is_offsets = line.text.starts_with("Appended(__consumer_offsets");
        self.has_transactional_offsets |= is_offsets && line.text.contains("COMMIT");
        match (line.word.as_str(), &line.numbers[..]) {
            ("InputSent", &[id, partition, ref keys @ ..]) => {
                self.has_windows |= keys.len() != line.text.matches("never").count();
                let keys = keys.to_vec();
                self.sent.insert(id, Sent { at: line.at, partition, keys, ..Sent::default() });
            }
            ("Elected", &[partition, epoch, ..]) if line.text.contains("__consumer_offsets") => {
                self.coordinators.insert(partition, epoch);
            }
            (_, &[partition, .., epoch]) if is_offsets && epoch < self.coordinators[&partition] => {
            }
            ("InputAcked", &[a, b, c]) => self.mark([a, b, c], |sent| sent.is_acknowledged = true),
            ("InputRead", &[a, b, c]) => self.mark([a, b, c], |sent| sent.is_read = true),
            ("ResultsConsumed", &[partition, offset, count, ref items @ ..]) => {
                self.logs.seek(1, partition, offset);
                self.logs.seek(1, partition, offset + count);
                for id in items {
                    _ = self.delivered.entry(*id).or_insert(line.at);
                }
            }
            (word, _) if word == "JobCommitted" || is_offsets && line.text.contains('{') => {
                let offsets = line.text.rsplit_once('{').unwrap().1.split_once('}').unwrap().0;
                for entry in numbers(offsets).chunks(3).filter(|entry| entry[0] == 0) {
                    self.logs.seek(0, entry[1], entry[2]);
                }
            }
            _ => {}
        }
    }

    /// Counts the records that have an undelivered item. Returns the number of acknowledged ones,
    /// and the total.
    fn undelivered(&self) -> (u64, u64) {
        let lacks_item = |(id, sent): &(&u64, &Sent)| {
            let mut items = (*id * ITEMS_PER_RECORD..).take(sent.keys.len());
            !sent.is_read || items.any(|item| !self.delivered.contains_key(&item))
        };
        let all = self.sent.iter().filter(lacks_item);
        (all.clone().filter(|(_, sent)| sent.is_acknowledged).count() as u64, all.count() as u64)
    }

    /// Groups the items' waits by scope: the whole pipeline, each input partition and each output
    /// partition.
    fn waits(&self, drains: bool, end: u64) -> BTreeMap<(u8, u64), Vec<Wait>> {
        let partitions = self.logs.0.keys().filter(|(topic, _)| *topic == 1).count();
        let mut waits = BTreeMap::<_, Vec<_>>::new();
        for (id, sent) in &self.sent {
            let mut copies = self.logs.0[&(0, sent.partition)].records.values();
            let deleted = copies.find(|(other, _)| other == id).and_then(|copy| copy.1);
            for (item, key) in (id * ITEMS_PER_RECORD..).zip(&sent.keys) {
                let until = match (self.delivered.get(&item), deleted) {
                    (Some(at), _) => *at..=*at,
                    (_, Some(at)) if sent.is_acknowledged && !sent.is_read => at..=at,
                    _ if sent.is_acknowledged && !drains => end..=end,
                    _ => sent.at..=end,
                };
                let wait =
                    Wait { from: sent.at, until, is_delivered: self.delivered.contains_key(&item) };
                let output =
                    Partitioner::Murmur2Random.partition(*key, partitions.try_into().unwrap());
                for scope in [(0, 0), (1, sent.partition), (2, output.into())] {
                    waits.entry(scope).or_default().push(wait.clone());
                }
            }
        }
        waits
    }
}

/// Recomputes the lag, loss and stall metrics. If the pipeline `drains` before the run ends, every
/// undelivered record counts as lost. Otherwise none does.
pub(super) fn recount(drains: bool, run: &Record) -> Recount {
    let mut replay = Replay::default();
    lines(run).for_each(|line| replay.read(&line));
    if replay.logs.0.iter().any(|(id, log)| id.0 < 2 && log.is_unknown) {
        return Vec::new();
    }
    let lag = |topic| {
        let logs = replay.logs.0.iter().filter(|(id, _)| id.0 == topic).map(|(_, log)| log);
        largest(logs.map(|log| if log.has_markers { 0 } else { log.max_lag }..=log.max_lag))
    };
    let has_repartition = replay.logs.0.keys().any(|(topic, _)| *topic == 3);
    let input_lag = if replay.has_transactional_offsets || has_repartition {
        *lag(0).start()..=u64::MAX
    } else {
        lag(0)
    };
    let either = largest([input_lag.clone(), lag(1)].into_iter());
    let mut recount = vec![
        ("input_lag_max", input_lag),
        ("output_lag_max", lag(1)),
        ("consumer_lag_max", either),
    ];
    // The trace does not show which records wait in an open window, or in a job that has failed.
    if !replay.has_windows && !run.head.headline().contains("the job failed") {
        let (acknowledged, all) = if drains { replay.undelivered() } else { (0, 0) };
        let waits = replay.waits(drains, run.head.virtual_ns);
        recount.push(("lost", acknowledged..=all));
        recount
            .push(("output_stall_ns", largest(waits.values().map(|waits| longest_stall(waits)))));
    }
    recount
}
