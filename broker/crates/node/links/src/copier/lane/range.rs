//! Handles partitions whose copy ends outside the source's log.

use std::collections::BTreeMap;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_link_core::copy::{
    Fault, LocalLog, RETENTION_KEYS, RangeStep, SourceRange, keeps_no_longer, rejection,
};
use barnabas_metadata::link::Problem;
use barnabas_partitions::PartitionKey;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::{ErrorCode, VersionRange};

use super::response::check_identity;
use super::{Lane, LanePartition};
use crate::copier::plan::LedPartition;

/// Versions that check the leader epoch and need no timeout.
const VERSIONS: VersionRange = VersionRange { min: 4, max: 9 };

/// Partition indexes and source epochs, by topic name.
type Topics = BTreeMap<String, Vec<(i32, i32)>>;
type Offsets = BTreeMap<PartitionKey, (ErrorCode, i64)>;

impl Lane {
    /// Followers serve fetches but not ListOffsets, so the lookup also proves leadership.
    pub(super) async fn handle_out_of_range(
        &mut self,
        partitions: Vec<(LanePartition, LocalLog)>,
    ) -> Result<(), Problem> {
        let topics = by_topic(&partitions);
        let starts = self.list_offsets(&topics, EARLIEST).await?;
        let ends = self.list_offsets(&topics, LATEST).await?;
        // ListOffsets has no topic ids.
        let names: Vec<String> = topics.into_keys().collect();
        let metadata = self.source.metadata(&names).await?;
        for (mut partition, log) in partitions {
            let led = &partition.route.led;
            let end = listed_offset(&ends, led).ok();
            let start = check_identity(led, &metadata).and_then(|()| listed_offset(&starts, led));
            let result = match start {
                Ok(_) if self.has_moved(led, &log) => Ok(()),
                Ok(start) => self.on_range(&mut partition, &log, SourceRange { start, end }).await,
                Err(problem) => Err(problem),
            };
            self.reschedule(partition, result);
        }
        // Only a full response is certain to include a partition without records.
        self.fetcher.supersede();
        Ok(())
    }

    async fn list_offsets(&mut self, topics: &Topics, timestamp: i64) -> Result<Offsets, Problem> {
        let response = self.source.call(VERSIONS, &offsets_request(topics, timestamp)).await?;
        let mut offsets = Offsets::new();
        for listed in response.topics {
            let Some(&topic) = self.by_name.get(listed.name.as_str()) else { continue };
            for found in listed.partitions {
                let key = PartitionKey { topic, partition: found.partition_index };
                offsets.insert(key, (found.error_code, found.offset));
            }
        }
        Ok(offsets)
    }

    async fn on_range(
        &mut self,
        partition: &mut LanePartition,
        log: &LocalLog,
        range: SourceRange,
    ) -> Result<(), Problem> {
        let LanePartition { route, cursor, .. } = partition;
        let (led, now_ms) = (&route.led, self.state.now_ms());
        match cursor.on_range(log, range, led.follows_log_start, route.confirmed_ms, now_ms) {
            RangeStep::Skip => self.state.advance_start(led, range.start).await,
            RangeStep::Refetch => Ok(()),
            RangeStep::Retry => Err(rejection(&led.name, ErrorCode::OFFSET_OUT_OF_RANGE)),
            RangeStep::Fail(Fault::Overtaken(start)) if led.is_first_copy => {
                Box::pin(self.on_first_copy_overtaken(led, log, start)).await
            }
            RangeStep::Fail(fault) => {
                self.fail(led, log, &fault);
                Ok(())
            }
        }
    }

    async fn on_first_copy_overtaken(
        &mut self,
        led: &LedPartition,
        log: &LocalLog,
        start: i64,
    ) -> Result<(), Problem> {
        let source = self.source.configs(&led.name, &RETENTION_KEYS).await?;
        if !keeps_no_longer(&led.topic.configs, &source) {
            self.fail(led, log, &Fault::Overtaken(start));
        } else if !self.has_moved(led, log) {
            led.progress().gaps.has_skipped = true;
            // The skip is durable, so its report must be stored first.
            if !led.topic.gaps.has_skipped {
                return Err(self.state.unavailable(led, &"its link state is not stored yet"));
            }
            tracing::warn!(
                link = %self.state.link,
                topic = %led.name,
                partition = led.key.partition,
                copied_end = log.end,
                source_start = start,
                "the first copy skips records that the source has deleted"
            );
            self.state.advance_start(led, start).await?;
        }
        Ok(())
    }
}

fn by_topic(partitions: &[(LanePartition, LocalLog)]) -> Topics {
    let mut topics = Topics::new();
    for (LanePartition { route, .. }, _) in partitions {
        let topic = topics.entry(route.led.name.to_string()).or_default();
        topic.push((route.led.key.partition, route.source_epoch));
    }
    topics
}

fn offsets_request(topics: &Topics, timestamp: i64) -> ListOffsetsRequest {
    let topics = topics.iter().map(|(name, partitions)| {
        let partitions = partitions.iter().map(|&(partition_index, current_leader_epoch)| {
            ListOffsetsPartition { partition_index, current_leader_epoch, timestamp }
        });
        ListOffsetsTopic { name: name.clone(), partitions: partitions.collect() }
    });
    ListOffsetsRequest { replica_id: -1, topics: topics.collect(), ..ListOffsetsRequest::default() }
}

fn listed_offset(offsets: &Offsets, led: &LedPartition) -> Result<i64, Problem> {
    match offsets.get(&led.key) {
        Some(&(ErrorCode::NONE, offset @ 0..)) => Ok(offset),
        Some(&(code, _)) if code != ErrorCode::NONE => Err(rejection(&led.name, code)),
        _ => Err(rejection(&led.name, ErrorCode::OFFSET_NOT_AVAILABLE)),
    }
}
