//! Adds partitions to transactions or verifies them, on a client's request or before their first
//! transactional append (`AddPartitionsToTxnManager`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_transactions::{Producer, TopicPartition, TransactionError, TransactionVersion};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResult,
    AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction,
};

use super::linked::check_writable;
use super::{
    TRANSACTIONS_TOPIC, TransactionCoordinator, TransactionShard, transaction_partition_for,
};

/// The coordinator operation that a leader performs before a transaction's first append. Depends on
/// the client's request version (`TransactionSupportedOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TxnOperation {
    /// Verify that the client added the partition. The client does not support
    /// TRANSACTION_ABORTABLE.
    Verify,
    /// Verify that the client added the partition, and return TRANSACTION_ABORTABLE if not.
    VerifyOrAbort,
    /// Add the partition on the client's behalf (KIP-890).
    Add,
}

impl TxnOperation {
    /// The operation for a Produce version.
    #[must_use]
    pub fn for_produce(version: i16) -> Self {
        Self::for_version(version, 11, 12)
    }

    /// The operation for a TxnOffsetCommit version.
    #[must_use]
    pub fn for_offset_commit(version: i16) -> Self {
        Self::for_version(version, 4, 5)
    }

    fn for_version(version: i16, abortable: i16, add: i16) -> Self {
        if version >= add {
            Self::Add
        } else if version >= abortable {
            Self::VerifyOrAbort
        } else {
            Self::Verify
        }
    }
}

impl TransactionCoordinator {
    /// Whether the operation needs a request to the coordinator.
    #[must_use]
    pub fn verifies(&self, operation: TxnOperation) -> bool {
        let verifies = self.verifies.load(Ordering::Relaxed) && !is_seeded(Bug::SkipVerification);
        operation == TxnOperation::Add || verifies
    }

    /// Adds or verifies locally led partitions before a transaction's first append. Returns the
    /// errors of the rejected partitions.
    ///
    /// `images` returns the current metadata. If it shows that the coordinator's broker was fenced
    /// or replaced, the wait ends with NETWORK_EXCEPTION.
    pub async fn add_or_verify(
        &self,
        image: &Image,
        images: &(dyn Fn() -> Arc<Image> + Sync),
        transactional_id: &str,
        producer: Producer,
        partitions: &[TopicPartition],
        operation: TxnOperation,
    ) -> BTreeMap<TopicPartition, ErrorCode> {
        let request = AddPartitionsToTxnTransaction {
            transactional_id: transactional_id.to_owned(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            verify_only: operation != TxnOperation::Add,
            topics: topics(partitions),
        };
        let clock = self.partitions.clock();
        let retry_max_ms = i64::try_from(self.settings.retry_max.as_millis()).unwrap_or(i64::MAX);
        let retry_until_ms = clock.monotonic_ms().saturating_add(retry_max_ms);
        loop {
            let mut rejected = self.send_to_coordinator(image, images, request.clone()).await;
            // The previous transaction's markers are in flight. Retrying here is faster than having
            // the client resend the records.
            let is_retriable = operation == TxnOperation::Add
                && rejected.values().any(|error| *error == ErrorCode::CONCURRENT_TRANSACTIONS);
            if !is_retriable || clock.monotonic_ms() >= retry_until_ms {
                rejected.values_mut().for_each(|error| *error = client_error(*error, operation));
                return rejected;
            }
            tokio::time::sleep(self.settings.retry_backoff).await;
        }
    }

    /// AddPartitionsToTxn, for a transaction that this broker coordinates. `connection` is the
    /// number of the producer's connection, or `None` if a broker sent the request (KIP-890).
    pub async fn add_partitions(
        &self,
        image: &Image,
        transaction: AddPartitionsToTxnTransaction,
        connection: Option<u64>,
    ) -> AddPartitionsToTxnResult {
        let missing = self.add_or_find_missing(image, &transaction, connection).await;
        let AddPartitionsToTxnTransaction { transactional_id, topics, .. } = transaction;
        let topics = topics.into_iter().map(|topic| {
            let results = topic.partitions.iter().map(|index| {
                let partition = TopicPartition { topic: topic.name.clone(), partition: *index };
                let partition_error_code = match &missing {
                    Ok(missing) if missing.contains(&partition) => ErrorCode::TRANSACTION_ABORTABLE,
                    Ok(_) => ErrorCode::NONE,
                    Err(error) => *error,
                };
                AddPartitionsToTxnPartitionResult { partition_index: *index, partition_error_code }
            });
            let results_by_partition = results.collect();
            AddPartitionsToTxnTopicResult { name: topic.name, results_by_partition }
        });
        AddPartitionsToTxnResult { transactional_id, topic_results: topics.collect() }
    }

    /// Adds partitions, or finds those that are not in the transaction.
    async fn add_or_find_missing(
        &self,
        image: &Image,
        transaction: &AddPartitionsToTxnTransaction,
        connection: Option<u64>,
    ) -> Result<BTreeSet<TopicPartition>, ErrorCode> {
        let AddPartitionsToTxnTransaction { transactional_id, producer_id, .. } = transaction;
        let producer = Producer { id: *producer_id, epoch: transaction.producer_epoch };
        let partitions = transaction.topics.iter().flat_map(|topic| {
            let to_partition = move |partition: &i32| TopicPartition {
                topic: topic.name.clone(),
                partition: *partition,
            };
            topic.partitions.iter().map(to_partition)
        });
        let partitions: Vec<TopicPartition> = partitions.collect();
        let shard = self.shard_of(image, transactional_id)?;
        transaction.topics.iter().try_for_each(|topic| check_writable(image, &topic.name))?;
        if transaction.verify_only {
            let missing = shard
                .query(|core, _| core.missing_partitions(transactional_id, producer, &partitions));
            return missing.await?.map_err(TransactionError::code);
        }
        let add = || add(&shard, transactional_id.as_str(), producer, &partitions, connection);
        let mut added = add().await?;
        if added == Err(TransactionError::ConcurrentTransactions) {
            let mut completion = self.completions.subscribe(transactional_id);
            added = add().await?;
            if added == Err(TransactionError::ConcurrentTransactions) {
                // Wait only briefly, because other requests are queued behind this one.
                completion.wait(self.settings.retry_backoff).await;
                added = add().await?;
            }
        }
        added.map(|()| BTreeSet::new()).map_err(TransactionError::code)
    }

    async fn send_to_coordinator(
        &self,
        image: &Image,
        images: &(dyn Fn() -> Arc<Image> + Sync),
        transaction: AddPartitionsToTxnTransaction,
    ) -> BTreeMap<TopicPartition, ErrorCode> {
        let topic = image.topics.by_name(TRANSACTIONS_TOPIC);
        let leader = transaction_partition_for(image, &transaction.transactional_id)
            .and_then(|number| topic?.partition(number))
            .map(|partition| partition.leader)
            .filter(|leader| *leader >= 0);
        let Some(leader) = leader else {
            return rejected(&transaction.topics, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        };
        if leader == self.coordinators.node_id {
            let outcome = self.add_partitions(image, transaction, None).await;
            return errors(outcome);
        }
        let topics = transaction.topics.clone();
        let request =
            AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() };
        let response = tokio::select! {
            biased;
            () = self.wait_until_fenced(leader, image, images) => None,
            response = self.coordinators.send(image, leader, request) => response,
        };
        let Some(mut response) = response else {
            return rejected(&topics, ErrorCode::NETWORK_EXCEPTION);
        };
        match (response.error_code, response.results_by_transaction.pop()) {
            (ErrorCode::NONE, Some(outcome)) => errors(outcome),
            // This broker is not authorized, so a client retry cannot succeed.
            (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, _) => {
                rejected(&topics, ErrorCode::INVALID_TXN_STATE)
            }
            (ErrorCode::NONE, None) => rejected(&topics, ErrorCode::UNKNOWN_SERVER_ERROR),
            (error, _) => rejected(&topics, error),
        }
    }
}

async fn add(
    shard: &Arc<TransactionShard>,
    transactional_id: &str,
    producer: Producer,
    partitions: &[TopicPartition],
    connection: Option<u64>,
) -> Result<Result<(), TransactionError>, ErrorCode> {
    let version = connection.map_or(TransactionVersion::V2, |_| TransactionVersion::V1);
    let added = shard.write(|core, now_ms, records| {
        connection.map_or(Ok(()), |it| core.check_connection(transactional_id, producer, it))?;
        core.add_partitions(transactional_id, producer, partitions, version, now_ms, records)
    });
    added.await
}

/// Maps the coordinator's error to the code for the client.
fn client_error(error: ErrorCode, operation: TxnOperation) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE if operation == TxnOperation::Verify => {
            ErrorCode::INVALID_TXN_STATE
        }
        error => error,
    }
}

