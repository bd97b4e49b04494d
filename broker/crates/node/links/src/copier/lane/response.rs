//! Executes the cursors' decisions about a fetch response.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use barnabas_client::cluster::Metadata;
use barnabas_link_core::copy::{BatchSummary, CopyStep, Fault, LocalLog, check_topic, rejection};
use barnabas_metadata::link::Problem;
use barnabas_partitions::{CopyError, PartitionKey};
use barnabas_records::BatchHeader;
use barnabas_replication::PartitionFetchOutcome;
use barnabas_wire::Records;
use barnabas_wire::api::fetch::{FetchResponse, PartitionData};
use bytes::Bytes;

use super::{Lane, LanePartition, appendable};
use crate::copier::plan::LedPartition;

impl Lane {
    /// Returns the bytes of records in the response, and whether the source has more.
    pub(super) async fn handle_response(
        &mut self,
        response: FetchResponse,
    ) -> Result<(u64, bool), Problem> {
        // A topic that still has its pinned id after a fetch by name also had it during the fetch.
        let names = topic_names(&response);
        let metadata =
            if names.is_empty() { None } else { Some(self.source.metadata(&names).await?) };
        let (mut bytes, mut is_behind, mut out_of_range) = (0, false, Vec::new());
        for (key, data) in self.with_keys(response) {
            let size = records(&data).map_or(0, Bytes::len) as u64;
            if size > 0 && bytes == 0 {
                self.first_served = Some(key);
            }
            bytes += size;
            let Some((mut partition, log)) = self.accept(key, metadata.as_ref()) else { continue };
            let result = match partition.cursor.on_response(&log, &data) {
                CopyStep::Append => self.append(&partition.route.led, &log, &data).await,
                CopyStep::Compare(header) => self.compare(&mut partition, &log, header).await,
                CopyStep::Refetch => Ok(log.end),
                CopyStep::Retry(code) => Err(rejection(&partition.route.led.name, code)),
                CopyStep::FindRange => {
                    out_of_range.push((partition, log));
                    continue;
                }
            };
            match result {
                Ok(end) if partition.cursor.is_verified() => {
                    partition.ends = Some((end, data.high_watermark));
                    partition.route.led.progress().source_start = data.log_start_offset;
                    is_behind |= size > 0 && end < data.high_watermark;
                }
                Err(problem) if !self.source.is_open() => return Err(problem),
                _ => {}
            }
            self.reschedule(partition, result.map(drop));
        }
        if !out_of_range.is_empty() {
            self.handle_out_of_range(out_of_range).await?;
        }
        Ok((bytes, is_behind))
    }

    fn with_keys(&self, response: FetchResponse) -> Vec<(PartitionKey, PartitionData)> {
        let mut partitions = Vec::new();
        for fetched in response.responses {
            let local = match fetched.topic.as_str() {
                "" => self.by_id.get(&fetched.topic_id),
                name => self.by_name.get(name),
            };
            let Some(&topic) = local else { continue };
            for data in fetched.partitions {
                partitions.push((PartitionKey { topic, partition: data.partition_index }, data));
            }
        }
        partitions
    }

    /// Returns the partition if its response is for the pinned topic and the current position.
    fn accept(
        &mut self,
        key: PartitionKey,
        metadata: Option<&Metadata>,
    ) -> Option<(LanePartition, LocalLog)> {
        // Errors are the cursor's to handle: the fetcher would truncate.
        let outcome = PartitionFetchOutcome::Fetched;
        let (requested, _) = self.fetcher.on_partition_response(key, outcome, self.sent_ms)?;
        let partition = LanePartition { ends: None, ..self.partitions.get(&key)?.clone() };
        let led = &partition.route.led;
        let identity = metadata.map_or(Ok(()), |metadata| check_identity(led, metadata));
        if identity.is_ok()
            && let Some((_, log)) = appendable(&self.state, led)
            && partition.cursor.position(&log) == requested
        {
            return Some((partition, log));
        }
        // The session would not repeat a discarded response that has no records.
        self.fetcher.supersede();
        self.reschedule(LanePartition::new(partition.route), identity);
        None
    }

    /// Returns the log end offset.
    async fn compare(
        &mut self,
        partition: &mut LanePartition,
        log: &LocalLog,
        source: BatchHeader,
    ) -> Result<i64, Problem> {
        let (led, offset) = (&partition.route.led, log.end - 1);
        let local = if log.has_tail {
            self.state.on_disk(led, move |replica, _| replica.read_header(offset)).await?
        } else {
            None
        };
        if let Err(fault) = partition.cursor.compare(log, &source, local.as_ref()) {
            self.fail(led, log, &fault);
        }
        Ok(log.end)
    }

    /// Returns the new log end offset.
    async fn append(
        &mut self,
        led: &LedPartition,
        log: &LocalLog,
        data: &PartitionData,
    ) -> Result<i64, Problem> {
        let Some(records) = records(data) else { return Ok(log.end) };
        let summary = BatchSummary::new(records, log.end);
        if summary.has_gaps && !log.is_blank {
            let now_ms = self.state.now_ms();
            let retention_ms = self.source.delete_retention_ms(&led.name, now_ms).await?;
            let stored_ms = self.state.to_monotonic_ms(led.topic.caught_up_ms);
            if led.progress().may_miss_removals(stored_ms, retention_ms, now_ms) {
                if !led.is_first_copy {
                    self.fail(led, log, &Fault::CompactionMissed);
                    return Ok(log.end);
                }
                // The gap blocks the promotion, so it must be stored before the records are.
                if !led.topic.gaps.may_miss_removals {
                    led.progress().gaps.may_miss_removals = true;
                    return Err(self.state.unavailable(led, &"its link state is not stored yet"));
                }
            }
        }
        let partitions = &self.state.context.partitions;
        let Some(replica) = partitions.get(&led.key) else { return Ok(log.end) };
        let (clock, waiters) = (partitions.clock().as_ref(), &partitions.waiters);
        match replica.append_copied(records, log.end, led.leader_epoch, clock, waiters) {
            Ok(()) => {
                self.state.copied.fetch_add(summary.bytes, Ordering::Relaxed);
                let batch_ms = summary.timestamp_ms.map(|ms| self.state.to_monotonic_ms(ms));
                led.progress().on_appended(log.is_blank, batch_ms, self.sent_ms);
            }
            Err(CopyError::EpochTooHigh(epoch)) => led.progress().needed_epoch = Some(epoch),
            Err(CopyError::Unsupported(cause)) => self.fail(led, log, &Fault::Unsupported(cause)),
            Err(CopyError::Partition(error)) => return Err(self.state.unavailable(led, &error)),
        }
        Ok(replica.log.end_offset())
    }
}

pub(super) fn check_identity(led: &LedPartition, metadata: &Metadata) -> Result<(), Problem> {
    check_topic(&led.name, led.topic.source_topic_id, metadata.topics.get(&*led.name))
}

fn topic_names(response: &FetchResponse) -> Vec<String> {
    let names = response.responses.iter().map(|it| &it.topic).filter(|name| !name.is_empty());
    let distinct: BTreeSet<&String> = names.collect();
    distinct.into_iter().cloned().collect()
}

fn records(data: &PartitionData) -> Option<&Bytes> {
    data.records.as_ref().and_then(Records::bytes).filter(|bytes| !bytes.is_empty())
}
