//! Indexes a log history: the records of each partition, and the operations that sent and polled
//! them.

use std::collections::{BTreeMap, BTreeSet};

use rehearsal_core::history::{Call, History};
use rehearsal_core::service::Outcome;

use super::operations::{Batch, LogHistory, LogOp, LogStep};
use crate::transactions::{MicroOp, Transaction, Transactions};

/// The values that one operation sent and polled.
pub(super) struct LogAccess<'a> {
    pub(super) call: &'a Call<LogOp, LogOp>,
    /// The values sent to each key, in order.
    pub(super) sends: BTreeMap<u64, Vec<u64>>,
    /// The values polled from each key, in order.
    pub(super) polls: BTreeMap<u64, Vec<u64>>,
}

/// The observed records of one partition. A record's position is its rank among the observed
/// offsets.
#[derive(Default)]
pub(super) struct Partition {
    /// The values seen at each offset.
    pub(super) at: BTreeMap<u64, BTreeSet<u64>>,
    /// The offset at each position, in ascending order.
    offsets: Vec<u64>,
    /// The value at each position. If an offset has conflicting values, this is the smallest.
    pub(super) values: Vec<u64>,
    /// The positions at which each value was observed.
    pub(super) positions: BTreeMap<u64, Vec<usize>>,
}

impl Partition {
    pub(super) fn offset(&self, position: usize) -> u64 {
        self.offsets.get(position).copied().unwrap_or_default()
    }

    /// The last position at which `value` was observed.
    pub(super) fn position(&self, value: u64) -> Option<usize> {
        self.positions.get(&value)?.last().copied()
    }

    /// The position of `second` minus that of `first`. Returns 1, meaning consecutive, if either is
    /// unknown.
    pub(super) fn delta(&self, first: u64, second: u64) -> i64 {
        let position = |value: u64| i64::try_from(self.position(value)?).ok();
        match (position(first), position(second)) {
            (Some(first), Some(second)) => second - first,
            _ => 1,
        }
    }
}

/// A log history, indexed by key and value.
pub(super) struct LogIndex<'a> {
    pub(super) history: &'a LogHistory,
    pub(super) list: Vec<LogAccess<'a>>,
    pub(super) orders: BTreeMap<u64, Partition>,
    /// The sender of each `(key, value)`, as an index into `list`.
    writers: BTreeMap<(u64, u64), usize>,
    /// The first operation that polled each value, by key, as an index into `list`.
    pub(super) polled: BTreeMap<u64, BTreeMap<u64, usize>>,
}

/// The sends and polls of a call, including offsets and records if it succeeded.
fn steps(call: &Call<LogOp, LogOp>) -> &[LogStep] {
    let source = match &call.outcome {
        Outcome::Ok(reply) => reply,
        _ => &call.operation,
    };
    match source {
        LogOp::Steps(steps) => steps,
        LogOp::Assign(_) | LogOp::Subscribe(_) => &[],
    }
}

