//! ShareFetch handling (`DelayedShareFetch`).

use std::pin::Pin;
use std::sync::Arc;

use barnabas_partitions::{PartitionError, Prefetch, ReadParams, ReadResult, Reader};
use barnabas_shares::{AcquireMode, AcquireRequest, Acquired, TopicPartition};
use barnabas_storage::FileRange;
use barnabas_wire::ErrorCode;
use bytes::Bytes;
use futures::future::{pending, select_all};
use tokio::sync::futures::Notified;

use super::leading::LedSharePartition;
use super::member_access::MemberAccess;
use super::read_batches::ReadBatches;
use super::rules::GroupRules;
use super::{LookupResult, SharePartitions, key};

/// Maximum record bytes buffered per response. A single larger batch is still sent.
const BYTES_MAX: usize = 1 << 20;
/// Maximum number of partitions with records per response. Their files stay open until it is built.
const PARTITIONS_MAX: usize = 64;

/// The parameters of a ShareFetch.
#[derive(Debug)]
pub struct ShareFetch<'a> {
    /// The share group of the member that fetches.
    pub group_id: &'a str,
    /// The account that disk reads are charged to.
    pub reader: Reader,
    /// The member id.
    pub member: Arc<str>,
    /// The permissions and quotas for the member's dead letters.
    pub access: Arc<dyn MemberAccess>,
    /// How strictly `records` is applied.
    pub mode: AcquireMode,
    /// The maximum number of records.
    pub records: i64,
    /// The preferred number of records per acknowledgement batch.
    pub batch_size: i64,
    /// The number of bytes to wait for.
    pub min_bytes: u64,
    /// The maximum number of bytes.
    pub max_bytes: usize,
    /// The monotonic time at which the fetch returns even with too few bytes.
    pub deadline_ms: i64,
}

impl ShareFetch<'_> {
    /// `min_bytes`, capped at [`BYTES_MAX`], which a response does not exceed.
    fn awaited_bytes(&self) -> u64 {
        self.min_bytes.clamp(1, BYTES_MAX as u64)
    }
}

/// The fetch result for one partition.
#[derive(Debug, Default)]
pub struct Fetched {
    /// Record batches.
    pub records: Bytes,
    /// The records in those batches that the member acquired.
    pub acquired: Vec<Acquired>,
}

/// The result of reading a partition, before acquisition.
enum PartitionRead {
    Failed(ErrorCode),
    /// The bucket failed. The fetch still waits, because clients retry without backoff.
    Unavailable(ErrorCode),
    Downloading(Prefetch),
    /// No records can be acquired now.
    Nothing,
    Records(i64, Box<ReadResult>),
}

impl PartitionRead {
    fn bytes(&self) -> usize {
        match self {
            Self::Records(_, read) => read.range.as_ref().map_or(0, FileRange::len),
            Self::Failed(_) | Self::Unavailable(_) | Self::Downloading(_) | Self::Nothing => 0,
        }
    }

    /// Whether waiting cannot improve the result.
    fn is_final(&self) -> bool {
        match self {
            Self::Failed(_) => true,
            Self::Records(_, read) => read.is_final && read.range.is_some(),
            Self::Unavailable(_) | Self::Downloading(_) | Self::Nothing => false,
        }
    }
}

impl SharePartitions {
    /// Acquires records for a member, waiting if too few are available. Results are in the order of
    /// `partitions`.
    pub async fn fetch(
        self: &Arc<Self>,
        request: &ShareFetch<'_>,
        partitions: &[TopicPartition],
    ) -> Vec<Result<Fetched, ErrorCode>> {
        if request.records <= 0 || request.max_bytes == 0 {
            return partitions.iter().map(|_| Ok(Fetched::default())).collect();
        }
        let was_loaded: Vec<bool> = partitions
            .iter()
            .map(|partition| self.is_loaded(request.group_id, *partition))
            .collect();
        loop {
            let led: Vec<LookupResult> =
                partitions.iter().map(|partition| self.get_or_load(request, *partition)).collect();
            // Subscribe before reading, so that no change is missed.
            let changes = led.iter().flatten().map(|leading| Box::pin(leading.changed())).collect();
            for leading in led.iter().flatten() {
                leading.set_last_fetcher(&request.access);
            }
            let rules = self.rules(request.group_id);
            let mut results = self.read_partitions(request, &rules, &led).await;
            let is_expired = self.partitions.clock().monotonic_ms() >= request.deadline_ms;
            let bytes: usize = results.iter().map(PartitionRead::bytes).sum();
            let is_enough = bytes as u64 >= request.awaited_bytes();
            if is_expired || is_enough || results.iter().any(PartitionRead::is_final) {
                defer_newly_loaded(&mut results, &was_loaded, request.awaited_bytes());
                self.load_records(request, &led, &mut results).await;
                let fetched = self.acquire_all(request, &rules, &led, results);
                let is_ready = |fetched: &Result<Fetched, ErrorCode>| {
                    !fetched.as_ref().is_ok_and(|fetched| fetched.acquired.is_empty())
                };
                if is_expired || fetched.iter().any(is_ready) {
                    return fetched;
                }
                // Other members acquired the records first, or all were hidden.
                tokio::task::yield_now().await;
                continue;
            }
            self.wait(request, &led, &results, changes).await;
        }
    }