fn topics(partitions: &[TopicPartition]) -> Vec<AddPartitionsToTxnTopic> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for TopicPartition { topic, partition } in partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    let topic = |(name, partitions): (&str, Vec<i32>)| AddPartitionsToTxnTopic {
        name: name.to_owned(),
        partitions,
    };
    topics.into_iter().map(topic).collect()
}

fn rejected(
    topics: &[AddPartitionsToTxnTopic],
    error: ErrorCode,
) -> BTreeMap<TopicPartition, ErrorCode> {
    let partitions = topics.iter().flat_map(|topic| {
        let to_partition = move |partition: &i32| {
            let (topic, partition) = (topic.name.clone(), *partition);
            TopicPartition { topic, partition }
        };
        topic.partitions.iter().map(to_partition)
    });
    partitions.map(|partition| (partition, error)).collect()
}

/// The errors of the rejected partitions.
fn errors(outcome: AddPartitionsToTxnResult) -> BTreeMap<TopicPartition, ErrorCode> {
    let mut errors = BTreeMap::new();
    for topic in outcome.topic_results {
        for result in topic.results_by_partition {
            if result.partition_error_code != ErrorCode::NONE {
                let (topic, partition) = (topic.name.clone(), result.partition_index);
                errors.insert(TopicPartition { topic, partition }, result.partition_error_code);
            }
        }
    }
    errors
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_and_errors_depend_on_client_version() {
        use TxnOperation::{Add, Verify, VerifyOrAbort};
        let produce = [3, 10, 11, 12, 13].map(TxnOperation::for_produce);
        assert_eq!(produce, [Verify, Verify, VerifyOrAbort, Add, Add]);
        let commit = [0, 3, 4, 5].map(TxnOperation::for_offset_commit);
        assert_eq!(commit, [Verify, Verify, VerifyOrAbort, Add]);
        let abortable = ErrorCode::TRANSACTION_ABORTABLE;
        assert_eq!(client_error(abortable, Verify), ErrorCode::INVALID_TXN_STATE);
        assert_eq!(client_error(abortable, VerifyOrAbort), abortable);
        assert_eq!(
            client_error(ErrorCode::PRODUCER_FENCED, Add),
            ErrorCode::INVALID_PRODUCER_EPOCH
        );
    }
}
