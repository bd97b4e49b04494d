//! Reads the offsets of groups from one broker of the source.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError};
use barnabas_link::coordinator::SourceGroup;
use barnabas_metadata::link::LinkDefinition;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_share_group_offsets::DescribeShareGroupOffsetsRequestGroup;
use barnabas_wire::api::offset_fetch::OffsetFetchRequestGroup;
use barnabas_wire::api::{DescribeShareGroupOffsetsRequest, OffsetFetchRequest};
use futures::future::try_join_all;

const GROUPS_PER_REQUEST: usize = 100;

/// A group's offsets, which are partial unless the code is `NONE`.
pub(super) type Commits = (SourceGroup, ErrorCode);

/// A partition's index, offset, commit metadata and error.
type Entry = (i32, i64, Option<String>, ErrorCode);

struct Reader<'a> {
    client: &'a Client,
    broker: &'a PeerAddress,
    definition: &'a LinkDefinition,
    groups: BTreeMap<String, Commits>,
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
    let groups = groups.into_iter().map(|(id, group)| (id, (group, code))).collect();
    let mut reader = Reader { client, broker, definition, groups };
    for ids in consumers.chunks(GROUPS_PER_REQUEST) {
        match reader.read_batch(ids).await {
            Err(ClientError::Unsupported { .. }) => reader.read_each(ids).await?,
            result => result?,
        }
    }
    for ids in shares.chunks(GROUPS_PER_REQUEST) {
        reader.read_shares(ids).await?;
    }
    Ok(reader.groups)
}

impl Reader<'_> {
    async fn read_batch(&mut self, ids: &[String]) -> Result<(), ClientError> {
        let mut request = OffsetFetchRequest { require_stable: true, ..Default::default() };
        request.groups.extend(ids.iter().map(|id| OffsetFetchRequestGroup {
            group_id: id.clone(),
            topics: None,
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
        let mut calls = Vec::new();
        for id in ids {
            let request = OffsetFetchRequest {
                group_id: id.clone(),
                topics: None,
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
            let topics = group.topics.into_iter().map(|topic| {
                let partitions = topic.partitions.into_iter();
                let entries =
                    partitions.map(|it| (it.partition_index, it.start_offset, None, it.error_code));
                (topic.topic_name, entries)
            });
            self.record(&group.group_id, group.error_code, topics);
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
        for (topic, entries) in topics.filter(|(topic, _)| definition.selects_topic(topic)) {
            for (index, offset, metadata, code) in entries {
                if code == ErrorCode::UNSTABLE_OFFSET_COMMIT {
                    group.is_unstable = true;
                } else if !code.is_none() {
                    *error = code;
                } else if offset >= 0 {
                    let commit = (offset, metadata.unwrap_or_default());
                    group.offsets.insert((topic.clone(), index), commit);
                }
            }
        }
    }
}
