//! Offset lookup by timestamp (ListOffsets).

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::ListOffsetsRequest;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsTopic,
};
use futures::future::try_join_all;

use super::error::{ClientError, Rejection, Result};
use super::{Client, Metadata, Partition, retry};
use crate::PeerAddress;

/// The sentinel timestamp for the end of a log.
pub const LATEST: i64 = -1;
/// The sentinel timestamp for the log start offset.
pub const EARLIEST: i64 = -2;
/// The sentinel timestamp for the record with the largest timestamp (KIP-734).
const MAX_TIMESTAMP: i64 = -3;

/// A consumer's `isolation.level`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// `read_uncommitted`.
    Uncommitted,
    /// `read_committed`: hides open and aborted transactions.
    Committed,
}

impl Isolation {
    /// The wire value.
    pub fn code(self) -> i8 {
        match self {
            Self::Uncommitted => 0,
            Self::Committed => 1,
        }
    }
}

impl Client {
    /// Looks up offsets for timestamps in milliseconds, [`LATEST`] or [`EARLIEST`]. A timestamp
    /// after the last record yields -1. `metadata` provides the leaders for the first attempt.
    pub async fn offsets(
        &self,
        metadata: &Metadata,
        timestamps: &BTreeMap<Partition, i64>,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, i64>> {
        let found = self.list_offsets(metadata, timestamps, isolation).await?;
        Ok(found.into_iter().map(|(partition, it)| (partition, it.offset)).collect())
    }

    /// The largest record timestamp, in milliseconds, of each partition in `metadata` that has a
    /// leader. A partition without records yields -1.
    pub async fn newest_timestamps(&self, metadata: &Metadata) -> Result<BTreeMap<Partition, i64>> {
        let timestamps = metadata.online_partitions().map(|it| (it, MAX_TIMESTAMP)).collect();
        let found = self.list_offsets(metadata, &timestamps, Isolation::Uncommitted).await?;
        Ok(found.into_iter().map(|(partition, it)| (partition, it.timestamp)).collect())
    }

    async fn list_offsets(
        &self,
        metadata: &Metadata,
        timestamps: &BTreeMap<Partition, i64>,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, ListOffsetsPartitionResponse>> {
        let topics: BTreeSet<&String> = timestamps.keys().map(|(topic, _)| topic).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let mut is_first = true;
        retry(ClientError::is_transient, || {
            let (is_first, topics) = (std::mem::take(&mut is_first), &topics);
            async move {
                if is_first {
                    return self.offsets_at_leaders(metadata, timestamps, isolation).await;
                }
                // Leaders may have changed.
                let metadata = self.metadata(Some(topics)).await?;
                self.offsets_at_leaders(&metadata, timestamps, isolation).await
            }
        })
        .await
    }

    async fn offsets_at_leaders(
        &self,
        metadata: &Metadata,
        timestamps: &BTreeMap<Partition, i64>,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, ListOffsetsPartitionResponse>> {
        let requests = requests(metadata, timestamps, isolation, self.config.operation_timeout_ms)?;
        let responses = requests.into_iter().map(|(to, request)| self.send(to, request));
        let mut offsets = BTreeMap::new();
        for topic in try_join_all(responses).await?.into_iter().flat_map(|response| response.topics)
        {
            for partition in topic.partitions {
                let index = partition.partition_index;
                let resource = format!("{}-{index}", topic.name);
                let checked = Rejection::check(resource, partition.error_code, None);
                checked.map_err(Rejection::by_leader)?;
                offsets.insert((topic.name.clone(), index), partition);
            }
        }
        Ok(offsets)
    }
}

/// One request for each leader.
fn requests<'a>(
    metadata: &'a Metadata,
    timestamps: &BTreeMap<Partition, i64>,
    isolation: Isolation,
    timeout_ms: i32,
) -> Result<Vec<(&'a PeerAddress, ListOffsetsRequest)>> {
    let request = |timestamps: BTreeMap<Partition, i64>| {
        let mut topics: BTreeMap<String, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for ((topic, partition_index), timestamp) in timestamps {
            let partition =
                ListOffsetsPartition { partition_index, timestamp, ..Default::default() };
            topics.entry(topic).or_default().push(partition);
        }
        let topics =
            topics.into_iter().map(|(name, partitions)| ListOffsetsTopic { name, partitions });
        ListOffsetsRequest {
            replica_id: -1,
            isolation_level: isolation.code(),
            topics: topics.collect(),
            timeout_ms,
        }
    };
    let leaders = metadata.group_by_leader(timestamps)?;
    Ok(leaders.into_iter().map(|(leader, timestamps)| (leader, request(timestamps))).collect())
}

#[cfg(test)]
mod tests {
    use super::super::metadata::tests::led_by;
    use super::*;

    #[test]
    fn sends_one_request_per_leader() {
        let metadata = led_by(&[1, 2, 1]);
        let timestamps = (0..3).map(|index| (("t".to_owned(), index), LATEST)).collect();
        let requests = requests(&metadata, &timestamps, Isolation::Committed, 0).unwrap();
        let requested: Vec<(i32, Vec<i32>)> = requests
            .iter()
            .map(|(to, request)| {
                let partitions = request.topics[0].partitions.iter();
                (to.id, partitions.map(|partition| partition.partition_index).collect())
            })
            .collect();
        assert_eq!(requested, [(1, vec![0, 2]), (2, vec![1])]);
    }
}