    fn is_loaded(&self, group_id: &str, partition: TopicPartition) -> bool {
        self.led().get(&key(group_id, partition)).is_some_and(|leading| leading.is_active())
    }

    /// Reads the partitions without acquiring records.
    async fn read_partitions(
        self: &Arc<Self>,
        request: &ShareFetch<'_>,
        rules: &GroupRules,
        led: &[LookupResult],
    ) -> Vec<PartitionRead> {
        let mut remaining = request.max_bytes.min(BYTES_MAX);
        let mut non_empty = 0;
        let mut results = Vec::with_capacity(led.len());
        for leading in led {
            let mut result = self
                .read_partition(&request.reader, rules, leading, remaining, non_empty == 0)
                .await;
            if let PartitionRead::Records(_, read) = &mut result
                && let Some(range) = &read.range
            {
                non_empty += 1;
                remaining = remaining.saturating_sub(range.len());
                if non_empty == PARTITIONS_MAX {
                    // The response is full, so do not wait.
                    (remaining, read.is_final) = (0, true);
                }
            }
            results.push(result);
        }
        results
    }

    async fn read_partition(
        self: &Arc<Self>,
        reader: &Reader,
        rules: &GroupRules,
        leading: &LookupResult,
        max_bytes: usize,
        min_one: bool,
    ) -> PartitionRead {
        let leading = match leading {
            Ok(leading) => leading,
            Err(error) => return PartitionRead::Failed(*error),
        };
        self.expire(leading, &rules.limits, self.partitions.clock().monotonic_ms());
        let offset = leading.fetch_offset(&rules.limits);
        // Persist any expired locks.
        self.flush(leading);
        let offset = match offset {
            Ok(Some(offset)) if max_bytes > 0 => offset,
            // Nothing is available, or the response is full.
            Ok(_) => return PartitionRead::Nothing,
            Err(error) => return PartitionRead::Failed(error),
        };
        let params = ReadParams {
            offset,
            max_bytes,
            min_one,
            kind: rules.kind,
            leader_only: true,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
        };
        match self.partitions.locate_or_download(&leading.replica, &params, reader).await {
            Ok((read, None)) => PartitionRead::Records(offset, Box::new(read)),
            Ok((_, Some(download))) => PartitionRead::Downloading(download),
            Err(error @ (PartitionError::Bucket(_) | PartitionError::NoBucket)) => {
                PartitionRead::Unavailable(error.code())
            }
            // The log was truncated and has not reached this offset again.
            Err(error) if error.code() == ErrorCode::OFFSET_OUT_OF_RANGE => PartitionRead::Nothing,
            Err(error) => PartitionRead::Failed(error.code()),
        }
    }

    /// Loads all records before any is acquired, so that no lock runs out during a disk read.
    async fn load_records(
        &self,
        request: &ShareFetch<'_>,
        led: &[LookupResult],
        results: &mut [PartitionRead],
    ) {
        for (leading, result) in led.iter().zip(results) {
            let (Ok(leading), PartitionRead::Records(_, read)) = (leading, &mut *result) else {
                continue;
            };
            let (replica, clock) = (&leading.replica, self.partitions.clock().as_ref());
            if let Err(error) = replica.load(read, &request.reader, clock).await {
                if error.is_internal() {
                    let partition = replica.key;
                    tracing::error!(%partition, %error, "failed to read records for a share fetch");
                }
                *result = PartitionRead::Failed(error.code());
            }
        }
    }

