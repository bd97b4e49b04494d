//! Warnings about decided transactions whose markers cannot be written. No timeout ends such a
//! transaction, and `read_committed` consumers wait for it.

use std::collections::BTreeMap;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use barnabas_transactions::{Coordinator, Marker, TopicPartition};

use super::decided::MarkerResult;
use super::in_flight::Destination;
use super::{TransactionCoordinator, TransactionShard};

/// Shorter delays are normal during a failover and are not logged.
const GRACE_MS: i64 = 15_000;
/// Minimum interval between warnings about one destination.
const INTERVAL_MS: i64 = 30_000;

/// The monotonic time of the last warning about each destination.
#[derive(Debug, Default)]
pub(super) struct Warnings(Mutex<BTreeMap<Destination, i64>>);

impl TransactionCoordinator {
    /// Logs the oldest of the markers that `outcome` has left unwritten, if a warning is due.
    pub(super) fn warn_of_markers(
        &self,
        destination: Destination,
        unwritten: &[Marker],
        outcome: &MarkerResult,
    ) {
        let Some((marker, waited_ms)) = self.warning_due(destination, unwritten) else { return };
        let Some(first) = marker.partitions.first() else { return };
        let leader = match destination {
            Destination::Leader(leader) => leader,
            Destination::Offline | Destination::Nowhere => -1,
        };
        let error = cause(outcome, marker.producer_id, first);
        tracing::warn!(
            transactional_id = marker.transactional_id.as_str(),
            topic = first.topic.as_str(),
            partition = first.partition,
            leader,
            error,
            waited_ms,
            transactions = unwritten.len(),
            "failed to write a transaction marker, which blocks read_committed consumers; check \
             the partition's leader and its in-sync replicas"
        );
    }

    /// Logs that a shard sends no markers because it cannot commit records, if a warning is due.
    pub(super) fn warn_of_shard(&self, shard: &TransactionShard) {
        let markers = shard.inspect(Coordinator::decided).unwrap_or_default();
        let Some((marker, waited_ms)) = self.warning_due(Destination::Nowhere, &markers) else {
            return;
        };
        tracing::warn!(
            transactional_id = marker.transactional_id.as_str(),
            partition = shard.partition(),
            waited_ms,
            transactions = markers.len(),
            "cannot send transaction markers while this partition of __transaction_state cannot \
             commit records; check its in-sync replicas"
        );
    }

    fn warning_due<'a>(
        &self,
        destination: Destination,
        markers: &'a [Marker],
    ) -> Option<(&'a Marker, i64)> {
        let clock = self.partitions.clock();
        let oldest = markers.iter().min_by_key(|marker| marker.decided_ms)?;
        let waited_ms = clock.wall_ms().saturating_sub(oldest.decided_ms);
        let is_due = self.warnings.is_due(destination, waited_ms, clock.monotonic_ms());
        is_due.then_some((oldest, waited_ms))
    }
}

impl Warnings {
    /// Whether to warn about a marker delayed by `waited_ms`. If so, starts the next interval.
    fn is_due(&self, destination: Destination, waited_ms: i64, now_ms: i64) -> bool {
        if waited_ms < GRACE_MS {
            return false;
        }
        let mut warned = self.0.lock().unpoisoned();
        let is_due = warned.get(&destination).is_none_or(|last_ms| now_ms - last_ms >= INTERVAL_MS);
        if is_due {
            warned.insert(destination, now_ms);
        }
        is_due
    }
}

/// Why a partition did not get the marker of a producer.
fn cause(outcome: &MarkerResult, producer_id: i64, partition: &TopicPartition) -> String {
    let response = match outcome {
        Ok(response) => response,
        Err(error) => return error.to_string(),
    };
    let markers = response.markers.iter().filter(|it| it.producer_id == producer_id);
    let topics = markers.flat_map(|it| &it.topics).filter(|it| it.name == partition.topic);
    let mut results = topics.flat_map(|it| &it.partitions);
    match results.find(|it| it.partition_index == partition.partition) {
        Some(result) => result.error_code.to_string(),
        None => "the response omits the partition".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::ErrorCode;
    use barnabas_wire::api::write_txn_markers::{
        WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
        WriteTxnMarkersResponse,
    };

    use super::*;
    use crate::brokers::NoResponse;

    #[test]
    fn rate_limits_warnings_after_grace_period() {
        let warnings = Warnings::default();
        let is_due = |leader, ms| warnings.is_due(Destination::Leader(leader), ms, ms);
        let logged: Vec<i64> = (0..80).filter(|second| is_due(2, *second * 1_000)).collect();
        assert_eq!(logged, [15, 45, 75]);
        assert!(is_due(3, 80_000), "rate limit should be per leader");
    }

    #[test]
    fn reports_partition_or_request_error() {
        let error_code = ErrorCode::NOT_ENOUGH_REPLICAS;
        let partitions = vec![
            WritableTxnMarkerPartitionResult { partition_index: 0, error_code: ErrorCode::NONE },
            WritableTxnMarkerPartitionResult { partition_index: 1, error_code },
        ];
        let topics = vec![WritableTxnMarkerTopicResult { name: "t".into(), partitions }];
        let markers = vec![WritableTxnMarkerResult { producer_id: 7, topics }];
        let outcome: MarkerResult = Ok(WriteTxnMarkersResponse { markers });
        let partition = TopicPartition { topic: "t".into(), partition: 1 };
        assert_eq!(cause(&outcome, 7, &partition), error_code.to_string());
        assert_eq!(cause(&outcome, 8, &partition), "the response omits the partition");
        assert_eq!(cause(&Err(NoResponse::NoLeader), 7, &partition), "the partition has no leader");
    }
}
