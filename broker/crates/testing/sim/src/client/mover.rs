//! An administrator who moves replicas about, and changes his mind.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::list_partition_reassignments::ListPartitionReassignmentsRequest;
use tokio::sync::watch;

use super::{Lost, Router};
use crate::history::Partition;
use crate::trace::Trace;

const VERSION: i16 = 1;
const LIST_VERSION: i16 = 0;
const PATIENCE: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);

/// Starts, replaces and cancels reassignments until it is stopped.
#[derive(Debug)]
pub struct Mover {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what it did.
    pub trace: Trace,
    /// The partitions that it may move.
    pub partitions: Vec<Partition>,
    /// The ids of the brokers that it may move replicas to.
    pub brokers: Vec<i32>,
    /// Least number of replicas.
    pub least: usize,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
    /// Where the replicas of a partition have to be in the end, as far as that is known: a request
    /// that was lost may be done at any time.
    pub targets: BTreeMap<Partition, Vec<i32>>,
    /// Partitions of which a request was lost.
    pub lost: BTreeSet<Partition>,
}

impl Mover {
    /// Runs until stopped.
    pub async fn run(mut self) -> Self {
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(200..4_000);
            tokio::time::sleep(pause).await;
            let partition = self.router.random().index(self.partitions.len());
            let partition = self.partitions[partition].clone();
            let target = self.router.random().chance(0.75).then(|| self.target());
            self.alter(&partition, target).await;
        }
        self
    }

    /// Waits until everything is where it was asked to be; says what is not.
    ///
    /// # Errors
    /// What is still to be done.
    pub async fn settle(&mut self, patience: Duration) -> Result<(), String> {
        let deadline = tokio::time::Instant::now() + patience;
        loop {
            let Err(missing) = self.settled().await else { return Ok(()) };
            if tokio::time::Instant::now() > deadline {
                return Err(missing);
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Some of the brokers, in any order.
    fn target(&self) -> Vec<i32> {
        let random = self.router.random();
        let mut left = self.brokers.clone();
        let most = left.len().min(self.least + 2);
        let count = random.within(self.least as u64..most as u64 + 1);
        (0..count).map(|_| left.swap_remove(random.index(left.len()))).collect()
    }

    /// `None` cancels.
    async fn alter(&mut self, partition: &Partition, target: Option<Vec<i32>>) {
        // Until an answer comes, nobody knows.
        self.targets.remove(partition);
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: 5_000,
            topics: vec![ReassignableTopic {
                name: partition.topic.to_string(),
                partitions: vec![ReassignablePartition {
                    partition_index: partition.number,
                    replicas: target.clone(),
                }],
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let answer = self.router.any(VERSION, &request, PATIENCE).await;
        let code = answer.map(|answer| {
            let of = |topic: &barnabas_wire::api::alter_partition_reassignments::
                ReassignableTopicResponse| Some(topic.partitions.first()?.error_code);
            answer.responses.first().and_then(of).unwrap_or(answer.error_code)
        });
        self.trace.event(|| format!("{partition} moves to {target:?}: {code:?}"));
        match code {
            Ok(ErrorCode::NONE) if !self.lost.contains(partition) => {
                self.targets.extend(target.map(|target| (partition.clone(), target)));
            }
            Ok(_) => {}
            Err(Lost) => {
                self.lost.insert(partition.clone());
            }
        }
    }

    async fn settled(&mut self) -> Result<(), String> {
        let request = ListPartitionReassignmentsRequest { timeout_ms: 5_000, topics: None };
        let lost = |Lost| "the brokers cannot be asked".to_owned();
        let ongoing = self.router.any(LIST_VERSION, &request, PATIENCE).await.map_err(lost)?;
        if ongoing.error_code != ErrorCode::NONE {
            return Err(format!("the controller says {:?}", ongoing.error_code));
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
