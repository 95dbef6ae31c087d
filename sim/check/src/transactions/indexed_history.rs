//! Indexes a transaction history by assigning dense IDs to its keys and writes.

use rehearsal_core::history::Call;
use rehearsal_core::service::Outcome;

use super::operations::{MicroOp, Transactions};
use rehearsal_core::hash::{Interner, Map};

/// The sentinel for a missing transaction, key or write ID.
pub(super) const NONE: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransactionOutcome {
    Committed,
    Aborted,
    /// The outcome is unknown, and none of the transaction's writes was observed.
    Unknown,
    /// The client got no response, but another transaction read one of the writes.
    Observed,
}

impl TransactionOutcome {
    /// Whether the transaction is known to have committed.
    pub(super) fn has_committed(self) -> bool {
        matches!(self, TransactionOutcome::Committed | TransactionOutcome::Observed)
    }
}

/// One write or append.
#[derive(Clone, Copy)]
pub(super) struct Write {
    /// The transaction that performed the write.
    pub(super) txn: u32,
    /// The write's index among its transaction's micro-operations.
    pub(super) at: u32,
    /// The ID of the key.
    pub(super) key: u32,
    pub(super) value: u64,
    /// Whether this is its transaction's last write to the key.
    pub(super) is_final: bool,
    /// Whether a later write stores the same value in the same key. Set only on the first.
    pub(super) is_repeated: bool,
}

type TxnCall = Call<super::Transaction, super::Transaction>;

/// A transaction history, indexed by key and by written value.
#[derive(Clone)]
pub(super) struct IndexedHistory<'a> {
    calls: Vec<&'a TxnCall>,
    /// Whether invocation and response times reflect real time.
    pub(super) has_real_time: bool,
    pub(super) outcomes: Vec<TransactionOutcome>,
    /// The original key for each key ID.
    pub(super) keys: Vec<u64>,
    pub(super) writes: Vec<Write>,
    /// The key IDs of all micro-operations, concatenated in transaction order.
    micro_keys: Vec<u32>,
    /// The offset of each transaction in `micro_keys`.
    starts: Vec<u32>,
    /// The offset of each transaction in `writes`.
    write_starts: Vec<u32>,
    write_ids: Map<(u32, u64), u32>,
    /// The first write that repeats an earlier key and value.
    repeat: Option<Write>,
    /// The initial value of every register.
    pub(super) initial: Option<u64>,
    /// The key and value of each final register write that may have committed, sorted.
    versions: Vec<(u32, u64)>,
    /// The transaction of each entry in `versions`.
    writers: Vec<u32>,
}

