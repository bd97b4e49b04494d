//! Aborts hanging transactions: those that are open in a partition of this broker although no
//! coordinator knows them. In Apache Kafka an operator does this, with `kafka-transactions.sh`.
//!
//! The abort covers only records that no commit can include. The leader reads the producer's state,
//! then every partition of `__transaction_state` confirms that the producer has no open
//! transaction, and the marker is appended only if the producer's state is still the same. So the
//! epoch can stay: a bump that the coordinator does not record would fence a healthy producer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_storage::{OpenTransaction, ProducerEntry};
use barnabas_transactions::State;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};

use super::markers::MarkerSpec;
use super::{TRANSACTIONS_TOPIC, TransactionCoordinator};

/// A partition, a producer id and the first offset of its transaction.
type Key = (PartitionKey, i64, i64);

/// State carried between hanging transaction checks.
#[derive(Debug, Default)]
pub struct HangingCandidates {
    /// When this leader first saw each transaction open, on the monotonic clock.
    first_seen_ms: BTreeMap<Key, i64>,
    /// Unknown to all coordinators at the last check. Two consecutive checks have to agree.
    unknown: BTreeSet<Key>,
}

/// A transaction that has been open for longer than any coordinator allows.
struct Overdue {
    replica: Arc<Replica>,
    open: OpenTransaction,
    /// Read before the coordinators are queried.
    producer: ProducerEntry,
}

impl TransactionCoordinator {
    /// Runs one check for hanging transactions. `now_ms` is monotonic.
    pub async fn abort_hanging(
        &self,
        image: &Image,
        candidates: &mut HangingCandidates,
        now_ms: i64,
    ) {
        let before = std::mem::take(&mut candidates.unknown);
        let mut overdue = self.overdue(image, &mut candidates.first_seen_ms, now_ms);
        if overdue.is_empty() {
            return;
        }
        let producers = overdue.iter().map(|it| it.open.producer_id).collect();
        let active = match self.producers_in_transaction(image, producers).await {
            Ok(active) => active,
            Err(coordinator) => {
                tracing::warn!(
                    transactions = overdue.len(),
                    coordinator,
                    "transactions are open for longer than transaction.max.timeout.ms, and a \
                     coordinator cannot confirm their state; check the leaders of \
                     __transaction_state"
                );
                return;
            }
        };
        overdue.retain(|it| !active.contains(&it.open.producer_id));
        for overdue in overdue {
            let key = key(&overdue.replica, &overdue.open);
            if before.contains(&key) {
                self.abort(&overdue);
            }
            candidates.unknown.insert(key);
        }
    }

    fn overdue(
        &self,
        image: &Image,
        first_seen_ms: &mut BTreeMap<Key, i64>,
        now_ms: i64,
    ) -> Vec<Overdue> {
        let before = std::mem::take(first_seen_ms);
        let timeout_max_ms = i64::from(self.settings.core.max_timeout_ms);
        let mut replicas = self.partitions.all();
        replicas.retain(|replica| replica.leading_epoch().is_some() && !replica.is_offline());
        // The open transactions of a linked topic belong to the coordinators of its source.
        replicas.retain(|it| !image.is_read_only(it.topic()) || is_seeded(Bug::LinkAllowsMarkers));
        let mut overdue = Vec::new();
        for replica in replicas {
            for open in replica.log.open_transactions() {
                let key = key(&replica, &open);
                let since_ms = before.get(&key).copied().unwrap_or(now_ms);
                first_seen_ms.insert(key, since_ms);
                let age_ms = if is_seeded(Bug::AbortOnEmptyList) {
                    self.partitions.clock().wall_ms().saturating_sub(open.last_write_ms)
                } else {
                    now_ms.saturating_sub(since_ms)
                };
                if age_ms > timeout_max_ms
                    && let Some(producer) = replica.log.producer(open.producer_id)
                    && producer.txn_first_offset == Some(open.first_offset)
                {
                    overdue.push(Overdue { replica: Arc::clone(&replica), open, producer });
                }
            }
        }
        overdue
    }

    fn abort(&self, Overdue { replica, open, producer }: &Overdue) {
        let OpenTransaction { producer_id, first_offset, .. } = *open;
        let spec = MarkerSpec {
            producer_id,
            producer_epoch: producer.producer_epoch,
            coordinator_epoch: producer.coordinator_epoch.max(0),
            is_committed: false,
            transaction_version: 0,
        };
        let is_unchanged = || {
            replica.log.producer(producer_id).is_some_and(|now| {
                let ignores_appends = is_seeded(Bug::AbortOnEmptyList);
                now == *producer || (ignores_appends && now.txn_first_offset == Some(first_offset))
            })
        };
        // `append_marker_if` logs a failure, and the next check tries again.
        if self.append_marker_if(replica, spec, &is_unchanged).is_ok() {
            let (topic, partition) = (replica.topic(), replica.key.partition);
            tracing::warn!(
                topic,
                partition,
                producer_id,
                first_offset,
                "aborted a hanging transaction unknown to all coordinators"
            );
        }
    }

    /// Returns the `producers` that have an open transaction at their coordinator.
    ///
    /// # Errors
    ///
    /// Fails with the id of a coordinator that did not respond for all its partitions, or -1 if a
    /// partition has no leader.
    async fn producers_in_transaction(
        &self,
        image: &Image,
        producers: BTreeSet<i64>,
    ) -> Result<BTreeSet<i64>, i32> {
        // Any broker that verified a transaction, and any later leader, has the topic in its
        // metadata.
        let Some(topic) = image.topics.by_name(TRANSACTIONS_TOPIC) else {
            return Ok(BTreeSet::new());
        };
        let open = [State::Ongoing, State::PrepareCommit, State::PrepareAbort];
        let request = ListTransactionsRequest {
            state_filters: open.map(|state| state.name().to_owned()).to_vec(),
            producer_id_filters: producers.into_iter().collect(),
            include_coverage: true,
            ..ListTransactionsRequest::default()
        };
        let leaders: BTreeSet<i32> = topic.partitions.values().map(|it| it.leader).collect();
        let mut active = BTreeSet::new();
        for leader in leaders {
            let listed =
                self.list_transactions_on(image, leader, request.clone()).await.ok_or(leader)?;
            // A broker whose metadata lags omits partitions without an error.
            let covered = listed.coverage.iter().map(|it| (it.partition_index, it.leader_epoch));
            let covered: BTreeMap<i32, i32> = covered.collect();
            let mut led = topic.partitions.iter().filter(|(_, it)| it.leader == leader);
            let is_complete = led.all(|(number, it)| covered.get(number) >= Some(&it.leader_epoch));
            if !is_complete && !is_seeded(Bug::AbortOnEmptyList) {
                return Err(leader);
            }
            active.extend(listed.transaction_states.iter().map(|it| it.producer_id));
        }
        Ok(active)
    }

    async fn list_transactions_on(
        &self,
        image: &Image,
        coordinator: i32,
        request: ListTransactionsRequest,
    ) -> Option<ListTransactionsResponse> {
        if coordinator == self.coordinators.node_id {
            return self.list(image, &request).ok();
        }
        let response = self.coordinators.send(image, coordinator, request).await?;
        (response.error_code == ErrorCode::NONE).then_some(response)
    }
}

fn key(replica: &Replica, open: &OpenTransaction) -> Key {
    (replica.key, open.producer_id, open.first_offset)
}
