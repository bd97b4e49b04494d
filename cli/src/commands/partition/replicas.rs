//! Requests about the damage of a topic's replicas, which go to each replica's broker.

#[cfg(test)]
pub(super) mod fake;

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{ClientError, FetchOptions};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_log_dirs::{
    DamagedOffsets, DescribableLogDirTopic, DescribeLogDirsPartition,
};
use barnabas_wire::api::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest,
    DescribeLogDirsResponse,
};
use clap::Args;
use futures::future::join_all;
use serde_json::json;

use crate::cluster::{Cluster, Isolation, Metadata};
use crate::error::{Error, Rejection, Result};
use crate::output::Table;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The only version of AlterReplicaLogDirs with tagged fields.
const ALTER_VERSION: i16 = 2;

/// Partition indexes by broker.
pub(super) type Placement = BTreeMap<i32, Vec<i32>>;
/// A broker's replicas by partition index, or the cause of its failure.
pub(super) type Description = std::result::Result<BTreeMap<i32, DescribeLogDirsPartition>, String>;

#[derive(Debug, Args)]
pub(super) struct Partitions {
    /// Topic name.
    #[arg(value_name = "TOPIC")]
    pub topic: String,
    /// Select only these partitions, separated by commas.
    #[arg(short, long, value_name = "INDEXES", value_delimiter = ',')]
    partition: Vec<i32>,
}

impl Partitions {
    /// Fails if the topic or a named partition does not exist.
    pub(super) fn placement(&self, metadata: &Metadata) -> Result<Placement> {
        let all = &metadata.topic(&self.topic)?.partitions;
        let exists = |index: i32| all.iter().any(|it| it.partition_index == index);
        if let Some(&partition) = self.partition.iter().find(|it| !exists(**it)) {
            let topic = self.topic.clone();
            return Err(ClientError::UnknownPartition { topic, partition }.into());
        }
        let is_selected = |index| self.partition.is_empty() || self.partition.contains(&index);
        let mut placement = Placement::new();
        for it in all.iter().filter(|it| is_selected(it.partition_index)) {
            for broker in &it.replica_nodes {
                placement.entry(*broker).or_default().push(it.partition_index);
            }
        }
        Ok(placement)
    }
}

/// The requests that the commands send to a broker.
pub(super) trait Brokers {
    async fn describe(
        &self,
        id: i32,
        request: DescribeLogDirsRequest,
    ) -> Result<DescribeLogDirsResponse>;

    async fn alter(
        &self,
        id: i32,
        request: AlterReplicaLogDirsRequest,
    ) -> Result<AlterReplicaLogDirsResponse>;

    fn is_in_sync(&self, id: i32, topic: &str, partition: i32) -> bool;

    /// Returns the error code of a consumer's fetch from this replica.
    async fn fetch(&self, id: i32, topic: &str, partition: i32, offset: i64) -> Result<ErrorCode>;
}

pub(super) struct Connected<'a> {
    cluster: &'a Cluster,
    pub metadata: Metadata,
}

impl<'a> Connected<'a> {
    pub(super) async fn new(cluster: &'a Cluster, topic: &str) -> Result<Self> {
        Ok(Self { cluster, metadata: cluster.metadata(Some(&[topic.to_owned()])).await? })
    }

    fn address(&self, id: i32) -> Result<&PeerAddress> {
        let down = || Error::Failed("the broker is down: start it, and try again".to_owned());
        self.metadata.brokers.get(&id).ok_or_else(down)
    }
}

impl Brokers for Connected<'_> {
    async fn describe(
        &self,
        id: i32,
        request: DescribeLogDirsRequest,
    ) -> Result<DescribeLogDirsResponse> {
        Ok(self.cluster.send(self.address(id)?, request).await?)
    }

    async fn alter(
        &self,
        id: i32,
        request: AlterReplicaLogDirsRequest,
    ) -> Result<AlterReplicaLogDirsResponse> {
        Ok(self.cluster.send_in(self.address(id)?, ALTER_VERSION, ALTER_VERSION, request).await?)
    }

    fn is_in_sync(&self, id: i32, topic: &str, partition: i32) -> bool {
        let mut all = self.metadata.topics.get(topic).into_iter().flat_map(|it| &it.partitions);
        all.any(|it| it.partition_index == partition && it.isr_nodes.contains(&id))
    }

    async fn fetch(&self, id: i32, topic: &str, partition: i32, offset: i64) -> Result<ErrorCode> {
        let positions = vec![((topic.to_owned(), partition), offset)];
        let options = FetchOptions::new(Isolation::Uncommitted, 1);
        let fetched = self.cluster.fetch(self.address(id)?, positions, options).await?;
        Ok(fetched.first().map_or(ErrorCode::UNKNOWN_SERVER_ERROR, |(_, data)| data.error_code))
    }
}