    /// Acquires the records that were read.
    fn acquire_all(
        self: &Arc<Self>,
        request: &ShareFetch<'_>,
        rules: &GroupRules,
        led: &[LookupResult],
        results: Vec<PartitionRead>,
    ) -> Vec<Result<Fetched, ErrorCode>> {
        let mut remaining = request.records;
        let outcomes =
            led.iter().zip(results).map(|(leading, result)| -> Result<Fetched, ErrorCode> {
                let leading = leading.as_ref().map_err(|error| member_error(*error))?;
                let (offset, read) = match result {
                    PartitionRead::Failed(error) | PartitionRead::Unavailable(error) => {
                        return Err(member_error(error));
                    }
                    PartitionRead::Records(offset, read) if remaining > 0 => (offset, read),
                    PartitionRead::Records(..)
                    | PartitionRead::Downloading(_)
                    | PartitionRead::Nothing => {
                        return Ok(Fetched::default());
                    }
                };
                let fetched = self.acquire(request, rules, leading, offset, &read, remaining)?;
                self.start_lock_timer(leading, &rules.limits);
                remaining -=
                    fetched.acquired.iter().map(|run| run.last - run.first + 1).sum::<i64>();
                Ok(fetched)
            });
        outcomes.collect()
    }

    fn acquire(
        &self,
        request: &ShareFetch<'_>,
        rules: &GroupRules,
        leading: &LedSharePartition,
        offset: i64,
        read: &ReadResult,
        max_records: i64,
    ) -> Result<Fetched, ErrorCode> {
        let Some(range) = &read.range else { return Ok(Fetched::default()) };
        let partition = leading.replica.key;
        let bytes = range.read().map_err(|error| {
            tracing::error!(%partition, %error, "failed to read records for a share fetch");
            ErrorCode::KAFKA_STORAGE_ERROR
        })?;
        let aborted = read.aborted.as_deref().unwrap_or_default();
        let parsed = ReadBatches::new(bytes, aborted).map_err(|error| {
            tracing::error!(%partition, %error, "failed to parse records for a share fetch");
            ErrorCode::CORRUPT_MESSAGE
        })?;
        let ShareFetch { member, mode, batch_size, .. } = request;
        let params =
            AcquireRequest { member, mode: *mode, records: max_records, batch_size: *batch_size };
        let now_ms = self.partitions.clock().monotonic_ms();
        let acquired = leading.acquire(
            &params,
            &request.access,
            offset,
            &parsed.batches,
            &rules.limits,
            now_ms,
        );
        let records = parsed.slice_for(&acquired);
        leading.replica.counters.fetched(records.len() as u64);
        Ok(Fetched { records, acquired })
    }

    /// Waits until logs grow, downloads end, records are released or locks expire.
    async fn wait(
        &self,
        request: &ShareFetch<'_>,
        led: &[LookupResult],
        results: &[PartitionRead],
        changes: Vec<Pin<Box<Notified<'_>>>>,
    ) {
        let waits = led.iter().zip(results).filter_map(|(leading, result)| {
            let (Ok(leading), PartitionRead::Records(_, read)) = (leading, result) else {
                return None;
            };
            Some((&*leading.replica, &**read))
        });
        let reads: Vec<_> = waits.collect();
        let unlocks = led.iter().flatten().filter_map(|leading| leading.next_deadline());
        let until_ms = unlocks.fold(request.deadline_ms, i64::min);
        let found: usize = results.iter().map(PartitionRead::bytes).sum();
        let missing_bytes = request.awaited_bytes().saturating_sub(found as u64);
        let waiters = &self.partitions.waiters;
        let mut downloads = Vec::new();
        for result in results {
            if let PartitionRead::Downloading(download) = result {
                downloads.push(Box::pin(download.clone().done()));
            }
        }
        tokio::select! {
            biased;
            () = any(changes) => {}
            () = waiters.committed(reads, missing_bytes, until_ms) => {}
            () = any(downloads) => {}
        }
    }
}

/// Defers partitions loaded during this fetch to the next fetch once the response has
/// `awaited_bytes`. As in Apache Kafka, the first sufficient load then completes the fetch, even if
/// other loads finish concurrently. librdkafka's test 0179 relies on this.
fn defer_newly_loaded(results: &mut [PartitionRead], was_loaded: &[bool], awaited_bytes: u64) {
    let loaded = results.iter().zip(was_loaded).filter(|(_, was_loaded)| **was_loaded);
    let mut bytes: usize = loaded.map(|(result, _)| result.bytes()).sum();
    for (result, was_loaded) in results.iter_mut().zip(was_loaded) {
        if *was_loaded || result.bytes() == 0 {
            continue;
        }
        if bytes as u64 >= awaited_bytes {
            *result = PartitionRead::Nothing;
        } else {
            bytes += result.bytes();
        }
    }
}

/// Maps transient errors to a retriable code, because clients treat most codes as fatal
/// (`ShareFetchCollector`).
fn member_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::REQUEST_TIMED_OUT => ErrorCode::OFFSET_NOT_AVAILABLE,
        other => other,
    }
}

async fn any<F: Future<Output = ()>>(changes: Vec<Pin<Box<F>>>) {
    if changes.is_empty() {
        pending::<()>().await;
    } else {
        select_all(changes).await;
    }
}
