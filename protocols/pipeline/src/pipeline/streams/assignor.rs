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
    let mut unassigned = partitions.to_vec();
    for prefers in preferences {
        unassigned.retain(|task| {
            let load = |tasks: &[TopicPartition]| {
                tasks.iter().filter(|other| other.topic == task.topic).count()
            };
            let capacity = load(partitions).div_ceil(members.len().max(1));
            let candidates = members
                .iter()
                .zip(&mut assigned)
                .filter(|(member, tasks)| prefers(member, task) && load(tasks) < capacity);
            let Some((_, tasks)) =
                candidates.min_by_key(|(member, tasks)| (load(tasks), member.node))
            else {
                return true;
            };
            tasks.push(*task);
            false
        });
    }
    assigned
}
