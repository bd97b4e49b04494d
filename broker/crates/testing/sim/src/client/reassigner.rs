//! Admin client that starts and cancels partition reassignments.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::list_partition_reassignments::ListPartitionReassignmentsRequest;
use tokio::sync::watch;

use super::{NoResponse, Router};
use crate::history::Partition;
use crate::trace::Trace;

const VERSION: i16 = 1;
const LIST_VERSION: i16 = 0;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);

/// Starts, replaces and cancels reassignments until it is stopped.
#[derive(Debug)]
pub struct Reassigner {
    /// The client's connections.
    pub router: Router,
    /// The event trace.
    pub trace: Trace,
    /// The partitions to reassign.
    pub partitions: Vec<Partition>,
    /// The ids of the candidate brokers.
    pub brokers: Vec<i32>,
    /// Minimum replication factor.
    pub min_replicas: usize,
    /// Whether most reassignments get another target right after they have started.
    pub retargets: bool,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
    /// Expected final replicas, where known. A request without a response may take effect at any
    /// time.
    pub targets: BTreeMap<Partition, Vec<i32>>,
    /// Partitions with a request that got no response.
    pub uncertain: BTreeSet<Partition>,
}

impl Reassigner {
    /// Runs until stopped.
    pub async fn run(mut self) -> Self {
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(200..4_000);
            tokio::time::sleep(pause).await;
            let partition = self.router.random().index(self.partitions.len());
            let partition = self.partitions[partition].clone();
            let target = self.router.random().chance(0.75).then(|| self.target());
            self.alter(&partition, target).await;
            while self.retargets
                && self.targets.contains_key(&partition)
                && self.router.random().chance(0.6)
            {
                tokio::time::sleep(self.router.random().millis(0..200)).await;
                let target = self.target();
                self.alter(&partition, Some(target)).await;
            }
        }
        self
    }

    /// Waits for all reassignments to complete.
    ///
    /// # Errors
    ///
    /// Describes an incomplete reassignment on timeout.
    pub async fn await_completion(&mut self, max_wait: Duration) -> Result<(), String> {
        let deadline = tokio::time::Instant::now() + max_wait;
        loop {
            let Err(missing) = self.check_complete().await else { return Ok(()) };
            if tokio::time::Instant::now() > deadline {
                return Err(missing);
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Picks a random replica list.
    fn target(&self) -> Vec<i32> {
        let random = self.router.random();
        let mut candidates = self.brokers.clone();
        let max_replicas = candidates.len().min(self.min_replicas + 2);
        let count = random.within(self.min_replicas as u64..max_replicas as u64 + 1);
        (0..count).map(|_| candidates.swap_remove(random.index(candidates.len()))).collect()
    }

    /// `None` cancels.
    async fn alter(&mut self, partition: &Partition, target: Option<Vec<i32>>) {
        // The outcome is unknown until the response arrives.
        self.targets.remove(partition);
        let code = reassign(&mut self.router, partition, target.clone()).await;
        self.trace.event(|| format!("{partition} moves to {target:?}: {code:?}"));
        match code {
            Ok(ErrorCode::NONE) if !self.uncertain.contains(partition) => {
                self.targets.extend(target.map(|target| (partition.clone(), target)));
            }
            Ok(_) => {}
            Err(NoResponse) => {
                self.uncertain.insert(partition.clone());
            }
        }
    }

    async fn check_complete(&mut self) -> Result<(), String> {
        let request = ListPartitionReassignmentsRequest { timeout_ms: 5_000, topics: None };
        let lost = |NoResponse| "the brokers are unreachable".to_owned();
        let ongoing =
            self.router.send_to_any(LIST_VERSION, &request, REQUEST_TIMEOUT).await.map_err(lost)?;
        if ongoing.error_code != ErrorCode::NONE {
            return Err(format!("the controller returned {:?}", ongoing.error_code));
        }
        if let Some(topic) = ongoing.topics.first() {
            return Err(format!("{}: {:?}", topic.name, topic.partitions));
        }
        let metadata = self.router.metadata(None).await.map_err(lost)?;
        for topic in &metadata.topics {
            for found in &topic.partitions {
                let name = topic.name.as_deref().unwrap_or_default();
                let partition = Partition::new(name, found.partition_index);
                let replicas = &found.replica_nodes;
                let target = self.targets.get(&partition).unwrap_or(replicas);
                if target != replicas || found.isr_nodes.len() != replicas.len() {
                    let isr = &found.isr_nodes;
                    return Err(format!(
                        "{partition} is at {replicas:?} ({isr:?}), not {target:?}"
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Sends one AlterPartitionReassignments. A `target` of `None` cancels.
///
/// # Errors
///
/// Fails if no response arrives.
pub async fn reassign(
    router: &mut Router,
    partition: &Partition,
    target: Option<Vec<i32>>,
) -> Result<ErrorCode, NoResponse> {
    let request = AlterPartitionReassignmentsRequest {
        timeout_ms: 5_000,
        topics: vec![ReassignableTopic {
            name: partition.topic.to_string(),
            partitions: vec![ReassignablePartition {
                partition_index: partition.number,
                replicas: target,
            }],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    };
    let response = router.send_to_any(VERSION, &request, REQUEST_TIMEOUT).await?;
    let result = response.responses.first().and_then(|topic| topic.partitions.first());
    Ok(result.map_or(response.error_code, |result| result.error_code))
}