/// Queries the brokers concurrently.
pub(super) async fn describe(
    brokers: &impl Brokers,
    topic: &str,
    placement: &Placement,
) -> BTreeMap<i32, Description> {
    let queries = placement.iter().map(|(&id, partitions)| async move {
        let topic =
            DescribableLogDirTopic { topic: topic.to_owned(), partitions: partitions.clone() };
        let response = brokers.describe(id, DescribeLogDirsRequest { topics: Some(vec![topic]) });
        (id, response.await.and_then(current_replicas).map_err(|error| error.to_string()))
    });
    join_all(queries).await.into_iter().collect()
}

fn current_replicas(
    response: DescribeLogDirsResponse,
) -> Result<BTreeMap<i32, DescribeLogDirsPartition>> {
    Rejection::check("Describe on the cluster", response.error_code, None)?;
    let topics = response.results.into_iter().flat_map(|dir| dir.topics);
    let current = topics.flat_map(|it| it.partitions).filter(|it| !it.is_future_key);
    Ok(current.map(|it| (it.partition_index, it)).collect())
}

/// Returns `None` if the broker ignored the tagged field that names the partition.
pub(super) fn error_code(
    response: &AlterReplicaLogDirsResponse,
    partition: i32,
) -> Option<ErrorCode> {
    let mut results = response.results.iter().flat_map(|it| &it.partitions);
    results.find(|it| it.partition_index == partition).map(|it| it.error_code)
}

/// Converts an [`error_code`] to the cause of the failure and the next step.
pub(super) fn check(code: Option<ErrorCode>) -> std::result::Result<(), String> {
    let cause = match code {
        Some(ErrorCode::NONE) => return Ok(()),
        None => "the broker runs Apache Kafka, or a release without this feature: upgrade it",
        Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            "you need Alter on the cluster: ask an administrator for access"
        }
        Some(ErrorCode::REPLICA_NOT_AVAILABLE) => {
            "the replica is loading, offline or has moved: try again, then read the broker's log"
        }
        Some(ErrorCode::KAFKA_STORAGE_ERROR) => "the log directory is offline: replace the volume",
        Some(ErrorCode::INVALID_REQUEST) => "the damage has changed: run the command again",
        Some(other) => return Err(format!("{other}: check the broker's log")),
    };
    Err(cause.to_owned())
}

/// A damaged range of one replica.
#[derive(Clone, Debug)]
pub(super) struct Range {
    pub partition: i32,
    pub broker: i32,
    pub offsets: DamagedOffsets,
}

/// Lists ranges, each with its state.
pub(super) fn range_table<'a>(
    topic: &str,
    ranges: impl IntoIterator<Item = (&'a Range, &'a str)>,
) -> Table {
    let mut table =
        Table::new(&["topic", "partition", "broker", "firstOffset", "lastOffset", "state"]);
    for (Range { partition, broker, offsets }, state) in ranges {
        table.push([
            json!(topic),
            json!(partition),
            json!(broker),
            json!(offsets.start_offset),
            json!(offsets.end_offset.saturating_sub(1)),
            json!(state),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};

    use super::*;

    #[test]
    fn groups_selected_partitions_by_broker() {
        let partition = |(partition_index, replica_nodes)| MetadataResponsePartition {
            partition_index,
            replica_nodes,
            ..MetadataResponsePartition::default()
        };
        let partitions = [(0, vec![1, 2]), (1, vec![2, 3])].map(partition).into();
        let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
        let metadata = Metadata { topics: [("t".to_owned(), topic)].into(), ..Metadata::default() };
        let select = |topic: &str, partition: &[i32]| {
            let selection = Partitions { topic: topic.to_owned(), partition: partition.to_vec() };
            selection.placement(&metadata).map_err(|error| error.exit_code())
        };
        assert_eq!(select("t", &[]), Ok([(1, vec![0]), (2, vec![0, 1]), (3, vec![1])].into()));
        assert_eq!(select("t", &[1]), Ok([(2, vec![1]), (3, vec![1])].into()));
        assert_eq!((select("t", &[2]), select("u", &[])), (Err(3), Err(3)));
    }
}
