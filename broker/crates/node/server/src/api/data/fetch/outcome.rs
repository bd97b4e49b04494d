//! Per-partition fetch results.

use std::sync::Arc;

use barnabas_metrics::TopicCounters;
use barnabas_partitions::{PartitionKey, ReadResult};
use barnabas_replication::{ReadSummary, UNKNOWN_OFFSET};
use barnabas_wire::ErrorCode;

/// The result of reading one partition.
pub(super) struct FetchedPartition {
    /// `None` if the partition is unknown or the client is not authorized.
    pub(super) key: Option<PartitionKey>,
    pub(super) result: Result<ReadResult, ErrorCode>,
    pub(super) counters: Option<Arc<TopicCounters>>,
    /// Whether the replication throttle withholds the records.
    pub(super) is_throttled: bool,
    /// The follower's high watermark. The fetch completes when the leader's exceeds it.
    pub(super) known_high_watermark: i64,
    pub(super) is_for_follower: bool,
}

impl FetchedPartition {
    /// Loads the records into memory, so that their file need not stay open.
    pub(super) fn load(&mut self) {
        let Ok(ReadResult { range: Some(range), .. }) = &mut self.result else { return };
        if let Err(error) = range.load() {
            tracing::error!(%error, "failed to read records");
            self.result = Err(ErrorCode::KAFKA_STORAGE_ERROR);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let read = self.result.as_ref().ok();
        read.and_then(|read| read.range.as_ref()).map_or(0, barnabas_storage::FileRange::len)
    }

    /// The removal bound for the response. Only followers get it.
    pub(super) fn removal_bound(&self) -> i64 {
        let read = self.result.as_ref().ok().filter(|_| self.is_for_follower);
        read.map_or(UNKNOWN_OFFSET, |read| read.removal_bound)
    }

    pub(super) fn session_result(&self) -> ReadSummary {
        match &self.result {
            Ok(read) => ReadSummary {
                high_watermark: read.high_watermark,
                log_start_offset: read.log_start_offset,
                removal_bound: self.removal_bound(),
                has_records: self.bytes() > 0,
                has_error: false,
                redirects: read.diverging.is_some() || read.preferred.is_some(),
            },
            Err(_) => ReadSummary {
                high_watermark: -1,
                log_start_offset: -1,
                removal_bound: UNKNOWN_OFFSET,
                has_records: false,
                has_error: true,
                redirects: false,
            },
        }
    }
}
