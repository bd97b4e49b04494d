//! The assignor `range` (`RangeAssignor`).

use super::Subscriptions;
use crate::assignment::Partitions;

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Vec<Partitions> {
    let members = &subscriptions.members;
    let mut order: Vec<usize> = (0..members.len()).collect();
    // Sort static members first so that they keep their ranges as other members join and leave.
    order.sort_by_key(|index| {
        let member = &members[*index];
        (member.instance_id.is_none(), member.instance_id.unwrap_or(member.id))
    });
    let mut assigned = vec![Partitions::new(); members.len()];
    for topic_group in subscriptions.topic_groups(&order) {
        let count = i32::try_from(topic_group.members.len()).unwrap_or(i32::MAX);
        for topic in &topic_group.topics {
            let (topic_id, partitions) = subscriptions.topics[*topic];
            let (share, mut extra) = (partitions / count, partitions % count);
            let mut start = 0;
            for member in &topic_group.members {
                let end = start + share + i32::from(extra > 0);
                extra -= i32::from(extra > 0);
                if start == end {
                    break;
                }
                assigned[*member].insert(topic_id, (start..end).collect());
                start = end;
            }
        }
    }
    assigned
}
