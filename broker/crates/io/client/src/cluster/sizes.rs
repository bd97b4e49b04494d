//! The sizes of topics, on the volumes and in the bucket.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::reserved::SIZES_RESOURCE;
use barnabas_wire::api::describe_log_dirs::DescribableLogDirTopic;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use barnabas_wire::api::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::admin::describe_request;
use super::error::{Rejection, Result};
use super::link_wire::parse_entries;
use super::tenants::no_result;
use super::{Client, EARLIEST, Isolation, Metadata, Partition};
use crate::PeerAddress;

/// Short, so that a hung broker does not delay the results from the others.
const BROKER_TIMEOUT: Duration = Duration::from_secs(3);
/// Above this many topics, a request selects all instead of naming them.
const NAMES_MAX: usize = 1_000;
/// The sentinel timestamp for the first offset on the leader's volume (KIP-405).
const EARLIEST_LOCAL: i64 = -4;

/// The size of one replica of some partitions. `None` means unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Size {
    /// The retained records, wherever they are. Not the sum of the other two, which overlap.
    pub bytes: Option<u64>,
    /// The segments on the leaders' volumes, including deleted records that they still hold.
    pub local_bytes: Option<u64>,
    /// The retained records in the bucket.
    pub remote_bytes: Option<u64>,
}

/// What a leader reports for a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LeaderSize {
    /// The partition's index.
    pub partition: i32,
    /// The partition's size.
    pub size: Size,
    /// The leader epoch, and a count of appended bytes that is comparable only within that epoch.
    pub appended: Option<(i32, u64)>,
}

/// The partitions that a broker leads, by topic: the content of a [`SIZES_RESOURCE`].
pub type LeaderSizes = BTreeMap<String, Vec<LeaderSize>>;

/// One sample of the sizes of partitions.
#[derive(Clone, Debug, Default)]
pub struct TopicSizes(BTreeMap<Partition, LeaderSize>);

impl TopicSizes {
    /// The size of a topic in `metadata`.
    #[must_use]
    pub fn topic(&self, metadata: &Metadata, name: &str) -> Size {
        metadata.partitions(name).map_or_default(|partitions| self.sum(&partitions))
    }

    /// The size of `partitions`. A value is unknown if it is unknown for any of them.
    #[must_use]
    pub fn sum<'a>(&self, partitions: impl IntoIterator<Item = &'a Partition>) -> Size {
        let add = |sum: Option<u64>, more: Option<u64>| Some(sum?.saturating_add(more?));
        let zero = Size { bytes: Some(0), local_bytes: Some(0), remote_bytes: Some(0) };
        partitions.into_iter().fold(zero, |sum, partition| {
            let size = self.0.get(partition).map_or_default(|it| it.size);
            Size {
                bytes: add(sum.bytes, size.bytes),
                local_bytes: add(sum.local_bytes, size.local_bytes),
                remote_bytes: add(sum.remote_bytes, size.remote_bytes),
            }
        })
    }

    /// The bytes written to a partition since `earlier`, as stored, whatever was deleted meanwhile.
    /// Unknown if the leader has changed, or does not count them.
    #[must_use]
    pub fn written_since(&self, earlier: &Self, partition: &Partition) -> Option<u64> {
        let (epoch, now) = self.0.get(partition)?.appended?;
        let (earlier_epoch, before) = earlier.0.get(partition)?.appended?;
        now.checked_sub(before).filter(|_| epoch == earlier_epoch)
    }

    /// The partitions whose leaders have reported.
    pub fn partitions(&self) -> impl Iterator<Item = (&Partition, &LeaderSize)> {
        self.0.iter()
    }

    /// Adds the report of a broker.
    pub fn add(&mut self, report: LeaderSizes) {
        for (topic, partitions) in report {
            self.0.extend(partitions.into_iter().map(|it| ((topic.clone(), it.partition), it)));
        }
    }
}

