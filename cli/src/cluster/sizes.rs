//! The sizes of partitions.

use std::collections::BTreeMap;

use barnabas_wire::api::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::{Cluster, Metadata, Partition};

type Sizes = BTreeMap<Partition, i64>;

impl Cluster {
    /// The bytes that the partitions in `metadata` have on their leaders' volumes, where reported.
    pub(crate) async fn leader_sizes(&self, metadata: &Metadata) -> Sizes {
        let request = DescribeLogDirsRequest { topics: None };
        bytes(metadata, self.describe_log_dirs(metadata, &request).await)
    }
}

/// Returns the leader replica sizes, ignoring future replicas of log directory moves.
fn bytes(metadata: &Metadata, responses: Vec<(i32, DescribeLogDirsResponse)>) -> Sizes {
    let mut bytes = Sizes::new();
    for (broker, response) in responses {
        for topic in response.results.into_iter().flat_map(|dir| dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                let index = replica.partition_index;
                if metadata.leader(&topic.name, index).is_ok_and(|leader| leader.id == broker) {
                    bytes.insert((topic.name.clone(), index), replica.partition_size);
                }
            }
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use barnabas_client::PeerAddress;
    use barnabas_wire::api::describe_log_dirs::{
        DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
    };
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};

    use super::*;

    #[test]
    fn topic_size_counts_only_leaders() {
        let broker = |id| (id, PeerAddress { id, host: "b".to_owned(), port: 9092 });
        let partition = |partition_index, leader_id| MetadataResponsePartition {
            partition_index,
            leader_id,
            ..MetadataResponsePartition::default()
        };
        let topic = MetadataResponseTopic {
            partitions: vec![partition(0, 1), partition(1, 2)],
            ..MetadataResponseTopic::default()
        };
        let (brokers, topics) = ([1, 2].map(broker).into(), [("a".to_owned(), topic)].into());
        let metadata = Metadata { brokers, topics, ..Metadata::default() };
        let replica = |(partition_index, partition_size, is_future_key)| DescribeLogDirsPartition {
            partition_index,
            partition_size,
            is_future_key,
            ..DescribeLogDirsPartition::default()
        };
        let response = |id: i32, replicas: &[(i32, i64, bool)]| {
            let partitions = replicas.iter().copied().map(replica).collect();
            let topics = vec![DescribeLogDirsTopic { name: "a".to_owned(), partitions }];
            let dir = DescribeLogDirsResult { topics, ..DescribeLogDirsResult::default() };
            let results = vec![dir];
            (id, DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() })
        };
        let first = response(1, &[(0, 100, false), (1, 40, false)]);
        let second = response(2, &[(0, 90, false), (1, 50, false), (1, 7, true)]);
        let expected = [(0, 100), (1, 50)].map(|(index, size)| (("a".to_owned(), index), size));
        assert_eq!(bytes(&metadata, vec![first, second]), expected.into());
    }
}
