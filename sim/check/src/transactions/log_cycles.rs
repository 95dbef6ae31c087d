//! Finds dependency cycles among transactions on a partitioned log.

use std::collections::BTreeMap;

use super::explain::{ExplanationContext, Finding};
use super::graph::{GraphBuilder, WR, WW};
use super::indexed_history::{IndexedHistory, NONE};
use super::operations::{MicroOp, Transactions};
use super::{add_order_edges, cycle, explain};

/// Finds cycles of write-read, write-write, session and real-time edges. Sends are given as
/// [`MicroOp::Append`] and polled values as [`MicroOp::Read`]. The write-write edges come from the
/// per-key value orders in `order_of`.
pub(crate) fn log_cycles(
    history: &Transactions,
    order_of: &[(u64, Vec<u64>)],
    has_real_time: bool,
) -> Result<Vec<Finding>, String> {
    let mut index = IndexedHistory::new(history, has_real_time, |_| true)?;
    let mut read_from: Vec<(u32, u32)> = Vec::new();
    for txn in index.committed().collect::<Vec<_>>() {
        for (micro, &key) in index.micros(txn).iter().zip(index.keys_of(txn)) {
            if let MicroOp::Read { value: Some(value), .. } = micro {
                read_from.extend(index.write_of(key, *value).map(|write| (write, txn)));
            }
        }
    }
    for (write, _) in &read_from {
        index.mark_observed(*write);
    }
    let mut builder = GraphBuilder::new(index.len());
    let has_committed =
        |write: u32| index.outcomes[index.writes[write as usize].txn as usize].has_committed();
    for &(write, reader) in read_from.iter().filter(|(write, _)| has_committed(*write)) {
        builder.edge(index.writes[write as usize].txn, reader, WR, write);
    }
    let mut previous = vec![NONE; index.writes.len()];
    let numbers: BTreeMap<u64, u32> = index.keys.iter().copied().zip(0..).collect();
    for (key, values) in order_of {
        let Some(&key) = numbers.get(key) else { continue };
        let writes = values.iter().filter_map(|value| index.write_of(key, *value));
        let writes: Vec<u32> = writes.filter(|write| has_committed(*write)).collect();
        for pair in writes.windows(2) {
            let [from, to] = [pair[0], pair[1]].map(|write| index.writes[write as usize].txn);
            previous[pair[1] as usize] = pair[0];
            builder.edge(from, to, WW, pair[1]);
        }
    }
    add_order_edges(&index, &mut builder);
    let context = ExplanationContext { index: &index, previous: &previous, is_unread: &|_| false };
    Ok(cycle::search(&builder.build())
        .iter()
        .map(|found| explain::cycle(&context, found))
        .collect())
}
