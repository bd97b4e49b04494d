//! Partitions join a transaction: because its client says so, or because they are about to get its
//! first records (`AddPartitionsToTxnManager`).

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

use super::{
    TRANSACTIONS_TOPIC, TransactionCoordinator, TransactionShard, transaction_partition_for,
};

/// What a leader asks of the coordinator before it appends the first records of a transaction. The
/// version of the client's request decides (`TransactionSupportedOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Joining {
    /// The client has added the partition. It does not know TRANSACTION_ABORTABLE.
    Verify,
    /// The client has added the partition.
    VerifyOrAbort,
    /// The partition is to be added (KIP-890).
    Add,
}

impl Joining {
    /// Of the client of a Produce request.
    #[must_use]
    pub fn of_produce(version: i16) -> Self {
        Self::since(version, 11, 12)
    }

    /// Of the client of a TxnOffsetCommit request.
    #[must_use]
    pub fn of_offset_commit(version: i16) -> Self {
        Self::since(version, 4, 5)
    }

    fn since(version: i16, abortable: i16, add: i16) -> Self {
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
    /// Whether the coordinator has to be asked.
    #[must_use]
    pub fn verifies(&self, joining: Joining) -> bool {
        let verifies = self.verifies.load(Ordering::Relaxed) && !is_seeded(Bug::SkipVerification);
        joining == Joining::Add || verifies
    }

    /// Asks the coordinator of a transaction, for partitions that this broker leads and that may
    /// get its first records. Returns the errors of those that must not.
    ///
    /// `images` returns the current metadata. If it shows that the coordinator's broker was fenced
    /// or replaced, the wait ends with NETWORK_EXCEPTION.
    pub async fn join(
        &self,
        image: &Image,
        images: &(dyn Fn() -> Arc<Image> + Sync),
        (transactional_id, producer): (&str, Producer),
        partitions: &[TopicPartition],
        joining: Joining,
    ) -> BTreeMap<TopicPartition, ErrorCode> {
        let request = AddPartitionsToTxnTransaction {
            transactional_id: transactional_id.to_owned(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            verify_only: joining != Joining::Add,
            topics: topics(partitions),
        };
        let clock = self.partitions.clock();
        let retry_max_ms = i64::try_from(self.settings.retry_max.as_millis()).unwrap_or(i64::MAX);
        let retry_until_ms = clock.monotonic_ms().saturating_add(retry_max_ms);
        loop {
            let mut refused = self.ask_coordinator(image, images, request.clone()).await;
            // The markers of the transaction before are on their way. For the client, to send the
            // records again would take longer.
            let is_retriable = joining == Joining::Add
                && refused.values().any(|error| *error == ErrorCode::CONCURRENT_TRANSACTIONS);
            if !is_retriable || clock.monotonic_ms() >= retry_until_ms {
                refused.values_mut().for_each(|error| *error = client_error(*error, joining));
                return refused;
            }
            tokio::time::sleep(self.settings.retry_backoff).await;
        }
    }

    /// AddPartitionsToTxn, for a transaction that this broker coordinates.
    pub async fn add_partitions(
        &self,
        image: &Image,
        transaction: AddPartitionsToTxnTransaction,
        version: TransactionVersion,
    ) -> AddPartitionsToTxnResult {
        let missing = self.missing(image, &transaction, version).await;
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
    async fn missing(
        &self,
        image: &Image,
        transaction: &AddPartitionsToTxnTransaction,
        version: TransactionVersion,
    ) -> Result<BTreeSet<TopicPartition>, ErrorCode> {
        let AddPartitionsToTxnTransaction { transactional_id, producer_id, .. } = transaction;
        let producer = Producer { id: *producer_id, epoch: transaction.producer_epoch };
        let partitions = transaction.topics.iter().flat_map(|topic| {
            let of_topic = move |partition: &i32| TopicPartition {
                topic: topic.name.clone(),
                partition: *partition,
            };
            topic.partitions.iter().map(of_topic)
        });
        let partitions: Vec<TopicPartition> = partitions.collect();
        let shard = self.shard_of(image, transactional_id)?;
        if transaction.verify_only {
            let missing = shard
                .look(|core, _| core.missing_partitions(transactional_id, producer, &partitions));
            return missing.await?.map_err(TransactionError::code);
        }
        let add = || add(&shard, (transactional_id.as_str(), producer), &partitions, version);
        let mut added = add().await;
        if added == Err(ErrorCode::CONCURRENT_TRANSACTIONS) {
            let mut completion = self.completions.next(transactional_id);
            added = add().await;
            if added == Err(ErrorCode::CONCURRENT_TRANSACTIONS) {
                // Others wait behind this request, so that it does not wait for long.
                completion.within(self.settings.retry_backoff).await;
                added = add().await;
            }
        }
        added.map(|()| BTreeSet::new())
    }

    async fn ask_coordinator(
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
            return refused(&transaction.topics, ErrorCode::COORDINATOR_NOT_AVAILABLE);
        };
        if leader == self.coordinators.node_id {
            let answer = self.add_partitions(image, transaction, TransactionVersion::V2).await;
            return errors(answer);
        }
        let topics = transaction.topics.clone();
        let request =
            AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() };
        let response = tokio::select! {
            biased;
            () = self.fenced(leader, image, images) => None,
            response = self.coordinators.ask(image, leader, request) => response,
        };
        let Some(mut response) = response else {
            return refused(&topics, ErrorCode::NETWORK_EXCEPTION);
        };
        match (response.error_code, response.results_by_transaction.pop()) {
            (ErrorCode::NONE, Some(answer)) => errors(answer),
            // This broker may not ask: nothing that the client repeats can succeed.
            (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, _) => {
                refused(&topics, ErrorCode::INVALID_TXN_STATE)
            }
            (ErrorCode::NONE, None) => refused(&topics, ErrorCode::UNKNOWN_SERVER_ERROR),
            (error, _) => refused(&topics, error),
        }
    }
}

async fn add(
    shard: &Arc<TransactionShard>,
    (transactional_id, producer): (&str, Producer),
    partitions: &[TopicPartition],
    version: TransactionVersion,
) -> Result<(), ErrorCode> {
    let added = shard.change(|core, now_ms, records| {
        core.add_partitions(transactional_id, producer, partitions, version, now_ms, records)
    });
    added.await?.map_err(TransactionError::code)
}

/// The code that the client of a leader gets for the coordinator's error.
fn client_error(error: ErrorCode, joining: Joining) -> ErrorCode {
    match error {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE if joining == Joining::Verify => {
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

fn refused(
    topics: &[AddPartitionsToTxnTopic],
    error: ErrorCode,
) -> BTreeMap<TopicPartition, ErrorCode> {
    let partitions = topics.iter().flat_map(|topic| {
        let of_topic = move |partition: &i32| {
            let (topic, partition) = (topic.name.clone(), *partition);
            TopicPartition { topic, partition }
        };
        topic.partitions.iter().map(of_topic)
    });
    partitions.map(|partition| (partition, error)).collect()
}

/// The partitions that were refused.
fn errors(answer: AddPartitionsToTxnResult) -> BTreeMap<TopicPartition, ErrorCode> {
    let mut errors = BTreeMap::new();
    for topic in answer.topic_results {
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
    fn clients_are_asked_for_what_their_version_knows() {
        use Joining::{Add, Verify, VerifyOrAbort};
        let produce = [3, 10, 11, 12, 13].map(Joining::of_produce);
        assert_eq!(produce, [Verify, Verify, VerifyOrAbort, Add, Add]);
        let commit = [0, 3, 4, 5].map(Joining::of_offset_commit);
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