impl Client {
    /// Asks all brokers for the sizes of the topics in `metadata`, which needs only Describe on
    /// each topic. The partitions of a broker that fails or does not respond are unknown.
    ///
    /// Brokers without [`SIZES_RESOURCE`] report only local bytes, given Describe on the cluster.
    pub async fn topic_sizes(&self, metadata: &Metadata) -> TopicSizes {
        let mut sizes = TopicSizes::default();
        if metadata.topics.is_empty() {
            return sizes;
        }
        let names: Option<Vec<String>> =
            (metadata.topics.len() <= NAMES_MAX).then(|| metadata.topics.keys().cloned().collect());
        let mut others = metadata.brokers.clone();
        // Apache Kafka logs an error for each request with an unknown resource type.
        if matches!(Box::pin(self.extensions_level()).await, Ok(Some(_))) {
            let mut reports = Vec::new();
            for broker in metadata.brokers.values() {
                reports.push(timeout(BROKER_TIMEOUT, self.leader_sizes(broker, names.as_deref())));
            }
            let reports = join_all(reports).await;
            for (id, report) in metadata.brokers.keys().zip(reports) {
                match report {
                    Ok(Ok(report)) => sizes.add(report),
                    Ok(Err(error)) if error.code().is_some() => continue,
                    _ => {}
                }
                others.remove(id);
            }
        }
        if !others.is_empty() {
            let others = Metadata { brokers: others, ..Metadata::default() };
            sizes.0.extend(Box::pin(self.local_sizes(metadata, &others)).await);
        }
        sizes
    }

    /// Asks one broker for the partitions that it leads, of `topics` or of all.
    pub async fn leader_sizes(
        &self,
        broker: &PeerAddress,
        topics: Option<&[String]>,
    ) -> Result<LeaderSizes> {
        let request = describe_request(SIZES_RESOURCE, &[String::new()], topics);
        let result = self.send(broker, request).await?.results.pop().ok_or_else(no_result)?;
        Rejection::check("topic sizes", result.error_code, result.error_message)?;
        parse_entries("sizes", &result.configs)
    }

    /// The sizes that standard requests yield for the partitions that the brokers in `asked` lead.
    async fn local_sizes(
        &self,
        metadata: &Metadata,
        asked: &Metadata,
    ) -> Vec<(Partition, LeaderSize)> {
        let local = leader_bytes(
            metadata,
            self.describe_log_dirs(asked, &log_dirs_request(metadata)).await,
        );
        // In this order, retention cannot make a log seem to start in the bucket.
        let local_starts = self.offsets_of(metadata, &local, EARLIEST_LOCAL).await;
        let starts = self.offsets_of(metadata, &local, EARLIEST).await;
        let size = |(partition, bytes): (Partition, u64)| {
            let both = local_starts.get(&partition).zip(starts.get(&partition));
            let is_all_local = both.is_some_and(|(local_start, start)| local_start <= start);
            let size = Size {
                bytes: is_all_local.then_some(bytes),
                local_bytes: Some(bytes),
                remote_bytes: None,
            };
            let found = LeaderSize { partition: partition.1, size, appended: None };
            (partition, found)
        };
        local.into_iter().map(size).collect()
    }

    /// Empty if the lookup fails.
    async fn offsets_of(
        &self,
        metadata: &Metadata,
        partitions: &BTreeMap<Partition, u64>,
        timestamp: i64,
    ) -> BTreeMap<Partition, i64> {
        let timestamps = partitions.keys().map(|it| (it.clone(), timestamp)).collect();
        let offsets = Box::pin(self.offsets(metadata, &timestamps, Isolation::Uncommitted));
        timeout(BROKER_TIMEOUT, offsets).await.ok().and_then(Result::ok).unwrap_or_default()
    }
}

fn log_dirs_request(metadata: &Metadata) -> DescribeLogDirsRequest {
    let topic = |(name, topic): (&String, &MetadataResponseTopic)| DescribableLogDirTopic {
        topic: name.clone(),
        partitions: topic.partitions.iter().map(|it| it.partition_index).collect(),
    };
    let is_named = metadata.topics.len() <= NAMES_MAX;
    DescribeLogDirsRequest { topics: is_named.then(|| metadata.topics.iter().map(topic).collect()) }
}

/// The sizes of the leaders' replicas, without the future replicas of log directory moves.
fn leader_bytes(
    metadata: &Metadata,
    responses: Vec<(i32, DescribeLogDirsResponse)>,
) -> BTreeMap<Partition, u64> {
    let mut bytes = BTreeMap::new();
    for (broker, response) in responses {
        for topic in response.results.into_iter().flat_map(|dir| dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                let index = replica.partition_index;
                if metadata.leader(&topic.name, index).is_ok_and(|leader| leader.id == broker)
                    && let Ok(size) = u64::try_from(replica.partition_size)
                {
                    bytes.insert((topic.name.clone(), index), size);
                }
            }
        }
    }
    bytes
}
