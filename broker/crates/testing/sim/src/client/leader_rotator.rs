//! Admin client that rotates partition leadership.

use std::time::Duration;

use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use tokio::sync::watch;

use super::admin::elect_preferred;
use super::{NoResponse, Router};

const VERSION: i16 = 1;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Reorders replicas and elects the preferred leaders. Brokers keep running and stay connected, so
/// requests to a former leader are still in flight. No other client may reassign these topics.
#[derive(Debug)]
pub struct LeaderRotator {
    /// The client's connections.
    pub router: Router,
    /// Topics, each with the probability that a round includes it.
    pub topics: Vec<(String, f64)>,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl LeaderRotator {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let pause_max_ms = self.router.random().pick(&[600, 1_500, 4_000]);
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(100..pause_max_ms);
            tokio::time::sleep(pause).await;
            for (topic, probability) in self.topics.clone() {
                if self.router.random().chance(probability) {
                    // A failed rotation is harmless.
                    let _ = self.rotate(&topic).await;
                }
            }
        }
    }

    async fn rotate(&mut self, topic: &str) -> Result<(), NoResponse> {
        let metadata = self.router.metadata(Some(topic)).await?;
        let mut partitions = Vec::new();
        for found in metadata.topics.into_iter().flat_map(|topic| topic.partitions) {
            let mut replicas = found.replica_nodes;
            let first = self.router.random().index(replicas.len());
            replicas.rotate_left(first);
            let partition_index = found.partition_index;
            partitions.push(ReassignablePartition { partition_index, replicas: Some(replicas) });
        }
        let numbers = partitions.iter().map(|partition| partition.partition_index).collect();
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: 1_000,
            topics: vec![ReassignableTopic { name: topic.to_owned(), partitions }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        self.router.send_to_any(VERSION, &request, REQUEST_TIMEOUT).await?;
        elect_preferred(&mut self.router, Some((topic, numbers))).await
    }
}
