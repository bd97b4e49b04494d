//! Share groups (KIP-932): several members have the same partitions, and finish records in any
//! order.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::api::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use barnabas_wire::api::share_group_describe::{DescribedGroup, ShareGroupDescribeRequest};

use super::ends;
use super::members::{Group, Reader, absent};
use crate::cluster::{Cluster, Partition, retry};
use crate::error::{Rejection, Result};

/// This type of groups, as brokers list it.
pub(super) const KIND: &str = "share";

/// The first offset that is not finished, and how many records are left.
type Place = (i64, i64);

impl Cluster {
    pub(super) async fn share_group(&self, coordinator: &PeerAddress, name: &str) -> Result<Group> {
        let request = ShareGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            include_authorized_operations: false,
        };
        let answer = self.send(coordinator, request).await?;
        let group = answer.groups.into_iter().next().ok_or_else(|| absent(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        Ok(found(group))
    }

    /// How far a group of this type is, by partition. What a share group has finished counts as if
    /// it was the first records: then as many are left as there are up to the end.
    pub(crate) async fn progress(
        &self,
        coordinator: &PeerAddress,
        name: &str,
        kind: &str,
    ) -> Result<BTreeMap<Partition, i64>> {
        if !kind.eq_ignore_ascii_case(KIND) {
            return self.committed(coordinator, name).await;
        }
        let places = self.places(coordinator, name).await?;
        let ends = ends(self, &places.keys().collect()).await?;
        let offsets = places.into_iter().map(|(partition, place)| {
            let end = ends.get(&partition).copied();
            (partition, offset(place, end))
        });
        Ok(offsets.collect())
    }

    /// Where a share group is in the partitions in which it has begun, as far as that is known.
    async fn places(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<BTreeMap<Partition, Place>> {
        let of = DescribeShareGroupOffsetsRequestGroup { group_id: name.to_owned(), topics: None };
        let request = DescribeShareGroupOffsetsRequest { groups: vec![of] };
        retry(|| async {
            let answer = self.send(coordinator, request.clone()).await?;
            let mut places = BTreeMap::new();
            for group in answer.groups {
                Rejection::check(name, group.error_code, group.error_message)?;
                for topic in group.topics {
                    let known = topic.partitions.iter();
                    let known = known.filter(|it| it.error_code.is_none() && it.start_offset >= 0);
                    places.extend(known.map(|it| {
                        let partition = (topic.topic_name.clone(), it.partition_index);
                        (partition, (it.start_offset, it.lag))
                    }));
                }
            }
            Ok(places)
        })
        .await
    }
}

/// Before Apache Kafka 4.2, brokers do not report how many records are left: -1.
fn offset((start, lag): Place, end: Option<i64>) -> i64 {
    let end = end.filter(|_| lag >= 0);
    end.map_or(start, |end| end.saturating_sub(lag).max(start))
}

fn found(group: DescribedGroup) -> Group {
    let (state, members) = (group.group_state, group.members.len());
    let sharing = group.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.into_iter();
        let partitions = topics.flat_map(|topic| {
            let name = topic.topic_name;
            topic.partitions.into_iter().map(move |index| (name.clone(), index))
        });
        let partitions = partitions.collect();
        let reader =
            Reader { client: member.client_id, host: member.client_host, member: member.member_id };
        (reader, partitions)
    });
    Group { kind: KIND, state, members, sharing: sharing.collect(), ..Group::default() }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::share_group_describe::{Assignment, Member, TopicPartitions};

    use super::*;

    #[test]
    fn what_is_finished_behind_others_is_not_left() {
        assert_eq!(offset((3, 2), Some(10)), 8);
        assert_eq!(offset((3, 9), Some(10)), 3, "the end was older");
        assert_eq!(offset((3, -1), Some(10)), 3, "nobody has counted");
        assert_eq!(offset((3, 2), None), 3, "there is no leader");
    }

    #[test]
    fn members_can_have_the_same_partition() {
        let member = |id: &str| {
            let all = TopicPartitions {
                topic_name: "t".to_owned(),
                partitions: vec![0, 1],
                ..TopicPartitions::default()
            };
            let assignment = Assignment { topic_partitions: vec![all] };
            Member { member_id: id.to_owned(), assignment, ..Member::default() }
        };
        let members = vec![member("a"), member("b")];
        let found = found(DescribedGroup { members, ..DescribedGroup::default() });
        let both = [("t".to_owned(), 0), ("t".to_owned(), 1)];
        let shared: Vec<_> = found
            .sharing
            .iter()
            .map(|(it, partitions)| (&it.member[..], &partitions[..]))
            .collect();
        assert_eq!(shared, [("a", &both[..]), ("b", &both[..])]);
        assert_eq!((found.kind, found.members), ("share", 2));
    }
}