impl<'a> IndexedHistory<'a> {
    /// Indexes a history in which each value is appended to a key at most once.
    pub(super) fn new(
        history: &'a Transactions,
        has_real_time: bool,
        belongs: impl Fn(&MicroOp) -> bool,
    ) -> Result<IndexedHistory<'a>, String> {
        let index = IndexedHistory::build(history, has_real_time, belongs)?;
        let Some(write) = index.repeat else { return Ok(index) };
        Err(format!(
            "{} is written to k{} twice; this model needs unique values for each key",
            write.value, index.keys[write.key as usize]
        ))
    }

    /// Indexes a register history, in which values may repeat.
    pub(super) fn of_registers(
        history: &'a Transactions,
        has_real_time: bool,
        initial: Option<u64>,
    ) -> Result<IndexedHistory<'a>, String> {
        let belongs =
            |micro: &MicroOp| matches!(micro, MicroOp::Write { .. } | MicroOp::Read { .. });
        let index = IndexedHistory::build(history, has_real_time, belongs)?;
        let writes = index.not_aborted().flat_map(|txn| index.writes_of(txn));
        let finals =
            writes.map(|write| index.writes[write as usize]).filter(|write| write.is_final);
        let mut sorted: Vec<_> =
            finals.map(|write| ((write.key, write.value), write.txn)).collect();
        sorted.sort_unstable();
        let (versions, writers) = sorted.into_iter().unzip();
        Ok(IndexedHistory { initial, versions, writers, ..index })
    }

    fn build(
        history: &'a Transactions,
        has_real_time: bool,
        belongs: impl Fn(&MicroOp) -> bool,
    ) -> Result<IndexedHistory<'a>, String> {
        let calls: Vec<&TxnCall> = history.calls.iter().collect();
        let micros: usize = calls.iter().map(|call| micros_of(call).len()).sum();
        if micros >= NONE as usize / 8 {
            return Err(format!("{micros} micro-operations exceed the checker's fixed size limit"));
        }
        let mut index = IndexedHistory {
            outcomes: calls.iter().map(|call| outcome_of(&call.outcome)).collect(),
            calls,
            has_real_time,
            keys: Vec::new(),
            writes: Vec::new(),
            micro_keys: Vec::with_capacity(micros),
            starts: Vec::new(),
            write_starts: Vec::new(),
            write_ids: Map::default(),
            repeat: None,
            initial: None,
            versions: Vec::new(),
            writers: Vec::new(),
        };
        let mut numbers = Interner::default();
        let mut last_write: Vec<u32> = Vec::new();
        for txn in 0..index.calls.len() {
            index.starts.push(number(index.micro_keys.len()));
            index.write_starts.push(number(index.writes.len()));
            for (at, micro) in micros_of(index.calls[txn]).iter().enumerate() {
                if !belongs(micro) {
                    return Err(format!("{micro:?} is not an operation of this model"));
                }
                let key = index.key_number(micro.key(), &mut numbers);
                last_write.resize(index.keys.len(), NONE);
                index.micro_keys.push(key);
                let Some(value) = micro.written() else { continue };
                let write = Write {
                    txn: number(txn),
                    at: number(at),
                    key,
                    value,
                    is_final: true,
                    is_repeated: false,
                };
                let last =
                    std::mem::replace(&mut last_write[key as usize], number(index.writes.len()));
                if let Some(earlier) = index.writes.get_mut(last as usize) {
                    earlier.is_final = earlier.txn != write.txn;
                }
                index.insert(write);
            }
        }
        index.starts.push(number(index.micro_keys.len()));
        index.write_starts.push(number(index.writes.len()));
        Ok(index)
    }

    fn key_number(&mut self, key: u64, numbers: &mut Interner<u64>) -> u32 {
        let id = numbers.intern(key);
        if id as usize == self.keys.len() {
            self.keys.push(key);
        }
        id
    }

    fn insert(&mut self, write: Write) {
        let id = number(self.writes.len());
        let first = *self.write_ids.entry((write.key, write.value)).or_insert(id);
        self.writes.push(write);
        if first != id {
            self.writes[first as usize].is_repeated = true;
            self.repeat.get_or_insert(write);
        }
    }

    /// The transactions that may have committed this value to a register, in invocation order.
    pub(super) fn writers_of(&self, key: u32, value: u64) -> &[u32] {
        let start = self.versions.partition_point(|&version| version < (key, value));
        &self.writers[start..self.versions.partition_point(|&version| version <= (key, value))]
    }

    /// The committed and indeterminate transactions, in invocation order.
    pub(super) fn not_aborted(&self) -> impl Iterator<Item = u32> + '_ {
        (0..number(self.len()))
            .filter(|&txn| self.outcomes[txn as usize] != TransactionOutcome::Aborted)
    }

    /// The number of transactions.
    pub(super) fn len(&self) -> usize {
        self.calls.len()
    }

    pub(super) fn call(&self, txn: u32) -> &'a TxnCall {
        self.calls[txn as usize]
    }

    /// The transaction's micro-operations, including read results if it has a reply.
    pub(super) fn micros(&self, txn: u32) -> &'a [MicroOp] {
        micros_of(self.calls[txn as usize])
    }

    /// The key ID of each of the transaction's micro-operations.
    pub(super) fn keys_of(&self, txn: u32) -> &[u32] {
        let range = self.starts[txn as usize] as usize..self.starts[txn as usize + 1] as usize;
        &self.micro_keys[range]
    }

    /// The IDs of the transaction's writes.
    pub(super) fn writes_of(&self, txn: u32) -> std::ops::Range<u32> {
        self.write_starts[txn as usize]..self.write_starts[txn as usize + 1]
    }

    /// The ID of the first write of `value` to `key`.
    pub(super) fn write_of(&self, key: u32, value: u64) -> Option<u32> {
        self.write_ids.get(&(key, value)).copied()
    }

    /// The transactions whose commit was acknowledged, in invocation order.
    pub(super) fn committed(&self) -> impl Iterator<Item = u32> + '_ {
        (0..number(self.len()))
            .filter(|&txn| self.outcomes[txn as usize] == TransactionOutcome::Committed)
    }

    /// The transactions that were acknowledged or whose writes were observed, in invocation order.
    pub(super) fn known_committed(&self) -> impl Iterator<Item = u32> + '_ {
        (0..number(self.len())).filter(|&txn| self.outcomes[txn as usize].has_committed())
    }

    /// Records that a read observed `write`. If its transaction's outcome was unknown, it must have
    /// committed.
    pub(super) fn mark_observed(&mut self, write: u32) {
        let outcome = &mut self.outcomes[self.writes[write as usize].txn as usize];
        if *outcome == TransactionOutcome::Unknown {
            *outcome = TransactionOutcome::Observed;
        }
    }
}

fn micros_of(call: &TxnCall) -> &[MicroOp] {
    match &call.outcome {
        Outcome::Ok(reply) => reply,
        _ => &call.operation,
    }
}

fn outcome_of(outcome: &Outcome<super::Transaction>) -> TransactionOutcome {
    match outcome {
        Outcome::Ok(_) => TransactionOutcome::Committed,
        Outcome::Failed => TransactionOutcome::Aborted,
        Outcome::Unknown => TransactionOutcome::Unknown,
    }
}

/// Converts an index to a 32-bit ID. It always fits, because [`IndexedHistory::new`] rejects larger
/// histories.
pub(super) fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(NONE)
}
