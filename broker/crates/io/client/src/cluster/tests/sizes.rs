//! The sizes of topics.

use barnabas_wire::api::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use barnabas_wire::api::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};

use super::*;
use crate::cluster::metadata::tests::led_by;

fn log_dirs(replicas: &[(i32, i64, bool)]) -> api::DescribeLogDirsResponse {
    let replica = |(partition_index, partition_size, is_future_key)| DescribeLogDirsPartition {
        partition_index,
        partition_size,
        is_future_key,
        ..Default::default()
    };
    let partitions = replicas.iter().copied().map(replica).collect();
    let topics = vec![DescribeLogDirsTopic { name: "t".to_owned(), partitions }];
    let results = vec![DescribeLogDirsResult { topics, ..Default::default() }];
    api::DescribeLogDirsResponse { results, ..Default::default() }
}

fn offsets(offsets: [i64; 2]) -> api::ListOffsetsResponse {
    let partitions = (0..).zip(offsets).map(|(partition_index, offset)| {
        ListOffsetsPartitionResponse { partition_index, offset, ..Default::default() }
    });
    let topic = ListOffsetsTopicResponse { name: "t".to_owned(), partitions: partitions.collect() };
    api::ListOffsetsResponse { topics: vec![topic], ..Default::default() }
}

fn partition(index: i32) -> Partition {
    ("t".to_owned(), index)
}

#[tokio::test]
async fn leaves_unknown_what_kafka_does_not_report() {
    let (cluster, mut metadata) = (MockCluster::default(), led_by(&[1, 1, 2]));
    metadata.brokers.remove(&2);
    cluster.reply("b1", log_dirs(&[(0, 100, false), (0, 7, true), (1, 0, false), (2, 9, false)]));
    // The first records of partition 1 are only in the bucket.
    cluster.reply("b1", offsets([5, 80])).reply("b1", offsets([5, 0]));
    let sizes = cluster.client().topic_sizes(&metadata).await;
    let size = |bytes, local_bytes| Size { bytes, local_bytes, remote_bytes: None };
    let expected = [size(Some(100), Some(100)), size(None, Some(0)), size(None, None)];
    assert_eq!([0, 1, 2].map(|index| sizes.sum([&partition(index)])), expected);
    assert_eq!(sizes.topic(&metadata, "t"), Size::default());
    assert_eq!(sizes.written_since(&sizes, &partition(0)), None);
}

#[test]
fn counts_written_bytes_within_one_leader_epoch() {
    let sample = |epoch, bytes| {
        let leader = LeaderSize { appended: Some((epoch, bytes)), ..LeaderSize::default() };
        let mut sizes = TopicSizes::default();
        sizes.add([("t".to_owned(), vec![leader])].into());
        sizes
    };
    let written =
        |(epoch, bytes)| sample(epoch, bytes).written_since(&sample(3, 50), &partition(0));
    assert_eq!([(3, 80), (4, 80), (3, 10)].map(written), [Some(30), None, None]);
}
