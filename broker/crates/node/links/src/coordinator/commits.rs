//! Reads the offsets of groups from one broker of the source.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError};
use barnabas_link_core::coordinator::SourceGroup;
use barnabas_metadata::link::LinkDefinition;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_share_group_offsets::DescribeShareGroupOffsetsRequestGroup;
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use barnabas_wire::api::{DescribeShareGroupOffsetsRequest, OffsetFetchRequest};
use futures::future::try_join_all;

pub(super) const GROUPS_PER_REQUEST: usize = 100;
/// The partitions that a request names, over all of its groups.
const PARTITIONS_PER_REQUEST: usize = 20_000;

/// A group's offsets, which are partial unless the code is `NONE`.
pub(super) type Commits = (SourceGroup, ErrorCode);

/// A partition's index, offset, commit metadata and error.
type Entry = (i32, i64, Option<String>, ErrorCode);

struct Reader<'a> {
    client: &'a Client,
    broker: &'a PeerAddress,
    definition: &'a LinkDefinition,
    groups: &'a mut BTreeMap<String, Commits>,
    /// The partitions in which to look for pending offsets. `None` reads the committed ones.
    pending_in: Option<&'a [OffsetFetchRequestTopics]>,
}

/// Adds the offsets in the selected topics to `groups`.
pub(super) async fn read(
    client: &Client,
    broker: &PeerAddress,
    definition: &LinkDefinition,
    groups: BTreeMap<String, SourceGroup>,
) -> Result<BTreeMap<String, Commits>, ClientError> {
    let [consumers, shares] = [false, true].map(|is_share| {
        let matching = groups.iter().filter(|(_, group)| group.is_share == is_share);
        matching.map(|(id, _)| id.clone()).collect::<Vec<String>>()
    });
    // The code remains for a group that the response omits.
    let code = ErrorCode::NOT_COORDINATOR;
    let mut groups = groups.into_iter().map(|(id, group)| (id, (group, code))).collect();
    let mut reader = Reader { client, broker, definition, groups: &mut groups, pending_in: None };
    for ids in consumers.chunks(GROUPS_PER_REQUEST) {
        reader.read_consumers(ids).await?;
    }
    for ids in shares.chunks(GROUPS_PER_REQUEST) {
        reader.read_shares(ids).await?;
    }
    Ok(groups)
}

/// Marks those of the groups `ids` as unstable that have a pending offset in `topics`. A request
/// for all offsets omits a partition whose first commit is pending.
pub(super) async fn read_pending(
    client: &Client,
    broker: &PeerAddress,
    definition: &LinkDefinition,
    topics: &[OffsetFetchRequestTopics],
    ids: &[String],
    groups: &mut BTreeMap<String, Commits>,
) -> Result<(), ClientError> {
    let partitions: usize = topics.iter().map(|it| it.partition_indexes.len()).sum();
    let size = (PARTITIONS_PER_REQUEST / partitions.max(1)).clamp(1, GROUPS_PER_REQUEST);
    let mut reader = Reader { client, broker, definition, groups, pending_in: Some(topics) };
    for ids in ids.chunks(size) {
        reader.read_consumers(ids).await?;
    }
    Ok(())
}

impl Reader<'_> {
    async fn read_consumers(&mut self, ids: &[String]) -> Result<(), ClientError> {
        match self.read_batch(ids).await {
            Err(ClientError::Unsupported { .. }) => self.read_each(ids).await,
            result => result,
        }
    }

    async fn read_batch(&mut self, ids: &[String]) -> Result<(), ClientError> {
        let mut request = OffsetFetchRequest { require_stable: true, ..Default::default() };
        request.groups.extend(ids.iter().map(|id| OffsetFetchRequestGroup {
            group_id: id.clone(),
            topics: self.pending_in.map(<[_]>::to_vec),
            ..Default::default()
        }));
        // Version 10 has no topic names.
        for group in self.client.send_in(self.broker, 8, 9, request).await?.groups {
            let topics = group.topics.into_iter().map(|topic| {
                let entries = topic.partitions.into_iter().map(|it| {
                    (it.partition_index, it.committed_offset, it.metadata, it.error_code)
                });
                (topic.name, entries)
            });
            self.record(&group.group_id, group.error_code, topics);
        }
        Ok(())
    }

    /// Pipelines one request for each group, since Kafka 2.8 has no batches.
    async fn read_each(&mut self, ids: &[String]) -> Result<(), ClientError> {
        let (client, broker) = (self.client, self.broker);
        let topic = |it: &OffsetFetchRequestTopics| OffsetFetchRequestTopic {
            name: it.name.clone(),
            partition_indexes: it.partition_indexes.clone(),
        };
        let mut calls = Vec::new();
        for id in ids {
            let request = OffsetFetchRequest {
                group_id: id.clone(),
                topics: self.pending_in.map(|topics| topics.iter().map(topic).collect()),
                groups: Vec::new(),
                require_stable: true,
            };
            calls.push(client.send_in(broker, 7, 7, request));
        }
        let responses = try_join_all(calls).await?;
        for (id, response) in ids.iter().zip(responses) {
            let topics = response.topics.into_iter().map(|topic| {
                let entries = topic.partitions.into_iter().map(|it| {
                    (it.partition_index, it.committed_offset, it.metadata, it.error_code)
                });
                (topic.name, entries)
            });
            self.record(id, response.error_code, topics);
        }
        Ok(())
    }

    async fn read_shares(&mut self, ids: &[String]) -> Result<(), ClientError> {
        let groups = ids
            .iter()
            .map(|id| DescribeShareGroupOffsetsRequestGroup { group_id: id.clone(), topics: None })
            .collect();
        let request = DescribeShareGroupOffsetsRequest { groups };
        for group in self.client.send(self.broker, request).await?.groups {
            let topics = group.topics.iter().map(|topic| {
                let partitions = topic.partitions.iter();
                let entries =
                    partitions.map(|it| (it.partition_index, it.start_offset, None, it.error_code));
                (topic.topic_name.clone(), entries)
            });
            self.record(&group.group_id, group.error_code, topics);
            let Some((found, _)) = self.groups.get_mut(&group.group_id) else { continue };
            for topic in &group.topics {
                let lags = topic.partitions.iter();
                let lags = lags.map(|it| ((topic.topic_name.clone(), it.partition_index), it.lag));
                found.lags.extend(lags.filter(|(key, _)| found.offsets.contains_key(key)));
            }
        }
        Ok(())
    }

    fn record<P: Iterator<Item = Entry>>(
        &mut self,
        id: &str,
        code: ErrorCode,
        topics: impl Iterator<Item = (String, P)>,
    ) {
        let definition = self.definition;
        let Some((group, error)) = self.groups.get_mut(id) else { return };
        *error = if code == ErrorCode::GROUP_ID_NOT_FOUND { ErrorCode::NONE } else { code };
        for (topic, entries) in topics {
            if !definition.selects_topic(&topic) {
                group.has_other_offsets = true;
                continue;
            }
            for (index, offset, metadata, code) in entries {
                if code == ErrorCode::UNSTABLE_OFFSET_COMMIT {
                    group.is_unstable = true;
                } else if !code.is_none() {
                    *error = code;
                } else if offset >= 0 && self.pending_in.is_none() {
                    let commit = (offset, metadata.unwrap_or_default());
                    group.offsets.insert((topic.clone(), index), commit);
                }
            }
        }
    }
}