impl<'a> LogIndex<'a> {
    pub(super) fn read(history: &'a LogHistory) -> LogIndex<'a> {
        let mut index = LogIndex {
            history,
            list: Vec::new(),
            orders: BTreeMap::new(),
            writers: BTreeMap::new(),
            polled: BTreeMap::new(),
        };
        for call in &history.calls {
            let mut access = LogAccess { call, sends: BTreeMap::new(), polls: BTreeMap::new() };
            let number = index.list.len();
            for step in steps(call) {
                match step {
                    LogStep::Send { key, value, .. } => {
                        access.sends.entry(*key).or_default().push(*value);
                        index.writers.insert((*key, *value), number);
                    }
                    LogStep::Poll(batches) if matches!(call.outcome, Outcome::Ok(_)) => {
                        for Batch { key, records } in batches {
                            let values = records.iter().map(|record| record.1);
                            access.polls.entry(*key).or_default().extend(values.clone());
                            let polled = index.polled.entry(*key).or_default();
                            values.for_each(|value| {
                                polled.entry(value).or_insert(number);
                            });
                        }
                    }
                    LogStep::Poll(_) => {}
                }
            }
            index.list.push(access);
        }
        index.order();
        index
    }

    /// Builds each partition's record order from successful polls and from sends known to have
    /// committed.
    fn order(&mut self) {
        for access in &self.list {
            let is_committed = self.is_committed(access);
            for step in steps(access.call) {
                let mut hold = |key: u64, offset: Option<u64>, value: u64| {
                    let order = self.orders.entry(key).or_default();
                    if let Some(offset) = offset {
                        order.at.entry(offset).or_default().insert(value);
                    }
                };
                match step {
                    LogStep::Send { key, value, offset } if is_committed => {
                        hold(*key, *offset, *value);
                    }
                    LogStep::Poll(batches) if matches!(access.call.outcome, Outcome::Ok(_)) => {
                        for Batch { key, records } in batches {
                            for &(offset, value) in records {
                                hold(*key, offset, value);
                            }
                        }
                    }
                    _ => {}
                }
            }
        }
        for order in self.orders.values_mut() {
            for (position, (offset, values)) in order.at.iter().enumerate() {
                order.offsets.push(*offset);
                order.values.extend(values.first());
                for value in values {
                    order.positions.entry(*value).or_default().push(position);
                }
            }
        }
    }

    /// Whether the operation succeeded, or has an unknown outcome but sent a value that was polled.
    pub(super) fn is_committed(&self, access: &LogAccess) -> bool {
        let mut sent =
            access.sends.iter().flat_map(|(key, sent)| sent.iter().map(move |v| (key, v)));
        match access.call.outcome {
            Outcome::Ok(_) => true,
            Outcome::Failed => false,
            Outcome::Unknown => sent.any(|(key, value)| self.reader(*key, *value).is_some()),
        }
    }

    pub(super) fn writer(&self, key: u64, value: u64) -> Option<&LogAccess<'a>> {
        self.list.get(*self.writers.get(&(key, value))?)
    }

    pub(super) fn reader(&self, key: u64, value: u64) -> Option<&LogAccess<'a>> {
        self.list.get(*self.polled.get(&key)?.get(&value)?)
    }

    /// An operation that polled the value, or else the one that sent it.
    pub(super) fn witness(&self, key: u64, value: u64) -> &LogAccess<'a> {
        let witness = self.reader(key, value).or_else(|| self.writer(key, value));
        witness.unwrap_or(&self.list[0])
    }

    /// Converts the history to transactions of appends and single-value reads. If `with_orders` is
    /// set, also returns each key's values in offset order.
    pub(super) fn transactions(&self, with_orders: bool) -> (Transactions, Vec<(u64, Vec<u64>)>) {
        let transaction = |call: &Call<LogOp, LogOp>| -> Transaction {
            let mut micros = Vec::new();
            for step in steps(call) {
                match step {
                    LogStep::Send { key, value, .. } => {
                        micros.push(MicroOp::Append { key: *key, value: *value });
                    }
                    LogStep::Poll(batches) => {
                        for Batch { key, records } in batches {
                            let read = |record: &(Option<u64>, u64)| MicroOp::Read {
                                key: *key,
                                value: Some(record.1),
                            };
                            micros.extend(records.iter().map(read));
                        }
                    }
                }
            }
            micros
        };
        let call_of = |call: &Call<LogOp, LogOp>| Call {
            id: call.id,
            client: call.client,
            operation: transaction(call),
            called: call.called,
            ended: call.ended,
            outcome: match call.outcome {
                Outcome::Ok(_) => Outcome::Ok(transaction(call)),
                Outcome::Failed => Outcome::Failed,
                Outcome::Unknown => Outcome::Unknown,
            },
        };
        let calls = self.history.calls.iter().map(call_of).collect();
        let orders = self.orders.iter().filter(|_| with_orders);
        let orders = orders.map(|(key, order)| (*key, order.values.clone())).collect();
        (History { calls }, orders)
    }
}
