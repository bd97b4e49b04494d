//! Handles partitions whose copy ends outside the source's log.

use std::collections::BTreeMap;

use barnabas_client::cluster::EARLIEST;
use barnabas_link::copy::{LocalLog, RangeStep, rejection};
use barnabas_metadata::link::Problem;
use barnabas_partitions::PartitionKey;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::{ErrorCode, VersionRange};

use super::response::check_identity;
use super::{Lane, LanePartition};

/// Versions that check the leader epoch and need no timeout.
const VERSIONS: VersionRange = VersionRange { min: 4, max: 9 };

impl Lane {
    /// Followers serve fetches but not ListOffsets, so the lookup also proves leadership.
    pub(super) async fn handle_out_of_range(
        &mut self,
        partitions: Vec<(LanePartition, LocalLog)>,
    ) -> Result<(), Problem> {
        let (names, request) = log_start_request(&partitions);
        let response = self.source.call(VERSIONS, &request).await?;
        // ListOffsets has no topic ids.
        let metadata = self.source.metadata(&names).await?;
        let mut starts = BTreeMap::new();
        for listed in response.topics {
            let Some(&topic) = self.by_name.get(listed.name.as_str()) else { continue };
            for found in listed.partitions {
                let key = PartitionKey { topic, partition: found.partition_index };
                starts.insert(key, (found.error_code, found.offset));
            }
        }
        for (mut partition, log) in partitions {
            let led = &partition.route.led;
            let start = check_identity(led, &metadata).and_then(|()| match starts.get(&led.key) {
                Some(&(ErrorCode::NONE, start @ 0..)) => Ok(start),
                Some(&(code, _)) if code != ErrorCode::NONE => Err(rejection(&led.name, code)),
                _ => Err(rejection(&led.name, ErrorCode::OFFSET_NOT_AVAILABLE)),
            });
            let result = match start {
                Ok(start) => self.on_log_start(&mut partition, &log, start).await,
                Err(problem) => Err(problem),
            };
            if result.is_ok() {
                // Only a full response is certain to include a partition without records.
                self.fetcher.supersede();
            }
            self.reschedule(partition, result);
        }
        Ok(())
    }

    async fn on_log_start(
        &mut self,
        partition: &mut LanePartition,
        log: &LocalLog,
        start: i64,
    ) -> Result<(), Problem> {
        let LanePartition { route, cursor, .. } = partition;
        let (led, now_ms) = (&route.led, self.state.now_ms());
        match cursor.on_log_start(log, start, led.follows_log_start, route.confirmed_ms, now_ms) {
            RangeStep::Skip => self.state.advance_start(led, start).await,
            RangeStep::Refetch => Ok(()),
            RangeStep::ConfirmLeader => Err(rejection(&led.name, ErrorCode::OFFSET_OUT_OF_RANGE)),
            RangeStep::Fail(fault) => {
                self.fail(led, log, &fault);
                Ok(())
            }
        }
    }
}

/// Returns the topic names and the request.
fn log_start_request(
    partitions: &[(LanePartition, LocalLog)],
) -> (Vec<String>, ListOffsetsRequest) {
    let mut topics: BTreeMap<String, Vec<ListOffsetsPartition>> = BTreeMap::new();
    for (LanePartition { route, .. }, _) in partitions {
        topics.entry(route.led.name.to_string()).or_default().push(ListOffsetsPartition {
            partition_index: route.led.key.partition,
            current_leader_epoch: route.source_epoch,
            timestamp: EARLIEST,
        });
    }
    let names = topics.keys().cloned().collect();
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| ListOffsetsTopic { name, partitions })
        .collect();
    (names, ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() })
}
