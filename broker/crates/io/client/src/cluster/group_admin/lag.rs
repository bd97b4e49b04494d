//! The inputs of consumer lag, apart from committed offsets.

use std::collections::BTreeSet;

use barnabas_wire::api::ListGroupsRequest;
use barnabas_wire::api::list_groups::ListedGroup;

use super::TopicEnds;
use crate::PeerAddress;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::{Client, Isolation, LATEST};

impl Client {
    /// Lists the groups that `broker` coordinates.
    pub async fn list_groups(&self, broker: &PeerAddress) -> Result<Vec<ListedGroup>> {
        let response = self.send(broker, ListGroupsRequest::default()).await?;
        Rejection::check(format!("broker {}", broker.id), response.error_code, None)?;
        Ok(response.groups)
    }

    /// Returns the end offsets of all partitions of `topics`.
    pub async fn topic_ends(&self, topics: BTreeSet<&String>) -> Result<TopicEnds> {
        self.topic_offsets(topics, LATEST).await
    }

    pub(super) async fn topic_offsets(
        &self,
        topics: BTreeSet<&String>,
        time: i64,
    ) -> Result<TopicEnds> {
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let metadata = self.metadata(Some(&topics)).await?;
        let mut ends = TopicEnds::new();
        for (name, topic) in &metadata.topics {
            ends.extend(
                topic.partitions.iter().map(|it| ((name.clone(), it.partition_index), None)),
            );
        }
        let online = ends.keys().filter(|it| metadata.leader(&it.0, it.1).is_ok());
        let requested = online.map(|it| (it.clone(), time)).collect();
        let found = self.offsets(&metadata, &requested, Isolation::Uncommitted).await?;
        ends.extend(found.into_iter().map(|(partition, end)| (partition, Some(end))));
        Ok(ends)
    }

    /// Returns the topics that are assigned to a group's members, or `None` if ACLs hide them.
    pub async fn assigned_topics(
        &self,
        coordinator: &PeerAddress,
        listed: &ListedGroup,
    ) -> Result<Option<Vec<String>>> {
        if !is_consuming(listed) {
            return Ok(Some(Vec::new()));
        }
        match Box::pin(self.group(coordinator, &listed.group_id)).await {
            Err(ClientError::Rejected(it)) if it.is_unauthorized() => Ok(None),
            Err(error) if error.is_not_found() => Ok(Some(Vec::new())),
            found => Ok(Some(found?.topics())),
        }
    }
}

/// Whether the group should have offsets. Groups such as Kafka Connect's only coordinate workers.
pub fn is_consuming(group: &ListedGroup) -> bool {
    group.group_state != "Empty"
        && ["consumer", "share", "streams"].contains(&group.protocol_type.as_str())
}
