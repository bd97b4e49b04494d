//! Describes share groups (KIP-932), whose members share partitions and acknowledge records in any
//! order.

use std::collections::BTreeMap;

use barnabas_wire::api::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use barnabas_wire::api::share_group_describe::{DescribedGroup, ShareGroupDescribeRequest};

use super::members::{GroupDescription, MemberDescription, not_found};
use crate::PeerAddress;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::{Client, Partition, retry};

/// The type of a share group, as in ListGroups.
pub const SHARE_GROUP: &str = "share";

/// The start offset and lag of a share partition.
type ShareOffset = (i64, i64);

impl Client {
    pub(super) async fn share_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<GroupDescription> {
        let request = ShareGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            include_authorized_operations: false,
        };
        let response = self.send(coordinator, request).await?;
        let group = response.groups.into_iter().next().ok_or_else(|| not_found(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        Ok(from_share_group(group))
    }

    /// Returns a group's committed offsets. For a share group, returns the end offset minus the
    /// lag, so that callers compute lag the same way for all group types.
    pub async fn consumed_offsets(
        &self,
        coordinator: &PeerAddress,
        name: &str,
        kind: &str,
    ) -> Result<BTreeMap<Partition, i64>> {
        if !kind.eq_ignore_ascii_case(SHARE_GROUP) {
            return self.committed(coordinator, name).await;
        }
        Ok(self.share_progress(coordinator, name).await?.0)
    }

    /// Returns the result of [`Client::consumed_offsets`], and the start offsets.
    pub(super) async fn share_progress(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<(BTreeMap<Partition, i64>, BTreeMap<Partition, i64>)> {
        let share_offsets = self.share_offsets(coordinator, name).await?;
        let starts = share_offsets.iter().map(|(it, (start, _))| (it.clone(), *start)).collect();
        let topics = share_offsets.keys().map(|it| &it.0).collect();
        let ends = self.topic_ends(topics).await?;
        let offsets = share_offsets.into_iter().map(|(partition, position)| {
            let end = ends.get(&partition).copied().flatten();
            (partition, offset(position, end))
        });
        Ok((offsets.collect(), starts))
    }

    /// Returns the start offset and lag of each initialized share partition.
    async fn share_offsets(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<BTreeMap<Partition, ShareOffset>> {
        let request_group =
            DescribeShareGroupOffsetsRequestGroup { group_id: name.to_owned(), topics: None };
        let request = DescribeShareGroupOffsetsRequest { groups: vec![request_group] };
        retry(ClientError::is_transient, || async {
            let response = self.send(coordinator, request.clone()).await?;
            let mut share_offsets = BTreeMap::new();
            for group in response.groups {
                Rejection::check(name, group.error_code, group.error_message)?;
                for topic in group.topics {
                    for it in topic.partitions {
                        let partition = (topic.topic_name.clone(), it.partition_index);
                        let resource = format!("{}-{}", partition.0, partition.1);
                        match Rejection::check(resource, it.error_code, None) {
                            Ok(()) if it.start_offset >= 0 => {
                                share_offsets.insert(partition, (it.start_offset, it.lag));
                            }
                            Err(rejection) if !rejection.is_not_found() => {
                                return Err(rejection.into());
                            }
                            _ => {}
                        }
                    }
                }
            }
            Ok(share_offsets)
        })
        .await
    }
}

/// Returns `end - lag`, falling back to `start`. The lag is -1 before Apache Kafka 4.2.
fn offset((start, lag): ShareOffset, end: Option<i64>) -> i64 {
    let end = end.filter(|_| lag >= 0);
    end.map_or(start, |end| end.saturating_sub(lag).max(start))
}

fn from_share_group(group: DescribedGroup) -> GroupDescription {
    let (state, members) = (group.group_state, group.members.len());
    let share_members = group.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.into_iter();
        let partitions = topics.flat_map(|topic| {
            let name = topic.topic_name;
            topic.partitions.into_iter().map(move |index| (name.clone(), index))
        });
        let partitions = partitions.collect();
        let identity = MemberDescription {
            client: member.client_id,
            host: member.client_host,
            member: member.member_id,
        };
        (identity, partitions)
    });
    GroupDescription {
        kind: SHARE_GROUP,
        state,
        members,
        share_members: share_members.collect(),
        ..GroupDescription::default()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::share_group_describe::{Assignment, Member, TopicPartitions};

    use super::*;

    #[test]
    fn lag_excludes_records_acknowledged_out_of_order() {
        assert_eq!(offset((3, 2), Some(10)), 8);
        assert_eq!(offset((3, 9), Some(10)), 3, "stale end offset");
        assert_eq!(offset((3, -1), Some(10)), 3, "unknown lag");
        assert_eq!(offset((3, 2), None), 3, "no leader");
    }

    #[test]
    fn allows_overlapping_assignments() {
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
        let group = from_share_group(DescribedGroup { members, ..DescribedGroup::default() });
        let both = [("t".to_owned(), 0), ("t".to_owned(), 1)];
        let shared: Vec<_> = group
            .share_members
            .iter()
            .map(|(it, partitions)| (&it.member[..], &partitions[..]))
            .collect();
        assert_eq!(shared, [("a", &both[..]), ("b", &both[..])]);
        assert_eq!((group.kind, group.members), ("share", 2));
    }
}
