//! A broker's status and state, as shown in traces and the replay viewer.

use rehearsal_sim::protocol::NodeStatus;
use rehearsal_sim::view::View;

use super::{Broker, Log};
use crate::kafka::TopicPartition;
use crate::kafka::record::{Batch, Body};
use crate::kafka::text::Brokers;

/// The number of records at the end of a log that the replay labels with their keys.
const LABELLED: usize = 8;

/// The log's offsets from the newest to the oldest, each with the first batch that ends after it.
fn newest_first(log: &Log) -> impl Iterator<Item = (u64, &Batch)> {
    let mut index = log.batches.len();
    (log.start..log.end()).rev().map(move |offset| {
        while index > 0 && log.batches[index - 1].extent.end > offset {
            index -= 1;
        }
        (offset, &*log.batches[index])
    })
}

/// The key of the record at an offset, `C` or `A` for a transaction marker, and otherwise `-`.
fn label((offset, batch): (u64, &Batch)) -> String {
    let key = match offset.checked_sub(batch.extent.start).map(|index| (&batch.body, index)) {
        Some((Body::Marker { commit, .. }, _)) => {
            return if *commit { "C" } else { "A" }.to_owned();
        }
        Some((Body::Records(records), index)) => {
            usize::try_from(index).ok().and_then(|index| records.get(index)?.key)
        }
        _ => None,
    };
    key.map_or("-".to_owned(), |key| format!("k{key}"))
}

impl Broker {
    pub(in crate::kafka) fn standing(&self) -> NodeStatus {
        self.replicas.get(&TopicPartition::FIRST).filter(|replica| !replica.is_removed).map_or(
            NodeStatus::NONE,
            |replica| NodeStatus {
                rank: if replica.leader.is_some() { "leader" } else { "follower" },
                epoch: replica.state.leader_epoch,
            },
        )
    }

    pub(in crate::kafka) fn view(&self, view: &mut View) {
        const NAMES: [&str; 8] = [
            "replica_1",
            "replica_2",
            "replica_3",
            "replica_4",
            "replica_5",
            "replica_6",
            "replica_7",
            "replica_8",
        ];
        let shown = self
            .replicas
            .values()
            .filter(|replica| !replica.id.is_internal() && !replica.is_removed);
        for (field, replica) in NAMES.into_iter().zip(shown) {
            let (name, log) = (&replica.name, &replica.log);
            match replica.leader {
                Some(_) => view.field(
                    field,
                    format_args!("{name} {log:?} leader, ISR {:?}", replica.state.isr),
                ),
                None => view.field(field, format_args!("{name} {log:?}")),
            }
        }
        if let Some(replica) = self.replicas.get(&TopicPartition::FIRST) {
            // The viewer numbers log cells from 1, so the last committed cell is the high
            // watermark.
            let log = &replica.log;
            let epoch =
                |offset| log.read(offset, u64::MAX).next().map_or(0, |batch| batch.extent.epoch);
            let cells = (log.start..log.end()).map(|offset| epoch(offset).to_string());
            view.log("log", log.start + 1, cells, log.high_watermark);
            view.epochs(
                "records",
                log.end(),
                newest_first(log).map(|(_, batch)| batch.extent.epoch),
            );
            let mut labels = Vec::from_iter(newest_first(log).take(LABELLED).map(label));
            labels.reverse();
            view.replay_field("stage::records", labels.join(" "));
            if replica.leader.is_some() {
                view.values([("in sync", Brokers(&replica.state.isr))]);
            }
        }
    }
}
