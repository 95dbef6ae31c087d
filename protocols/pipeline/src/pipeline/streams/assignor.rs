//! Task assignment: balanced per topic, preferring the previous owner and then a standby.

use rehearsal_protocols_messaging::kafka::{Subscription, TopicPartition};

pub(super) fn assign(
    members: &[Subscription],
    partitions: &[TopicPartition],
) -> Vec<Vec<TopicPartition>> {
    let preferences: [fn(&Subscription, &TopicPartition) -> bool; 3] = [
        |member, task| member.owned.contains(task),
        |member, task| member.user_data.contains(&task.partition.into()),
        |_, _| true,
    ];
    let mut assigned = vec![Vec::new(); members.len()];
    let topics = partitions.chunk_by(|a, b| a.topic == b.topic);
    let mut topics: Vec<_> =
        topics.map(|tasks| (tasks.len(), tasks.to_vec(), vec![0; members.len()])).collect();
    for prefers in preferences {
        for (count, unassigned, loads) in &mut topics {
            let capacity = count.div_ceil(members.len().max(1));
            unassigned.retain(|task| {
                let candidates = (0..members.len())
                    .filter(|index| loads[*index] < capacity && prefers(&members[*index], task));
                let best = candidates.min_by_key(|index| (loads[*index], members[*index].node));
                let Some(index) = best else { return true };
                assigned[index].push(*task);
                loads[index] += 1;
                false
            });
        }
    }
    assigned
}
