//! Share group offsets for lag metrics. A group's state is spread over share coordinators, each of
//! which is queried once per group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_coordinators::share_coordinator_of;
use barnabas_groups::Partitions;
use barnabas_metadata::Image;
use barnabas_metrics::{PartitionLag, TopicLag};
use barnabas_shares::ShareKey;
use futures::future::join_all;
use tokio::task::yield_now;
use tokio::time::timeout;

use super::RESPONSE_TIMEOUT;
use crate::node::Node;
use crate::share_states::{self, Partition, StateSummary};

/// Maximum share groups measured.
const GROUPS_MAX: usize = 1_000;
const PARTITIONS_MAX: usize = 20_000;

type Summaries = BTreeMap<Partition, StateSummary>;

/// Offsets by topic for up to [`GROUPS_MAX`] share groups. A topic with an unknown partition offset
/// is omitted, since its totals would be wrong.
pub(super) async fn topics(node: &Arc<Node>) -> BTreeMap<String, Vec<TopicLag>> {
    let image = node.cluster.image.load_full();
    let groups = groups(node).await;
    let mut summaries_by_group = summaries(node, &image, &groups).await;
    let with_topics = groups.into_iter().map(|(group, partitions)| {
        let summaries = summaries_by_group.remove(&group).unwrap_or_default();
        let topics = partitions.iter().filter_map(|(id, partition_ids)| {
            let topic = image.topics.by_id(*id)?.name.to_string();
            let partitions = offsets(partition_ids, |partition_id| {
                summaries.get(&(*id, partition_id)).copied()
            })?;
            (!partitions.is_empty()).then_some(TopicLag { topic, partitions, age_ms: None })
        });
        let topics: Vec<TopicLag> = topics.collect();
        (group, topics)
    });
    with_topics.collect()
}

/// This broker's share groups, up to the group and partition limits.
async fn groups(node: &Node) -> Vec<(String, Partitions)> {
    let (mut groups, mut remaining) = (Vec::new(), PARTITIONS_MAX);
    for shard in node.coordinators.groups.all() {
        let next = shard.share_groups(GROUPS_MAX - groups.len(), remaining);
        let partitions = next.iter().flat_map(|(_, partitions)| partitions.values());
        remaining -= partitions.map(BTreeSet::len).sum::<usize>();
        groups.extend(next);
        yield_now().await;
    }
    groups
}

/// Queries the share coordinators concurrently for the groups' state summaries.
async fn summaries(
    node: &Arc<Node>,
    image: &Arc<Image>,
    groups: &[(String, Partitions)],
) -> BTreeMap<String, Summaries> {
    let mut requests: BTreeMap<i32, Vec<(String, Partitions)>> = BTreeMap::new();
    for (group, partitions) in groups {
        for (coordinator, partitions) in by_coordinator(image, group, partitions) {
            requests.entry(coordinator).or_default().push((group.clone(), partitions));
        }
        yield_now().await;
    }
    let responses = requests.into_iter().map(|(coordinator, groups)| {
        let (node, image) = (Arc::clone(node), Arc::clone(image));
        async move { read_summaries(&node, &image, coordinator, groups).await }
    });
    let mut summaries_by_group: BTreeMap<String, Summaries> = BTreeMap::new();
    for (group, summaries) in join_all(responses).await.into_iter().flatten() {
        summaries_by_group.entry(group).or_default().extend(summaries);
    }
    summaries_by_group
}

fn by_coordinator(
    image: &Image,
    group: &str,
    partitions: &Partitions,
) -> BTreeMap<i32, Partitions> {
    let mut all: BTreeMap<i32, Partitions> = BTreeMap::new();
    for (topic, partition_ids) in partitions {
        for partition_id in partition_ids {
            let (group_id, topic_id, partition) = (group.to_owned(), *topic, *partition_id);
            let key = ShareKey { group_id, topic_id, partition };
            if let Some(coordinator) = share_coordinator_of(image, &key) {
                all.entry(coordinator).or_default().entry(topic_id).or_default().insert(partition);
            }
        }
    }
    all
}

/// The summaries that a share coordinator returns in time.
async fn read_summaries(
    node: &Node,
    image: &Image,
    coordinator: i32,
    groups: Vec<(String, Partitions)>,
) -> Vec<(String, Summaries)> {
    let mut summaries_by_group = Vec::with_capacity(groups.len());
    let query = async {
        for (group, partitions) in groups {
            let response =
                share_states::summaries_of(node, image, coordinator, &group, &partitions).await;
            let Some(summaries) = response else { break };
            summaries_by_group.push((group, summaries));
            yield_now().await;
        }
    };
    // On timeout, keep the partial results.
    let _ = timeout(RESPONSE_TIMEOUT, query).await;
    summaries_by_group
}

/// Offsets of the group's initialized partitions; `None` if any is unknown.
///
/// Members complete records in any order. The offset treats them as contiguous, so offset plus lag
/// equals the end offset, and every completed record advances it.
fn offsets(
    partition_ids: &BTreeSet<i32>,
    summary: impl Fn(i32) -> Option<StateSummary>,
) -> Option<Vec<PartitionLag>> {
    let mut partitions = Vec::with_capacity(partition_ids.len());
    for partition in partition_ids {
        let StateSummary { start_offset, delivery_complete_count, .. } = summary(*partition)?;
        if start_offset >= 0 {
            let finished = u32::try_from(delivery_complete_count).ok()?;
            let offset = start_offset.saturating_add(i64::from(finished));
            partitions.push(PartitionLag { partition: *partition, offset, lag: None });
        }
    }
    Some(partitions)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets_for(summaries: &[(i64, i32)]) -> Option<Vec<(i32, i64)>> {
        let summary = |partition_id: i32| {
            let (start_offset, delivery_complete_count) =
                *summaries.get(usize::try_from(partition_id).unwrap())?;
            Some(StateSummary {
                start_offset,
                leader_epoch: 0,
                delivery_complete_count,
                revision: 1,
            })
        };
        let offsets = offsets(&BTreeSet::from([0, 1]), summary)?;
        Some(offsets.iter().map(|it| (it.partition, it.offset)).collect())
    }

    #[test]
    fn offset_includes_out_of_order_completions() {
        assert_eq!(offsets_for(&[(5, 0), (7, 3)]), Some(vec![(0, 5), (1, 10)]));
        assert_eq!(
            offsets_for(&[(-1, -1), (0, 0)]),
            Some(vec![(1, 0)]),
            "partition 0 has not started"
        );
    }

    #[test]
    fn omits_topic_with_unknown_offset() {
        assert_eq!(offsets_for(&[(5, 0)]), None, "a coordinator did not respond");
        assert_eq!(offsets_for(&[(5, 0), (7, -1)]), None, "the completed count is unknown");
    }
}
