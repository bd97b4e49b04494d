//! Per-partition fetch results.

use std::sync::Arc;

use barnabas_partitions::{PartitionError, PartitionKey, Prefetch, ReadResult, Reader, Replica};
use barnabas_replication::{ReadSummary, UNKNOWN_OFFSET};
use barnabas_runtime::Clock;
use barnabas_runtime::network::FileSlice;
use barnabas_wire::ErrorCode;

/// The result of reading one partition.
pub(super) struct FetchedPartition {
    /// `None` if the partition is unknown or the client is not authorized.
    pub(super) key: Option<PartitionKey>,
    pub(super) result: Result<ReadResult, ErrorCode>,
    pub(super) replica: Option<Arc<Replica>>,
    /// Set if the records are sent from their file.
    pub(super) file: Option<FileSlice>,
    /// Set if the records are withheld until they have been read from the disk or the bucket.
    pub(super) prefetch: Option<Prefetch>,
    /// Whether the replication throttle, the limit on prefetches or damage withholds the records.
    pub(super) is_throttled: bool,
    /// For a repair, the end of the damage at the fetch offset.
    pub(super) damage_end: Option<i64>,
    /// Whether the bucket has failed or not yet delivered the records. Appends do not change that.
    pub(super) awaits_bucket: bool,
    /// The follower's high watermark. The fetch completes when the leader's exceeds it.
    pub(super) known_high_watermark: i64,
    pub(super) is_for_follower: bool,
    /// Whether the session can skip the partition until its watch reports a change.
    pub(super) is_idle: bool,
}

/// The error code of a failed read. Logs broker-side errors.
pub(super) fn read_error(replica: &Replica, error: &PartitionError) -> ErrorCode {
    if error.is_internal() {
        tracing::error!(partition = %replica.key, %error, "failed to read records");
    }
    error.code()
}

/// Whether the response has no records, and some are expected from the bucket.
pub(super) fn is_empty_for_bucket(round: &[FetchedPartition]) -> bool {
    round.iter().any(|it| it.awaits_bucket) && round.iter().all(|it| it.bytes() == 0)
}

impl FetchedPartition {
    /// A partition that has yet to be read. A follower sends its `known_high_watermark`.
    pub(super) fn new(known_high_watermark: Option<i64>) -> Self {
        Self {
            key: None,
            result: Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            replica: None,
            file: None,
            prefetch: None,
            is_throttled: false,
            damage_end: None,
            awaits_bucket: false,
            known_high_watermark: known_high_watermark.unwrap_or(i64::MAX),
            is_for_follower: known_high_watermark.is_some(),
            is_idle: false,
        }
    }

    pub(super) fn has_bucket_failed(&self) -> bool {
        self.awaits_bucket && self.result.is_err()
    }

    /// Whether more appends would add to the response.
    pub(super) fn awaits_appends(&self) -> bool {
        self.key.is_some() && !self.is_throttled && !self.awaits_bucket
    }

    /// Whether the partition has an error or other news that must not wait.
    pub(super) fn is_urgent(&self) -> bool {
        self.result.as_ref().map_or(true, |read| {
            let is_redirect = read.diverging.is_some() || read.preferred.is_some();
            read.high_watermark > self.known_high_watermark || is_redirect || read.is_final
        })
    }

    /// Loads the records into memory, so that their file need not stay open.
    pub(super) async fn load(&mut self, reader: &Reader, clock: &dyn Clock) {
        let (Some(replica), Ok(read)) = (&self.replica, &mut self.result) else { return };
        if let Err(error) = replica.load(read, reader, clock).await {
            self.result = Err(read_error(replica, &error));
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let read = self.result.as_ref().ok();
        read.and_then(|read| read.range.as_ref()).map_or(0, barnabas_storage::FileRange::len)
    }

    pub(super) fn is_in_memory(&self) -> bool {
        let range = self.result.as_ref().ok().and_then(|read| read.range.as_ref());
        range.is_none_or(barnabas_storage::FileRange::is_in_memory)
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
                is_idle: self.is_idle,
            },
            Err(_) => ReadSummary {
                high_watermark: -1,
                log_start_offset: -1,
                removal_bound: UNKNOWN_OFFSET,
                has_records: false,
                has_error: true,
                redirects: false,
                is_idle: false,
            },
        }
    }
}
